/* tests/unit/transport/http/test_uv_http_client_h2.c - the client against our server, with HTTP/2 and HTTP/1.1. */
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "base/os_clock.h"
#include "tests/support/client_rig.h"
#include "tests/support/gn_cmocka.h"
#include "tests/support/http_app.h"
#include "transport/http/client/uv_http_state.h"
#include "transport/http/mux/window.h"
#include "transport/tls/tls_cred.h"

/* Both on the loop of the client. */
static struct gn_client_rig rig;
static struct gn_http_app app;

static void on_drained(void *data)
{
    bool *drained = data;
    *drained = true;
}

static bool is_true(void *data)
{
    const bool *drained = data;
    return *drained;
}

static void begin(uint32_t streams_max)
{
    const struct gn_http_client_config config = {.streams_max = streams_max};
    gn_client_rig_begin(&rig, &config);
    gn_http_app_begin(&app);
    app.config.loop = &rig.loop;
    assert_int_equal(gn_uv_http_server_new(&app.server, &app.config), GN_OK);
    const struct gn_addr any = {.family = GN_ADDR_V4, .ip = {127, 0, 0, 1}};
    assert_int_equal(gn_uv_http_server_listen_tcp(app.server, &rig.addr, &any), GN_OK); /* the rig asks this one */
}

static void drain(void)
{
    bool drained = false;
    gn_uv_http_server_drain(app.server, 0, on_drained, &drained);
    assert_true(gn_http_peer_run(&rig.loop, is_true, &drained));
    gn_uv_http_server_free(app.server);
    app.server = NULL;
}

static void finish(void)
{
    if (app.server)
        drain();
    gn_client_rig_finish(&rig);
    gn_http_app_finish(&app);
}

static void transfer(struct gn_client_got *got, const char *url, enum gn_http_version version)
{
    assert_int_equal(gn_client_rig_ask(&rig, got, &(struct gn_http_request){.url = url, .version = version}), GN_OK);
}

static void many_requests_share_a_connection(void **state)
{
    struct gn_client_got got[60] = {{0}};
    (void)state;
    begin(0);
    for (size_t i = 0; i < 60; i++)
        transfer(&got[i], i % 3 ? "/hello" : "/nothing", GN_HTTP_2);
    for (size_t i = 0; i < 60; i++) {
        assert_int_equal(gn_client_rig_wait(&rig, &got[i]), GN_OK);
        assert_int_equal(got[i].status, i % 3 ? 200 : 404);
        assert_string_equal(got[i].body, i % 3 ? "Hello, world!" : "no");
        assert_int_equal(got[i].version, GN_HTTP_2);
    }
    assert_int_equal(gn_uv_http_server_counters(app.server)->accepted, 1);
    finish();
}

static void a_server_with_tls_offers_http2_without_being_told(void **state)
{
    static const char *const names[] = {"127.0.0.1"};
    const struct gn_addr any = {.family = GN_ADDR_V4, .ip = {127, 0, 0, 1}};
    struct gn_client_got got = {0};
    struct gn_tls_cert cert;
    struct gn_tls_cred *cred;
    char url[64];
    (void)state;
    assert_int_equal(gn_tls_cert_make(&cert, gn_alloc_default(), names, 1, gn_os_clock_wall(), 30), GN_OK);
    const struct gn_http_client_config config = {.trust = cert.chain};
    const struct gn_tls_cred_config tls = {.alloc = gn_alloc_default(), .server = true, .certs = &cert, .certs_len = 1};
    gn_client_rig_begin(&rig, &config);
    gn_http_app_begin(&app);
    app.config.loop = &rig.loop;
    assert_int_equal(gn_uv_http_server_new(&app.server, &app.config), GN_OK);
    assert_int_equal(gn_tls_cred_new(&cred, &tls), GN_OK);
    gn_uv_http_server_set_tls(app.server, cred);
    gn_tls_cred_free(cred);
    assert_int_equal(gn_uv_http_server_listen_tls(app.server, &rig.addr, &any), GN_OK);
    (void)snprintf(url, sizeof url, "https://127.0.0.1:%u/hello", rig.addr.port);
    transfer(&got, url, GN_HTTP_ANY);
    assert_int_equal(gn_client_rig_wait(&rig, &got), GN_OK);
    assert_int_equal(got.version, GN_HTTP_2);
    finish();
    gn_tls_cert_fini(&cert);
}

