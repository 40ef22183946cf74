/* tests/unit/base/test_plain.c - text in the forms that other programs save it in. */
#include "tests/support/gn_cmocka.h"

#include <string.h>

#include "base/check.h"
#include "base/plain.h"

/* The bytes of a literal, NUL bytes too. */
#define BYTES(s) (s), sizeof(s) - 1U

static enum gn_err make_plain(char out[256], struct gn_plain_error *e, const char *bytes, size_t len)
{
    const struct gn_alloc *alloc = gn_alloc_default();
    uint8_t *text = gn_alloc_zeroed(alloc, len + 1U, 1);

    assert_non_null(text);
    memcpy(text, bytes, len);
    enum gn_err err = gn_plain_lines(alloc, &text, &len, e);
    if (err == GN_OK) {
        assert_true(len < 256);
        assert_int_equal(strlen((const char *)text), len);
        memcpy(out, text, len + 1U);
    }
    gn_alloc_free(alloc, text);
    return err;
}

static void every_form_of_a_text_is_the_same_text(void **state)
{
    static const struct {
        const char *bytes;
        size_t len;
    } forms[] = {
        {BYTES("a = 1\nb\n")},
        {BYTES("a = 1\r\nb\r\n")},
        {BYTES("a = 1\rb\r")},
        {BYTES("\xef\xbb\xbf"
               "a = 1\nb\n")},
        {BYTES("\xff\xfe"
               "a\0 \0=\0 \0001\0\r\0\n\0b\0\n\0")},
        {BYTES("\xfe\xff\0a\0 \0=\0 \0001\0\n\0b\0\n")},
        {BYTES("a = 1\r\nb\r\n\x1a")},
    };

    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(forms); i++) {
        char out[256];

        assert_int_equal(make_plain(out, &(struct gn_plain_error){0}, forms[i].bytes, forms[i].len), GN_OK);
        assert_string_equal(out, "a = 1\nb\n");
    }
}

static void other_characters_stay_as_they_are(void **state)
{
    char out[256];

    (void)state;
    assert_int_equal(make_plain(out, &(struct gn_plain_error){0}, BYTES("\xff\xfe\xe4\0\xac\x20\x3d\xd8\x00\xde")),
                     GN_OK);
    assert_string_equal(out, "\xc3\xa4\xe2\x82\xac\xf0\x9f\x98\x80");
    assert_int_equal(make_plain(out, &(struct gn_plain_error){0}, BYTES("caf\xe9 \xf0\x9f\x98\x80 \xe2\x80")),
                     GN_OK); /* no UTF-8 in it */
    assert_string_equal(out, "caf\xe9 \xf0\x9f\x98\x80 \xe2\x80");
    assert_int_equal(make_plain(out, &(struct gn_plain_error){0}, BYTES("")), GN_OK);
    assert_string_equal(out, "");
    assert_int_equal(make_plain(out, &(struct gn_plain_error){0}, BYTES("\xff\xfe")), GN_OK);
    assert_string_equal(out, "");
    assert_int_equal(make_plain(out, &(struct gn_plain_error){0}, BYTES("no end")), GN_OK);
    assert_string_equal(out, "no end");
}

static void bytes_that_are_not_text_are_refused_with_their_line(void **state)
{
    static const struct {
        const char *bytes;
        size_t len;
        unsigned line;
        const char *cause;
    } files[] = {
        {BYTES("\xff\xfex\0y"), 1, "invalid UTF-16"},
        {BYTES("\xff\xfe\r\0\n\0\x3d\xd8"), 2, "invalid UTF-16"},
        {BYTES("\xff\xfe\x3d\xd8\x3d\xd8"), 1, "invalid UTF-16"},
        {BYTES("\xfe\xff\0\r\0\r\xde\x00\x00\x61"), 3, "invalid UTF-16"},
        {BYTES("x\0y\0"), 1, "without a byte order mark"},
        {BYTES("\0x\0y"), 1, "without a byte order mark"},
        {BYTES("x\r\ny\nz\0\r\0\n\0"), 3, "without a byte order mark"},
        {BYTES("\xff\xfe\0\0x\0\0\0"), 1, "NUL byte"}, /* UTF-32 */
    };

    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(files); i++) {
        struct gn_plain_error e = {0};
        char out[256];

        assert_int_equal(make_plain(out, &e, files[i].bytes, files[i].len), GN_E_MALFORMED);
        assert_int_equal(e.line, files[i].line);
        assert_non_null(strstr(e.cause, files[i].cause));
    }
}

static void spaces_are_trimmed_only_at_the_ends(void **state)
{
    static const char text[] = "\xef\xbb\xbf\xc2\xa0x\xe3\x80\x80y\xe2\x80\x8b \t";
    struct gn_slice rest = gn_slice_str(text);
    uint8_t copy[sizeof text];
    char out[256];

    (void)state;
    assert_int_equal(make_plain(out, &(struct gn_plain_error){0}, BYTES(text)), GN_OK);
    assert_string_equal(out, text + 3);
    assert_true(gn_slice_eq(gn_plain_trim(rest), gn_slice_str("x\xe3\x80\x80y")));
    assert_true(gn_slice_eq(gn_plain_word(&rest), gn_slice_str("x")));
    assert_true(gn_slice_eq(gn_plain_word(&rest), gn_slice_str("y")));
    assert_int_equal(gn_plain_word(&rest).len, 0);
    assert_true(gn_plain_has_hidden(gn_slice_str(text)));
    assert_false(gn_plain_has_hidden(gn_slice_str("caf\xc3\xa9 \t\xa0")));
    memcpy(copy, text, sizeof text);
    assert_int_equal(gn_plain_simplify(copy, sizeof text - 1U), 6);
    assert_memory_equal(copy, " x y \t", 6);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_form_of_a_text_is_the_same_text),
        cmocka_unit_test(other_characters_stay_as_they_are),
        cmocka_unit_test(bytes_that_are_not_text_are_refused_with_their_line),
        cmocka_unit_test(spaces_are_trimmed_only_at_the_ends),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
