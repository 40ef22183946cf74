/* transport/proxy/uv_proxy.c - forwards requests to upstream servers and checks their health. */
#include "transport/proxy/uv_proxy.h"

#include <stdio.h>
#include <string.h>
#include <uv.h>

#include "base/check.h"
#include "base/os_random.h"
#include "transport/http/client/rules/retry.h"
#include "transport/http/middleware/middleware.h"
#include "transport/http/url.h"
#include "transport/proxy/proxy_fields.h"
#include "transport/proxy/proxy_frames.h"
#include "transport/proxy/proxy_pick.h"
#include "transport/proxy/proxy_screen.h"
#include "transport/ws/ws_handshake.h"

#define GN_UV_PROXY_NAME_MAX 64U
#define GN_UV_PROXY_PATH_MAX 256U

struct gn_uv_proxy_link {
    struct gn_uv_proxy *proxy;
    char origin[GN_URL_ORIGIN_MAX];
    enum gn_http_version version;
    bool checking; /* A health check is in flight. */
    bool works;    /* The health state that was last logged. */
};

struct gn_uv_proxy {
    struct gn_uv_proxy_config config;
    char name[GN_UV_PROXY_NAME_MAX];
    char health[GN_UV_PROXY_PATH_MAX]; /* Path for health checks, or empty if they are disabled. */
    struct gn_http_client *client;
    struct gn_uv_proxy_link links[GN_UV_PROXY_SERVERS_MAX];
    struct gn_proxy_pick pick;
    struct gn_rng rng;
    uv_timer_t timer; /* Triggers the health checks. */
    unsigned open;    /* Number of components that have not finished closing after gn_uv_proxy_close. */
    void (*closed)(void *data);
    void *closed_data;
    void (*respond_failure)(struct gn_exchange *x, unsigned status); /* NULL for a problem document. */
};

struct forward;
static bool try_next_server(struct forward *r);
static gn_time_us uv_proxy_now(const struct gn_uv_proxy *p);
static void report_server_result(struct gn_uv_proxy *p, size_t i, enum gn_proxy_pick_result result);

/* ---- Forwarding one request ---- */

/* One direction of a forwarded exchange. While `held` has bytes that the receiver cannot accept yet, the sender is
 * paused. */
struct flow {
    struct gn_buffer held;
    bool ended; /* The sender has finished. */
};

struct forward {
    struct gn_uv_proxy *proxy;
    struct gn_exchange *x;             /* The client's exchange, or NULL once it has closed. */
    struct gn_http_transfer *transfer; /* The upstream request, or NULL if none is active. */
    size_t server;
    uint64_t tried;
    struct flow up;
    struct flow down;
    bool has_body;
    bool sent;     /* Part of the request body was sent, so the request cannot be retried. */
    bool tunnel;   /* The client requested a WebSocket. */
    bool opened;   /* The WebSocket is open. */
    bool draining; /* True if the server is shutting down, so a Close frame must be sent to the WebSocket client. */
    bool left;     /* The Close frame was sent, so further upstream data is dropped. */
    struct gn_proxy_frames frames; /* Tracks the frame boundaries in the upstream server's data. */
    bool result_reported;          /* The outcome of this attempt was reported to the load balancer. */
    bool retried_same_server;      /* The request was already retried once on the same server. */
    /* Holds the WebSocket key that is generated for HTTP/2 and HTTP/3 clients, which send none. */
    struct gn_ws_question question;
};

static const struct gn_alloc *alloc_of(const struct forward *r)
{
    return r->proxy->config.alloc;
}

/* ---- Closing ---- */

static void free_when_over(struct forward *r)
{
    if (r->x || r->transfer)
        return;
    gn_buffer_fini(&r->up.held, alloc_of(r));
    gn_buffer_fini(&r->down.held, alloc_of(r));
    gn_alloc_free(alloc_of(r), r);
}

static void on_close(struct gn_exchange *x, bool complete)
{
    struct forward *r = x->app;
    (void)complete;
    r->x = NULL;
    if (r->transfer)
        gn_http_transfer_cancel(r->transfer, GN_E_CANCELLED); /* on_server_done frees `r` later. */
    free_when_over(r);
}

