/* rpc/routes/tokens.c - routes that create, list and revoke API tokens with limited permissions. */
#include <stdio.h>

#include "base/os_clock.h"
#include "base/utf8.h"
#include "rpc/routes/common.h"
#include "rpc/server/access.h"
#include "rpc/server/origin.h"
#include "rpc/server/state.h"

static json_t *write_space(const void *member)
{
    return gn_id_is_zero(member) ? json_string("own") : gn_json_id(member);
}

struct token_view {
    struct gn_token token;
    const char *text;
};

#define TOKEN_FIELDS(at) \
    GN_FIELD_AS("name", at name), GN_FIELD_AS("created", at created), GN_FIELD_AS("read_only", at read_only), \
        GN_FIELD_AS("expires", at expires, GN_NULL_IF_ZERO), \
        GN_FIELD_VALUES("spaces", at spaces, at spaces_len, .zero_word = "own", .write = write_space), \
        GN_FIELD_VALUES("topics", at topics, at topics_len), GN_FIELD_AS("files", at files), \
        GN_FIELD_VALUES("origins", at origins, at origins_len), GN_FIELD_AS("metrics", at metrics), \
        GN_FIELD_AS("shared", at shared)

GN_JSON_TABLE(gn_rpc_token_json, struct gn_token, "Token", TOKEN_FIELDS());
static GN_JSON_TABLE(tokens_json, struct gn_tokens, NULL, GN_FIELD_LIST("tokens", items, len, gn_rpc_token_json));
static GN_JSON_TABLE(created_json, struct token_view, NULL, GN_FIELD_AS("token", text), TOKEN_FIELDS(token.));
static GN_JSON_TABLE(revoke_json, struct gn_slice, NULL, GN_FIELD_SELF("name", GN_AS_PATH));

static void begin_list(struct gn_rpc_task *t, void *request)
{
    (void)request;
    gn_rpc_respond(t, &t->server->tokens);
}

/* ---- Creating ---- */

#define NO_TTL UINT64_MAX

struct create_request {
    const char *name;
    bool read_only;
    uint64_t ttl_s;
    /* The spaces that the token may access, or NULL if the request has no "spaces" field. */
    const struct gn_slice *spaces;
    size_t spaces_len;
    const struct gn_slice *topics;
    size_t topics_len;
    bool files, metrics;
    const struct gn_slice *origins;
    size_t origins_len;
};

static const char *check_name(const void *member)
{
    return gn_tokens_is_name(*(const char *const *)member) ? NULL
                                                           : "invalid token name: expected " GN_TOKEN_NAME_SYNTAX;
}

static GN_JSON_TABLE(create_json, struct create_request, NULL, GN_FIELD(name, .check = check_name),
                     GN_FIELD(read_only, GN_OPTIONAL), GN_FIELD_AS("ttl", ttl_s, GN_OPTIONAL, .default_number = NO_TTL),
                     GN_FIELD_VALUES("spaces", spaces, spaces_len, GN_OPTIONAL, .max = GN_TOKEN_SCOPES_MAX),
                     GN_FIELD_VALUES("topics", topics, topics_len, GN_OPTIONAL, .max = GN_TOKEN_SCOPES_MAX),
                     GN_FIELD(files, GN_OPTIONAL), GN_FIELD(metrics, GN_OPTIONAL),
                     GN_FIELD_VALUES("origins", origins, origins_len, GN_OPTIONAL, .max = GN_TOKEN_ORIGINS_MAX));

/* Returns a message if the permissions are invalid, and NULL otherwise. */
static const char *check_permissions(const struct create_request *req)
{
    const bool restricted = req->spaces_len + req->topics_len > 0 || req->files || req->metrics;
    if (!restricted && (req->spaces || req->topics)) /* An empty list must not silently grant access to everything. */
        return "the lists of spaces and topics are empty. Omit them to create a token that can read everything";
    if (req->ttl_s != NO_TTL && (req->ttl_s == 0 || req->ttl_s > GN_TOKEN_TTL_MAX_S))
        return "invalid ttl: expected 1 second to 3650 days. Omit it for a token that never expires";
    if (!restricted && !req->read_only)
        return "a token must be read-only, or restricted to files, to metrics or to at least one space or topic";
    for (size_t i = 0; req->topics && i < req->topics_len; i++)
        if (req->topics[i].len == 0 || req->topics[i].len > GN_API_TOPIC_MAX)
            return "invalid topic name: expected 1 to 255 bytes of UTF-8";
    return NULL;
}

struct origins {
    char text[GN_TOKEN_ORIGINS_MAX][GN_ORIGIN_TEXT_MAX];
    const char *items[GN_TOKEN_ORIGINS_MAX];
};

/* Normalizes the request's origins. Returns a message if an origin is invalid, and NULL otherwise. */
static const char *read_origins(struct origins *out, char why[GN_API_DETAIL_MAX], const struct create_request *req)
{
    for (size_t i = 0; i < req->origins_len; i++) {
        const struct gn_slice url = req->origins[i];
        out->items[i] = out->text[i];
        if (gn_origin_parse(out->text[i], url))
            continue;
        (void)snprintf(why, GN_API_DETAIL_MAX,
                       "invalid origin '%.*s': expected http://HOST[:PORT] or https://HOST[:PORT] in at most 255 ASCII "
                       "characters, without a path or a wildcard",
                       (int)gn_utf8_cut(url.data, url.len, 60), (const char *)url.data);
        return why;
    }
    return NULL;
}

