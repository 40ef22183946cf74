/* tests/unit/transport/http/test_uv_http_client_h3.c - HTTP/3 of the client against our own server: when QUIC is tried,
 * and what happens when it does not get through. */
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "tests/support/client_rig.h"
#include "tests/support/gn_cmocka.h"
#include "transport/tls/tls_cred.h"
#include "transport/udp/os_sockaddr.h"
#include "transport/udp/os_udp.h"
#include <ghostnet/http_server.h>

static struct gn_client_rig rig;
static struct gn_tls_cert cert;

static struct {
    struct gn_uv_http_server *server;
    struct gn_addr addr;
    char alt_svc[64]; /* that the application adds; empty: none */
    bool misdirects;  /* what comes over QUIC */
    unsigned misdirected;
    uint64_t late_ms; /* before it answers to /late */
    uv_timer_t timer;
    struct gn_exchange *late;
    bool drained;
} site;

static void on_close(struct gn_exchange *x, bool complete)
{
    (void)x;
    (void)complete;
}

static void on_late(uv_timer_t *timer)
{
    uv_close((uv_handle_t *)timer, NULL);
    if (site.late)
        gn_exchange_respond(site.late, 200, (struct gn_http_headers){0}, gn_slice_str("at last"));
}

static void on_late_close(struct gn_exchange *x, bool complete)
{
    (void)x;
    (void)complete;
    site.late = NULL;
}

static void answer_late(struct gn_exchange *x)
{
    static const struct gn_exchange_handler handler = {.on_close = on_late_close};
    x->handler = &handler;
    site.late = x;
    assert_int_equal(uv_timer_init(&rig.loop, &site.timer), 0);
    assert_int_equal(uv_timer_start(&site.timer, on_late, site.late_ms, 0), 0);
}

static void on_body(struct gn_exchange *x, struct gn_slice body)
{
    if (site.misdirects && strcmp(x->request.version, "3") == 0) {
        site.misdirected++;
        gn_exchange_respond(x, 421, (struct gn_http_headers){0}, gn_slice_str("not here"));
        return;
    }
    const struct gn_http_header alt = gn_http_header_of("Alt-Svc", site.alt_svc);
    gn_exchange_respond(x, 200, (struct gn_http_headers){&alt, site.alt_svc[0] ? 1 : 0}, body);
}

static void on_data(struct gn_exchange *x, struct gn_slice data)
{
    (void)data;
    gn_exchange_pause(x, true);
}

static void on_end(struct gn_exchange *x)
{
    (void)x;
}

static void on_request(struct gn_exchange *x)
{
    static const struct gn_exchange_handler handler = {.on_body = on_body, .on_close = on_close};
    static const struct gn_exchange_handler waiting = {.on_data = on_data, .on_end = on_end, .on_close = on_close};
    if (gn_http_slice_is(x->request.path, "/wait")) {
        x->handler = &waiting;
        assert_int_equal(gn_exchange_stream(x, UINT64_MAX), GN_OK);
        return;
    }
    if (gn_http_slice_is(x->request.path, "/late")) {
        answer_late(x);
        return;
    }
    x->handler = &handler;
    assert_true(x->request.secure);
    assert_int_equal(gn_exchange_collect(x, 1U << 20), GN_OK);
}

static struct gn_uv_http_server *new_server(uv_loop_t *loop)
{
    static const char *const alpn[] = {"h2", "http/1.1"};
    struct gn_uv_http_server *s;
    struct gn_tls_cred *cred;
    const struct gn_tls_cred_config tls = {
        .alloc = gn_alloc_default(), .server = true, .certs = &cert, .certs_len = 1, .alpn = alpn, .alpn_len = 2};
    const struct gn_uv_http_server_config config = {
        .alloc = gn_alloc_default(), .loop = loop, .on_request = on_request};
    assert_int_equal(gn_uv_http_server_new(&s, &config), GN_OK);
    assert_int_equal(gn_tls_cred_new(&cred, &tls), GN_OK);
    gn_uv_http_server_set_tls(s, cred);
    gn_tls_cred_free(cred);
    return s;
}

