/* node/spaces/replica/watches.h - the watches on one space, which receive the changes after a cursor in local order.
 *
 * The watches that are up to date share one pass over each new change, and are found by their prefix. The cost of a
 * write therefore depends only on the watches that report it. A watch that is new, or whose client was too slow, reads
 * the changes on its own until it has caught up. All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_SPACES_REPLICA_WATCHES_H
#define GN_NODE_SPACES_REPLICA_WATCHES_H

#include "node/spaces/replica/store.h"
#include "node/spaces/sync/first_sync.h"
#include "rpc/api/kv_watch.h"

#define GN_WATCHES_MAX 16384U /* Maximum number of watches on all spaces together. */

struct gn_watches;

/* The state that the watches of all spaces share. */
struct gn_watches_shared {
    const struct gn_spaces_env *env;
    struct gn_spaces_store *store;
    struct gn_alarm *resume; /* The owner must call gn_watches_report for each space when this alarm fires. */
    size_t len;
};

/* Borrows all arguments. `replica` and `first_sync` are NULL for the node's own keys, which have no history. Returns
 * NULL if there is no memory. */
struct gn_watches *gn_watches_new(struct gn_watches_shared *shared, struct gn_replica *replica,
                                  const struct gn_first_sync *first_sync);
/* Creates the watches of the default space for the time before that space exists. They report only their marks. */
struct gn_watches *gn_watches_new_early(struct gn_watches_shared *shared);
/* Moves the watches of `early` to the new, empty replica of `all`, where they report every change. */
void gn_watches_adopt(struct gn_watches *all, struct gn_watches *early);
void gn_watches_free(struct gn_watches *all); /* `all` may be NULL. All watches must have ended. */

/* Starts a watch as gn_spaces_watch_keys describes, and takes ownership of `call`. With `marks`, the watch also
 * reports one change with an empty key when it has caught up with a replica that is complete or used offline. */
void gn_watches_add(struct gn_watches *all, struct gn_api_call *call, const struct gn_api_kv_watch_request *req);
/* Reports the committed changes of the replica. No write batch may be open in the store. */
void gn_watches_report(struct gn_watches *all);
/* Returns the last change that the current watches have received, or UINT64_MAX if there is no watch. A slow watch does
 * not hold this number back. */
uint64_t gn_watches_delivered(const struct gn_watches *all);
/* Returns true if gn_watches_report has no work until a watch is added. */
bool gn_watches_are_idle(const struct gn_watches *all);
/* Reports a change of the node's own keys. */
void gn_watches_report_own(struct gn_watches *all, const struct gn_api_kv_change *change);
/* Finishes the calls of all watches successfully. */
void gn_watches_end(struct gn_watches *all);

#endif
