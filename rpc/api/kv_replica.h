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

#endif