/* idle: of the client's connections; 0: as usual */
static void begin_with_idle(bool quic, gn_time_us idle)
{
    static const char *const names[] = {"localhost"};
    const struct gn_addr any = {.family = GN_ADDR_V4, .ip = {127, 0, 0, 1}};
    assert_int_equal(gn_tls_cert_make(&cert, gn_alloc_default(), names, 1, gn_os_clock_wall(), 30), GN_OK);
    const struct gn_http_client_config config = {
        .trust = cert.chain, .connect_timeout_us = quic ? 0 : GN_SECONDS(3), .idle_timeout_us = idle};
    gn_client_rig_begin(&rig, &config);
    memset(&site, 0, sizeof site);
    site.server = new_server(&rig.loop);
    struct gn_addr udp;
    assert_int_equal(gn_uv_http_server_listen_tls(site.server, &site.addr, &any), GN_OK);
    if (quic)
        assert_int_equal(gn_uv_http_server_listen_quic(site.server, &udp, &site.addr), GN_OK);
}

static void begin(bool quic)
{
    begin_with_idle(quic, 0);
}

static void on_drained(void *data)
{
    (void)data;
    site.drained = true;
}

static bool is_drained(void *data)
{
    (void)data;
    return site.drained;
}

static void finish(void)
{
    gn_uv_http_server_drain(site.server, 0, on_drained, NULL);
    assert_true(gn_http_peer_run(&rig.loop, is_drained, NULL));
    gn_uv_http_server_free(site.server);
    gn_client_rig_finish(&rig);
    gn_tls_cert_fini(&cert);
}

static enum gn_err transfer(struct gn_client_got *got, enum gn_http_version version, size_t body)
{
    static const uint8_t bytes[200000] = {'b'};
    char url[64];
    (void)snprintf(url, sizeof url, "https://localhost:%u/", site.addr.port);
    const struct gn_http_request q = {.url = url, .version = version, .body = gn_slice_of(bytes, body)};
    assert_int_equal(gn_client_rig_ask(&rig, got, &q), GN_OK);
    return gn_client_rig_wait(&rig, got);
}

static void http3_can_be_asked_for(void **state)
{
    struct gn_client_got got = {0};
    (void)state;
    begin(true);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(transfer(&got, GN_HTTP_3, 200000), GN_OK);
        assert_int_equal(got.status, 200);
        assert_int_equal(got.body_len, 200000);
        assert_int_equal(got.version, GN_HTTP_3);
    }
    struct gn_http_client_counters counters = {0};
    gn_http_client_counters(&counters, rig.client);
    assert_int_equal(counters.connects, 1);
    finish();
}

static bool all_wait(void *data)
{
    (void)data;
    return gn_uv_http_server_counters(site.server)->bytes_in > 20 * 250000;
}

static void uploads_that_wait_do_not_stop_the_others(void **state)
{
    struct gn_client_got waiting[20] = {{0}}, got = {0};
    char url[64];
    (void)state;
    begin(true);
    assert_int_equal(transfer(&got, GN_HTTP_3, 1), GN_OK);
    (void)snprintf(url, sizeof url, "https://localhost:%u/wait", site.addr.port);
    for (size_t i = 0; i < GN_ARRAY_LEN(waiting); i++) {
        waiting[i].to_send = 10000000;
        const struct gn_http_request q = {.url = url, .version = GN_HTTP_3};
        assert_int_equal(gn_client_rig_ask(&rig, &waiting[i], &q), GN_OK);
    }
    assert_true(gn_http_peer_run(&rig.loop, all_wait, NULL));
    assert_int_equal(transfer(&got, GN_HTTP_3, 1000), GN_OK);
    assert_int_equal(got.body_len, 1000);
    struct gn_http_client_counters counters = {0};
    gn_http_client_counters(&counters, rig.client);
    assert_int_equal(counters.connects, 1);
    finish();
}

