/* rpc/api/kv_replica.h - requests that write exact expiry times, count replicas, and scan the keys of a replica. */
#ifndef GN_RPC_API_KV_REPLICA_H
#define GN_RPC_API_KV_REPLICA_H

#include "rpc/api/kv_batch.h"

#define GN_API_KV_TIMED_BATCH_MAX 10000U /* Maximum number of operations in a timed batch. */

struct gn_api_kv_expiry {
    gn_wall_s at; /* The time at which the key expires, or 0 to use the operation's `ttl_s`. */
    /* The operation changes only the expiry, and must lose against a concurrent write or deletion on another member. */
    bool is_renewal;
};
/* Unlike `kv_batch`, this request does not wait for the first sync of the replica. */
struct gn_api_kv_timed_batch {
    struct gn_api_kv_batch base;
    const struct gn_api_kv_expiry *expiries; /* One item for each operation, or NULL. */
    /* The replica changes before the operation returns, so no write can separate the batch from the caller's reads. */
    bool is_immediate;
    bool deletes_absent_keys; /* A deletion is always stored, because another member may have the key. */
    bool depends_on_pending; /* The caller has read a state that is not on disk, so the batch must fail with that state.
                              */
};

/* Waits until `wait` replicas, including this node, have stored all earlier writes of this node. The request also
 * succeeds after the timeout, so the caller must read `replicas` in the result. */
struct gn_api_kv_count_replicas {
    struct gn_id space;
    uint64_t wait;
    uint64_t timeout_ms; /* 0 selects the limit, which is one hour. */
};

/* Lists keys in the order of their hashes. A cursor is less than 2^48, and is valid on every member. */
struct gn_api_kv_scan {
    struct gn_id space;
    uint64_t cursor; /* 0 starts a scan. */
    size_t limit;    /* The number of entries to examine, including deleted keys. */
};

struct gn_api_call;
struct gn_api_kv_key;

/* The reads of a caller that combines several results without returning to the event loop. */
struct gn_api_peek_ops {
    /* Works like `kv_get` on a replica, but always finishes the call immediately. Returns true if the result is not on
     * disk yet. A client may see such a result, or a result of `kv_scan`, only after the success of `await_disk`, or
     * of a batch with `depends_on_pending`. */
    bool (*get)(void *node, struct gn_api_call *call, const struct gn_api_kv_key *key);
    void (*await_disk)(void *node, struct gn_api_call *call);
};

#endif
