/* overlay/kad/server/token.h - write tokens, which prove that a writer has recently received a packet at its source
 * address.
 *
 *   token = BLAKE2b-128(family | ip 16 | client key 32 | first byte of the target & 0xf0 | bucket u64be)
 *
 * The bucket is the number of the current 5-minute period, and each period has its own random hash key. A token is
 * valid in its period and the next, so for 5 to 10 minutes. The server keeps no state per client.
 *
 * A token covers one sixteenth of the key space, so that a writer can store all keys of a region (region.h) with one
 * token. A narrower scope would add no protection, because the writer could request the other tokens as well.
 */
#ifndef GN_OVERLAY_KAD_SERVER_TOKEN_H
#define GN_OVERLAY_KAD_SERVER_TOKEN_H

#include <stdint.h>

#include "base/addr.h"
#include "base/id.h"
#include "base/rng.h"
#include "base/time.h"

#define GN_TOKEN_BYTES 16U
#define GN_TOKEN_TARGET_BITS 4U
#define GN_TOKEN_BUCKET_US GN_MINUTES(5)

struct gn_token {
    uint64_t bucket; /* Number of the 5-minute period in which the key `current` is used. */
    uint8_t current[32];
    uint8_t previous[32];
};

/* The values to which a token is bound. The port is excluded, because a NAT may change it between two queries. */
struct gn_token_for {
    const struct gn_addr *addr;
    const uint8_t *client_key; /* The 32-byte key that identifies the writer (gn_input_query.client_key). */
    const struct gn_id *target;
};

/* Generates new keys, which invalidates all earlier tokens. */
void gn_token_init(struct gn_token *t, struct gn_rng *rng, gn_time_us now);
void gn_token_wipe(struct gn_token *t);
/* Creates a token. If `now` has gone backwards, the latest period is used. */
void gn_token_make(struct gn_token *t, uint8_t out[GN_TOKEN_BYTES], const struct gn_token_for *binding,
                   struct gn_rng *rng, gn_time_us now);
/* Returns true if the token is valid. The comparison takes constant time. */
bool gn_token_check(struct gn_token *t, const uint8_t token[GN_TOKEN_BYTES], const struct gn_token_for *binding,
                    struct gn_rng *rng, gn_time_us now);

#endif
