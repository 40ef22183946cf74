/* tests/unit/transport/http/test_uv_http_client.c - requests of the client against a server that is written by hand. */
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "base/check.h"
#include "tests/support/client_rig.h"
#include "tests/support/failing_alloc.h"
#include "tests/support/gn_cmocka.h"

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

static void a_get_is_one_call(void **state)
{
    struct gn_client_got got = {0};
    (void)state;
    gn_client_rig_get(&rig, &got, "/t?x=1#part");
    struct gn_http_peer *server = gn_client_rig_accept(&rig);
    assert_true(gn_http_peer_expect(server, "\r\n\r\n"));
    char want[128], at[GN_ADDR_TEXT_MAX];
    gn_addr_print(at, &rig.addr);
    (void)snprintf(want, sizeof want, "GET /t?x=1 HTTP/1.1\r\nHost: %s\r\n\r\n", at);
    assert_string_equal(server->got, want);
    assert_true(gn_http_peer_say(server, "HTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.1 200 OK\r\nETag: \"e\"\r\n"
                                         "Content-Length: 3\r\n\r\none"));
    assert_int_equal(gn_client_rig_wait(&rig, &got), GN_OK);
    assert_int_equal(got.status, 200);
    assert_string_equal(got.body, "one");
    assert_string_equal(got.etag, "\"e\"");
    assert_int_equal(got.version, GN_HTTP_1);
}

static void requests_follow_each_other_on_one_connection(void **state)
{
    struct gn_client_got got = {0};
    const struct gn_http_header host = gn_http_header_of("Host", "other");
    const struct gn_http_request put = {
        .method = "PUT", .url = "/t", .headers = {&host, 1}, .body = gn_slice_str("value")};
    (void)state;
    gn_client_rig_get(&rig, &got, "/t");
    struct gn_http_peer *server = gn_client_rig_accept(&rig);
    assert_true(gn_http_peer_say(server, EMPTY));
    assert_int_equal(gn_client_rig_wait(&rig, &got), GN_OK);
    gn_http_peer_forget(server);
    assert_int_equal(gn_client_rig_ask(&rig, &got, &put), GN_OK);
    assert_true(gn_http_peer_expect(server, "PUT /t HTTP/1.1\r\nHost: other\r\nContent-Length: 5\r\n\r\nvalue"));
    assert_true(
        gn_http_peer_say(server, "HTTP/1.1 404 Not Found\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nno\r\n0\r\n\r\n"));
    assert_int_equal(gn_client_rig_wait(&rig, &got), GN_OK);
    assert_int_equal(got.status, 404);
    assert_string_equal(got.body, "no");
    assert_true(gn_client_rig_nobody(&rig));
}

static void broken_answers_are_errors(void **state)
{
    static const struct {
        const char *answer;
        enum gn_err err;
    } rows[] = {
        {"", GN_E_CLOSED},
        {"HTTP/1.1 200 OK\r\nContent-", GN_E_CLOSED},
        {"HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nabc", GN_E_CLOSED},
        {"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n", GN_E_CLOSED},
        {"SSH-2.0-OpenSSH\r\n\r\n", GN_E_MALFORMED},
        {"HTTP/1.1 200 OK\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\nab", GN_E_MALFORMED},
        {"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n", GN_E_MALFORMED},
        {"HTTP/1.1 101 Switching\r\nUpgrade: x\r\nConnection: upgrade\r\n\r\n", GN_E_MALFORMED},
        {"HTTP/1.1 200 OK\r\n\r\nuntil the end", GN_OK},
        {"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nabc", GN_OK}, /* one byte too many: not ours */
    };
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++) {
        struct gn_client_rig r;
        struct gn_client_got got = {0};
        const struct gn_http_request post = {.method = "POST", .url = "/t"}; /* is not repeated */
        gn_client_rig_begin(&r, NULL);
        assert_int_equal(gn_client_rig_ask(&r, &got, &post), GN_OK);
        struct gn_http_peer *server = gn_client_rig_accept(&r);
        assert_true(gn_http_peer_expect(server, "\r\n\r\n"));
        assert_true(gn_http_peer_say(server, rows[i].answer));
        gn_http_peer_close(server);
        assert_int_equal(gn_client_rig_wait(&r, &got), rows[i].err);
        gn_client_rig_finish(&r);
    }
}

