/* base/id.h - 256-bit ids, which identify nodes (Ed25519 public keys), records and content.
 *
 * The text form of an id is 52 characters of lower-case base32 without padding (RFC 4648). The distance between two
 * ids is their XOR, read as a big-endian number (Maymounkov and Mazieres, "Kademlia", section 2.1). All functions
 * are thread-safe.
 */
#ifndef GN_BASE_ID_H
#define GN_BASE_ID_H

#include <stddef.h>
#include <stdint.h>

#include <ghostnet/types.h>

#include "base/err.h"

/* Returns true if all bits of the id are zero. */
bool gn_id_is_zero(const struct gn_id *a);
/* Compares two ids as big-endian numbers, and returns a negative, zero or positive result like memcmp. */
int gn_id_cmp(const struct gn_id *a, const struct gn_id *b);
/* Compares the distances of `a` and `b` from `target`. Returns a negative number if `a` is closer, 0 if the
 * distances are equal, and a positive number if `b` is closer. */
int gn_id_closer(const struct gn_id *target, const struct gn_id *a, const struct gn_id *b);
/* Returns the number of leading bits that `a` and `b` have in common, from 0 to 256. */
unsigned gn_id_common_bits(const struct gn_id *a, const struct gn_id *b);
/* Returns the bit at `index`, which must be less than GN_ID_BITS. Index 0 is the most significant bit. */
bool gn_id_bit(const struct gn_id *a, unsigned index);
/* Sets the bit at `index`, which must be less than GN_ID_BITS. Index 0 is the most significant bit. */
void gn_id_set_bit(struct gn_id *a, unsigned index, bool value);

#endif