static void a_server_that_announces_http3_is_asked_over_quic_from_then_on(void **state)
{
    struct gn_client_got got = {0};
    (void)state;
    begin(true);
    assert_int_equal(transfer(&got, GN_HTTP_ANY, 0), GN_OK);
    assert_int_equal(got.version, GN_HTTP_2);
    for (unsigned i = 0; i < 200 && got.version != GN_HTTP_3; i++)
        assert_int_equal(transfer(&got, GN_HTTP_ANY, 10), GN_OK);
    assert_int_equal(got.version, GN_HTTP_3);
    assert_int_equal(transfer(&got, GN_HTTP_1, 10), GN_OK); /* a request that wants another one gets it */
    assert_int_equal(got.version, GN_HTTP_1);
    finish();
}

/* RFC 9110 section 15.5.20, RFC 7838 section 6: the server itself is asked, also with what must not be repeated. */
static void an_alternative_that_does_not_answer_for_the_server_is_dropped(void **state)
{
    struct gn_client_got got = {0};
    (void)state;
    begin(true);
    site.misdirects = true;
    unsigned more = 20;
    for (unsigned i = 0; i < 200 && more > 0; i++) {
        assert_int_equal(transfer(&got, GN_HTTP_ANY, 10), GN_OK);
        assert_int_equal(got.status, 200);
        more -= site.misdirected > 0;
    }
    assert_int_equal(site.misdirected, 1);
    assert_int_equal(transfer(&got, GN_HTTP_3, 10), GN_OK); /* a request for HTTP/3 alone gets it */
    assert_int_equal(got.status, 421);
    finish();
}

/* RFC 9114 section 5.1. Both sides end connections that are silent for long. */
static void a_connection_lives_while_an_answer_is_awaited(void **state)
{
    struct gn_client_got got = {0};
    struct gn_http_client_counters counters = {0};
    char url[64];
    (void)state;
    begin_with_idle(true, GN_SECONDS(1));
    site.late_ms = 2000;
    (void)snprintf(url, sizeof url, "https://localhost:%u/late", site.addr.port);
    const struct gn_http_request q = {.url = url, .version = GN_HTTP_3, .method = "POST"};
    assert_int_equal(gn_client_rig_ask(&rig, &got, &q), GN_OK);
    assert_int_equal(gn_client_rig_wait(&rig, &got), GN_OK);
    assert_string_equal(got.body, "at last");
    gn_http_client_counters(&counters, rig.client);
    assert_int_equal(counters.connects, 1);
    finish();
}

/* A server in a process of its own, which can be killed. Fills addr, if its port is 0. */
static pid_t start_server_process(struct gn_addr *addr)
{
    int ready[2];
    assert_int_equal(pipe(ready), 0);
    const pid_t pid = fork();
    assert_true(pid >= 0);
    if (pid == 0) {
        uv_loop_t loop;
        struct gn_addr bound;
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        if (uv_loop_init(&loop) == 0 && !gn_uv_http_server_listen_quic(new_server(&loop), &bound, addr) &&
            write(ready[1], &bound, sizeof bound) == sizeof bound)
            (void)uv_run(&loop, UV_RUN_DEFAULT);
        _exit(1);
    }
    (void)close(ready[1]);
    assert_int_equal(read(ready[0], addr, sizeof *addr), sizeof *addr);
    (void)close(ready[0]);
    return pid;
}

static void kill_server_process(pid_t pid)
{
    assert_int_equal(kill(pid, SIGKILL), 0);
    assert_int_equal(waitpid(pid, NULL, 0), pid);
}