/* Runs the server, which has its own loop and pauses between these calls. */
static bool is_served(void *data)
{
    (void)uv_run(&app.loop, UV_RUN_NOWAIT);
    return ((const struct gn_client_got *)data)->done;
}

static void expect_served(struct gn_client_got *got)
{
    assert_true(gn_http_peer_run(&rig.loop, is_served, got));
    assert_int_equal(got->err, GN_OK);
}

static bool has_empty_pool(void *origin)
{
    return ((const struct gn_http_origin *)origin)->links_len == 0;
}

static bool has_failed_often(void *failures)
{
    return rig.client->counters.failures >= *(const uint64_t *)failures;
}

static struct gn_http_origin *only_origin(void)
{
    return GN_CONTAINER_OF(rig.client->origins.ends.next, struct gn_http_origin, node);
}

static struct gn_http_link *first_link(void)
{
    return GN_CONTAINER_OF(only_origin()->links.ends.next, struct gn_http_link, node);
}

static bool is_handshaking(void *data)
{
    (void)data;
    return only_origin()->links_len > 0 && first_link()->state == GN_HTTP_LINK_HANDSHAKING;
}

/* Lets the next TLS handshake time out. On a loaded machine, a short timeout could expire before that handshake. */
static void expire_handshake(void)
{
    uint64_t failures = rig.client->counters.failures + 1U;
    assert_true(gn_http_peer_run(&rig.loop, is_handshaking, NULL));
    gn_http_turns_set(&rig.client->turns, &first_link()->timer, gn_http_turns_now(&rig.client->turns));
    assert_true(gn_http_peer_run(&rig.loop, has_failed_often, &failures));
}

/* Ends the pool's only connection, or lets its PING be overdue now instead of in ten seconds. */
static void lose_connection(bool is_silent)
{
    struct gn_http_origin *o = only_origin();
    struct gn_http_link *l = first_link();
    gn_http_turns_ref(&rig.client->turns, true); /* An idle client does not keep its loop running. */
    gn_http_peer_settle(&rig.loop);
    assert_int_equal(o->links_len, 1);
    l->ping_due_at = is_silent ? gn_http_turns_now(&rig.client->turns) : GN_TIME_NEVER;
    l->dropped = !is_silent;
    gn_http_link_kick(l);
    assert_true(gn_http_peer_run(&rig.loop, has_empty_pool, o));
}

static void requests_outlast_the_handshake_timeout_only_after_an_overdue_ping(void **state)
{
    static const char *const names[] = {"127.0.0.1"};
    const struct gn_addr any = {.family = GN_ADDR_V4, .ip = {127, 0, 0, 1}};
    struct gn_client_got running = {0}, waiting = {0}, single = {0};
    struct gn_tls_cert cert;
    struct gn_tls_cred *cred;
    char url[64];
    const struct gn_http_request post = {.url = url, .method = "POST", .timeout_us = GN_SECONDS(60)};
    (void)state;
    assert_int_equal(gn_tls_cert_make(&cert, gn_alloc_default(), names, 1, gn_os_clock_wall(), 30), GN_OK);
    const struct gn_tls_cred_config tls = {.alloc = gn_alloc_default(), .server = true, .certs = &cert, .certs_len = 1};
    gn_client_rig_begin(&rig, &(struct gn_http_client_config){.trust = cert.chain});
    gn_http_app_begin(&app);
    gn_http_app_listen(&app);
    assert_int_equal(gn_tls_cred_new(&cred, &tls), GN_OK);
    gn_uv_http_server_set_tls(app.server, cred);
    gn_tls_cred_free(cred);
    assert_int_equal(gn_uv_http_server_listen_tls(app.server, &rig.addr, &any), GN_OK);
    (void)snprintf(url, sizeof url, "https://127.0.0.1:%u/echo", rig.addr.port);
    assert_int_equal(gn_client_rig_ask(&rig, &running, &post), GN_OK);
    expect_served(&running);
    for (int is_busy = 1; is_busy >= 0; is_busy--) { /* An idle connection closes when its PING is overdue. */
        assert_int_equal(is_busy ? gn_client_rig_ask(&rig, &running, &post) : GN_OK, GN_OK);
        lose_connection(true);
        assert_int_equal(gn_client_rig_ask(&rig, &waiting, &post), GN_OK);
        assert_int_equal(gn_client_rig_ask(&rig, &single, &(struct gn_http_request){.url = url, .tries_max = 1}),
                         GN_OK);
        expire_handshake();
        expire_handshake();
        assert_int_equal(gn_client_rig_wait(&rig, &single), GN_E_TIMEOUT);
        expect_served(&waiting);
        expect_served(&running);
    }
    rig.client->config.connect_timeout_us = GN_MS(100);
    lose_connection(false);
    assert_int_equal(gn_client_rig_ask(&rig, &waiting, &post), GN_OK);
    assert_int_equal(gn_client_rig_wait(&rig, &waiting), GN_E_TIMEOUT);
    gn_client_rig_finish(&rig);
    gn_http_app_finish(&app);
    gn_tls_cert_fini(&cert);
}

