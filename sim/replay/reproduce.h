/* sim/replay/reproduce.h - does a plan fail in a certain way? What the shrinker asks of each candidate.
 *
 * Life: caller's memory. Threads: one. Purity: pure: the clock is the caller's.
 */
#ifndef GN_SIM_REPLAY_REPRODUCE_H
#define GN_SIM_REPLAY_REPRODUCE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "sim/run/plan.h"
#include "sim/run/sim.h"

struct gn_trial {
    struct gn_sim_failure wanted;  /* invariant NULL: the first violation that is met, which is kept here */
    struct gn_sim_options options; /* of each run: memory_max, matrix; the rest is not looked at */
    uint64_t runs;                 /* so far */
    /* Asked at the beginning of each run and after each virtual second: an error ends the trial. May be NULL. */
    enum gn_err (*go_on)(void *ctx, const struct gn_plan *candidate, gn_time_us now);
    void *ctx;
};

/* The violation that is looked for, among those of a run; NULL: it is not there. */
const struct gn_sim_failure *gn_trial_find(const struct gn_trial *t, const struct gn_sim_claims *c);
/* Runs the candidate until it fails as wanted (gn_shrink_is_same), or its end. A run that breaks off for want of memory
 * does not fail. `trial` is a struct gn_trial: fits struct gn_shrink_oracle. Errors are those of go_on. */
GN_MUST_CHECK enum gn_err gn_trial_fails(void *trial, bool *same, gn_time_us *at, const struct gn_plan *candidate);

#endif
