/* tests/unit/transport/http/test_middle.c - chains before handlers: which requests get through, and what happens to
 * answers. */
#include <stdio.h>
#include <string.h>
#include <zlib.h>

#include "base/check.h"
#include "base/list.h"
#include "base/os_clock.h"
#include "tests/support/gn_cmocka.h"
#include "tests/support/http_peer.h"
#include "transport/http/middleware/middleware.h"
#include <ghostnet/http_client.h>
#include <ghostnet/http_server.h>

struct rig {
    uv_loop_t loop;
    struct gn_uv_app *app;
    struct gn_uv_http_server *server;
    struct gn_http_peer peer;
    struct gn_addr addr;
    struct gn_ratelimit_table table;
    struct gn_exchange *late;
    unsigned late_closes;
    unsigned lines; /* of the log */
    char last[256];
    bool drained;
};

/* ---- the application ---- */

static void on_log(void *data, enum gn_log_level level, const char *event, const struct gn_field *fields, size_t len)
{
    struct rig *r = data;
    char line[GN_LOG_LINE_MAX];
    (void)gn_log_format_text(line, "", level, event, fields, len);
    (void)snprintf(r->last, sizeof r->last, "%.255s", line);
    r->lines++;
}

static void say(struct gn_exchange *x, const struct gn_router_match *match)
{
    static char text[4000];
    const struct gn_http_header fields[] = {gn_http_header_of("Content-Type", "text/plain"),
                                            gn_http_header_of("ETag", "\"a\"")};
    (void)match;
    memset(text, 'x', sizeof text);
    gn_exchange_respond(x, 200, (struct gn_http_headers){fields, 2}, gn_slice_of(text, sizeof text));
}

/* As say, but for a client that has it already, and for one that wants to change an older one. */
static void compare_and_say(struct gn_exchange *x, const struct gn_router_match *match)
{
    const struct gn_validators v = {.tag = gn_slice_str("a")};
    const struct gn_http_header tag = gn_http_header_of("ETag", "\"a\"");
    enum gn_condition condition = gn_conditional_check(x->request.method, x->request.headers, &v);
    if (condition == GN_CONDITION_HOLDS)
        say(x, match);
    else
        gn_exchange_respond(x, condition == GN_CONDITION_FAILED ? 412 : 304, (struct gn_http_headers){&tag, 1},
                            gn_slice_of(NULL, 0));
}

static void on_late_close(struct gn_exchange *x, bool complete)
{
    struct rig *r = gn_uv_app_data(x);
    (void)complete;
    r->late = NULL;
    r->late_closes++;
}

static void wait_for_ever(struct gn_exchange *x, const struct gn_router_match *match)
{
    static const struct gn_exchange_handler handler = {.on_close = on_late_close};
    struct rig *r = gn_uv_app_data(x);
    (void)match;
    x->handler = &handler;
    r->late = x;
}

static void take(struct gn_exchange *x, struct gn_slice data)
{
    (void)x;
    (void)data;
}

static void open_tunnel(struct gn_exchange *x, const struct gn_router_match *match)
{
    static const struct gn_exchange_handler handler = {.on_data = take, .on_close = on_late_close};
    struct rig *r = gn_uv_app_data(x);
    (void)match;
    x->handler = &handler;
    r->late = x;
    assert_int_equal(gn_exchange_tunnel(x, (struct gn_http_headers){NULL, 0}), GN_OK);
}

static void on_body(struct gn_exchange *x, struct gn_slice body)
{
    gn_exchange_respond(x, 200, (struct gn_http_headers){NULL, 0}, body);
}

static void collect(struct gn_exchange *x, const struct gn_router_match *match)
{
    static const struct gn_exchange_handler handler = {.on_body = on_body, .on_close = on_late_close};
    (void)match;
    x->handler = &handler;
    assert_int_equal(gn_exchange_collect(x, 10), GN_OK);
}

