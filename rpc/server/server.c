/* rpc/server/server.c - accepts control API requests, authenticates them and dispatches them to routes. */
#include "rpc/server/server.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "rpc/server/access.h"
#include "rpc/server/auth.h"
#include "rpc/server/lasting.h"
#include "rpc/server/request.h"
#include "rpc/server/route.h"
#include "rpc/server/state.h"
#include "rpc/server/task.h"
#include "rpc/server/uv_expiry.h"
#include "transport/http/server/admission.h"
#include "transport/tls/tls_cred.h"
#include <ghostnet/http_server.h>

#define VALUE_BODY_MAX ((size_t)1024 * 1024)

/* ---- Request bodies ---- */

/* The Content-Type checks protect against cross-site requests. A web form can post other types to any site without a
 * CORS preflight, but not application/json or application/octet-stream. */
static void collect_json(struct gn_rpc_task *t)
{
    if (gn_rpc_task_type_is(t, "application/json") || gn_rpc_request_has_raw_values(t))
        gn_rpc_task_collect(t, t->route->json_max ? t->route->json_max : GN_RPC_JSON_MAX);
    else
        gn_rpc_task_fail_as(t, 415, GN_E_INVALID, "Content-Type must be application/json");
}

static void collect_bytes(struct gn_rpc_task *t)
{
    if (!gn_rpc_task_header(t, "content-type") || gn_rpc_task_type_is(t, "application/octet-stream"))
        gn_rpc_task_collect(t, t->server->config.body_max);
    else
        gn_rpc_task_fail_as(t, 415, GN_E_INVALID, "Content-Type must be application/octet-stream");
}

static void on_body(struct gn_exchange *x, struct gn_slice body)
{
    struct gn_rpc_task *t = x->app;
    if (x->request.has_body) /* A GET keeps the reservation for its response. */
        gn_rpc_budget_hold(&t->server->budget, &t->holder, body.len + t->route->reserved_bytes);
    gn_rpc_task_check_hangup(t);
    /* Check the permission again, because a name in the path may have been reassigned while the body arrived. */
    if (!t->answered && gn_rpc_access_require(t))
        gn_rpc_request_serve(t, body.data ? body : gn_slice_of("", 0));
}

static void on_chunk(struct gn_exchange *x, struct gn_slice data)
{
    gn_rpc_task_add_chunk(x->app, data);
}

static void on_last_chunk(struct gn_exchange *x)
{
    struct gn_rpc_task *t = x->app;
    struct gn_buffer body = t->chunks;
    t->chunks = (struct gn_buffer){0};
    on_body(x, gn_buffer_slice(&body));
    gn_buffer_fini(&body, NULL);
}

static void on_close(struct gn_exchange *x, bool complete)
{
    (void)complete;
    gn_rpc_task_closed(x->app);
}

static const struct gn_exchange_handler task_handler = {
    .on_body = on_body, .on_data = on_chunk, .on_end = on_last_chunk, .on_close = on_close};

/* ---- Dispatch ---- */

static bool is_health_probe(const struct gn_exchange_request *r)
{
    return gn_http_slice_is(r->path, "/healthz") || gn_http_slice_is(r->path, "/readyz");
}

/* A load balancer or a published port gives the listener a name that the node cannot know. The Host check exists to
 * stop DNS rebinding, which gains nothing from a health probe, and cannot supply a bearer token. */
static enum gn_auth_verdict authenticate_request(struct gn_rpc_task *t, enum gn_rpc_right right)
{
    const struct gn_exchange_request *req = &t->x->request;
    bool needs_token = !req->from_unix && right != GN_RPC_RIGHT_NONE;
    enum gn_auth_verdict verdict = gn_auth_check_site(req, t->server->cred, !req->from_unix && is_health_probe(req));
    if (verdict == GN_AUTH_WRONG_HOST && !req->from_unix && gn_rpc_task_header(t, "authorization")) {
        verdict = gn_auth_check_site(req, t->server->cred, true);
        needs_token = true;
    }
    return verdict == GN_AUTH_PASS && needs_token ? gn_rpc_access_authenticate(t) : verdict;
}

/* Lets the pages of `origin` read the response, even if it is an error. Returns false after responding to the request
 * itself, as it does to a preflight. */
static bool allow_origin(struct gn_rpc_task *t, const char *origin)
{
    const struct gn_middle_cors cors = {
        .origins = (const char *const[]){origin, NULL},
        .methods = "GET, HEAD, POST, PUT, DELETE",
        .headers = "Authorization, *", /* In the Fetch standard, the wildcard does not cover Authorization. */
        .expose = "*",
    };
    const struct gn_middle chain[] = {{gn_middle_cors, &cors}, {NULL, NULL}};
    return gn_middle_run(&t->server->middleware, t->x, chain);
}

