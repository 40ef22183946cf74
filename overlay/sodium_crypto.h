/* overlay/sodium_crypto.h - implements struct gn_crypto with libsodium's BLAKE2b and Ed25519.
 *
 * The caller allocates the identity and must erase it with gn_sodium_crypto_wipe. Signing only reads the identity,
 * so several threads may share it.
 */
#ifndef GN_OVERLAY_SODIUM_CRYPTO_H
#define GN_OVERLAY_SODIUM_CRYPTO_H

#include <stdint.h>

#include "base/id.h"
#include "overlay/env.h"

struct gn_sodium_identity {
    struct gn_id id;    /* The Ed25519 public key, which is the node's id. */
    uint8_t secret[64]; /* The secret key in libsodium's format: the seed followed by the public key. */
};

/* Derives the key pair from a 32-byte seed (RFC 8032). The caller is responsible for erasing the seed. */
void gn_sodium_crypto_identity(struct gn_sodium_identity *identity, const uint8_t seed[32]);
/* Initialises `crypto` to sign with `identity`, which must remain valid while `crypto` is in use. */
void gn_sodium_crypto_init(struct gn_crypto *crypto, struct gn_sodium_identity *identity);
/* Erases the keys. A struct gn_crypto that refers to this identity must not be used afterwards. */
void gn_sodium_crypto_wipe(struct gn_sodium_identity *identity);

#endif
