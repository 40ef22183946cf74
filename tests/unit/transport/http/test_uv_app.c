/* tests/unit/transport/http/test_uv_app.c - gn_uv_app_run on its own thread, with real clients on the test's thread. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>
#include <uv.h>

#include "base/check.h"
#include "tests/support/gn_cmocka.h"
#include "tests/support/http_peer.h"
#include <ghostnet/web.h>

#define BODY_LEN 600000U

struct rig {
    uv_loop_t server_loop, loop;
    uv_thread_t thread;
    uv_timer_t timer;      /* The program's own handle on the server's loop. */
    uv_timer_t keep_alive; /* Keeps the loop of an idle client running, so that QUIC sends its acknowledgements. */
    uv_sem_t gate;         /* Blocks the jobs. */
    struct gn_uv_app_config config;
    struct gn_uv_app_options options;
    struct gn_addr addr;
    struct gn_http_client *client;
    struct gn_tls_cert cert;
    char folder[32], cert_path[64], key_path[64];
    enum gn_err result;
    _Atomic(struct gn_uv_remote *) remote;
    atomic_uint ready, returned, stops, thread_starts, thread_stops, parked, started, worked, orphans, closed,
        completed;
};

struct response {
    atomic_uint done;
    enum gn_err err;
    unsigned status;
    size_t len;
    char text[16384];
};

static const struct gn_http_headers no_fields = {NULL, 0};
static const struct gn_addr loopback = {.family = GN_ADDR_V4, .ip = {127, 0, 0, 1}};
static const enum gn_http_version versions[] = {GN_HTTP_1, GN_HTTP_2, GN_HTTP_3};
static uint8_t body[BODY_LEN];

/* ---- The application. Its threads use GN_CHECK, because cmocka is not thread-safe. ---- */

static void say_bye(struct gn_exchange *x)
{
    gn_exchange_respond(x, 200, no_fields, gn_slice_str("bye"));
}

static void say_hello(struct gn_exchange *x, const struct gn_router_match *match)
{
    const struct rig *r = gn_uv_app_data(x);
    (void)match;
    gn_exchange_respond(x, 200, no_fields, gn_slice_str(gn_uv_app_loop(x) == &r->server_loop ? "main" : "thread"));
}

static void hold_open(struct gn_exchange *x, const struct gn_router_match *match)
{
    static const struct gn_exchange_handler poll = {.on_drain = say_bye}, events = {.on_drain = gn_exchange_end};
    struct rig *r = gn_uv_app_data(x);
    x->handler = gn_http_slice_is(match->params[0], "poll") ? &poll : &events;
    if (x->handler == &events)
        GN_CHECK(gn_exchange_start(x, 200, no_fields, GN_EXCHANGE_UNKNOWN) == GN_OK);
    r->parked++;
}

static void count_close(struct gn_exchange *x, bool complete)
{
    struct rig *r = gn_uv_app_data(x);
    r->completed += complete;
    r->closed++;
}

static void stream_line(struct gn_exchange *x, const struct gn_router_match *match)
{
    static const struct gn_exchange_handler handler = {.on_close = count_close};
    x->handler = &handler;
    GN_CHECK(gn_exchange_start(x, 200, no_fields, GN_EXCHANGE_UNKNOWN) == GN_OK);
    GN_CHECK(gn_exchange_write(x, gn_slice_str("line")) == GN_OK);
    if (gn_http_slice_is(match->params[0], "last"))
        gn_exchange_end(x);
}

static void on_ws_closed(struct gn_uv_ws *ws, unsigned code, struct gn_slice reason)
{
    (void)ws;
    (void)code;
    (void)reason;
}

static void publish_remote(struct gn_exchange *x, const struct gn_router_match *match)
{
    static const struct gn_uv_ws_handler handler = {.on_close = on_ws_closed};
    struct rig *r = gn_uv_app_data(x);
    struct gn_uv_remote *remote;
    struct gn_uv_ws *ws = NULL;
    const struct gn_http_header type = gn_http_header_of("Content-Type", "text/plain");
    if (x->request.tunnel.len > 0)
        GN_CHECK(gn_uv_ws_accept(&ws, x, &(struct gn_uv_ws_config){.loop = gn_uv_app_loop(x)}, &handler, NULL) ==
                 GN_OK);
    if (match && gn_http_slice_is(match->params[0], "stream"))
        GN_CHECK(gn_exchange_start(x, 200, (struct gn_http_headers){&type, 1}, GN_EXCHANGE_UNKNOWN) == GN_OK);
    GN_CHECK((ws ? gn_uv_remote_new_ws(&remote, ws) : gn_uv_remote_new(&remote, x)) == GN_OK);
    r->remote = remote;
    r->parked++;
}

static bool wait_for_test(struct gn_exchange *x, const void *config)
{
    (void)config;
    GN_CHECK(gn_middle_attach(x, "user", strdup("ada"), free) == GN_OK);
    GN_CHECK(gn_middle_attach(x, "user", x, NULL) == GN_E_EXISTS);
    publish_remote(x, NULL);
    return gn_middle_wait(x);
}

static void pass_gate(void *data)
{
    struct rig *r = data;
    r->started++;
    uv_sem_wait(&r->gate);
    r->worked++;
    uv_sem_post(&r->gate);
}

static void continue_request(struct gn_exchange *x, void *data)
{
    struct rig *r = data;
    r->orphans += x == NULL;
    gn_middle_continue(x);
}