static bool check_guard(struct gn_rpc_task *t)
{
    const enum gn_rpc_right right = t->route ? t->route->right : GN_RPC_RIGHT_TOKEN;
    enum gn_auth_verdict verdict = authenticate_request(t, right);
    const bool is_foreign = verdict == GN_AUTH_WRONG_HOST || verdict == GN_AUTH_WRONG_ORIGIN;
    const char *origin = is_foreign ? gn_rpc_access_listed_origin(t) : NULL;
    if (origin) {
        if (!allow_origin(t, origin))
            return false;
        verdict = gn_rpc_access_authenticate_page(t, origin);
    }
    if (verdict == GN_AUTH_PASS && t->token_expires != 0 && gn_rpc_expiry_watch(t->server)) {
        gn_rpc_task_fail(t, GN_E_NO_MEMORY, NULL);
        return false;
    }
    t->login_only = verdict == GN_AUTH_LOGIN_ONLY;
    if (verdict == GN_AUTH_PASS || (t->login_only && right == GN_RPC_RIGHT_LOGIN))
        return true;
    t->server->denied++;
    if (verdict == GN_AUTH_WRONG_HOST)
        gn_rpc_task_fail_as(
            t, 421, GN_E_REFUSED,
            "the Host header does not match the address of this listener. Other names need a valid bearer token");
    else if (verdict == GN_AUTH_WRONG_ORIGIN)
        gn_rpc_task_fail_as(
            t, 403, GN_E_REFUSED,
            "cross-origin requests are refused without a token for their origin. See 'ghostnet help token new'");
    else if (verdict == GN_AUTH_NO_TOKEN && t->token_expires != 0)
        gn_rpc_task_fail_as(t, 401, GN_E_AUTH, "the token has expired");
    else if (origin)
        gn_rpc_task_fail_as(t, 401, GN_E_AUTH, "the token is missing, unknown or revoked");
    else
        gn_rpc_task_fail_as(t, 401, GN_E_AUTH, gn_auth_why_refused(&t->x->request, gn_os_clock_wall()));
    return false;
}

static bool has_prefix(struct gn_slice path, const char *prefix)
{
    return path.len >= strlen(prefix) && memcmp(path.data, prefix, strlen(prefix)) == 0;
}

static void no_route(struct gn_rpc_task *t)
{
    switch (t->match.status) {
    case 405:
        gn_rpc_task_fail_as(t, 405, GN_E_UNSUPPORTED, "this resource does not support the request method");
        return;
    case 501:
        gn_rpc_task_fail_as(t, 501, GN_E_UNSUPPORTED, "unknown request method");
        return;
    case 400:
        gn_rpc_task_fail(t, GN_E_INVALID, "invalid percent-encoding in the request path");
        return;
    case 414:
        gn_rpc_task_fail_as(t, 414, GN_E_LIMIT, "the request path is too long");
        return;
    default:
        gn_rpc_task_fail(t, GN_E_NOT_FOUND, "no such resource");
        return;
    }
}

static bool wants_lines(const struct gn_rpc_task *t)
{
    const struct gn_http_header *h = gn_rpc_task_header(t, "accept");
    return h && gn_http_list_has(h->value, "application/x-ndjson");
}

/* Matches the path again with the slashes after the first `kept` slashes percent-encoded, so that the rest of the path
 * becomes one parameter. */
static void match_with_slashes(struct gn_rpc_task *t, unsigned kept)
{
    const struct gn_exchange_request *req = &t->x->request;
    uint8_t path[3U * GN_ROUTER_TEXT_MAX];
    size_t len = 0, i = 0;
    for (unsigned slashes = 0; i < req->path.len && len + 3U <= sizeof path; i++) {
        const bool encode = req->path.data[i] == '/' && ++slashes > kept;
        memcpy(path + len, encode ? (const uint8_t *)"%2F" : &req->path.data[i], encode ? 3U : 1U);
        len += encode ? 3U : 1U;
    }
    if (i < req->path.len)
        t->match.status = 414;
    else
        gn_router_find(&t->match, t->server->patterns, t->server->routes_len, req->method, gn_slice_of(path, len));
}

static bool is_path_of_lock(struct gn_slice path)
{
    static const char spaces[] = "/v1/spaces/";
    if (!has_prefix(path, spaces))
        return false;
    size_t end = strlen(spaces);
    while (end < path.len && path.data[end] != '/')
        end++;
    return has_prefix(gn_slice_of(path.data + end, path.len - end), "/locks/");
}