static void note_server_result(struct forward *r, enum gn_proxy_pick_result result)
{
    if (!r->result_reported)
        report_server_result(r->proxy, r->server, result);
    r->result_reported = true;
}

/* Sends an error response, or aborts the response if it has started. This may free `r`. */
static void refuse_client(struct forward *r, unsigned status, const char *why)
{
    if (r->x->started)
        gn_exchange_abort(r->x);
    else if (r->proxy->respond_failure)
        r->proxy->respond_failure(r->x, status);
    else
        gn_middle_refuse(r->x, status, why);
}

/* ---- From the client to the server ---- */

/* Writes as much of *data as the upstream request accepts. If its queue is full, it still tries one byte, because
 * only a rejected write causes on_room to be called later. */
static enum gn_err write_to_server(struct forward *r, struct gn_slice *data)
{
    while (data->len > 0) {
        size_t room = gn_http_transfer_room(r->transfer);
        size_t len = room == 0 ? 1 : data->len < room ? data->len : room;
        enum gn_err err = gn_http_transfer_write(r->transfer, gn_slice_of(data->data, len));
        if (err)
            return err;
        r->sent = true;
        *data = gn_slice_of(data->data + len, data->len - len);
    }
    return GN_OK;
}

/* Returns true if the rest of the request body should be discarded after the write error `err`. The body is kept
 * only if none of it was sent and no response has started, because the request can then be retried. */
static bool is_body_useless(struct forward *r, enum gn_err err)
{
    if (err == GN_OK || err == GN_E_FULL)
        return false;
    if (err != GN_E_CLOSED)
        /* After GN_E_CLOSED there is no need to cancel, because on_server_done is called anyway. */
        gn_http_transfer_cancel(r->transfer, err);
    return r->sent || !r->x || r->x->started;
}

static void flush_to_server(struct forward *r)
{
    struct gn_slice rest = gn_buffer_slice(&r->up.held);
    if (is_body_useless(r, write_to_server(r, &rest)))
        rest.len = 0;
    gn_buffer_consume(&r->up.held, r->up.held.len - rest.len);
    if (rest.len > 0 || !r->x)
        return;
    gn_buffer_clear(&r->up.held, alloc_of(r));
    if (r->up.ended)
        gn_http_transfer_end(r->transfer);
    else
        gn_exchange_pause(r->x, false);
}

static void on_client_data(struct gn_exchange *x, struct gn_slice data)
{
    struct forward *r = x->app;
    enum gn_err err = r->transfer && r->up.held.len == 0 ? write_to_server(r, &data) : GN_E_FULL;
    if (data.len == 0 || is_body_useless(r, err))
        return;
    gn_exchange_pause(x, true);
    if (!gn_buffer_append(&r->up.held, alloc_of(r), data.data, data.len) && r->transfer)
        gn_http_transfer_cancel(r->transfer, GN_E_NO_MEMORY);
}

static void on_client_end(struct gn_exchange *x)
{
    struct forward *r = x->app;
    r->up.ended = true;
    if (r->up.held.len == 0 && r->transfer)
        gn_http_transfer_end(r->transfer);
}

/* ---- From the server to the client ---- */

static enum gn_err write_to_client(struct forward *r, struct gn_slice *data)
{
    while (data->len > 0) {
        size_t room = gn_exchange_room(r->x);
        size_t len = room == 0 ? 1 : data->len < room ? data->len : room;
        enum gn_err err = gn_exchange_write(r->x, gn_slice_of(data->data, len));
        if (err)
            return err;
        *data = gn_slice_of(data->data + len, data->len - len);
    }
    return GN_OK;
}

static void on_client_room(struct gn_exchange *x)
{
    struct forward *r = x->app;
    struct gn_slice rest = gn_buffer_slice(&r->down.held);
    enum gn_err err = write_to_client(r, &rest);
    gn_buffer_consume(&r->down.held, r->down.held.len - rest.len);
    if (err && err != GN_E_FULL) {
        gn_exchange_abort(x);
    } else if (rest.len == 0 && r->transfer) {
        gn_buffer_clear(&r->down.held, alloc_of(r));
        gn_http_transfer_pause(r->transfer, false);
    }
}

