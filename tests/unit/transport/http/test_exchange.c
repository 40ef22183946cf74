/* tests/unit/transport/http/test_exchange.c - problem documents are valid JSON for any detail text. */
#include <string.h>

#include "tests/support/gn_cmocka.h"
#include "transport/http/exchange.h"

struct response {
    char body[2048];
};

static enum gn_err on_start(struct gn_exchange *x, unsigned status, struct gn_http_headers headers, uint64_t length)
{
    (void)x;
    (void)headers;
    assert_int_equal(status, 400);
    assert_true(length < sizeof(struct response));
    return GN_OK;
}

static enum gn_err on_write(struct gn_exchange *x, struct gn_slice data, bool bounded)
{
    struct response *r = x->app;
    (void)bounded;
    memcpy(r->body, data.data, data.len);
    return GN_OK;
}

static void on_end(struct gn_exchange *x)
{
    (void)x;
}

static struct response refuse(const char *detail)
{
    static const struct gn_exchange_carrier carrier = {.start = on_start, .write = on_write, .end = on_end};
    struct response r = {{0}};
    struct gn_exchange x = {.carrier = &carrier, .app = &r, .request.method = GN_HTTP_GET};
    gn_exchange_refuse(&x, 400, detail);
    return r;
}

static void quotes_and_control_characters_cannot_end_the_detail(void **state)
{
    (void)state;
    const struct response r = refuse("a\",\"status\":200\n\\");
    assert_non_null(strstr(r.body, "\"detail\":\"a\\\",\\\"status\\\":200 \\\\\"}"));
}

static void a_long_detail_is_truncated(void **state)
{
    char detail[5000] = {0};
    (void)state;
    memset(detail, '"', sizeof detail - 1);
    const struct response r = refuse(detail);
    assert_int_equal(strlen(strstr(r.body, "\\\"")), 800 + strlen("\"}\n"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(quotes_and_control_characters_cannot_end_the_detail),
        cmocka_unit_test(a_long_detail_is_truncated),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
