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
    assert_int_equal(outcome.lost + outcome.skipped, 0);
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
    (void)expect_no_loss(&w);
}

static void a_slow_subscriber_of_a_space_slows_the_publisher_and_loses_nothing(void **state)
{
    struct gossip_workload w = equal_lines(3, 100000, 80);
    (void)state;
    w.line_rates[2] /= 100U;
    w.is_space = true;
    (void)expect_no_loss(&w);
}

/* The floors are 1 MiB/s and 64 KiB/s, at which the burst would take 76 s and 1,221 s. A node that is slower than its
 * floor is no longer awaited after it has lost a frame. */
static void a_faulty_subscriber_slows_the_others_at_most_to_the_floor(void **state)
{
    static const struct {
        unsigned nodes;
        bool is_space;
        enum gossip_lines_fault fault;
        uint64_t slowdown;
        gn_time_us duration;
    } cases[] = {
        {3, false, GOSSIP_LINES_STALLED, 1, GN_MS(15500)},   {6, true, GOSSIP_LINES_STALLED, 1, GN_MS(34000)},
        {3, false, GOSSIP_LINES_SLOW, 250, GN_SECONDS(35)},  {12, false, GOSSIP_LINES_SLOW, 100, GN_SECONDS(55)},
        {3, true, GOSSIP_LINES_SLOW, 500, GN_SECONDS(600)},  {12, false, GOSSIP_LINES_MUTE, 1, GN_SECONDS(55)},
        {12, false, GOSSIP_LINES_CRAWLS, 1, GN_SECONDS(55)}, {4, false, GOSSIP_LINES_SELFISH, 1, GN_SECONDS(76)},
        {4, false, GOSSIP_LINES_BOASTS, 1, GN_SECONDS(76)},  {12, false, GOSSIP_LINES_BOASTS, 1, GN_SECONDS(76)},
    };
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(cases); i++) {
        struct gossip_workload w = equal_lines(cases[i].nodes, 100000, 80);
        w.is_space = cases[i].is_space;
        w.fault = cases[i].fault;
        w.fault_after = GN_SECONDS(2);
        w.line_rates[w.nodes - 1U] /= cases[i].slowdown;
        const struct gossip_outcome outcome = expect_no_loss(&w);
        assert_in_range(outcome.duration, 0, cases[i].duration);
        if (w.fault == GOSSIP_LINES_SLOW) { /* Below the floor, the report equals the loss. */
            assert_true(outcome.faulty_skipped > 0);
            assert_int_equal(outcome.faulty_delivered + outcome.faulty_skipped, outcome.published);
        }
    }
}

/* Each node may try the liar once, because its first link is as old as the others. */
static void a_liar_that_reconnects_does_not_pause_a_busy_feed_again(void **)
{
    static const gn_time_us stays[] = {GN_SECONDS(2), GN_SECONDS(9), GN_SECONDS(40)};
    for (size_t i = 0; i < 2U * GN_ARRAY_LEN(stays); i++) {
        const bool is_below_floor = i % 2U == 1U;
        struct gossip_workload w = equal_lines(4, 100000, is_below_floor ? 30 : 80);
        w.client_rate = is_below_floor ? MB / 4U : w.client_rate;
        w.fault = GOSSIP_LINES_RETURNS;
        w.fault_after = stays[i / 2U];
        assert_in_range(expect_no_loss(&w).pauses, 0, 1);
    }
}

/* test_gossip_workloads.c runs more workloads. */
static void random_workloads_lose_nothing(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 6U; seed++) {
        struct gossip_workload w = gossip_workload_draw(seed, SCALE);
        w.is_space = seed % 2U == 0;
        (void)expect_no_loss(&w);
    }
}

/* In release 0.9.0, these workloads lost the end of a burst. */
static void the_end_of_a_burst_arrives(void **state)
{
    static const uint64_t seeds[] = {1091, 1269, 1271};
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(seeds); i++) {
        struct gossip_workload w = gossip_workload_draw(seeds[i], SCALE);
        w.is_space = true;
        (void)expect_no_loss(&w);
    }
}

/* The neighbours of a subscriber near the floor differ between the topics, and must not each use a whole floor. */
static void all_topics_share_the_floor(void **)
{
    const struct gossip_workload w = gossip_workload_draw(159, SCALE);
    (void)expect_no_loss(&w);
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
        assert_in_range(outcome.faulty_delivered, 1, w.bytes / w.message_len - 1U);
        assert_int_equal(outcome.faulty_skipped, 0);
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
        cmocka_unit_test(a_faulty_subscriber_slows_the_others_at_most_to_the_floor),
        cmocka_unit_test(a_liar_that_reconnects_does_not_pause_a_busy_feed_again),
        cmocka_unit_test(random_workloads_lose_nothing),
        cmocka_unit_test(the_end_of_a_burst_arrives),
        cmocka_unit_test(all_topics_share_the_floor),
        cmocka_unit_test(a_subscriber_that_joins_during_a_burst_reports_no_loss),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
