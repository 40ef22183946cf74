/* tests/unit/transport/http/test_uv_http_client_pool.c - connections of the client: kept, replaced, raced, given up. */
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "tests/support/client_rig.h"
#include "tests/support/gn_cmocka.h"
#include "transport/http/client/uv_http_state.h"
#include "transport/http/uv_http_socket.h"

#define EMPTY "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"

static struct gn_client_rig rig; /* begun and finished around each test */

static int setup(void **state)
{
    (void)state;
    gn_client_rig_begin(&rig, NULL);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    gn_client_rig_finish(&rig);
    return 0;
}

static struct gn_http_peer *warm_up(void)
{
    struct gn_client_got got = {0};
    gn_client_rig_get(&rig, &got, "/warm");
    struct gn_http_peer *server = gn_client_rig_accept(&rig);
    assert_true(gn_http_peer_expect(server, "\r\n\r\n"));
    assert_true(gn_http_peer_say(server, EMPTY));
    assert_int_equal(gn_client_rig_wait(&rig, &got), GN_OK);
    gn_http_peer_forget(server);
    return server;
}

/* The loop has not seen the end yet; the client asks the system, so that even a POST is safe. */
static void a_kept_connection_that_is_dead_is_not_used(void **state)
{
    struct gn_client_got got = {0};
    (void)state;
    gn_http_peer_close(warm_up());
    assert_int_equal(gn_client_rig_ask(&rig, &got, &(struct gn_http_request){.url = "/", .method = "POST"}), GN_OK);
    assert_true(gn_http_peer_say(gn_client_rig_accept(&rig), EMPTY));
    assert_int_equal(gn_client_rig_wait(&rig, &got), GN_OK);
}

/* It closes while the request is on its way. */
static void a_request_on_a_kept_connection_that_closes_is_repeated_when_safe(void **state)
{
    static const struct {
        const char *method;
        bool repeated;
    } rows[] = {{"GET", true}, {"POST", false}};
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++) {
        struct gn_client_got got = {0};
        struct gn_http_peer *server = warm_up();
        assert_int_equal(gn_client_rig_ask(&rig, &got, &(struct gn_http_request){.url = "/", .method = rows[i].method}),
                         GN_OK);
        assert_true(gn_http_peer_expect(server, "\r\n\r\n"));
        gn_http_peer_close(server);
        if (rows[i].repeated)
            assert_true(gn_http_peer_say(gn_client_rig_accept(&rig), EMPTY));
        assert_int_equal(gn_client_rig_wait(&rig, &got), rows[i].repeated ? GN_OK : GN_E_CLOSED);
        gn_http_peer_close(&rig.peers[rig.peers_len - 1]);
    }
}

/* The client keeps the beginning of what the application has written; the application hears nothing of it. */
static void a_short_streamed_body_is_sent_again(void **state)
{
    static const struct {
        size_t len;
        uint64_t length;
        bool repeated;
    } rows[] = {{20000, 0, true}, {20000, 20000, true}, {70000, 0, false}};
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++) {
        struct gn_client_got got = {.to_send = rows[i].len};
        const struct gn_http_request put = {.url = "/", .method = "PUT", .length = rows[i].length};
        struct gn_http_peer *server = warm_up();
        assert_int_equal(gn_client_rig_ask(&rig, &got, &put), GN_OK);
        assert_true(gn_http_peer_expect_total(server, rows[i].len));
        gn_http_peer_close(server);
        if (rows[i].repeated) {
            server = gn_client_rig_accept(&rig);
            assert_true(gn_http_peer_expect(server, "PUT / "));
            assert_true(gn_http_peer_expect_total(server, rows[i].len));
            assert_true(gn_http_peer_say(server, EMPTY));
        }
        assert_int_equal(gn_client_rig_wait(&rig, &got), rows[i].repeated ? GN_OK : GN_E_CLOSED);
        assert_int_equal(got.sent, rows[i].len);
        gn_http_peer_close(&rig.peers[rig.peers_len - 1]);
    }
}

static bool is_asked(const struct gn_http_peer *server)
{
    char byte;
    return recv(server->fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) > 0;
}

