/* sim/report/invariants.c - counts invariant checks and stores the first violations. */
#include "sim/report/invariants.h"

#include <stdio.h>

void gn_sim_claims_add(struct gn_sim_claims *c, gn_time_us now, bool holds, const char *invariant, const char *text)
{
    c->checked++;
    c->violated += !holds;
    if (holds || c->failures_len == GN_SIM_FAILURES)
        return;
    struct gn_sim_failure *f = &c->failures[c->failures_len++];
    (void)snprintf(f->invariant, sizeof f->invariant, "%s", invariant);
    f->at = now;
    (void)snprintf(f->text, sizeof f->text, "%s", text);
}
