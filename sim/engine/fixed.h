/* sim/engine/fixed.h - logarithms and powers of two in fixed point with 20 fractional bits.
 *
 * The functions avoid floating point, so their results are the same on every machine and compiler.
 */
#ifndef GN_SIM_ENGINE_FIXED_H
#define GN_SIM_ENGINE_FIXED_H

#include <stdint.h>

#define GN_FIXED_BITS 20U
#define GN_FIXED_ONE (INT64_C(1) << GN_FIXED_BITS)

/* Returns log2(x) in fixed point, rounded down. `x` must be positive. */
int64_t gn_fixed_log2(uint64_t x);
/* Returns value * 2^exponent for a fixed-point exponent, with a relative error of about 1e-6. Saturates at
 * UINT64_MAX. */
uint64_t gn_fixed_scale(uint64_t value, int64_t exponent);
/* Returns the square root of `x`, rounded down to an integer. */
uint64_t gn_fixed_sqrt(uint64_t x);

#endif
