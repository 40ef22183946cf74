/* base/ed25519.h - verifies many Ed25519 signatures of the same key with precomputed tables.
 *
 * Verification (RFC 8032, section 5.1.7) multiplies the base point and the public key by two scalars. libsodium
 * needs about 250 point doublings and 85 additions for that. With tables of the multiples of both points, 64
 * additions are enough.
 *
 * Each signature is checked individually with libsodium's equation and rules, so both accept the same signatures.
 * This is not batch verification, which accepts some crafted signatures that libsodium rejects. Only public data is
 * processed. Hashing, scalar reduction, key validation and all signing remain in libsodium.
 *
 * A table is immutable, so several threads may use it concurrently.
 */
#ifndef GN_BASE_ED25519_H
#define GN_BASE_ED25519_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/id.h"
#include "base/slice.h"

#define GN_ED25519_CHECKS_MAX 64U

struct gn_ed25519_table;

/* Computes the table for the public key `key`, or for the base point if `key` is NULL. A table has 480 KiB and takes
 * about as long as 30 verifications in libsodium. Free it with gn_alloc_free. Returns NULL if there is no memory, if
 * the key is not a point of prime order, or if the compiler lacks 128-bit integers. */
struct gn_ed25519_table *gn_ed25519_table_new(const struct gn_alloc *alloc, const struct gn_id *key);

struct gn_ed25519_check {
    const struct gn_ed25519_table *key; /* The table of the signer's public key. */
    const uint8_t *sig;                 /* The signature, which has 64 bytes. */
    struct gn_slice message;
    bool valid; /* The result. */
};

/* Verifies up to GN_ED25519_CHECKS_MAX signatures. `base` is the table of the base point. One call for many
 * signatures is faster than many calls, because the signatures share a field inversion. */
void gn_ed25519_verify(struct gn_ed25519_check *checks, size_t len, const struct gn_ed25519_table *base);

#endif