static const char *const tokens[] = {"first-token", "second-token", NULL};
static const char *const users[] = {"ada:lovelace", NULL};
static const char *const origins[] = {"http://friend.example", NULL};
static const struct gn_middle_bearer bearer = {tokens};
static const struct gn_middle_basic basic = {"the house", users};
static const struct gn_middle_cors cors = {.origins = origins, .methods = "GET, PUT", .headers = "Content-Type"};
static const struct gn_middle_timeout soon = {GN_MS(1)};
static const struct gn_middle_body small = {10};
static const struct gn_middle with_token[] = {{gn_middle_bearer, &bearer}, {NULL, NULL}};
static const struct gn_middle with_password[] = {{gn_middle_basic, &basic}, {NULL, NULL}};
static const struct gn_middle in_time[] = {{gn_middle_timeout, &soon}, {NULL, NULL}};
static const struct gn_middle briefly[] = {{gn_middle_body, &small}, {NULL, NULL}};

static const struct gn_uv_app_route routes[] = {
    {GN_HTTP_GET, "/open", say, NULL},
    {GN_HTTP_GET, "/version", compare_and_say, NULL},
    {GN_HTTP_PUT, "/version", compare_and_say, NULL},
    {GN_HTTP_GET, "/token", say, with_token},
    {GN_HTTP_GET, "/password", say, with_password},
    {GN_HTTP_GET, "/late", wait_for_ever, in_time},
    {GN_HTTP_POST, "/late", wait_for_ever, in_time},
    {GN_HTTP_GET, "/tunnel", open_tunnel, in_time},
    {GN_HTTP_PUT, "/small", say, briefly},
    {GN_HTTP_GET, "/when-asked", wait_for_ever, NULL},
    {GN_HTTP_PUT, "/collect", collect, NULL},
};

/* ---- the rig ---- */

static void begin(struct rig *r, const struct gn_middle *chain, const struct gn_log *log)
{
    const struct gn_addr any = {.ip = {127, 0, 0, 1}, .family = GN_ADDR_V4};
    memset(r, 0, sizeof *r);
    assert_int_equal(uv_loop_init(&r->loop), 0);
    const struct gn_uv_app_config config = {.loop = &r->loop,
                                            .alloc = gn_alloc_default(),
                                            .log = log,
                                            .chain = chain,
                                            .routes = routes,
                                            .routes_len = GN_ARRAY_LEN(routes),
                                            .data = r};
    assert_int_equal(gn_uv_app_new(&r->app, &config), GN_OK);
    const struct gn_uv_http_server_config server = {
        .alloc = gn_alloc_default(), .loop = &r->loop, .on_request = gn_uv_app_on_request, .app = r->app};
    assert_int_equal(gn_uv_http_server_new(&r->server, &server), GN_OK);
    assert_int_equal(gn_uv_http_server_listen_tcp(r->server, &r->addr, &any), GN_OK);
    assert_true(gn_http_peer_tcp(&r->peer, &r->loop, &r->addr));
}

static void on_drained(void *data)
{
    struct rig *r = data;
    r->drained = true;
}

static bool is_drained(void *data)
{
    const struct rig *r = data;
    return r->drained;
}

static void finish(struct rig *r)
{
    gn_http_peer_close(&r->peer);
    gn_uv_http_server_drain(r->server, 0, on_drained, r);
    assert_true(gn_http_peer_run(&r->loop, is_drained, r));
    gn_uv_http_server_free(r->server);
    gn_uv_app_close(r->app);
    (void)uv_run(&r->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&r->loop), 0);
}

static void ask(struct rig *r, const char *head, const char *want)
{
    gn_http_peer_forget(&r->peer);
    assert_true(gn_http_peer_say(&r->peer, head));
    assert_true(gn_http_peer_say(&r->peer, "\r\nHost: a\r\n\r\n"));
    if (!gn_http_peer_expect(&r->peer, want))
        fail_msg("%s: no \"%s\" in:\n%s", head, want, r->peer.got);
    gn_http_peer_settle(&r->loop);
}

