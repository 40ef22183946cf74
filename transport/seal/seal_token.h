/* transport/seal/seal_token.h - source tokens, which prove without stored state that a client owns its address.
 *
 * A token is BLAKE2b-128("src" | ip 16 | port u16 | bucket u64, key), with IPv4 written as ::ffff:a.b.c.d. The key
 * changes with each 5-minute bucket, and the previous key is still accepted. A token of zeros means no token.
 */
#ifndef GN_TRANSPORT_SEAL_SEAL_TOKEN_H
#define GN_TRANSPORT_SEAL_SEAL_TOKEN_H

#include <stdint.h>

#include "base/addr.h"
#include "base/rng.h"
#include "base/time.h"
#include "transport/seal/seal_wire.h"

#define GN_SEAL_TOKEN_BUCKET_US GN_MINUTES(5)

struct gn_seal_tokens {
    uint8_t key[32];
    uint8_t key_before[32];
    uint64_t bucket;
    bool has_before;
};

void gn_seal_tokens_init(struct gn_seal_tokens *t, struct gn_rng *rng, gn_time_us now);
/* Replaces the token key if a new 5-minute period has started. Call this function before making or checking a token. */
void gn_seal_tokens_turn(struct gn_seal_tokens *t, struct gn_rng *rng, gn_time_us now);
/* Creates the current token for `addr`. */
void gn_seal_tokens_make(const struct gn_seal_tokens *t, uint8_t token[GN_SEAL_TOKEN], const struct gn_addr *addr);
/* Returns true if `shown` is a valid token for `addr`, comparing in constant time. `fresh` is the result of
 * gn_seal_tokens_make for `addr`. */
bool gn_seal_tokens_check(const struct gn_seal_tokens *t, const uint8_t shown[GN_SEAL_TOKEN],
                          const uint8_t fresh[GN_SEAL_TOKEN], const struct gn_addr *addr);

#endif
