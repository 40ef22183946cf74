/* tests/unit/transport/ws/test_random_calls.c - calls the server, client and WebSocket functions in random orders.
 *
 * Each seed connects a client to a server on loopback, sometimes through the proxy, with random limits. It makes random
 * calls with extreme arguments, from the main loop and from callbacks, and then lets every endpoint finish. All
 * timeouts are disabled, so that they cannot hide a stall. The properties are:
 *
 * - No call aborts, and every endpoint gets its last callback exactly once.
 * - An empty queue accepts any size, and a writer that retries only in on_room finishes.
 * - The received bytes are a prefix of the accepted bytes. Seeds without disruptive calls deliver all bytes.
 *
 * GN_SEEDS sets the number of seeds, and GN_SEED the first seed. A seed does not repeat the timing of the sockets.
 */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <uv.h>

#include <ghostnet/http_proxy.h>
#include <ghostnet/websocket.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "base/rng.h"
#include "tests/support/gn_cmocka.h"

#define SEEDS 150U
#define CALLS 3U
#define ENDPOINTS_MAX 64U /* The client and the proxy may send a request several times. */
#define STEPS 80U
#define PERIOD 251U
#define PIECE_MAX ((size_t)1 << 20)
#define QUEUE_DEFAULT ((size_t)256 << 10)
#define STALL_MS 30000U

#define PICK(type, ...) ((type[]){__VA_ARGS__}[below(sizeof((type[]){__VA_ARGS__}) / sizeof(type))])

/* One side of a request or WebSocket. At most one of the first four pointers is set. */
struct endpoint {
    struct gn_exchange *x;
    struct gn_http_transfer *transfer;
    struct gn_uv_ws_client *opening;
    struct gn_uv_ws *ws;
    struct endpoint *peer;
    size_t sent, received;
    size_t rejected; /* Size of the write that waits for on_room, or 0. */
    bool is_head, streams, is_in_message, has_started, has_request, has_ended, is_closed;
};

static struct {
    struct gn_rng rng;
    uv_loop_t loop;
    uv_timer_t watchdog;
    struct gn_uv_http_server *server, *front;
    struct gn_uv_proxy *proxy;
    struct gn_http_client *client;
    enum gn_http_version version;
    struct gn_addr tcp, udp;
    size_t queue_max, piece_max, endpoints_len;
    unsigned steps;
    bool is_disruptive, is_secure;
    struct endpoint endpoints[ENDPOINTS_MAX];
} run;

static const struct gn_http_headers no_fields;
static uint8_t pattern[2 * PIECE_MAX];
static struct gn_tls_cert cert;
static struct gn_tls_cred *cred;

static void act_sometimes(struct endpoint *e);

/* ---- Random values ---- */

static size_t below(size_t bound)
{
    return (size_t)gn_rng_below(&run.rng, bound);
}

static bool disrupts(unsigned one_in)
{
    return run.is_disruptive && below(one_in) == 0;
}

static size_t random_size(void)
{
    const size_t size = PICK(size_t, 0, 1, 1, 125, 126, 4096, 4097, 65536, QUEUE_DEFAULT + 1, PIECE_MAX);
    return size < run.piece_max ? size : run.piece_max;
}

static unsigned random_status(void)
{
    return PICK(unsigned, 0, 100, 101, 103, 200, 200, 204, 304, 404, 599, 600, UINT_MAX);
}

static uint64_t random_length(void)
{
    return PICK(uint64_t, 0, 1, 4096, INT64_MAX, UINT64_MAX - 1, UINT64_MAX);
}

static const char *random_text(void)
{
    return PICK(const char *, NULL, "", "bye", "\xff\xc3", "a\r\nb", (const char *)pattern + 1);
}

static struct gn_http_headers random_fields(void)
{
    static struct gn_http_header field;
    field = gn_http_header_of(PICK(const char *, "X-A", "", "Content-Length"), PICK(const char *, "", "1", "\n"));
    return (struct gn_http_headers){&field, disrupts(6)};
}

