/* sim/replay/reproduce.h - tests whether a plan reproduces a given invariant violation. Used by the shrinker. */
#ifndef GN_SIM_REPLAY_REPRODUCE_H
#define GN_SIM_REPLAY_REPRODUCE_H

#include <stdint.h>

#include "base/err.h"
#include "sim/run/plan.h"
#include "sim/run/sim.h"

struct gn_trial {
    /* The violation to look for. If its invariant is empty, it is set to the first violation that occurs. */
    struct gn_sim_failure wanted;
    struct gn_sim_options options; /* Options for each run. Only `memory_max` and `matrix` are used. */
    uint64_t runs;                 /* Number of runs started so far. */
    /* Optional callback that runs before each run and after each virtual second. Returning an error stops the trial. */
    enum gn_err (*go_on)(void *ctx, const struct gn_plan *candidate, gn_time_us now);
    void *ctx;
};

/* Returns the violation in `c` that matches t->wanted, or NULL if there is none. */
const struct gn_sim_failure *gn_trial_find(const struct gn_trial *t, const struct gn_sim_claims *c);
/* Runs a candidate plan until it ends or reproduces the wanted violation. Sets *same to true if it does reproduce
 * the violation, and *at to the virtual time of the violation. Running out of memory does not count as a violation.
 * `trial` points to a struct gn_trial, so the function fits struct gn_shrink_oracle. Returns the error of `go_on`,
 * if any. */
GN_MUST_CHECK enum gn_err gn_trial_fails(void *trial, bool *same, gn_time_us *at, const struct gn_plan *candidate);

#endif