/* ---- the tests ---- */

static void only_requests_with_the_secret_get_in(void **state)
{
    static const struct {
        const char *head, *want;
    } rows[] = {
        {"GET /open HTTP/1.1", "HTTP/1.1 200 "},
        {"GET /token HTTP/1.1", "WWW-Authenticate: Bearer\r\n"},
        {"GET /token HTTP/1.1\r\nAuthorization: Bearer second-token", "HTTP/1.1 200 "},
        {"GET /token HTTP/1.1\r\nAuthorization: Bearer second-toke", "HTTP/1.1 401 "},
        {"GET /password HTTP/1.1", "WWW-Authenticate: Basic realm=\"the house\", charset=\"UTF-8\"\r\n"},
        {"GET /password HTTP/1.1\r\nAuthorization: Basic YWRhOmxvdmVsYWNl", "HTTP/1.1 200 "},
        {"GET /password HTTP/1.1\r\nAuthorization: Basic YWRhOmJ5cm9u", "HTTP/1.1 401 "},
        {"GET /nothing HTTP/1.1", "HTTP/1.1 404 "},
        {"DELETE /open HTTP/1.1", "Allow: GET, HEAD\r\n"},
        {"OPTIONS /small HTTP/1.1", "HTTP/1.1 204 "},
        {"PUT /small HTTP/1.1\r\nHost: a\r\nContent-Length: 10\r\n\r\n0123456789GET /open HTTP/1.1", "HTTP/1.1 200 "},
    };
    struct rig r;
    (void)state;
    begin(&r, NULL, NULL);
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++)
        ask(&r, rows[i].head, rows[i].want);
    ask(&r, "PUT /small HTTP/1.1\r\nContent-Length: 11", "HTTP/1.1 413 ");
    finish(&r);
}

static void text_is_compressed_for_clients_that_take_it(void **state)
{
    static const struct gn_middle chain[] = {{gn_middle_compress, NULL}, {NULL, NULL}};
    struct rig r;
    uint8_t plain[5000];
    (void)state;
    begin(&r, chain, NULL);
    ask(&r, "GET /open HTTP/1.1", "Content-Length: 4000\r\n");
    ask(&r, "GET /open HTTP/1.1\r\nAccept-Encoding: br;q=0.5, gzip", "Vary: Accept-Encoding\r\n\r\n");
    assert_non_null(strstr(r.peer.got, "Content-Encoding: gzip\r\n"));
    assert_non_null(strstr(r.peer.got, "ETag: \"a--gzip\"\r\n"));
    const char *body = strstr(r.peer.got, "\r\n\r\n") + 4;
    body = strstr(body, "\r\n") + 2; /* the length of the one chunk */
    z_stream z = {
        .avail_in = (uInt)(r.peer.len - (size_t)(body - r.peer.got) - 7), .next_out = plain, .avail_out = sizeof plain};
    memcpy(&z.next_in, &body, sizeof body);
    assert_int_equal(inflateInit2(&z, 15 + 16), Z_OK);
    assert_int_equal(inflate(&z, Z_FINISH), Z_STREAM_END);
    assert_int_equal(z.total_out, 4000);
    assert_int_equal(inflateEnd(&z), Z_OK);
    ask(&r, "HEAD /open HTTP/1.1\r\nAccept-Encoding: gzip", "Content-Encoding: gzip\r\n");
    finish(&r);
}

