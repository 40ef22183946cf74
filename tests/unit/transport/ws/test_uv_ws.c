/* tests/unit/transport/ws/test_uv_ws.c - WebSockets on a real server: talk, slow clients, silent ones, bad ones. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

#include "base/check.h"
#include "tests/support/failing_alloc.h"
#include "tests/support/gn_cmocka.h"
#include "tests/support/http_peer.h"
#include "transport/ws/uv_ws.h"
#include <ghostnet/http_server.h>

#define UPGRADE \
    "GET /echo HTTP/1.1\r\nHost: a\r\nConnection: keep-alive, Upgrade\r\nUpgrade: websocket\r\n" \
    "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n"

struct app {
    uv_loop_t loop;
    struct gn_uv_http_server *server;
    struct gn_uv_http_server_config config;
    struct gn_uv_ws_config ws_config;
    const char *const *origins;
    struct gn_addr addr;
    struct gn_uv_ws *ws;
    bool echo;
    bool pauses; /* after each message */
    unsigned messages;
    unsigned rooms;
    unsigned closed;
    unsigned refused;
    unsigned code;
    size_t longest;
    bool drained;
    struct gn_http_peer peer;
};

static void on_message(struct gn_uv_ws *ws, const struct gn_ws_event *m)
{
    struct app *a = gn_uv_ws_app(ws);
    a->messages++;
    a->longest = m->data.len > a->longest ? m->data.len : a->longest;
    if (a->pauses)
        gn_uv_ws_pause(ws, true);
    if (a->echo)
        assert_int_equal(gn_uv_ws_send(ws, m->text, m->data, m->first, m->last), GN_OK);
}

static void on_room(struct gn_uv_ws *ws)
{
    struct app *a = gn_uv_ws_app(ws);
    a->rooms++;
}

static void on_ws_close(struct gn_uv_ws *ws, unsigned code, struct gn_slice reason)
{
    struct app *a = gn_uv_ws_app(ws);
    (void)reason;
    a->closed++;
    a->code = code;
    a->ws = NULL;
}

static const struct gn_uv_ws_handler talk = {.on_message = on_message, .on_room = on_room, .on_close = on_ws_close};

static void on_refused(struct gn_exchange *x, bool complete)
{
    struct app *a = x->server_app;
    (void)complete;
    a->refused++;
}

static void on_request(struct gn_exchange *x)
{
    static const struct gn_exchange_handler refuse = {.on_close = on_refused};
    struct app *a = x->server_app;
    x->handler = &refuse;
    enum gn_err err = a->origins ? gn_uv_ws_accept_from(&a->ws, x, a->origins, &a->ws_config, &talk, a)
                                 : gn_uv_ws_accept(&a->ws, x, &a->ws_config, &talk, a);
    if (err)
        gn_uv_ws_refuse(x, err);
}

static void begin(struct app *a)
{
    memset(a, 0, sizeof *a);
    assert_int_equal(uv_loop_init(&a->loop), 0);
    a->echo = true;
    a->config = (struct gn_uv_http_server_config){
        .alloc = gn_alloc_default(), .loop = &a->loop, .on_request = on_request, .app = a, .linger_us = GN_MS(20)};
    a->ws_config =
        (struct gn_uv_ws_config){.alloc = gn_alloc_default(), .loop = &a->loop, .terms = {.deflate = {.on = true}}};
}

static void start(struct app *a)
{
    struct gn_addr any;
    assert_int_equal(gn_addr_parse(&any, "127.0.0.1:0", 11), GN_OK);
    assert_int_equal(gn_uv_http_server_new(&a->server, &a->config), GN_OK);
    assert_int_equal(gn_uv_http_server_listen_tcp(a->server, &a->addr, &any), GN_OK);
    assert_true(gn_http_peer_tcp(&a->peer, &a->loop, &a->addr));
}

