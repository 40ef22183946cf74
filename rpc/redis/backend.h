/* rpc/redis/backend.h - the operations and tokens of the control API, as all Redis sessions of a node use them. */
#ifndef GN_RPC_REDIS_BACKEND_H
#define GN_RPC_REDIS_BACKEND_H

#include "rpc/api/replicas.h"
#include "rpc/redis/resp.h"
#include "rpc/server/state.h"

struct gn_redis_backend {
    struct gn_rpc_server *api;
    struct gn_api_ops ops; /* The operations that sessions call. Their first argument is `node`. */
    void *node;
    char default_space[65];
    bool is_primary; /* The user allows clients to delete all keys. */
    int64_t last_session_id;
    size_t subscriptions;             /* The number of channels and patterns of all sessions. */
    struct gn_redis_scripts *scripts; /* NULL before the first script. The backend's owner frees this state. */
    gn_time_us warn_after;            /* The earliest time for the next warning about lost messages. */
    struct gn_resp_request request;   /* The command that is running. Only one session runs at a time. */
};

/* The credentials of a session. */
struct gn_redis_login {
    bool is_authenticated;
    bool is_limited;    /* False for the token in api.token. */
    bool has_caught_up; /* True if a command has found that the replica is not starting. */
    struct gn_id token_hash, space;
};

/* Borrows `api`, and copies `default_space`, which may be empty. */
void gn_redis_backend_init(struct gn_redis_backend *b, struct gn_rpc_server *api, const char *default_space,
                           bool is_primary);
/* Fills `out` and returns NULL if the token `password` may read the space `user`. Otherwise returns the reason. */
const char *gn_redis_backend_log_in(const struct gn_redis_backend *b, struct gn_redis_login *out, struct gn_slice user,
                                    struct gn_slice password);
/* Returns true if the token is still valid, and may write if `writes` is true. */
bool gn_redis_backend_allows(const struct gn_redis_backend *b, const struct gn_redis_login *login, bool writes);

#endif
