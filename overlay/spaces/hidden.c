/* overlay/spaces/hidden.c - builds and recognizes the keys of hidden entries. */
#include "overlay/spaces/hidden.h"

#include <string.h>

static const uint8_t hidden_prefix[31] = "\0ghostnet/1 hidden";
static_assert(sizeof hidden_prefix + 1U + GN_ID_BYTES == sizeof(struct gn_kv_hidden_key), "the parts must fill a key");

struct gn_kv_hidden_key gn_kv_hidden_key(enum gn_kv_hidden_kind kind, const struct gn_id *id)
{
    struct gn_kv_hidden_key key = {{0}};
    memcpy(key.b, hidden_prefix, sizeof hidden_prefix);
    key.b[sizeof hidden_prefix] = (uint8_t)kind;
    if (id)
        memcpy(key.b + sizeof hidden_prefix + 1U, id->b, GN_ID_BYTES);
    return key;
}

struct gn_slice gn_kv_hidden_prefix(void)
{
    return gn_slice_of(hidden_prefix, sizeof hidden_prefix);
}

bool gn_kv_is_hidden(struct gn_slice key)
{
    return key.len == sizeof(struct gn_kv_hidden_key) && memcmp(key.data, hidden_prefix, sizeof hidden_prefix) == 0;
}

bool gn_kv_hidden_parse(struct gn_id *id, enum gn_kv_hidden_kind kind, struct gn_slice key)
{
    if (!gn_kv_is_hidden(key) || key.data[sizeof hidden_prefix] != kind)
        return false;
    memcpy(id->b, key.data + sizeof hidden_prefix + 1U, GN_ID_BYTES);
    return true;
}
