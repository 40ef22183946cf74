/* rpc/api/kv_replica.h - requests that count replicas, scan the keys of a replica and take their turn. */
#ifndef GN_RPC_API_KV_REPLICA_H
#define GN_RPC_API_KV_REPLICA_H

#include "rpc/api/kv_batch.h"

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

enum gn_api_turn_use {
    GN_API_TURN_WRITE,
    GN_API_TURN_CLAIM, /* The caller has one key, and writes only if that key is missing. */
    GN_API_TURN_READ,  /* The caller reads, and the node keeps the turn for a moment, because a write may follow. */
    GN_API_TURN_PLAIN, /* The caller writes without a condition, so a member that is cut off breaks no promise. */
};
/* The keys of an operation that needs their turn. See node/spaces/turns/turns.h. */
struct gn_api_kv_turn {
    struct gn_id space;
    const struct gn_slice *keys;
    size_t len;
    enum gn_api_turn_use use;
    uint64_t timeout_s; /* The longest wait for the turn. 0 selects the default. */
};

struct gn_api_call;
struct gn_api_kv_get_request;

/* The reads of a caller that combines several results without returning to the event loop. */
struct gn_api_peek_ops {
    /* Works like `kv_get` on a replica, but always finishes the call immediately. Returns true if the result is not on
     * disk yet. A client may see such a result, or a result of `kv_scan`, only after the success of `await_disk`, or
     * of a batch with `depends_on_pending`. */
    bool (*get)(void *node, struct gn_api_call *call, const struct gn_api_kv_get_request *key);
    void (*await_disk)(void *node, struct gn_api_call *call);
};

#endif
