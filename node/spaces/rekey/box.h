/* node/spaces/rekey/box.h - encrypts a 32-byte secret for the holder of an Ed25519 key, with libsodium's sealed boxes.
 */
#ifndef GN_NODE_SPACES_REKEY_BOX_H
#define GN_NODE_SPACES_REKEY_BOX_H

#include "overlay/sodium_crypto.h"
#include "overlay/spaces/epoch.h"

/* Returns GN_E_INVALID if `to` is not a valid public key. */
GN_MUST_CHECK enum gn_err gn_box_seal(uint8_t out[GN_KV_EPOCH_SEALED], const uint8_t secret[32],
                                      const struct gn_id *to);
/* Returns GN_E_AUTH if the box was not sealed to `key`. */
GN_MUST_CHECK enum gn_err gn_box_open(uint8_t out[32], const uint8_t box[GN_KV_EPOCH_SEALED],
                                      const struct gn_sodium_identity *key);

#endif
