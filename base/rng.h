/* base/rng.h - a deterministic random number generator that uses the ChaCha20 keystream (RFC 8439).
 *
 * With a secret seed, the output is cryptographically strong. With a known seed, the output is reproducible on every
 * machine. A generator is not thread-safe. Call gn_rng_wipe when it is no longer needed.
 */
#ifndef GN_BASE_RNG_H
#define GN_BASE_RNG_H

#include <stddef.h>
#include <stdint.h>

#include <ghostnet/util.h>

/* Initializes `r` with a copy of the 32-byte `seed`. */
void gn_rng_init(struct gn_rng *r, const uint8_t seed[32]);
/* Initializes `r` from a numeric seed, for tests and simulations. Each `stream` number gives an independent
 * sequence. */
void gn_rng_init_test(struct gn_rng *r, uint64_t seed, uint64_t stream);
/* Fills `out` with `len` random bytes. */
void gn_rng_bytes(struct gn_rng *r, void *out, size_t len);
/* Returns a uniformly distributed 32-bit number. */
uint32_t gn_rng_u32(struct gn_rng *r);
/* Returns a uniformly distributed 64-bit number. */
uint64_t gn_rng_u64(struct gn_rng *r);
/* Returns a uniformly distributed number from 0 to `bound` - 1, without modulo bias. `bound` must not be 0. */
uint64_t gn_rng_below(struct gn_rng *r, uint64_t bound);
/* Returns a uniformly distributed number within `percent` percent of `value`. `percent` must not exceed 100. */
uint64_t gn_rng_jitter(struct gn_rng *r, uint64_t value, unsigned percent);

#endif