static struct gn_uv_ws_config random_ws_config(void)
{
    struct gn_uv_ws_config c = {.loop = &run.loop, .heartbeat_us = GN_TIME_NEVER, .close_timeout_us = GN_TIME_NEVER};
    c.terms.deflate.on = below(2);
    c.terms.deflate.client_bits = disrupts(6) ? PICK(uint8_t, 1, 8, 16, 255) : 0;
    c.message_max = disrupts(6) ? 1 : SIZE_MAX;
    c.out_max = PICK(size_t, 0, 1, SIZE_MAX);
    c.pieces = below(2);
    return c;
}

/* ---- Sending and receiving ---- */

static void accept_result(enum gn_err err)
{
    GN_CHECK(!err || (run.is_disruptive && gn_err_class(err) != GN_ERR_CLASS_FATAL));
}

static void start_response(struct endpoint *e)
{
    if (!e->has_started)
        accept_result(gn_exchange_start(e->x, 200, no_fields, GN_EXCHANGE_UNKNOWN));
    e->has_started = true;
}

static enum gn_err write_piece(struct endpoint *e, size_t len)
{
    const struct gn_slice data = gn_slice_of(pattern + e->sent % PERIOD, len);
    enum gn_err err;
    if (e->ws) {
        const bool has_room = gn_uv_ws_has_room(e->ws), is_last = run.steps >= STEPS || below(4);
        err = gn_uv_ws_send(e->ws, false, data, !e->is_in_message, is_last);
        e->is_in_message = err ? e->is_in_message : !is_last;
        GN_CHECK(has_room == (err == GN_OK));
    } else {
        const size_t room = e->x ? gn_exchange_room(e->x) : gn_http_transfer_room(e->transfer);
        err = e->x ? gn_exchange_write(e->x, data) : gn_http_transfer_write(e->transfer, data);
        const bool is_queue_empty = e->sent == 0 && room >= (run.queue_max ? run.queue_max : QUEUE_DEFAULT);
        GN_CHECK(err != GN_E_FULL || (len > room && !is_queue_empty));
    }
    e->sent += err ? 0 : len;
    e->rejected = err == GN_E_FULL ? len + (len == 0) : 0;
    accept_result(err == GN_E_FULL ? GN_OK : err);
    return err;
}

static void write_until_full(struct endpoint *e)
{
    const size_t len = run.piece_max / 16;
    for (unsigned writes = 0; write_piece(e, len) == GN_OK; writes++)
        GN_CHECK(writes < 100);
}

static void receive(struct endpoint *e, struct gn_slice data)
{
    GN_CHECK(!e->is_closed);
    for (size_t at = 0; at < data.len; at += PIECE_MAX) {
        const size_t len = data.len - at < PIECE_MAX ? data.len - at : PIECE_MAX;
        GN_CHECK(memcmp(data.data + at, pattern + (e->received + at) % PERIOD, len) == 0);
    }
    e->received += data.len;
    act_sometimes(e);
}

static void retry_write(struct endpoint *e)
{
    GN_CHECK(!e->is_closed);
    if (e->rejected)
        (void)write_piece(e, e->rejected);
    act_sometimes(e);
}

static void close_endpoint(struct endpoint *e, bool has_succeeded)
{
    GN_CHECK(!e->is_closed);
    if (run.is_disruptive)
        act_sometimes(e);
    else
        GN_CHECK(has_succeeded && e->received == (e->is_head ? 0 : e->peer->sent));
    *e = (struct endpoint){.is_closed = true, .sent = e->sent, .received = e->received, .is_head = e->is_head};
}

/* ---- Random calls ---- */

static void disrupt_exchange(struct endpoint *e)
{
    const unsigned status = random_status();
    const struct gn_http_headers fields = random_fields();
    switch (below(8)) {
    case 0:
        accept_result(gn_exchange_inform(e->x, status, fields));
        break;
    case 1:
        accept_result(gn_exchange_start(e->x, status, fields, random_length()));
        break;
    case 2:
        gn_exchange_respond(e->x, status, fields, gn_slice_of(pattern, random_size()));
        break;
    case 3:
        gn_exchange_refuse(e->x, status, random_text());
        break;
    case 4:
        accept_result(gn_exchange_tunnel(e->x, fields));
        break;
    case 5:
        accept_result(gn_exchange_file(e->x, -1, UINT64_MAX, random_length()));
        break;
    case 6:
        gn_exchange_end(e->x);
        break;
    default:
        gn_exchange_abort(e->x);
    }
}

