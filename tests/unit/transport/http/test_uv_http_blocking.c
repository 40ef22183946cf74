/* tests/unit/transport/http/test_uv_http_blocking.c - blocking calls, the trace and the client's rules for failures,
 * against a thread that sends prepared responses. */
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"
#include "tests/support/client_rig.h"
#include "tests/support/gn_cmocka.h"

#define OK "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"
#define BAD "HTTP/1.1 502 Bad Gateway\r\nContent-Length: 0\r\n\r\n"
#define RESPONSES(...) ((const char *const[]){__VA_ARGS__, NULL})
#define FETCH(...) fetch(&(struct gn_http_request){.url = t.url, __VA_ARGS__})

static struct {
    const char *const *responses;
    int listener;
    uv_thread_t thread;
    char url[128], trace[2048];
    struct gn_http_client *client;
    struct gn_http_response response;
} t;

/* Serves only one connection. Further connections are refused. */
static void serve(void *data)
{
    char request[4096];
    const int fd = accept(t.listener, NULL, NULL);
    (void)data;
    (void)close(t.listener);
    for (const char *const *next = t.responses; *next && read(fd, request, sizeof request) > 0; next++)
        GN_CHECK(write(fd, *next, strlen(*next)) == (ssize_t)strlen(*next));
    (void)close(fd);
}

static void begin(const char *const *responses)
{
    struct gn_addr addr;
    t.responses = responses;
    t.listener = gn_client_rig_listen(&addr, AF_INET, 1);
    assert_int_equal(fcntl(t.listener, F_SETFL, 0), 0);
    (void)snprintf(t.url, sizeof t.url, "http://127.0.0.1:%u/", addr.port);
    assert_int_equal(uv_thread_create(&t.thread, serve, NULL), 0);
    assert_int_equal(gn_http_blocking_new(&t.client, &(struct gn_http_client_config){.failures_max = 2}), GN_OK);
}

static void finish(void)
{
    gn_http_blocking_free(t.client);
    gn_http_response_fini(&t.response);
    assert_int_equal(uv_thread_join(&t.thread), 0);
    t.client = NULL;
}

static enum gn_err fetch(const struct gn_http_request *request)
{
    gn_http_response_fini(&t.response);
    return gn_http_fetch(&t.response, t.client, request);
}

static void a_call_after_a_long_pause_has_its_full_time_and_reuses_the_connection(void **state)
{
    (void)state;
    begin(RESPONSES(OK, OK));
    for (int i = 0; i < 2; i++) {
        gn_http_client_config(t.client)->loop->time =
            0; /* The loop has not read the clock since the machine started. */
        assert_int_equal(FETCH(.timeout_us = GN_SECONDS(10)), GN_OK);
        assert_string_equal(t.response.body, "ok");
    }
    finish();
}

static void the_breaker_counts_requests_and_not_their_retries(void **state)
{
    (void)state;
    begin(RESPONSES(BAD, BAD, OK, BAD, BAD, OK));
    assert_int_equal(FETCH(.tries_max = 2), GN_OK);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(FETCH(.tries_max = 1), GN_OK);
        assert_int_equal(t.response.status, i == 0 ? 200 : 502);
    }
    assert_int_equal(FETCH(.tries_max = 1), GN_E_UNREACHABLE);
    assert_non_null(strstr(t.response.why, "suspended after 2"));
    finish();
}

static void a_request_is_not_unseen_after_a_redirect_or_an_unanswered_attempt(void **state)
{
    static const char *const first[] = {"HTTP/1.1 303 See Other\r\nLocation: /\r\nConnection: close\r\n\r\n", ""};
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(first); i++) {
        begin(RESPONSES(first[i]));
        assert_int_equal(FETCH(.method = "PUT", .tries_max = 2), GN_E_UNREACHABLE);
        assert_false(t.response.unseen);
        assert_int_equal(FETCH(.method = "PUT", .tries_max = 1), GN_E_UNREACHABLE);
        assert_true(t.response.unseen);
        assert_string_equal(t.response.url, t.url);
        finish();
    }
}

static void the_wait_for_retry_after_is_not_idle_time(void **state)
{
    (void)state;
    begin(RESPONSES("HTTP/1.1 429 Later\r\nRetry-After: 2\r\nContent-Length: 0\r\n\r\n", OK));
    assert_int_equal(FETCH(.idle_timeout_us = GN_MS(1900)), GN_OK);
    assert_int_equal(t.response.status, 200);
    finish();
}

