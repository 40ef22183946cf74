/* tests/unit/transport/http/test_url.c - URLs: RFC 3986's own examples, and what must be refused. */
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "tests/support/gn_cmocka.h"
#include "transport/http/date.h"
#include "transport/http/url.h"

static enum gn_err resolve(char out[512], const char *base, const char *reference)
{
    struct gn_writer w;
    struct gn_url from;
    char text[256];
    if (base) {
        gn_writer_init(&w, (uint8_t *)text, sizeof text);
        assert_int_equal(gn_url_resolve(&w, NULL, gn_slice_str(base)), GN_OK);
        assert_int_equal(gn_url_parse(&from, gn_slice_of(text, w.len)), GN_OK);
    }
    gn_writer_init(&w, (uint8_t *)out, 511);
    enum gn_err err = gn_url_resolve(&w, base ? &from : NULL, gn_slice_str(reference));
    out[err ? 0 : w.len] = '\0';
    return err;
}

/* Section 5.4, without the schemes that are not ours. */
static void references_are_resolved_as_the_rfc_says(void **state)
{
    static const char *const rows[][2] = {
        {"g", "http://a/b/c/g"},
        {"./g", "http://a/b/c/g"},
        {"g/", "http://a/b/c/g/"},
        {"/g", "http://a/g"},
        {"//g", "http://g/"},
        {"?y", "http://a/b/c/d;p?y"},
        {"g?y", "http://a/b/c/g?y"},
        {"#s", "http://a/b/c/d;p?q"},
        {"g#s", "http://a/b/c/g"},
        {"g?y#s", "http://a/b/c/g?y"},
        {";x", "http://a/b/c/;x"},
        {"g;x?y#s", "http://a/b/c/g;x?y"},
        {"", "http://a/b/c/d;p?q"},
        {".", "http://a/b/c/"},
        {"./", "http://a/b/c/"},
        {"..", "http://a/b/"},
        {"../", "http://a/b/"},
        {"../g", "http://a/b/g"},
        {"../..", "http://a/"},
        {"../../", "http://a/"},
        {"../../g", "http://a/g"},
        {"../../../g", "http://a/g"},
        {"../../../../g", "http://a/g"},
        {"/./g", "http://a/g"},
        {"/../g", "http://a/g"},
        {"g.", "http://a/b/c/g."},
        {".g", "http://a/b/c/.g"},
        {"g..", "http://a/b/c/g.."},
        {"./../g", "http://a/b/g"},
        {"./g/.", "http://a/b/c/g/"},
        {"g/./h", "http://a/b/c/g/h"},
        {"g/../h", "http://a/b/c/h"},
        {"g;x=1/./y", "http://a/b/c/g;x=1/y"},
        {"g;x=1/../y", "http://a/b/c/y"},
        {"g?y/./x", "http://a/b/c/g?y/./x"},
        {"2027-01-02T10:00.log", "http://a/b/c/2027-01-02T10:00.log"},
        {"log_10:00", "http://a/b/c/log_10:00"},
        {"g/h:i", "http://a/b/c/g/h:i"},
        {"g?h:i", "http://a/b/c/g?h:i"},
        {"HTTPS://EXAMPLE.org:443/A b\xc3\xa4?x=\"", "https://example.org/A%20b%C3%A4?x=%22"},
        {"http://h:8080", "http://h:8080/"},
        {"http://[::1]:80?x", "http://[::1]/?x"},
    };
    char out[512];
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++) {
        assert_int_equal(resolve(out, "http://a/b/c/d;p?q", rows[i][0]), GN_OK);
        assert_string_equal(out, rows[i][1]);
    }
}

static void what_is_no_url_is_refused(void **state)
{
    static const char *const rows[] = {"",
                                       "a",
                                       "/a",
                                       "http:a",
                                       "http://",
                                       "http:///a",
                                       "http://a:b/",
                                       "http://u@a/",
                                       "http://u:p@a/",
                                       "gopher://a/",
                                       "http://a\x01/",
                                       "http://a/\n",
                                       "http://a%62/",
                                       "http://a:99999/",
                                       "http://a:0/",
                                       "https://[::1]:00",
                                       "unix:",
                                       "http://\xc3\xa4.de/"};
    char out[512];
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++)
        assert_int_equal(resolve(out, NULL, rows[i]), GN_E_INVALID);
}

