/* node/spaces/replica/page.h - reads consecutive keys of a replica together with their values. */
#ifndef GN_NODE_SPACES_REPLICA_PAGE_H
#define GN_NODE_SPACES_REPLICA_PAGE_H

#include "node/spaces/replica/store.h"
#include "rpc/api/call.h"
#include "rpc/api/kv_replica.h"

/* Completes the API `call` with one page of keys and values (struct gn_api_kv_page). A page has at most req->limit
 * keys and 1 MiB of values. On failure, returns a database error or GN_E_NO_MEMORY, and leaves the call unfinished. */
GN_MUST_CHECK enum gn_err gn_page_report(struct gn_api_call *call, const struct gn_alloc *alloc,
                                         struct gn_replica *replica, const struct gn_api_kv_list *req);
/* Works like gn_page_report, but finishes `call` with a struct gn_api_kv_entries, which has no values. */
GN_MUST_CHECK enum gn_err gn_page_report_keys(struct gn_api_call *call, struct gn_replica *replica,
                                              const struct gn_api_kv_list *req);
/* Works like gn_page_report for the operation `kv_scan`. */
GN_MUST_CHECK enum gn_err gn_page_scan(struct gn_api_call *call, struct gn_replica *replica,
                                       const struct gn_api_kv_scan *req);

#endif
