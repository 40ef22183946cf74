/* rpc/api/kv_batch.h - requests and results for writing and reading many keys of a replicated space at once. */
#ifndef GN_RPC_API_KV_BATCH_H
#define GN_RPC_API_KV_BATCH_H

#include "rpc/api/kv.h"

#define GN_API_KV_BATCH_MAX 4096U         /* Maximum number of operations in a batch. */
#define GN_API_KV_DIRECT_BATCH_MAX 10000U /* The same limit for a batch with `is_direct`. */
#define GN_API_KV_BATCH_BYTES 4194304U    /* Maximum size of the JSON request for a batch. */
#define GN_API_KV_TTL_MAX_S 3153600000U   /* Maximum time to live for a key that is written in a batch (100 years). */

struct gn_api_kv_operation {
    struct gn_slice key;
    struct gn_slice value; /* The value to store. It is ignored by a delete. */
    bool del; /* If true, the operation deletes the key. Deleting a key that does not exist has no effect. */
    enum gn_api_kv_if cond;
    uint64_t version;
    uint64_t ttl_s; /* Time to live of a put, or 0 if the key never expires. */
};
struct gn_api_kv_expiry {
    uint64_t at_ms; /* The time at which the key expires, or 0 to use the operation's `ttl_s`. */
    /* The operation changes only the expiry, and must lose against a concurrent write or deletion on another member. */
    bool is_renewal;
    bool is_derived; /* The caller has derived the write from a read, and has the key's turn. */
    bool is_whole;   /* The request's `is_whole` applies to this operation. */
};
struct gn_api_kv_batch_request {
    struct gn_id space;
    const struct gn_api_kv_operation *items; /* The operations of the batch. No key may appear twice. */
    size_t len;
    /* Number of replicas that must store the batch before the call returns, and the time limit for that in seconds. */
    uint64_t wait, timeout_s;
    bool is_whole; /* Every member shows the writes together. Otherwise only this node stores them together. */
    /* The caller has checked the space and `len`, and the batch does not wait for the first sync of the replica. Only
     * such a batch may set the following fields. It fails with GN_E_STALE instead of waiting for the turn that a plain
     * write needs, and reports progress without a value once it cannot fail in that way. */
    bool is_direct;
    const struct gn_api_kv_expiry *expiries; /* One item for each operation, or NULL. */
    /* The replica changes before the operation returns, so no write can separate the batch from the caller's reads. */
    bool is_immediate;
    bool has_turn;            /* The caller has used the turn of a key in this step. */
    bool forgoes_turn;        /* The caller has waited for the turn in vain, so plain writes take none. */
    bool deletes_absent_keys; /* A deletion is always stored, because another member may have the key. */
    /* The caller has read a state that is not on disk, so the batch must fail with that state. */
    bool depends_on_pending;
};
struct gn_api_kv_batch_result {
    const uint64_t *versions; /* The new version for each operation, or 0 for the deletion of a missing key. */
    size_t len;
    uint32_t replicas; /* Number of nodes that have stored the entire batch. */
};

struct gn_api_kv_pair {
    struct gn_slice key, value;
    uint64_t version;
    gn_wall_s expires;
};
struct gn_api_kv_page { /* One page of a key listing with values, in the order of gn_api_kv_entries. */
    const struct gn_api_kv_pair *items;
    size_t len;
    bool more;                   /* True if more keys follow after this page. */
    const struct gn_id *writers; /* The writer of each entry, or NULL if the writers are unknown. */
    const uint64_t *authors;     /* The author of each entry, or NULL if the authors are unknown. */
    const bool *deleted;         /* These two fields are the same as in struct gn_api_kv_entries. */
    gn_wall_s snapshot_at;
};

#endif
