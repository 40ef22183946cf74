/* tests/sim/hash_main.c - prints hash, events, violations and the first one of a run: SCENARIO NODES SEED SECONDS
 * [FIDELITY].
 *
 * For compilers.sh and mutants.sh. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "sim/run/sim.h"

int main(int argc, char **argv)
{
    const struct gn_scenario *found = argc >= 5 ? gn_scenario_find(argv[1]) : NULL;
    struct gn_sim_options o = {0};
    struct gn_scenario scenario;
    struct gn_sim_report report;
    struct gn_sim *s = NULL;

    if (!found) {
        return 2;
    }
    scenario = *found;
    scenario.net.fidelity = argc > 5 ? (uint32_t)strtoul(argv[5], NULL, 10) : scenario.net.fidelity;
    o.scenario = &scenario;
    o.nodes = (uint32_t)strtoul(argv[2], NULL, 10);
    o.seed = strtoull(argv[3], NULL, 10);
    o.duration = GN_SECONDS(strtoull(argv[4], NULL, 10));
    if (gn_sim_new(&s, &o) != GN_OK || gn_sim_run(s, GN_TIME_NEVER / 2U) != GN_OK) {
        return 1;
    }
    gn_sim_report(s, &report);
    (void)printf("%016" PRIx64 " %" PRIu64 " %" PRIu64 " %s\n", report.trace_hash, report.events,
                 report.claims.violated, report.claims.failures_len > 0 ? report.claims.failures[0].invariant : "-");
    gn_sim_free(s);
    return 0;
}
