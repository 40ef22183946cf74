/* tests/unit/overlay/test_gossip_uplink.c - a full uplink carries one copy first, and no member loses a message. */
#include "tests/support/gn_cmocka.h"

#include "overlay/gossip/core.h"
#include "tests/support/gossip_bus.h"

#define BURST 100U

static const struct gn_gossip_uplink_sample congested = {.rate = 100000, .fastest = 30000, .congested = 3};
static struct gossip_bus bus;
static unsigned uploaded;
static bool members_forward;

static bool is_full_after(struct gn_gossip_uplink *u, struct gn_gossip_uplink_sample sample, gn_time_us now)
{
    (void)gn_gossip_uplink_report(u, &sample, now);
    return gn_gossip_uplink_spare_at(u) > 0;
}

static void only_a_steady_rate_with_several_queues_shows_a_full_uplink(void **state)
{
    static const struct gn_gossip_uplink_sample with_room[] = {
        {.rate = 100000, .congested = 3, .is_cpu_bound = true},
        {.rate = 100000, .congested = 1},
        {.rate = 100000, .congested = 2, .clear = 2},
        {.rate = 200000, .congested = 3},
        {.rate = 0, .congested = 3},
    };
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(with_room); i++) {
        struct gn_gossip_uplink u = {0};
        assert_false(is_full_after(&u, congested, GN_SECONDS(1)));
        assert_false(is_full_after(&u, with_room[i], GN_SECONDS(2)));
    }
}

static void the_priority_lasts_only_while_one_stream_gains(void **state)
{
    const struct gn_gossip_uplink_sample gaining = {.rate = 100000, .fastest = 90000, .clear = 1};
    struct gn_gossip_uplink u = {0};
    (void)state;
    for (unsigned second = 1; second < 60; second++)
        assert_int_equal(is_full_after(&u, second >= 4 && second <= 10 ? gaining : congested, GN_SECONDS(second)),
                         second >= 2 && second < 14);
}

static bool count_and_filter(void *data, size_t from, size_t to, uint8_t *bytes, size_t len)
{
    (void)data;
    (void)to;
    (void)len;
    uploaded += from == 0 && bytes[0] == GN_GOSSIP_MESSAGE;
    return from == 0 || members_forward || bytes[0] != GN_GOSSIP_MESSAGE;
}

static void set_streams(enum gn_gossip_input_type type)
{
    for (size_t to = 1; to < bus.len; to++)
        assert_int_equal(
            gossip_bus_step(&bus, 0, (struct gn_gossip_input){.type = type, .peer = bus.members[to].contact}), GN_OK);
}

/* Member 0 queues and announces a burst for three neighbours, and then finds that its uplink is full. */
static void queue_burst(bool forward)
{
    static const uint8_t payload[8000];
    gossip_bus_init(&bus, 4, gn_alloc_default());
    for (size_t i = 0; i < bus.len; i++) {
        assert_int_equal(gossip_bus_join(&bus, i), GN_OK);
        gn_gossip_set_interest(bus.members[i].engine, &bus.topic, GN_GOSSIP_INTEREST_ALL);
    }
    gossip_bus_run(&bus, GN_SECONDS(5));
    bus.meddle = count_and_filter;
    uploaded = 0;
    members_forward = forward;
    set_streams(GN_GOSSIP_IN_FULL);
    for (unsigned i = 0; i < BURST; i++)
        assert_int_equal(gossip_bus_say(&bus, 0, payload, sizeof payload), GN_OK);
    gossip_bus_run(&bus, GN_SECONDS(1));
    assert_false(is_full_after(gn_gossip_uplink(bus.members[0].engine), congested, bus.now));
    assert_true(is_full_after(gn_gossip_uplink(bus.members[0].engine), congested, bus.now));
}

static void expect_delivery_within(gn_time_us span)
{
    set_streams(GN_GOSSIP_IN_ROOM);
    gossip_bus_run(&bus, span);
    for (size_t i = 1; i < bus.len; i++) {
        const struct gn_gossip_counters *counters = gn_gossip_counters(bus.members[i].engine);
        assert_int_equal(counters->delivered, bus.members[i].silent ? 0 : BURST);
        assert_int_equal(counters->missed + counters->late, 0);
    }
    gossip_bus_fini(&bus);
}

static void a_full_uplink_carries_about_one_copy(void **state)
{
    (void)state;
    queue_burst(true);
    expect_delivery_within(GN_SECONDS(30));
    assert_in_range(uploaded, BURST, BURST + BURST / 4U);
}

static void a_burst_arrives_if_the_first_neighbour_has_crashed(void **state)
{
    (void)state;
    queue_burst(true);
    bus.members[1].silent = true;
    expect_delivery_within(GN_SECONDS(30));
}

static void a_burst_arrives_if_no_neighbour_forwards_it(void **state)
{
    (void)state;
    queue_burst(false);
    set_streams(GN_GOSSIP_IN_ROOM);
    gossip_bus_run(&bus, GN_SECONDS(1));
    assert_in_range(uploaded, BURST, BURST + BURST / 4U);
    assert_true(gn_gossip_is_sending(bus.members[0].engine, &bus.topic));
    expect_delivery_within(GN_SECONDS(30));
}

static void no_copy_waits_beyond_a_quarter_of_the_budget(void **state)
{
    (void)state;
    queue_burst(false);
    gn_gossip_set_budget(bus.members[0].engine, (size_t)3 << 20);
    expect_delivery_within(GN_SECONDS(1));
}

static void no_copy_waits_during_a_pause(void **state)
{
    (void)state;
    queue_burst(false);
    gn_gossip_uplink_pause(gn_gossip_uplink(bus.members[0].engine), GN_TIME_NEVER);
    expect_delivery_within(GN_SECONDS(1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_steady_rate_with_several_queues_shows_a_full_uplink),
        cmocka_unit_test(the_priority_lasts_only_while_one_stream_gains),
        cmocka_unit_test(a_full_uplink_carries_about_one_copy),
        cmocka_unit_test(a_burst_arrives_if_the_first_neighbour_has_crashed),
        cmocka_unit_test(a_burst_arrives_if_no_neighbour_forwards_it),
        cmocka_unit_test(no_copy_waits_beyond_a_quarter_of_the_budget),
        cmocka_unit_test(no_copy_waits_during_a_pause),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
