/* overlay/kad/server/token.c - creates and checks write tokens with two rotating keys. */
#include "overlay/kad/server/token.h"

#include <string.h>

#include "base/hash.h"
#include "base/slice.h"
#include "base/wipe.h"

void gn_token_init(struct gn_token *t, struct gn_rng *rng, gn_time_us now)
{
    t->bucket = now / GN_TOKEN_BUCKET_US;
    gn_rng_bytes(rng, t->current, sizeof(t->current));
    gn_rng_bytes(rng, t->previous, sizeof(t->previous));
}

void gn_token_wipe(struct gn_token *t)
{
    gn_wipe(t, sizeof *t);
}

static void rotate_token_keys(struct gn_token *t, struct gn_rng *rng, gn_time_us now)
{
    uint64_t bucket = now / GN_TOKEN_BUCKET_US;

    if (bucket <= t->bucket) {
        return;
    }
    if (bucket == t->bucket + 1) {
        memcpy(t->previous, t->current, sizeof(t->previous));
    } else { /* More than one period has passed, so both keys have expired. */
        gn_rng_bytes(rng, t->previous, sizeof(t->previous));
    }
    gn_rng_bytes(rng, t->current, sizeof(t->current));
    t->bucket = bucket;
}

static void compute_token(uint8_t out[GN_TOKEN_BYTES], const uint8_t key[32], uint64_t bucket,
                          const struct gn_token_for *binding)
{
    uint8_t number[8], part = binding->target->b[0] & (uint8_t)(0xffU << (8U - GN_TOKEN_TARGET_BITS));
    const struct gn_slice pieces[] = {
        gn_slice_of(&binding->addr->family, 1), gn_slice_of(binding->addr->ip, sizeof(binding->addr->ip)),
        gn_slice_of(binding->client_key, 32),   gn_slice_of(&part, 1),
        gn_slice_of(number, sizeof(number)),
    };

    gn_store_u64(number, bucket);
    gn_hash_pieces(out, GN_TOKEN_BYTES, key, 32, pieces, sizeof(pieces) / sizeof(pieces[0]));
}

void gn_token_make(struct gn_token *t, uint8_t out[GN_TOKEN_BYTES], const struct gn_token_for *binding,
                   struct gn_rng *rng, gn_time_us now)
{
    rotate_token_keys(t, rng, now);
    compute_token(out, t->current, t->bucket, binding);
}

bool gn_token_check(struct gn_token *t, const uint8_t token[GN_TOKEN_BYTES], const struct gn_token_for *binding,
                    struct gn_rng *rng, gn_time_us now)
{
    uint8_t expected[GN_TOKEN_BYTES];
    bool good;

    rotate_token_keys(t, rng, now);
    compute_token(expected, t->current, t->bucket, binding);
    good = gn_hash_equal(expected, token, sizeof(expected)) != 0;
    /* The first period has no predecessor, so its `previous` key was never used. */
    if (!good && t->bucket > 0) {
        compute_token(expected, t->previous, t->bucket - 1, binding);
        good = gn_hash_equal(expected, token, sizeof(expected)) != 0;
    }
    return good;
}