static void cancel_the_other(struct gn_http_transfer *a, struct gn_slice data)
{
    const struct gn_client_got *other = a->app;
    (void)data;
    gn_http_transfer_cancel(other->transfer, GN_E_CANCELLED);
}

static void ignore_end(struct gn_http_transfer *a, enum gn_err err)
{
    (void)a;
    assert_int_equal(err, GN_OK);
}

/* The connection for which it waits is free in the same moment. */
static void a_request_that_is_cancelled_while_it_waits_is_not_sent(void **state)
{
    struct gn_client_rig r;
    struct gn_client_got got = {0};
    char at[GN_ADDR_TEXT_MAX], url[100];
    const struct gn_http_client_config config = {.links_per_origin = 1};
    (void)state;
    gn_client_rig_begin(&r, &config);
    gn_addr_print(at, &r.addr);
    (void)snprintf(url, sizeof url, "http://%s/", at);
    const struct gn_http_request first = {.url = url, .on_data = cancel_the_other, .on_done = ignore_end, .app = &got};
    assert_int_equal(gn_http_client_request(NULL, r.client, &first), GN_OK);
    gn_client_rig_get(&r, &got, "/never");
    struct gn_http_peer *server = gn_client_rig_accept(&r);
    assert_true(gn_http_peer_expect(server, "\r\n\r\n"));
    assert_true(gn_http_peer_say(server, "HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\nx"));
    assert_int_equal(gn_client_rig_wait(&r, &got), GN_E_CANCELLED);
    gn_http_peer_settle(&r.loop);
    assert_false(is_asked(server));
    gn_client_rig_finish(&r);
}

/* All of them may be as dead as the one that has just closed: the next try goes to a new one, and costs none. */
static void a_get_is_not_lost_to_several_kept_connections_that_close(void **state)
{
    struct gn_client_got got[3] = {{0}};
    struct gn_http_peer *asked = NULL;
    (void)state;
    for (size_t i = 0; i < 3; i++)
        gn_client_rig_get(&rig, &got[i], "/warm");
    for (size_t i = 0; i < 3; i++) {
        struct gn_http_peer *server = gn_client_rig_accept(&rig);
        assert_true(gn_http_peer_expect(server, "\r\n\r\n"));
        assert_true(gn_http_peer_say(server, EMPTY));
    }
    for (size_t i = 0; i < 3; i++)
        assert_int_equal(gn_client_rig_wait(&rig, &got[i]), GN_OK);
    const struct gn_http_request once = {.url = "/", .tries_max = 1};
    assert_int_equal(gn_client_rig_ask(&rig, &got[0], &once), GN_OK);
    gn_http_peer_settle(&rig.loop);
    for (size_t i = 0; i < 3; i++)
        asked = is_asked(&rig.peers[i]) ? &rig.peers[i] : asked;
    assert_non_null(asked);
    gn_http_peer_close(asked);
    struct gn_http_peer *server = gn_client_rig_accept(&rig);
    assert_true(gn_http_peer_expect(server, "GET / "));
    assert_true(gn_http_peer_say(server, EMPTY));
    assert_int_equal(gn_client_rig_wait(&rig, &got[0]), GN_OK);
}

/* As if nothing had come on them for long. */
static void let_connections_age(const struct gn_client_rig *r)
{
    GN_LIST_FOR (at, &r->client->origins) {
        const struct gn_http_origin *o = GN_CONTAINER_OF(at, struct gn_http_origin, node);
        GN_LIST_FOR (node, &o->links)
            GN_CONTAINER_OF(node, struct gn_http_link, node)->heard_at = 0;
    }
}

