/* storage/blob/sha256.h - computes SHA-256 (FIPS 180-4) of several independent messages concurrently.
 *
 * All variants give the same digests. os_sha256.h chooses a variant that the processor supports.
 */
#ifndef GN_STORAGE_BLOB_SHA256_H
#define GN_STORAGE_BLOB_SHA256_H

#include "base/slice.h"

#define GN_SHA256_DIGEST 32U
#define GN_SHA256_LANES_MAX 8U /* A multiple of this number of messages uses every variant fully. */

/* The variants, from the slowest to the fastest. */
enum gn_sha256_variant {
    GN_SHA256_NETTLE, /* Hashes one message at a time. */
    GN_SHA256_SSE2,   /* Hashes four messages at a time. */
    GN_SHA256_NEON,   /* Hashes four messages at a time. */
    GN_SHA256_AVX2,   /* Hashes eight messages at a time. */
    GN_SHA256_AVX512, /* Hashes eight messages at a time, with the rotations and three-input logic of AVX-512VL. */
    GN_SHA256_SHA,    /* Uses SHA instructions: for two messages at a time on x86, and through Nettle on ARM. */
};
#define GN_SHA256_VARIANTS (GN_SHA256_SHA + 1U)

struct gn_sha256_message {
    struct gn_slice data; /* The pointer must not be NULL. */
    uint8_t *digest;      /* Receives GN_SHA256_DIGEST bytes. */
};

void gn_sha256_one(uint8_t out[GN_SHA256_DIGEST], struct gn_slice message);
/* Hashes messages of any lengths. The processor must support `variant`. */
void gn_sha256_each(enum gn_sha256_variant variant, const struct gn_sha256_message *messages, size_t count);
/* Splits `data` into messages of `size` bytes, of which the last may be shorter, and returns their number. Their
 * digests are consecutive in `digests`. `size` must be a positive multiple of 64. */
size_t gn_sha256_split(struct gn_sha256_message *out, uint8_t *digests, struct gn_slice data, size_t size);
/* Combines gn_sha256_split and gn_sha256_each. */
void gn_sha256_many(enum gn_sha256_variant variant, uint8_t *out, struct gn_slice data, size_t size);

#endif