static bool wait_for_job(struct gn_exchange *x, const void *config)
{
    (void)config;
    GN_CHECK(gn_uv_app_work(x, pass_gate, continue_request, gn_uv_app_data(x)) == GN_OK);
    return gn_middle_wait(x);
}

static void fill_job_queue(struct gn_exchange *x, const struct gn_router_match *match)
{
    (void)match;
    for (unsigned i = 0; i <= GN_UV_APP_JOBS_MAX; i++)
        GN_CHECK(gn_uv_app_work(x, pass_gate, continue_request, gn_uv_app_data(x)) ==
                 (i < GN_UV_APP_JOBS_MAX ? GN_OK : GN_E_FULL));
    say_bye(x);
}

static void check_body(struct gn_exchange *x, struct gn_slice got)
{
    const bool is_intact = gn_slice_eq(got, gn_slice_of(body, x->request.has_body ? (size_t)x->request.body_len : 0));
    gn_exchange_respond(x, is_intact ? 200 : 500, no_fields, gn_slice_str(gn_middle_attached(x, "user")));
}

static void collect_body(struct gn_exchange *x, const struct gn_router_match *match)
{
    static const struct gn_exchange_handler handler = {.on_body = check_body};
    uint64_t max;
    x->handler = &handler;
    GN_CHECK(gn_http_number(&max, gn_router_param(match, "max")) == GN_OK);
    GN_CHECK(gn_exchange_collect(x, max) == GN_OK);
}

static void add_own_metrics(struct gn_exchange *x, const struct gn_router_match *)
{
    gn_uv_app_metrics_with(x, gn_slice_str("http_connections{pool=\"a\"} 7\nprocess_open_fds 9\n"));
}

static struct gn_ratelimit_table buckets;
static const struct gn_middle_rate rate = {.table = &buckets};
static const struct gn_middle_timeout soon = {GN_MS(2)};
static const struct gn_middle limited[] = {{gn_middle_rate, &rate}, {NULL, NULL}};
static const struct gn_middle compressed[] = {{gn_middle_compress, NULL}, {NULL, NULL}};
static const struct gn_middle after_job[] = {{wait_for_job, NULL}, {NULL, NULL}};
static const struct gn_middle after_test[] = {{wait_for_test, NULL}, {wait_for_job, NULL}, {NULL, NULL}};
static const struct gn_middle too_slow[] = {{gn_middle_timeout, &soon}, {wait_for_job, NULL}, {NULL, NULL}};
static const struct gn_uv_app_route routes[] = {
    {GN_HTTP_GET, "/hello", say_hello, NULL},
    {GN_HTTP_GET, "/line/{type}", stream_line, NULL},
    {GN_HTTP_GET, "/inner/{a...}/b", say_hello, NULL},
    {GN_HTTP_GET, "/limited", say_hello, limited},
    {GN_HTTP_GET, "/slow", say_hello, too_slow},
    {GN_HTTP_GET, "/jobs", fill_job_queue, NULL},
    {GN_HTTP_GET, "/hold/{type}", hold_open, NULL},
    {GN_HTTP_GET, "/remote/{type}", publish_remote, compressed},
    {GN_HTTP_POST, "/upload/{max}", collect_body, after_test},
    {GN_HTTP_GET, "/metrics", gn_uv_app_metrics, NULL},
    {GN_HTTP_GET, "/own", add_own_metrics, NULL},
};

static void ignore_tick(uv_timer_t *timer)
{
    (void)timer;
}

static void on_ready(const struct gn_addr *bound, void *data)
{
    struct rig *r = data;
    GN_CHECK(uv_timer_init(&r->server_loop, &r->timer) == 0);
    GN_CHECK(uv_timer_start(&r->timer, ignore_tick, 3600000, 3600000) == 0);
    r->addr = *bound;
    r->ready++;
}

static void on_stop(void *data)
{
    struct rig *r = data;
    GN_CHECK(r->thread_starts == r->thread_stops);
    uv_close((uv_handle_t *)&r->timer, NULL);
    r->stops++;
}

static void on_thread_start(uv_loop_t *loop, void *data)
{
    loop->data = data;
    ((struct rig *)data)->thread_starts++;
}

static void on_thread_stop(uv_loop_t *loop, void *data)
{
    GN_CHECK(loop->data == data);
    ((struct rig *)data)->thread_stops++;
}

static void run_server(void *data)
{
    struct rig *r = data;
    r->result = gn_uv_app_run(&r->config, &r->options);
    r->returned++;
}

/* ---- The rig ---- */

static void await_count(struct rig *r, const atomic_uint *counter, unsigned count)
{
    const gn_time_us deadline = gn_os_clock_now() + GN_SECONDS(60);
    while (*counter < count) {
        GN_CHECK(gn_os_clock_now() < deadline);
        (void)uv_run(&r->loop, UV_RUN_NOWAIT);
        uv_sleep(1);
    }
}

