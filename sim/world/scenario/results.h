/* sim/world/scenario/results.h - counts the operations and checks of a run, and sends the events of sim/run/whole.h. */
#ifndef GN_SIM_WORLD_SCENARIO_RESULTS_H
#define GN_SIM_WORLD_SCENARIO_RESULTS_H

#include "sim/run/whole.h"
#include "sim/world/system/scheduler.h"

/* Borrows `head`. The events are written to `fd`. */
void results_init(const struct gn_plan_head *head, int fd);
/* Returns the report, whose counters the other modules increment. */
struct gn_sim_report *results_report(void) __attribute__((returns_nonnull));
/* Counts the start or the stop of a machine. */
void results_add_life(unsigned node, bool begins);
/* Returns true if no machine of a machine's group is on. */
bool results_is_group_off(unsigned node);
/* Adds a packet to the traffic of the sender's group. */
void results_add_bytes(unsigned node, size_t bytes);
/* Records an operation that has just ended. Only the result "ok" is a success. */
void results_add_operation(unsigned node, const char *name, gn_time_us took, const char *result);
void results_add_check(const char *name, bool holds, const char *detail);
/* Sends an event for the timeline. The text of a counter or a gauge is its value. */
void results_add_event(enum gn_whole_kind kind, unsigned node, const char *name, const char *text);
/* Adds a warning to the run's report, and logs it with the machine and the time. */
void results_add_warning(unsigned node, const char *text);
/* Sends `tick` and the report. The percentiles can lag by a tenth of the operations, unless `is_last` is true. */
void results_send_tick(struct gn_whole_event tick, bool is_last);
void results_send_end(const struct outcome *outcome);

#endif