static void what_cannot_be_sent_is_refused_at_once(void **state)
{
    static const char *const urls[] = {"http:/x",     "ftp://a/", "http://", "http://u:p@h/",
                                       "http://a b/", "ws://h/",  "x"};
    const struct gn_http_header bad = gn_http_header_of("X", "a\r\nEvil: 1"),
                                framing = gn_http_header_of("Content-Length", "1");
    struct gn_client_got got = {0};
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(urls); i++)
        assert_int_equal(gn_client_rig_ask(&rig, &got, &(struct gn_http_request){.url = urls[i]}), GN_E_INVALID);
    const struct gn_http_request rows[] = {
        {.url = "/", .headers = {&bad, 1}}, {.url = "/", .headers = {&framing, 1}}, {.url = "/", .method = "A B"}};
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++)
        assert_int_equal(gn_client_rig_ask(&rig, &got, &rows[i]), GN_E_INVALID);
    gn_http_peer_settle(&rig.loop);
    assert_false(got.done);
}

static void a_silent_server_times_out(void **state)
{
    struct gn_client_got got = {0};
    (void)state;
    assert_int_equal(gn_client_rig_ask(&rig, &got, &(struct gn_http_request){.url = "/", .timeout_us = GN_MS(30)}),
                     GN_OK);
    assert_true(gn_http_peer_say(gn_client_rig_accept(&rig), "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nabc"));
    assert_int_equal(gn_client_rig_wait(&rig, &got), GN_E_TIMEOUT);
    assert_string_equal(got.why, "timed out before the response was complete");
    assert_int_equal(gn_client_rig_ask(&rig, &got, &(struct gn_http_request){.url = "/", .idle_timeout_us = GN_MS(30)}),
                     GN_OK);
    (void)gn_client_rig_accept(&rig);
    assert_int_equal(gn_client_rig_wait(&rig, &got), GN_E_TIMEOUT);
    assert_string_equal(got.why, "timed out: no data was sent or received within the idle timeout");
}

static void a_cancelled_request_ends_from_the_loop(void **state)
{
    struct gn_client_got got = {0};
    (void)state;
    gn_client_rig_get(&rig, &got, "/");
    gn_http_transfer_cancel(got.transfer, GN_E_CANCELLED); /* before it has begun */
    assert_false(got.done);
    assert_int_equal(gn_client_rig_wait(&rig, &got), GN_E_CANCELLED);
    gn_client_rig_get(&rig, &got, "/");
    struct gn_http_peer *server = gn_client_rig_accept(&rig);
    assert_true(gn_http_peer_expect(server, "\r\n\r\n"));
    gn_http_transfer_cancel(got.transfer, GN_E_CANCELLED);
    assert_false(got.done);
    assert_int_equal(gn_client_rig_wait(&rig, &got), GN_E_CANCELLED);
    assert_true(gn_http_peer_expect_eof(server)); /* an answer may be on the way */
    gn_client_rig_get(&rig, &got, "/");
    assert_true(gn_http_peer_say(gn_client_rig_accept(&rig), EMPTY));
    assert_int_equal(gn_client_rig_wait(&rig, &got), GN_OK);
}

