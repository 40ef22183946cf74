/* tests/step/test_gossip_workloads.c - heavy random workloads lose no message, in public topics and in spaces.
 *
 * GN_WORKLOADS sets the number of seeds. */
#include "tests/support/gn_cmocka.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "tests/support/gossip_lines.h"

#define SCALE 4U
#define SEEDS 50U

static bool loses_nothing(const struct gossip_workload *w)
{
    const struct gossip_outcome outcome = gossip_workload_run(w);
    const bool is_complete = outcome.lost + outcome.skipped == 0;
    if (!is_complete)
        print_message("seed %llu%s reports %llu deliveries as missed, and loses %llu\n", (unsigned long long)w->seed,
                      w->is_space ? " in a space" : "", (unsigned long long)outcome.skipped,
                      (unsigned long long)outcome.lost);
    return is_complete;
}

static void random_workloads_lose_nothing_in_either_mode(void **)
{
    const char *setting = getenv("GN_WORKLOADS");
    const uint64_t seeds = setting ? strtoull(setting, nullptr, 10) : SEEDS;
    unsigned lossy = 0;
    for (uint64_t i = 0; i < 2U * seeds; i++) {
        struct gossip_workload w = gossip_workload_draw(1U + i / 2U, SCALE);
        w.is_space = i % 2U == 1U;
        lossy += !loses_nothing(&w);
    }
    assert_int_equal(lossy, 0);
}

static void eight_public_bursts_reach_ten_nodes_on_fast_lines(void **)
{
    static const uint64_t mbits[] = {300, 10000};
    for (size_t i = 0; i < GN_ARRAY_LEN(mbits); i++) {
        struct gossip_workload w = {.seed = 1,
                                    .scale = 1,
                                    .nodes = 10,
                                    .publishers = 1,
                                    .topics = 8,
                                    .message_len = 4000,
                                    .bytes = 160000000,
                                    .client_rate = 50000000,
                                    .rtt = GN_MS(1)};
        for (unsigned node = 0; node < w.nodes; node++)
            w.line_rates[node] = mbits[i] * 125000U;
        assert_true(loses_nothing(&w));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(random_workloads_lose_nothing_in_either_mode),
                                       cmocka_unit_test(eight_public_bursts_reach_ten_nodes_on_fast_lines)};
    const char *preset = getenv("GN_PRESET");
    if (preset && strstr(preset, "san")) {
        print_message("SKIPPED: the workloads take too long with sanitizers\n");
        return 77;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