static void send_to_client(struct forward *r, struct gn_slice data)
{
    enum gn_err err = r->down.held.len == 0 ? write_to_client(r, &data) : GN_E_FULL;
    if (err == GN_E_FULL) {
        gn_http_transfer_pause(r->transfer, true);
        err = gn_buffer_append(&r->down.held, alloc_of(r), data.data, data.len) ? GN_OK : GN_E_NO_MEMORY;
    }
    if (err)
        gn_http_transfer_cancel(r->transfer, err);
}

/* Sends the WebSocket client a Close frame (going away) if the stream is between frames. The client's Close is
 * forwarded to the upstream server, which then closes the connection. */
static void send_going_away(struct forward *r)
{
    uint8_t out[GN_PROXY_FRAMES_GOODBYE_LEN];
    if (!r->opened || r->x->ended || !gn_proxy_frames_goodbye(&r->frames, out))
        return;
    r->left = true;
    send_to_client(r, gn_slice_of(out, sizeof out));
}

static void on_server_data(struct gn_http_transfer *a, struct gn_slice data)
{
    struct forward *r = a->app;
    if (!r->x || !r->x->started || r->x->ended || r->left)
        return;
    if (r->opened)
        data.len = gn_proxy_frames_pass(&r->frames, data, r->draining);
    if (data.len > 0)
        send_to_client(r, data);
    if (r->draining)
        send_going_away(r);
}

static void on_drain(struct gn_exchange *x)
{
    struct forward *r = x->app;
    r->draining = true;
    if (r->transfer)
        send_going_away(r);
}

static void on_server_room(struct gn_http_transfer *a)
{
    flush_to_server(a->app);
}

/* ---- Response ---- */

/* Returns the body length to declare to the client. For a HEAD request, this is the length that GET would return. */
static uint64_t length_of(const struct gn_http_transfer *a)
{
    struct gn_slice text;
    uint64_t length;
    if (a->status == 204 || a->status == 304)
        return 0;
    return gn_http_headers_one(&text, a->headers, "content-length") || gn_http_number(&length, text)
               ? GN_EXCHANGE_UNKNOWN
               : length;
}

/* Accepts the client's tunnel. For extended CONNECT, the proxy generated the key, so it verifies
 * Sec-WebSocket-Accept and removes that field. */
static enum gn_err open_tunnel(struct forward *r, struct gn_http_fields *fields)
{
    if (!r->x->request.tunnel_is_connect)
        return gn_exchange_tunnel(r->x, gn_http_fields_all(fields));
    for (size_t i = 0; i < fields->len; i++) {
        if (!gn_http_slice_like(fields->items[i].name, "sec-websocket-accept"))
            continue;
        if (!gn_ws_handshake_is_accept(fields->items[i].value, r->question.key))
            return GN_E_MALFORMED;
        fields->items[i] = fields->items[--fields->len];
        return gn_exchange_tunnel(r->x, gn_http_fields_all(fields));
    }
    return GN_E_MALFORMED;
}

static void on_server_head(struct gn_http_transfer *a)
{
    static const char *const versions[] = {[GN_HTTP_1] = "1.1", [GN_HTTP_2] = "2", [GN_HTTP_3] = "3"};
    struct forward *r = a->app;
    struct gn_http_fields fields = {0};
    note_server_result(r, GN_PROXY_PICK_WORKS);
    if (!r->x)
        return;
    enum gn_err err = gn_proxy_fields_response(&fields, alloc_of(r), a->headers, versions[a->version], r->proxy->name);
    const struct gn_http_header *offer = a->status == 426 ? gn_http_headers_find(a->headers, "upgrade") : NULL;
    if (!err && offer && !gn_http_fields_add(&fields, alloc_of(r), offer->name, offer->value))
        err = GN_E_NO_MEMORY;
    if (!err && a->status == 101)
        err = open_tunnel(r, &fields);
    else if (!err && r->x->request.tunnel_is_connect && a->status < 300)
        /* The server ignored the upgrade, but the client would take a 2xx status as an open tunnel. */
        err = GN_E_MALFORMED;
    else if (!err)
        err = gn_exchange_start(r->x, a->status, gn_http_fields_all(&fields), length_of(a));
    gn_http_fields_fini(&fields, alloc_of(r));
    r->opened = !err && a->status == 101;
    if (err)
        gn_http_transfer_cancel(a, err == GN_E_INVALID ? GN_E_MALFORMED : err);
}

