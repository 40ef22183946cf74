/* tests/unit/sim/test_path.c - bursts have their share and length whatever is sent; queues drain and overflow. */
#include "tests/support/gn_cmocka.h"

#include "sim/testbed/path.h"

#define GOOD ((uint32_t)GN_SECONDS(9))
#define BAD ((uint32_t)GN_SECONDS(1))

static void a_tenth_of_the_time_is_bad(void **state)
{
    struct gn_path p = {0};
    unsigned bad = 0, turns = 0, was = 0;

    (void)state;
    for (gn_time_us t = 1; t < GN_HOURS(10); t += GN_MS(100)) {
        unsigned is = gn_path_is_bad(&p, 1, 7, GOOD, BAD, t);
        bad += is;
        turns += is && !was;
        was = is;
    }
    assert_in_range(bad, 33000, 39000); /* of 360,000 */
    assert_in_range(turns, 3000, 3700); /* 3,600, and some are shorter than the step */
}

static void bursts_do_not_depend_on_how_often_one_asks(void **state)
{
    struct gn_path a = {0}, b = {0};

    (void)state;
    for (gn_time_us t = GN_SECONDS(10); t < GN_MINUTES(30); t += GN_MS(10)) {
        bool is = gn_path_is_bad(&a, 1, 7, GOOD, BAD, t);
        if (t % GN_SECONDS(7) == 0) {
            assert_int_equal(gn_path_is_bad(&b, 1, 7, GOOD, BAD, t), is);
        }
    }
    assert_true(a.turns > 100);
}

static void a_line_that_was_idle_for_a_week_answers_at_once(void **state)
{
    struct gn_path p = {0};

    (void)state;
    (void)gn_path_is_bad(&p, 1, 7, 1000, 1000, GN_HOURS(24 * 7));
    assert_true(p.turns_at > GN_HOURS(24 * 7) && p.turns < 2000);
}

static void other_places_have_other_bursts(void **state)
{
    struct gn_path p[100] = {{0}};
    unsigned bad = 0;

    (void)state;
    for (uint32_t i = 0; i < 100; i++) {
        bad += gn_path_is_bad(&p[i], 1, i, GOOD, GOOD, GN_HOURS(1));
    }
    assert_in_range(bad, 30, 70);
}

static void packets_leave_one_after_the_other(void **state)
{
    gn_time_us free = 0;

    (void)state;
    assert_int_equal(gn_path_queue(&free, 1000, 10000, 1250, false, 100), 10100); /* 10 kbit at 1 Mbit/s */
    assert_int_equal(gn_path_queue(&free, 1000, 10000, 1250, false, 100), 20100);
    assert_int_equal(gn_path_queue(&free, 1000, 10000, 125, false, 50000), 51000); /* it was idle meanwhile */
}

static void a_full_queue_drops_its_tail(void **state)
{
    gn_time_us free = 0;
    unsigned taken = 0;

    (void)state;
    while (gn_path_queue(&free, 1000, 10000, 1000, false, 0) != GN_TIME_NEVER) {
        taken++;
    }
    assert_int_equal(taken, 10);
    assert_int_equal(gn_path_queue(&free, 1000, 10000, 1000, true, 0), 88000);      /* a stream waits */
    assert_int_equal(gn_path_queue(&free, 1000, 10000, 1000, false, 16000), 96000); /* two have left */
}

static void a_packet_larger_than_the_queue_passes_an_idle_line(void **state)
{
    gn_time_us free = 0;

    (void)state;
    assert_int_equal(gn_path_queue(&free, 8, 100, 1000, false, 0), GN_SECONDS(1));
    assert_true(gn_path_queue(&free, 8, 100, 1000, false, 0) == GN_TIME_NEVER);
}

static void a_share_of_the_places_is_narrow(void **state)
{
    unsigned narrow = 0;

    (void)state;
    for (uint32_t i = 0; i < 10000; i++) {
        narrow += gn_path_is_narrow(3, i, 100000);
        assert_false(gn_path_is_narrow(3, i, 0));
        assert_true(gn_path_is_narrow(3, i, 1000000));
    }
    assert_in_range(narrow, 880, 1120);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_tenth_of_the_time_is_bad),
        cmocka_unit_test(bursts_do_not_depend_on_how_often_one_asks),
        cmocka_unit_test(a_line_that_was_idle_for_a_week_answers_at_once),
        cmocka_unit_test(other_places_have_other_bursts),
        cmocka_unit_test(packets_leave_one_after_the_other),
        cmocka_unit_test(a_full_queue_drops_its_tail),
        cmocka_unit_test(a_packet_larger_than_the_queue_passes_an_idle_line),
        cmocka_unit_test(a_share_of_the_places_is_narrow),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
