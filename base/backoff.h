/* base/backoff.h - exponential backoff with full jitter.
 *
 * Each delay is chosen uniformly between 1 us and a ceiling, and the ceiling doubles with each attempt up to a cap.
 * This spreads out clients that failed at the same moment better than a small jitter around the ceiling would. A
 * struct gn_backoff needs no cleanup and is not thread-safe.
 */
#ifndef GN_BASE_BACKOFF_H
#define GN_BASE_BACKOFF_H

#include <stdint.h>

#include "base/rng.h"
#include "base/time.h"

struct gn_backoff {
    gn_time_us first_us; /* Ceiling of the first delay. */
    gn_time_us cap_us;
    uint32_t tries; /* Number of delays returned since the last reset. */
};

/* Initializes `b` with the first ceiling `first_us` and the highest ceiling `cap_us`. Both must be at least 1. A cap
 * below `first_us` is raised to `first_us`. */
void gn_backoff_init(struct gn_backoff *b, gn_time_us first_us, gn_time_us cap_us);
/* Returns a random delay before the next attempt, and doubles the ceiling. */
gn_time_us gn_backoff_next(struct gn_backoff *b, struct gn_rng *rng);
/* Returns the upper bound of the next delay. */
gn_time_us gn_backoff_ceiling(const struct gn_backoff *b);
/* Resets the ceiling to its initial value. Call this after a successful attempt. */
void gn_backoff_reset(struct gn_backoff *b);

#endif