static void upgrade(struct app *a)
{
    start(a);
    assert_true(gn_http_peer_say(&a->peer, UPGRADE "\r\n"));
    assert_true(gn_http_peer_expect(&a->peer, "Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n"));
    assert_true(gn_http_peer_expect(&a->peer, "\r\n\r\n"));
    assert_non_null(strstr(a->peer.got, "HTTP/1.1 101 Switching Protocols\r\n"));
    assert_non_null(strstr(a->peer.got, "Connection: Upgrade\r\nUpgrade: websocket\r\n"));
    assert_null(strstr(a->peer.got, "Content-Length"));
    gn_http_peer_forget_head(&a->peer); /* a ping may be there already */
}

static void on_drained(void *data)
{
    *(bool *)data = true;
}

static bool is_set(void *data)
{
    return *(bool *)data;
}

static bool is_not_zero(void *data)
{
    return *(unsigned *)data > 0;
}

/* The client sees the end of the connection before the loop has told the handler. */
static void expect_closed(struct app *a)
{
    assert_true(gn_http_peer_expect_eof(&a->peer));
    assert_true(gn_http_peer_run(&a->loop, is_not_zero, &a->closed));
    assert_int_equal(a->closed, 1);
}

static void finish(struct app *a)
{
    gn_http_peer_close(&a->peer);
    gn_uv_http_server_drain(a->server, GN_MS(10), on_drained, &a->drained);
    assert_true(gn_http_peer_run(&a->loop, is_set, &a->drained));
    gn_http_peer_settle(&a->loop);
    gn_uv_http_server_free(a->server);
    assert_null(a->ws);
    assert_int_equal(uv_run(&a->loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&a->loop), 0);
}

/* Masked with zeros: what is sent can be read in the test. */
static void say_frame(struct app *a, uint8_t first, const void *data, size_t len)
{
    static uint8_t bytes[300000];
    const struct gn_ws_frame f = {.masked = true, .len = len};
    size_t n = gn_ws_frame_write(bytes, &f);
    bytes[0] = first;
    memcpy(bytes + n, data, len);
    assert_true(gn_http_peer_send(&a->peer, bytes, n + len));
}

static void websocket_messages_come_back(void **state)
{
    static struct app a;
    (void)state;
    begin(&a);
    upgrade(&a);
    say_frame(&a, 0x81, "hello", 5);
    assert_true(gn_http_peer_expect(&a.peer, "\x81\x05hello"));
    gn_http_peer_forget(&a.peer);
    say_frame(&a, 0x01, "two ", 4);
    say_frame(&a, 0x80, "pieces", 6);
    assert_true(gn_http_peer_expect(&a.peer, "\x81\x0atwo pieces"));
    say_frame(&a, 0x88, "\x03\xe8", 2);
    expect_closed(&a); /* the server closes first */
    assert_non_null(strstr(a.peer.got, "\x88\x02\x03\xe8"));
    assert_int_equal(a.code, 1000);
    finish(&a);
}

/* Frames in the packet of the request are not lost. */
static void a_hasty_client_is_understood(void **state)
{
    static struct app a;
    (void)state;
    begin(&a);
    start(&a);
    static const char all[] = UPGRADE "\r\n\x81\x82\0\0\0\0hi";
    assert_true(gn_http_peer_send(&a.peer, all, sizeof all - 1));
    assert_true(gn_http_peer_expect(&a.peer, "\x81\x02hi"));
    finish(&a);
    assert_int_equal(a.closed, 1);
    assert_int_equal(a.code, GN_WS_CODE_ABNORMAL);
}