/* RFC 9113 section 6.8: up to the stream that GOAWAY names, requests may have been done. */
static void a_server_that_wants_http1_may_have_done_what_came_before(void **state)
{
    static const char frames[] = "\0\0\0\4\0\0\0\0\0"                    /* SETTINGS */
                                 "\0\0\x8\7\0\0\0\0\0\0\0\0\1\0\0\0\xd"; /* GOAWAY, 1, HTTP_1_1_REQUIRED */
    struct gn_client_got got[2];
    const struct gn_http_request post = {.url = "/", .method = "POST", .version = GN_HTTP_2};
    (void)state;
    gn_client_rig_begin(&rig, NULL);
    for (size_t i = 0; i < 2; i++)
        assert_int_equal(gn_client_rig_ask(&rig, &got[i], &post), GN_OK);
    struct gn_http_peer *server = gn_client_rig_accept(&rig);
    assert_true(gn_http_peer_expect(server, "PRI * HTTP/2.0"));
    gn_http_peer_settle(&rig.loop);
    assert_true(gn_http_peer_send(server, frames, sizeof frames - 1));
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(gn_client_rig_wait(&rig, &got[i]), GN_E_UNSUPPORTED);
        assert_int_equal(got[i].unseen, i == 1);
    }
    assert_true(gn_client_rig_nobody(&rig));
    gn_client_rig_finish(&rig);
}

/* The client queues a reset for each promise that arrives before the server has acknowledged its SETTINGS. The test
 * never takes the session's output, as happens if the server does not read. */
static void promise_streams(struct gn_session *session, uint32_t first, uint32_t end)
{
    uint8_t promise[] = {0, 0, 4, 5, 4, 0, 0, 0, 1, 0, 0, 0, 0}; /* PUSH_PROMISE on stream 1 */
    for (uint32_t i = first; i < end; i++) {
        gn_store_u32(promise + 9, 2 * i + 2);
        session->type->read(session, gn_slice_of(promise, sizeof promise), 0);
    }
}

static void a_server_that_provokes_frames_without_reading_loses_its_connection(void **state)
{
    static const char settings[] = "\0\0\0\4\0\0\0\0\0";
    struct gn_client_got got = {0};
    (void)state;
    gn_client_rig_begin(&rig, NULL);
    transfer(&got, "/", GN_HTTP_2);
    struct gn_http_peer *server = gn_client_rig_accept(&rig);
    assert_true(gn_http_peer_expect(server, "PRI * HTTP/2.0"));
    assert_true(gn_http_peer_send(server, settings, sizeof settings - 1));
    gn_http_peer_settle(&rig.loop);
    struct gn_session *session = first_link()->session;
    promise_streams(session, 0, 10000);
    assert_false(session->type->is_over(session));
    promise_streams(session, 10000, 11000);
    assert_true(session->type->is_over(session));
    promise_streams(session, 11000, 50000);
    struct gn_buffer queued = {0};
    assert_int_equal(session->type->take(session, &queued, SIZE_MAX), GN_OK);
    assert_true(queued.len < (size_t)11000 * 13); /* Later input was ignored. */
    gn_buffer_fini(&queued, gn_alloc_default());
    gn_http_link_kick(first_link());
    assert_int_equal(gn_client_rig_wait(&rig, &got), GN_E_MALFORMED);
    assert_true(gn_http_peer_expect_eof(server));
    gn_client_rig_finish(&rig);
}

