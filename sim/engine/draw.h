/* sim/engine/draw.h - random numbers as a pure function of seed, node, purpose and counter.
 *
 * A number does not depend on earlier calls, so adding a fault leaves all other random choices unchanged. Only
 * integer arithmetic is used, so the results are the same on every machine and compiler.
 */
#ifndef GN_SIM_ENGINE_DRAW_H
#define GN_SIM_ENGINE_DRAW_H

#include <stdint.h>

#include "base/time.h"

enum gn_draw_purpose {
    GN_DRAW_IDENTITY = 1,
    GN_DRAW_PROTOCOL,
    GN_DRAW_LATENCY,
    GN_DRAW_LOSS,
    GN_DRAW_CHURN,
    GN_DRAW_WORKLOAD,
    GN_DRAW_FAULT,
};

/* Returns a uniformly distributed 64-bit number. */
uint64_t gn_draw(uint64_t seed, uint32_t node, enum gn_draw_purpose purpose, uint64_t counter);
/* These functions are the two steps of gn_draw, for a loop in which only the counter changes. */
uint64_t gn_draw_stream(uint64_t seed, uint32_t node, enum gn_draw_purpose purpose);
uint64_t gn_draw_at(uint64_t stream, uint64_t counter);
/* Maps a random number to the range [0, bound). `bound` must be positive. */
uint32_t gn_draw_below(uint64_t draw, uint32_t bound);
/* Returns the position of `node` in a random order of the nodes 0 to `nodes` - 1. `key` is a random number that selects
 * the order. */
uint32_t gn_draw_rank(uint64_t key, uint32_t node, uint32_t nodes);
/* Returns `percent` of `count`, rounded to the nearest whole number. */
static inline uint32_t gn_draw_share(uint32_t count, uint32_t percent)
{
    return (uint32_t)(((uint64_t)count * percent + 50U) / 100U);
}
/* Returns true with a probability of `ppm` parts per million. */
bool gn_draw_hit(uint64_t draw, uint32_t ppm);
/* Maps a random number to an exponentially distributed time, -mean * ln(draw / 2^64). The relative error is about
 * 1e-6, and the result is at most 45 times the mean. `mean_us` can be up to 30 days. */
gn_time_us gn_draw_exponential(uint64_t draw, gn_time_us mean_us);
/* These functions return -log2(draw / 2^64) and -ln(draw / 2^64) in fixed point with 20 fractional bits. */
uint64_t gn_draw_bits(uint64_t draw);
uint64_t gn_draw_nats(uint64_t draw);
/* Mixes the bits of `x`. The function is a bijection in which every input bit affects all output bits. */
uint64_t gn_draw_mix(uint64_t x);

#endif
