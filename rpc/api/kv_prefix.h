/* rpc/api/kv_prefix.h - the request and result for deleting all keys with a prefix. */
#ifndef GN_RPC_API_KV_PREFIX_H
#define GN_RPC_API_KV_PREFIX_H

#include "rpc/api/kv.h"

struct gn_api_kv_prefix {
    struct gn_id space;
    struct gn_slice prefix;
    bool may_delete_all; /* Accept an empty prefix, which selects every key. */
    /* Number of replicas that must store each group of deletions, and the time limit for that in seconds. */
    uint64_t wait, timeout_s;
};
struct gn_api_kv_deleted {
    uint64_t deleted; /* Number of keys. */
};

#endif
