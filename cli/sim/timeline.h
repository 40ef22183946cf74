/* cli/sim/timeline.h - collects the events of whole nodes as the field "timeline" of a report.
 *
 * A full list of events drops its oldest event until the first failure, and then accepts only a few more. The samples
 * of a counter or a gauge are merged into intervals. docs/reference/simulator.md describes the JSON.
 */
#ifndef GN_CLI_SIM_TIMELINE_H
#define GN_CLI_SIM_TIMELINE_H

#include <jansson.h>

#include "sim/run/whole.h"

struct gn_timeline {
    json_t *json; /* The caller frees this object. While it is NULL, events are ignored. */
    double interval_s;
    json_int_t events;
    bool has_failure;
};

void gn_timeline_init(struct gn_timeline *t, const struct gn_plan_head *head);
void gn_timeline_add(struct gn_timeline *t, const struct gn_whole_event *e);

#endif