/* nghttp2 ends the request while it writes its reset. The retry then finds that the connection has been closed. */
static void a_stream_error_before_a_close_leads_to_a_retry(void **state)
{
    static const char response[] = "\0\0\0\4\0\0\0\0\0"                   /* SETTINGS */
                                   "\0\0\1\1\5\0\0\0\1\x88";              /* HEADERS, 1, 200 */
    static const char overflow[] = "\0\0\4\x8\0\0\0\0\3\x7f\xff\xff\xff"; /* WINDOW_UPDATE, 3 */
    const struct gn_http_request get = {.url = "/", .version = GN_HTTP_2};
    struct gn_client_got got[2] = {{0}};
    (void)state;
    gn_client_rig_begin(&rig, NULL);
    assert_int_equal(gn_client_rig_ask(&rig, &got[0], &get), GN_OK);
    struct gn_http_peer *server = gn_client_rig_accept(&rig);
    assert_true(gn_http_peer_expect(server, "PRI * HTTP/2.0"));
    gn_http_peer_settle(&rig.loop);
    assert_true(gn_http_peer_send(server, response, sizeof response - 1));
    assert_int_equal(gn_client_rig_wait(&rig, &got[0]), GN_OK);
    assert_int_equal(gn_client_rig_ask(&rig, &got[1], &get), GN_OK);
    gn_http_peer_settle(&rig.loop);
    assert_int_equal(send(server->fd, overflow, sizeof overflow - 1, 0), sizeof overflow - 1);
    assert_int_equal(shutdown(server->fd, SHUT_WR), 0);
    server = gn_client_rig_accept(&rig);
    assert_true(gn_http_peer_expect(server, "PRI * HTTP/2.0"));
    gn_http_peer_settle(&rig.loop);
    assert_true(gn_http_peer_send(server, response, sizeof response - 1));
    assert_int_equal(gn_client_rig_wait(&rig, &got[1]), GN_OK);
    gn_client_rig_finish(&rig);
}

static void more_requests_than_streams_wait_for_their_turn(void **state)
{
    struct gn_client_got got[40] = {{0}};
    (void)state;
    begin(2);
    for (size_t i = 0; i < 40; i++)
        transfer(&got[i], "/hello", GN_HTTP_2);
    for (size_t i = 0; i < 40; i++)
        assert_int_equal(gn_client_rig_wait(&rig, &got[i]), GN_OK);
    assert_in_range(gn_uv_http_server_counters(app.server)->accepted, 2, 8); /* links_per_origin */
    finish();
}

static void bodies_go_both_ways(void **state)
{
    static char body[900];
    (void)state;
    memset(body, 'b', sizeof body);
    for (enum gn_http_version v = GN_HTTP_1; v <= GN_HTTP_2; v++) {
        struct gn_client_got got = {0};
        const struct gn_http_request echo = {.url = "/echo", .body = gn_slice_of(body, sizeof body), .version = v};
        begin(0);
        assert_int_equal(gn_client_rig_ask(&rig, &got, &echo), GN_OK);
        assert_int_equal(gn_client_rig_wait(&rig, &got), GN_OK);
        assert_int_equal(got.body_len, sizeof body);
        assert_memory_equal(got.body, body, sizeof body);
        got = (struct gn_client_got){.to_send = 3000000};
        transfer(&got, "/upload", v);
        assert_int_equal(gn_client_rig_wait(&rig, &got), GN_OK);
        assert_int_equal(got.status, 201);
        assert_int_equal(app.received, 3000000);
        finish();
    }
}

static void a_body_that_is_shorter_than_promised_is_an_error(void **state)
{
    (void)state;
    for (enum gn_http_version v = GN_HTTP_1; v <= GN_HTTP_2; v++) {
        struct gn_client_got got = {.to_send = 20000};
        const struct gn_http_request q = {.url = "/upload", .length = 30000, .version = v};
        begin(0);
        assert_int_equal(gn_client_rig_ask(&rig, &got, &q), GN_OK);
        assert_int_equal(gn_client_rig_wait(&rig, &got), GN_E_INVALID);
        assert_int_equal(got.status, 0);
        finish();
    }
}

static void on_uploaded(struct gn_http_transfer *a, enum gn_err err)
{
    bool *done = a->app;
    *done = err == GN_OK;
}

static bool upload_has_begun(void *data)
{
    (void)data;
    return app.upload != NULL;
}

