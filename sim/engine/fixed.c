/* sim/engine/fixed.c - fixed-point functions that compute their result one bit at a time. */
#include "sim/engine/fixed.h"

#include "base/check.h"

#define MANTISSA 31U /* Fractional bits of a mantissa in the range [1, 2). */

/* The values 2^(1/2), 2^(1/4), 2^(1/8) and so on, with 31 fractional bits. */
static const uint32_t roots[GN_FIXED_BITS] = {
    3037000500U, 2553802834U, 2341847524U, 2242560872U, 2194507417U, 2170868212U, 2159144272U,
    2153306067U, 2150392887U, 2148937775U, 2148210589U, 2147847087U, 2147665360U, 2147574502U,
    2147529075U, 2147506361U, 2147495005U, 2147489326U, 2147486487U, 2147485068U,
};

/* The integer part of the logarithm is the position of the highest set bit. Each fractional bit is 1 if squaring the
 * mantissa gives 2 or more. */
int64_t gn_fixed_log2(uint64_t x)
{
    uint64_t whole = 63;
    uint64_t result;

    GN_CHECK(x > 0);
    while ((x >> whole) == 0) {
        whole--;
    }
    x = whole > MANTISSA ? x >> (whole - MANTISSA) : x << (MANTISSA - whole);
    result = whole << GN_FIXED_BITS;
    for (uint64_t bit = UINT64_C(1) << (GN_FIXED_BITS - 1U); bit != 0; bit >>= 1U) {
        x = (x * x) >> MANTISSA;
        if (x >> (MANTISSA + 1U) != 0) {
            result |= bit;
            x >>= 1U;
        }
    }
    return (int64_t)result;
}

/* Returns value * mantissa / 2^31 without overflowing 64 bits. */
static uint64_t multiply_mantissa(uint64_t value, uint64_t mantissa)
{
    return ((value >> 32U) * mantissa << 1U) + ((value & UINT32_MAX) * mantissa >> MANTISSA);
}

uint64_t gn_fixed_scale(uint64_t value, int64_t exponent)
{
    int64_t whole = exponent >= 0 ? exponent >> GN_FIXED_BITS : -((-exponent + GN_FIXED_ONE - 1) >> GN_FIXED_BITS);
    uint64_t rest = (uint64_t)(exponent - whole * GN_FIXED_ONE), mantissa = UINT64_C(1) << MANTISSA;

    for (unsigned i = 0; i < GN_FIXED_BITS; i++) {
        if ((rest >> (GN_FIXED_BITS - 1U - i) & 1U) != 0) {
            mantissa = (mantissa * roots[i]) >> MANTISSA;
        }
    }
    if (whole < -63 || value == 0) {
        return 0;
    }
    if (value >> 62U != 0) { /* Drop one bit so that the product fits into 64 bits. */
        value >>= 1U;
        whole++;
    }
    value = multiply_mantissa(value, mantissa);
    if (whole <= 0) {
        return value >> (uint64_t)-whole;
    }
    return whole > 63 || value >> (64U - (uint64_t)whole) != 0 ? UINT64_MAX : value << (uint64_t)whole;
}

uint64_t gn_fixed_sqrt(uint64_t x)
{
    uint64_t root = 0;

    for (uint64_t bit = UINT64_C(1) << 62U; bit != 0; bit >>= 2U) {
        if (x >= root + bit) {
            x -= root + bit;
            root = (root >> 1U) + bit;
        } else {
            root >>= 1U;
        }
    }
    return root;
}
