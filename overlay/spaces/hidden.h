/* overlay/spaces/hidden.h - the keys of the entries that clients cannot see.
 *
 *   key  0 u8 | "ghostnet/1 hidden" | 13 zero bytes | kind u8 | id 32
 *
 * No client can name a key that contains a NUL byte. The key is too long for a DHT record, so that a public space of
 * 0.8.0 does not publish it.
 */
#ifndef GN_OVERLAY_SPACES_HIDDEN_H
#define GN_OVERLAY_SPACES_HIDDEN_H

#include "base/id.h"
#include "base/slice.h"

/* These values are stored. */
enum gn_kv_hidden_kind {
    GN_KV_HIDDEN_DECIDER = 1, /* The member with the key's id offers to lend turns. The value is empty. */
    GN_KV_HIDDEN_VOTERS = 2,  /* The value names the voters. The key's id is zero. */
};

struct gn_kv_hidden_key {
    uint8_t b[64];
};

/* `id` may be NULL, which stands for zero. */
struct gn_kv_hidden_key gn_kv_hidden_key(enum gn_kv_hidden_kind kind, const struct gn_id *id);
/* Returns the bytes with which all hidden keys start. */
struct gn_slice gn_kv_hidden_prefix(void);
/* Returns true if the key of an entry is hidden, whether or not its kind is known. */
bool gn_kv_is_hidden(struct gn_slice key);
/* Returns true and sets `*id` if the key of an entry is hidden and has this kind. */
bool gn_kv_hidden_parse(struct gn_id *id, enum gn_kv_hidden_kind kind, struct gn_slice key);

#endif
