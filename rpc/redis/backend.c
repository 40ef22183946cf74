/* rpc/redis/backend.c - finds the node's operations, and checks the credentials of Redis clients. */
#include "rpc/redis/backend.h"

#include <stdio.h>

#include "base/hash.h"
#include "base/os_clock.h"

#define ADOPT(name) (b->ops.name = s->ops->name ? s->ops->name : b->ops.name)

void gn_redis_backend_init(struct gn_redis_backend *b, struct gn_rpc_server *api, const char *default_space,
                           bool is_primary)
{
    b->api = api;
    b->is_primary = is_primary;
    b->node = api->config.node;
    (void)snprintf(b->default_space, sizeof b->default_space, "%s", default_space);
    for (const struct gn_api_service *s = api->config.services; s->ops; s++) {
        if (s->self)
            continue;
        ADOPT(name_find);
        ADOPT(replica_state);
        ADOPT(space_wait);
        ADOPT(kv_revision);
        ADOPT(kv_hold_turn);
        ADOPT(kv_await_turn);
        ADOPT(kv_del_prefix);
        ADOPT(kv_list);
        ADOPT(kv_scan);
        ADOPT(kv_batch);
        ADOPT(kv_count_replicas);
        ADOPT(kv_watch);
        ADOPT(space_publish);
        ADOPT(space_audience);
        ADOPT(space_subscribe);
    }
}

static const struct gn_token *find_valid_token(const struct gn_redis_backend *b, const struct gn_id *hash)
{
    const struct gn_token *token = gn_tokens_by_hash(&b->api->tokens, hash);
    return token && !gn_tokens_has_expired(token, gn_os_clock_wall()) ? token : NULL;
}

bool gn_redis_backend_allows(const struct gn_redis_backend *b, const struct gn_redis_login *login, bool writes)
{
    GN_CHECK(login->is_authenticated);
    if (!login->is_limited)
        return true;
    const struct gn_token *token = find_valid_token(b, &login->token_hash);
    return token && gn_tokens_allows_space(token, &login->space, writes);
}

const char *gn_redis_backend_log_in(const struct gn_redis_backend *b, struct gn_redis_login *out, struct gn_slice user,
                                    struct gn_slice password)
{
    struct gn_redis_login login = {.is_authenticated = true};
    struct gn_api_name name;
    gn_hash_256(&login.token_hash, password);
    login.is_limited = !gn_hash_equal(login.token_hash.b, b->api->secret.token_hash.b, GN_ID_BYTES);
    if (login.is_limited && !find_valid_token(b, &login.token_hash))
        return "the password is not a valid API token. Create one with 'ghostnet token new'";
    if (user.len == 0 || gn_slice_eq(user, gn_slice_str("default")))
        user = gn_slice_str(b->default_space);
    if (user.len == 0)
        return "no space was selected. Send a space as the user name, or start the node with --redis-space";
    if (gn_slice_eq(user, gn_slice_str("own")))
        return "the space 'own' is refused, because every node can read its keys. Use a space from 'kv space new'";
    const bool is_known =
        gn_id_parse(&name.id, (const char *)user.data, user.len) == GN_OK || b->ops.name_find(b->node, &name, user);
    if (is_known)
        login.space = name.id;
    if (!is_known || !gn_redis_backend_allows(b, &login, false) ||
        !b->ops.replica_state(b->node, &login.space).is_member)
        return "invalid user name: expected the name or id of a space that this node has joined and the token permits";
    *out = login;
    return NULL;
}
