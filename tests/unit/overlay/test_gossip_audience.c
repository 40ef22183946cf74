/* tests/unit/overlay/test_gossip_audience.c - members learn whether their neighbours lead to a subscriber. */
#include "tests/support/gn_cmocka.h"

#include "overlay/gossip/audience.h"
#include "tests/support/gossip_bus.h"

static struct gossip_bus bus;

/* The first `mute` members send no reports. */
static void start(size_t mute)
{
    gossip_bus_init(&bus, GOSSIP_BUS_MEMBERS, gn_alloc_default());
    for (size_t i = 0; i < bus.len; i++) {
        assert_int_equal(gossip_bus_join(&bus, i), GN_OK);
        if (i >= mute)
            gn_gossip_set_interest(bus.members[i].engine, &bus.topic, 0);
        gossip_bus_run(&bus, GN_SECONDS(1));
    }
    gossip_bus_run(&bus, GN_SECONDS(5));
}

static void expect_reach(uint64_t interest, bool expected)
{
    for (size_t i = 1; i < bus.len; i++)
        assert_int_equal(gn_gossip_reach(bus.members[i].engine, &bus.topic, interest).neighbours > 0, expected);
}

static void set_interest(uint64_t interest)
{
    gn_gossip_set_interest(bus.members[0].engine, &bus.topic, interest);
    gossip_bus_run(&bus, GN_SECONDS(2));
}

static void interest_spreads_and_ends_despite_cycles(void **state)
{
    (void)state;
    start(0);
    expect_reach(3, false);
    set_interest(3);
    expect_reach(3, true);
    expect_reach(6, false);
    set_interest(6);
    expect_reach(3, false);
    expect_reach(6, true);
    bus.members[0].silent = true;
    gossip_bus_run(&bus, GN_SECONDS(15));
    expect_reach(6, false);
    gossip_bus_fini(&bus);
}

static void a_member_without_reports_counts_as_a_subscriber(void **state)
{
    (void)state;
    start(1);
    expect_reach(GN_GOSSIP_INTEREST_ALL, true);
    assert_int_equal(gn_gossip_counters(bus.members[0].engine)->malformed, 0);
    gossip_bus_fini(&bus);
}

static bool is_reached(uint64_t interest)
{
    for (size_t i = 1; i < bus.len; i++)
        if (gn_gossip_reach(bus.members[i].engine, &bus.topic, interest).neighbours == 0)
            return false;
    return true;
}

/* Returns how many of 40 changes of one subscription reach all members within a millisecond. */
static unsigned count_prompt_changes(gn_time_us interval)
{
    unsigned prompt = 0;
    set_interest(0);
    gossip_bus_run(&bus, GN_SECONDS(5));
    for (unsigned i = 0; i < 40; i++) {
        gn_gossip_set_interest(bus.members[0].engine, &bus.topic, 0);
        gossip_bus_run(&bus, interval);
        gn_gossip_set_interest(bus.members[0].engine, &bus.topic, UINT64_C(1) << i);
        gossip_bus_run(&bus, GN_MS(1));
        prompt += is_reached(UINT64_C(1) << i);
    }
    return prompt;
}

static void new_interest_skips_the_pause_within_a_budget(void **state)
{
    (void)state;
    start(0);
    assert_int_equal(count_prompt_changes(GN_MS(350)), 40);
    assert_in_range(count_prompt_changes(GN_MS(1)), 5, 22);
    gossip_bus_run(&bus, GN_SECONDS(2));
    assert_true(is_reached(UINT64_C(1) << 39U));
    gossip_bus_fini(&bus);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(interest_spreads_and_ends_despite_cycles),
        cmocka_unit_test(a_member_without_reports_counts_as_a_subscriber),
        cmocka_unit_test(new_interest_skips_the_pause_within_a_budget),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