static void sloppy_responses_are_accepted_unless_they_are_ambiguous(void **state)
{
    char many[4096] = "HTTP/1.1 200 OK\r\n";
    (void)state;
    for (int i = 1; i <= 256; i++)
        (void)snprintf(many + strlen(many), 32, "%s", i < 256 ? "A: b\r\n" : "Content-Length: 2\r\n\r\nok");
    begin(RESPONSES("HTTP/1.1 200 OK\nContent-Length: 2\n\nok", "HTTP/1.1 999 No\r\nContent-Length: 2\r\n\r\nok",
                    "HTTP/1.1 200 OK\r\nContent-Length: 2\r\nContent-Length: 2\r\n\r\nok",
                    "HTTP/1.1 200 OK\nTransfer-Encoding: chunked\n\n1  \r\no\r\n00000000000000000001\nk\n0\n\n", many,
                    "HTTP/1.1 200 OK\r\nContent-Length: 2\r\nContent-Length: 1\r\n\r\nok"));
    for (int i = 0; i < 5; i++) {
        assert_int_equal(FETCH(.tries_max = 1), GN_OK);
        assert_string_equal(t.response.body, "ok");
        assert_int_equal(t.response.headers.len, i < 4 ? 1 : 256);
    }
    assert_int_equal(FETCH(.tries_max = 1), GN_E_MALFORMED);
    finish();
}

static void record_line(void *data, const char *line)
{
    (void)data;
    (void)snprintf(t.trace + strlen(t.trace), sizeof t.trace - strlen(t.trace), "%s\n", line);
}

static void the_trace_hides_credentials(void **state)
{
    const struct gn_http_header fields[] = {gn_http_header_of("Authorization", "hunter2"),
                                            gn_http_header_of("X-Api-KEY", "hunter2"),
                                            gn_http_header_of("Accept", "a;q=1")};
    (void)state;
    begin(RESPONSES(
        "HTTP/1.1 204 Done\r\nSet-Cookie: a=hunter2\r\nLocation: //u:hunter2@h/\x9b?a=hunter2&b=hunter2\r\n\r\n"));
    gn_http_client_set_trace(t.client, record_line, NULL);
    assert_int_equal(FETCH(.headers = {fields, 3}), GN_OK);
    assert_null(strstr(t.trace, "hunter2"));
    assert_non_null(strstr(t.trace, "1 > Accept: a;q=1\n1 < HTTP/1.1 204 No Content\n"));
    assert_non_null(strstr(t.trace, "***@h/.?a=***&b=***\n"));
    finish();
}

static void block_and_pause(struct gn_http_transfer *transfer)
{
    assert_int_equal(gn_http_blocking_wait(t.client), GN_E_INVALID);
    gn_http_transfer_pause(transfer, true);
}

static void mistakes_are_reported_instead_of_blocking(void **state)
{
    const struct gn_http_header field = gn_http_header_of("Connection", "close");
    (void)state;
    /* The idle timer of a pooled connection would delay the cancellation. */
    begin(RESPONSES("HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n"));
    assert_int_equal(FETCH(.headers = {&field, 1}), GN_E_INVALID);
    assert_non_null(strstr(t.response.why, "Connection"));
    assert_int_equal(FETCH(.on_head = block_and_pause, .timeout_us = GN_HTTP_NEVER), GN_E_CANCELLED);
    gn_http_blocking_free(t.client);
    assert_int_equal(gn_http_blocking_new(&t.client, &(struct gn_http_client_config){.http_proxy = t.url}), GN_OK);
    assert_int_equal(FETCH(.tries_max = 1), GN_E_UNREACHABLE);
    assert_non_null(strstr(t.response.why, "the proxy 127.0.0.1"));
    finish();
}

static void urls_and_credentials_are_complete_or_empty(void **state)
{
    char text[64] = "HTTP://h/a/b?c";
    (void)state;
    assert_int_equal(gn_http_url_join(text, sizeof text, text, "../d e#f"), GN_OK);
    assert_string_equal(text, "http://h/d%20e");
    assert_int_equal(gn_http_url_join(text, sizeof text, text, "mailto:a"), GN_E_INVALID);
    assert_int_equal(gn_http_url_escape(text, 8, gn_slice_str("a/&")), GN_OK);
    assert_string_equal(text, "a%2F%26");
    assert_int_equal(gn_http_url_escape(text, 7, gn_slice_str("a/&")), GN_E_LIMIT);
    assert_string_equal(text, "");
    assert_int_equal(gn_http_basic_auth(text, sizeof text, "a", "bc"), GN_OK);
    assert_string_equal(text, "Basic YTpiYw==");
    assert_int_equal(gn_http_basic_auth(text, sizeof text, "a:", "b"), GN_E_INVALID);
}

static void stall(struct gn_http_transfer *transfer)
{
    (void)transfer;
    uv_sleep(1100);
}

static void a_slow_callback_is_not_idle_time(void **state)
{
    (void)state;
    begin(RESPONSES("HTTP/1.1 200 OK\r\n\r\nok")); /* Only a second read finds the end of this body. */
    assert_int_equal(FETCH(.on_head = stall, .idle_timeout_us = GN_SECONDS(1)), GN_OK);
    finish();
}

