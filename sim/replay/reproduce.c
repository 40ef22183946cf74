/* sim/replay/reproduce.c - runs a plan one virtual second at a time, and stops when the wanted violation occurs. */
#include "sim/replay/reproduce.h"

#include "sim/replay/shrink.h"

const struct gn_sim_failure *gn_trial_find(const struct gn_trial *t, const struct gn_sim_claims *c)
{
    for (size_t i = 0; i < c->failures_len; i++) {
        const struct gn_sim_failure *f = &c->failures[i];
        if (gn_shrink_is_same(f->invariant, f->text, t->wanted.invariant, t->wanted.text)) {
            return f;
        }
    }
    return NULL;
}

static enum gn_err call_go_on(const struct gn_trial *t, const struct gn_plan *candidate, gn_time_us now)
{
    return t->go_on ? t->go_on(t->ctx, candidate, now) : GN_OK;
}

enum gn_err gn_trial_fails(void *trial, bool *same, gn_time_us *at, const struct gn_plan *candidate)
{
    struct gn_trial *t = trial;
    struct gn_sim_options options = {
        .plan = candidate, .memory_max = t->options.memory_max, .matrix = t->options.matrix};
    struct gn_sim *s = NULL;
    enum gn_err asked = call_go_on(t, candidate, 0), err;

    *same = false;
    if (asked != GN_OK) {
        return asked;
    }
    t->runs++;
    err = gn_sim_new(&s, &options);
    while (err == GN_OK && asked == GN_OK && !*same && !gn_sim_is_over(s)) {
        err = gn_sim_run(s, gn_sim_now(s) + GN_SECONDS(1));
        const struct gn_sim_claims *claims = gn_sim_claims(s);
        if (claims->failures_len > 0 && !t->wanted.invariant[0]) {
            t->wanted = claims->failures[0];
        }
        const struct gn_sim_failure *f = gn_trial_find(t, claims);
        if (f) {
            *same = true;
            *at = f->at;
        } else {
            asked = call_go_on(t, candidate, gn_sim_now(s));
        }
    }
    gn_sim_free(s);
    return asked;
}
