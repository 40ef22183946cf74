/* base/timer.h - a timer queue without callbacks. The owner pops the due timers and dispatches on their `kind`:
 *
 *     while ((t = gn_timer_pop(&queue, now))) {
 *         switch (t->kind) { ... GN_CONTAINER_OF(t, struct lookup, timer) ... }
 *     }
 *
 * If a timer is set again inside this loop, its new time must be later than `now`, or the loop never ends. A zeroed
 * timer is valid and not set. A timer must be cancelled before its memory is freed.
 */
#ifndef GN_BASE_TIMER_H
#define GN_BASE_TIMER_H

#include <stdint.h>

#include "base/heap.h"
#include "base/time.h"

struct gn_timer {
    struct gn_heap_node node;
    gn_time_us due_us;
    uint64_t seq;  /* Sequence number that orders timers with equal due times, or 0 if the timer is not set. */
    uint32_t kind; /* A value with which the owner identifies the timer's purpose. */
};

struct gn_timers {
    struct gn_heap heap;
    uint64_t seq;
};

void gn_timer_queue_init(struct gn_timers *q);
/* Initializes `t` as an inactive timer of the given kind. `t` must not currently be set. */
void gn_timer_init(struct gn_timer *t, uint32_t kind);
bool gn_timer_is_set(const struct gn_timer *t);
/* Sets or reschedules `t`, which the queue borrows until it is popped or cancelled. Timers with equal due times fire
 * in the order in which they were set. A time of GN_TIME_NEVER cancels the timer. */
void gn_timer_set(struct gn_timers *q, struct gn_timer *t, gn_time_us due_us);
/* Cancels `t`. Does nothing if `t` is not set. */
void gn_timer_cancel(struct gn_timers *q, struct gn_timer *t);
/* Returns the due time of the earliest timer, or GN_TIME_NEVER if no timer is set. */
gn_time_us gn_timer_next(const struct gn_timers *q);
/* Returns the earliest timer without removing it, or NULL if no timer is set. */
const struct gn_timer *gn_timer_first(const struct gn_timers *q);
/* Removes and returns the earliest timer that is due at `now`, or returns NULL if none is due. The returned timer is
 * no longer set. */
struct gn_timer *gn_timer_pop(struct gn_timers *q, gn_time_us now);
/* Returns the number of timers that are set. */
size_t gn_timer_count(const struct gn_timers *q);

#endif
