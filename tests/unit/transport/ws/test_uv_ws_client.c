/* tests/unit/transport/ws/test_uv_ws_client.c - a client's WebSocket against our server, and against answers that are
 * none. */
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "tests/support/client_rig.h"
#include "tests/support/gn_cmocka.h"
#include "tests/support/http_app.h"
#include <ghostnet/websocket.h>

static struct {
    struct gn_client_rig rig;
    struct gn_http_app app;
    struct gn_uv_ws *ws;
    size_t sent, wanted; /* bytes of a flood */
    size_t got, messages;
    char last[64];
    bool closed, failed, served;
    unsigned code, status;
    enum gn_err err;
} t;

/* ---- the server: an echo ---- */

static void echo(struct gn_uv_ws *ws, const struct gn_ws_event *m)
{
    assert_int_equal(gn_uv_ws_send(ws, m->text, m->data, m->first, m->last), GN_OK);
    if (m->data.len == 3 && memcmp(m->data.data, "bye", 3) == 0)
        gn_uv_ws_close(ws, 4001, "as you wish");
}

static void on_server_close(struct gn_uv_ws *ws, unsigned code, struct gn_slice reason)
{
    (void)ws;
    (void)code;
    (void)reason;
}

static void on_close_exchange(struct gn_exchange *x, bool complete)
{
    (void)x;
    (void)complete;
}

static void on_request(struct gn_exchange *x)
{
    static const char *const protocols[] = {"echo", NULL};
    static const struct gn_exchange_handler refuse = {.on_close = on_close_exchange};
    static const struct gn_uv_ws_handler handler = {.on_message = echo, .on_close = on_server_close};
    const struct gn_uv_ws_config config = {
        .alloc = gn_alloc_default(), .loop = &t.rig.loop, .terms = {.protocols = protocols, .deflate = {.on = true}}};
    struct gn_uv_ws *ws;
    x->handler = &refuse;
    if (gn_http_slice_is(x->request.path, "/none"))
        gn_exchange_respond(x, 404, gn_http_app_no_headers, gn_slice_str("no"));
    else
        assert_int_equal(gn_uv_ws_accept(&ws, x, &config, &handler, NULL), GN_OK);
}

/* ---- the client ---- */

static void flood(struct gn_uv_ws *ws)
{
    static const uint8_t piece[5000] = {1, 2, 3};
    while (t.sent < t.wanted && gn_uv_ws_send(ws, false, gn_slice_of(piece, sizeof piece), true, true) == GN_OK)
        t.sent += sizeof piece;
}

static void on_open(struct gn_uv_ws *ws)
{
    t.ws = ws;
    flood(ws);
}

static void on_message(struct gn_uv_ws *ws, const struct gn_ws_event *m)
{
    (void)ws;
    t.got += m->data.len;
    t.messages++;
    (void)snprintf(t.last, sizeof t.last, "%.*s", (int)(m->data.len < 60 ? m->data.len : 60),
                   (const char *)m->data.data);
}

static void on_close(struct gn_uv_ws *ws, unsigned code, struct gn_slice reason)
{
    (void)ws;
    t.ws = NULL;
    t.closed = true;
    t.code = code;
    (void)snprintf(t.last, sizeof t.last, "%.*s", (int)reason.len, (const char *)reason.data);
}

static void on_fail(void *app, enum gn_err err, unsigned status, const char *why)
{
    assert_ptr_equal(app, &t);
    assert_non_null(why);
    assert_false(t.failed);
    t.failed = true;
    t.err = err;
    t.status = status;
}

static void connect_to(const char *path, bool deflate)
{
    static const struct gn_uv_ws_handler handler = {.on_message = on_message, .on_room = flood, .on_close = on_close};
    static const char *const protocols[] = {"other", "echo", NULL};
    char url[128];
    const struct gn_uv_ws_client_config config = {.url = url,
                                                  .ws = {.terms = {.protocols = protocols, .deflate = {.on = deflate}}},
                                                  .handler = &handler,
                                                  .on_open = on_open,
                                                  .on_fail = on_fail,
                                                  .app = &t};
    (void)snprintf(url, sizeof url, "ws://127.0.0.1:%u%s", t.rig.addr.port, path);
    assert_int_equal(gn_uv_ws_client_open(NULL, t.rig.client, &config), GN_OK);
}

static void begin(void)
{
    const struct gn_addr any = {.family = GN_ADDR_V4, .ip = {127, 0, 0, 1}};
    memset(&t, 0, sizeof t);
    gn_client_rig_begin(&t.rig, NULL);
    gn_http_app_begin(&t.app);
    t.app.config.loop = &t.rig.loop;
    t.app.config.on_request = on_request;
    assert_int_equal(gn_uv_http_server_new(&t.app.server, &t.app.config), GN_OK);
    assert_int_equal(gn_uv_http_server_listen_tcp(t.app.server, &t.rig.addr, &any), GN_OK);
}

static void on_drained(void *data)
{
    bool *served = data;
    *served = false;
}

static bool is_false(void *data)
{
    const bool *b = data;
    return !*b;
}

