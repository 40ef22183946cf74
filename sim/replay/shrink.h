/* sim/replay/shrink.h - reduces a failing plan to a small plan that fails in the same way.
 *
 * The method is delta debugging (Zeller and Hildebrandt, 2002). The shrinker first drops everything after the
 * failure. It then removes faults, nodes and operations in ever smaller chunks, renumbers the node slots, minimizes
 * network parameters and arguments, and shortens time gaps. If nothing helps, it tries other random seeds. A
 * reduction is kept if the plan still fails, and the steps repeat until none succeeds. The caller runs the
 * candidates and decides when to stop.
 */
#ifndef GN_SIM_REPLAY_SHRINK_H
#define GN_SIM_REPLAY_SHRINK_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "sim/run/plan.h"

struct gn_shrink_oracle {
    void *ctx;
    /* Runs a candidate plan. Sets *same to true if the wanted violation occurs, and *at to its virtual time. Any
     * error, such as GN_E_CANCELLED, stops the shrinking. */
    enum gn_err (*fails)(void *ctx, bool *same, gn_time_us *at, const struct gn_plan *candidate);
};

/* Shrinks `plan` in place, without updating plan->result. Returns GN_E_NOT_FOUND if the plan does not fail. After
 * GN_E_NO_MEMORY or an error from the oracle, `plan` is the smallest failing plan found so far. */
GN_MUST_CHECK enum gn_err gn_shrink(struct gn_plan *plan, const struct gn_shrink_oracle *oracle);
/* Returns true if two violations have the same invariant and their messages differ only in numbers. */
bool gn_shrink_is_same(const char *invariant_a, const char *why_a, const char *invariant_b, const char *why_b);

#endif