/* Forwards interim responses (RFC 9110 section 15.2), except 100 Continue, which the proxy sends itself. */
static void on_server_interim(struct gn_http_transfer *a, unsigned status, struct gn_http_headers headers)
{
    struct forward *r = a->app;
    struct gn_http_fields fields = {0};
    if (!r->x || r->x->started || status <= 101)
        return;
    enum gn_err err = gn_proxy_fields_response(&fields, alloc_of(r), headers, "1.1", r->proxy->name);
    if (!err)
        err = gn_exchange_inform(r->x, status, gn_http_fields_all(&fields));
    (void)err; /* Interim responses are optional, so the error is ignored. */
    gn_http_fields_fini(&fields, alloc_of(r));
}

/* Retries a failed request, if that is safe, on another server or once more on the same one. Returns true if a retry
 * started. */
static bool try_another(struct forward *r, const struct gn_http_transfer *a, enum gn_err err)
{
    const struct gn_exchange_request *q = &r->x->request;
    const bool is_lost = err == GN_E_UNREACHABLE || (err == GN_E_CLOSED && !r->has_body);
    const bool harmless = is_lost && gn_retry_is_idempotent(q->method_text, q->headers);
    size_t last = r->server;
    if (r->x->started || r->sent || err == GN_E_CANCELLED || (!a->unseen && !harmless))
        return false;
    if (try_next_server(r))
        return true;
    if (err != GN_E_CLOSED || r->retried_same_server)
        return false;
    /* Retry once on the same server, because it may only have closed an idle connection that was being reused. */
    r->retried_same_server = true;
    r->tried = ~(UINT64_C(1) << last);
    return try_next_server(r);
}

static void refuse_failed_request(struct forward *r, enum gn_err err)
{
    if (err == GN_E_TIMEOUT)
        refuse_client(r, 504, "the upstream server did not respond in time");
    else if (err == GN_E_FULL || err == GN_E_NO_MEMORY || err == GN_E_DESCRIPTORS)
        refuse_client(r, 503, "the proxy is overloaded");
    else if (err == GN_E_MALFORMED || err == GN_E_LIMIT)
        refuse_client(r, 502, "the upstream server sent an invalid or oversized response");
    else
        refuse_client(r, 502, "no upstream server is available");
}

static void on_server_done(struct gn_http_transfer *a, enum gn_err err)
{
    struct forward *r = a->app;
    bool silent = err == GN_E_TIMEOUT || err == GN_E_UNREACHABLE || err == GN_E_AUTH;
    note_server_result(r, silent ? GN_PROXY_PICK_UNREACHABLE : GN_PROXY_PICK_UNKNOWN);
    gn_proxy_pick_done(&r->proxy->pick, r->server);
    r->transfer = NULL;
    if (!r->x)
        free_when_over(r);
    else if (!err && r->x->started)
        gn_exchange_end(r->x);
    else if (!try_another(r, a, err))
        refuse_failed_request(r, err);
}

/* ---- Upstream request ---- */

static bool write_url(char *out, size_t cap, const struct gn_uv_proxy_link *l, const struct gn_exchange_request *q)
{
    bool is_unix = strncmp(l->origin, "unix:", 5) == 0, star = gn_http_slice_is(q->path, "*");
    int n = snprintf(out, cap, "%s%s%.*s%s%.*s", l->origin, is_unix ? ":" : "", star ? 1 : (int)q->path.len,
                     star ? "/" : (const char *)q->path.data, q->query.data ? "?" : "", (int)q->query.len,
                     q->query.data ? (const char *)q->query.data : "");
    return n > 0 && (size_t)n < cap;
}

