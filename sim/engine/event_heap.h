/* sim/engine/event_heap.h - a priority queue of events, implemented as a binary heap. */
#ifndef GN_SIM_ENGINE_EVENT_HEAP_H
#define GN_SIM_ENGINE_EVENT_HEAP_H

#include <stddef.h>

#include "base/alloc.h"
#include "base/err.h"
#include "sim/engine/event.h"

struct gn_event_heap {
    const struct gn_alloc *alloc;
    struct gn_event *events;
    size_t len;
    size_t cap;
};

/* Initializes an empty heap. Borrows `alloc` until gn_event_heap_fini. */
void gn_event_heap_init(struct gn_event_heap *h, const struct gn_alloc *alloc);
void gn_event_heap_fini(struct gn_event_heap *h);
/* Adds an event. After GN_E_NO_MEMORY the heap is unchanged. */
GN_MUST_CHECK enum gn_err gn_event_heap_push(struct gn_event_heap *h, const struct gn_event *e);
/* Removes and returns the earliest event. The heap must not be empty. */
struct gn_event gn_event_heap_pop(struct gn_event_heap *h);
/* Returns the time of the earliest event, or GN_TIME_NEVER if the heap is empty. */
gn_time_us gn_event_heap_first(const struct gn_event_heap *h);

#endif
