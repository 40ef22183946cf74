/* node/api/deprecated.h - exported functions that the product no longer calls, and their requests.
 *
 * The structs repeat those of cmake/frozen, which documents the fields. They must not change.
 */
#ifndef GN_NODE_API_DEPRECATED_H
#define GN_NODE_API_DEPRECATED_H

#include "node/spaces/deprecated.h"

struct gn_api_share {
    const char *path;
};
struct gn_api_fetch {
    const char *link;
    const char *path;
    bool overwrite;
};
struct gn_api_limit_set {
    const char *name;
    const char *value;
};
struct gn_api_reach {
    const char *peer;
    uint64_t timeout_s;
};
struct gn_api_record_put {
    struct gn_slice value;
    uint64_t ttl_s;
    bool is_mutable;
    struct gn_slice salt;
    uint64_t wait;
    bool has_seq;
    uint64_t seq;
};

void gn_api_transfers(void *node, struct gn_api_call *call);
void gn_api_files(void *node, struct gn_api_call *call);
void gn_api_share(void *node, struct gn_api_call *call, const struct gn_api_share *req);
void gn_api_fetch(void *node, struct gn_api_call *call, const struct gn_api_fetch *req);
void gn_api_limit_set(void *node, struct gn_api_call *call, const struct gn_api_limit_set *req);
void gn_api_reach(void *node, struct gn_api_call *call, const struct gn_api_reach *req);
void gn_api_record_put(void *node, struct gn_api_call *call, const struct gn_api_record_put *req);
void gn_api_space_join(void *node, struct gn_api_call *call, const struct gn_api_space_join *req);
void gn_api_space_new(void *node, struct gn_api_call *call, const struct gn_api_space_new *req);
void gn_api_space_revoke(void *node, struct gn_api_call *call, const struct gn_api_space_revoke *req);
void gn_api_kv_watch(void *node, struct gn_api_call *call, const struct gn_api_kv_watch *req);
void gn_api_kv_list(void *node, struct gn_api_call *call, const struct gn_api_kv_list *req);
void gn_api_space_export(void *node, struct gn_api_call *call, const struct gn_api_space_export *req);

#endif