static void other_requests_are_refused_with_a_reason(void **state)
{
    static const struct {
        const char *request, *status;
    } cases[] = {
        {"GET / HTTP/1.1\r\nHost: a\r\n\r\n", "426 Upgrade Required"},
        {"GET / HTTP/1.1\r\nHost: a\r\nUpgrade: websocket\r\n\r\n", "426"}, /* no Connection: upgrade */
        {"GET / HTTP/1.1\r\nHost: a\r\n\r\n", "Connection: Upgrade\r\n"},
        {"GET / HTTP/1.1\r\nHost: a\r\n\r\n", "Upgrade: websocket\r\n"},
        {"GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n", "Connection: close, Upgrade\r\n"},
        {"GET / HTTP/1.0\r\nHost: a\r\nConnection: upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
         "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n",
         "426"},
        {"GET / HTTP/1.1\r\nHost: a\r\nConnection: upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 8\r\n\r\n",
         "Sec-WebSocket-Version: 13"},
        {"GET / HTTP/1.1\r\nHost: a\r\nConnection: upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n\r\n",
         "400 Bad Request"},
    };
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(cases); i++) {
        static struct app a;
        begin(&a);
        start(&a);
        assert_true(gn_http_peer_say(&a.peer, cases[i].request));
        assert_true(gn_http_peer_expect(&a.peer, cases[i].status));
        finish(&a);
        assert_int_equal(a.refused, 1);
        assert_int_equal(a.closed, 0);
    }
}

static void a_page_of_another_site_is_refused_unless_it_is_listed(void **state)
{
    static const char *const listed[] = {"https://app.example", "null", NULL}, *const all[] = {"*", NULL};
    static const struct {
        const char *host, *origin;
        const char *const *origins;
        bool is_accepted;
    } cases[] = {
        {"a", "http://a", NULL, true},
        {"a", "https://a", NULL, true}, /* A proxy has ended the TLS connection. */
        {"a:443", "https://a", NULL, true},
        {"a", "http://a:80", NULL, true},
        {"A.example:8080", "HTTP://a.Example:8080", NULL, true},
        {"[::1]:8080", "http://[::1]:8080", NULL, true},
        {"a", "http://b", NULL, false},
        {"a", "http://a.b", NULL, false},
        {"a:8080", "http://a:5173", NULL, false},
        {"a:8080", "http://a", NULL, false},
        {"a:443", "http://a", NULL, false},
        {"a", "http://a@b", NULL, false},
        {"a", "app://a", NULL, false},
        {"a", "null", NULL, false},
        {"a", "", NULL, false},
        {"a", "http://a\r\nOrigin: http://b", NULL, false},
        {"a", "http://a", listed, true},
        {"a", "https://app.example", listed, true},
        {"a", "null", listed, true},
        {"a", "http://app.example", listed, false},
        {"a", "https://app.example.b", listed, false},
        {"a", "http://b", all, true},
    };
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(cases); i++) {
        static struct app a;
        char request[512];
        (void)snprintf(request, sizeof request,
                       "GET / HTTP/1.1\r\nHost: %s\r\nOrigin: %s\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
                       "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n",
                       cases[i].host, cases[i].origin);
        begin(&a);
        a.origins = cases[i].origins;
        start(&a);
        assert_true(gn_http_peer_say(&a.peer, request));
        assert_true(gn_http_peer_expect(&a.peer, "\r\n\r\n"));
        if (!strstr(a.peer.got, cases[i].is_accepted ? "HTTP/1.1 101 " : "HTTP/1.1 403 "))
            fail_msg("the origin '%s' of the host '%s' got %.12s", cases[i].origin, cases[i].host, a.peer.got);
        finish(&a);
    }
}

static void a_client_that_breaks_the_rules_is_told_and_cut_off(void **state)
{
    static struct app a;
    (void)state;
    begin(&a);
    upgrade(&a);
    assert_true(gn_http_peer_send(&a.peer, "\x81\x02hi", 4)); /* not masked */
    expect_closed(&a);
    assert_memory_equal(a.peer.got + 2, "\x03\xea", 2);
    assert_int_equal(a.code, GN_WS_CODE_PROTOCOL);
    finish(&a);
}