static void conditions_hold_for_what_was_compressed(void **state)
{
    static const struct gn_middle chain[] = {{gn_middle_compress, NULL}, {NULL, NULL}};
    static const struct {
        const char *head, *want, *tag;
    } rows[] = {
        {"GET /version HTTP/1.1\r\nAccept-Encoding: gzip", "HTTP/1.1 200 ", "\"a--gzip\""},
        {"GET /version HTTP/1.1", "HTTP/1.1 200 ", "\"a\""},
        {"GET /version HTTP/1.1\r\nAccept-Encoding: gzip\r\nIf-None-Match: \"b\", \"a--gzip\"", "HTTP/1.1 304 ",
         "\"a--gzip\""},
        {"GET /version HTTP/1.1\r\nAccept-Encoding: gzip\r\nIf-None-Match: \"a\"", "HTTP/1.1 304 ", "\"a\""},
        {"GET /version HTTP/1.1\r\nIf-None-Match: \"a--other\"", "HTTP/1.1 200 ", "\"a\""},
        {"PUT /version HTTP/1.1\r\nIf-Match: \"a--gzip\"", "HTTP/1.1 200 ", "\"a\""},
        {"PUT /version HTTP/1.1\r\nIf-Match: \"b--gzip\"", "HTTP/1.1 412 ", "\"a\""},
        {"GET /version HTTP/1.1\r\nRange: bytes=5-\r\nIf-Match: \"a--gzip\"", "HTTP/1.1 412 ", "\"a\""},
        {"GET /version HTTP/1.1\r\nRange: bytes=5-\r\nIf-Match: \"a\"", "HTTP/1.1 200 ", "\"a\""},
    };
    struct rig r;
    (void)state;
    begin(&r, chain, NULL);
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++) {
        char tag[32];
        ask(&r, rows[i].head, "\r\n\r\n");
        (void)snprintf(tag, sizeof tag, "ETag: %s\r\n", rows[i].tag);
        if (!strstr(r.peer.got, rows[i].want) || !strstr(r.peer.got, tag))
            fail_msg("%s: %.300s", rows[i].head, r.peer.got);
        assert_int_equal(strstr(r.peer.got, "Vary: Accept-Encoding\r\n") != NULL, rows[i].head[0] == 'G');
    }
    finish(&r);
}

static void an_answer_that_takes_too_long_is_given_up(void **state)
{
    struct rig r;
    (void)state;
    begin(&r, NULL, NULL);
    ask(&r, "GET /late HTTP/1.1", "HTTP/1.1 504 ");
    assert_null(r.late); /* its handler knows */
    finish(&r);
}

static void a_handler_hears_of_its_timeout_before_the_client_has_ended_the_request(void **state)
{
    struct rig r;
    (void)state;
    begin(&r, NULL, NULL);
    ask(&r, "POST /late HTTP/1.1\r\nContent-Length: 5", "HTTP/1.1 504 ");
    assert_null(r.late); /* or it would answer a second time */
    assert_int_equal(r.late_closes, 1);
    ask(&r, "helloGET /open HTTP/1.1", "HTTP/1.1 200 ");
    assert_int_equal(r.late_closes, 1);
    finish(&r);
}

static void a_tunnel_has_no_deadline_and_wakes_no_timer(void **state)
{
    struct rig r;
    (void)state;
    begin(&r, NULL, NULL);
    ask(&r, "GET /tunnel HTTP/1.1\r\nConnection: upgrade\r\nUpgrade: raw", "HTTP/1.1 101 ");
    assert_non_null(r.late);
    assert_true(gn_list_is_empty(&gn_middle_of(r.late)->host->live)); /* or a timer would look at it for ever */
    finish(&r);
    assert_int_equal(r.late_closes, 1);
}