/* A POST does not risk it, and there may be no second one. */
static void a_connection_that_was_silent_for_long_makes_room_for_a_new_one(void **state)
{
    struct gn_client_rig r;
    struct gn_client_got got = {0};
    const struct gn_http_client_config config = {.links_per_origin = 1};
    (void)state;
    gn_client_rig_begin(&r, &config);
    gn_client_rig_get(&r, &got, "/");
    assert_true(gn_http_peer_say(gn_client_rig_accept(&r), EMPTY));
    assert_int_equal(gn_client_rig_wait(&r, &got), GN_OK);
    let_connections_age(&r);
    assert_int_equal(gn_client_rig_ask(&r, &got, &(struct gn_http_request){.url = "/", .method = "POST"}), GN_OK);
    assert_true(gn_http_peer_say(gn_client_rig_accept(&r), EMPTY));
    assert_int_equal(gn_client_rig_wait(&r, &got), GN_OK);
    gn_client_rig_finish(&r);
}

/* The same while nobody listens any more: it ends, and does not wait for the old one's end. */
static void a_request_that_needs_a_new_connection_fails_when_there_is_none(void **state)
{
    struct gn_client_got got = {0};
    const struct gn_http_request post = {.url = "/", .method = "POST", .tries_max = 1};
    (void)state;
    (void)warm_up();
    let_connections_age(&rig);
    (void)close(rig.listener);
    rig.listener = -1;
    assert_int_equal(gn_client_rig_ask(&rig, &got, &post), GN_OK);
    assert_int_equal(gn_client_rig_wait(&rig, &got), GN_E_UNREACHABLE);
}

/* The connection that is in use says nothing, so that only time can bring the next try. */
static void a_request_that_waits_gets_a_connection_when_the_server_is_back(void **state)
{
    struct gn_client_got slow = {0}, got = {0};
    struct gn_http_client_counters counters;
    struct gn_addr bound;
    (void)state;
    gn_client_rig_get(&rig, &slow, "/slow");
    struct gn_http_peer *silent = gn_client_rig_accept(&rig);
    assert_true(gn_http_peer_expect(silent, "\r\n\r\n"));
    (void)close(rig.listener);
    gn_client_rig_get(&rig, &got, "/");
    gn_http_peer_settle(&rig.loop);
    gn_http_client_counters(&counters, rig.client);
    assert_int_equal(counters.failures, 1);
    assert_int_equal(counters.waiting, 1);
    assert_int_equal(gn_uv_http_socket_tcp(&rig.listener, &bound, &rig.addr, false), GN_OK);
    assert_true(gn_http_peer_say(gn_client_rig_accept(&rig), EMPTY));
    assert_int_equal(gn_client_rig_wait(&rig, &got), GN_OK);
    assert_false(slow.done);
    assert_true(gn_http_peer_say(silent, EMPTY));
    assert_int_equal(gn_client_rig_wait(&rig, &slow), GN_OK);
}

struct refusing_server {
    const struct gn_client_rig *rig;
    const struct gn_client_got *got;
    unsigned connections;
};

/* Takes each connection, says in HTTP/2 that it takes no request, and closes it. */
static bool refuse_connection(void *data)
{
    static const uint8_t settings[9] = {[3] = 4}, goaway[17] = {[2] = 8, [3] = 7};
    struct refusing_server *s = data;
    uint8_t sink[4096];
    int fd = accept(s->rig->listener, NULL, NULL);
    if (fd >= 0) {
        assert_int_equal(send(fd, settings, sizeof settings, MSG_NOSIGNAL), sizeof settings);
        assert_int_equal(send(fd, goaway, sizeof goaway, MSG_NOSIGNAL), sizeof goaway);
        (void)shutdown(fd, SHUT_WR);
        while (recv(fd, sink, sizeof sink, MSG_DONTWAIT) > 0)
            continue;
        (void)close(fd);
        s->connections++;
    }
    return s->got->done;
}

static void a_server_that_takes_no_request_is_asked_less_and_less_often(void **state)
{
    struct gn_client_got got = {0};
    struct refusing_server server = {.rig = &rig, .got = &got};
    const struct gn_http_request q = {.url = "/", .version = GN_HTTP_2, .timeout_us = GN_MS(400)};
    (void)state;
    assert_int_equal(gn_client_rig_ask(&rig, &got, &q), GN_OK);
    assert_true(gn_http_peer_run(&rig.loop, refuse_connection, &server));
    assert_int_not_equal(got.err, GN_OK);
    assert_in_range(server.connections, 2, 9); /* the second at once: a server that ends loses no request */
}

