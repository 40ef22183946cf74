/* base/set_sum.h - an order-independent fingerprint of a set, computed as the sum of its elements' hashes.
 *
 * Equal sets have equal sums, and adding or removing an element takes constant time. A zeroed struct is the sum of
 * the empty set. Sums are computed modulo 2^256 (Meyer, "Range-Based Set Reconciliation", 2023).
 *
 * An attacker who can choose tens of thousands of elements can find two sets with the same sum in about 2^31 steps
 * (Wagner's generalized birthday attack). A sum therefore detects accidental differences, but does not protect
 * against a party that can write to the set.
 */
#ifndef GN_BASE_SET_SUM_H
#define GN_BASE_SET_SUM_H

#include <stdint.h>

#include "base/id.h"

#define GN_SET_SUM_BYTES 40U

struct gn_set_sum {
    uint64_t count;
    uint64_t words[4]; /* The 256-bit sum, least significant word first. */
};

/* These two functions add an element to the sum and remove an element from it. */
void gn_set_sum_add(struct gn_set_sum *s, const struct gn_id *hash);
void gn_set_sum_take(struct gn_set_sum *s, const struct gn_id *hash);
/* Adds `other` to `s`. The two sets must have no common element. */
void gn_set_sum_join(struct gn_set_sum *s, const struct gn_set_sum *other);
bool gn_set_sum_eq(const struct gn_set_sum *a, const struct gn_set_sum *b);
/* Encodes the count and then the 256-bit sum, both big-endian. */
void gn_set_sum_write(uint8_t out[GN_SET_SUM_BYTES], const struct gn_set_sum *s);
void gn_set_sum_read(struct gn_set_sum *out, const uint8_t in[GN_SET_SUM_BYTES]);

#endif