static void a_streamed_body_is_slowed_down_by_the_server(void **state)
{
    struct gn_client_got got = {.to_send = 40000000};
    (void)state;
    assert_int_equal(gn_client_rig_ask(&rig, &got, &(struct gn_http_request){.url = "/"}), GN_OK);
    struct gn_http_peer *server = gn_client_rig_accept(&rig);
    gn_http_peer_settle(&rig.loop);
    assert_true(got.sent > 0 && got.sent < 40000000); /* the queue, and the kernel's buffers */
    assert_true(gn_http_peer_expect(server, "Transfer-Encoding: chunked\r\n"));
    assert_true(gn_http_peer_expect_total(server, 40000000));
    gn_http_peer_settle(&rig.loop);
    assert_int_equal(got.sent, 40000000);
    assert_true(gn_http_peer_say(server, "HTTP/1.1 201 Created\r\nContent-Length: 0\r\n\r\n"));
    assert_int_equal(gn_client_rig_wait(&rig, &got), GN_OK);
    assert_int_equal(got.status, 201);
}

static void an_early_answer_ends_an_upload(void **state)
{
    struct gn_client_got got = {.to_send = 400000000};
    (void)state;
    assert_int_equal(gn_client_rig_ask(&rig, &got, &(struct gn_http_request){.url = "/"}), GN_OK);
    struct gn_http_peer *server = gn_client_rig_accept(&rig);
    gn_http_peer_settle(&rig.loop);
    assert_true(gn_http_peer_say(server, "HTTP/1.1 507 Insufficient Storage\r\nContent-Length: 4\r\n\r\nfull"));
    assert_int_equal(gn_client_rig_wait(&rig, &got), GN_OK);
    assert_int_equal(got.status, 507);
    assert_string_equal(got.body, "full");
    assert_true(gn_http_peer_expect_eof(server)); /* the rest of the body would follow */
}

/* The server would wait for the rest for ever. */
static void a_body_that_is_shorter_than_promised_is_an_error(void **state)
{
    struct gn_client_got got = {.to_send = 20000};
    (void)state;
    assert_int_equal(gn_client_rig_ask(&rig, &got, &(struct gn_http_request){.url = "/", .length = 30000}), GN_OK);
    struct gn_http_peer *server = gn_client_rig_accept(&rig);
    assert_int_equal(gn_client_rig_wait(&rig, &got), GN_E_INVALID);
    assert_int_equal(got.sent, 20000);
    assert_true(gn_http_peer_expect_eof(server));
}

static void a_paused_answer_slows_the_server_down(void **state)
{
    static const char piece[100000] = {'a'};
    struct gn_client_got got = {.hold = true, .streamed = true};
    size_t sent = 0;
    (void)state;
    gn_client_rig_get(&rig, &got, "/");
    struct gn_http_peer *server = gn_client_rig_accept(&rig);
    assert_true(gn_http_peer_say(server, "HTTP/1.1 200 OK\r\nContent-Length: 20000000\r\n\r\n"));
    for (bool more = true; more;) {
        gn_http_peer_settle(&rig.loop);
        ssize_t n = send(server->fd, piece, sizeof piece, MSG_DONTWAIT | MSG_NOSIGNAL);
        more = n > 0;
        sent += n > 0 ? (size_t)n : 0;
    }
    assert_true(sent < 15000000); /* the kernel's buffers */
    assert_int_equal(got.body_len, 0);
    gn_http_transfer_pause(got.transfer, false);
    assert_int_equal(got.body_len, 0); /* not inside the call */
    while (sent < 20000000) {
        size_t len = 20000000 - sent < sizeof piece ? 20000000 - sent : sizeof piece;
        assert_true(gn_http_peer_send(server, piece, len));
        sent += len;
    }
    assert_int_equal(gn_client_rig_wait(&rig, &got), GN_OK);
    assert_int_equal(got.body_len, 20000000);
}

