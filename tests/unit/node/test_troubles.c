/* tests/unit/node/test_troubles.c - what went wrong lately, kept for `ghostnet doctor`. */
#include <string.h>

#include "node/events/recent_errors.h"
#include "tests/support/gn_cmocka.h"

static struct gn_recent_errors troubles;
static struct gn_recent_error list[GN_RECENT_ERRORS_MAX];

static int start(void **state)
{
    (void)state;
    return gn_recent_errors_init(&troubles) == GN_OK ? 0 : -1;
}

static int end(void **state)
{
    (void)state;
    gn_recent_errors_fini(&troubles);
    return 0;
}

static void note(enum gn_log_level level, const char *event, const char *path, gn_time_us now)
{
    const struct gn_field fields[] = {GN_F_ERR("err", GN_E_NO_SPACE), GN_F_STR("path", path)};
    gn_recent_errors_note(&troubles, level, event, fields, 2, now);
}

static void the_last_words_of_each_kind_are_kept(void **state)
{
    (void)state;
    note(GN_LOG_ERROR, "store.write.failed", "/a", GN_SECONDS(1));
    note(GN_LOG_WARN, "udp.open.failed", "/b", GN_SECONDS(2));
    note(GN_LOG_ERROR, "store.write.failed", "/c", GN_SECONDS(3));
    note(GN_LOG_INFO, "node.ready", "/d", GN_SECONDS(4));
    note(GN_LOG_INFO, "files.provider.dropped", "/e", GN_SECONDS(5));
    assert_int_equal(gn_recent_errors_list(&troubles, list, GN_SECONDS(6)), 3);
    assert_string_equal(list[0].event, "files.provider.dropped");
    assert_string_equal(list[1].event, "store.write.failed");
    assert_int_equal(list[1].times, 2);
    assert_int_equal(list[1].at, GN_SECONDS(3));
    assert_string_equal(list[1].text, "err=NO_SPACE path=/c");
    assert_non_null(strstr(list[1].advice, "space"));
    assert_string_equal(list[2].event, "udp.open.failed");
}

static void what_is_an_hour_old_is_over(void **state)
{
    (void)state;
    note(GN_LOG_WARN, "udp.open.failed", "/", GN_SECONDS(1));
    note(GN_LOG_WARN, "clock.jumped", "/", GN_MINUTES(30));
    assert_int_equal(gn_recent_errors_list(&troubles, list, GN_MINUTES(61)), 1);
    assert_string_equal(list[0].event, "clock.jumped");
    assert_int_equal(gn_recent_errors_list(&troubles, list, GN_HOURS(2)), 0);
}

static void a_flood_of_warnings_does_not_push_out_an_error(void **state)
{
    static const char *const names[] = {"w.a", "w.b", "w.c", "w.d", "w.e", "w.f", "w.g", "w.h",
                                        "w.i", "w.j", "w.k", "w.l", "w.m", "w.n", "w.o", "w.p"};
    (void)state;
    note(GN_LOG_ERROR, "store.write.failed", "/a", 1);
    for (unsigned i = 0; i < sizeof names / sizeof *names; i++)
        note(GN_LOG_WARN, names[i], "/", 2 + i);
    assert_int_equal(gn_recent_errors_list(&troubles, list, 100), GN_RECENT_ERRORS_MAX);
    assert_string_equal(list[GN_RECENT_ERRORS_MAX - 1].event, "store.write.failed");
    assert_string_equal(list[0].event, "w.p");
}

static void long_words_are_cut_between_characters(void **state)
{
    char path[400] = "x";
    (void)state;
    for (unsigned i = 0; i < 150; i++)
        memcpy(path + 1 + 2 * i, "\xc3\xa4", 3);
    for (unsigned odd = 0; odd < 2; odd++) {
        note(GN_LOG_WARN, "files.changed", path + odd, 1);
        assert_int_equal(gn_recent_errors_list(&troubles, list, 1), 1);
        const size_t len = strlen(list[0].text);
        assert_in_range(len, GN_RECENT_ERRORS_TEXT_MAX - 2, GN_RECENT_ERRORS_TEXT_MAX - 1);
        assert_int_equal((unsigned char)list[0].text[len - 1], 0xa4);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_last_words_of_each_kind_are_kept, start, end),
        cmocka_unit_test_setup_teardown(what_is_an_hour_old_is_over, start, end),
        cmocka_unit_test_setup_teardown(a_flood_of_warnings_does_not_push_out_an_error, start, end),
        cmocka_unit_test_setup_teardown(long_words_are_cut_between_characters, start, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
