/* base/delay.h - a delay that doubles with each attempt, without jitter. base/backoff.h adds jitter. */
#ifndef GN_BASE_DELAY_H
#define GN_BASE_DELAY_H

#include "base/time.h"

/* Returns `first` doubled `attempt` times, but at most `cap`. The first attempt has the number 0. */
static inline gn_time_us gn_delay_doubled(gn_time_us first, unsigned attempt, gn_time_us cap)
{
    return attempt >= 64U || first > (cap >> attempt) ? cap : first << attempt;
}

/* Returns twice the `previous` delay, but at least `first` and at most `cap`. Pass 0 before the first attempt. */
static inline gn_time_us gn_delay_next(gn_time_us previous, gn_time_us first, gn_time_us cap)
{
    return gn_time_min(gn_time_max(gn_time_add(previous, previous), first), cap);
}

#endif
