/* tests/unit/transport/test_upnp.c - UPnP's URLs, responses and results, and an exchange in a busy process. */
#include <arpa/inet.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/select.h>
#include <unistd.h>

#include "tests/support/gn_cmocka.h"
#include "transport/nat/portmap/os_upnp.h"

#define SERVICE(url) \
    "<service><serviceType>urn:schemas-upnp-org:service:WANIPConnection:1</serviceType>" \
    "<controlURL>" url "</controlURL></service>"

static const struct gn_upnp_url location = {.server = {.family = GN_ADDR_V4, .ip = {192, 168, 1, 1}, .port = 5000},
                                            .path = "/upnp/root.xml"};

static void only_urls_of_the_gateway_are_accepted(void **state)
{
    static const char *const refused[] = {"http://127.0.0.1:5000/",       "http://192.168.1.10/",
                                          "http://192.168.1.1.example/",  "http://192.168.1.1@127.0.0.1/",
                                          "https://192.168.1.1/",         "http://192.168.1.1:70536/",
                                          "http://192.168.1.1/a\r\nb: c", ""};
    struct gn_upnp_url url;
    (void)state;
    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++)
        assert_false(gn_upnp_read_url(&url, gn_slice_str(refused[i]), &location.server));
    assert_true(gn_upnp_read_url(&url, gn_slice_str(" http://192.168.1.1:49152//a?b=c\r"), &location.server));
    assert_int_equal(url.server.port, 49152);
    assert_string_equal(url.path, "//a?b=c");
    assert_true(gn_upnp_read_url(&url, gn_slice_str("http://192.168.1.1"), &location.server));
    assert_int_equal(url.server.port, 80);
    assert_string_equal(url.path, "/");
}

static void a_control_url_is_resolved_against_the_root_of_the_base(void **state)
{
    static const char text[] = "<root><URLBase>http://192.168.1.1:81/x/</URLBase>" SERVICE("http://127.0.0.1/admin")
        SERVICE("control") "</root>";
    struct gn_upnp_service services[GN_UPNP_SERVICES_MAX];
    (void)state;
    assert_int_equal(gn_upnp_read_description(services, gn_slice_str(text), &location), 1);
    assert_int_equal(services[0].control.server.port, 81);
    assert_string_equal(services[0].control.path, "/control");
}

static void only_status_200_without_an_error_code_is_a_success(void **state)
{
    static const struct {
        uint32_t status;
        const char *body;
        enum gn_err err;
        uint32_t code;
    } cases[] = {
        {200, "<r><v> 7 </v></r>", GN_OK, 0},
        {200, "<r><v>7</v><errorCode>0</errorCode></r>", GN_OK, 0},
        {200, "<r><v>7</v><errorCode>718</errorCode></r>", GN_E_REFUSED, 718},
        {200, "<errorCode>busy</errorCode>", GN_E_REFUSED, 0},
        {500, "<errorCode>725</errorCode>", GN_E_REFUSED, 725},
        {403, "<v>7</v>", GN_E_REFUSED, 0},
        {302, "", GN_E_REFUSED, 0},
        {200, "", GN_E_UNREACHABLE, 0},
        {0, "<v>7</v>", GN_E_UNREACHABLE, 0},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct gn_upnp_result result = gn_upnp_read_result(cases[i].status, gn_slice_str(cases[i].body), "v");
        assert_int_equal(result.err, cases[i].err);
        assert_int_equal(result.code, cases[i].code);
        assert_string_equal(result.value, cases[i].err ? "" : "7");
    }
}

/* Each response is fed byte by byte, and must be complete exactly at its last byte. */
static void a_response_ends_without_the_end_of_its_connection(void **state)
{
    static const char *const cases[][2] = {
        {"HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nabc", "abc"},
        {"HTTP/1.1 100 Continue\nContent-Length: 1\n\nHTTP/1.0 200\n\n<root></root>", "<root></root>"},
        {"HTTP/1.1 200 OK\nContent-Length: 99\n\n<s:Envelope></s:Envelope>", "<s:Envelope></s:Envelope>"},
        {"HTTP/1.1 200 OK\nContent-Length: 0\n\n<Envelope></Envelope>", "<Envelope></Envelope>"},
        {"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2;x\r\nab\r\nA\n0123456789\n0\r\n", "ab0123456789"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct gn_upnp_response *r = calloc(1, sizeof *r);
        assert_non_null(r);
        for (const char *at = cases[i][0]; *at; at++)
            assert_int_equal(gn_upnp_response_feed(r, gn_slice_of(at, 1)), at[1] != '\0');
        assert_int_equal(r->status, 200);
        assert_string_equal((const char *)gn_upnp_response_end(r).data, cases[i][1]);
        free(r);
    }
}

static void a_response_has_at_most_128_kib(void **state)
{
    static const char *const heads[] = {"HTTP/1.1 200 OK\n\n", "HTTP/1.1 200 OK\nField: "};
    static const uint8_t filler[128 * 1024];
    (void)state;
    for (size_t i = 0; i < sizeof heads / sizeof *heads; i++) {
        struct gn_upnp_response *r = calloc(1, sizeof *r);
        assert_non_null(r);
        assert_true(gn_upnp_response_feed(r, gn_slice_str(heads[i])));
        assert_true(gn_upnp_response_feed(r, gn_slice_of(filler, sizeof filler - strlen(heads[i]))));
        assert_false(gn_upnp_response_feed(r, gn_slice_of(filler, 1)));
        assert_int_equal(r->part, GN_UPNP_TOO_LONG);
        free(r);
    }
}

static void *serve_description(void *listener)
{
    static const char response[] = "HTTP/1.1 200 OK\r\n\r\n<root>" SERVICE("/control") "</root>";
    char request[1024];
    const int client = accept(*(const int *)listener, NULL, NULL);
    if (recv(client, request, sizeof request, 0) > 0)
        (void)send(client, response, sizeof response - 1U, MSG_NOSIGNAL);
    (void)close(client);
    return NULL;
}

static void an_exchange_works_with_more_than_1024_open_descriptors(void **state)
{
    struct sockaddr_in addr = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct gn_upnp_service services[GN_UPNP_SERVICES_MAX];
    socklen_t len = sizeof addr;
    struct rlimit limit;
    pthread_t router;

    (void)state;
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
    limit.rlim_cur = (rlim_t)2 * FD_SETSIZE;
    if (setrlimit(RLIMIT_NOFILE, &limit) != 0)
        skip();
    for (int last = 0; last >= 0 && last < FD_SETSIZE;)
        last = dup(STDERR_FILENO);
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(bind(listener, (struct sockaddr *)&addr, len), 0);
    assert_int_equal(listen(listener, 1), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&addr, &len), 0);
    assert_int_equal(pthread_create(&router, NULL, serve_description, &listener), 0);
    const struct gn_upnp_url url = {
        .server = {.family = GN_ADDR_V4, .ip = {127, 0, 0, 1}, .port = ntohs(addr.sin_port)}, .path = "/"};
    assert_int_equal(gn_os_upnp_describe(services, &url), 1);
    assert_string_equal(services[0].control.path, "/control");
    assert_int_equal(pthread_join(router, NULL), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_urls_of_the_gateway_are_accepted),
        cmocka_unit_test(a_control_url_is_resolved_against_the_root_of_the_base),
        cmocka_unit_test(only_status_200_without_an_error_code_is_a_success),
        cmocka_unit_test(a_response_ends_without_the_end_of_its_connection),
        cmocka_unit_test(a_response_has_at_most_128_kib),
        cmocka_unit_test(an_exchange_works_with_more_than_1024_open_descriptors),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
