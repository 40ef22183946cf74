/* sim/engine/draw.c - counter-based random numbers, computed with one xorshift-multiply round per argument. */
#include "sim/engine/draw.h"

#include "base/check.h"
#include "sim/engine/fixed.h"

#define LN2 UINT64_C(726817)                /* ln(2) scaled by 2^20. */
#define GOLDEN UINT64_C(0x9e3779b97f4a7c15) /* 2^64 divided by the golden ratio. */

uint64_t gn_draw_mix(uint64_t x)
{
    x = (x ^ (x >> 32U)) * UINT64_C(0xd6e8feb86659fd93);
    x = (x ^ (x >> 32U)) * UINT64_C(0xd6e8feb86659fd93);
    return x ^ (x >> 32U);
}

uint64_t gn_draw_stream(uint64_t seed, uint32_t node, enum gn_draw_purpose purpose)
{
    return gn_draw_mix(gn_draw_mix(seed + GOLDEN) ^ ((uint64_t)node << 8U | (uint64_t)purpose));
}

uint64_t gn_draw_at(uint64_t stream, uint64_t counter)
{
    return gn_draw_mix(stream + GOLDEN * (counter + 1U));
}

uint64_t gn_draw(uint64_t seed, uint32_t node, enum gn_draw_purpose purpose, uint64_t counter)
{
    return gn_draw_at(gn_draw_stream(seed, node, purpose), counter);
}

uint32_t gn_draw_below(uint64_t draw, uint32_t bound)
{
    return (uint32_t)(((draw >> 32U) * bound) >> 32U);
}

/* A Feistel network permutes the numbers below the next power of four. It is repeated until the result is in range. */
uint32_t gn_draw_rank(uint64_t key, uint32_t node, uint32_t nodes)
{
    unsigned bits = 1;

    GN_CHECK(node < nodes);
    while (UINT64_C(1) << 2U * bits < nodes) {
        bits++;
    }
    const uint32_t mask = (1U << bits) - 1U;
    do {
        for (uint64_t round = 1; round <= 6; round++) {
            uint32_t low = node & mask;
            node = low << bits | ((node >> bits ^ (uint32_t)gn_draw_mix(key + GOLDEN * round + low)) & mask);
        }
    } while (node >= nodes);
    return node;
}

bool gn_draw_hit(uint64_t draw, uint32_t ppm)
{
    return gn_draw_below(draw, 1000000U) < ppm;
}

uint64_t gn_draw_bits(uint64_t draw)
{
    return (UINT64_C(64) << GN_FIXED_BITS) - (uint64_t)gn_fixed_log2(draw | 1U);
}

uint64_t gn_draw_nats(uint64_t draw)
{
    return (gn_draw_bits(draw) * LN2) >> GN_FIXED_BITS;
}

gn_time_us gn_draw_exponential(uint64_t draw, gn_time_us mean_us)
{
    uint64_t nats = gn_draw_nats(draw);
    uint64_t ms = mean_us / 1000U, rest = mean_us % 1000U;
    uint64_t product = ms * nats;
    uint64_t below_ms = product & ((UINT64_C(1) << GN_FIXED_BITS) - 1U);

    return (product >> GN_FIXED_BITS) * 1000U + ((below_ms * 1000U + rest * nats) >> GN_FIXED_BITS);
}
