/* node/spaces/replica/sealing.h - converts names and values to and from the form that a replica stores.
 *
 * If `cipher` is NULL, these functions pass their input through. That applies to an unsealed space, and to a
 * storage-only replica. `out` is a buffer to which the result may point.
 */
#ifndef GN_NODE_SPACES_REPLICA_SEALING_H
#define GN_NODE_SPACES_REPLICA_SEALING_H

#include "base/rng.h"
#include "node/spaces/replica/cipher.h"

/* Converts `name` to the key that is stored in the entry. Returns GN_E_LIMIT if the name is too long, or GN_E_INVALID
 * if the name is empty in an encrypted space. */
GN_MUST_CHECK enum gn_err gn_sealing_hide_name(const struct gn_cipher *cipher, uint8_t out[GN_KV_ENTRY_KEY_MAX],
                                               struct gn_slice *key, struct gn_slice name);
/* Returns the name under which an entry is indexed. An entry whose key cannot be decrypted gets a placeholder name
 * that starts with a NUL byte. */
struct gn_slice gn_sealing_show_name(const struct gn_cipher *cipher, uint8_t out[GN_KV_ENTRY_KEY_MAX],
                                     struct gn_slice key, const uint8_t place[GN_KV_PLACE]);
/* Encrypts e->value. Returns GN_E_LIMIT if the value is too long. */
GN_MUST_CHECK enum gn_err gn_sealing_hide_value(const struct gn_cipher *cipher, uint8_t out[GN_KV_ENTRY_VALUE_MAX],
                                                struct gn_kv_entry *e, struct gn_rng *rng);
/* Decrypts e->value. Returns GN_E_AUTH if the value was not encrypted with this cipher. */
GN_MUST_CHECK enum gn_err gn_sealing_show_value(const struct gn_cipher *cipher, uint8_t out[GN_KV_ENTRY_VALUE_MAX],
                                                struct gn_kv_entry *e);

#endif
