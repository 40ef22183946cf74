/* base/minmax.h - the smaller and the larger of two sizes or counts. base/time.h has the same functions for times. */
#ifndef GN_BASE_MINMAX_H
#define GN_BASE_MINMAX_H

#include <stdint.h>

static inline uint64_t gn_min(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static inline uint64_t gn_max(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

#endif