/* The echo of 30 MB to a client that does not read: memory stays bounded, and in the end everything has come. */
static void a_client_that_does_not_read_is_slowed_down(void **state)
{
    static struct app a;
    static uint8_t bytes[100000];
    (void)state;
    begin(&a);
    a.echo = false;
    upgrade(&a);
    size_t sent = 0;
    enum gn_err err = GN_OK;
    for (;;) { /* the application sends until it is told to stop */
        bool room = gn_uv_ws_has_room(a.ws);
        err = gn_uv_ws_send(a.ws, false, gn_slice_of(bytes, sizeof bytes), true, true);
        assert_int_equal(room, err == GN_OK);
        if (err)
            break;
        sent++;
        gn_http_peer_settle(&a.loop);
        assert_true(sent < 1000);
    }
    assert_int_equal(err, GN_E_FULL);
    say_frame(&a, 0x81, "are you there?", 14); /* not read now */
    gn_http_peer_settle(&a.loop);
    assert_int_equal(a.messages, 0);
    assert_true(gn_http_peer_expect_total(&a.peer, a.peer.total + sent * (sizeof bytes + 10)));
    assert_true(gn_http_peer_run(&a.loop, is_not_zero, &a.messages));
    assert_int_equal(a.rooms, 1);
    finish(&a);
}

static void a_pause_holds_messages_back(void **state)
{
    static struct app a;
    (void)state;
    begin(&a);
    upgrade(&a);
    gn_uv_ws_pause(a.ws, true);
    say_frame(&a, 0x81, "one", 3);
    say_frame(&a, 0x81, "two", 3);
    gn_http_peer_settle(&a.loop);
    assert_int_equal(a.messages, 0);
    gn_uv_ws_pause(a.ws, false);
    assert_true(gn_http_peer_expect(&a.peer, "\x81\x03one\x81\x03two"));
    finish(&a);
}

static void a_silent_client_is_pinged_then_cut_off(void **state)
{
    static struct app a;
    (void)state;
    begin(&a);
    a.ws_config.heartbeat_us = GN_MS(30);
    upgrade(&a);
    assert_true(gn_http_peer_expect(&a.peer, "\x89"));
    expect_closed(&a);
    assert_int_equal(a.code, GN_WS_CODE_ABNORMAL);
    finish(&a);
}

/* A laptop that was closed, a process that was stopped: afterwards every client has been silent for long. */
static void a_loop_that_was_held_up_does_not_blame_the_client(void **state)
{
    static struct app a;
    (void)state;
    begin(&a);
    a.ws_config.heartbeat_us = GN_MS(30);
    upgrade(&a);
    for (int i = 0; i < 3; i++) {
        uv_sleep(100);
        assert_true(gn_http_peer_expect(&a.peer, "\x89"));
        gn_http_peer_forget(&a.peer);
        say_frame(&a, 0x8a, "", 0);
        uv_sleep(100); /* the answer waits in the socket */
        (void)uv_run(&a.loop, UV_RUN_NOWAIT);
        assert_int_equal(a.closed, 0);
    }
    say_frame(&a, 0x81, "hello", 5);
    assert_true(gn_http_peer_expect(&a.peer, "\x81\x05hello"));
    finish(&a);
}

static void a_server_that_drains_says_goodbye(void **state)
{
    static struct app a;
    (void)state;
    begin(&a);
    upgrade(&a);
    gn_uv_http_server_drain(a.server, GN_SECONDS(60), on_drained, &a.drained);
    assert_true(gn_http_peer_expect(&a.peer, "\x88\x1d\x03\xe9the server is shutting down"));
    say_frame(&a, 0x88, "\x03\xe9", 2);
    expect_closed(&a);
    assert_int_equal(a.code, GN_WS_CODE_GOING_AWAY);
    finish(&a);
}

static void a_close_without_an_answer_ends_in_time(void **state)
{
    static struct app a;
    (void)state;
    begin(&a);
    a.ws_config.close_timeout_us = GN_MS(30);
    upgrade(&a);
    gn_uv_ws_close(a.ws, GN_WS_CODE_GOING_AWAY, "restart");
    gn_uv_ws_close(a.ws, GN_WS_CODE_NORMAL, "again");
    assert_int_equal(gn_uv_ws_send(a.ws, true, gn_slice_str("x"), true, true), GN_E_CLOSED);
    assert_true(gn_http_peer_expect(&a.peer, "\x88\x09\x03\xe9restart"));
    expect_closed(&a);
    assert_int_equal(a.closed, 1);
    finish(&a);
}