static void a_link_is_trimmed_and_cannot_select_a_unix_socket(void **state)
{
    char url[64];
    (void)state;
    assert_int_equal(gn_http_url_join(url, sizeof url, "http://h/a/", "\n /b\t "), GN_OK);
    assert_string_equal(url, "http://h/b");
    assert_int_equal(gn_http_url_join(url, sizeof url, "http://h/", " UNIX:/s:/b"), GN_E_INVALID);
    assert_string_equal(url, "");
    assert_int_equal(gn_http_url_join(url, sizeof url, "unix:/s:/a", "unix:/other:/b"), GN_E_INVALID);
    assert_int_equal(gn_http_url_join(url, sizeof url, "unix:/s:/a", "b"), GN_OK);
    assert_string_equal(url, "unix:/s:/b");
}

static void a_closed_standard_input_does_not_abort_a_request(void **state)
{
    char byte;
    (void)state;
    begin(RESPONSES(OK));
    assert_int_equal(FETCH(.tries_max = 1), GN_OK);
    finish();
    (void)close(STDIN_FILENO);
    assert_int_equal(FETCH(.tries_max = 1), GN_E_UNREACHABLE);
    assert_int_equal(read(STDIN_FILENO, &byte, 1), -1);
    gn_http_response_fini(&t.response);
}

/* The server refuses a second connection, so a child that gets a response has used its parent's connection. */
static void a_forked_child_leaves_the_connection_to_its_parent(void **state)
{
    (void)state;
    begin(RESPONSES(OK, OK, OK));
    assert_int_equal(FETCH(.tries_max = 1), GN_OK);
    for (int child_fetches = 0; child_fetches < 2; child_fetches++) {
        int status = -1;
        const pid_t child = fork();
        if (child == 0) {
            const bool is_wrong = child_fetches && FETCH(.tries_max = 1) != GN_E_UNREACHABLE;
            gn_http_blocking_free(t.client);
            _exit(is_wrong);
        }
        assert_int_equal(waitpid(child, &status, 0), child);
        assert_int_equal(status, 0);
        assert_int_equal(FETCH(.tries_max = 1, .timeout_us = GN_SECONDS(10)), GN_OK);
    }
    finish();
}

static void record_result(struct gn_http_transfer *transfer, enum gn_err err)
{
    *(enum gn_err *)transfer->app = err;
}

/* Returns the child's result of a request that the server had left unanswered at the time of the fork. */
static int result_after_fork(const char *method)
{
    struct gn_http_transfer *transfer;
    struct gn_addr addr;
    enum gn_err result = GN_E_AGAIN;
    int status = -1, first = -1;
    char byte;
    t.listener = gn_client_rig_listen(&addr, AF_INET, 2);
    (void)snprintf(t.url, sizeof t.url, "http://127.0.0.1:%u/", addr.port);
    assert_int_equal(gn_http_blocking_new(&t.client, NULL), GN_OK);
    const struct gn_http_request request = {.url = t.url, .method = method, .on_done = record_result, .app = &result};
    assert_int_equal(gn_http_client_request(&transfer, t.client, &request), GN_OK);
    while (first < 0 || recv(first, &byte, 1, MSG_DONTWAIT) != 1) {
        (void)uv_run(gn_http_client_config(t.client)->loop, UV_RUN_NOWAIT);
        assert_int_equal(result, GN_E_AGAIN);
        first = first < 0 ? accept(t.listener, NULL, NULL) : first;
    }
    const pid_t child = fork();
    if (child == 0) {
        GN_CHECK(gn_http_blocking_wait(t.client) == GN_OK);
        gn_http_blocking_free(t.client);
        _exit((int)result);
    }
    t.responses = RESPONSES(OK);
    while (waitpid(child, &status, WNOHANG) == 0)
        if (poll(&(struct pollfd){.fd = t.listener, .events = POLLIN}, 1, 10) > 0) {
            serve(NULL);
            t.listener = -1;
        }
    gn_http_blocking_free(t.client);
    t.client = NULL;
    (void)close(first);
    (void)close(t.listener);
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

static void a_forked_child_repeats_an_unanswered_read_but_no_write(void **state)
{
    (void)state;
    assert_int_equal(result_after_fork("GET"), GN_OK);
    assert_int_equal(result_after_fork("PUT"), GN_E_CLOSED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_call_after_a_long_pause_has_its_full_time_and_reuses_the_connection),
        cmocka_unit_test(the_breaker_counts_requests_and_not_their_retries),
        cmocka_unit_test(a_request_is_not_unseen_after_a_redirect_or_an_unanswered_attempt),
        cmocka_unit_test(the_wait_for_retry_after_is_not_idle_time),
        cmocka_unit_test(sloppy_responses_are_accepted_unless_they_are_ambiguous),
        cmocka_unit_test(the_trace_hides_credentials),
        cmocka_unit_test(mistakes_are_reported_instead_of_blocking),
        cmocka_unit_test(urls_and_credentials_are_complete_or_empty),
        cmocka_unit_test(a_closed_standard_input_does_not_abort_a_request),
        cmocka_unit_test(a_forked_child_leaves_the_connection_to_its_parent),
        cmocka_unit_test(a_forked_child_repeats_an_unanswered_read_but_no_write),
        cmocka_unit_test(a_slow_callback_is_not_idle_time),
        cmocka_unit_test(a_link_is_trimmed_and_cannot_select_a_unix_socket),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
