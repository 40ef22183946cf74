/* node/spaces/replica/sealing.h - converts names and values to and from the form that a replica stores.
 *
 * If `cipher` is NULL, these functions pass their input through. That applies to an unsealed space, and to a
 * storage-only replica. `out` is a buffer to which the result may point.
 */
#ifndef GN_NODE_SPACES_REPLICA_SEALING_H
#define GN_NODE_SPACES_REPLICA_SEALING_H

#include "base/buffer.h"
#include "base/rng.h"
#include "node/spaces/replica/cipher.h"
#include "overlay/spaces/ticket.h"

/* Converts `name` to the key that is stored in the entry. Returns GN_E_LIMIT if the name is too long, or GN_E_INVALID
 * if the name is empty in an encrypted space. */
GN_MUST_CHECK enum gn_err gn_sealing_hide_name(const struct gn_cipher *cipher, uint8_t out[GN_KV_ENTRY_KEY_MAX],
                                               struct gn_slice *key, struct gn_slice name);
/* Returns the name under which an entry is indexed. An entry whose key cannot be decrypted gets a placeholder name
 * that starts with a NUL byte. */
struct gn_slice gn_sealing_show_name(const struct gn_cipher *cipher, uint8_t out[GN_KV_ENTRY_KEY_MAX],
                                     struct gn_slice key, const uint8_t place[GN_KV_PLACE]);
/* Encrypts e->value into the capacity of `scratch`, which must hold the value and GN_CIPHER_OVERHEAD. */
GN_MUST_CHECK enum gn_err gn_sealing_hide_value(const struct gn_cipher *cipher, const struct gn_buffer *scratch,
                                                struct gn_kv_entry *e, struct gn_rng *rng);
/* Decrypts e->value. Returns GN_E_AUTH if the value was not encrypted with this cipher. */
GN_MUST_CHECK enum gn_err gn_sealing_show_value(const struct gn_cipher *cipher, const struct gn_buffer *scratch,
                                                struct gn_kv_entry *e);

/* These two functions return the limits on a plaintext key and value in the space of `ticket`. */
size_t gn_sealing_name_max(const struct gn_kv_ticket *ticket);
size_t gn_sealing_value_max(const struct gn_kv_ticket *ticket);

#endif