/* RFC 9000 section 10.3: it does not know the old connection, and says so. */
static void a_server_that_was_killed_and_started_again_answers_at_once(void **state)
{
    struct gn_client_got got = {0};
    char url[64];
    (void)state;
    begin(false);
    site.addr.port = 0;
    pid_t server = start_server_process(&site.addr);
    assert_int_equal(transfer(&got, GN_HTTP_3, 10), GN_OK);
    kill_server_process(server);
    server = start_server_process(&site.addr);
    (void)snprintf(url, sizeof url, "https://localhost:%u/", site.addr.port);
    const struct gn_http_request q = {.url = url, .version = GN_HTTP_3, .timeout_us = GN_SECONDS(10)};
    assert_int_equal(gn_client_rig_ask(&rig, &got, &q), GN_OK);
    assert_int_equal(gn_client_rig_wait(&rig, &got), GN_OK);
    assert_int_equal(got.status, 200);
    kill_server_process(server);
    finish();
}

/* Between a client and a server; sees the ids that the server wants its packets to have. */
static struct {
    uv_udp_t client_side, server_side;
    struct sockaddr_storage client, server;
    char bytes[65536];
    char id[8];
} relay;

static void on_relay_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    (void)handle;
    (void)suggested;
    *buf = uv_buf_init(relay.bytes, sizeof relay.bytes);
}

static void on_relay_packet(uv_udp_t *from, ssize_t n, const uv_buf_t *buf, const struct sockaddr *addr, unsigned flags)
{
    const bool out = from == &relay.client_side;
    uv_buf_t packet = uv_buf_init(buf->base, n > 0 ? (unsigned)n : 0);
    (void)flags;
    if (n <= 0 || !addr)
        return;
    if (out)
        memcpy(&relay.client, addr, sizeof(struct sockaddr_in));
    if (out && !(buf->base[0] & 0x80)) /* a short head: the id follows */
        memcpy(relay.id, buf->base + 1, sizeof relay.id);
    (void)uv_udp_try_send(out ? &relay.server_side : &relay.client_side, &packet, 1,
                          (const struct sockaddr *)(out ? &relay.server : &relay.client));
}

static uint16_t open_relay_socket(uv_udp_t *s)
{
    struct sockaddr_in at;
    int len = sizeof at;
    assert_int_equal(uv_ip4_addr("127.0.0.1", 0, &at), 0);
    assert_int_equal(uv_udp_init(&rig.loop, s), 0);
    assert_int_equal(uv_udp_bind(s, (const struct sockaddr *)&at, 0), 0);
    assert_int_equal(uv_udp_getsockname(s, (struct sockaddr *)&at, &len), 0);
    assert_int_equal(uv_udp_recv_start(s, on_relay_alloc, on_relay_packet), 0);
    return ntohs(at.sin_port);
}

/* Does a packet for the id that the relay saw last make this port send a stateless reset? */
static bool is_reset_by(const struct gn_addr *port)
{
    struct sockaddr_storage to;
    char packet[60] = {0x40}, answer[100];
    socklen_t len = gn_os_sockaddr_set(&to, port);
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    memcpy(packet + 1, relay.id, sizeof relay.id);
    assert_int_equal(sendto(fd, packet, sizeof packet, 0, (const struct sockaddr *)&to, len), sizeof packet);
    gn_http_peer_settle(&rig.loop);
    ssize_t n = recv(fd, answer, sizeof answer, MSG_DONTWAIT);
    (void)close(fd);
    return n > 0;
}

static void stop_server(void)
{
    site.drained = false;
    gn_uv_http_server_drain(site.server, 0, on_drained, NULL);
    assert_true(gn_http_peer_run(&rig.loop, is_drained, NULL));
    gn_uv_http_server_free(site.server);
    site.drained = false;
}