static void requests_at_once_get_connections_up_to_the_limit(void **state)
{
    struct gn_client_rig r;
    struct gn_client_got got[5] = {{0}};
    const struct gn_http_client_config config = {.links_per_origin = 2};
    (void)state;
    gn_client_rig_begin(&r, &config);
    for (size_t i = 0; i < 5; i++)
        gn_client_rig_get(&r, &got[i], "/");
    (void)gn_client_rig_accept(&r);
    (void)gn_client_rig_accept(&r);
    assert_true(gn_client_rig_nobody(&r));
    struct gn_http_client_counters counters;
    gn_http_client_counters(&counters, r.client);
    assert_int_equal(counters.waiting, 3);
    assert_int_equal(counters.links, 2);
    for (size_t i = 0; i < 5; i++) {
        struct gn_http_peer *server = &r.peers[i % 2];
        assert_true(gn_http_peer_expect(server, "\r\n\r\n"));
        gn_http_peer_forget(server);
        assert_true(gn_http_peer_say(server, EMPTY));
        assert_int_equal(gn_client_rig_wait(&r, &got[i]), GN_OK);
    }
    assert_true(gn_client_rig_nobody(&r));
    gn_client_rig_finish(&r);
}

static void answer_next(struct gn_client_rig *r, int listener, struct gn_client_got *got)
{
    int before = r->listener;
    r->listener = listener;
    struct gn_http_peer *server = gn_client_rig_accept(r);
    r->listener = before;
    assert_true(gn_http_peer_expect(server, "\r\n\r\n"));
    assert_true(gn_http_peer_say(server, EMPTY));
    assert_int_equal(gn_client_rig_wait(r, got), GN_OK);
}

/* One connection in all, two servers: a request that waits gets the place when it is idle, whether it was so before or
 * later. */
static void servers_take_turns_when_there_are_as_many_connections_as_may_be(void **state)
{
    struct gn_client_rig r;
    struct gn_client_got here = {0}, there = {0};
    struct gn_addr addr;
    char at[GN_ADDR_TEXT_MAX], url[100];
    const struct gn_http_client_config config = {.links_max = 1};
    (void)state;
    gn_client_rig_begin(&r, &config);
    int other = gn_client_rig_listen(&addr, AF_INET, 8);
    gn_addr_print(at, &addr);
    (void)snprintf(url, sizeof url, "http://%s/", at);
    gn_client_rig_get(&r, &here, "/");
    gn_client_rig_get(&r, &there, url);
    answer_next(&r, r.listener, &here);
    answer_next(&r, other, &there);
    gn_client_rig_get(&r, &here, "/"); /* the connection to the other one is idle by now */
    answer_next(&r, r.listener, &here);
    (void)close(other);
    gn_client_rig_finish(&r);
}

static void the_queue_has_a_limit(void **state)
{
    struct gn_client_rig r;
    struct gn_client_got got[3] = {{0}};
    const struct gn_http_client_config config = {.asks_max = 2};
    (void)state;
    gn_client_rig_begin(&r, &config);
    gn_client_rig_get(&r, &got[0], "/");
    gn_client_rig_get(&r, &got[1], "/");
    assert_int_equal(gn_client_rig_ask(&r, &got[2], &(struct gn_http_request){.url = "/"}), GN_E_FULL);
    gn_client_rig_finish(&r);
}

static void on_busy(uv_idle_t *handle)
{
    (void)handle;
}

static void an_idle_connection_is_closed_after_a_while(void **state)
{
    struct gn_client_rig r;
    struct gn_client_got got = {0};
    const struct gn_http_client_config config = {.idle_timeout_us = GN_MS(20)};
    (void)state;
    gn_client_rig_begin(&r, &config);
    gn_client_rig_get(&r, &got, "/");
    struct gn_http_peer *server = gn_client_rig_accept(&r);
    assert_true(gn_http_peer_say(server, EMPTY));
    assert_int_equal(gn_client_rig_wait(&r, &got), GN_OK);
    uv_idle_t busy; /* the program has something else to do, or its loop would end */
    assert_int_equal(uv_idle_init(&r.loop, &busy), 0);
    assert_int_equal(uv_idle_start(&busy, on_busy), 0);
    assert_true(gn_http_peer_expect_eof(server));
    uv_close((uv_handle_t *)&busy, NULL);
    gn_client_rig_finish(&r);
}

