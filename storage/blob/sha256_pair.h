/* storage/blob/sha256_pair.h - computes SHA-256 (FIPS 180-4) of two equally long messages at once with SHA-NI.
 *
 * A SHA instruction has a latency of four cycles, but a new one can start every two cycles. One message therefore
 * leaves the execution unit half idle, and two interleaved messages fill it. The functions exist only on x86-64.
 */
#ifndef GN_STORAGE_BLOB_SHA256_PAIR_H
#define GN_STORAGE_BLOB_SHA256_PAIR_H

#include <stddef.h>
#include <stdint.h>

/* Returns true if the CPU has the SHA instructions. Cache the result, because CPUID can take over 10 us in a virtual
 * machine. */
bool gn_sha256_pair_supported(void);
/* Hashes `len` bytes each of `a` and `b` into `out_a` and `out_b`. `len` must be a multiple of 64, and
 * gn_sha256_pair_supported must have returned true. */
void gn_sha256_pair(uint8_t out_a[32], uint8_t out_b[32], const uint8_t *a, const uint8_t *b, size_t len);

#endif
