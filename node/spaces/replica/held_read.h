/* node/spaces/replica/held_read.h - delays the result of a read until the key's state is on disk.
 *
 * The result is copied, because later writes could keep a busy key pending forever. Each read belongs to a pending API
 * call, so the limits on those calls also limit the copies.
 */
#ifndef GN_NODE_SPACES_REPLICA_HELD_READ_H
#define GN_NODE_SPACES_REPLICA_HELD_READ_H

#include "node/spaces/replica/store.h"
#include "rpc/api/call.h"
#include "rpc/api/kv.h"

/* Repeats a read whose result was rolled back. */
typedef void (*gn_held_read_retry_fn)(void *owner, struct gn_api_call *call, const struct gn_api_kv_get_request *key);

/* Returns a call that must immediately be finished with an error or a struct gn_api_kv_value. `call` receives that
 * result after the store's pending changes are on disk. Without memory, fails `call` and returns NULL. */
struct gn_api_call *gn_held_read_start(struct gn_spaces_store *store, struct gn_api_call *call,
                                       const struct gn_api_kv_get_request *key, gn_held_read_retry_fn retry,
                                       void *owner);
/* Finishes `call` without a result when the pending changes are on disk, or with the error that has undone them. */
void gn_held_read_await(struct gn_spaces_store *store, struct gn_api_call *call);
/* Fails `call` with `err` when the pending changes are on disk, or with the error that has undone them. The store must
 * have pending changes. */
void gn_held_read_fail(struct gn_spaces_store *store, struct gn_api_call *call, enum gn_err err, const char *detail);

#endif
