/* sim/engine/event.h - a scheduled event, and the order in which events are processed.
 *
 * Events are ordered by time, destination, source and the source's sequence number. There is no global counter, so
 * removing one event does not renumber the others, and two runs that differ in one fault stay comparable.
 */
#ifndef GN_SIM_ENGINE_EVENT_H
#define GN_SIM_ENGINE_EVENT_H

#include <stdint.h>

#include "base/time.h"

struct gn_event {
    gn_time_us at;
    uint32_t to;   /* Index of the simulated node that receives the event. */
    uint32_t from; /* Index of the simulated node that caused the event. */
    uint32_t seq;  /* Sequence number among the events caused by `from`. */
    uint32_t ref;  /* Event kind and argument, encoded as described in sim/testbed/testbed_state.h. */
};

static_assert(sizeof(struct gn_event) == 24, "an event must be 24 bytes long");

static inline bool gn_event_before(const struct gn_event *a, const struct gn_event *b)
{
    if (a->at != b->at) {
        return a->at < b->at;
    }
    if (a->to != b->to) {
        return a->to < b->to;
    }
    return a->from != b->from ? a->from < b->from : a->seq < b->seq;
}

#endif
