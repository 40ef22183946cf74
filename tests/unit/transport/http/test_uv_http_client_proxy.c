/* tests/unit/transport/http/test_uv_http_client_proxy.c - requests through a proxy that is written by hand. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "tests/support/client_rig.h"
#include "tests/support/gn_cmocka.h"
#include "transport/http/client/rules/proxy_rule.h"

static struct gn_client_rig rig;

/* The rig's listener is the proxy. */
static void begin(const char *no_proxy)
{
    char proxy[128], at[GN_ADDR_TEXT_MAX];
    struct gn_addr addr;
    int fd = gn_client_rig_listen(&addr, GN_ADDR_V4, 8);
    gn_addr_print(at, &addr);
    (void)snprintf(proxy, sizeof proxy, "http://Aladdin:open%%20sesame@%s/", at);
    const struct gn_http_client_config config = {.http_proxy = proxy, .https_proxy = proxy, .no_proxy = no_proxy};
    gn_client_rig_begin(&rig, &config);
    (void)close(rig.listener);
    rig.listener = fd;
    rig.addr = addr;
}

#define LOGIN "Proxy-Authorization: Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==\r\n"

static void http_is_handed_to_the_proxy_whole(void **state)
{
    struct gn_client_got got = {0};
    (void)state;
    begin(NULL);
    gn_client_rig_get(&rig, &got, "http://Nowhere.test/a?b=c#d"); /* the proxy looks up the name */
    struct gn_http_peer *proxy = gn_client_rig_accept(&rig);
    assert_true(gn_http_peer_expect(proxy, "\r\n\r\n"));
    assert_string_equal(proxy->got, "GET http://nowhere.test/a?b=c HTTP/1.1\r\nHost: nowhere.test\r\n" LOGIN "\r\n");
    assert_true(gn_http_peer_say(proxy, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nhi"));
    assert_int_equal(gn_client_rig_wait(&rig, &got), GN_OK);
    assert_string_equal(got.body, "hi");
    gn_client_rig_finish(&rig);
}

static void https_and_websockets_get_a_tunnel(void **state)
{
    static const struct gn_http_header fields[] = {{{(const uint8_t *)"Upgrade", 7}, {(const uint8_t *)"echo", 4}}};
    const struct gn_http_request ws = {.url = "ws://nowhere.test/live", .headers = {fields, 1}, .upgrade = true};
    struct gn_client_got got = {0}, safe = {0};
    (void)state;
    begin(NULL);
    assert_int_equal(gn_client_rig_ask(&rig, &got, &ws), GN_OK);
    struct gn_http_peer *proxy = gn_client_rig_accept(&rig);
    assert_true(gn_http_peer_expect(proxy, "\r\n\r\n"));
    assert_string_equal(proxy->got, "CONNECT nowhere.test:80 HTTP/1.1\r\nHost: nowhere.test:80\r\n" LOGIN "\r\n");
    gn_http_peer_forget(proxy);
    assert_true(gn_http_peer_say(proxy, "HTTP/1.1 200 Connection established\r\n"));
    assert_true(gn_http_peer_say(proxy, "Via: x\r\n\r\n"));
    assert_true(gn_http_peer_expect(proxy, "\r\n\r\n"));
    assert_non_null(strstr(proxy->got, "GET /live HTTP/1.1\r\n"));
    assert_null(strstr(proxy->got, "Proxy-Authorization")); /* that was for the proxy alone */
    assert_true(gn_http_peer_say(proxy, "HTTP/1.1 403 Forbidden\r\nContent-Length: 0\r\n\r\n"));
    assert_int_equal(gn_client_rig_wait(&rig, &got), GN_OK);
    assert_int_equal(got.status, 403);

    gn_client_rig_get(&rig, &safe, "https://[2001:db8::1]/");
    proxy = gn_client_rig_accept(&rig);
    assert_true(gn_http_peer_expect(proxy, "CONNECT [2001:db8::1]:443 HTTP/1.1\r\n"));
    assert_true(gn_http_peer_expect(proxy, "\r\n\r\n"));
    gn_http_peer_forget(proxy);
    assert_true(gn_http_peer_say(proxy, "HTTP/1.1 200 OK\r\n\r\n"));
    assert_true(gn_http_peer_expect(proxy, "\x16\x03")); /* a ClientHello */
    gn_http_peer_close(proxy);
    gn_http_transfer_cancel(safe.transfer, GN_E_CANCELLED);
    assert_int_equal(gn_client_rig_wait(&rig, &safe), GN_E_CANCELLED);
    gn_client_rig_finish(&rig);
}

static void a_proxy_that_refuses_is_told_apart_from_a_server(void **state)
{
    static const struct {
        const char *answer;
        enum gn_err err;
        const char *why;
    } rows[] = {
        {"HTTP/1.1 407 Proxy Authentication Required\r\nContent-Length: 0\r\n\r\n", GN_E_PERMISSION, "tunnel: 407"},
        {"HTTP/1.1 502 Bad Gateway\r\nContent-Length: 0\r\n\r\n", GN_E_UNREACHABLE, "tunnel: 502"},
        {"SSH-2.0-OpenSSH\r\n\r\n", GN_E_MALFORMED, "not valid HTTP"},
        {"HTTP/1.1 200 OK\r\n\r\nand more", GN_E_MALFORMED, "unexpected data"},
    };
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++) {
        const struct gn_http_request q = {.url = "https://nowhere.test/", .tries_max = 1};
        struct gn_client_got got = {0};
        begin(NULL);
        assert_int_equal(gn_client_rig_ask(&rig, &got, &q), GN_OK);
        struct gn_http_peer *proxy = gn_client_rig_accept(&rig);
        assert_true(gn_http_peer_expect(proxy, "\r\n\r\n"));
        assert_true(gn_http_peer_say(proxy, rows[i].answer));
        assert_int_equal(gn_client_rig_wait(&rig, &got), rows[i].err);
        if (!strstr(got.why, rows[i].why))
            fail_msg("%s", got.why);
        gn_client_rig_finish(&rig);
    }
}

static void an_excepted_server_is_asked_directly(void **state)
{
    static const struct {
        const char *except, *host;
        uint16_t port;
        bool yes;
    } rows[] = {
        {"example.org", "example.org", 80, true},
        {"example.org", "www.example.org", 80, true},
        {".example.org", "example.org", 80, true},
        {"EXAMPLE.org", "a.b.example.org", 80, true},
        {"example.org", "badexample.org", 80, false},
        {"example.org", "org", 80, false},
        {"a.test, b.test", "b.test", 80, true},
        {" a.test\tb.test ", "b.test", 80, true},
        {"a.test:8080", "a.test", 8080, true},
        {"a.test:8080", "a.test", 80, false},
        {"*", "anything", 1, true},
        {"10.0.0.0/8", "10.200.1.1", 80, true},
        {"10.0.0.0/9", "10.200.1.1", 80, false},
        {"10.0.0.0/33", "10.0.0.0", 80, false},
        {"127.0.0.1", "127.0.0.1", 80, true},
        {"0.0.0.1", "127.0.0.0.1", 80, true}, /* no address: a name below a name */
        {"::1", "[::1]", 80, true},
        {"2001:db8::/32", "[2001:db8:1::1]", 80, true},
        {"2001:db8::/32", "[2001:db9::1]", 80, false},
        {"", "a", 80, false},
        {".", "a", 80, false},
        {",", "a", 80, false},
    };
    struct gn_client_got got = {0};
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++)
        if (gn_proxy_rule_is_excepted(rows[i].except, gn_slice_str(rows[i].host), rows[i].port) != rows[i].yes)
            fail_msg("%s: %s", rows[i].except, rows[i].host);
    begin("127.0.0.0/8");
    gn_client_rig_get(&rig, &got, "/t");
    struct gn_http_peer *server = gn_client_rig_accept(&rig);
    assert_true(gn_http_peer_expect(server, "GET /t HTTP/1.1\r\n"));
    assert_true(gn_http_peer_say(server, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"));
    assert_int_equal(gn_client_rig_wait(&rig, &got), GN_OK);
    gn_client_rig_finish(&rig);
}

static void proxies_are_written_as_everywhere(void **state)
{
    static const char *const bad[] = {"proxy.test:0", "https://p", "socks5://p", "http://",
                                      "p:0x1",        "a b",       "%zz@p",      "@p"};
    struct gn_proxy_rule t;
    (void)state;
    assert_int_equal(gn_proxy_rule_parse(&t, "proxy.test:3128"), GN_OK);
    assert_string_equal(t.host, "proxy.test");
    assert_int_equal(t.port, 3128);
    assert_string_equal(t.login, "");
    assert_int_equal(gn_proxy_rule_parse(&t, "HTTP://[::1]"), GN_OK);
    assert_string_equal(t.host, "::1");
    assert_int_equal(t.port, 80);
    assert_int_equal(gn_proxy_rule_parse(&t, ""), GN_OK);
    assert_string_equal(t.host, "");
    for (size_t i = 0; i < GN_ARRAY_LEN(bad); i++)
        if (gn_proxy_rule_parse(&t, bad[i]) != GN_E_INVALID)
            fail_msg("%s", bad[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(http_is_handed_to_the_proxy_whole),
        cmocka_unit_test(https_and_websockets_get_a_tunnel),
        cmocka_unit_test(a_proxy_that_refuses_is_told_apart_from_a_server),
        cmocka_unit_test(an_excepted_server_is_asked_directly),
        cmocka_unit_test(proxies_are_written_as_everywhere),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