/* RFC 9000 section 21.11: else a packet sent there would make it give out a token that is good here. */
static void only_the_port_that_gave_an_id_resets_its_connection(void **state)
{
    struct gn_client_got got = {0};
    const struct gn_addr any = {.family = GN_ADDR_V4, .ip = {127, 0, 0, 1}};
    struct gn_addr first, again, other;
    (void)state;
    begin(true);
    first = site.addr;
    (void)gn_os_sockaddr_set(&relay.server, &first);
    (void)open_relay_socket(&relay.server_side);
    site.addr.port = open_relay_socket(&relay.client_side);
    assert_int_equal(transfer(&got, GN_HTTP_3, 10), GN_OK);
    stop_server();
    site.server = new_server(&rig.loop);
    assert_int_equal(gn_uv_http_server_listen_quic(site.server, &again, &first), GN_OK);
    assert_int_equal(gn_uv_http_server_listen_quic(site.server, &other, &any), GN_OK);
    assert_true(is_reset_by(&again));
    assert_false(is_reset_by(&other));
    uv_close((uv_handle_t *)&relay.client_side, NULL);
    uv_close((uv_handle_t *)&relay.server_side, NULL);
    finish();
}

static void where_quic_does_not_get_through_tcp_answers_and_that_is_remembered(void **state)
{
    struct gn_client_got got = {0};
    struct gn_os_udp silent;
    const struct gn_os_udp_options options = {0};
    const struct gn_addr any = {.family = GN_ADDR_V4, .ip = {127, 0, 0, 1}};
    struct gn_http_client_counters before = {0}, after = {0};
    (void)state;
    begin(false);
    assert_int_equal(gn_os_udp_open(&silent, &any, &options), GN_OK);
    (void)snprintf(site.alt_svc, sizeof site.alt_svc, "h3=\":%u\"; ma=60", silent.bound.port);
    assert_int_equal(transfer(&got, GN_HTTP_ANY, 0), GN_OK);
    const uint64_t began = uv_hrtime();
    for (unsigned i = 0; i < 1000000 && (uv_hrtime() - began) / 1000000 < 4000; i++) {
        assert_int_equal(transfer(&got, GN_HTTP_ANY, 10), GN_OK); /* never waits for the silent port */
        assert_int_equal(got.version, GN_HTTP_2);
    }
    gn_http_client_counters(&before, rig.client);
    assert_int_equal(transfer(&got, GN_HTTP_ANY, 10), GN_OK);
    gn_http_client_counters(&after, rig.client);
    assert_int_equal(after.links, 1); /* it has given up, and does not try again */
    assert_int_equal(before.connects, after.connects);
    gn_os_udp_close(&silent);
    finish();
}

static void a_server_without_http3_is_an_error_for_a_request_that_wants_nothing_else(void **state)
{
    struct gn_client_got got = {0};
    (void)state;
    begin(false);
    enum gn_err err = transfer(&got, GN_HTTP_3, 0);
    assert_true(err == GN_E_UNREACHABLE || err == GN_E_TIMEOUT);
    finish();
}

static void a_server_whose_port_is_taken_can_be_drained(void **state)
{
    struct gn_addr udp;
    (void)state;
    begin(true);
    struct gn_uv_http_server *second = new_server(&rig.loop);
    assert_int_equal(gn_uv_http_server_listen_quic(second, &udp, &site.addr), GN_E_IN_USE);
    gn_uv_http_server_drain(second, 0, on_drained, NULL);
    assert_true(gn_http_peer_run(&rig.loop, is_drained, NULL));
    gn_uv_http_server_free(second);
    site.drained = false;
    finish();
}

/* Connects the server's UDP socket to itself, so that the socket no longer receives the client's packets. */
static void block_udp(uv_handle_t *handle, void *data)
{
    struct sockaddr_in own = {0};
    socklen_t len = sizeof own;
    uv_os_fd_t fd;
    (void)data;
    if (handle->type != UV_TCP && uv_fileno(handle, &fd) == 0 && getsockname(fd, (struct sockaddr *)&own, &len) == 0 &&
        ntohs(own.sin_port) == site.addr.port)
        assert_int_equal(connect(fd, (struct sockaddr *)&own, len), 0);
}