static void pages_of_friends_may_ask(void **state)
{
    static const struct gn_middle chain[] = {{gn_middle_cors, &cors}, {NULL, NULL}};
    static const char friendly[] = "Access-Control-Allow-Origin: http://friend.example\r\n";
    struct rig r;
    (void)state;
    begin(&r, chain, NULL);
    ask(&r, "GET /open HTTP/1.1\r\nOrigin: http://friend.example", friendly);
    ask(&r, "OPTIONS /small HTTP/1.1\r\nOrigin: http://friend.example\r\nAccess-Control-Request-Method: PUT",
        "Access-Control-Allow-Methods: GET, PUT\r\n");
    assert_non_null(strstr(r.peer.got, friendly));
    ask(&r, "GET /open HTTP/1.1\r\nOrigin: http://stranger.example", "\r\n\r\n");
    assert_null(strstr(r.peer.got, "Access-Control"));
    assert_non_null(strstr(r.peer.got, "Vary: Origin\r\n")); /* or a cache gives it to friends */
    ask(&r, "GET /open HTTP/1.1", "Vary: Origin\r\n");
    finish(&r);
}

static void many_questions_are_slowed_down_and_all_are_logged(void **state)
{
    struct rig r;
    const struct gn_log log = {.level = GN_LOG_INFO, .sink = on_log, .sink_data = &r};
    struct gn_ratelimit_table table;
    const struct gn_middle_rate rate = {.table = &table};
    const struct gn_middle chain[] = {
        {gn_middle_request_id, NULL}, {gn_middle_log, NULL}, {gn_middle_rate, &rate}, {NULL, NULL}};
    (void)state;
    gn_ratelimit_table_init(&table, gn_alloc_default(), 0, 2, 10);
    begin(&r, chain, &log);
    ask(&r, "GET /open?secret=1 HTTP/1.1\r\nX-Request-Id: abc", "X-Request-Id: abc\r\n");
    assert_non_null(strstr(r.last, "http.request method=GET path=/open status=200 bytes=4000 "));
    assert_non_null(strstr(r.last, "id=abc"));
    ask(&r, "GET /open HTTP/1.1\r\nX-Request-Id: bad id", "X-Request-Id: ");
    assert_null(strstr(r.peer.got, "bad id"));
    ask(&r, "GET /open HTTP/1.1", "HTTP/1.1 429 ");
    assert_non_null(strstr(r.peer.got, "Retry-After: 1\r\n"));
    assert_int_equal(r.lines, 3);
    finish(&r);
    gn_ratelimit_table_fini(&table);
}

static void the_log_knows_how_long_an_answer_took(void **state)
{
    static const struct gn_middle chain[] = {{gn_middle_log, NULL}, {NULL, NULL}};
    struct rig r;
    const struct gn_log log = {.level = GN_LOG_INFO, .sink = on_log, .sink_data = &r};
    unsigned long took = 0;
    (void)state;
    begin(&r, chain, &log);
    assert_true(gn_http_peer_say(&r.peer, "GET /when-asked HTTP/1.1\r\nHost: a\r\n\r\n"));
    gn_http_peer_settle(&r.loop);
    assert_non_null(r.late);
    gn_time_us before = gn_os_clock_now();
    while (gn_os_clock_now() - before < GN_MS(2)) /* time that the answer takes */
        ;
    gn_exchange_respond(r.late, 200, (struct gn_http_headers){NULL, 0}, gn_slice_str("late"));
    assert_true(gn_http_peer_expect(&r.peer, "late"));
    gn_http_peer_settle(&r.loop);
    const char *field = strstr(r.last, " took_us=");
    assert_non_null(field);
    assert_int_equal(sscanf(field, " took_us=%lu", &took), 1);
    assert_true(took >= 2000);
    finish(&r);
}