/* Without requests the loop may end, whatever connections are kept. */
static void kept_connections_do_not_keep_the_loop_running(void **state)
{
    (void)state;
    (void)warm_up();
    assert_int_equal(uv_run(&rig.loop, UV_RUN_DEFAULT), 0);
}

static void an_absent_server_is_unreachable_and_soon_left_alone(void **state)
{
    struct gn_client_got got = {0};
    (void)state;
    (void)close(rig.listener);
    rig.listener = -1;
    const struct gn_http_request once = {.url = "/", .tries_max = 1};
    for (int i = 0; i < 5; i++) {
        assert_int_equal(gn_client_rig_ask(&rig, &got, &once), GN_OK);
        assert_int_equal(gn_client_rig_wait(&rig, &got), GN_E_UNREACHABLE);
        assert_true(strstr(got.why, "cannot connect to") && strstr(got.why, ": connection refused"));
    }
    assert_int_equal(gn_client_rig_ask(&rig, &got, &once), GN_OK);
    assert_int_equal(gn_client_rig_wait(&rig, &got), GN_E_UNREACHABLE);
    assert_non_null(strstr(got.why, "suspended"));
    assert_non_null(strstr(got.why, "connection refused"));
}

static void a_silent_http2_connection_gives_up_its_place_and_finishes_its_requests(void **state)
{
    static const char response[] = "\0\0\0\4\0\0\0\0\0\0\0\1\1\5\0\0\0\1\x88"; /* SETTINGS, and 200 on stream 1. */
    const struct gn_http_request slow = {.url = "/", .version = GN_HTTP_2, .timeout_us = GN_SECONDS(60)};
    const struct gn_http_request poll = {.url = "/", .version = GN_HTTP_2, .timeout_us = GN_MS(500)};
    struct gn_client_got first = {0}, got = {0};
    struct gn_http_client_counters counters = {0};
    (void)state;
    gn_client_rig_finish(&rig);
    gn_client_rig_begin(
        &rig, &(struct gn_http_client_config){.links_per_origin = 1, .links_max = 1, .failures_max = UINT32_MAX});
    assert_int_equal(gn_client_rig_ask(&rig, &first, &slow), GN_OK);
    struct gn_http_peer *silent = gn_client_rig_accept(&rig);
    for (int i = 0; i < 40 && counters.connects < 2; i++) {
        assert_int_equal(gn_client_rig_ask(&rig, &got, &poll), GN_OK);
        assert_int_equal(gn_client_rig_wait(&rig, &got), GN_E_TIMEOUT);
        gn_http_client_counters(&counters, rig.client);
    }
    assert_int_equal(counters.connects, 2);
    assert_int_equal(write(silent->fd, response, sizeof response - 1), sizeof response - 1);
    assert_int_equal(gn_client_rig_wait(&rig, &first), GN_OK);
    assert_int_equal(first.status, 200);
}

static void a_request_that_expires_in_the_queue_is_unseen_and_suspends_no_server(void **state)
{
    const struct gn_http_request hurried = {.url = "/", .timeout_us = GN_MS(300)};
    struct gn_client_got first = {0}, got = {0};
    (void)state;
    gn_client_rig_finish(&rig);
    gn_client_rig_begin(&rig, &(struct gn_http_client_config){.links_per_origin = 1, .failures_max = 1});
    gn_client_rig_get(&rig, &first, "/");
    struct gn_http_peer *server = gn_client_rig_accept(&rig);
    assert_true(gn_http_peer_expect(server, "\r\n\r\n"));
    for (int i = 0; i < 2; i++) {
        assert_int_equal(gn_client_rig_ask(&rig, &got, &hurried), GN_OK);
        assert_int_equal(gn_client_rig_wait(&rig, &got), GN_E_TIMEOUT);
        assert_true(got.unseen);
        assert_non_null(strstr(got.why, "a free connection"));
    }
    assert_true(gn_http_peer_say(server, "HTTP/1.1 204 No Content\r\n\r\n"));
    assert_int_equal(gn_client_rig_wait(&rig, &first), GN_OK);
}

