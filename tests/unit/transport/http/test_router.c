/* tests/unit/transport/http/test_router.c - patterns, methods, parameters, queries. */
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "tests/support/gn_cmocka.h"
#include <ghostnet/http_server.h>

static const struct gn_route table[] = {
    {GN_HTTP_GET, "/", 0},
    {GN_HTTP_GET, "/v1/node", 1},
    {GN_HTTP_GET, "/v1/kv/{space}", 2},
    {GN_HTTP_GET, "/v1/kv/{space}/{key}", 3},
    {GN_HTTP_PUT, "/v1/kv/{space}/{key}", 4},
    {GN_HTTP_POST, "/v1/kv/{space}/watch", 5},
    {GN_HTTP_DELETE, "/v1/kv/{space}/{key}", 6},
    {GN_HTTP_OPTIONS, "/v1/opt", 7},
    {GN_HTTP_GET, "/tree/{user}/{path...}", 8},
    {GN_HTTP_GET, "/many/{a}/{b}/{c}/{d}/{e}/x/{f}/{g...}", 9},
    {GN_HTTP_GET, "/my%20caf%C3%A9", 10},
    {GN_HTTP_GET, "/\xc3\xbc/100%", 11},
};

static void find(struct gn_router_match *m, enum gn_http_method method, const char *path)
{
    gn_router_find(m, table, GN_ARRAY_LEN(table), method, gn_slice_str(path));
}

static void paths_find_their_routes(void **state)
{
    static const struct {
        enum gn_http_method method;
        const char *path;
        unsigned status;
        unsigned id;
        const char *params; /* joined by | */
    } rows[] = {
        {GN_HTTP_GET, "/", 200, 0, ""},
        {GN_HTTP_GET, "/v1/node", 200, 1, ""},
        {GN_HTTP_HEAD, "/v1/node", 200, 1, ""},
        {GN_HTTP_GET, "/v1/node/", 404, 0, ""},
        {GN_HTTP_GET, "//v1/node", 404, 0, ""},
        {GN_HTTP_GET, "/v1//node", 404, 0, ""},
        {GN_HTTP_GET, "/V1/node", 404, 0, ""},
        {GN_HTTP_GET, "/v1/%6Eode", 200, 1, ""},
        {GN_HTTP_GET, "/%761/%6eod%65", 200, 1, ""},
        {GN_HTTP_GET, "/v1/%256Eode", 404, 0, ""}, /* A segment is decoded only once. */
        {GN_HTTP_GET, "/v1%2Fnode", 404, 0, ""},
        {GN_HTTP_GET, "/v1/%6Eod", 404, 0, ""},
        {GN_HTTP_GET, "/v1/node%00", 404, 0, ""},
        {GN_HTTP_GET, "/v1/nod%6", 404, 0, ""},
        {GN_HTTP_POST, "/v1/kv/own/%77atch", 200, 5, "own"},
        {GN_HTTP_GET, "/my%20caf%C3%A9", 200, 10, ""},
        {GN_HTTP_GET, "/%6Dy%20caf%c3%a9", 200, 10, ""},
        {GN_HTTP_GET, "/my%20caf\xc3\xa9", 200, 10, ""},
        {GN_HTTP_GET, "/\xc3\xbc/100%", 200, 11, ""},
        {GN_HTTP_GET, "/%C3%BC/100%25", 200, 11, ""},
        {GN_HTTP_GET, "v1/node", 404, 0, ""},
        {GN_HTTP_GET, "", 404, 0, ""},
        {GN_HTTP_GET, "*", 404, 0, ""},
        {GN_HTTP_GET, "/v1/kv/own", 200, 2, "own"},
        {GN_HTTP_GET, "/v1/kv/", 404, 0, ""},
        {GN_HTTP_GET, "/v1/kv/own/", 404, 0, ""},
        {GN_HTTP_GET, "/v1/kv/own/a", 200, 3, "own|a"},
        {GN_HTTP_GET, "/v1/kv/own/a/b", 404, 0, ""},
        {GN_HTTP_GET, "/v1/kv/own/a%2Fb", 200, 3, "own|a/b"},
        {GN_HTTP_GET, "/v1/kv/own/a+b", 200, 3, "own|a+b"},
        {GN_HTTP_GET, "/v1/kv/own/..", 200, 3, "own|.."},
        {GN_HTTP_PUT, "/v1/kv/%C3%A9/%25", 200, 4, "\xc3\xa9|%"},
        {GN_HTTP_GET, "/v1/kv/own/%2", 400, 0, ""},
        {GN_HTTP_GET, "/v1/kv/own/%G0", 400, 0, ""},
        {GN_HTTP_POST, "/v1/kv/own/watch", 200, 5, "own"},
        {GN_HTTP_POST, "/v1/kv/own/other", 405, 0, ""},
        {GN_HTTP_OTHER, "/v1/node", 501, 0, ""},
        {GN_HTTP_OTHER, "/nowhere", 501, 0, ""},
        {GN_HTTP_OPTIONS, "/v1/opt", 200, 7, ""},
        {GN_HTTP_GET, "/tree/u", 404, 0, ""},
        {GN_HTTP_GET, "/tree/u/", 200, 8, "u|"},
        {GN_HTTP_GET, "/tree/u/a/b%20c/", 200, 8, "u|a/b c/"},
        {GN_HTTP_GET, "/tree/u/..a", 200, 8, "u|..a"},
        {GN_HTTP_GET, "/tree/u/a/../b", 400, 0, ""},
        {GN_HTTP_GET, "/tree/u/%2e%2e%2Fb", 400, 0, ""},
        {GN_HTTP_GET, "/tree/u//a", 400, 0, ""},
        {GN_HTTP_GET, "/tree/u/a%00", 400, 0, ""},
    };
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++) {
        struct gn_router_match m;
        char params[256] = "";
        size_t len = 0;
        find(&m, rows[i].method, rows[i].path);
        if (m.status != rows[i].status)
            fail_msg("%s: %u", rows[i].path, m.status);
        if (m.status != 200)
            continue;
        assert_int_equal(m.route->id, rows[i].id);
        for (size_t k = 0; k < m.params_len; k++)
            len += (size_t)snprintf(params + len, sizeof params - len, "%s%.*s", k ? "|" : "", (int)m.params[k].len,
                                    (const char *)m.params[k].data);
        assert_string_equal(params, rows[i].params);
    }
}