static void disrupt(struct endpoint *e)
{
    const unsigned code = PICK(unsigned, 0, 1000, GN_WS_CODE_NONE, GN_WS_CODE_ABNORMAL, 1015, 4999, UINT_MAX);
    if (e->x)
        disrupt_exchange(e);
    else if (e->ws)
        gn_uv_ws_close(e->ws, code, random_text());
    else if (e->opening)
        gn_uv_ws_client_cancel(e->opening);
    else if (below(2))
        gn_http_transfer_end(e->transfer);
    else
        gn_http_transfer_cancel(e->transfer, PICK(enum gn_err, GN_OK, GN_E_IO));
}

static void set_paused(struct endpoint *e, bool is_paused)
{
    if (e->x)
        gn_exchange_pause(e->x, is_paused);
    else if (e->ws)
        gn_uv_ws_pause(e->ws, is_paused);
    else if (e->transfer)
        gn_http_transfer_pause(e->transfer, is_paused);
}

static void act(struct endpoint *e)
{
    if (e->is_closed || run.steps >= STEPS)
        return;
    run.steps++;
    if (disrupts(e->x ? 3 : 12)) {
        disrupt(e);
    } else if (below(3) == 0) {
        set_paused(e, below(3) == 0);
    } else if (!e->opening && !e->rejected && (e->streams || run.is_disruptive) && e->sent < PIECE_MAX) {
        if (e->x && !disrupts(4))
            start_response(e);
        if (!e->ws && run.queue_max != SIZE_MAX && below(4) == 0)
            write_until_full(e);
        else
            (void)write_piece(e, random_size());
    }
}

static void act_sometimes(struct endpoint *e)
{
    while (below(2))
        act(below(4) ? e : &run.endpoints[below(run.endpoints_len)]);
}

/* Ends the endpoint's output as soon as a well-behaved program could. */
static void finish(struct endpoint *e)
{
    if (e->is_closed || e->opening || e->has_ended || e->rejected)
        return;
    if (e->ws && e->is_in_message && write_piece(e, 1) == GN_E_FULL)
        return;
    const struct endpoint *p = e->peer;
    if (e->transfer) {
        gn_http_transfer_end(e->transfer);
    } else if (e->x && (e->has_request || run.is_disruptive)) {
        start_response(e);
        gn_exchange_end(e->x);
    } else if (e->ws && (run.is_disruptive || (!p->rejected && !p->is_in_message))) {
        gn_uv_ws_close(e->ws, GN_WS_CODE_NORMAL, NULL);
    } else {
        return;
    }
    e->has_ended = true;
}

/* ---- WebSockets ---- */

static void on_ws_message(struct gn_uv_ws *ws, const struct gn_ws_event *message)
{
    receive(gn_uv_ws_app(ws), message->data);
}

static void on_ws_room(struct gn_uv_ws *ws)
{
    retry_write(gn_uv_ws_app(ws));
}

static void on_ws_close(struct gn_uv_ws *ws, unsigned code, struct gn_slice reason)
{
    GN_CHECK(code != GN_WS_CODE_PROTOCOL && code != GN_WS_CODE_DATA && reason.len <= GN_WS_REASON_MAX);
    close_endpoint(gn_uv_ws_app(ws), code == GN_WS_CODE_NORMAL);
}

static const struct gn_uv_ws_handler ws_handler = {
    .on_message = on_ws_message, .on_room = on_ws_room, .on_close = on_ws_close};

static void on_ws_open(struct gn_uv_ws *ws)
{
    struct endpoint *e = gn_uv_ws_app(ws);
    e->opening = NULL;
    e->ws = ws;
    act_sometimes(e);
}

static void on_ws_fail(void *app, enum gn_err err, unsigned status, const char *why)
{
    (void)status;
    GN_CHECK(err && why[0]);
    close_endpoint(app, false);
}

static enum gn_err open_websocket(struct endpoint *e, const char *url)
{
    const struct gn_uv_ws_client_config config = {.url = url,
                                                  .timeout_us = GN_HTTP_NEVER,
                                                  .ws = random_ws_config(),
                                                  .handler = &ws_handler,
                                                  .on_open = on_ws_open,
                                                  .on_fail = on_ws_fail,
                                                  .app = e};
    e->streams = true;
    return gn_uv_ws_client_open(&e->opening, run.client, &config);
}

