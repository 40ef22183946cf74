/* tests/unit/transport/http/test_uv_http_threads.c - several loops on one port: all of them work, and all of them end.
 */
#include <arpa/inet.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>
#include <uv.h>

#include "tests/support/failing_alloc.h"
#include "tests/support/gn_cmocka.h"
#include <ghostnet/http_server.h>

#define THREADS 3U

static atomic_uint answered[THREADS];

static void on_close(struct gn_exchange *x, bool complete)
{
    (void)x;
    (void)complete;
}

static void on_request(struct gn_exchange *x)
{
    static const struct gn_exchange_handler handler = {.on_close = on_close};
    const struct gn_uv_http_thread *thread = x->server_app;
    x->handler = &handler;
    atomic_fetch_add(&answered[thread->index], 1U);
    gn_exchange_respond(x, 200, (struct gn_http_headers){NULL, 0}, gn_slice_str(thread->app));
}

static struct gn_uv_http_threads_config config_of(const struct gn_alloc *alloc)
{
    static char text[] = "hello";
    return (struct gn_uv_http_threads_config){.server = {.alloc = alloc, .on_request = on_request, .app = text},
                                              .threads = THREADS};
}

static struct gn_uv_http_listen loopback(uint16_t port)
{
    return (struct gn_uv_http_listen){.addr = {.family = GN_ADDR_V4, .ip = {127, 0, 0, 1}, .port = port}};
}

static void ask(uint16_t port)
{
    static const char question[] = "GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n";
    const struct sockaddr_in to = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    char answer[500] = "";
    size_t len = 0;
    ssize_t n;
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(connect(fd, (const struct sockaddr *)&to, sizeof to), 0);
    assert_int_equal(write(fd, question, sizeof question - 1), sizeof question - 1);
    while ((n = read(fd, answer + len, sizeof answer - 1 - len)) > 0)
        len += (size_t)n;
    assert_non_null(strstr(answer, "\r\n\r\nhello"));
    assert_int_equal(close(fd), 0);
}

static void connections_are_dealt_out_to_all_threads(void **state)
{
    struct gn_uv_http_threads *t;
    struct gn_uv_http_listen listen = loopback(0);
    const struct gn_uv_http_threads_config config = config_of(gn_alloc_default());
    (void)state;
    assert_int_equal(gn_uv_http_threads_start(&t, &config, &listen, 1), GN_OK);
    assert_int_equal(gn_uv_http_threads_count(t), THREADS);
    assert_true(listen.addr.port > 0);
    for (int i = 0; i < 200; i++)
        ask(listen.addr.port);
    gn_uv_http_threads_stop(t, GN_SECONDS(5));
    for (unsigned i = 0; i < THREADS; i++)
        assert_true(atomic_load(&answered[i]) > 0);
}

static void a_port_that_is_taken_is_an_error_and_nothing_stays(void **state)
{
    struct gn_uv_http_threads *t;
    struct sockaddr_in addr = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof addr;
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    (void)state;
    assert_int_equal(bind(fd, (const struct sockaddr *)&addr, len), 0);
    assert_int_equal(listen(fd, 1), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&addr, &len), 0);
    struct gn_uv_http_listen both[] = {loopback(0), loopback(ntohs(addr.sin_port))};
    struct gn_failing_alloc fa;
    gn_failing_alloc_init(&fa, 0);
    const struct gn_uv_http_threads_config config = config_of(&fa.alloc);
    assert_int_equal(gn_uv_http_threads_start(&t, &config, both, 2), GN_E_IN_USE);
    assert_null(t);
    assert_int_equal(fa.live, 0);
    assert_int_equal(close(fd), 0);
}

static void without_memory_nothing_starts_and_nothing_stays(void **state)
{
    (void)state;
    for (uint64_t n = 1;; n++) {
        struct gn_uv_http_threads *t;
        struct gn_uv_http_listen listen = loopback(0);
        struct gn_failing_alloc fa;
        gn_failing_alloc_init(&fa, n);
        struct gn_uv_http_threads_config config = config_of(&fa.alloc);
        config.threads = 1; /* this allocator counts for one at a time */
        enum gn_err err = gn_uv_http_threads_start(&t, &config, &listen, 1);
        assert_int_equal(err, fa.failed ? GN_E_NO_MEMORY : GN_OK);
        gn_uv_http_threads_stop(t, GN_SECONDS(5));
        assert_int_equal(fa.live, 0);
        if (!fa.failed)
            break;
    }
}

static uv_timer_t forgotten;

static void ignore_tick(uv_timer_t *timer)
{
    (void)timer;
}

static void start_timer(struct gn_exchange *x, const struct gn_router_match *match)
{
    (void)match;
    (void)uv_timer_init(gn_uv_app_loop(x), &forgotten);
    (void)uv_timer_start(&forgotten, ignore_tick, 3600000, 3600000);
    gn_exchange_respond(x, 200, (struct gn_http_headers){NULL, 0}, gn_slice_str("hello"));
}

static void threads_serve_an_application_and_stop_despite_its_timer(void **state)
{
    static const struct gn_uv_app_route route = {GN_HTTP_GET, "/", start_timer, NULL};
    const struct gn_uv_app_config routes = {.loop = uv_default_loop(), .routes = &route, .routes_len = 1};
    struct gn_uv_http_listen listen = loopback(0);
    struct gn_uv_http_threads *t;
    struct gn_uv_app *app;
    (void)state;
    assert_int_equal(gn_uv_app_new(&app, &routes), GN_OK);
    const struct gn_uv_http_threads_config config = {.server = {.on_request = gn_uv_app_on_request, .app = app},
                                                     .threads = 2};
    assert_int_equal(gn_uv_http_threads_start(&t, &config, &listen, 1), GN_OK);
    ask(listen.addr.port);
    gn_uv_http_threads_stop(t, GN_MS(20));
    assert_true(uv_is_active((uv_handle_t *)&forgotten));
    gn_uv_app_close(app);
    assert_int_equal(uv_run(routes.loop, UV_RUN_DEFAULT), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(connections_are_dealt_out_to_all_threads),
        cmocka_unit_test(a_port_that_is_taken_is_an_error_and_nothing_stays),
        cmocka_unit_test(threads_serve_an_application_and_stop_despite_its_timer),
        cmocka_unit_test(without_memory_nothing_starts_and_nothing_stays),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
