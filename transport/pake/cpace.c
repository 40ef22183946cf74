/* transport/pake/cpace.c - CPace on libsodium's ristretto255 and SHA-512. */
#include "transport/pake/cpace.h"

#include <sodium.h>
#include <string.h>

#define DSI "CPaceRistretto255"
#define HASH_BLOCK 128U /* The input block size of SHA-512. */

/* Hashes `field`, preceded by its length in LEB128, and returns the number of bytes that were hashed. */
static size_t hash_with_length(crypto_hash_sha512_state *h, struct gn_slice field)
{
    size_t left = field.len, hashed = field.len;
    do {
        const uint8_t byte = (uint8_t)((left & 0x7fU) | (left > 0x7fU ? 0x80U : 0U));
        (void)crypto_hash_sha512_update(h, &byte, 1);
        left >>= 7U;
        hashed++;
    } while (left > 0);
    if (field.len > 0)
        (void)crypto_hash_sha512_update(h, field.data, field.len);
    return hashed;
}

/* Implements the draft's calculate_generator. The zeros pad the password to the end of the first hash block. */
static void calculate_generator(uint8_t out[GN_CPACE_SHARE_BYTES], const struct gn_cpace_input *in)
{
    static const uint8_t zeros[HASH_BLOCK];
    uint8_t digest[crypto_hash_sha512_BYTES];
    crypto_hash_sha512_state h;
    (void)crypto_hash_sha512_init(&h);
    size_t used = hash_with_length(&h, gn_slice_str(DSI));
    used += hash_with_length(&h, in->password) + 1U; /* The length of the padding takes one byte. */
    (void)hash_with_length(&h, gn_slice_of(zeros, used < HASH_BLOCK ? HASH_BLOCK - used : 0));
    (void)hash_with_length(&h, in->channel);
    (void)hash_with_length(&h, in->session);
    (void)crypto_hash_sha512_final(&h, digest);
    (void)crypto_core_ristretto255_from_hash(out, digest);
    sodium_memzero(digest, sizeof digest);
}

enum gn_err gn_cpace_start(struct gn_cpace *out, const struct gn_cpace_input *in,
                           const uint8_t random[GN_CPACE_SCALAR_BYTES])
{
    uint8_t generator[GN_CPACE_SHARE_BYTES];
    memcpy(out->scalar, random, sizeof out->scalar);
    out->scalar[GN_CPACE_SCALAR_BYTES - 1U] &= 0x0fU; /* The draft's sample_scalar keeps 252 bits. */
    calculate_generator(generator, in);
    const int failed = crypto_scalarmult_ristretto255(out->share, out->scalar, generator);
    sodium_memzero(generator, sizeof generator);
    return failed ? GN_E_CRYPTO : GN_OK;
}

enum gn_err gn_cpace_finish(struct gn_cpace *c, uint8_t key[GN_CPACE_KEY_BYTES], const struct gn_cpace_input *in,
                            const uint8_t peer_share[GN_CPACE_SHARE_BYTES])
{
    uint8_t point[GN_CPACE_SHARE_BYTES];
    crypto_hash_sha512_state h;
    const int failed = crypto_scalarmult_ristretto255(point, c->scalar, peer_share);
    sodium_memzero(c->scalar, sizeof c->scalar);
    if (failed)
        return GN_E_AUTH;
    (void)crypto_hash_sha512_init(&h);
    (void)hash_with_length(&h, gn_slice_str(DSI "_ISK"));
    (void)hash_with_length(&h, in->session);
    (void)hash_with_length(&h, gn_slice_of(point, sizeof point));
    (void)hash_with_length(&h, gn_slice_of(in->is_initiator ? c->share : peer_share, GN_CPACE_SHARE_BYTES));
    (void)hash_with_length(&h, in->initiator_data);
    (void)hash_with_length(&h, gn_slice_of(in->is_initiator ? peer_share : c->share, GN_CPACE_SHARE_BYTES));
    (void)hash_with_length(&h, in->responder_data);
    (void)crypto_hash_sha512_final(&h, key);
    sodium_memzero(point, sizeof point);
    return GN_OK;
}
