/* base/field25519.c - multiplication, powers and encoding modulo 2^255 - 19. */
#include "base/field25519.h"

#include <string.h>

#ifdef __SIZEOF_INT128__

static inline __uint128_t product(uint64_t a, uint64_t b)
{
    return (__uint128_t)a * b;
}

void gn_field25519_mul(struct gn_fe *out, const struct gn_fe *a, const struct gn_fe *b)
{
    const uint64_t *x = a->v, *y = b->v;
    /* 2^255 is congruent to 19, so the upper half of the product is added to the lower half with that factor. */
    const uint64_t w1 = 19U * y[1], w2 = 19U * y[2], w3 = 19U * y[3], w4 = 19U * y[4];
    __uint128_t sum =
        product(x[0], y[0]) + product(x[1], w4) + product(x[2], w3) + product(x[3], w2) + product(x[4], w1);
    uint64_t r0 = (uint64_t)sum & GN_FIELD_MASK;
    sum = product(x[0], y[1]) + product(x[1], y[0]) + product(x[2], w4) + product(x[3], w3) + product(x[4], w2) +
          (uint64_t)(sum >> 51U);
    const uint64_t r1 = (uint64_t)sum & GN_FIELD_MASK;
    sum = product(x[0], y[2]) + product(x[1], y[1]) + product(x[2], y[0]) + product(x[3], w4) + product(x[4], w3) +
          (uint64_t)(sum >> 51U);
    const uint64_t r2 = (uint64_t)sum & GN_FIELD_MASK;
    sum = product(x[0], y[3]) + product(x[1], y[2]) + product(x[2], y[1]) + product(x[3], y[0]) + product(x[4], w4) +
          (uint64_t)(sum >> 51U);
    const uint64_t r3 = (uint64_t)sum & GN_FIELD_MASK;
    sum = product(x[0], y[4]) + product(x[1], y[3]) + product(x[2], y[2]) + product(x[3], y[1]) + product(x[4], y[0]) +
          (uint64_t)(sum >> 51U);
    r0 += 19U * (uint64_t)(sum >> 51U);
    *out = (struct gn_fe){{r0 & GN_FIELD_MASK, r1 + (r0 >> 51U), r2, r3, (uint64_t)sum & GN_FIELD_MASK}};
}

void gn_field25519_pow(struct gn_fe *out, const struct gn_fe *a, unsigned bits, unsigned minus)
{
    struct gn_fe result = {{1}};
    /* The lowest byte of the exponent is 256 - minus, and all of its other bits are set. */
    for (unsigned i = bits; i-- > 0;) {
        gn_field25519_mul(&result, &result, &result);
        if (i >= 8U || ((256U - minus) >> i & 1U))
            gn_field25519_mul(&result, &result, a);
    }
    *out = result;
}

void gn_field25519_invert(struct gn_fe *out, const struct gn_fe *a)
{
    gn_field25519_pow(out, a, 255, 21); /* By Fermat's little theorem, the inverse is a^(p - 2). */
}

void gn_field25519_decode(struct gn_fe *out, const uint8_t bytes[32])
{
    memset(out, 0, sizeof *out);
    for (unsigned i = 0; i < 255U; i++)
        out->v[i / 51U] |= (uint64_t)((unsigned)bytes[i / 8U] >> (i % 8U) & 1U) << (i % 51U);
}

/* Adds `carry` to the number and limits every limb to 51 bits. Returns the part of the result above 2^255. */
static uint64_t propagate_carry(struct gn_fe *a, uint64_t carry)
{
    for (unsigned i = 0; i < 5U; i++) {
        carry += a->v[i];
        a->v[i] = carry & GN_FIELD_MASK;
        carry >>= 51U;
    }
    return carry;
}

void gn_field25519_encode(uint8_t out[32], const struct gn_fe *a)
{
    struct gn_fe n = *a;
    for (uint64_t excess = propagate_carry(&n, 0); excess > 0;)
        excess = propagate_carry(&n, 19U * excess);
    struct gn_fe minus_p = n;
    if (propagate_carry(&minus_p, 19)) /* The number is at least p if adding 19 reaches 2^255. */
        n = minus_p;
    const uint64_t words[4] = {n.v[0] | n.v[1] << 51U, n.v[1] >> 13U | n.v[2] << 38U, n.v[2] >> 26U | n.v[3] << 25U,
                               n.v[3] >> 39U | n.v[4] << 12U};
    for (unsigned i = 0; i < 32U; i++)
        out[i] = (uint8_t)(words[i / 8U] >> (i % 8U * 8U));
}

#endif
