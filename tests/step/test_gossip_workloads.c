/* tests/step/test_gossip_workloads.c - heavy random workloads rarely lose a message in a space, and never silently. */
#include "tests/support/gn_cmocka.h"

#include <stdlib.h>
#include <string.h>

#include "tests/support/gossip_lines.h"

#define SCALE 4U

static void at_most_five_of_a_hundred_workloads_lose_a_message(void **state)
{
    unsigned lossy = 0;
    (void)state;
    for (unsigned seed = 1; seed <= 100U; seed++) {
        struct gossip_workload w = gossip_workload_draw(seed, SCALE);
        w.is_space = true;
        const struct gossip_outcome outcome = gossip_workload_run(&w);
        if (outcome.skipped > 0)
            print_message("seed %u reports %llu deliveries as missed, and loses %llu\n", seed,
                          (unsigned long long)outcome.skipped, (unsigned long long)outcome.lost);
        assert_int_equal(outcome.unreported, 0);
        lossy += outcome.skipped > 0; /* A message that arrives after its report has disconnected Redis clients. */
    }
    assert_in_range(lossy, 0, 5);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(at_most_five_of_a_hundred_workloads_lose_a_message)};
    const char *preset = getenv("GN_PRESET");
    if (preset && strstr(preset, "san")) {
        print_message("SKIPPED: the workloads take too long with sanitizers\n");
        return 77;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
