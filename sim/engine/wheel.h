/* sim/engine/wheel.h - the queue of events: two levels of slots, a far heap, and a small heap for the current slot.
 *
 * Life: gn_wheel_init .. gn_wheel_fini. Threads: one owner. Purity: pure.
 *
 * Level 0 has 4,096 slots of 256 us, level 1 has 4,096 slots of 2^20 us (1.05 s); what is later than 71 minutes waits
 * in a binary heap. Only the events of the current slot are sorted, by a heap that stays in the cache. The first eight
 * of all stand in line, so that the code that takes one can fetch what the next ones need. An event for the past is
 * allowed: it comes next.
 */
#ifndef GN_SIM_ENGINE_WHEEL_H
#define GN_SIM_ENGINE_WHEEL_H

#include <stdbool.h>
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
    uint32_t slots[GN_WHEEL_SLOTS]; /* first chunk of each, + 1; 0 = empty */
    uint8_t lens[GN_WHEEL_SLOTS];   /* events in that chunk, the others are full: so a push waits for no memory */
    uint64_t used[GN_WHEEL_SLOTS / 64U];
};

struct gn_wheel {
    struct gn_event next[GN_WHEEL_AHEAD]; /* the first ones, in order */
    uint32_t next_len;
    struct gn_event_heap now; /* all events of ticks up to `tick` */
    struct gn_event_heap far;
    struct gn_wheel_level near, wide;
    uint64_t tick; /* current slot of level 0, counted from time 0 */
    struct gn_blocks chunks;
    size_t len;
};

/* Borrows alloc until gn_wheel_fini. */
void gn_wheel_init(struct gn_wheel *w, const struct gn_alloc *alloc);
void gn_wheel_fini(struct gn_wheel *w);
/* NO_MEMORY: the queue is unchanged. */
GN_MUST_CHECK enum gn_err gn_wheel_push(struct gn_wheel *w, const struct gn_event *event);
/* Takes the first event if it is due at or before `until`. False: there is none. NO_MEMORY is told in *err (else OK):
 * then nothing was taken, and the call may be repeated. */
bool gn_wheel_pop(struct gn_wheel *w, struct gn_event *out, gn_time_us until, enum gn_err *err);
/* When the first event is due; GN_TIME_NEVER: there is none. NO_MEMORY: as gn_wheel_pop. */
GN_MUST_CHECK enum gn_err gn_wheel_first(struct gn_wheel *w, gn_time_us *at);
/* The event `place` places behind the first; NULL: it is not known yet, or there is none. */
const struct gn_event *gn_wheel_peek(const struct gn_wheel *w, uint32_t place);
size_t gn_wheel_len(const struct gn_wheel *w);
/* Gives memory back that no event needs now. */
void gn_wheel_trim(struct gn_wheel *w);

#endif