static void a_wrong_method_is_told_the_right_ones(void **state)
{
    struct gn_router_match m;
    (void)state;
    find(&m, GN_HTTP_PATCH, "/v1/kv/own/a");
    assert_int_equal(m.status, 405);
    assert_string_equal(m.allow, "GET, HEAD, PUT, DELETE");
    find(&m, GN_HTTP_DELETE, "/v1/node");
    assert_string_equal(m.allow, "GET, HEAD");
    find(&m, GN_HTTP_GET, "/v1/opt");
    assert_string_equal(m.allow, "OPTIONS");
}

static void parameters_have_a_limit(void **state)
{
    struct gn_router_match m;
    char path[GN_ROUTER_TEXT_MAX + 64];
    (void)state;
    int n = snprintf(path, sizeof path, "/v1/kv/s/");
    memset(path + n, 'k', GN_ROUTER_TEXT_MAX - 1);
    path[(size_t)n + GN_ROUTER_TEXT_MAX - 1] = '\0';
    find(&m, GN_HTTP_GET, path);
    assert_int_equal(m.status, 200);
    assert_int_equal(m.params[1].len, GN_ROUTER_TEXT_MAX - 1);
    (void)snprintf(path + strlen(path), 2, "k");
    find(&m, GN_HTTP_GET, path);
    assert_int_equal(m.status, 414);
}

static void query_parameters_are_decoded_and_unique(void **state)
{
    static const struct {
        const char *query;
        enum gn_err err;
        const char *value;
    } rows[] = {
        {"", GN_E_NOT_FOUND, ""},
        {"b=1", GN_E_NOT_FOUND, ""},
        {"a=1", GN_OK, "1"},
        {"a", GN_OK, ""},
        {"a=", GN_OK, ""},
        {"x&&a=1&y", GN_OK, "1"},
        {"a=b=c", GN_OK, "b=c"},
        {"a=b+c%2Bd", GN_OK, "b c+d"},
        {"a=1&a=2", GN_E_INVALID, ""},
        {"%61=1", GN_OK, "1"},
        {"a=1&%61=2", GN_E_INVALID, ""},
        {"a%00=1", GN_E_NOT_FOUND, ""},
        {"a=%4", GN_OK, "%4"}, /* as the URL standard decodes it */
        {"A=1", GN_E_NOT_FOUND, ""},
        {"aa=1", GN_E_NOT_FOUND, ""},
        {"a=12345678", GN_OK, "12345678"},
        {"a=123456789", GN_E_LIMIT, ""},
    };
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++) {
        uint8_t value[8];
        size_t len = 99;
        enum gn_err err = gn_router_query(value, &len, sizeof value, gn_slice_str(rows[i].query), "a");
        if (err != rows[i].err)
            fail_msg("%s: %s", rows[i].query, gn_err_name(err));
        if (!err) {
            assert_int_equal(len, strlen(rows[i].value));
            assert_memory_equal(value, rows[i].value, len);
        }
    }
}

static void any_number_of_parameters_is_found_by_name(void **state)
{
    static const char *const rows[][2] = {{"a", "1"}, {"d", "4"}, {"e", "5 5"}, {"f", "66"}, {"g", "7/%"}};
    char path[GN_ROUTER_TEXT_MAX + 64] = "/many/1/2/3/4/5%205/x/66/7/%25";
    struct gn_router_match m;
    (void)state;
    find(&m, GN_HTTP_GET, path);
    assert_int_equal(m.params_len, GN_ROUTER_PARAMS_MAX);
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++)
        assert_true(gn_http_slice_is(gn_router_param(&m, rows[i][0]), rows[i][1]));
    assert_null(gn_router_param(&m, "x").data);
    assert_true(gn_http_slice_is(gn_router_subpath(&m, gn_slice_str(path)), "/7/%25"));
    /* The other parameters need six bytes, and the lengths of the last three need another six. */
    for (unsigned spare = 0; spare < 16; spare++) {
        (void)snprintf(path, sizeof path, "/many/%0*d/2/3/4/5/x/6/7", (int)(GN_ROUTER_TEXT_MAX - spare), 1);
        find(&m, GN_HTTP_GET, path);
        assert_int_equal(m.status, spare < 12 ? 414 : 200);
        assert_int_equal(gn_router_param(&m, "g").len, spare >= 12);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(paths_find_their_routes),
        cmocka_unit_test(a_wrong_method_is_told_the_right_ones),
        cmocka_unit_test(parameters_have_a_limit),
        cmocka_unit_test(any_number_of_parameters_is_found_by_name),
        cmocka_unit_test(query_parameters_are_decoded_and_unique),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