/* ---- The server ---- */

static void on_server_data(struct gn_exchange *x, struct gn_slice data)
{
    receive(x->app, data);
}

static void on_server_end(struct gn_exchange *x)
{
    struct endpoint *e = x->app;
    GN_CHECK(!e->has_request);
    e->has_request = true;
}

static void on_server_body(struct gn_exchange *x, struct gn_slice body)
{
    on_server_end(x);
    receive(x->app, body);
}

static void on_server_room(struct gn_exchange *x)
{
    retry_write(x->app);
}

static void on_server_close(struct gn_exchange *x, bool complete)
{
    struct endpoint *e = x->app;
    const bool has_ended_early = x->request.method == GN_HTTP_HEAD && !e->has_ended;
    close_endpoint(e, has_ended_early ? !complete : complete);
}

static void on_request(struct gn_exchange *x)
{
    static const struct gn_exchange_handler handler = {.on_body = on_server_body,
                                                       .on_data = on_server_data,
                                                       .on_end = on_server_end,
                                                       .on_room = on_server_room,
                                                       .on_close = on_server_close};
    GN_CHECK(run.endpoints_len < ENDPOINTS_MAX);
    struct endpoint *e = &run.endpoints[run.endpoints_len++];
    e->peer = &run.endpoints[x->request.path.data[1] - '0'];
    e->peer->peer = e;
    e->streams = true;
    if (x->request.tunnel.len > 0) {
        const struct gn_uv_ws_config config = random_ws_config();
        const enum gn_err err = gn_uv_ws_accept(&e->ws, x, &config, &ws_handler, e);
        e->is_closed = err != GN_OK;
        if (err)
            gn_uv_ws_refuse(x, err);
    } else {
        const uint64_t max = disrupts(3) ? random_length() : UINT64_MAX;
        e->x = x;
        x->handler = &handler;
        x->app = e;
        if (!disrupts(4))
            accept_result(below(2) ? gn_exchange_collect(x, max) : gn_exchange_stream(x, max));
    }
    act_sometimes(e);
}

static void on_front_request(struct gn_exchange *x)
{
    gn_uv_proxy_answer(run.proxy, x);
}

/* Starts a server, and stores its addresses in run.tcp and run.udp. */
static struct gn_uv_http_server *start_server(void (*handle)(struct gn_exchange *x))
{
    const struct gn_addr loopback = {.family = GN_ADDR_V4, .ip = {127, 0, 0, 1}};
    const size_t limit = PICK(size_t, 0, SIZE_MAX);
    const struct gn_uv_http_server_config config = {.alloc = gn_alloc_default(),
                                                    .loop = &run.loop,
                                                    .limits = {limit, limit, limit},
                                                    .connections_max = limit,
                                                    .write_queue_max = run.queue_max,
                                                    .drop_max = limit,
                                                    .head_timeout_us = GN_TIME_NEVER,
                                                    .idle_timeout_us = GN_TIME_NEVER,
                                                    .body_timeout_us = GN_TIME_NEVER,
                                                    .write_timeout_us = GN_TIME_NEVER,
                                                    .on_request = handle};
    struct gn_uv_http_server *s;
    GN_CHECK(gn_uv_http_server_new(&s, &config) == GN_OK);
    gn_uv_http_server_set_tls(s, cred);
    GN_CHECK((run.is_secure ? gn_uv_http_server_listen_tls : gn_uv_http_server_listen_tcp)(s, &run.tcp, &loopback) ==
             GN_OK);
    GN_CHECK(run.version != GN_HTTP_3 || gn_uv_http_server_listen_quic(s, &run.udp, &loopback) == GN_OK);
    return s;
}

static void start_proxy(void)
{
    char origin[64];
    (void)snprintf(origin, sizeof origin, "http%s://127.0.0.1:%u", run.is_secure ? "s" : "", run.tcp.port);
    const struct gn_uv_proxy_server upstream = {.origin = origin};
    const struct gn_uv_proxy_config config = {.loop = &run.loop,
                                              .servers = &upstream,
                                              .servers_len = 1,
                                              .trust = cert.chain,
                                              .connect_timeout_us = GN_TIME_NEVER,
                                              .timeout_us = GN_TIME_NEVER};
    GN_CHECK(gn_uv_proxy_new(&run.proxy, &config) == GN_OK);
    run.front = start_server(on_front_request);
}

