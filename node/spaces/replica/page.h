/* node/spaces/replica/page.h - reads consecutive keys of a replica together with their values. */
#ifndef GN_NODE_SPACES_REPLICA_PAGE_H
#define GN_NODE_SPACES_REPLICA_PAGE_H

#include "node/spaces/replica/store.h"
#include "rpc/api/call.h"
#include "rpc/api/kv_replica.h"

/* The listings that have passed many deleted keys, and continue in later turns of the event loop. */
struct gn_pages {
    const struct gn_alloc *alloc;
    struct gn_list waiting;
    struct gn_list held; /* The complete pages that wait until their entries are on disk. */
    struct gn_alarm turn;
    /* While a listing reports its result, the watch cursor from the start of that listing, or from the end of a page
     * of changes. Otherwise UINT64_MAX. */
    uint64_t cursor;
};

void gn_page_init(struct gn_pages *p, const struct gn_spaces_env *env);
/* Finishes `call`, now or later, with a struct gn_api_kv_entries of at most req->limit keys. With `has_values`, the
 * result is a struct gn_api_kv_page with at most 1 MiB of values. A page of changes can be empty although more
 * follow, and fails with the errors of gn_purged_keys_events. */
void gn_page_list(struct gn_pages *p, struct gn_api_call *call, struct gn_replica *replica,
                  const struct gn_api_kv_list_request *req, bool has_values);
/* Fails the waiting listings of `replica`, or all listings if that is NULL. */
void gn_page_cancel(struct gn_pages *p, const struct gn_replica *replica);
/* Serves the operation `kv_scan`. On failure, returns a database error, and leaves the call unfinished. */
GN_MUST_CHECK enum gn_err gn_page_scan(struct gn_api_call *call, struct gn_replica *replica,
                                       const struct gn_api_kv_scan *req);

#endif
