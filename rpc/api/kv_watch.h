/* rpc/api/kv_watch.h - a request to watch keys, with all of its options. */
#ifndef GN_RPC_API_KV_WATCH_H
#define GN_RPC_API_KV_WATCH_H

#include "rpc/api/spaces.h"

#define GN_API_KV_POLL_S 5U /* Seconds between two lookups of another node's key. */

struct gn_api_call;
/* Returns the current cursor if the pending watch has reported all changes, and otherwise 0. */
typedef uint64_t (*gn_api_kv_cursor_fn)(const struct gn_api_call *call);

struct gn_api_kv_watch_request {
    struct gn_id space;
    struct gn_slice prefix;
    bool resume;         /* Start at the cursor `after`. If false, report only future changes. */
    uint64_t after;      /* A cursor from an earlier change. 0 reports all existing entries first. */
    bool local_only;     /* The watch fails instead of polling the key of another node. */
    bool marks;          /* The watch reports one change with an empty key when it has caught up. */
    bool omits_renewals; /* The watch omits a write that changes only the expiry time of an expiring key. */
    gn_api_kv_cursor_fn *read_cursor; /* A watch of a replica stores its function here, unless this is NULL. */
};

#endif