/* ---- The client ---- */

static void on_client_head(struct gn_http_transfer *t)
{
    GN_CHECK(run.is_disruptive || t->status == 200);
    act_sometimes(t->app);
}

static void on_client_data(struct gn_http_transfer *t, struct gn_slice data)
{
    if (!gn_http_headers_find(t->headers, "content-type")) /* Only problem documents have a type. */
        receive(t->app, data);
}

static void on_client_room(struct gn_http_transfer *t)
{
    retry_write(t->app);
}

static void on_client_done(struct gn_http_transfer *t, enum gn_err err)
{
    GN_CHECK(err != GN_E_MALFORMED && (!err || t->why[0]));
    close_endpoint(t->app, !err);
}

static enum gn_err send_request(struct endpoint *e, const char *url)
{
    struct gn_http_request q = {.url = url,
                                .headers = random_fields(),
                                .timeout_us = GN_HTTP_NEVER,
                                .tries_max = 1,
                                .on_head = on_client_head,
                                .on_data = on_client_data,
                                .on_room = on_client_room,
                                .on_done = on_client_done,
                                .app = e};
    e->is_head = below(5) == 0;
    e->streams = !e->is_head && below(2);
    e->sent = (e->is_head || e->streams) && !disrupts(10) ? 0 : random_size();
    q.method = e->is_head ? "HEAD" : NULL;
    q.streams = e->streams;
    q.body = gn_slice_of(pattern, e->sent);
    q.length = disrupts(3) ? random_length() : 0;
    q.version = disrupts(20) ? (enum gn_http_version)99 : run.version;
    return gn_http_client_request(&e->transfer, run.client, &q);
}

static void start_client(void)
{
    const size_t limit = PICK(size_t, 0, SIZE_MAX);
    const struct gn_http_client_config config = {.loop = &run.loop,
                                                 .trust = cert.chain,
                                                 .links_per_origin = PICK(uint32_t, 0, 1, UINT32_MAX),
                                                 .links_max = (uint32_t)limit,
                                                 .streams_max = (uint32_t)limit,
                                                 .head_max = limit,
                                                 .write_queue_max = run.queue_max,
                                                 .connect_timeout_us = GN_HTTP_NEVER,
                                                 .idle_timeout_us = GN_HTTP_NEVER};
    GN_CHECK(gn_http_client_new(&run.client, &config) == GN_OK);
    for (unsigned i = 0; i < CALLS; i++) {
        struct endpoint *e = &run.endpoints[run.endpoints_len++];
        const bool is_websocket = below(3) == 0;
        const unsigned port = run.version == GN_HTTP_3 && !is_websocket ? run.udp.port : run.tcp.port;
        char url[64];
        (void)snprintf(url, sizeof url, "http%s://127.0.0.1:%u/%u", run.is_secure ? "s" : "", port, i);
        const enum gn_err err = is_websocket ? open_websocket(e, url) : send_request(e, url);
        accept_result(err);
        e->is_closed = err != GN_OK;
    }
}

/* ---- One seed ---- */

static void on_stall(uv_timer_t *timer)
{
    (void)timer;
    for (size_t i = 0; i < run.endpoints_len; i++) {
        const struct endpoint *e = &run.endpoints[i];
        if (!e->is_closed)
            print_error("%s %zu has stalled: sent %zu, received %zu, rejected %zu, ended %d\n",
                        e->ws ? "WebSocket" : "request", i, e->sent, e->received, e->rejected, e->has_ended);
    }
    abort();
}

static bool are_all_closed(void)
{
    for (size_t i = 0; i < run.endpoints_len; i++)
        if (!run.endpoints[i].is_closed)
            return false;
    return true;
}

static void on_prepare(uv_prepare_t *handle)
{
    for (unsigned pass = 0; pass < 2; pass++) /* A WebSocket may wait for its peer's last fragment. */
        for (size_t i = 0; i < run.endpoints_len; i++)
            finish(&run.endpoints[i]);
    if (are_all_closed())
        uv_stop(handle->loop);
}

