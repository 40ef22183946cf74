/* rpc/api/call.h - the handle through which an operation reports its progress and its result.
 *
 * The caller owns a struct gn_api_call, passes it to one operation, and keeps it valid until the operation finishes it.
 * All functions run on the thread of the node's event loop. The rules are:
 *
 *   - An operation may use its request, and the strings and slices in it, only until the operation returns.
 *   - The operation finishes the call exactly once with gn_api_done or gn_api_fail, either before or after it returns.
 *   - Before that, the operation may report progress any number of times with gn_api_part.
 *   - The caller may use a result or a progress report only during the callback, so both can be on the stack.
 *   - To cancel, the caller sets `gone` and calls `cancel` if that is not NULL. The operation must still finish the
 *     call, usually with GN_E_CANCELLED, and may do so inside `cancel`. Later progress reports are ignored.
 */
#ifndef GN_RPC_API_CALL_H
#define GN_RPC_API_CALL_H

#include <stddef.h>

#include "base/err.h"

#define GN_API_DETAIL_MAX 256U /* Buffer size for an error message. Longer messages are truncated. */

/* One pending call of an operation. */
struct gn_api_call {
    /* The caller sets these callbacks. Operations invoke them through gn_api_done, gn_api_fail and gn_api_part. */
    void (*finish)(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result);
    /* Receives progress reports. NULL if the caller wants none. */
    void (*part)(struct gn_api_call *call, const void *part);
    void *asker;
    bool gone; /* The caller has cancelled the call. */
    /* The caller had no buffer space for the last progress report, and will call `on_room` when it has space again. */
    bool full;
    /* The operation may set the following fields. They are NULL when the operation is called. */
    void (*cancel)(struct gn_api_call *call);
    /* Called when the caller can accept progress reports again. If NULL, reports are dropped while the caller is too
     * slow. */
    void (*on_room)(struct gn_api_call *call);
    void *work;
};

/* Finishes the call successfully. `result` is borrowed. The call must not be used afterwards. */
static inline void gn_api_done(struct gn_api_call *call, const void *result)
{
    call->finish(call, GN_OK, NULL, result);
}
/* Finishes the call with `err`, which must not be GN_OK. `detail` is a borrowed, human-readable message that starts
 * in lower case, or NULL for the standard text of `err`. The call must not be used afterwards. */
static inline void gn_api_fail(struct gn_api_call *call, enum gn_err err, const char *detail)
{
    call->finish(call, err, detail, NULL);
}
/* Reports progress to the caller. `part` is borrowed. */
static inline void gn_api_part(struct gn_api_call *call, const void *part)
{
    if (call->part && !call->gone)
        call->part(call, part);
}

#endif