static bool upload_has_moved(void *data)
{
    (void)data;
    return app.received > 0;
}

/* Those that share a connection, and never fill their queue. */
static void steady_uploads_are_not_idle(void **state)
{
    struct gn_http_transfer *transfer;
    char url[64];
    bool done = false;
    (void)state;
    begin(0);
    (void)snprintf(url, sizeof url, "http://127.0.0.1:%u/upload", rig.addr.port);
    const struct gn_http_request q = {
        .url = url, .version = GN_HTTP_2, .streams = true, .on_done = on_uploaded, .app = &done};
    assert_int_equal(gn_http_client_request(&transfer, rig.client, &q), GN_OK);
    assert_true(gn_http_peer_run(&rig.loop, upload_has_begun, NULL));
    struct gn_http_transfer_state *a = GN_CONTAINER_OF(transfer, struct gn_http_transfer_state, pub);
    a->moved_at = 0; /* as if long ago */
    assert_int_equal(gn_http_transfer_write(transfer, gn_slice_str("x")), GN_OK);
    assert_true(gn_http_peer_run(&rig.loop, upload_has_moved, NULL));
    assert_true(a->moved_at > 0);
    gn_http_transfer_end(transfer);
    assert_true(gn_http_peer_run(&rig.loop, is_true, &done));
    finish();
}

/* A stream that its reader has paused holds back itself, not the others. */
static void a_paused_stream_does_not_stop_the_others(void **state)
{
    struct gn_client_got slow = {.hold = true, .streamed = true}, quick = {0};
    (void)state;
    begin(0);
    app.wanted = 8192 * 1000;
    transfer(&slow, "/stream", GN_HTTP_2);
    gn_http_peer_settle(&rig.loop);
    assert_in_range(app.produced, 8192, 2000000); /* the window, and the server's queue */
    assert_int_equal(slow.body_len, 0);
    for (int i = 0; i < 20; i++) {
        transfer(&quick, "/hello", GN_HTTP_2);
        assert_int_equal(gn_client_rig_wait(&rig, &quick), GN_OK);
    }
    gn_http_transfer_pause(slow.transfer, false);
    assert_int_equal(gn_client_rig_wait(&rig, &slow), GN_OK);
    assert_int_equal(slow.body_len, 8192 * 1000);
    assert_int_equal(gn_uv_http_server_counters(app.server)->accepted, 1);
    finish();
}

static void a_cancelled_stream_leaves_the_connection_alone(void **state)
{
    struct gn_client_got late = {0}, got = {0};
    (void)state;
    begin(0);
    transfer(&late, "/late", GN_HTTP_2);
    assert_true(gn_http_peer_run(&rig.loop, gn_http_app_one_is_late, &app));
    gn_http_transfer_cancel(late.transfer, GN_E_CANCELLED);
    assert_int_equal(gn_client_rig_wait(&rig, &late), GN_E_CANCELLED);
    assert_true(gn_http_peer_run(&rig.loop, gn_http_app_one_is_incomplete, &app));
    transfer(&got, "/hello", GN_HTTP_2);
    assert_int_equal(gn_client_rig_wait(&rig, &got), GN_OK);
    assert_int_equal(gn_uv_http_server_counters(app.server)->accepted, 1);
    finish();
}

/* What ended while its reader had paused waits for the reader, but not for one that gives up. */
static void an_answer_that_broke_under_a_paused_reader_can_be_cancelled(void **state)
{
    struct gn_client_got late = {.hold = true, .streamed = true};
    (void)state;
    begin(0);
    transfer(&late, "/late", GN_HTTP_2);
    assert_true(gn_http_peer_run(&rig.loop, gn_http_app_one_is_late, &app));
    assert_int_equal(gn_exchange_start(app.late[0], 200, gn_http_app_no_headers, 1000), GN_OK);
    gn_http_peer_settle(&rig.loop);
    assert_int_equal(late.status, 200);
    gn_exchange_abort(app.late[0]);
    gn_http_peer_settle(&rig.loop);
    assert_false(late.done);
    gn_http_transfer_cancel(late.transfer, GN_E_CANCELLED);
    assert_int_not_equal(gn_client_rig_wait(&rig, &late), GN_OK);
    finish();
}