static void finish_all(void)
{
    static uv_prepare_t prepare;
    for (size_t i = 0; i < run.endpoints_len; i++)
        set_paused(&run.endpoints[i], false);
    GN_CHECK(uv_prepare_init(&run.loop, &prepare) == 0 && uv_prepare_start(&prepare, on_prepare) == 0);
    (void)uv_run(&run.loop, UV_RUN_DEFAULT);
    uv_close((uv_handle_t *)&prepare, NULL);
}

static void free_client(void *data)
{
    gn_http_client_free(data);
}

static void free_server(void *data)
{
    gn_uv_http_server_free(data);
}

static void on_front_drained(void *data)
{
    gn_uv_http_server_free(data);
    gn_uv_proxy_close(run.proxy, NULL, NULL);
}

static void shut_down(void)
{
    gn_http_client_close(run.client, free_client, run.client);
    gn_http_client_close(run.client, NULL, NULL);
    gn_uv_http_server_drain(run.server, 0, free_server, run.server);
    if (run.front)
        gn_uv_http_server_drain(run.front, 0, on_front_drained, run.front);
    uv_unref((uv_handle_t *)&run.watchdog);
    (void)uv_run(&run.loop, UV_RUN_DEFAULT);
    uv_close((uv_handle_t *)&run.watchdog, NULL);
    (void)uv_run(&run.loop, UV_RUN_DEFAULT);
    gn_uv_proxy_free(run.proxy);
    GN_CHECK(are_all_closed() && uv_loop_close(&run.loop) == 0);
}

static void run_seed(unsigned long seed)
{
    memset(&run, 0, sizeof run);
    gn_rng_init_test(&run.rng, seed, 0);
    run.is_disruptive = below(3);
    run.version = PICK(enum gn_http_version, GN_HTTP_1, GN_HTTP_2, GN_HTTP_3);
    run.version = gn_http_speaks(run.version) ? run.version : GN_HTTP_1;
    run.is_secure = run.version == GN_HTTP_3 || below(6) == 0;
    run.queue_max = PICK(size_t, 0, 0, 1, 4096, SIZE_MAX);
    run.piece_max = run.queue_max == 1 ? 32 : run.queue_max == 4096 ? 65537 : PIECE_MAX;
    const bool uses_proxy = below(5) == 0;
    print_error("seed %lu: HTTP/%d, TLS %d, proxy %d, disruptive %d, queue %zu\n", seed, run.version, run.is_secure,
                uses_proxy, run.is_disruptive, run.queue_max);
    GN_CHECK(uv_loop_init(&run.loop) == 0 && uv_timer_init(&run.loop, &run.watchdog) == 0);
    GN_CHECK(uv_timer_start(&run.watchdog, on_stall, STALL_MS, 0) == 0);
    run.server = start_server(on_request);
    if (uses_proxy)
        start_proxy();
    start_client();
    const bool stops_early = disrupts(6);
    for (size_t rounds = stops_early ? below(20) : STEPS; rounds > 0 && run.steps < STEPS; rounds--) {
        act(&run.endpoints[below(run.endpoints_len)]);
        (void)uv_run(&run.loop, UV_RUN_NOWAIT);
    }
    if (!stops_early) {
        run.steps = STEPS;
        finish_all();
    }
    shut_down();
}

static unsigned long setting(const char *name, unsigned long fallback)
{
    const char *text = getenv(name);
    return text ? strtoul(text, NULL, 10) : fallback;
}

static void random_calls_neither_abort_nor_stall_nor_corrupt_data(void **state)
{
    const char *name = "127.0.0.1";
    const struct gn_tls_cred_config tls = {.server = true, .certs = &cert, .certs_len = 1};
    (void)state;
    for (size_t i = 0; i < sizeof pattern; i++)
        pattern[i] = (uint8_t)(i % PERIOD);
    assert_int_equal(gn_tls_cert_make(&cert, gn_alloc_default(), &name, 1, gn_os_clock_wall(), 2), GN_OK);
    assert_int_equal(gn_tls_cred_new(&cred, &tls), GN_OK);
    for (unsigned long i = 0; i < setting("GN_SEEDS", SEEDS); i++)
        run_seed(setting("GN_SEED", 1) + i);
    gn_tls_cred_free(cred);
    gn_tls_cert_fini(&cert);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(random_calls_neither_abort_nor_stall_nor_corrupt_data),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
