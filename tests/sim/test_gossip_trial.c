/* tests/sim/test_gossip_trial.c - small topics, with seeds that once went wrong. */
#include "tests/support/gn_cmocka.h"

#include "overlay/gossip/gossip.h"
#include "sim/models/gossip/trial.h"

static void nothing_is_violated(const char *scenario, gn_time_us duration, uint64_t seed)
{
    struct gn_gtrial_options o = {
        .scenario = gn_gtrial_find(scenario), .nodes = 60, .duration = duration, .seed = seed};
    struct gn_gtrial_report r;
    struct gn_gtrial *t = NULL;
    assert_int_equal(gn_gtrial_new(&t, &o), GN_OK);
    while (!gn_gtrial_is_over(t))
        assert_int_equal(gn_gtrial_run(t), GN_OK);
    gn_gtrial_report(t, &r);
    assert_int_equal(r.claims.violated, 0);
    gn_gtrial_free(t);
}

/* No search in the DHT happened to find the other half in time. */
static void two_halves_find_each_other_without_luck(void **state)
{
    (void)state;
    nothing_is_violated("partition-heal", GN_MINUTES(7), 160);
    nothing_is_violated("partition-heal", GN_MINUTES(7), 102);
}

/* All members were in one network, of which each remembered four. */
static void nobody_stays_alone_after_a_crash_of_most(void **state)
{
    (void)state;
    nothing_is_violated("mass-crash", GN_MINUTES(1), 115);
}

/* Ten messages a second, each of which has a tenth of one: far too little for most members. */
static void a_message_has_its_time_and_not_more(void **state)
{
    struct gn_gtrial_scenario hasty = *gn_gtrial_find("chatter");
    struct gn_gtrial_options o = {.scenario = &hasty, .nodes = 60, .duration = GN_MINUTES(1), .seed = 1};
    struct gn_gtrial_report r;
    struct gn_gtrial *t = NULL;
    (void)state;
    hasty.within = GN_MS(100);
    assert_int_equal(gn_gtrial_new(&t, &o), GN_OK);
    while (!gn_gtrial_is_over(t))
        assert_int_equal(gn_gtrial_run(t), GN_OK);
    gn_gtrial_report(t, &r);
    assert_true(r.messages > 500 && r.reach_mean_ppm < 500000);
    gn_gtrial_free(t);
}

static void a_run_that_is_ended_early_has_members(void **state)
{
    struct gn_gtrial_options o = {.scenario = gn_gtrial_find("gossip"), .nodes = 40, .seed = 1};
    struct gn_gtrial_report r;
    struct gn_gtrial *t = NULL;
    (void)state;
    assert_int_equal(gn_gtrial_new(&t, &o), GN_OK);
    while (gn_gtrial_now(t) < GN_MINUTES(2))
        assert_int_equal(gn_gtrial_run(t), GN_OK);
    gn_gtrial_report(t, &r);
    assert_int_equal(r.nodes_up, 40);
    assert_true(r.neighbours_milli > 1000);
    gn_gtrial_free(t);
}

static void messages_reach_all_members_just_above_the_size_of_both_views(void **state)
{
    (void)state;
    struct gn_gtrial_options o = {.scenario = gn_gtrial_find("chatter"),
                                  .nodes = GN_GOSSIP_ACTIVE_MAX + GN_GOSSIP_PASSIVE_MAX + 2U,
                                  .duration = GN_MINUTES(1),
                                  .seed = 1};
    struct gn_gtrial_report r;
    struct gn_gtrial *t = NULL;
    assert_int_equal(gn_gtrial_new(&t, &o), GN_OK);
    while (!gn_gtrial_is_over(t))
        assert_int_equal(gn_gtrial_run(t), GN_OK);
    gn_gtrial_report(t, &r);
    assert_true(r.messages > 500);
    assert_int_equal(r.reach_mean_ppm, 1000000);
    gn_gtrial_free(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(two_halves_find_each_other_without_luck),
        cmocka_unit_test(nobody_stays_alone_after_a_crash_of_most),
        cmocka_unit_test(a_message_has_its_time_and_not_more),
        cmocka_unit_test(a_run_that_is_ended_early_has_members),
        cmocka_unit_test(messages_reach_all_members_just_above_the_size_of_both_views),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
