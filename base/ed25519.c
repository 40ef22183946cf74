/* base/ed25519.c - tables of curve points, and the verification equation. */
#include "base/ed25519.h"

#include <sodium.h>
#include <string.h>

#include "base/check.h"
#include "base/field25519.h"
#include "base/prefetch.h"

#ifdef __SIZEOF_INT128__

#define DIGITS 32U     /* A scalar is written with 32 digits in base 256, each between -127 and 128. */
#define MULTIPLES 128U /* Number of points that are stored for each digit. */

/* A point in extended coordinates (RFC 8032, section 5.1.4). All coordinates are reduced. */
struct point {
    struct gn_fe x, y, z, t;
};

/* A point with z = 1, stored as the three terms that an addition needs. */
struct addend {
    struct gn_fe y_plus_x, y_minus_x, xy_2d;
};

struct gn_ed25519_table {
    struct gn_id key;
    struct addend rows[DIGITS][MULTIPLES]; /* rows[i][j] is (j + 1) * 256^i times the key. */
};

static const struct gn_fe zero = {{0}}, one = {{1}};
static const struct point neutral = {.y = {{1}}, .z = {{1}}};

/* ---- Points ---- */

/* Adds `q` to `p`, or subtracts `q` if `negative` is true. The formulas are valid for all points, including equal
 * points (RFC 8032, section 5.1.4). */
static void add_point(struct point *p, const struct addend *q, bool negative)
{
    struct gn_fe a, b, c, d, e, f, g, h;
    gn_field25519_sub(&a, &p->y, &p->x);
    gn_field25519_add(&b, &p->y, &p->x);
    gn_field25519_mul(&a, &a, negative ? &q->y_plus_x : &q->y_minus_x);
    gn_field25519_mul(&b, &b, negative ? &q->y_minus_x : &q->y_plus_x);
    gn_field25519_mul(&c, &p->t, &q->xy_2d);
    gn_field25519_add(&d, &p->z, &p->z);
    gn_field25519_sub(&e, &b, &a);
    gn_field25519_add(&h, &b, &a);
    gn_field25519_sub(negative ? &g : &f, &d, &c);
    gn_field25519_add(negative ? &f : &g, &d, &c);
    gn_field25519_mul(&p->x, &e, &f);
    gn_field25519_mul(&p->y, &g, &h);
    gn_field25519_mul(&p->t, &e, &h);
    gn_field25519_mul(&p->z, &f, &g);
}

/* Divides x and y of up to MULTIPLES points by z, which is never 0. Afterwards z and t must not be used. A single
 * inversion of the product of all z serves all points (Montgomery's trick). */
static void make_affine(struct point *points, size_t len)
{
    struct gn_fe before[MULTIPLES], inverse = one, factor;
    GN_CHECK(len <= MULTIPLES);
    for (size_t i = 0; i < len; i++) {
        before[i] = inverse;
        gn_field25519_mul(&inverse, &inverse, &points[i].z);
    }
    gn_field25519_invert(&inverse, &inverse);
    for (size_t i = len; i-- > 0;) {
        gn_field25519_mul(&factor, &inverse, &before[i]);
        gn_field25519_mul(&inverse, &inverse, &points[i].z);
        gn_field25519_mul(&points[i].x, &points[i].x, &factor);
        gn_field25519_mul(&points[i].y, &points[i].y, &factor);
    }
}

/* Encodes an affine point (RFC 8032, section 5.1.2). */
static void encode_point(uint8_t out[32], const struct point *p)
{
    uint8_t x[32];
    gn_field25519_encode(x, &p->x);
    gn_field25519_encode(out, &p->y);
    out[31] |= (uint8_t)((x[0] & 1U) << 7U);
}

/* Decodes an affine point that libsodium has validated (RFC 8032, section 5.1.3). `d` is the curve's constant. */
static void decode_point(struct point *out, const uint8_t bytes[32], const struct gn_fe *d)
{
    struct gn_fe square, divisor, factor = {{2}};
    uint8_t expected[32], found[32];
    gn_field25519_decode(&out->y, bytes);
    /* The curve's equation gives x^2 = (y^2 - 1) / (d y^2 + 1). */
    gn_field25519_mul(&square, &out->y, &out->y);
    gn_field25519_mul(&divisor, &square, d);
    gn_field25519_add(&divisor, &divisor, &one);
    gn_field25519_invert(&divisor, &divisor);
    gn_field25519_sub(&square, &square, &one);
    gn_field25519_mul(&square, &square, &divisor);
    gn_field25519_encode(expected, &square);
    /* The root is square^((p + 3) / 8), or that number times 2^((p - 1) / 4), which is the root of -1. */
    gn_field25519_pow(&out->x, &square, 252, 2);
    gn_field25519_mul(&square, &out->x, &out->x);
    gn_field25519_encode(found, &square);
    if (memcmp(found, expected, sizeof found) != 0) {
        gn_field25519_pow(&factor, &factor, 253, 5);
        gn_field25519_mul(&out->x, &out->x, &factor);
    }
    encode_point(found, out);
    if (found[31] != bytes[31]) {
        gn_field25519_sub(&out->x, &zero, &out->x);
        gn_field25519_mul(&out->x, &out->x, &one); /* The multiplication reduces the limbs. */
    }
}

/* ---- Tables ---- */

