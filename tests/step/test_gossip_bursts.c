/* tests/step/test_gossip_bursts.c - subscribers that keep reading receive whole bursts, on lines of any speed. */
#include "tests/support/gn_cmocka.h"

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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_burst_displaces_the_old_messages_of_other_topics),
        cmocka_unit_test(twenty_bursts_share_the_budget),
        cmocka_unit_test(the_first_burst_continues_when_later_bursts_reduce_its_share),
        cmocka_unit_test(ten_bursts_take_turns_on_a_slow_line),
        cmocka_unit_test(requests_outlast_the_queues_of_a_slow_publisher),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
