/* overlay/files/gear.h - the constants of the rolling hash that selects the samples and the features of a file.
 *
 * A gear hash adds one table entry for each byte, and shifts the earlier bytes out. Its value therefore depends only on
 * the last few bytes, and is the same wherever those bytes have moved.
 */
#ifndef GN_OVERLAY_FILES_GEAR_H
#define GN_OVERLAY_FILES_GEAR_H

#include <stddef.h>
#include <stdint.h>

#define GN_GEAR_ENTRIES 256U

/* Spreads the bits of `x`. A selected hash is a small number, so it is scrambled before it serves as a key. */
static inline uint64_t gn_gear_scramble(uint64_t x)
{
    for (unsigned round = 0; round < 3U; round++)
        x = (x ^ x >> 31U) * UINT64_C(0x9e3779b97f4a7c15);
    return x ^ x >> 31U;
}

static inline void gn_gear_init(uint64_t table[GN_GEAR_ENTRIES])
{
    for (size_t i = 0; i < GN_GEAR_ENTRIES; i++)
        table[i] = gn_gear_scramble(i + 1U);
}

#endif