static bool add_tunnel_fields(struct forward *r, struct gn_http_fields *fields)
{
    /* Offer no subprotocols or extensions here, because the client's own offers are forwarded in its header fields. */
    static const struct gn_ws_terms terms = {.protocols = NULL};
    bool good = gn_http_fields_add(fields, alloc_of(r), gn_slice_str("Upgrade"), gn_slice_str("websocket"));
    if (!good || !r->x->request.tunnel_is_connect)
        return good;
    return gn_ws_handshake_ask(&r->question, &r->proxy->rng, &terms) == GN_OK &&
           gn_http_fields_add(fields, alloc_of(r), gn_slice_str("Sec-WebSocket-Key"), gn_slice_str(r->question.key));
}

static enum gn_err request_from_server(struct forward *r)
{
    const struct gn_exchange_request *q = &r->x->request;
    const struct gn_uv_proxy_link *l = &r->proxy->links[r->server];
    char method[32], url[GN_URL_MAX];
    struct gn_http_fields fields = {0};
    if (q->method_text.len >= sizeof method || !write_url(url, sizeof url, l, q))
        return GN_E_INVALID;
    (void)snprintf(method, sizeof method, "%.*s", (int)q->method_text.len, (const char *)q->method_text.data);
    enum gn_err err = gn_proxy_fields_request(&fields, alloc_of(r), q, r->proxy->name, r->proxy->config.behind);
    if (!err && r->tunnel && !add_tunnel_fields(r, &fields))
        err = GN_E_NO_MEMORY;
    const struct gn_http_request request = {
        .method = r->tunnel ? "GET" : method,
        .url = url,
        .headers = gn_http_fields_all(&fields),
        .streams = r->has_body,
        .length = r->has_body && q->body_len != GN_EXCHANGE_UNKNOWN ? q->body_len : 0,
        .upgrade = r->tunnel,
        .version = l->version,
        .timeout_us = GN_HTTP_NEVER,
        .idle_timeout_us = r->proxy->config.timeout_us,
        .tries_max = 1,
        .no_redirects = true,
        .on_head = on_server_head,
        .on_interim = on_server_interim,
        .on_data = on_server_data,
        .on_room = on_server_room,
        .on_done = on_server_done,
        .app = r,
    };
    if (!err)
        err = gn_http_client_request(&r->transfer, r->proxy->client, &request);
    gn_http_fields_fini(&fields, alloc_of(r));
    return err;
}

/* Sends the request to the next untried server. Returns false if none is left or the request cannot be sent. */
static bool try_next_server(struct forward *r)
{
    struct gn_uv_proxy *p = r->proxy;
    r->server = gn_proxy_pick_next(&p->pick, r->tried, uv_proxy_now(p));
    if (r->server == GN_PROXY_PICK_NONE)
        return false;
    r->tried |= UINT64_C(1) << r->server;
    r->result_reported = false;
    if (request_from_server(r) == GN_OK)
        return true;
    note_server_result(r, GN_PROXY_PICK_UNKNOWN);
    gn_proxy_pick_done(&p->pick, r->server);
    return false;
}

static void on_refused(struct gn_exchange *x, bool complete)
{
    (void)x;
    (void)complete;
}

void gn_uv_proxy_answer(struct gn_uv_proxy *p, struct gn_exchange *x)
{
    static const struct gn_exchange_handler handler = {.on_data = on_client_data,
                                                       .on_end = on_client_end,
                                                       .on_room = on_client_room,
                                                       .on_drain = on_drain,
                                                       .on_close = on_close};
    static const struct gn_exchange_handler refused_handler = {.on_close = on_refused};
    const char *why;
    unsigned status = gn_proxy_screen(&why, &x->request, p->name);
    struct forward *r = status == 0 ? gn_alloc_zeroed(p->config.alloc, 1, sizeof *r) : NULL;
    x->handler = r ? &handler : &refused_handler;
    if (!r) {
        gn_middle_refuse(x, status ? status : 503, status ? why : "out of memory");
        return;
    }
    x->app = r;
    r->proxy = p;
    r->x = x;
    r->tunnel = x->request.method == GN_HTTP_GET && gn_http_slice_like(x->request.tunnel, "websocket");
    r->has_body = x->request.has_body && x->request.body_len > 0 && !r->tunnel;
    if (!try_next_server(r))
        refuse_client(r, 503, "the proxy is overloaded, or the request is too long to forward");
    else if (r->has_body && gn_exchange_stream(x, p->config.body_max))
        refuse_client(r, 503, "out of memory");
}