static void a_get_returns_to_tcp_when_udp_becomes_blocked(void **state)
{
    struct gn_client_got got = {0};
    char url[64];
    (void)state;
    begin(true);
    for (unsigned i = 0; i < 200 && got.version != GN_HTTP_3; i++)
        assert_int_equal(transfer(&got, GN_HTTP_ANY, 0), GN_OK);
    assert_int_equal(got.version, GN_HTTP_3);
    uv_walk(&rig.loop, block_udp, NULL);
    (void)snprintf(url, sizeof url, "https://localhost:%u/", site.addr.port);
    assert_int_equal(gn_client_rig_ask(&rig, &got, &(struct gn_http_request){.url = url, .timeout_us = GN_SECONDS(20)}),
                     GN_OK);
    while (!got.done)
        (void)uv_run(&rig.loop, UV_RUN_ONCE);
    assert_int_equal(got.err, GN_OK);
    assert_int_equal(got.version, GN_HTTP_2);
    finish();
}

static void a_post_after_a_pause_reaches_a_server_that_has_crashed_and_restarted(void **state)
{
    struct gn_client_got got = {0};
    (void)state;
    begin(false);
    site.addr.port = 0;
    pid_t server = start_server_process(&site.addr);
    assert_int_equal(transfer(&got, GN_HTTP_3, 10), GN_OK);
    kill_server_process(server);
    server = start_server_process(&site.addr);
    uv_sleep(2100);
    assert_int_equal(transfer(&got, GN_HTTP_3, 10), GN_OK);
    kill_server_process(server);
    finish();
}

static void free_server(void *server)
{
    gn_uv_http_server_free(server);
}

static void a_blocking_client_starts_no_handshake_in_the_background(void **state)
{
    const struct gn_addr any = {.family = GN_ADDR_V4, .ip = {127, 0, 0, 1}};
    struct gn_http_client *client;
    struct gn_http_client_counters counters;
    struct gn_http_response response;
    struct gn_addr tcp, udp;
    char url[64];
    (void)state;
    begin(false);
    assert_int_equal(gn_http_blocking_new(&client, &(struct gn_http_client_config){.trust = cert.chain}), GN_OK);
    struct gn_uv_http_server *server = new_server(gn_http_client_config(client)->loop);
    assert_int_equal(gn_uv_http_server_listen_tls(server, &tcp, &any), GN_OK);
    assert_int_equal(gn_uv_http_server_listen_quic(server, &udp, &tcp), GN_OK);
    (void)snprintf(url, sizeof url, "https://localhost:%u/", tcp.port);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(gn_http_fetch(&response, client, &(struct gn_http_request){.url = url}), GN_OK);
        gn_http_response_fini(&response);
    }
    gn_http_client_counters(&counters, client);
    assert_int_equal(counters.links, 1);
    gn_uv_http_server_drain(server, 0, free_server, server);
    gn_http_blocking_free(client);
    finish();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(http3_can_be_asked_for),
        cmocka_unit_test(uploads_that_wait_do_not_stop_the_others),
        cmocka_unit_test(a_server_that_announces_http3_is_asked_over_quic_from_then_on),
        cmocka_unit_test(an_alternative_that_does_not_answer_for_the_server_is_dropped),
        cmocka_unit_test(a_connection_lives_while_an_answer_is_awaited),
        cmocka_unit_test(a_server_that_was_killed_and_started_again_answers_at_once),
        cmocka_unit_test(only_the_port_that_gave_an_id_resets_its_connection),
        cmocka_unit_test(where_quic_does_not_get_through_tcp_answers_and_that_is_remembered),
        cmocka_unit_test(a_server_without_http3_is_an_error_for_a_request_that_wants_nothing_else),
        cmocka_unit_test(a_server_whose_port_is_taken_can_be_drained),
        cmocka_unit_test(a_get_returns_to_tcp_when_udp_becomes_blocked),
        cmocka_unit_test(a_post_after_a_pause_reaches_a_server_that_has_crashed_and_restarted),
        cmocka_unit_test(a_blocking_client_starts_no_handshake_in_the_background),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
