/* rpc/server/access.c - checks whether an API token with limited permissions allows a request. */
#include "rpc/server/access.h"

#include "base/os_clock.h"
#include "rpc/json/problem.h"
#include "rpc/server/request.h"
#include "rpc/server/state.h"

static bool has_token_expired(const struct gn_rpc_task *t)
{
    return t->token_expires != 0 && gn_os_clock_wall() >= t->token_expires;
}

static const char *why_invalid(const struct gn_rpc_task *t)
{
    return has_token_expired(t) ? "the token has expired" : "the token has been revoked";
}

/* Returns the limited token of the request, or NULL if that token is no longer valid. */
static const struct gn_token *valid_token(const struct gn_rpc_task *t)
{
    return has_token_expired(t) ? NULL : gn_tokens_by_hash(&t->server->tokens, &t->token_hash);
}

/* Records `token` in the task if the request's credential belongs to that token. */
static enum gn_auth_verdict check_limited_token(struct gn_rpc_task *t, const struct gn_token *token)
{
    struct gn_auth_secret secret;
    gn_tokens_secret(&secret, token, &t->server->secret);
    const enum gn_auth_verdict verdict = gn_auth_check_right(&t->x->request, &secret, gn_os_clock_wall());
    t->limited = verdict != GN_AUTH_NO_TOKEN;
    t->token_hash = token->hash;
    t->token_expires = t->limited ? token->expires : 0;
    return verdict;
}

/* A pass does not name its token, so the first request with a pass tries all tokens. */
static enum gn_auth_verdict check_limited_pass(struct gn_rpc_task *t, const struct gn_id *hash)
{
    struct gn_rpc_server *s = t->server;
    uint16_t *signer = &s->pass_signers[gn_load_u32(hash->b) % GN_ARRAY_LEN(s->pass_signers)];
    for (size_t tried = 0; tried < s->tokens.len; tried++) {
        const struct gn_token *token = &s->tokens.items[(*signer + tried) % s->tokens.len];
        const enum gn_auth_verdict verdict = check_limited_token(t, token);
        if (verdict == GN_AUTH_NO_TOKEN)
            continue;
        token = gn_tokens_by_hash(&s->tokens, &token->hash); /* If a hash occurs twice, its first token is in force. */
        t->token_expires = token->expires;
        *signer = (uint16_t)(token - s->tokens.items);
        return verdict;
    }
    return GN_AUTH_NO_TOKEN;
}

enum gn_auth_verdict gn_rpc_access_authenticate(struct gn_rpc_task *t)
{
    const struct gn_rpc_server *s = t->server;
    struct gn_id hash;
    enum gn_auth_verdict verdict = gn_auth_check_right(&t->x->request, &s->secret, gn_os_clock_wall());
    if (verdict == GN_AUTH_NO_TOKEN && s->tokens.len > 0) {
        const bool is_pass = gn_auth_hash_credential(&hash, &t->x->request);
        const struct gn_token *token = gn_tokens_by_hash(&s->tokens, &hash);
        if (token || is_pass)
            verdict = token ? check_limited_token(t, token) : check_limited_pass(t, &hash);
    }
    return has_token_expired(t) ? GN_AUTH_NO_TOKEN : verdict;
}

struct gn_auth_secret gn_rpc_access_secret(const struct gn_rpc_task *t)
{
    struct gn_auth_secret secret = t->server->secret;
    if (t->limited)
        gn_tokens_secret(&secret, &(struct gn_token){.hash = t->token_hash}, &t->server->secret);
    return secret;
}

/* ---- Pages of other origins ---- */

const char *gn_rpc_access_listed_origin(const struct gn_rpc_task *t)
{
    const struct gn_tokens *tokens = &t->server->tokens;
    const char *listed = NULL;
    struct gn_slice origin;
    if (t->x->request.from_unix || gn_http_headers_one(&origin, t->x->request.headers, "origin"))
        return NULL;
    for (size_t i = 0; !listed && i < tokens->len; i++)
        listed = gn_tokens_find_origin(&tokens->items[i], origin);
    return listed;
}

