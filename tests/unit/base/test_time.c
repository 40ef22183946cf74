/* tests/unit/base/test_time.c - arithmetic that cannot wrap, and RFC 3339 stamps. */
#include "base/delay.h"
#include "tests/support/gn_cmocka.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/rng.h"
#include "base/stamp.h"
#include "base/time.h"

static void sums_and_differences_saturate(void **state)
{
    (void)state;
    assert_int_equal(gn_time_add(1, 2), 3);
    assert_int_equal(gn_time_add(GN_TIME_NEVER, 1), GN_TIME_NEVER);
    assert_int_equal(gn_time_add(5, GN_TIME_NEVER), GN_TIME_NEVER);
    assert_int_equal(gn_time_add(GN_TIME_NEVER - 1, 1), GN_TIME_NEVER);
    assert_int_equal(gn_time_add(GN_TIME_NEVER - 1, 2), GN_TIME_NEVER);
    assert_int_equal(gn_time_sub(5, 3), 2);
    assert_int_equal(gn_time_sub(3, 5), 0);
    assert_int_equal(gn_time_sub(GN_TIME_NEVER, 5), GN_TIME_NEVER);
    assert_int_equal(gn_time_min(3, 5), 3);
    assert_int_equal(gn_time_min(5, 3), 3);
    assert_int_equal(gn_time_max(3, 5), 5);
    assert_int_equal(gn_time_max(5, 3), 5);
    assert_int_equal(gn_time_seconds(GN_SECONDS(7) - 1U), 6);
    assert_int_equal(gn_time_seconds(GN_TIME_NEVER), UINT32_MAX);
}

static void time_units_multiply_up(void **state)
{
    (void)state;
    assert_int_equal(GN_MS(3), 3000);
    assert_int_equal(GN_SECONDS(3), 3000000);
    assert_int_equal(GN_MINUTES(3), 180000000);
    assert_int_equal(GN_HOURS(300), UINT64_C(1080000000000));
}

static void check_stamp(uint64_t ms, const char *expected)
{
    char out[GN_STAMP_MAX];

    gn_stamp_print_ms(out, ms);
    assert_string_equal(out, expected);
}

static void stamps_of_known_moments(void **state)
{
    char out[GN_STAMP_MAX];

    (void)state;
    check_stamp(0, "1970-01-01T00:00:00.000Z");
    check_stamp(UINT64_C(951782399999), "2000-02-28T23:59:59.999Z");
    check_stamp(UINT64_C(951782400000), "2000-02-29T00:00:00.000Z");
    check_stamp(UINT64_C(4107542400000), "2100-03-01T00:00:00.000Z");
    check_stamp(UINT64_C(253402300799999), "9999-12-31T23:59:59.999Z");
    check_stamp(UINT64_C(253402300800000), "9999-12-31T23:59:59.999Z");
    check_stamp(UINT64_MAX, "9999-12-31T23:59:59.999Z");
    gn_stamp_print(out, 86399);
    assert_string_equal(out, "1970-01-01T23:59:59Z");
    gn_stamp_print(out, UINT64_MAX);
    assert_string_equal(out, "9999-12-31T23:59:59Z");
}

static void stamps_agree_with_the_c_library(void **state)
{
    struct gn_rng rng;

    (void)state;
    gn_rng_init_test(&rng, 1, 0);
    for (int i = 0; i < 20000; i++) {
        uint64_t wall = gn_rng_below(&rng, sizeof(time_t) < 8U ? INT32_MAX : UINT64_C(253402300800));
        time_t t = (time_t)wall;
        char expected[64];
        char out[GN_STAMP_MAX];
        struct tm tm;

        assert_non_null(gmtime_r(&t, &tm));
        assert_true(strftime(expected, sizeof expected, "%Y-%m-%dT%H:%M:%SZ", &tm) > 0);
        gn_stamp_print(out, wall);
        assert_string_equal(out, expected);
    }
}

static void a_delay_doubles_up_to_its_cap_without_overflow(void **state)
{
    (void)state;
    assert_int_equal(gn_delay_doubled(3, 0, 25), 3);
    assert_int_equal(gn_delay_doubled(3, 3, 25), 24);
    assert_int_equal(gn_delay_doubled(3, 4, 25), 25);
    assert_int_equal(gn_delay_doubled(30, 0, 25), 25);
    assert_int_equal(gn_delay_doubled(3, 63, GN_TIME_NEVER), GN_TIME_NEVER);
    assert_int_equal(gn_delay_doubled(3, 64, 25), 25);
    assert_int_equal(gn_delay_next(0, 3, 25), 3);
    assert_int_equal(gn_delay_next(12, 3, 25), 24);
    assert_int_equal(gn_delay_next(24, 3, 25), 25);
    assert_int_equal(gn_delay_next(UINT64_C(1) << 63, 3, 25), 25);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_delay_doubles_up_to_its_cap_without_overflow),
        cmocka_unit_test(sums_and_differences_saturate),
        cmocka_unit_test(time_units_multiply_up),
        cmocka_unit_test(stamps_of_known_moments),
        cmocka_unit_test(stamps_agree_with_the_c_library),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
