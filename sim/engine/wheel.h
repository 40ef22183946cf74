/* sim/engine/wheel.h - the event queue: a two-level timing wheel with a heap for distant events.
 *
 * The near wheel has 4,096 slots of 256 microseconds, and the wide wheel has 4,096 slots of about 1.05 s. Events
 * more than 71 minutes ahead wait in a binary heap. Only the current slot is sorted, by a small heap that stays in
 * the CPU cache. The next eight events are kept in a lookahead buffer, so that the caller can prefetch their data.
 * An event may be scheduled in the past, and is then returned next. The queue is not thread-safe.
 */
#ifndef GN_SIM_ENGINE_WHEEL_H
#define GN_SIM_ENGINE_WHEEL_H

#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "sim/engine/blocks.h"
#include "sim/engine/event.h"
#include "sim/engine/event_heap.h"

#define GN_WHEEL_SLOTS 4096U
#define GN_WHEEL_AHEAD 8U

struct gn_wheel_level {
    /* For each wheel slot, the number of its first chunk of events plus 1, or 0 if the slot is empty. */
    uint32_t slots[GN_WHEEL_SLOTS];
    /* Number of events in each slot's first chunk. All other chunks are full. Keeping the count here saves a cache
     * miss per push. */
    uint8_t lens[GN_WHEEL_SLOTS];
    uint64_t used[GN_WHEEL_SLOTS / 64U];
};

struct gn_wheel {
    struct gn_event next[GN_WHEEL_AHEAD]; /* Lookahead buffer with the earliest events, sorted. */
    uint32_t next_len;
    struct gn_event_heap now; /* Events up to the current tick that are not in `next`. */
    struct gn_event_heap far;
    struct gn_wheel_level near, wide;
    uint64_t tick; /* The current time, in slots of the fine-grained (near) wheel since time 0. */
    struct gn_blocks chunks;
    size_t len;
};

/* Initializes an empty queue. Borrows `alloc` until gn_wheel_fini. */
void gn_wheel_init(struct gn_wheel *w, const struct gn_alloc *alloc);
void gn_wheel_fini(struct gn_wheel *w);
/* Adds an event. After GN_E_NO_MEMORY the queue is unchanged. */
GN_MUST_CHECK enum gn_err gn_wheel_push(struct gn_wheel *w, const struct gn_event *event);
/* Removes the earliest event and returns true if it is due at or before `until`. Otherwise returns false. If
 * allocation fails, sets *err to GN_E_NO_MEMORY and removes nothing, and the call may be repeated. */
bool gn_wheel_pop(struct gn_wheel *w, struct gn_event *out, gn_time_us until, enum gn_err *err);
/* Stores the time of the earliest event in *at, or GN_TIME_NEVER if the queue is empty. May return GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_wheel_first(struct gn_wheel *w, gn_time_us *at);
/* Returns the event at index `place` of the lookahead buffer, or NULL if the buffer has fewer events. */
const struct gn_event *gn_wheel_peek(const struct gn_wheel *w, uint32_t place);
size_t gn_wheel_len(const struct gn_wheel *w);
/* Frees the blocks that hold no events. */
void gn_wheel_trim(struct gn_wheel *w);

#endif