static void begin_create(struct gn_rpc_task *t, void *request)
{
    const struct create_request *req = request;
    struct gn_rpc_server *s = t->server;
    struct gn_id spaces[GN_TOKEN_SCOPES_MAX];
    struct origins origins;
    char text[GN_TOKEN_TEXT_MAX], why[GN_API_DETAIL_MAX];
    const char *invalid = check_permissions(req);
    if (!invalid)
        invalid = read_origins(&origins, why, req);
    if (!s->tokens_path || invalid) {
        gn_rpc_task_fail(t, invalid ? GN_E_INVALID : GN_E_UNSUPPORTED,
                         invalid ? invalid : "this server has no file in which to store tokens");
        return;
    }
    for (size_t i = 0; i < req->spaces_len; i++) {
        const enum gn_err err = gn_rpc_request_real_space(t, &spaces[i], why, req->spaces[i]); /* A token stores ids. */
        if (err) {
            gn_rpc_task_fail(t, err, why);
            return;
        }
    }
    struct gn_token token = {.name = req->name,
                             .created = gn_os_clock_wall(),
                             .read_only = req->read_only || (req->spaces_len + req->topics_len == 0 && !req->files),
                             .spaces = spaces,
                             .spaces_len = req->spaces_len,
                             .topics = req->topics,
                             .topics_len = req->topics_len,
                             .files = req->files,
                             .metrics = req->metrics,
                             .origins = origins.items,
                             .origins_len = req->origins_len};
    token.expires = req->ttl_s == NO_TTL ? 0 : token.created + req->ttl_s;
    const enum gn_err err = gn_tokens_add(&s->tokens, text, &token, s->tokens_path);
    if (err == GN_E_EXISTS)
        (void)snprintf(why, sizeof why, "a token named '%s' already exists. Revoke it first", req->name);
    else if (err == GN_E_LIMIT)
        (void)snprintf(why, sizeof why, "this node already has %u tokens, which is the limit", GN_TOKENS_MAX);
    else
        (void)snprintf(why, sizeof why, "cannot save the token: %s", gn_err_text(err));
    if (err)
        gn_rpc_task_fail(t, err, why);
    else
        gn_rpc_respond(t, &(struct token_view){.token = token, .text = text});
}

/* ---- Revoking ---- */

static bool is_hash_shared(const struct gn_tokens *tokens, const struct gn_id *hash)
{
    for (size_t i = 0; i < tokens->len; i++)
        if (tokens->items[i].shared && gn_id_eq(&tokens->items[i].hash, hash))
            return true;
    return false;
}

static void begin_revoke(struct gn_rpc_task *t, void *request)
{
    char why[GN_API_DETAIL_MAX];
    struct gn_rpc_server *s = t->server;
    const struct gn_token *token = gn_tokens_by_name(&s->tokens, *(const struct gn_slice *)request);
    if (!token) {
        gn_rpc_task_fail(t, GN_E_NOT_FOUND, "no token has this name. See 'ghostnet token list'");
        return;
    }
    if (gn_slice_eq(gn_slice_str(token->name), gn_slice_str(GN_TOKENS_CONFIGURED))) {
        gn_rpc_task_fail(t, GN_E_REFUSED,
                         "cannot revoke the token of the setting read-token. Replace its file, and restart the node");
        return;
    }
    const struct gn_id hash = token->hash;
    if (is_hash_shared(&s->tokens, &hash)) {
        gn_rpc_task_fail(t, GN_E_REFUSED,
                         "cannot revoke a token of the setting token-list on one node. Run 'ghostnet secrets DIR "
                         "--revoke NAME', and give the new list to all nodes");
        return;
    }
    const enum gn_err err = gn_tokens_remove(&s->tokens, token, s->tokens_path);
    if (err) {
        (void)snprintf(why, sizeof why, "the token is still valid, because the list of tokens cannot be saved: %s",
                       gn_err_text(err));
        gn_rpc_task_fail(t, err, why);
        return;
    }
    gn_rpc_respond(t, NULL);
    gn_rpc_access_disconnect(s, &hash);
}

const struct gn_rpc_route gn_rpc_tokens_routes[] = {
    {GN_HTTP_GET, "/v1/tokens", "listTokens", "List the limited API tokens", .response = tokens_json,
     .begin = begin_list},
    {GN_HTTP_POST, "/v1/tokens", "createToken",
     "Create an API token that is read-only, or restricted to spaces, topics, files or metrics", .request = create_json,
     .response = created_json, .status = 201, .begin = begin_create},
    {GN_HTTP_DELETE, "/v1/tokens/{name}", "revokeToken",
     "Revoke a limited API token, and end its open requests and sessions", .request = revoke_json, .status = 204,
     .begin = begin_revoke},
    {.pattern = NULL},
};