static void make_addend(struct addend *out, const struct point *affine, const struct gn_fe *d)
{
    gn_field25519_add(&out->y_plus_x, &affine->y, &affine->x);
    gn_field25519_sub(&out->y_minus_x, &affine->y, &affine->x);
    gn_field25519_add(&out->xy_2d, d, d);
    gn_field25519_mul(&out->xy_2d, &out->xy_2d, &affine->x);
    gn_field25519_mul(&out->xy_2d, &out->xy_2d, &affine->y);
}

/* Fills `row` with the multiples of the affine point `p`, and replaces `p` with 256 times `p`. */
static void fill_row(struct addend row[MULTIPLES], struct point *p, const struct gn_fe *d)
{
    struct point multiples[MULTIPLES], sum = neutral;
    make_addend(&row[0], p, d);
    for (size_t i = 0; i < MULTIPLES; i++) {
        add_point(&sum, &row[0], false);
        multiples[i] = sum;
    }
    make_affine(multiples, MULTIPLES);
    for (size_t i = 0; i < MULTIPLES; i++)
        make_addend(&row[i], &multiples[i], d);
    add_point(&sum, &row[MULTIPLES - 1U], false);
    make_affine(&sum, 1);
    *p = sum;
}

struct gn_ed25519_table *gn_ed25519_table_new(const struct gn_alloc *alloc, const struct gn_id *key)
{
    static const uint8_t scalar_one[32] = {1};
    struct gn_fe d = {{121666}}, numerator = {{121665}};
    struct point p = neutral;
    if (key && !crypto_core_ed25519_is_valid_point(key->b))
        return NULL;
    struct gn_ed25519_table *table = gn_alloc_zeroed(alloc, 1, sizeof *table);
    if (!table)
        return NULL;
    if (key)
        table->key = *key;
    else
        GN_CHECK(crypto_scalarmult_ed25519_base_noclamp(table->key.b, scalar_one) == 0);
    /* The curve's constant is d = -121665 / 121666. */
    gn_field25519_invert(&d, &d);
    gn_field25519_sub(&numerator, &zero, &numerator);
    gn_field25519_mul(&d, &d, &numerator);
    decode_point(&p, table->key.b, &d);
    for (size_t i = 0; i < DIGITS; i++)
        fill_row(table->rows[i], &p, &d);
    return table;
}

/* Adds `scalar` times the table's point to `p`, or subtracts that multiple. `scalar` must be below 2^253. */
static void add_multiple(struct point *p, const struct gn_ed25519_table *table, const uint8_t scalar[32], bool subtract)
{
    const struct addend *addends[DIGITS];
    bool negative[DIGITS];
    unsigned carry = 0;
    for (size_t i = 0; i < DIGITS; i++) {
        const unsigned digit = scalar[i] + carry;
        negative[i] = digit > MULTIPLES;
        carry = negative[i];
        const unsigned size = negative[i] ? 256U - digit : digit;
        addends[i] = size ? &table->rows[i][size - 1U] : NULL;
        gn_prefetch(addends[i], sizeof *addends[i]);
    }
    GN_CHECK(carry == 0);
    for (size_t i = 0; i < DIGITS; i++)
        if (addends[i])
            add_point(p, addends[i], negative[i] != subtract);
}

/* ---- Verification ---- */

/* Computes S * B - k * A, which equals R if the signature (R, S) is valid. Returns false if S is not below the order
 * of the group. */
static bool compute_commitment(struct point *out, const struct gn_ed25519_check *c, const struct gn_ed25519_table *base)
{
    uint8_t wide[64] = {0}, s[32], k[32];
    crypto_hash_sha512_state hash;
    *out = neutral;
    memcpy(wide, c->sig + 32, 32);
    crypto_core_ed25519_scalar_reduce(s, wide);
    if (memcmp(s, c->sig + 32, sizeof s) != 0)
        return false;
    (void)crypto_hash_sha512_init(&hash);
    (void)crypto_hash_sha512_update(&hash, c->sig, 32);
    (void)crypto_hash_sha512_update(&hash, c->key->key.b, GN_ID_BYTES);
    (void)crypto_hash_sha512_update(&hash, c->message.data, c->message.len);
    (void)crypto_hash_sha512_final(&hash, wide);
    crypto_core_ed25519_scalar_reduce(k, wide);
    add_multiple(out, base, s, false);
    add_multiple(out, c->key, k, true);
    return true;
}

void gn_ed25519_verify(struct gn_ed25519_check *checks, size_t len, const struct gn_ed25519_table *base)
{
    static const uint8_t encoded_neutral[32] = {1};
    struct point points[GN_ED25519_CHECKS_MAX];
    GN_CHECK(len <= GN_ED25519_CHECKS_MAX);
    for (size_t i = 0; i < len; i++)
        checks[i].valid = compute_commitment(&points[i], &checks[i], base);
    make_affine(points, len);
    for (size_t i = 0; i < len; i++) {
        uint8_t r[32];
        encode_point(r, &points[i]);
        /* libsodium rejects an R of small order. The key has prime order, so the neutral point is the only such R
         * that can satisfy the equation. */
        checks[i].valid &= memcmp(r, checks[i].sig, sizeof r) == 0 && memcmp(r, encoded_neutral, sizeof r) != 0;
    }
}

#else

struct gn_ed25519_table *gn_ed25519_table_new(const struct gn_alloc *alloc, const struct gn_id *key)
{
    (void)alloc;
    (void)key;
    return NULL;
}

void gn_ed25519_verify(struct gn_ed25519_check *checks, size_t len, const struct gn_ed25519_table *base)
{
    (void)checks;
    (void)base;
    GN_CHECK(len == 0); /* No table can exist, so no check can refer to a table. */
}

#endif
