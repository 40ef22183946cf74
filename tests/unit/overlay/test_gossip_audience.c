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

/* The first member's neighbours receive a report from that member which requests `rate`. */
static void request_rate(uint32_t rate)
{
    uint8_t ids[112] = {0}, bytes[256];
    gn_store_u64(ids, GN_GOSSIP_INTEREST_ID);
    gn_store_u32(ids + 104, rate);
    const struct gn_gossip_frame report = {.type = GN_GOSSIP_GRAFT,
                                           .topic = gn_load_u64(bus.topic.b),
                                           .flags = GN_GOSSIP_OLD,
                                           .data = gn_slice_of(ids, sizeof ids)};
    const struct gn_gossip_input in = {.type = GN_GOSSIP_IN_FRAME,
                                       .peer = bus.members[0].contact,
                                       .data = gn_slice_of(bytes, gn_gossip_frame_write(bytes, sizeof bytes, &report))};
    for (size_t i = 1; i < bus.len; i++)
        assert_int_not_equal(gossip_bus_step(&bus, i, in), GN_E_MALFORMED);
    gossip_bus_run(&bus, GN_SECONDS(2));
}

static void trust_member(size_t member, bool is_trusted)
{
    for (size_t i = 1; i < bus.len; i++)
        gn_gossip_trust(bus.members[i].engine, &bus.topic, &bus.members[member].contact.id, is_trusted);
}

/* Checks how many messages of 1,000 bytes each other member can publish within a second, out of 100. */
static void expect_accepted(enum gn_gossip_input_type type, unsigned least, unsigned most)
{
    static const uint8_t data[1000];
    const struct gn_gossip_input in = {.type = type, .data = gn_slice_of(data, sizeof data)};
    unsigned accepted[GOSSIP_BUS_MEMBERS] = {0};
    for (unsigned round = 0; round < 100; round++) {
        for (size_t i = 1; i < bus.len; i++)
            accepted[i] += gossip_bus_step(&bus, i, in) == GN_OK;
        gossip_bus_run(&bus, GN_MS(10));
    }
    for (size_t i = 1; i < bus.len; i++)
        assert_in_range(accepted[i], least, most);
}

/* Returns true if the second member names the first member as the one that limits its rate. */
static bool first_member_limits(void)
{
    struct gn_id peer;
    return gn_gossip_find_limiter(bus.members[1].engine, &peer, &bus.topic) &&
           gn_id_eq(&peer, &bus.members[0].contact.id);
}

static void a_rate_slows_all_posts_only_while_its_sender_is_trusted(void **state)
{
    (void)state;
    start(1); /* The first member sends no report of its own. */
    request_rate(20000);
    assert_false(first_member_limits());
    expect_accepted(GN_GOSSIP_IN_POST, 100, 100);
    for (size_t i = 0; i < bus.len; i++)
        trust_member(i, true);
    gossip_bus_run(&bus, GN_SECONDS(2));
    assert_true(first_member_limits());
    expect_accepted(GN_GOSSIP_IN_POST, 19, 22);
    expect_accepted(GN_GOSSIP_IN_PUBLISH, 100, 100);
    request_rate(0); /* No request stops a publisher. */
    expect_accepted(GN_GOSSIP_IN_POST, 1, 3);
    trust_member(0, false);
    gossip_bus_run(&bus, GN_SECONDS(15));
    expect_accepted(GN_GOSSIP_IN_POST, 100, 100);
    gossip_bus_fini(&bus);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(interest_spreads_and_ends_despite_cycles),
        cmocka_unit_test(a_member_without_reports_counts_as_a_subscriber),
        cmocka_unit_test(new_interest_skips_the_pause_within_a_budget),
        cmocka_unit_test(a_rate_slows_all_posts_only_while_its_sender_is_trusted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