static void a_server_that_drains_loses_no_request(void **state)
{
    struct gn_client_got late = {0}, got = {0};
    bool drained = false;
    (void)state;
    begin(0);
    transfer(&late, "/late", GN_HTTP_2);
    assert_true(gn_http_peer_run(&rig.loop, gn_http_app_one_is_late, &app));
    gn_uv_http_server_drain(app.server, GN_SECONDS(3), on_drained, &drained);
    gn_http_peer_settle(&rig.loop);      /* GOAWAY has come */
    transfer(&got, "/hello", GN_HTTP_2); /* does not go to a connection that takes no more */
    gn_exchange_respond(app.late[0], 200, gn_http_app_no_headers, gn_slice_str("at last"));
    assert_int_equal(gn_client_rig_wait(&rig, &late), GN_OK);
    assert_string_equal(late.body, "at last");
    assert_int_equal(gn_client_rig_wait(&rig, &got), GN_E_UNREACHABLE); /* no handler listens any more */
    assert_true(gn_http_peer_run(&rig.loop, is_true, &drained));
    gn_uv_http_server_free(app.server);
    app.server = NULL;
    finish();
}

static bool has_grown_window(void *data)
{
    (void)data;
    return rig.client->window_growth > 0;
}

static void a_grown_window_still_holds_the_sender_back_and_returns_to_the_budget(void **state)
{
    struct gn_client_got got = {.streamed = true};
    (void)state;
    begin(0);
    app.wanted = UINT64_C(1) << 40;
    transfer(&got, "/stream", GN_HTTP_2);
    assert_true(gn_http_peer_run(&rig.loop, has_grown_window, NULL));
    gn_http_transfer_pause(got.transfer, true);
    for (uint64_t before = 0; before < app.produced; gn_http_peer_settle(&rig.loop)) {
        before = app.produced;
        assert_in_range(app.produced - got.body_len, 0, GN_WINDOW_MAX + 200000);
    }
    gn_http_transfer_cancel(got.transfer, GN_E_CANCELLED);
    assert_int_equal(gn_client_rig_wait(&rig, &got), GN_E_CANCELLED);
    assert_int_equal(rig.client->window_growth, 0);
    finish();
}

static void only_fast_readers_get_larger_windows_and_they_share_a_budget(void **state)
{
    struct gn_window slow = {0}, fast[100] = {{0}};
    size_t total = 0;
    (void)state;
    for (uint64_t ms = 1; ms < 10000; ms += 20)
        assert_int_equal(gn_window_consume(&slow, &total, 65535, 500, ms), 0);
    for (size_t i = 0; i < 1000; i++)
        assert_in_range(gn_window_consume(&fast[i / 10], &total, 65535, GN_WINDOW_MAX, 1), 0, GN_WINDOW_MAX);
    assert_int_equal(fast[0].growth, GN_WINDOW_MAX - 65535);
    assert_in_range(total, GN_WINDOW_BUDGET / 2, GN_WINDOW_BUDGET);
    for (size_t i = 0; i < 100; i++)
        gn_window_fini(&fast[i], &total);
    assert_int_equal(total, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(many_requests_share_a_connection),
        cmocka_unit_test(a_server_with_tls_offers_http2_without_being_told),
        cmocka_unit_test(requests_outlast_the_handshake_timeout_only_after_an_overdue_ping),
        cmocka_unit_test(a_server_that_wants_http1_may_have_done_what_came_before),
        cmocka_unit_test(more_requests_than_streams_wait_for_their_turn),
        cmocka_unit_test(bodies_go_both_ways),
        cmocka_unit_test(a_body_that_is_shorter_than_promised_is_an_error),
        cmocka_unit_test(steady_uploads_are_not_idle),
        cmocka_unit_test(a_paused_stream_does_not_stop_the_others),
        cmocka_unit_test(a_cancelled_stream_leaves_the_connection_alone),
        cmocka_unit_test(an_answer_that_broke_under_a_paused_reader_can_be_cancelled),
        cmocka_unit_test(a_server_that_drains_loses_no_request),
        cmocka_unit_test(a_grown_window_still_holds_the_sender_back_and_returns_to_the_budget),
        cmocka_unit_test(only_fast_readers_get_larger_windows_and_they_share_a_budget),
        cmocka_unit_test(a_server_that_provokes_frames_without_reading_loses_its_connection),
        cmocka_unit_test(a_stream_error_before_a_close_leads_to_a_retry),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