static void an_answer_that_is_complete_waits_for_a_paused_reader(void **state)
{
    struct gn_client_got got = {.hold = true, .streamed = true};
    (void)state;
    gn_client_rig_get(&rig, &got, "/");
    assert_true(gn_http_peer_say(gn_client_rig_accept(&rig), "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"));
    gn_http_peer_settle(&rig.loop);
    assert_false(got.done);
    assert_int_equal(got.body_len, 0);
    gn_http_transfer_pause(got.transfer, false);
    assert_int_equal(gn_client_rig_wait(&rig, &got), GN_OK);
    assert_string_equal(got.body, "ok");
}

static void a_collected_answer_has_a_limit(void **state)
{
    struct gn_client_got got = {0};
    const struct gn_http_request q = {.url = "/", .body_max = 4};
    (void)state;
    assert_int_equal(gn_client_rig_ask(&rig, &got, &q), GN_OK);
    assert_true(gn_http_peer_say(gn_client_rig_accept(&rig), "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nabcde"));
    assert_int_equal(gn_client_rig_wait(&rig, &got), GN_E_LIMIT);
}

static void closing_the_client_cancels_what_is_under_way(void **state)
{
    struct gn_client_rig r;
    struct gn_client_got got[3] = {{0}};
    (void)state;
    gn_client_rig_begin(&r, NULL);
    gn_client_rig_get(&r, &got[0], "/");
    struct gn_http_peer *server = gn_client_rig_accept(&r);
    assert_true(gn_http_peer_expect(server, "\r\n\r\n"));
    gn_client_rig_get(&r, &got[1], "/");
    gn_client_rig_get(&r, &got[2], "http://name.invalid/");
    gn_http_peer_settle(&r.loop);
    gn_client_rig_finish(&r);
    assert_int_equal(got[0].err, GN_E_CANCELLED);
    assert_int_equal(got[1].err, GN_E_CANCELLED);
    assert_true(got[2].err == GN_E_CANCELLED || got[2].err == GN_E_UNREACHABLE);
}

static void no_allocation_failure_crashes_or_leaks(void **state)
{
    (void)state;
    for (uint64_t n = 1; n < 200; n++) {
        struct gn_failing_alloc fa;
        struct gn_client_rig r;
        struct gn_client_got got = {0};
        gn_failing_alloc_init(&fa, n);
        const struct gn_http_client_config config = {.alloc = &fa.alloc};
        const struct gn_http_request q = {.url = "/", .method = "PUT", .body = gn_slice_str("abc")};
        gn_client_rig_begin(&r, &config);
        if (r.client && gn_client_rig_ask(&r, &got, &q) == GN_OK) {
            gn_http_peer_settle(&r.loop);
            if (!got.done)
                (void)gn_http_peer_say(gn_client_rig_accept(&r), "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"
                                                                 "1\r\nx\r\n0\r\nA: b\r\n\r\n");
            enum gn_err err = gn_client_rig_wait(&r, &got);
            assert_true(err == GN_OK || err == GN_E_NO_MEMORY);
        }
        bool over = fa.failed == 0;
        gn_client_rig_finish(&r);
        assert_int_equal(fa.live, 0);
        if (over)
            return;
    }
    fail_msg("the allocations never end");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
        TEST(a_get_is_one_call),
        TEST(requests_follow_each_other_on_one_connection),
        cmocka_unit_test(broken_answers_are_errors),
        TEST(what_cannot_be_sent_is_refused_at_once),
        TEST(a_silent_server_times_out),
        TEST(a_cancelled_request_ends_from_the_loop),
        TEST(a_streamed_body_is_slowed_down_by_the_server),
        TEST(an_early_answer_ends_an_upload),
        TEST(a_body_that_is_shorter_than_promised_is_an_error),
        TEST(a_paused_answer_slows_the_server_down),
        TEST(an_answer_that_is_complete_waits_for_a_paused_reader),
        TEST(a_collected_answer_has_a_limit),
        cmocka_unit_test(closing_the_client_cancels_what_is_under_way),
        cmocka_unit_test(no_allocation_failure_crashes_or_leaks),
#undef TEST
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
