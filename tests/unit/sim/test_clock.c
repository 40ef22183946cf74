/* tests/unit/sim/test_clock.c - monotonic and wall time of a machine whose clocks are wrong. */
#include "tests/support/gn_cmocka.h"

#include "sim/testbed/clock.h"

#define T GN_SECONDS(1000)

static void a_right_clock_shows_the_time(void **state)
{
    struct gn_clock c;

    (void)state;
    gn_clock_init(&c, T);
    assert_int_equal(gn_clock_at(&c, T + 5), T + 5);
    assert_int_equal(gn_clock_when(&c, T + 5), T + 5);
    assert_int_equal(gn_clock_wall(&c, T + 5), T + 5);
    assert_true(gn_clock_when(&c, GN_TIME_NEVER) == GN_TIME_NEVER);
}

static void a_drifting_clock_gains_and_loses(void **state)
{
    struct gn_clock c;

    (void)state;
    gn_clock_init(&c, T);
    gn_clock_drift(&c, 200, T);
    assert_int_equal(gn_clock_at(&c, T + GN_HOURS(1)), T + GN_HOURS(1) + GN_MS(720));
    assert_int_equal(gn_clock_wall(&c, T + GN_HOURS(1)), T + GN_HOURS(1) + GN_MS(720));
    gn_clock_drift(&c, -200, T + GN_HOURS(1)); /* what was gained stays */
    assert_int_equal(gn_clock_at(&c, T + GN_HOURS(2)), T + GN_HOURS(2));
}

static void the_time_at_which_a_clock_shows_a_value_is_never_early(void **state)
{
    struct gn_clock c;

    (void)state;
    for (int32_t ppm = -GN_CLOCK_DRIFT_MAX; ppm <= GN_CLOCK_DRIFT_MAX; ppm += 33333) {
        gn_clock_init(&c, T);
        gn_clock_drift(&c, ppm, T);
        for (gn_time_us at = T; at < T + 3000000; at += 77777) {
            gn_time_us when = gn_clock_when(&c, at);
            assert_true(gn_clock_at(&c, when) >= at);
            assert_true(when == T || gn_clock_at(&c, when - 1U) <= at);
        }
    }
}

static void a_jump_moves_the_wall_alone(void **state)
{
    struct gn_clock c;

    (void)state;
    gn_clock_init(&c, T);
    gn_clock_jump(&c, 7200000000);
    assert_int_equal(gn_clock_wall(&c, T), T + GN_HOURS(2));
    assert_int_equal(gn_clock_at(&c, T), T);
    gn_clock_jump(&c, -INT64_C(900000000000));
    assert_int_equal(gn_clock_wall(&c, T), 0); /* not before the beginning of counting */
}

static void a_suspended_machine_loses_monotonic_time_only(void **state)
{
    struct gn_clock c;

    (void)state;
    gn_clock_init(&c, T);
    gn_clock_sleep(&c, GN_CLOCK_SUSPENDED, T + GN_HOURS(8), T);
    assert_int_equal(gn_clock_at(&c, T + GN_HOURS(5)), T);
    assert_int_equal(gn_clock_wall(&c, T + GN_HOURS(5)), T + GN_HOURS(5));
    gn_clock_wake(&c, T + GN_HOURS(8));
    assert_int_equal(gn_clock_at(&c, T + GN_HOURS(8) + 7), T + 7);
    assert_int_equal(gn_clock_when(&c, T + 7), T + GN_HOURS(8) + 7);
    assert_int_equal(gn_clock_wall(&c, T + GN_HOURS(8) + 7), T + GN_HOURS(8) + 7);
}

static void a_frozen_process_loses_nothing(void **state)
{
    struct gn_clock c;

    (void)state;
    gn_clock_init(&c, T);
    gn_clock_sleep(&c, GN_CLOCK_FROZEN, T + GN_SECONDS(20), T);
    assert_int_equal(c.sleep, GN_CLOCK_FROZEN);
    gn_clock_wake(&c, T + GN_SECONDS(20));
    assert_int_equal(gn_clock_at(&c, T + GN_SECONDS(20)), T + GN_SECONDS(20));
    assert_int_equal(gn_clock_wall(&c, T + GN_SECONDS(20)), T + GN_SECONDS(20));
}

static void drift_and_suspend_together(void **state)
{
    struct gn_clock c;

    (void)state;
    gn_clock_init(&c, T);
    gn_clock_drift(&c, 100000, T);
    gn_clock_sleep(&c, GN_CLOCK_SUSPENDED, T + 3000, T + 1000);
    gn_clock_sleep(&c, GN_CLOCK_SUSPENDED, T + 5000, T + 3000); /* again, at once */
    gn_clock_wake(&c, T + 5000);
    assert_int_equal(gn_clock_at(&c, T + 6000), T + 2200);
    assert_int_equal(gn_clock_wall(&c, T + 6000), T + 6600);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_right_clock_shows_the_time),
        cmocka_unit_test(a_drifting_clock_gains_and_loses),
        cmocka_unit_test(the_time_at_which_a_clock_shows_a_value_is_never_early),
        cmocka_unit_test(a_jump_moves_the_wall_alone),
        cmocka_unit_test(a_suspended_machine_loses_monotonic_time_only),
        cmocka_unit_test(a_frozen_process_loses_nothing),
        cmocka_unit_test(drift_and_suspend_together),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