static void dispatch_task(struct gn_rpc_task *t)
{
    const struct gn_exchange_request *req = &t->x->request;
    gn_router_find(&t->match, t->server->patterns, t->server->routes_len, req->method, req->path);
    if (t->match.status == 404 && has_prefix(req->path, "/v1/kv/"))
        match_with_slashes(t, 4); /* Keys, and the names of topics and locks, may contain slashes. */
    else if (t->match.status == 404 && has_prefix(req->path, "/v1/topics/"))
        match_with_slashes(t, 3);
    else if (t->match.status == 404 && is_path_of_lock(req->path))
        match_with_slashes(t, 5);
    if (t->match.status == 200)
        t->route = t->server->routes[t->match.route->id];
    if (!check_guard(t)) /* Authenticate first, so that a 404 does not reveal which routes exist. */
        return;
    if (!t->route) {
        no_route(t);
        return;
    }
    if (!gn_rpc_access_require(t))
        return;
    t->lines = wants_lines(t);
    if (t->route->on_head)
        t->route->on_head(t);
    else if (gn_rpc_request_has(t->route->request, GN_PLACE_JSON))
        collect_json(t);
    else if (gn_rpc_request_has(t->route->request, GN_PLACE_BYTES))
        collect_bytes(t);
    else
        gn_rpc_request_serve(t, gn_slice_of(NULL, 0));
}

static const struct gn_exchange_handler *no_memory_handler(void);

static void on_request(struct gn_exchange *x)
{
    struct gn_rpc_server *s = x->server_app;
    struct gn_rpc_task *t = gn_alloc_zeroed(s->config.alloc, 1, sizeof *t);
    s->requests++;
    if (!t) {
        x->handler = no_memory_handler();
        gn_exchange_respond(x, 503, (struct gn_http_headers){NULL, 0}, gn_slice_of(NULL, 0));
        return;
    }
    t->server = s;
    t->x = x;
    gn_rpc_task_init_holder(t);
    x->app = t;
    x->handler = &task_handler;
    gn_list_push_back(&s->tasks, &t->node);
    dispatch_task(t);
}

static void forget_exchange(struct gn_exchange *x, bool complete)
{
    (void)x;
    (void)complete;
}

static const struct gn_exchange_handler *no_memory_handler(void)
{
    static const struct gn_exchange_handler handler = {.on_close = forget_exchange};
    return &handler;
}

/* ---- Lifetime ---- */

static bool token_is_good(const char *token)
{
    size_t len = strlen(token);
    if (len < GN_RPC_TOKEN_MIN || len > GN_RPC_TOKEN_MAX)
        return false;
    for (size_t i = 0; i < len; i++)
        if (token[i] <= 0x20 || token[i] >= 0x7f)
            return false;
    return true;
}

/* Returns true for a request that is served even at the connection limit. A monitor must not treat a busy node as
 * dead, held keys must not end, and the owner must be able to inspect and stop the node. */
static bool is_urgent(const struct gn_exchange_request *r)
{
    const bool is_overview =
        r->method == GN_HTTP_GET && has_prefix(r->path, "/v1/") && !memchr(r->path.data + 4, '/', r->path.len - 4U);
    return is_health_probe(r) || has_prefix(r->path, "/v1/holders/") ||
           (r->from_unix && (is_overview || has_prefix(r->path, "/v1/node/")));
}

static enum gn_err new_http(struct gn_rpc_server *s)
{
    const struct gn_uv_http_server_config http = {
        .alloc = s->config.alloc,
        .log = s->config.log,
        .loop = s->config.loop,
        .server = s->name,
        .connections_max = s->config.connections_max,
        .idle_timeout_us = s->config.idle_timeout_us,
        .on_request = on_request,
        .app = s,
        .is_urgent = is_urgent,
    };
    const enum gn_err err = gn_uv_http_server_new(&s->http, &http);
    if (!err)
        gn_uv_http_server_evict_idle(s->http);
    return err;
}

static enum gn_err index_routes(struct gn_rpc_server *s)
{
    size_t len = 0;
    for (const struct gn_rpc_subject *subject = gn_rpc_subjects; subject->routes; subject++)
        for (const struct gn_rpc_route *r = subject->routes; r->pattern; r++)
            len++;
    s->routes = gn_alloc_zeroed(s->config.alloc, len, sizeof *s->routes);
    s->patterns = gn_alloc_zeroed(s->config.alloc, len, sizeof *s->patterns);
    if (!s->routes || !s->patterns)
        return GN_E_NO_MEMORY;
    for (const struct gn_rpc_subject *subject = gn_rpc_subjects; subject->routes; subject++) {
        for (const struct gn_rpc_route *r = subject->routes; r->pattern; r++) {
            s->patterns[s->routes_len] = (struct gn_route){r->method, r->pattern, (unsigned)s->routes_len};
            s->routes[s->routes_len++] = r;
        }
    }
    return GN_OK;
}

