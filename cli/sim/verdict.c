/* cli/sim/verdict.c - decides whether a run has passed. The result, the terminal and the report show this verdict. */
#include <inttypes.h>

#include "cli/sim/cli_sim.h"

/* A violation stays a failure if the run ends early. The criteria of such a run cover only a part of the scenario, so
 * they decide nothing. */
json_t *gn_cli_sim_verdict_json(const struct gn_cli_sim_outcome *o)
{
    const struct gn_sim_claims *claims = &o->report.claims;
    const char *ended_early = gn_cli_sim_ended_early(o);
    struct gn_cli_sim_demands demands;
    json_t *reasons = json_array();

    gn_cli_sim_demands(&demands, o);
    if (claims->violated > 0) {
        (void)json_array_append_new(
            reasons, json_sprintf("%" PRIu64 " of %" PRIu64 " checks failed", claims->violated, claims->checked));
    }
    if (o->has_diverged) {
        (void)json_array_append_new(reasons, json_string("the replay differs from the recorded run"));
    }
    for (const struct gn_cli_sim_demand *d = demands.list; !ended_early && d < demands.list + demands.len; d++) {
        if (!d->met) {
            (void)json_array_append_new(reasons,
                                        json_sprintf("%s was not %s", d->name, d->measured ? "met" : "measured"));
        }
    }
    const char *result = json_array_size(reasons) > 0 ? "failed" : ended_early ? "incomplete" : "passed";
    if (ended_early) {
        (void)json_array_append_new(reasons, json_sprintf("the run has ended early (%s)", ended_early));
    }
    return json_pack("{s:s,s:o}", "result", result, "reasons", reasons);
}

void gn_cli_sim_print_verdict(const json_t *verdict)
{
    const json_t *reasons = json_object_get(verdict, "reasons");
    const char *result = json_string_value(json_object_get(verdict, "result"));

    if (!result) {
        return; /* Memory has run out. */
    }
    (void)printf("  verdict     %s", result);
    for (size_t i = 0; i < json_array_size(reasons); i++) {
        (void)printf("%s%s", i == 0 ? ": " : "; ", json_string_value(json_array_get(reasons, i)));
    }
    (void)putchar('\n');
}