static void a_body_that_the_carrier_refuses_goes_through_the_chain(void **state)
{
    static const struct gn_middle chain[] = {{gn_middle_request_id, NULL}, {gn_middle_log, NULL}, {NULL, NULL}};
    static const char *const bodies[] = {"Content-Length: 11\r\n\r\n",
                                         "Transfer-Encoding: chunked\r\n\r\nb\r\n01234567890\r\n0\r\n\r\n"};
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(bodies); i++) {
        struct rig r;
        const struct gn_log log = {.level = GN_LOG_INFO, .sink = on_log, .sink_data = &r};
        begin(&r, chain, &log);
        assert_true(gn_http_peer_say(&r.peer, "PUT /collect HTTP/1.1\r\nHost: a\r\nX-Request-Id: abc\r\n"));
        assert_true(gn_http_peer_say(&r.peer, bodies[i]));
        assert_true(gn_http_peer_expect_eof(&r.peer));
        assert_non_null(strstr(r.peer.got, "HTTP/1.1 413 "));
        assert_non_null(strstr(r.peer.got, "X-Request-Id: abc\r\n"));
        assert_int_equal(r.late_closes, 1);
        assert_non_null(strstr(r.last, "path=/collect status=413 "));
        assert_null(strstr(r.last, "bytes=0 "));
        assert_int_equal(r.lines, 1);
        finish(&r);
    }
}

struct refusal {
    unsigned status;
    bool has_id, done, closed;
};

static void on_refused(struct gn_http_transfer *a, enum gn_err err)
{
    struct refusal *got = a->app;
    assert_int_equal(err, GN_OK);
    got->status = a->status;
    got->has_id = gn_http_headers_find(a->headers, "x-request-id") != NULL;
    got->done = true;
}

static void on_client_closed(void *data)
{
    struct refusal *got = data;
    got->closed = true;
}

static bool is_refused(void *data)
{
    const struct refusal *got = data;
    return got->done;
}

static bool is_closed(void *data)
{
    const struct refusal *got = data;
    return got->closed;
}

static void so_does_one_of_http2(void **state)
{
    static const struct gn_middle chain[] = {{gn_middle_request_id, NULL}, {gn_middle_log, NULL}, {NULL, NULL}};
    struct rig r;
    struct refusal got = {0};
    struct gn_http_client *client;
    const struct gn_log log = {.level = GN_LOG_INFO, .sink = on_log, .sink_data = &r};
    char url[64];
    (void)state;
    begin(&r, chain, &log);
    const struct gn_http_client_config config = {.alloc = gn_alloc_default(), .loop = &r.loop};
    assert_int_equal(gn_http_client_new(&client, &config), GN_OK);
    (void)snprintf(url, sizeof url, "http://127.0.0.1:%u/collect", r.addr.port);
    const struct gn_http_request request = {.method = "PUT",
                                            .url = url,
                                            .body = gn_slice_str("01234567890"),
                                            .version = GN_HTTP_2,
                                            .on_done = on_refused,
                                            .app = &got};
    assert_int_equal(gn_http_client_request(NULL, client, &request), GN_OK);
    assert_true(gn_http_peer_run(&r.loop, is_refused, &got));
    assert_int_equal(got.status, 413);
    assert_true(got.has_id);
    gn_http_client_close(client, on_client_closed, &got);
    assert_true(gn_http_peer_run(&r.loop, is_closed, &got));
    gn_http_client_free(client);
    finish(&r);
    assert_non_null(strstr(r.last, "path=/collect status=413 "));
    assert_int_equal(r.late_closes, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_requests_with_the_secret_get_in),
        cmocka_unit_test(text_is_compressed_for_clients_that_take_it),
        cmocka_unit_test(conditions_hold_for_what_was_compressed),
        cmocka_unit_test(an_answer_that_takes_too_long_is_given_up),
        cmocka_unit_test(a_handler_hears_of_its_timeout_before_the_client_has_ended_the_request),
        cmocka_unit_test(a_tunnel_has_no_deadline_and_wakes_no_timer),
        cmocka_unit_test(pages_of_friends_may_ask),
        cmocka_unit_test(many_questions_are_slowed_down_and_all_are_logged),
        cmocka_unit_test(the_log_knows_how_long_an_answer_took),
        cmocka_unit_test(a_body_that_the_carrier_refuses_goes_through_the_chain),
        cmocka_unit_test(so_does_one_of_http2),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
