/* node/spaces/rekey/box.c - converts Ed25519 keys to X25519 keys for crypto_box_seal. */
#include "node/spaces/rekey/box.h"

#include <sodium.h>

static_assert(GN_KV_EPOCH_SEALED == 32U + crypto_box_SEALBYTES, "a sealed secret must have libsodium's size");

enum gn_err gn_box_seal(uint8_t out[GN_KV_EPOCH_SEALED], const uint8_t secret[32], const struct gn_id *to)
{
    uint8_t public_key[crypto_box_PUBLICKEYBYTES];
    return crypto_sign_ed25519_pk_to_curve25519(public_key, to->b) || crypto_box_seal(out, secret, 32, public_key)
               ? GN_E_INVALID
               : GN_OK;
}

enum gn_err gn_box_open(uint8_t out[32], const uint8_t box[GN_KV_EPOCH_SEALED], const struct gn_sodium_identity *key)
{
    uint8_t public_key[crypto_box_PUBLICKEYBYTES], secret_key[crypto_box_SECRETKEYBYTES];
    const bool failed = crypto_sign_ed25519_pk_to_curve25519(public_key, key->id.b) ||
                        crypto_sign_ed25519_sk_to_curve25519(secret_key, key->secret) ||
                        crypto_box_seal_open(out, box, GN_KV_EPOCH_SEALED, public_key, secret_key);
    sodium_memzero(secret_key, sizeof secret_key);
    return failed ? GN_E_AUTH : GN_OK;
}
