/* rpc/redis/watched.h - the keys of WATCH, whose changes cancel the next transaction of a session. */
#ifndef GN_RPC_REDIS_WATCHED_H
#define GN_RPC_REDIS_WATCHED_H

#include "rpc/redis/turn.h"

/* A zeroed struct has no keys. The functions read the replica through `batch`, and record their failures there. */
struct gn_redis_watched {
    struct gn_buffer records; /* For each key: revision u64 | n u16 | key n */
    size_t len;               /* At most GN_API_KV_DIRECT_BATCH_MAX. */
};

/* Copies `key`. */
void gn_redis_watched_add(struct gn_redis_watched *w, struct gn_redis_batch *batch, struct gn_slice key);
bool gn_redis_watched_has_changed(const struct gn_redis_watched *w, struct gn_redis_batch *batch);
/* Adds the keys to `turn`, which borrows them. */
void gn_redis_watched_list(const struct gn_redis_watched *w, struct gn_redis_turn *turn);
/* Removes all keys, and frees their memory. */
void gn_redis_watched_clear(struct gn_redis_watched *w);

#endif