static void the_end_of_a_pause_does_not_shorten_a_close(void **state)
{
    static const char both[] = "\x81\x83\0\0\0\0one\x81\x83\0\0\0\0two";
    static struct app a;
    (void)state;
    begin(&a);
    a.echo = false;
    a.pauses = true;
    upgrade(&a);
    assert_true(gn_http_peer_send(&a.peer, both, sizeof both - 1));
    assert_true(gn_http_peer_run(&a.loop, is_not_zero, &a.messages));
    assert_int_equal(a.messages, 1); /* the other one waits */
    gn_uv_ws_close(a.ws, GN_WS_CODE_NORMAL, "");
    gn_uv_ws_pause(a.ws, false);
    a.pauses = false;
    uv_sleep(5); /* the timer of the pause, and what it might start */
    gn_http_peer_settle(&a.loop);
    uv_sleep(5);
    gn_http_peer_settle(&a.loop);
    assert_int_equal(a.messages, 2);
    assert_int_equal(a.closed, 0); /* the client has its time */
    say_frame(&a, 0x88, "\x03\xe8", 2);
    expect_closed(&a);
    assert_int_equal(a.code, 1000);
    finish(&a);
}

static void a_close_after_a_resume_still_reads_the_answer(void **state)
{
    static const char both[] = "\x81\x81\0\0\0\0x\x81\x81\0\0\0\0y";
    static struct app a;
    (void)state;
    begin(&a);
    a.ws_config.close_timeout_us = GN_SECONDS(60);
    a.echo = false;
    a.pauses = true;
    upgrade(&a);
    assert_true(gn_http_peer_send(&a.peer, both, sizeof both - 1));
    assert_true(gn_http_peer_run(&a.loop, is_not_zero, &a.messages));
    a.pauses = false;
    gn_uv_ws_pause(a.ws, false);
    gn_uv_ws_close(a.ws, GN_WS_CODE_NORMAL, "");
    say_frame(&a, 0x88, "\x03\xe8", 2);
    expect_closed(&a);
    assert_int_equal(a.code, 1000);
    finish(&a);
}

static void resume_delivery(uv_prepare_t *handle)
{
    struct app *a = handle->data;
    if (a->ws)
        gn_uv_ws_pause(a->ws, false);
}

/* The application pauses after each message, and resumes just before the loop reads its sockets. */
static void a_pause_after_each_message_slows_the_client_down(void **state)
{
    static uint8_t frames[65536];
    static struct app a;
    struct gn_failing_alloc memory;
    uv_prepare_t prepare = {.data = &a};
    size_t at = 0;
    (void)state;
    for (size_t i = 0; i < sizeof frames; i += 8)
        memcpy(frames + i, "\x82\x82\0\0\0\0ab", 8);
    begin(&a);
    gn_failing_alloc_init(&memory, 0);
    a.ws_config.alloc = &memory.alloc;
    a.echo = false;
    a.pauses = true;
    upgrade(&a);
    assert_int_equal(uv_prepare_init(&a.loop, &prepare), 0);
    assert_int_equal(uv_prepare_start(&prepare, resume_delivery), 0);
    for (unsigned round = 0; round < 200; round++) {
        const ssize_t n = send(a.peer.fd, frames + at, sizeof frames - at, MSG_DONTWAIT);
        at = (at + (n > 0 ? (size_t)n : 0)) % sizeof frames;
        (void)uv_run(&a.loop, UV_RUN_NOWAIT);
    }
    assert_in_range(a.messages, 100, 1000);
    assert_in_range(memory.bytes_peak, 0, 512 * 1024);
    uv_close((uv_handle_t *)&prepare, NULL);
    a.pauses = false;
    gn_uv_ws_pause(a.ws, false);
    finish(&a);
}

