/* base/backoff.h - exponential backoff with full jitter.
 *
 * Each delay is chosen uniformly between 1 us and a ceiling, and the ceiling doubles with each attempt up to a cap.
 * This spreads out clients that failed at the same moment better than a small jitter around the ceiling would. A
 * struct gn_backoff needs no cleanup and is not thread-safe.
 */
#ifndef GN_BASE_BACKOFF_H
#define GN_BASE_BACKOFF_H

#include <stdint.h>

#include <ghostnet/util.h>

#include "base/rng.h"
#include "base/time.h"

/* Returns the upper bound of the next delay. */
gn_time_us gn_backoff_ceiling(const struct gn_backoff *b);

#endif