static void a_unix_socket_has_its_own_form(void **state)
{
    char out[512], origin[GN_URL_ORIGIN_MAX];
    struct gn_url u;
    (void)state;
    assert_int_equal(resolve(out, NULL, "unix:/run/a%3Ab.sock:/v1/x?y"), GN_OK);
    assert_string_equal(out, "unix:/run/a%3Ab.sock:/v1/x?y");
    assert_int_equal(gn_url_parse(&u, gn_slice_str(out)), GN_OK);
    assert_int_equal(u.scheme, GN_URL_UNIX);
    assert_true(gn_slice_eq(u.host, gn_slice_str("/run/a%3Ab.sock")));
    assert_true(gn_slice_eq(u.target, gn_slice_str("/v1/x?y")));
    assert_true(gn_slice_eq(gn_url_path(&u), gn_slice_str("/v1/x")));
    gn_url_origin(origin, &u);
    assert_string_equal(origin, "unix:/run/a%3Ab.sock");
    assert_int_equal(resolve(out, "unix:/s:/a/b", "c"), GN_OK);
    assert_string_equal(out, "unix:/s:/a/c");
    assert_int_equal(resolve(out, NULL, "unix:/s"), GN_OK);
    assert_string_equal(out, "unix:/s:/");
    assert_int_equal(resolve(out, "unix:/s:/a", "//host/b"), GN_E_INVALID);
}

static void a_socket_whose_encoded_path_is_too_long_is_refused(void **state)
{
    char out[512], text[128] = "unix:/";
    struct gn_url u;
    size_t len = strlen(text), letters = (GN_URL_HOST_MAX - 1) / 3; /* each becomes three bytes */
    (void)state;
    memset(text + len, 0x88, letters);
    assert_int_equal(resolve(out, NULL, text), GN_OK);
    assert_int_equal(gn_url_parse(&u, gn_slice_str(out)), GN_OK);
    memset(text + len, 0x88, letters + 1);
    assert_int_equal(resolve(out, NULL, text), GN_E_LIMIT);
}

static void origins_are_scheme_host_and_port(void **state)
{
    struct gn_url a, b;
    char text[GN_URL_ORIGIN_MAX];
    (void)state;
    assert_int_equal(gn_url_parse(&a, gn_slice_str("https://a/x")), GN_OK);
    assert_int_equal(gn_url_parse(&b, gn_slice_str("wss://a/y")), GN_OK);
    assert_true(gn_url_same_origin(&a, &b));
    gn_url_origin(text, &b);
    assert_string_equal(text, "https://a:443");
    gn_url_authority(text, &b);
    assert_string_equal(text, "a");
    assert_int_equal(gn_url_parse(&b, gn_slice_str("http://a:443/")), GN_OK);
    assert_false(gn_url_same_origin(&a, &b));
    gn_url_authority(text, &b);
    assert_string_equal(text, "a:443");
}

static void dates_come_in_many_forms(void **state)
{
    static const struct {
        const char *text;
        gn_wall_s at;
    } rows[] = {
        {"Sun, 06 Nov 1994 08:49:37 GMT", 784111777},  {"Sunday, 06-Nov-94 08:49:37 GMT", 784111777},
        {"Sun Nov  6 08:49:37 1994", 784111777},       {"Thu, 01 Jan 1970 00:00:00 GMT", 0},
        {"Wed, 29-Feb-2028 23:59:59 GMT", 1835481599}, {"1 Jan 1969 0:0:0", 0},
    };
    static const char *const bad[] = {"",
                                      "now",
                                      "Sun, 06 Nov 1994",
                                      "31 Feb 2024 00:00:00",
                                      "1 Jan 2024 24:00:00",
                                      "00:00:00",
                                      "1 Jan 1600 00:00:00",
                                      "1 Foo 2024 00:00:00"};
    gn_wall_s at;
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++) {
        assert_int_equal(gn_date_parse(&at, gn_slice_str(rows[i].text)), GN_OK);
        assert_int_equal(at, rows[i].at);
    }
    for (size_t i = 0; i < GN_ARRAY_LEN(bad); i++)
        assert_int_equal(gn_date_parse(&at, gn_slice_str(bad[i])), GN_E_INVALID);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(references_are_resolved_as_the_rfc_says),
        cmocka_unit_test(what_is_no_url_is_refused),
        cmocka_unit_test(a_unix_socket_has_its_own_form),
        cmocka_unit_test(a_socket_whose_encoded_path_is_too_long_is_refused),
        cmocka_unit_test(origins_are_scheme_host_and_port),
        cmocka_unit_test(dates_come_in_many_forms),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