static void a_busy_server_is_asked_again_when_it_says_so(void **state)
{
    struct gn_client_got got = {0};
    (void)state;
    gn_client_rig_get(&rig, &got, "/");
    struct gn_http_peer *server = gn_client_rig_accept(&rig);
    assert_true(gn_http_peer_expect(server, "\r\n\r\n"));
    gn_http_peer_forget(server);
    uint64_t before = uv_hrtime();
    assert_true(gn_http_peer_say(server, "HTTP/1.1 503 Busy\r\nRetry-After: 1\r\nContent-Length: 4\r\n\r\nbusy"));
    assert_true(gn_http_peer_expect(server, "GET / "));
    assert_true(uv_hrtime() - before >= 990000000);
    assert_true(gn_http_peer_say(server, "HTTP/1.1 503 Busy\r\nRetry-After: 3600\r\nContent-Length: 4\r\n\r\nbusy"));
    assert_int_equal(gn_client_rig_wait(&rig, &got), GN_OK); /* that is not waited for: the answer is handed out */
    assert_int_equal(got.status, 503);
    assert_string_equal(got.body, "busy");
}

static void fill_backlog(int fds[8], const struct gn_addr *addr)
{
    struct sockaddr_storage sys;
    gn_uv_http_socket_to_sys(&sys, addr);
    for (int i = 0; i < 8; i++) {
        fds[i] = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
        (void)connect(fds[i], (const struct sockaddr *)&sys, sizeof(struct sockaddr_in));
    }
}

static int listen_at(const struct gn_addr *addr, int backlog)
{
    struct sockaddr_storage sys;
    const int fd = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    gn_uv_http_socket_to_sys(&sys, addr);
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on), 0);
    assert_int_equal(bind(fd, (const struct sockaddr *)&sys, sizeof(struct sockaddr_in)), 0);
    assert_int_equal(listen(fd, backlog), 0);
    return fd;
}

/* Three addresses of one name: no server; silent; good. */
static void addresses_of_a_server_are_raced(void **state)
{
    struct gn_client_got got = {0};
    struct gn_addr silent, good = rig.addr;
    int fds[8];
    char url[64];
    (void)state;
    /* The same port on 127.0.0.2 takes no more connections: SYNs vanish. */
    silent = good;
    silent.ip[3] = 2;
    const int deaf = listen_at(&silent, 0);
    fill_backlog(fds, &silent);
    struct gn_addr nobody = good;
    nobody.ip[3] = 3;
    const struct gn_addr addrs[] = {nobody, silent, good};
    assert_int_equal(gn_http_client_resolve(rig.client, "three.test", addrs, 3), GN_OK);
    (void)snprintf(url, sizeof url, "http://three.test:%u/", good.port);
    const uint64_t before = uv_hrtime();
    gn_client_rig_get(&rig, &got, url);
    struct gn_http_peer *server = gn_client_rig_accept(&rig);
    assert_true(uv_hrtime() - before >= 240000000); /* section 5 of RFC 8305: 250 ms */
    assert_true(gn_http_peer_expect(server, "Host: three.test:"));
    assert_true(gn_http_peer_say(server, "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 0\r\n\r\n"));
    assert_int_equal(gn_client_rig_wait(&rig, &got), GN_OK);
    for (int i = 0; i < 8; i++)
        (void)close(fds[i]);
    (void)close(deaf);

    /* The other two addresses now accept connections and never respond, so the request succeeds only if the address
     * that worked is tried first. */
    const int others[] = {listen_at(&nobody, 8), listen_at(&silent, 8)};
    gn_client_rig_get(&rig, &got, url);
    assert_true(gn_http_peer_say(gn_client_rig_accept(&rig), EMPTY));
    assert_int_equal(gn_client_rig_wait(&rig, &got), GN_OK);
    (void)close(others[0]);
    (void)close(others[1]);
}