static bool is_true(void *data)
{
    const bool *b = data;
    return *b;
}

static void finish(void)
{
    t.served = true;
    gn_uv_http_server_drain(t.app.server, 0, on_drained, &t.served);
    assert_true(gn_http_peer_run(&t.rig.loop, is_false, &t.served));
    gn_uv_http_server_free(t.app.server);
    t.app.server = NULL;
    gn_client_rig_finish(&t.rig);
    gn_http_app_finish(&t.app);
}

static bool is_open(void *data)
{
    (void)data;
    return t.ws != NULL;
}

static bool has_all(void *data)
{
    (void)data;
    return t.got >= t.wanted && t.messages > 0;
}

static void messages_come_back_and_the_server_may_close(void **state)
{
    (void)state;
    for (int deflate = 0; deflate < 2; deflate++) {
        begin();
        connect_to("/", deflate);
        assert_true(gn_http_peer_run(&t.rig.loop, is_open, NULL));
        assert_true(gn_slice_eq(gn_uv_ws_protocol(t.ws), gn_slice_str("echo")));
        assert_int_equal(gn_uv_ws_send(t.ws, true, gn_slice_str("hello"), true, true), GN_OK);
        assert_true(gn_http_peer_run(&t.rig.loop, has_all, NULL));
        assert_string_equal(t.last, "hello");
        assert_int_equal(gn_uv_ws_send(t.ws, true, gn_slice_str("bye"), true, true), GN_OK);
        assert_true(gn_http_peer_run(&t.rig.loop, is_true, &t.closed));
        assert_int_equal(t.code, 4001);
        assert_string_equal(t.last, "as you wish");
        assert_false(t.failed);
        finish();
    }
}

static void a_flood_is_slowed_down_and_comes_back_whole(void **state)
{
    (void)state;
    begin();
    t.wanted = 5000000;
    connect_to("/", false);
    assert_true(gn_http_peer_run(&t.rig.loop, has_all, NULL));
    assert_int_equal(t.got, 5000000);
    gn_uv_ws_close(t.ws, GN_WS_CODE_NORMAL, "done");
    assert_true(gn_http_peer_run(&t.rig.loop, is_true, &t.closed));
    assert_int_equal(t.code, GN_WS_CODE_NORMAL);
    finish();
}

static void what_is_no_websocket_fails(void **state)
{
    (void)state;
    begin();
    connect_to("/none", false);
    assert_true(gn_http_peer_run(&t.rig.loop, is_true, &t.failed));
    assert_int_equal(t.err, GN_E_REFUSED);
    assert_int_equal(t.status, 404);
    finish();
}

static void a_wrong_handshake_fails(void **state)
{
    struct gn_addr real;
    (void)state;
    begin();
    real = t.rig.addr;
    int fd = gn_client_rig_listen(&t.rig.addr, AF_INET, 4), ours = t.rig.listener;
    t.rig.listener = fd;
    connect_to("/", false);
    struct gn_http_peer *server = gn_client_rig_accept(&t.rig);
    assert_true(gn_http_peer_expect(server, "\r\n\r\n"));
    assert_non_null(strstr(server->got, "Connection: Upgrade\r\n"));
    assert_non_null(strstr(server->got, "Sec-WebSocket-Protocol: other, echo\r\n"));
    assert_true(gn_http_peer_say(server, "HTTP/1.1 101 Switching\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                                         "Sec-WebSocket-Accept: AAAAAAAAAAAAAAAAAAAAAAAAAAA=\r\n\r\n"));
    assert_true(gn_http_peer_run(&t.rig.loop, is_true, &t.failed));
    assert_int_equal(t.err, GN_E_MALFORMED);
    assert_true(gn_http_peer_expect_eof(server));
    t.rig.listener = ours;
    t.rig.addr = real;
    gn_http_peer_close(&(struct gn_http_peer){.fd = fd});
    finish();
}

static void a_lost_connection_is_told(void **state)
{
    (void)state;
    begin();
    connect_to("/", false);
    assert_true(gn_http_peer_run(&t.rig.loop, is_open, NULL));
    t.served = true;
    finish(); /* the server first: it cuts what is open */
    assert_true(t.closed);
    assert_true(t.code == GN_WS_CODE_ABNORMAL || t.code == GN_WS_CODE_GOING_AWAY);
}

static void open_websockets_do_not_count_towards_the_limits_on_connections(void **state)
{
    (void)state;
    begin();
    for (int i = 0; i < 260; i++) {
        t.ws = NULL;
        connect_to("/", false);
        assert_true(gn_http_peer_run(&t.rig.loop, is_open, NULL));
    }
    finish();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(messages_come_back_and_the_server_may_close),
        cmocka_unit_test(a_flood_is_slowed_down_and_comes_back_whole),
        cmocka_unit_test(what_is_no_websocket_fails),
        cmocka_unit_test(a_wrong_handshake_fails),
        cmocka_unit_test(a_lost_connection_is_told),
        cmocka_unit_test(open_websockets_do_not_count_towards_the_limits_on_connections),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