#define HEALTH_EVERY GN_SECONDS(5)
#define HEALTH_TIMEOUT GN_SECONDS(2)
#define HEALTH_BODY 65536U
#define CONNECT_TIMEOUT GN_SECONDS(3)
#define TIMEOUT GN_SECONDS(60)
#define REQUESTS_MAX 4096U

static gn_time_us uv_proxy_now(const struct gn_uv_proxy *p)
{
    return GN_MS(uv_now(p->config.loop));
}

/* ---- Server health ---- */

static void log_server_health(struct gn_uv_proxy *p, size_t i)
{
    struct gn_uv_proxy_link *l = &p->links[i];
    bool works = gn_proxy_pick_works(&p->pick, i, uv_proxy_now(p));
    if (works == l->works || p->pick.servers[i].has_trial)
        return;
    l->works = works;
    GN_LOG(p->config.log, works ? GN_LOG_INFO : GN_LOG_WARN, works ? "proxy.server.up" : "proxy.server.down",
           GN_F_STR("server", l->origin));
}

/* Reports a request's outcome to the load balancer, and logs any change in the server's health. */
static void report_server_result(struct gn_uv_proxy *p, size_t i, enum gn_proxy_pick_result result)
{
    gn_proxy_pick_report(&p->pick, i, result, &p->rng, uv_proxy_now(p));
    log_server_health(p, i);
}

static void on_health(struct gn_http_transfer *a, enum gn_err err)
{
    struct gn_uv_proxy_link *l = a->app;
    struct gn_uv_proxy *p = l->proxy;
    size_t i = (size_t)(l - p->links);
    l->checking = false;
    if (err == GN_E_CANCELLED)
        return;
    gn_proxy_pick_health(&p->pick, i, !err && a->status < 400);
    log_server_health(p, i);
}

static void on_timer(uv_timer_t *timer)
{
    struct gn_uv_proxy *p = timer->data;
    char url[GN_URL_ORIGIN_MAX + GN_UV_PROXY_PATH_MAX + 1];
    for (size_t i = 0; i < p->config.servers_len; i++) {
        struct gn_uv_proxy_link *l = &p->links[i];
        const struct gn_http_request request = {.url = url,
                                                .version = l->version,
                                                .timeout_us = HEALTH_TIMEOUT,
                                                .body_max = HEALTH_BODY,
                                                .tries_max = 1,
                                                .no_redirects = true,
                                                .on_done = on_health,
                                                .app = l};
        bool is_unix = strncmp(l->origin, "unix:", 5) == 0;
        (void)snprintf(url, sizeof url, "%s%s%s", l->origin, is_unix ? ":" : "", p->health);
        if (!l->checking)
            l->checking = gn_http_client_request(NULL, p->client, &request) == GN_OK;
    }
}

/* ---- Creation and destruction ---- */

static bool read_origin(char out[GN_URL_ORIGIN_MAX], const char *text)
{
    uint8_t room[GN_URL_MAX];
    struct gn_writer w;
    struct gn_url url;
    gn_writer_init(&w, room, sizeof room);
    if (gn_url_resolve(&w, NULL, gn_slice_str(text)) || gn_url_parse(&url, gn_slice_of(room, w.len)))
        return false;
    if (url.scheme == GN_URL_WS || url.scheme == GN_URL_WSS || url.target.len != 1)
        return false; /* Path prefixes in an upstream origin are not supported. */
    gn_url_origin(out, &url);
    return true;
}

