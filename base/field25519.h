/* base/field25519.h - arithmetic modulo p = 2^255 - 19, for base/ed25519.c only.
 *
 * These functions do not run in constant time, so they must never be given secret data. They need a compiler with
 * 128-bit integers.
 *
 * An element has five limbs with the weights 2^0, 2^51, ... 2^204. An element is "reduced" if its limbs are below
 * 2^51 + 2^20. Results may overwrite arguments.
 */
#ifndef GN_BASE_FIELD25519_H
#define GN_BASE_FIELD25519_H

#include <stdint.h>

/* A field element. */
struct gn_fe {
    uint64_t v[5];
};

#ifdef __SIZEOF_INT128__

#define GN_FIELD_MASK ((UINT64_C(1) << 51U) - 1U)

/* Computes a + b. The result is not reduced. */
static inline void gn_field25519_add(struct gn_fe *out, const struct gn_fe *a, const struct gn_fe *b)
{
    *out =
        (struct gn_fe){{a->v[0] + b->v[0], a->v[1] + b->v[1], a->v[2] + b->v[2], a->v[3] + b->v[3], a->v[4] + b->v[4]}};
}

/* Computes a + 2p - b, so that no limb becomes negative. `b` must be reduced, and the result is not reduced. */
static inline void gn_field25519_sub(struct gn_fe *out, const struct gn_fe *a, const struct gn_fe *b)
{
    const uint64_t low = 2U * (GN_FIELD_MASK - 18U), high = 2U * GN_FIELD_MASK;
    *out = (struct gn_fe){{a->v[0] + low - b->v[0], a->v[1] + high - b->v[1], a->v[2] + high - b->v[2],
                           a->v[3] + high - b->v[3], a->v[4] + high - b->v[4]}};
}

/* Computes a * b. The limbs of the arguments must be below 2^54, so that no sum exceeds 2^115 and the last carry
 * times 19 fits into 64 bits. The result is reduced. */
void gn_field25519_mul(struct gn_fe *out, const struct gn_fe *a, const struct gn_fe *b);
/* Raises `a` to the power 2^bits - minus, where `bits` is at least 8 and `minus` is between 1 and 255. */
void gn_field25519_pow(struct gn_fe *out, const struct gn_fe *a, unsigned bits, unsigned minus);
/* Computes 1 / a. The result is 0 if `a` is 0. */
void gn_field25519_invert(struct gn_fe *out, const struct gn_fe *a);
/* Reads a little-endian number and ignores its highest bit. */
void gn_field25519_decode(struct gn_fe *out, const uint8_t bytes[32]);
/* Writes the little-endian number below p that is congruent to `a`, whose limbs must be below 2^54. */
void gn_field25519_encode(uint8_t out[32], const struct gn_fe *a);

#endif

#endif