static void redirects_lead_on_and_have_a_limit(void **state)
{
    const struct gn_http_header secret = gn_http_header_of("Authorization", "Bearer s");
    struct gn_client_got got = {0};
    char url[64], move[256];
    (void)state;
    const struct gn_http_request post = {.url = "/a/b", .headers = {&secret, 1}, .body = gn_slice_str("x=1")};
    assert_int_equal(gn_client_rig_ask(&rig, &got, &post), GN_OK);
    struct gn_http_peer *server = gn_client_rig_accept(&rig);
    assert_true(gn_http_peer_expect(server, "x=1"));
    assert_true(gn_http_peer_say(server, "HTTP/1.1 303 See Other\r\nLocation: ../c?d\r\nContent-Length: 2\r\n\r\nno"));
    assert_true(gn_http_peer_expect(server, "GET /c?d HTTP/1.1\r\n")); /* on the same connection */
    assert_non_null(strstr(strstr(server->got, "GET"), "Authorization: Bearer s"));
    (void)snprintf(url, sizeof url, "http://localhost:%u/e", rig.addr.port);
    (void)snprintf(move, sizeof move, "HTTP/1.1 307 Moved\r\nLocation: %s\r\nContent-Length: 0\r\n\r\n", url);
    assert_true(gn_http_peer_say(server, move));
    server = gn_client_rig_accept(&rig);
    assert_true(gn_http_peer_expect(server, "\r\n\r\n"));
    assert_null(strstr(server->got, "Authorization"));
    assert_true(gn_http_peer_say(server, "HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nend"));
    assert_int_equal(gn_client_rig_wait(&rig, &got), GN_OK);
    assert_string_equal(got.body, "end");
    assert_string_equal(got.url, url);
    assert_int_equal(gn_client_rig_ask(&rig, &got, &(struct gn_http_request){.url = url, .redirects_max = 2}), GN_OK);
    for (int i = 0; i < 3; i++) {
        gn_http_peer_forget(server);
        assert_true(gn_http_peer_expect(server, "\r\n\r\n"));
        assert_true(gn_http_peer_say(server, "HTTP/1.1 302 Found\r\nLocation: /e\r\nContent-Length: 0\r\n\r\n"));
    }
    assert_int_equal(gn_client_rig_wait(&rig, &got), GN_E_LIMIT);
    assert_string_equal(got.why, "too many redirects");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
        TEST(a_kept_connection_that_is_dead_is_not_used),
        TEST(a_request_on_a_kept_connection_that_closes_is_repeated_when_safe),
        TEST(a_short_streamed_body_is_sent_again),
        cmocka_unit_test(a_request_that_is_cancelled_while_it_waits_is_not_sent),
        TEST(a_get_is_not_lost_to_several_kept_connections_that_close),
        cmocka_unit_test(a_connection_that_was_silent_for_long_makes_room_for_a_new_one),
        TEST(a_request_that_needs_a_new_connection_fails_when_there_is_none),
        TEST(a_request_that_waits_gets_a_connection_when_the_server_is_back),
        TEST(a_server_that_takes_no_request_is_asked_less_and_less_often),
        cmocka_unit_test(requests_at_once_get_connections_up_to_the_limit),
        cmocka_unit_test(servers_take_turns_when_there_are_as_many_connections_as_may_be),
        cmocka_unit_test(the_queue_has_a_limit),
        cmocka_unit_test(an_idle_connection_is_closed_after_a_while),
        TEST(kept_connections_do_not_keep_the_loop_running),
        TEST(an_absent_server_is_unreachable_and_soon_left_alone),
        TEST(a_silent_http2_connection_gives_up_its_place_and_finishes_its_requests),
        TEST(a_request_that_expires_in_the_queue_is_unseen_and_suspends_no_server),
        TEST(a_busy_server_is_asked_again_when_it_says_so),
        TEST(addresses_of_a_server_are_raced),
        TEST(redirects_lead_on_and_have_a_limit),
#undef TEST
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
