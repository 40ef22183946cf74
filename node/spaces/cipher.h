/* node/spaces/cipher.h - a sealed space's keys and values, as members read them and as all others see them.
 *
 * Life: gn_cipher_init, wipe when done; no memory of its own. Threads: any, it is only read.
 * Purity: pure (libsodium, no randomness). Format: docs/reference/protocol.md, "Sealed spaces".
 *
 * The same name always gives the same bytes, so replicas find, compare and replace entries without the key: a synthetic
 * IV, after Rogaway and Shrimpton, "Deterministic Authenticated-Encryption", 2006. A value never gives the same twice.
 */
#ifndef GN_NODE_SPACES_CIPHER_H
#define GN_NODE_SPACES_CIPHER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/id.h"
#include "base/slice.h"
#include "overlay/msg/record.h"
#include "overlay/spaces/entry.h"
#include "overlay/spaces/session.h"

#define GN_CIPHER_NONCE 24U
#define GN_CIPHER_BLOCK 32U     /* names and values are filled up to a multiple of it */
#define GN_CIPHER_NAME_MAX 223U /* bytes of a name */
#define GN_CIPHER_VALUE_MAX 65471U

struct gn_cipher {
    uint8_t iv_key[32], name_key[32], value_key[32], nonce_key[32];
};

/* key: the `seal` of the space's tickets. */
void gn_cipher_init(struct gn_cipher *c, const struct gn_id *space, const uint8_t key[32]);
void gn_cipher_wipe(struct gn_cipher *c);

/* Fills `out`, and *hidden, which borrows it. INVALID: an empty name. LIMIT: a longer one. */
GN_MUST_CHECK enum gn_err gn_cipher_hide_name(const struct gn_cipher *c, uint8_t out[GN_KV_ENTRY_KEY_MAX],
                                              struct gn_slice *hidden, struct gn_slice name);
/* The opposite. AUTH: it was not made with this key. */
GN_MUST_CHECK enum gn_err gn_cipher_show_name(const struct gn_cipher *c, uint8_t out[GN_KV_ENTRY_KEY_MAX],
                                              struct gn_slice *name, struct gn_slice hidden);
/* `hidden_name` is the key that the value belongs to; it is of no use at another one. The nonce is made of `random`,
 * name and value: a machine that was put back to an earlier state, and draws the same again, seals another value with
 * another nonce. LIMIT. */
GN_MUST_CHECK enum gn_err gn_cipher_hide_value(const struct gn_cipher *c, uint8_t out[GN_KV_ENTRY_VALUE_MAX],
                                               struct gn_slice *hidden, struct gn_slice hidden_name,
                                               struct gn_slice value, const uint8_t random[GN_CIPHER_NONCE]);
GN_MUST_CHECK enum gn_err gn_cipher_show_value(const struct gn_cipher *c, uint8_t out[GN_KV_ENTRY_VALUE_MAX],
                                               struct gn_slice *value, struct gn_slice hidden_name,
                                               struct gn_slice hidden);

/* The salt of the records with which an entry of a public space lies in the DHT: the byte `k` and its key; in a sealed
 * one `s` and the beginning of the hidden name, which stands for all of it. 0: the key is too long for one. */
size_t gn_cipher_salt(uint8_t salt[GN_RECORD_SALT_MAX], struct gn_slice key, bool sealed);

#endif