enum gn_auth_verdict gn_rpc_access_authenticate_page(struct gn_rpc_task *t, const char *origin)
{
    /* The token stops DNS rebinding, so the Host need only be well-formed. */
    if (gn_auth_check_site(&t->x->request, t->server->cred, true) == GN_AUTH_WRONG_HOST)
        return GN_AUTH_WRONG_HOST;
    const enum gn_auth_verdict verdict = gn_rpc_access_authenticate(t);
    if (verdict == GN_AUTH_NO_TOKEN)
        return verdict;
    const struct gn_token *token = t->limited ? valid_token(t) : NULL;
    return token && gn_tokens_find_origin(token, gn_slice_str(origin)) ? verdict : GN_AUTH_WRONG_ORIGIN;
}

bool gn_rpc_access_has_origins(const struct gn_rpc_task *t)
{
    const struct gn_token *token = t->limited ? valid_token(t) : NULL;
    return token && token->origins_len > 0;
}

/* ---- Permissions ---- */

static bool allows_path_space(const struct gn_rpc_task *t, const struct gn_token *token, bool writes)
{
    struct gn_id space;
    return gn_rpc_request_space(t, &space, gn_rpc_request_segment(t, "space")) &&
           gn_tokens_allows_space(token, &space, writes);
}

static bool lists_path_topic(const struct gn_rpc_task *t, const struct gn_token *token)
{
    for (size_t i = 0; i < token->topics_len; i++)
        if (gn_slice_eq(token->topics[i], gn_rpc_request_segment(t, "topic")))
            return true;
    return false;
}

bool gn_rpc_access_allows(const struct gn_rpc_task *t, enum gn_rpc_right right)
{
    if (!t->limited)
        return true;
    const struct gn_token *token = valid_token(t);
    if (!token)
        return false;
    switch (right) {
    case GN_RPC_RIGHT_TOKEN:
        break;
    case GN_RPC_RIGHT_LOGIN:
    case GN_RPC_RIGHT_NONE:
    case GN_RPC_RIGHT_ANY:
        return true;
    case GN_RPC_RIGHT_READ:
        return gn_tokens_reads_everything(token);
    case GN_RPC_RIGHT_SPACE_READ:
        return gn_tokens_reads_everything(token) || allows_path_space(t, token, false);
    case GN_RPC_RIGHT_SPACE_WRITE:
        return allows_path_space(t, token, true);
    case GN_RPC_RIGHT_TOPIC_READ:
        return gn_tokens_reads_everything(token) || lists_path_topic(t, token);
    case GN_RPC_RIGHT_TOPIC_WRITE:
        return !token->read_only && lists_path_topic(t, token);
    case GN_RPC_RIGHT_HOLD:
        return !token->read_only && token->spaces_len > 0;
    case GN_RPC_RIGHT_FILE_READ:
        return gn_tokens_reads_everything(token) || token->files;
    case GN_RPC_RIGHT_FILE_WRITE:
        return !token->read_only && token->files;
    case GN_RPC_RIGHT_METRICS:
        return gn_tokens_reads_everything(token) || token->metrics;
    }
    return false;
}

bool gn_rpc_access_may_read(const struct gn_rpc_task *t, const struct gn_id *space)
{
    const struct gn_token *token = t->limited ? valid_token(t) : NULL;
    return !t->limited || (token && gn_tokens_allows_space(token, space, false));
}

