/* rpc/api/kv.h - requests and results for reading and writing keys. */
#ifndef GN_RPC_API_KV_H
#define GN_RPC_API_KV_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/id.h"
#include "base/slice.h"
#include "base/time.h"

#define GN_API_KV_KEY_MAX 1024U /* bytes of UTF-8; the node may allow less (LIMIT) */

struct gn_api_kv_key {
    struct gn_id space;     /* all zero = the node's own */
    struct gn_slice key;    /* valid UTF-8 without NUL, 1..GN_API_KV_KEY_MAX bytes */
    struct gn_slice ticket; /* to read a sealed space that this node is not in; may be empty */
};
enum gn_api_kv_if {
    GN_API_KV_ALWAYS,
    GN_API_KV_IF_VERSION, /* only if the version is `version`, else CONFLICT */
    GN_API_KV_IF_EXISTS,  /* else CONFLICT */
    GN_API_KV_IF_ABSENT,  /* else CONFLICT */
};
struct gn_api_kv_write {
    struct gn_id space;
    struct gn_slice key;
    struct gn_slice value; /* put only */
    uint64_t ttl_s;        /* put only; 0 = the default */
    enum gn_api_kv_if cond;
    uint64_t version;
    uint64_t wait;      /* replicas that must have it, this node counted, else TIMEOUT; 0 = any */
    uint64_t timeout_s; /* of that, in a replicated space; 0 = the default */
};
struct gn_api_kv_value {
    struct gn_slice value;
    uint64_t version;
    gn_wall_s expires;
    uint32_t replicas; /* put, del */
};
struct gn_api_kv_list {
    struct gn_id space;
    struct gn_slice prefix;
    struct gn_slice after; /* keys greater than this only; empty: from the first */
    size_t limit;          /* most entries wanted, 1..1000 */
};
struct gn_api_kv_entry {
    struct gn_slice key;
    uint64_t version;
    uint64_t size;
    gn_wall_s expires;
};
struct gn_api_kv_entries { /* sorted by key, bytewise */
    const struct gn_api_kv_entry *items;
    size_t len;
    bool more; /* there are more after the last */
};

#endif
