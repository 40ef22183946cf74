/* node/spaces/deprecated.h - released functions that the product no longer calls, and their requests.
 *
 * The declarations repeat those of cmake/frozen, which documents them. They must not change.
 */
#ifndef GN_NODE_SPACES_DEPRECATED_H
#define GN_NODE_SPACES_DEPRECATED_H

#include "node/spaces/spaces.h"

struct gn_api_kv_key {
    struct gn_id space;
    struct gn_slice key;
    struct gn_slice ticket;
};
struct gn_api_kv_write {
    struct gn_id space;
    struct gn_slice key;
    struct gn_slice value;
    uint64_t ttl_s;
    enum gn_api_kv_if cond;
    uint64_t version;
    uint64_t wait;
    uint64_t timeout_s;
};
struct gn_api_kv_list {
    struct gn_id space;
    struct gn_slice prefix;
    struct gn_slice after;
    size_t limit;
};
struct gn_api_space_export {
    struct gn_id space;
    enum gn_api_space_right right;
    const char *name;
};
struct gn_api_kv_batch {
    struct gn_id space;
    const struct gn_api_kv_operation *items;
    size_t len;
    uint64_t wait, timeout_s;
};
struct gn_api_kv_watch {
    struct gn_id space;
    struct gn_slice prefix;
    bool resume;
    uint64_t after;
};
struct gn_api_space_new {
    bool is_public;
    bool is_sealed;
};
struct gn_api_space_revoke {
    struct gn_id space;
    struct gn_id writer;
    bool erase;
};
struct gn_api_space_revocation {
    struct gn_api_space_revoke base;
    bool force;
};

void gn_spaces_get(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_kv_key *req);
void gn_spaces_write(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_kv_write *req, bool del);
void gn_spaces_write_batch(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_kv_batch *req);
void gn_spaces_list(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_kv_list *req);
void gn_spaces_read_page(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_kv_list *req);
void gn_spaces_watch(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_kv_watch *req);
void gn_spaces_make(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_space_new *req);
void gn_spaces_export(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_space_export *req);
void gn_spaces_revoke(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_space_revoke *req);
void gn_spaces_revoke_with(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_space_revocation *req);

#endif