static const char *why_refused(const struct gn_rpc_task *t)
{
    const struct gn_token *token = valid_token(t);
    const enum gn_rpc_right right = t->route->right;
    if (!token)
        return why_invalid(t);
    if (right == GN_RPC_RIGHT_TOKEN)
        return "a limited token cannot make this request. It requires the token in api.token";
    if (token->metrics && token->spaces_len + token->topics_len == 0 && !token->files)
        return "this token can read only /metrics";
    if (token->read_only &&
        (right == GN_RPC_RIGHT_SPACE_WRITE || right == GN_RPC_RIGHT_TOPIC_WRITE || right == GN_RPC_RIGHT_FILE_WRITE))
        return "this limited token is read-only";
    if (right == GN_RPC_RIGHT_FILE_READ || right == GN_RPC_RIGHT_FILE_WRITE)
        return "this token cannot use files, because it was created without --files";
    return "this token is restricted to certain spaces and topics, and does not permit this request";
}

bool gn_rpc_access_require(struct gn_rpc_task *t)
{
    if (gn_rpc_access_allows(t, t->route->right))
        return true;
    t->server->denied++;
    gn_rpc_task_fail(t, GN_E_PERMISSION, why_refused(t));
    return false;
}

/* ---- Revocation ---- */

static void disconnect_task(struct gn_rpc_task *t)
{
    char problem[GN_PROBLEM_MAX];
    if (t->feed.ws) {
        (void)gn_problem_write(problem, GN_E_AUTH, 0, why_invalid(t));
        gn_rpc_feed_send(t, "error", gn_os_clock_wall_ms(), json_loads(problem, 0, NULL));
        gn_rpc_feed_end(t);
        return;
    }
    if (t->feed.open) { /* The error becomes the last line of the event stream, unless a line is incomplete. */
        t->feed.open = false;
        t->answered = t->feed.backlog.offset > 0;
    }
    if (!t->answered)
        gn_rpc_task_fail(t, GN_E_AUTH, why_invalid(t));
    else if (!t->x->ended)
        gn_exchange_abort(t->x);
}

/* Ends the tasks of the token `hash`, or the tasks of expired tokens if `hash` is NULL. */
static void disconnect_tasks(struct gn_rpc_server *s, const struct gn_id *hash)
{
    /* Ending one request can free other tasks of the same connection, so restart the search after each match. */
    for (struct gn_list_node *at = gn_list_first(&s->tasks); at;) {
        struct gn_rpc_task *t = GN_CONTAINER_OF(at, struct gn_rpc_task, node);
        if (t->x && t->limited && !t->revoked && (hash ? gn_id_eq(&t->token_hash, hash) : has_token_expired(t))) {
            t->revoked = true;
            disconnect_task(t);
            at = gn_list_first(&s->tasks);
        } else {
            at = gn_list_next(&s->tasks, at);
        }
    }
}

void gn_rpc_access_disconnect(struct gn_rpc_server *s, const struct gn_id *hash)
{
    disconnect_tasks(s, hash);
}

enum gn_err gn_rpc_access_set_shared(struct gn_rpc_server *s, const struct gn_tokens *shared)
{
    struct gn_tokens previous = s->tokens, merged;
    const enum gn_err err = gn_tokens_merge(&merged, &previous, shared);
    if (err)
        return err;
    s->tokens = merged;
    for (size_t i = 0; i < previous.len; i++) {
        /* If a hash occurs twice, only its first token is in force. */
        const struct gn_id *hash = &previous.items[i].hash;
        const struct gn_token *current = gn_tokens_by_hash(&s->tokens, hash);
        if (!current || !gn_tokens_is_same(current, gn_tokens_by_hash(&previous, hash)))
            disconnect_tasks(s, hash);
    }
    gn_tokens_fini(&previous);
    return GN_OK;
}

bool gn_rpc_access_disconnect_expired(struct gn_rpc_server *s)
{
    disconnect_tasks(s, NULL);
    GN_LIST_FOR (at, &s->tasks) {
        const struct gn_rpc_task *t = GN_CONTAINER_OF(at, struct gn_rpc_task, node);
        if (t->x && t->token_expires != 0 && !t->revoked)
            return true;
    }
    return false;
}