/* The drain time is unlimited, so a test fails if anything holds up the shutdown. */
static int create_rig(void **state)
{
    static const char *const names[] = {"127.0.0.1"};
    struct rig *r = calloc(1, sizeof *r);
    GN_CHECK(r && uv_loop_init(&r->loop) == 0 && uv_loop_init(&r->server_loop) == 0 && uv_sem_init(&r->gate, 0) == 0);
    GN_CHECK(uv_timer_init(&r->loop, &r->keep_alive) == 0);
    GN_CHECK(uv_timer_start(&r->keep_alive, ignore_tick, 3600000, 0) == 0);
    (void)snprintf(r->folder, sizeof r->folder, "/tmp/gn-app-XXXXXX");
    assert_non_null(mkdtemp(r->folder));
    (void)snprintf(r->cert_path, sizeof r->cert_path, "%s/cert", r->folder);
    (void)snprintf(r->key_path, sizeof r->key_path, "%s/key", r->folder);
    assert_int_equal(gn_os_cert_keep(&r->cert, NULL, r->cert_path, r->key_path, names, 1), GN_OK);
    r->config = (struct gn_uv_app_config){
        .loop = &r->server_loop, .routes = routes, .routes_len = GN_ARRAY_LEN(routes), .data = r};
    r->options = (struct gn_uv_app_options){.addr = loopback,
                                            .drain_us = GN_TIME_NEVER,
                                            .on_ready = on_ready,
                                            .on_stop = on_stop,
                                            .on_thread_start = on_thread_start,
                                            .on_thread_stop = on_thread_stop};
    assert_int_equal(
        gn_http_client_new(&r->client, &(struct gn_http_client_config){.loop = &r->loop, .trust = r->cert.chain}),
        GN_OK);
    *state = r;
    return 0;
}

static void start_server(struct rig *r, unsigned threads, bool tls)
{
    r->options.threads = threads;
    r->config.tls_cert = tls ? r->cert_path : NULL;
    r->config.tls_key = tls ? r->key_path : NULL;
    assert_int_equal(uv_thread_create(&r->thread, run_server, r), 0);
    await_count(r, &r->ready, 1);
}

static void join_server(struct rig *r)
{
    await_count(r, &r->returned, 1);
    assert_int_equal(uv_thread_join(&r->thread), 0);
    assert_int_equal(r->result, GN_OK);
}

static void stop_server(struct rig *r)
{
    assert_int_equal(raise(SIGTERM), 0);
    join_server(r);
}

static void free_client(void *client)
{
    gn_http_client_free(client);
}

static int free_rig(void **state)
{
    struct rig *r = *state;
    if (r->ready && !r->returned)
        stop_server(r);
    uv_close((uv_handle_t *)&r->keep_alive, NULL);
    gn_http_client_close(r->client, free_client, r->client);
    (void)uv_run(&r->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&r->loop), 0);
    assert_int_equal(uv_loop_close(&r->server_loop), 0);
    assert_true(unlink(r->cert_path) == 0 && unlink(r->key_path) == 0 && rmdir(r->folder) == 0);
    gn_tls_cert_fini(&r->cert);
    uv_sem_destroy(&r->gate);
    free(r);
    return 0;
}

static void on_response(struct gn_http_transfer *t, enum gn_err err)
{
    struct response *out = t->app;
    out->err = err;
    out->status = t->status;
    out->len = t->body.len;
    if (t->body.len > 0 && t->body.len < sizeof out->text)
        memcpy(out->text, t->body.data, t->body.len);
    out->done++;
}

static void send_request(struct rig *r, struct response *out, const char *path, struct gn_http_request request)
{
    char url[128];
    (void)snprintf(url, sizeof url, "http%s://127.0.0.1:%u%s", r->config.tls_cert ? "s" : "", r->addr.port, path);
    memset(out, 0, sizeof *out);
    request.url = url;
    request.tries_max = 1;
    request.on_done = on_response;
    request.app = out;
    assert_int_equal(gn_http_client_request(NULL, r->client, &request), GN_OK);
}

static void expect_response(struct rig *r, struct response *got, unsigned status, const char *text)
{
    await_count(r, &got->done, 1);
    assert_int_equal(got->err, GN_OK);
    assert_int_equal(got->status, status);
    if (!strstr(got->text, text))
        fail_msg("expected '%s' in '%s'", text, got->text);
}

static void expect_get(struct rig *r, const char *path, unsigned status, const char *text)
{
    struct response got;
    send_request(r, &got, path, (struct gn_http_request){0});
    expect_response(r, &got, status, text);
}

static struct gn_uv_remote *await_remote(struct rig *r)
{
    await_count(r, &r->parked, 1);
    r->parked = 0;
    return r->remote;
}