static void every_failing_allocation_ends_the_connection_cleanly(void **state)
{
    (void)state;
    for (uint64_t n = 1;; n++) {
        static struct app a;
        struct gn_failing_alloc fa;
        begin(&a);
        gn_failing_alloc_init(&fa, n);
        a.ws_config.alloc = &fa.alloc;
        a.echo = false;
        start(&a);
        assert_true(gn_http_peer_say(&a.peer, UPGRADE "Sec-WebSocket-Extensions: permessage-deflate\r\n\r\n"));
        assert_true(gn_http_peer_expect(&a.peer, "\r\n\r\n"));
        say_frame(&a, 0x81, "hello", 5);
        say_frame(&a, 0xc1, "\xf2\x48\xcd\xc9\xc9\x07\x00", 7);
        gn_http_peer_settle(&a.loop);
        finish(&a);
        assert_int_equal(a.closed + a.refused, 1);
        assert_int_equal(fa.live, 0);
        if (!fa.failed)
            break;
    }
}

static void a_ping_behind_a_long_message_is_timed_from_its_delivery(void **state)
{
    static uint8_t message[8 << 20], piece[65536];
    static struct app a;
    const int buffer = sizeof piece;
    bool has_ping = false;
    (void)state;
    begin(&a);
    a.ws_config.heartbeat_us = GN_MS(400);
    upgrade(&a);
    assert_int_equal(setsockopt(a.peer.fd, SOL_SOCKET, SO_RCVBUF, &buffer, sizeof buffer), 0);
    assert_int_equal(gn_uv_ws_send(a.ws, false, gn_slice_of(message, sizeof message), true, true), GN_OK);
    while (!has_ping) { /* The slow client needs more than three heartbeats for the message. */
        const ssize_t n = recv(a.peer.fd, piece, sizeof piece, MSG_DONTWAIT);
        has_ping = n > 0 && memchr(piece, 0x89, (size_t)n);
        assert_int_equal(a.closed, 0);
        uv_sleep(12);
        (void)uv_run(&a.loop, UV_RUN_NOWAIT);
    }
    for (int i = 0; i < 70 && a.ws; i++) { /* The client is frozen, but its kernel acknowledges these messages. */
        (void)!gn_uv_ws_send(a.ws, true, gn_slice_str("news"), true, true);
        uv_sleep(10);
        (void)uv_run(&a.loop, UV_RUN_NOWAIT);
    }
    assert_int_equal(a.code, GN_WS_CODE_ABNORMAL);
    finish(&a);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(websocket_messages_come_back),
        cmocka_unit_test(a_hasty_client_is_understood),
        cmocka_unit_test(other_requests_are_refused_with_a_reason),
        cmocka_unit_test(a_page_of_another_site_is_refused_unless_it_is_listed),
        cmocka_unit_test(a_client_that_breaks_the_rules_is_told_and_cut_off),
        cmocka_unit_test(a_client_that_does_not_read_is_slowed_down),
        cmocka_unit_test(a_pause_holds_messages_back),
        cmocka_unit_test(a_pause_after_each_message_slows_the_client_down),
        cmocka_unit_test(a_close_after_a_resume_still_reads_the_answer),
        cmocka_unit_test(a_silent_client_is_pinged_then_cut_off),
        cmocka_unit_test(a_loop_that_was_held_up_does_not_blame_the_client),
        cmocka_unit_test(a_server_that_drains_says_goodbye),
        cmocka_unit_test(a_close_without_an_answer_ends_in_time),
        cmocka_unit_test(the_end_of_a_pause_does_not_shorten_a_close),
        cmocka_unit_test(every_failing_allocation_ends_the_connection_cleanly),
        cmocka_unit_test(a_ping_behind_a_long_message_is_timed_from_its_delivery),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