static enum gn_err read_config(struct gn_uv_proxy *p)
{
    struct gn_uv_proxy_config *c = &p->config;
    uint8_t random[4];
    enum gn_err err = gn_os_random_seed(&p->rng);
    if (err)
        return err;
    if (c->servers_len == 0 || c->servers_len > GN_UV_PROXY_SERVERS_MAX)
        return GN_E_INVALID;
    for (size_t i = 0; i < c->servers_len; i++) {
        p->links[i] = (struct gn_uv_proxy_link){.proxy = p, .version = c->servers[i].version, .works = true};
        if (!c->servers[i].origin || !read_origin(p->links[i].origin, c->servers[i].origin) ||
            !gn_http_speaks(c->servers[i].version))
            return GN_E_INVALID;
    }
    gn_rng_bytes(&p->rng, random, sizeof random);
    (void)snprintf(p->name, sizeof p->name, "ghostnet-%02x%02x%02x%02x", random[0], random[1], random[2], random[3]);
    if (c->name && (strlen(c->name) >= sizeof p->name || !gn_http_is_token(gn_slice_str(c->name))))
        return GN_E_INVALID;
    if (c->name)
        (void)snprintf(p->name, sizeof p->name, "%s", c->name);
    if (c->health && (c->health[0] != '/' || strlen(c->health) >= sizeof p->health))
        return GN_E_INVALID;
    (void)snprintf(p->health, sizeof p->health, "%s", c->health ? c->health : "");
    c->body_max = c->body_max ? c->body_max : UINT64_MAX;
    c->timeout_us = c->timeout_us ? c->timeout_us : TIMEOUT;
    c->health_every_us = c->health_every_us ? c->health_every_us : HEALTH_EVERY;
    return GN_OK;
}

enum gn_err gn_uv_proxy_new(struct gn_uv_proxy **out, const struct gn_uv_proxy_config *config)
{
    *out = NULL;
    struct gn_uv_proxy *p = gn_alloc_zeroed(config->alloc, 1, sizeof *p);
    if (!p)
        return GN_E_NO_MEMORY;
    p->config = *config;
    const uint32_t requests_max = config->requests_max ? config->requests_max : REQUESTS_MAX;
    const struct gn_http_client_config client = {
        .alloc = config->alloc,
        .loop = config->loop,
        .trust = config->trust,
        .insecure = config->insecure,
        .links_per_origin = config->links_per_server ? config->links_per_server : requests_max,
        .links_max = requests_max > REQUESTS_MAX ? requests_max : REQUESTS_MAX,
        .asks_max = requests_max,
        .connect_timeout_us = config->connect_timeout_us ? config->connect_timeout_us : CONNECT_TIMEOUT,
        .failures_max = UINT32_MAX, /* Disable the client's circuit breaker, because the load balancer has its own. */
    };
    enum gn_err err = read_config(p);
    if (!err)
        err = gn_http_client_new(&p->client, &client);
    if (err) {
        gn_alloc_free(config->alloc, p);
        return err;
    }
    gn_proxy_pick_init(&p->pick, config->servers_len);
    (void)uv_timer_init(config->loop, &p->timer); /* This call cannot fail. */
    p->timer.data = p;
    if (p->health[0])
        (void)uv_timer_start(&p->timer, on_timer, 0, gn_time_add(p->config.health_every_us, 999) / 1000);
    uv_unref((uv_handle_t *)&p->timer);
    *out = p;
    return GN_OK;
}

void gn_uv_proxy_set_failure_handler(struct gn_uv_proxy *p, void (*respond)(struct gn_exchange *x, unsigned status))
{
    p->respond_failure = respond;
}

static void one_closed(struct gn_uv_proxy *p)
{
    if (--p->open == 0 && p->closed)
        p->closed(p->closed_data);
}

static void on_client_closed(void *data)
{
    one_closed(data);
}

static void on_timer_closed(uv_handle_t *handle)
{
    one_closed(handle->data);
}

void gn_uv_proxy_close(struct gn_uv_proxy *p, void (*done)(void *data), void *data)
{
    if (uv_is_closing((uv_handle_t *)&p->timer))
        return;
    p->closed = done;
    p->closed_data = data;
    p->open = 2;
    uv_close((uv_handle_t *)&p->timer, on_timer_closed);
    gn_http_client_close(p->client, on_client_closed, p);
}

void gn_uv_proxy_free(struct gn_uv_proxy *p)
{
    if (!p)
        return;
    GN_CHECK(p->open == 0);
    gn_http_client_free(p->client);
    gn_rng_wipe(&p->rng);
    gn_alloc_free(p->config.alloc, p);
}
