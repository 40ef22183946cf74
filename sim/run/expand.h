/* sim/run/expand.h - a scenario and a seed become a plan: entry after entry, in the order of time.
 *
 * Life: gn_expand_new .. gn_expand_free. Threads: one owner. Purity: pure: no entry depends on what a run did.
 *
 * A plan of a million nodes is never held as a whole: sources (starts and crashes, lookups, ...) know when each place
 * is next, and the entries of some seconds at a time are put in order. A new source is a row in expand.c.
 */
#ifndef GN_SIM_RUN_EXPAND_H
#define GN_SIM_RUN_EXPAND_H

#include "base/alloc.h"
#include "base/err.h"
#include "sim/run/plan.h"
#include "sim/scenario/scenario.h"

struct gn_expand;

/* The head of the plan: when the measured part begins and ends. nodes > 0, duration > 0. */
void gn_expand_head(struct gn_plan_head *out, const struct gn_scenario *scenario, uint32_t nodes, uint64_t seed,
                    gn_time_us duration);
/* Of a run that begins with a network that has grown: everything else comes as much sooner as joining would take. */
void gn_expand_warm(struct gn_plan_head *head);
/* Borrows scenario, trace (of churn; NULL: the scenario's own) and alloc until gn_expand_free; copies head. NO_MEMORY.
 */
GN_MUST_CHECK enum gn_err gn_expand_new(struct gn_expand **out, const struct gn_plan_head *head,
                                        const struct gn_scenario *scenario, const struct gn_churn_trace *trace,
                                        const struct gn_alloc *alloc);
void gn_expand_free(struct gn_expand *x);
/* Fills out with the next entry. NOT_FOUND: there is none. NO_MEMORY: the call may be repeated. */
GN_MUST_CHECK enum gn_err gn_expand_next(struct gn_expand *x, struct gn_plan_entry *out);
/* The whole plan at once. `out` is an empty plan. NO_MEMORY: it is empty still. */
GN_MUST_CHECK enum gn_err gn_expand_all(struct gn_plan *out, const struct gn_plan_head *head,
                                        const struct gn_scenario *scenario, const struct gn_churn_trace *trace);

#endif
