/* sim/replay/shrink.h - a plan that fails becomes a small one that fails in the same way.
 *
 * Life: plain calls. Threads: one. Purity: pure: the caller runs the candidates and says when it is enough.
 *
 * Delta debugging (Zeller and Hildebrandt, 2002): what comes after the failure is dropped; then faults, nodes and
 * operations are left out, in halves, quarters and at last one by one; then times move together, parameters of the
 * network go to zero, arguments to their least, places to the lowest numbers; when nothing helps any more, less is
 * tried under other seeds. Each step is kept if the plan still fails, and all of it is repeated until nothing helps.
 */
#ifndef GN_SIM_REPLAY_SHRINK_H
#define GN_SIM_REPLAY_SHRINK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "sim/run/plan.h"

struct gn_shrink_oracle {
    void *ctx;
    /* Runs the candidate. *same: it fails in the way that is looked for, first at *at (since the beginning). CANCELLED
     * ends the shrinking; any other error does too. */
    enum gn_err (*fails)(void *ctx, bool *same, gn_time_us *at, const struct gn_plan *candidate);
};

/* Makes `plan` small. NOT_FOUND: it does not fail. NO_MEMORY, CANCELLED and other errors of the oracle: plan is the
 * smallest so far, which fails too. Its result is left as it was. */
GN_MUST_CHECK enum gn_err gn_shrink(struct gn_plan *plan, const struct gn_shrink_oracle *oracle);
/* Do two violations mean the same? Their invariants are the same and their messages differ in numbers only. */
bool gn_shrink_is_same(const char *invariant_a, const char *why_a, const char *invariant_b, const char *why_b);

#endif
