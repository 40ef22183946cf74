/* tests/unit/overlay/test_wrapped.c - links and tickets keep their meaning when a mail program wraps or encodes them.
 */
#include "tests/support/gn_cmocka.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/pasted.h"
#include "overlay/files/link.h"

#define ID "aaaqeayeaudaocajbifqydiob4ibceqtcqkrmfyydenbwha5dypq"
#define PEER4 "peer=" ID "@192.0.2.17:4747"
#define PEER6 "peer=" ID "@[2001:db8::12:7]:4747"
#define TEXT_MAX 4096U

/* Breaks `scheme` and `body` into lines of `width` characters. The scheme itself is never broken. */
static void wrap_text(char out[TEXT_MAX], const char *scheme, const char *body, size_t width, const char *line_break)
{
    size_t len = (size_t)snprintf(out, TEXT_MAX, "%s", scheme), column = len;
    for (const char *c = body; *c; c++, column++) {
        if (column == width) {
            len += (size_t)snprintf(out + len, TEXT_MAX - len, "%s", line_break);
            column = 0;
        }
        out[len++] = *c;
    }
    (void)snprintf(out + len, TEXT_MAX - len, "\n");
}

static void check_every_width(const char *scheme, const char *body, const char *after)
{
    static const char *const line_breaks[] = {"\n", "\r\n", "\n> ", "\n    ", "=\n"};
    char text[TEXT_MAX], out[TEXT_MAX];
    for (size_t width = 20; width <= 130; width++) {
        for (size_t i = 0; i < GN_ARRAY_LEN(line_breaks); i++) {
            size_t len = 0;
            wrap_text(text, scheme, body, width, line_breaks[i]);
            (void)snprintf(text + strlen(text), TEXT_MAX - strlen(text), "%s", after);
            assert_int_equal(gn_pasted_link(out, &len, sizeof out, scheme, gn_slice_str(text)), GN_OK);
            if (strcmp(out, body) != 0)
                fail_msg("wrapped at %zu:\n%s\nwas read as\n%s", width, text, out);
        }
    }
}

static void a_ticket_survives_wrapping_at_any_width(void **state)
{
    (void)state;
    check_every_width("ghostspace:", ID "?read=" ID ",seal=" ID ",write=" ID ID ID ID "," PEER6 "," PEER4, "");
    check_every_width("ghostspace:", ID "?read=" ID ",seal=,owner=" ID, "thanks\n");
    check_every_width("ghostspace:", ID "?read=" ID ",write=" ID ID ID, "Best wishes\n");
}

static void a_link_survives_wrapping_at_any_width(void **state)
{
    (void)state;
    check_every_width("ghost:", ID "?name=my%20big%20pics&size=123456&kind=folder&" PEER4 "&" PEER6, "bob@example.com");
    check_every_width("ghost:", ID "?name=x&size=1&" PEER4, "Note: it is large");
}

static void check_name(const char *value, const char *name)
{
    char text[GN_FILE_LINK_MAX + 1U];
    struct gn_file_link link;
    (void)snprintf(text, sizeof text, "ghost:" ID "?name=%s&size=1", value);
    for (unsigned round = 0; round < 2; round++) { /* The second round reads the printed link. */
        assert_int_equal(gn_file_link_parse(&link, text, strlen(text)), GN_OK);
        assert_string_equal(link.file_name, name);
        gn_file_link_print(text, &link);
    }
}

static void a_name_that_was_encoded_twice_is_restored(void **state)
{
    (void)state;
    check_name("my%2520big%2520pics", "my big pics");
    check_name("my%252520pics", "my pics");
    check_name("Gr%25C3%25BCn", "Gr\xc3\xbcn");
}

static void a_percent_sign_in_a_name_is_kept(void **state)
{
    (void)state;
    check_name("a%25%320b", "a%20b");
    check_name("100%25", "100%");
    check_name("50%2550", "50%50");
    check_name("a%20b%2520c", "a b%20c");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_ticket_survives_wrapping_at_any_width),
        cmocka_unit_test(a_link_survives_wrapping_at_any_width),
        cmocka_unit_test(a_name_that_was_encoded_twice_is_restored),
        cmocka_unit_test(a_percent_sign_in_a_name_is_kept),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
