/* base/hash.h - BLAKE2b (RFC 7693), SipHash and constant-time comparison. */
#ifndef GN_BASE_HASH_H
#define GN_BASE_HASH_H

#include <stddef.h>
#include <stdint.h>

#include "base/id.h"
#include "base/slice.h"

/* Computes the BLAKE2b hash of the concatenation of `pieces`. `out_len` must be 16 to 64. `key_len` must be 16 to
 * 64, or 0 for an unkeyed hash. */
void gn_hash_pieces(uint8_t *out, size_t out_len, const uint8_t *key, size_t key_len, const struct gn_slice *pieces,
                    size_t pieces_len);
/* Computes the BLAKE2b-256 hash of `data`. */
void gn_hash_256(struct gn_id *out, struct gn_slice data);
/* Returns SipHash-2-4 with a fixed key, for hash tables that must behave identically in every run. */
uint64_t gn_hash_table(const void *data, size_t len);
/* Returns SipHash-2-4 with the caller's key. Use a secret key if untrusted peers choose the data. */
uint64_t gn_hash_short(const uint8_t key[16], const void *data, size_t len);
/* Compares two secrets in constant time. Returns non-zero if they are equal. */
int gn_hash_equal(const void *a, const void *b, size_t len);

#endif
