/* rpc/api/kv_conflicts.h - requests and results for the writes that have lost against a concurrent write. */
#ifndef GN_RPC_API_KV_CONFLICTS_H
#define GN_RPC_API_KV_CONFLICTS_H

#include "rpc/api/spaces.h"

#define GN_API_KV_CONFLICTS_PAGE 1000U

struct gn_api_kv_conflict_list {
    struct gn_id space;
    struct gn_slice prefix;
    struct gn_slice after; /* List only keys that sort after this key. */
    size_t limit;          /* The limit counts keys, because a page contains all conflicts of each of its keys. */
    struct gn_slice key;   /* If this is not empty, only this key is listed, and `prefix` is ignored. */
};

struct gn_api_kv_conflict {
    struct gn_slice key;
    struct gn_slice value; /* The losing value. */
    bool deleted;          /* The losing write was a deletion. */
    bool local;            /* This node made the losing write. */
    bool is_same_value;    /* The key now has the losing value, or is absent as the losing deletion has intended. */
    uint64_t version;
    struct gn_id writer;
    uint64_t author;          /* See struct gn_api_kv_value. */
    uint64_t current_version; /* The key's version now, or 0 if the key does not exist. */
    gn_wall_s kept_until;
    gn_wall_s expires; /* The expiry time of the losing value, or 0 if it has none. */
};
struct gn_api_kv_conflicts { /* The items are sorted bytewise by key. */
    const struct gn_api_kv_conflict *items;
    size_t len;
    bool more;
};

struct gn_api_kv_dismiss {
    struct gn_id space;
    struct gn_slice key;
    uint64_t version; /* The version of the losing write, or 0 for all conflicts of the key. */
    /* Selects all conflicts of the keys that start with `key` and sort after `after`, as far as they fit into one
     * commit. */
    bool is_prefix;
    struct gn_slice after;
};
struct gn_api_kv_dismissed {
    uint64_t dismissed;
    bool more;            /* More conflicts may have the prefix. */
    struct gn_slice last; /* The last key whose conflicts were dismissed by their prefix. */
};

/* The operation kv_watch reports this struct. `base` is first, because gn_spaces_watch promises that type. */
struct gn_api_kv_event {
    struct gn_api_kv_change base;
    bool conflict; /* This node lists a conflict for the key. */
    bool expired;  /* The key of a replicated space has expired, and was not deleted by a write. */
    bool renewed;  /* That key had been renewed, as a held key is, so its writer may still be renewing it. */
};

#endif
