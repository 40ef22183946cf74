/* node/spaces/replica/sealing.c - applies a space's cipher, if it has one, to the fields of an entry. */
#include "node/spaces/replica/sealing.h"

#include <string.h>

#include "base/check.h"

enum gn_err gn_sealing_hide_name(const struct gn_cipher *cipher, uint8_t out[GN_KV_ENTRY_KEY_MAX], struct gn_slice *key,
                                 struct gn_slice name)
{
    if (cipher)
        return gn_cipher_hide_name(cipher, out, key, name);
    *key = name;
    return name.len > GN_KV_ENTRY_KEY_MAX ? GN_E_LIMIT : GN_OK;
}

struct gn_slice gn_sealing_show_name(const struct gn_cipher *cipher, uint8_t out[GN_KV_ENTRY_KEY_MAX],
                                     struct gn_slice key, const uint8_t place[GN_KV_PLACE])
{
    struct gn_slice name;
    if (!cipher)
        return key;
    if (gn_cipher_show_name(cipher, out, &name, key) == GN_OK && name.data[0] != 0)
        return name;
    out[0] = 0;
    memcpy(out + 1, place, GN_KV_PLACE);
    return gn_slice_of(out, 1U + GN_KV_PLACE);
}

enum gn_err gn_sealing_hide_value(const struct gn_cipher *cipher, const struct gn_buffer *scratch,
                                  struct gn_kv_entry *e, struct gn_rng *rng)
{
    uint8_t random[GN_CIPHER_NONCE];
    if (!cipher || (e->flags & GN_KV_TOMBSTONE))
        return GN_OK;
    GN_CHECK(e->value.len + GN_CIPHER_OVERHEAD <= scratch->cap);
    gn_rng_bytes(rng, random, sizeof random);
    return gn_cipher_hide_value(cipher, scratch->data, &e->value, e->key, e->value, random);
}

enum gn_err gn_sealing_show_value(const struct gn_cipher *cipher, const struct gn_buffer *scratch,
                                  struct gn_kv_entry *e)
{
    if (!cipher || (e->flags & GN_KV_TOMBSTONE))
        return GN_OK;
    if (e->value.len > scratch->cap)
        return GN_E_AUTH;
    return gn_cipher_show_value(cipher, scratch->data, &e->value, e->key, e->value);
}

size_t gn_sealing_name_max(const struct gn_kv_ticket *ticket)
{
    return ticket->seal ? GN_CIPHER_NAME_MAX : GN_KV_ENTRY_KEY_MAX;
}

size_t gn_sealing_value_max(const struct gn_kv_ticket *ticket)
{
    if (ticket->has_large_values)
        return GN_KV_LARGE_VALUE_MAX;
    return ticket->seal ? GN_CIPHER_VALUE_MAX : GN_KV_ENTRY_VALUE_MAX;
}
