/* tests/support/pattern.c - generates test data with a xorshift generator. */
#include "tests/support/pattern.h"

void fill_pattern(uint8_t *out, size_t len, uint32_t seed)
{
    uint64_t x = seed * UINT64_C(0x9e3779b97f4a7c15) + 1U;
    for (size_t i = 0; i < len; i++) {
        x ^= x << 13;
        x ^= x >> 7;
        x ^= x << 17;
        out[i] = (uint8_t)(x >> 32);
    }
}
