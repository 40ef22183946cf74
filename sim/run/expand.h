/* sim/run/expand.h - expands a scenario and a random seed into plan entries, in chronological order.
 *
 * The entries never depend on what happens during the run. They are generated a few virtual seconds at a time, so
 * the plan for a million nodes never has to be held in memory. The generators are in sim/run/generate.c.
 */
#ifndef GN_SIM_RUN_EXPAND_H
#define GN_SIM_RUN_EXPAND_H

#include "base/alloc.h"
#include "base/err.h"
#include "sim/run/plan.h"
#include "sim/scenario/scenario.h"

struct gn_expand;

/* Fills in the plan header, including the start and end of the measurement. `nodes` and `duration` must be positive. */
void gn_expand_head(struct gn_plan_head *out, const struct gn_scenario *scenario, uint32_t nodes, uint64_t seed,
                    gn_time_us duration);
/* Converts a plan header to a warm start, in which nodes begin with full routing tables. All times move earlier by
 * the time that joining would have taken. */
void gn_expand_warm(struct gn_plan_head *head);
/* Creates an iterator over the plan's entries. Copies `head`, and borrows `scenario`, `trace` and `alloc` until
 * gn_expand_free. If `trace` is NULL, the scenario's churn model is used. Returns GN_E_NO_MEMORY if allocation
 * fails. */
GN_MUST_CHECK enum gn_err gn_expand_new(struct gn_expand **out, const struct gn_plan_head *head,
                                        const struct gn_scenario *scenario, const struct gn_churn_trace *trace,
                                        const struct gn_alloc *alloc);
void gn_expand_free(struct gn_expand *x);
/* Writes the next entry to `out`. Returns GN_E_NOT_FOUND after the last entry. The call may be repeated after
 * GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_expand_next(struct gn_expand *x, struct gn_plan_entry *out);
/* Returns true if a crash among the entries so far has selected no node. */
bool gn_expand_has_empty_crash(const struct gn_expand *x);
/* Expands the complete plan into `out`, which must be empty. After GN_E_NO_MEMORY, `out` is still empty. */
GN_MUST_CHECK enum gn_err gn_expand_all(struct gn_plan *out, const struct gn_plan_head *head,
                                        const struct gn_scenario *scenario, const struct gn_churn_trace *trace);

#endif
