/* tests/step/test_gossip_bursts.c - subscribers that keep reading receive whole bursts, on lines of any speed. */
#include "tests/support/gn_cmocka.h"

#include "base/check.h"
#include "tests/support/gossip_lines.h"

#define SCALE 4U
#define MB (UINT64_C(1000000) / SCALE)

/* One node publishes in one topic, and all lines are equal. */
static struct gossip_workload equal_lines(unsigned nodes, uint64_t kbits, uint64_t megabytes)
{
    struct gossip_workload w = {.seed = 1,
                                .scale = SCALE,
                                .nodes = nodes,
                                .publishers = 1,
                                .topics = 1,
                                .message_len = 4000,
                                .bytes = megabytes * MB,
                                .client_rate = 50U * MB,
                                .rtt = GN_MS(10)};
    for (unsigned i = 0; i < nodes; i++)
        w.line_rates[i] = kbits * 125U / SCALE;
    return w;
}

static struct gossip_outcome expect_no_loss(const struct gossip_workload *w)
{
    const struct gossip_outcome outcome = gossip_workload_run(w);
    assert_int_equal(outcome.lost, 0);
    assert_in_range(outcome.longest_wait, 0, GOSSIP_LINES_PATIENCE);
    return outcome;
}

static void a_burst_displaces_the_old_messages_of_other_topics(void **state)
{
    struct gossip_workload w = equal_lines(2, 20000, 10);
    (void)state;
    w.used_topics = 10;
    (void)expect_no_loss(&w);
}

static void twenty_bursts_share_the_budget(void **state)
{
    struct gossip_workload w = equal_lines(2, 20000, 100);
    (void)state;
    w.topics = 20;
    (void)expect_no_loss(&w);
}

static void the_first_burst_continues_when_later_bursts_reduce_its_share(void **state)
{
    struct gossip_workload w = equal_lines(2, 20000, 100);
    (void)state;
    w.topics = 10;
    w.stagger = GN_MS(500);
    assert_in_range(expect_no_loss(&w).longest_wait, 0, GN_SECONDS(5));
}

static void ten_bursts_take_turns_on_a_slow_line(void **state)
{
    struct gossip_workload w = equal_lines(2, 4000, 100);
    (void)state;
    w.topics = 10;
    w.stagger = GN_SECONDS(5);
    (void)expect_no_loss(&w);
}

/* The publisher's uplink serves each of its 40 queues less often than every 20 s. */
static void requests_outlast_the_queues_of_a_slow_publisher(void **state)
{
    struct gossip_workload w = equal_lines(5, 3000, 50);
    (void)state;
    w.topics = 10;
    assert_int_equal(expect_no_loss(&w).skipped, 0);
}

static void a_slow_subscriber_of_a_space_slows_the_publisher_and_loses_nothing(void **state)
{
    struct gossip_workload w = equal_lines(3, 100000, 80);
    (void)state;
    w.line_rates[2] /= 100U;
    assert_true(gossip_workload_run(&w).lost > 0);
    w.is_space = true;
    (void)expect_no_loss(&w);
}

/* The bounds are the times that the engine of release 0.8.0 needs, rounded up to half a second. */
static void a_faulty_subscriber_delays_the_others_no_longer_than_in_release_0_8(void **state)
{
    static const struct {
        unsigned nodes;
        bool is_space;
        enum gossip_lines_fault fault;
        uint64_t slowdown;
        gn_time_us duration;
    } cases[] = {
        {3, false, GOSSIP_LINES_STALLED, 1, GN_MS(15500)},
        {6, true, GOSSIP_LINES_STALLED, 1, GN_MS(32500)},
        {3, false, GOSSIP_LINES_SLOW, 250, GN_MS(16500)},
        {12, false, GOSSIP_LINES_SLOW, 100, GN_MS(40500)},
    };
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(cases); i++) {
        struct gossip_workload w = equal_lines(cases[i].nodes, 100000, 80);
        w.is_space = cases[i].is_space;
        w.fault = cases[i].fault;
        w.fault_after = GN_SECONDS(2);
        w.line_rates[w.nodes - 1U] /= cases[i].slowdown;
        assert_in_range(expect_no_loss(&w).duration, 0, cases[i].duration);
    }
}

/* test_gossip_workloads.c runs a hundred workloads. */
static void random_workloads_lose_nothing_in_a_space(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 5U; seed++) {
        struct gossip_workload w = gossip_workload_draw(seed, SCALE);
        w.is_space = true;
        (void)expect_no_loss(&w);
    }
}

/* In these workloads, a subscriber gives up its requests after the last message, so no later message shows the gap. */
static void the_lost_end_of_a_burst_is_reported(void **state)
{
    static const uint64_t seeds[] = {1091, 1269, 1271};
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(seeds); i++) {
        struct gossip_workload w = gossip_workload_draw(seeds[i], SCALE);
        w.is_space = true;
        const struct gossip_outcome outcome = gossip_workload_run(&w);
        assert_true(outcome.lost > 0);
        assert_int_equal(outcome.unreported, 0);
    }
}

static void a_subscriber_that_joins_during_a_burst_reports_no_loss(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 8U; i++) {
        struct gossip_workload w = equal_lines(i % 2U ? 6 : 3, 100000, 80);
        w.is_space = true;
        w.publishers = i / 2U % 2U + 1U;
        w.fault = GOSSIP_LINES_LATE;
        w.fault_after = i < 4U ? GN_MS(500) : GN_SECONDS(2);
        const struct gossip_outcome outcome = expect_no_loss(&w);
        assert_in_range(outcome.joiner_delivered, 1, w.bytes / w.message_len - 1U);
        assert_int_equal(outcome.skipped + outcome.joiner_skipped, 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_burst_displaces_the_old_messages_of_other_topics),
        cmocka_unit_test(twenty_bursts_share_the_budget),
        cmocka_unit_test(the_first_burst_continues_when_later_bursts_reduce_its_share),
        cmocka_unit_test(ten_bursts_take_turns_on_a_slow_line),
        cmocka_unit_test(requests_outlast_the_queues_of_a_slow_publisher),
        cmocka_unit_test(a_slow_subscriber_of_a_space_slows_the_publisher_and_loses_nothing),
        cmocka_unit_test(a_faulty_subscriber_delays_the_others_no_longer_than_in_release_0_8),
        cmocka_unit_test(random_workloads_lose_nothing_in_a_space),
        cmocka_unit_test(the_lost_end_of_a_burst_is_reported),
        cmocka_unit_test(a_subscriber_that_joins_during_a_burst_reports_no_loss),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
