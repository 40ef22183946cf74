/* tests/unit/transport/proxy/test_proxy_pick.c - which server gets the next request. */
#include "tests/support/gn_cmocka.h"
#include "transport/proxy/proxy_pick.h"

static struct gn_proxy_pick p;
static struct gn_rng rng;
static const gn_time_us now = GN_SECONDS(100);

static void start(size_t len)
{
    static const uint8_t seed[32] = {1};
    gn_rng_init(&rng, seed);
    gn_proxy_pick_init(&p, len);
}

static void the_least_busy_one_is_next_and_equals_take_turns(void **state)
{
    (void)state;
    start(3);
    assert_int_equal(gn_proxy_pick_next(&p, 0, now), 0);
    assert_int_equal(gn_proxy_pick_next(&p, 0, now), 1);
    assert_int_equal(gn_proxy_pick_next(&p, 0, now), 2);
    gn_proxy_pick_done(&p, 1);
    assert_int_equal(gn_proxy_pick_next(&p, 0, now), 1);
    for (size_t i = 0; i < 3; i++)
        gn_proxy_pick_done(&p, i);
    assert_int_equal(gn_proxy_pick_next(&p, 0, now), 2);
}

static void what_was_tried_is_not_tried_again(void **state)
{
    (void)state;
    start(2);
    assert_int_equal(gn_proxy_pick_next(&p, 1, now), 1);
    assert_int_equal(gn_proxy_pick_next(&p, 3, now), GN_PROXY_PICK_NONE);
}

static void a_server_out_of_reach_rests_and_then_one_request_tests_it(void **state)
{
    (void)state;
    start(2);
    assert_int_equal(gn_proxy_pick_next(&p, 0, now), 0);
    gn_proxy_pick_report(&p, 0, GN_PROXY_PICK_UNREACHABLE, &rng, now);
    gn_proxy_pick_done(&p, 0);
    for (int i = 0; i < 5; i++)
        assert_int_equal(gn_proxy_pick_next(&p, 0, now), 1);
    assert_int_equal(gn_proxy_pick_next(&p, 0, now + GN_SECONDS(2)), 0);
    assert_int_equal(gn_proxy_pick_next(&p, 0, now + GN_SECONDS(2)), 1); /* the test is under way */
    gn_proxy_pick_report(&p, 0, GN_PROXY_PICK_WORKS, &rng, now + GN_SECONDS(2));
    assert_int_equal(gn_proxy_pick_next(&p, 0, now + GN_SECONDS(2)), 0);
}

static void when_all_servers_rest_one_is_asked_all_the_same(void **state)
{
    (void)state;
    start(1);
    assert_int_equal(gn_proxy_pick_next(&p, 0, now), 0);
    gn_proxy_pick_report(&p, 0, GN_PROXY_PICK_UNREACHABLE, &rng, now);
    assert_false(gn_proxy_pick_works(&p, 0, now));
    assert_int_equal(gn_proxy_pick_next(&p, 0, now), 0);
}

static void two_bad_checks_make_a_server_sick_and_a_good_one_heals_it(void **state)
{
    (void)state;
    start(2);
    gn_proxy_pick_health(&p, 0, false);
    assert_true(gn_proxy_pick_works(&p, 0, now));
    gn_proxy_pick_health(&p, 0, false);
    assert_false(gn_proxy_pick_works(&p, 0, now));
    assert_int_equal(gn_proxy_pick_next(&p, 0, now), 1);
    assert_int_equal(gn_proxy_pick_next(&p, 0, now), 1);
    gn_proxy_pick_health(&p, 0, true);
    assert_int_equal(gn_proxy_pick_next(&p, 0, now), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_least_busy_one_is_next_and_equals_take_turns),
        cmocka_unit_test(what_was_tried_is_not_tried_again),
        cmocka_unit_test(a_server_out_of_reach_rests_and_then_one_request_tests_it),
        cmocka_unit_test(when_all_servers_rest_one_is_asked_all_the_same),
        cmocka_unit_test(two_bad_checks_make_a_server_sick_and_a_good_one_heals_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