static void free_memory(struct gn_rpc_server *s)
{
    gn_tokens_fini(&s->tokens);
    gn_alloc_free(s->config.alloc, s->tokens_path);
    gn_alloc_free(s->config.alloc, s->routes);
    gn_alloc_free(s->config.alloc, s->patterns);
    gn_alloc_free(s->config.alloc, s);
}

enum gn_err gn_rpc_server_new(struct gn_rpc_server **out, const struct gn_rpc_server_config *config)
{
    GN_CHECK(config->alloc && config->loop && config->services);
    *out = NULL;
    if (config->token && !token_is_good(config->token))
        return GN_E_INVALID;
    struct gn_rpc_server *s = gn_alloc_zeroed(config->alloc, 1, sizeof *s);
    if (!s)
        return GN_E_NO_MEMORY;
    s->config = *config;
    if (s->config.body_max == 0)
        s->config.body_max = VALUE_BODY_MAX;
    if (config->token) /* The server keeps only hashes of the token. */
        gn_auth_secret(&s->secret, gn_slice_str(config->token));
    s->config.token = config->token ? "" : NULL;
    (void)snprintf(s->name, sizeof s->name, "ghostnet/%s", config->version ? config->version : "0");
    s->config.version = NULL;
    gn_list_init(&s->tasks);
    gn_rpc_budget_init(&s->budget, &s->config);
    s->middleware.alloc = config->alloc;
    gn_list_init(&s->middleware.live);
    gn_rpc_lasting_set_limits(s);
    enum gn_err err = index_routes(s);
    if (!err)
        err = new_http(s);
    if (err) {
        free_memory(s);
        return err;
    }
    *out = s;
    return GN_OK;
}

enum gn_err gn_rpc_server_load_tokens(struct gn_rpc_server *s, const char *path)
{
    GN_CHECK(!s->tokens_path);
    s->tokens_path = gn_alloc_zeroed(s->config.alloc, 1, strlen(path) + 1U);
    if (!s->tokens_path)
        return GN_E_NO_MEMORY;
    memcpy(s->tokens_path, path, strlen(path) + 1U);
    return gn_tokens_load(&s->tokens, path);
}

enum gn_err gn_rpc_server_listen_unix(struct gn_rpc_server *s, const char *path)
{
    return gn_uv_http_server_listen_unix(s->http, path);
}

enum gn_err gn_rpc_server_listen_tcp(struct gn_rpc_server *s, struct gn_addr *bound, const struct gn_addr *addr)
{
    if (!s->config.token)
        return GN_E_INVALID;
    return gn_uv_http_server_listen_tcp(s->http, bound, addr);
}

void gn_rpc_server_set_tls(struct gn_rpc_server *s, struct gn_tls_cred *cred)
{
    gn_uv_http_server_set_tls(s->http, cred);
    gn_tls_cred_free(s->cred);
    s->cred = gn_tls_cred_share(cred);
}

enum gn_err gn_rpc_server_listen_tls(struct gn_rpc_server *s, struct gn_addr *bound, const struct gn_addr *addr)
{
    return s->config.token ? gn_uv_http_server_listen_https(s->http, bound, addr) : GN_E_INVALID;
}

void gn_rpc_server_drain(struct gn_rpc_server *s, gn_time_us timeout_us, void (*done)(void *data), void *data)
{
    GN_LIST_FOR_SAFE (at, after, &s->tasks) {
        struct gn_rpc_task *t = GN_CONTAINER_OF(at, struct gn_rpc_task, node);
        if (t->endless)
            gn_rpc_task_fail(t, GN_E_CLOSED, "the node closed this stream because it is stopping");
        else
            gn_rpc_feed_end(t); /* An event stream never ends by itself, so it is ended here. */
    }
    gn_uv_http_server_drain(s->http, timeout_us, done, data);
}

void gn_rpc_server_free(struct gn_rpc_server *s)
{
    if (!s)
        return;
    GN_CHECK(gn_list_is_empty(&s->tasks)); /* The node must have finished every call. */
    gn_uv_http_server_free(s->http);
    gn_tls_cred_free(s->cred);
    gn_rpc_event_cache_fini(&s->event_cache);
    gn_buffer_fini(&s->frame_fields.text.text, NULL);
    gn_buffer_fini(&s->event_fields.text.text, NULL);
    gn_buffer_fini(&s->event_line, NULL);
    free_memory(s);
}
