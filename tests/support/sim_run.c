/* tests/support/sim_run.c - a scenario from its beginning to its end. */
#include "tests/support/sim_run.h"

#include <stdio.h>

#include "base/check.h"

#define STEP GN_SECONDS(7)

void sim_print_violations(const char *scenario, uint64_t seed, const struct gn_sim_claims *c)
{
    for (size_t i = 0; i < c->failures_len; i++)
        (void)printf("%s, seed %u: %s at %.3f s: %s\n", scenario, (unsigned)seed, c->failures[i].invariant,
                     (double)c->failures[i].at / 1e6, c->failures[i].text);
}

void sim_run(struct gn_sim_report *out, const char *scenario, uint32_t nodes, uint64_t seed, gn_time_us duration,
             enum gn_testbed_fidelity fidelity)
{
    const struct gn_scenario *found = gn_scenario_find(scenario);
    GN_CHECK(found);
    struct gn_scenario copy = *found;
    const struct gn_sim_options o = {.scenario = &copy, .nodes = nodes, .seed = seed, .duration = duration};
    struct gn_sim *s = NULL;
    copy.net.fidelity = fidelity;
    GN_CHECK(gn_sim_new(&s, &o) == GN_OK);
    while (!gn_sim_is_over(s))
        GN_CHECK(gn_sim_run(s, gn_sim_now(s) + STEP) == GN_OK);
    gn_sim_report(s, out);
    gn_sim_free(s);
    sim_print_violations(scenario, seed, &out->claims);
}

bool sim_run_out_of_memory(const struct gn_sim_options *options)
{
    struct gn_sim_report r;
    struct gn_sim *s = NULL;
    enum gn_err err = gn_sim_new(&s, options);

    if (err == GN_OK) {
        err = gn_sim_run(s, GN_HOURS(1));
        gn_sim_report(s, &r);
        GN_CHECK(err == GN_OK || r.virtual_us < gn_sim_end(s));
        GN_CHECK(r.bytes_per_node * options->nodes <= options->memory_max);
        gn_sim_free(s);
    }
    GN_CHECK(err == GN_OK || err == GN_E_NO_MEMORY);
    return err == GN_E_NO_MEMORY;
}