static struct gn_uv_remote *open_websocket(struct rig *r, struct gn_http_peer *peer)
{
    assert_true(gn_http_peer_tcp(peer, &r->loop, &r->addr));
    assert_true(gn_http_peer_say(peer,
                                 "GET /remote/ws HTTP/1.1\r\nHost: a\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                                 "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n"));
    return await_remote(r);
}

/* ---- The tests ---- */

static void a_forgotten_timer_does_not_outlast_the_drain_time(void **state)
{
    struct rig *r = *state;
    r->options.on_stop = NULL;
    r->options.drain_us = GN_MS(20);
    start_server(r, 0, false);
    expect_get(r, "/hello", 200, "main");
    stop_server(r);
    assert_true(uv_is_active((uv_handle_t *)&r->timer));
    on_stop(r);
    (void)uv_run(&r->server_loop, UV_RUN_DEFAULT);
}

static void event_streams_and_long_polls_end_in_every_version(void **state)
{
    struct rig *r = *state;
    struct response got[6];
    start_server(r, 2, true);
    assert_int_equal(raise(SIGHUP), 0);
    for (size_t i = 0; i < 6; i++)
        send_request(r, &got[i], i < 3 ? "/hold/poll" : "/hold/events",
                     (struct gn_http_request){.version = versions[i % 3]});
    await_count(r, &r->parked, 6);
    stop_server(r);
    for (size_t i = 0; i < 6; i++)
        expect_response(r, &got[i], 200, i < 3 ? "bye" : "");
    assert_int_equal(r->stops, 1);
    assert_int_equal(r->thread_stops, 2);
}

static void threads_share_routes_rate_limits_and_metrics(void **state)
{
    struct rig *r = *state;
    static struct gn_http_peer peers[24];
    gn_ratelimit_table_init(&buckets, NULL, 0, 10, 16);
    start_server(r, 3, false);
    for (size_t i = 0; i < GN_ARRAY_LEN(peers); i++) {
        assert_true(gn_http_peer_tcp(&peers[i], &r->loop, &r->addr));
        assert_true(gn_http_peer_say(&peers[i], "GET /limited HTTP/1.0\r\n\r\n"));
    }
    for (size_t i = 0; i < GN_ARRAY_LEN(peers); i++) {
        assert_true(gn_http_peer_expect_eof(&peers[i]));
        gn_http_peer_close(&peers[i]);
    }
    expect_get(r, "/hello", 200, "thread");
    expect_get(r, "/inner/a/b", 200, "thread");
    expect_get(r, "/nowhere", 404, "");
    expect_get(r, "/metrics", 200, "http_requests_total{method=\"GET\",route=\"/limited\",status=\"2xx\"} 10\n");
    expect_get(r, "/metrics", 200, "route=\"/limited\",status=\"4xx\"} 14\n");
    expect_get(r, "/metrics", 200, "route=\"/limited\",le=\"+Inf\"} 24\n");
    expect_get(r, "/metrics", 200, "{method=\"\",route=\"\",status=\"4xx\"} 1\n");
    const struct gn_uv_app_options second = {.addr = r->addr, .threads = 2};
    assert_int_equal(gn_uv_app_run(&(struct gn_uv_app_config){.loop = &r->loop}, &second), GN_E_IN_USE);
    stop_server(r);
    gn_ratelimit_table_fini(&buckets);
}

static double read_metric(struct rig *r, const char *series, enum gn_http_version version)
{
    struct response got;
    char line[128];
    (void)snprintf(line, sizeof line, "\n%s ", series);
    send_request(r, &got, "/metrics", (struct gn_http_request){.version = version});
    expect_response(r, &got, 200, line);
    return strtod(strstr(got.text, line) + strlen(line), NULL);
}

/* Other threads publish their counts with a delay. */
static void await_metric(struct rig *r, const char *series, unsigned value)
{
    const gn_time_us deadline = gn_os_clock_now() + GN_SECONDS(30);
    while ((unsigned)read_metric(r, series, GN_HTTP_2) != value) {
        if (gn_os_clock_now() > deadline)
            fail_msg("expected %s to become %u", series, value);
        uv_sleep(10);
    }
}

static void metrics_count_the_connections_and_websockets_of_all_threads(void **state)
{
    /* A ping, and a text message in two frames. */
    static const char frames[] = "\x89\x80\0\0\0\0\x01\x81\0\0\0\0x\x80\x81\0\0\0\0y";
    static struct gn_http_peer peers[12];
    struct gn_uv_remote *remotes[GN_ARRAY_LEN(peers)];
    struct rig *r = *state;
    start_server(r, 3, false);
    for (size_t i = 0; i < GN_ARRAY_LEN(peers); i++) {
        remotes[i] = open_websocket(r, &peers[i]);
        assert_true(gn_http_peer_send(&peers[i], frames, sizeof frames - 1));
        for (unsigned j = 0; j < 2; j++)
            assert_int_equal(gn_uv_remote_send(remotes[i], true, gn_slice_str("news")), GN_OK);
    }
    await_metric(r, "websocket_connections", 12);
    await_metric(r, "websocket_messages_total{direction=\"in\"}", 12);
    await_metric(r, "websocket_messages_total{direction=\"out\"}", 24);
    await_metric(r, "http_connections", 13);
    for (size_t i = 0; i < GN_ARRAY_LEN(peers); i++) {
        gn_http_peer_close(&peers[i]);
        gn_uv_remote_free(remotes[i]);
    }
    await_metric(r, "websocket_connections", 0);
    await_metric(r, "http_connections", 1);
    await_metric(r, "http_connections_accepted_total", 13);
    await_metric(r, "http_connections_failed_total{reason=\"timeout\"}", 0);
}

static void metrics_count_bytes_and_describe_the_process(void **state)
{
    struct rig *r = *state;
    struct response got;
    start_server(r, 0, true);
    for (size_t i = 0; i < GN_ARRAY_LEN(versions); i++) {
        const double received = read_metric(r, "http_received_bytes_total", versions[i]);
        assert_true(read_metric(r, "http_received_bytes_total", versions[i]) > received);
        const double sent = read_metric(r, "http_sent_bytes_total", versions[i]);
        assert_true(read_metric(r, "http_sent_bytes_total", versions[i]) > sent + 1000);
    }
    assert_true(read_metric(r, "process_resident_memory_bytes", GN_HTTP_2) > 1e6);
    const double cpu_before = (double)clock() / CLOCKS_PER_SEC;
    const double cpu = read_metric(r, "process_cpu_seconds_total", GN_HTTP_2);
    assert_true(cpu > cpu_before - 0.1 && cpu < (double)clock() / CLOCKS_PER_SEC + 0.1);

    send_request(r, &got, "/own", (struct gn_http_request){0});
    expect_response(r, &got, 200, "\nhttp_connections_accepted_total ");
    assert_null(strstr(got.text, "TYPE http_connections "));
    assert_null(strstr(got.text, "TYPE process_open_fds "));
}

static void metrics_tell_why_connections_failed(void **state)
{
    static struct gn_http_peer peers[2];
    struct rig *r = *state;
    r->options.server.connections_max = 2;
    r->options.server.head_timeout_us = GN_SECONDS(2);
    start_server(r, 0, true);
    await_metric(r, "http_connections", 1);
    for (size_t i = 0; i < GN_ARRAY_LEN(peers); i++)
        assert_true(gn_http_peer_tcp(&peers[i], &r->loop, &r->addr));
    await_metric(r, "http_connections_failed_total{reason=\"rejected\"}", 1);
    await_metric(r, "http_connections_failed_total{reason=\"timeout\"}", 1);
    for (size_t i = 0; i < GN_ARRAY_LEN(peers); i++)
        gn_http_peer_close(&peers[i]);
    await_metric(r, "http_connections", 1);
    assert_true(gn_http_peer_tcp(&peers[0], &r->loop, &r->addr));
    assert_true(gn_http_peer_say(&peers[0], "GET / HTTP/1.0\r\n\r\n"));
    await_metric(r, "http_connections_failed_total{reason=\"tls\"}", 1);
    gn_http_peer_close(&peers[0]);
}

static void waiting_middleware_keeps_the_body_in_every_version(void **state)
{
    static const struct {
        const char *path;
        size_t len;
        unsigned status;
    } rows[] = {
        {"/upload/0", 0, 200}, {"/upload/100", 100, 200}, {"/upload/600000", BODY_LEN, 200}, {"/upload/99", 100, 413}};
    struct rig *r = *state;
    struct response got, other;
    r->config.chain = after_job;
    uv_sem_post(&r->gate);
    start_server(r, 0, true);
    for (size_t i = 0; i < 3 * GN_ARRAY_LEN(rows); i++) {
        const struct gn_http_request post = {
            .method = "POST", .body = {body, rows[i / 3].len}, .version = versions[i % 3]};
        send_request(r, &got, rows[i / 3].path, post);
        struct gn_uv_remote *remote = await_remote(r);
        /* The body arrives during this round trip. */
        send_request(r, &other, "/hello", (struct gn_http_request){.version = post.version});
        expect_response(r, &other, 200, "main");
        assert_int_equal(got.done, 0);
        assert_int_equal(gn_uv_remote_continue(remote), GN_OK);
        gn_uv_remote_free(remote);
        expect_response(r, &got, rows[i / 3].status, rows[i / 3].status == 200 ? "ada" : "");
    }
}

static void a_job_that_outlives_its_request_gets_no_exchange(void **state)
{
    struct rig *r = *state;
    start_server(r, 0, false);
    expect_get(r, "/slow", 504, "");
    expect_get(r, "/metrics", 200, "route=\"/slow\",le=\"0.001\"} 0\n");
    uv_sem_post(&r->gate);
    stop_server(r);
    assert_int_equal(r->worked, 1);
    assert_int_equal(r->orphans, 1);
}

static void the_drain_deadline_skips_waiting_jobs_but_awaits_running_jobs(void **state)
{
    struct rig *r = *state;
    r->options.drain_us = 1;
    start_server(r, 0, false);
    expect_get(r, "/jobs", 200, "bye");
    await_count(r, &r->started, 1);
    assert_int_equal(raise(SIGTERM), 0);
    await_count(r, &r->orphans, 1);
    assert_int_equal(r->stops, 0);
    uv_sem_post(&r->gate);
    join_server(r);
    assert_in_range(r->worked, 1, GN_UV_APP_JOBS_MAX - 1);
    assert_int_equal(r->orphans, GN_UV_APP_JOBS_MAX);
}

static void another_thread_completes_a_response_or_finds_it_closed(void **state)
{
    struct rig *r = *state;
    struct response got;
    const struct gn_http_header field = gn_http_header_of("Location", "/hello");
    r->options.drain_us = 1;
    start_server(r, 2, false);
    send_request(r, &got, "/remote/plain", (struct gn_http_request){0});
    struct gn_uv_remote *remote = await_remote(r);
    assert_int_equal(gn_uv_remote_send(remote, true, gn_slice_str("a")), GN_E_INVALID);
    assert_int_equal(gn_uv_remote_respond(remote, 303, (struct gn_http_headers){&field, 1}, gn_slice_str("a")), GN_OK);
    assert_int_equal(gn_uv_remote_respond(remote, 200, no_fields, gn_slice_str("b")), GN_E_CLOSED);
    gn_uv_remote_free(remote);
    expect_response(r, &got, 200, "thread");

    send_request(r, &got, "/remote/plain", (struct gn_http_request){0});
    remote = await_remote(r);
    stop_server(r);
    assert_int_equal(gn_uv_remote_respond(remote, 200, no_fields, gn_slice_str("late")), GN_E_CLOSED);
    gn_uv_remote_free(remote);
    await_count(r, &got.done, 1);
    assert_int_not_equal(got.err, GN_OK);
}

static void a_full_remote_refuses_data_and_delivers_the_accepted_data(void **state)
{
    struct rig *r = *state;
    struct response got;
    start_server(r, 0, false);
    for (unsigned compress = 0; compress < 2; compress++) {
        send_request(r, &got, "/remote/stream",
                     (struct gn_http_request){.version = GN_HTTP_2, .decompress = compress, .body_max = SIZE_MAX});
        struct gn_uv_remote *remote = await_remote(r);
        size_t pieces = 0;
        /* The client does not read meanwhile, so the send queue fills up too. */
        for (unsigned refusals = 0; refusals < 50 && pieces < (compress ? 3U : 100U);) {
            const enum gn_err err = gn_uv_remote_write(remote, gn_slice_of(body, BODY_LEN));
            assert_true(err == GN_OK || err == GN_E_FULL);
            pieces += err == GN_OK;
            refusals += err == GN_E_FULL;
            uv_sleep(1);
        }
        assert_in_range(pieces, 1, 99);
        assert_int_equal(gn_uv_remote_end(remote), GN_OK);
        gn_uv_remote_free(remote);
        expect_response(r, &got, 200, "");
        assert_int_equal(got.len, pieces * BODY_LEN);
    }
}

static void another_thread_sends_websocket_messages_in_order(void **state)
{
    struct rig *r = *state;
    struct gn_http_peer peer;
    r->config.chain = after_job;
    uv_sem_post(&r->gate);
    start_server(r, 2, false);
    struct gn_uv_remote *remote = open_websocket(r, &peer);
    assert_int_equal(gn_uv_remote_write(remote, gn_slice_str("raw")), GN_E_INVALID);
    assert_int_equal(gn_uv_remote_send(remote, true, gn_slice_str("\xff")), GN_E_INVALID);
    assert_int_equal(gn_uv_remote_send(remote, true, gn_slice_str("one")), GN_OK);
    assert_int_equal(gn_uv_remote_send(remote, false, gn_slice_str("two")), GN_OK);
    assert_int_equal(gn_uv_remote_end(remote), GN_OK);
    gn_uv_remote_free(remote);
    assert_true(gn_http_peer_expect(&peer, "\x81\x03one\x82\x03two\x88\x02\x03\xe8"));
    gn_http_peer_close(&peer);
}

static void a_client_authority_makes_certificates_mandatory(void **state)
{
    struct rig *r = *state;
    struct response got;
    r->options.tls_client_ca = r->cert_path;
    start_server(r, 2, true);
    send_request(r, &got, "/hello", (struct gn_http_request){0});
    await_count(r, &got.done, 1);
    assert_int_not_equal(got.err, GN_OK);
    assert_int_equal(gn_http_client_set_cert(r->client, &r->cert), GN_OK);
    expect_get(r, "/hello", 200, "thread");
}

static void wrong_configurations_are_refused_at_the_start(void **state)
{
    static const struct gn_middle_bearer no_tokens = {NULL};
    static const struct gn_middle chains[][2] = {{{gn_middle_timeout, NULL}}, {{gn_middle_bearer, &no_tokens}}};
    static const struct gn_uv_app_route wrong[] = {{GN_HTTP_GET, NULL, say_hello, NULL},
                                                   {GN_HTTP_GET, "/", NULL, NULL},
                                                   {GN_HTTP_GET, "/", say_hello, chains[0]},
                                                   {GN_HTTP_GET, "/", say_hello, chains[1]}};
    struct rig *r = *state;
    for (size_t i = 0; i < GN_ARRAY_LEN(wrong); i++) {
        const struct gn_uv_app_config config = {.loop = &r->server_loop, .routes = &wrong[i], .routes_len = 1};
        assert_int_equal(gn_uv_app_run(&config, &r->options), GN_E_INVALID);
    }
    assert_int_equal(gn_uv_app_run(&(struct gn_uv_app_config){0}, &r->options), GN_E_INVALID);
    r->options.threads = GN_UV_HTTP_THREADS_MAX + 1;
    assert_int_equal(gn_uv_app_run(&r->config, &r->options), GN_E_LIMIT);
    r->options.tls_client_ca = r->cert_path;
    assert_int_equal(gn_uv_app_run(&r->config, &r->options), GN_E_INVALID);
    assert_int_equal(r->ready + r->stops, 0);
}

static void a_server_and_its_application_can_be_freed_during_a_request(void **state)
{
    struct rig *r = *state;
    struct gn_uv_app *app;
    struct gn_uv_http_server *server;
    struct response got;
    r->config.loop = &r->loop;
    assert_int_equal(gn_uv_app_new(&app, &r->config), GN_OK);
    struct gn_uv_http_server_config config = {.loop = &r->loop, .app = app};
    assert_int_equal(gn_uv_http_server_new(&server, &config), GN_E_INVALID);
    config.on_request = gn_uv_app_on_request;
    assert_int_equal(gn_uv_http_server_new(&server, &config), GN_OK);
    assert_int_equal(gn_uv_http_server_listen_tcp(server, &r->addr, &loopback), GN_OK);
    send_request(r, &got, "/remote/plain", (struct gn_http_request){0});
    gn_uv_remote_free(await_remote(r));
    gn_uv_http_server_drain(server, GN_TIME_NEVER, NULL, NULL);
    assert_int_equal(gn_uv_http_server_listen_tcp(server, &r->addr, &loopback), GN_E_CLOSED);
    gn_uv_http_server_free(server);
    gn_uv_app_close(app);
    await_count(r, &got.done, 1);
    assert_int_not_equal(got.err, GN_OK);
}

static void an_early_end_after_head_looks_like_a_disconnect(void **state)
{
    struct rig *r = *state;
    struct response got;
    start_server(r, 0, true);
    for (unsigned i = 0; i < 6; i++) {
        send_request(r, &got, i < 3 ? "/line/first" : "/line/last",
                     (struct gn_http_request){.method = "HEAD", .version = versions[i % 3]});
        expect_response(r, &got, 200, "");
        await_count(r, &r->closed, i + 1);
        assert_int_equal(r->completed, i < 3 ? 0 : i - 2);
    }
}

static void another_thread_aborts_a_response(void **state)
{
    struct rig *r = *state;
    struct response got;
    start_server(r, 2, true);
    for (size_t i = 0; i < 3; i++) {
        send_request(r, &got, "/remote/stream", (struct gn_http_request){.version = versions[i]});
        struct gn_uv_remote *remote = await_remote(r);
        assert_int_equal(gn_uv_remote_write(remote, gn_slice_str("half")), GN_OK);
        assert_int_equal(gn_uv_remote_abort(remote), GN_OK);
        assert_int_equal(gn_uv_remote_end(remote), GN_E_CLOSED);
        gn_uv_remote_free(remote);
        await_count(r, &got.done, 1);
        assert_int_equal(got.err, GN_E_CLOSED);
    }
}

static void another_thread_aborts_a_websocket(void **state)
{
    struct rig *r = *state;
    struct gn_http_peer peer;
    start_server(r, 2, false);
    struct gn_uv_remote *remote = open_websocket(r, &peer);
    assert_int_equal(gn_uv_remote_abort(remote), GN_OK);
    assert_int_equal(gn_uv_remote_send(remote, true, gn_slice_str("late")), GN_E_CLOSED);
    assert_int_equal(gn_uv_remote_abort(remote), GN_E_CLOSED);
    gn_uv_remote_free(remote);
    assert_true(gn_http_peer_expect(&peer, "\r\n\r\n\x88\x02\x03\xf3")); /* The Close frame has code 1011. */
    gn_http_peer_close(&peer);
}

static void an_error_response_from_another_thread_aborts_a_stream(void **state)
{
    struct rig *r = *state;
    struct response got;
    start_server(r, 0, false);
    send_request(r, &got, "/remote/stream", (struct gn_http_request){0});
    struct gn_uv_remote *remote = await_remote(r);
    assert_int_equal(gn_uv_remote_respond(remote, 500, no_fields, gn_slice_str("failed")), GN_OK);
    gn_uv_remote_free(remote);
    await_count(r, &got.done, 1);
    assert_int_equal(got.err, GN_E_CLOSED);
}

static void only_an_unfinished_http_1_0_stream_ends_with_a_reset(void **state)
{
    enum { ENDED, ABORTED, STOPPED };
    struct rig *r = *state;
    struct gn_http_peer peer;
    r->options.drain_us = 1;
    start_server(r, 0, false);
    for (int outcome = ENDED; outcome <= STOPPED; outcome++) {
        assert_true(gn_http_peer_tcp(&peer, &r->loop, &r->addr));
        assert_true(gn_http_peer_say(&peer, "GET /remote/stream HTTP/1.0\r\n\r\n"));
        struct gn_uv_remote *remote = await_remote(r);
        assert_true(gn_http_peer_expect(&peer, "\r\n\r\n"));
        if (outcome == STOPPED)
            stop_server(r);
        else
            assert_int_equal(outcome == ENDED ? gn_uv_remote_end(remote) : gn_uv_remote_abort(remote), GN_OK);
        gn_uv_remote_free(remote);
        const ssize_t n = read(peer.fd, peer.got, 1);
        assert_true(outcome == ENDED ? n == 0 : n < 0 && errno == ECONNRESET);
        gn_http_peer_close(&peer);
    }
}

static void http3_accepts_an_http_url(void **state)
{
    struct rig *r = *state;
    struct response got = {0};
    char url[64];
    start_server(r, 0, true);
    (void)snprintf(url, sizeof url, "http://127.0.0.1:%u/hello", r->addr.port);
    const struct gn_http_request request = {.url = url, .version = GN_HTTP_3, .on_done = on_response, .app = &got};
    assert_int_equal(gn_http_client_request(NULL, r->client, &request), GN_OK);
    expect_response(r, &got, 200, "main");
}

static void keep_first_field(void *data, enum gn_log_level level, const char *event, const struct gn_field *fields,
                             size_t len)
{
    if (level == GN_LOG_ERROR && strcmp(event, "app.cert.unusable") == 0 && len > 0)
        *(const char **)data = fields[0].v.str;
}

static void the_log_names_an_unusable_tls_file(void **state)
{
    struct rig *r = *state;
    const char *path = "";
    const struct gn_log log = {.level = GN_LOG_ERROR, .sink = keep_first_field, .sink_data = (void *)&path};
    struct gn_uv_app_config config = {
        .loop = &r->server_loop, .log = &log, .tls_cert = r->cert_path, .tls_key = r->cert_path};
    assert_int_equal(gn_uv_app_run(&config, &r->options), GN_E_MALFORMED);
    assert_string_equal(path, r->cert_path);
    config.tls_key = r->key_path;
    r->options.tls_client_ca = r->key_path;
    assert_int_equal(gn_uv_app_run(&config, &r->options), GN_E_MALFORMED);
    assert_string_equal(path, r->key_path);
}

static void serve_file(struct gn_exchange *x, const struct gn_router_match *match)
{
    const struct rig *r = gn_uv_app_data(x);
    (void)match;
    gn_uv_http_files_answer(&(struct gn_uv_http_files){.alloc = gn_alloc_default(), .folder = r->folder}, x,
                            x->request.path);
}

/* Sends the path as it is, because a client would normalize it. */
static void expect_status_of_path(struct rig *r, const char *path, const char *fields, const char *status)
{
    static struct gn_http_peer peer;
    char text[256];
    (void)snprintf(text, sizeof text, "GET %s HTTP/1.1\r\nHost: a\r\nConnection: close\r\n%s\r\n", path, fields);
    assert_true(gn_http_peer_tcp(&peer, &r->loop, &r->addr));
    assert_true(gn_http_peer_say(&peer, text) && gn_http_peer_expect_eof(&peer));
    gn_http_peer_close(&peer);
    if (strncmp(peer.got + strlen("HTTP/1.1 "), status, 3) != 0)
        fail_msg("%s: expected %s, got %.12s", path, status, peer.got);
}

static void no_spelling_of_a_path_avoids_the_password_of_its_folder(void **state)
{
    static const char *const users[] = {"ada:secret", NULL};
    static const struct gn_middle_basic basic = {.realm = "staff", .users = users};
    static const struct gn_middle login[] = {{gn_middle_basic, &basic}, {NULL, NULL}};
    static const struct gn_uv_app_route site[] = {{GN_HTTP_GET, "/admin/{path...}", serve_file, login},
                                                  {GN_HTTP_GET, "/a/b%20c/{path...}", serve_file, login},
                                                  {GN_HTTP_GET, "/{path...}", serve_file, NULL}};
    static const char *const names[] = {"admin/", "a/", "a/b c/", "admin/x", "a/b c/x", "a/x", "a/%2F"};
    static const char *const rows[][3] = {
        /* The path, its status without the password, and its status with the password. */
        {"/admin/x", "401", "200"},     {"/%61dmin/x", "401", "200"},    {"/a/b%20c/x", "401", "200"},
        {"/a/%62%20c/x", "401", "200"}, {"/admin%2Fx", "404", "404"},    {"/admin%2fx", "404", "404"},
        {"/./admin/x", "404", "404"},   {"/%2E/admin/x", "404", "404"},  {"//admin/x", "400", "400"},
        {"/%2Fadmin/x", "400", "400"},  {"/a/../admin/x", "400", "400"}, {"/a//b%20c/x", "404", "404"},
        {"/a/./b%20c/x", "404", "404"}, {"/%2561dmin/x", "404", "404"},  {"/a/x", "200", "200"},
        {"/%61/%78", "200", "200"},     {"/a/%252F", "200", "200"},      {"/admin", "301", "301"},
    };
    struct rig *r = *state;
    char paths[GN_ARRAY_LEN(names)][64];
    for (size_t i = 0; i < GN_ARRAY_LEN(names); i++) {
        const int len = snprintf(paths[i], sizeof paths[i], "%s/%s", r->folder, names[i]);
        assert_int_equal(paths[i][len - 1] == '/' ? mkdir(paths[i], 0700) : close(creat(paths[i], 0600)), 0);
    }
    r->config.routes = site;
    r->config.routes_len = GN_ARRAY_LEN(site);
    start_server(r, 0, false);
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++) {
        expect_status_of_path(r, rows[i][0], "", rows[i][1]);
        expect_status_of_path(r, rows[i][0], "Authorization: Basic YWRhOnNlY3JldA==\r\n", rows[i][2]);
    }
    stop_server(r);
    for (size_t i = GN_ARRAY_LEN(names); i-- > 0;)
        assert_int_equal(remove(paths[i]), 0);
}

#define WITH_RIG(test) cmocka_unit_test_setup_teardown(test, create_rig, free_rig)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_RIG(a_forgotten_timer_does_not_outlast_the_drain_time),
        WITH_RIG(event_streams_and_long_polls_end_in_every_version),
        WITH_RIG(threads_share_routes_rate_limits_and_metrics),
        WITH_RIG(metrics_count_the_connections_and_websockets_of_all_threads),
        WITH_RIG(metrics_count_bytes_and_describe_the_process),
        WITH_RIG(metrics_tell_why_connections_failed),
        WITH_RIG(waiting_middleware_keeps_the_body_in_every_version),
        WITH_RIG(a_job_that_outlives_its_request_gets_no_exchange),
        WITH_RIG(the_drain_deadline_skips_waiting_jobs_but_awaits_running_jobs),
        WITH_RIG(another_thread_completes_a_response_or_finds_it_closed),
        WITH_RIG(a_full_remote_refuses_data_and_delivers_the_accepted_data),
        WITH_RIG(another_thread_sends_websocket_messages_in_order),
        WITH_RIG(a_client_authority_makes_certificates_mandatory),
        WITH_RIG(wrong_configurations_are_refused_at_the_start),
        WITH_RIG(a_server_and_its_application_can_be_freed_during_a_request),
        WITH_RIG(an_early_end_after_head_looks_like_a_disconnect),
        WITH_RIG(another_thread_aborts_a_response),
        WITH_RIG(another_thread_aborts_a_websocket),
        WITH_RIG(an_error_response_from_another_thread_aborts_a_stream),
        WITH_RIG(only_an_unfinished_http_1_0_stream_ends_with_a_reset),
        WITH_RIG(http3_accepts_an_http_url),
        WITH_RIG(the_log_names_an_unusable_tls_file),
        WITH_RIG(no_spelling_of_a_path_avoids_the_password_of_its_folder),
    };
    for (size_t i = 0; i < BODY_LEN; i++)
        body[i] = (uint8_t)(i % 251);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
