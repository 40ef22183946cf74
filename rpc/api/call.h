/* rpc/api/call.h - x */
#ifndef GN_RPC_API_CALL_H
#define GN_RPC_API_CALL_H

#include <stdbool.h>
#include <stddef.h>

#include "base/err.h"

#define GN_API_DETAIL_MAX 256U /* a longer detail of an error is cut */

/* The completion token of one question. */
struct gn_api_call {
    /* Set by the asker; use gn_api_done, gn_api_fail and gn_api_part instead of calling them. */
    void (*finish)(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result);
    void (*part)(struct gn_api_call *call, const void *part); /* NULL: no parts are wanted */
    void *asker;
    bool gone; /* the asker does not listen any more */
    bool full; /* the last part was not taken; on_room comes when there is room again */
    /* Set by the node, if it wants to; all NULL when the op is called. */
    void (*cancel)(struct gn_api_call *call);
    void (*on_room)(struct gn_api_call *call); /* NULL: what a slow asker cannot take is lost, and it is told so */
    void *work;
};

/* Finishes the call with its result (borrowed). The call must not be touched afterwards. */
static inline void gn_api_done(struct gn_api_call *call, const void *result)
{
    call->finish(call, GN_OK, NULL, result);
}
/* Finishes the call with an error (not GN_OK). detail: one lower-case phrase for people that says what was wrong with
 * which value ("peer 3xk.. does not answer"), borrowed; NULL: the text of err. Call must not be touched afterwards. */
static inline void gn_api_fail(struct gn_api_call *call, enum gn_err err, const char *detail)
{
    call->finish(call, err, detail, NULL);
}
/* Reports progress (borrowed). */
static inline void gn_api_part(struct gn_api_call *call, const void *part)
{
    if (call->part && !call->gone)
        call->part(call, part);
}

#endif
