/* overlay/spaces/entry.h - one key of a replicated space: its bytes, signature, order.
 *
 * Life: a decoded entry borrows its bytes. Threads: any. Purity: pure. Format: docs/reference/protocol.md, "Spaces".
 *
 *   format 1 u8 | flags u8 | writer 32 | version u64 | expires u64 | n u8 | key n | m u32 | value m | sig 64
 *
 * sig = Ed25519(writer, "ghostnet/1 k" | space | BLAKE2b-256(all bytes before it)).
 */
#ifndef GN_OVERLAY_SPACES_ENTRY_H
#define GN_OVERLAY_SPACES_ENTRY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/id.h"
#include "base/slice.h"
#include "base/time.h"
#include "overlay/env.h"
#include "overlay/spaces/version.h"

#define GN_KV_ENTRY_KEY_MAX 255U
#define GN_KV_ENTRY_VALUE_MAX 65536U
#define GN_KV_ENTRY_FIXED 119U /* bytes beside key and value */
#define GN_KV_ENTRY_MAX (GN_KV_ENTRY_FIXED + GN_KV_ENTRY_KEY_MAX + GN_KV_ENTRY_VALUE_MAX)
#define GN_KV_PLACE 16U
/* What is deleted or expired stays that long as a mark, against members that were offline and still have what it
 * replaced.
 */
#define GN_KV_MARK_S (UINT64_C(30) * 86400U)

enum gn_kv_entry_flag {
    GN_KV_TOMBSTONE = 1U, /* the key is deleted: no value */
};

struct gn_kv_entry {
    uint8_t flags; /* enum gn_kv_entry_flag */
    struct gn_id writer;
    uint64_t version;
    gn_wall_s expires; /* 0: never. From then on the key is gone; of a tombstone: when it was deleted */
    struct gn_slice key;
    struct gn_slice value;
    struct gn_slice bytes; /* the whole encoding */
};

/* Judges the form only. MALFORMED, VERSION (a format that we do not know). */
GN_MUST_CHECK enum gn_err gn_kv_entry_decode(struct gn_kv_entry *out, struct gn_slice bytes);
/* Encodes and signs; `writer` signs for e->writer. Fills e->bytes, which borrows `out`. LIMIT: key, value or version
 * too large, or longer than cap. INVALID: an empty key, a tombstone with a value or without a time. */
GN_MUST_CHECK enum gn_err gn_kv_entry_sign(struct gn_kv_entry *e, uint8_t *out, size_t cap, const struct gn_id *space,
                                           const struct gn_crypto *writer);
bool gn_kv_entry_verify(const struct gn_kv_entry *e, const struct gn_id *space, const struct gn_crypto *crypto);
/* Names one entry among all: BLAKE2b-256 of its bytes. */
void gn_kv_entry_hash(struct gn_id *out, const struct gn_kv_entry *e, const struct gn_crypto *crypto);
/* Where the key lies in the space's set: the first bytes of BLAKE2b-256(key name, key = space). */
void gn_kv_entry_place(uint8_t out[GN_KV_PLACE], const struct gn_id *space, struct gn_slice key,
                       const struct gn_crypto *crypto);

/* Is the key there? Neither deleted nor expired. */
bool gn_kv_entry_is_live(const struct gn_kv_entry *e, gn_wall_s wall);
/* From when on every replica forgets it; UINT64_MAX: never. */
gn_wall_s gn_kv_entry_ends(const struct gn_kv_entry *e);

/* What decides between two entries of one key; every replica comes to the same. */
struct gn_kv_rank {
    uint64_t version;
    struct gn_id writer; /* breaks ties */
    struct gn_id hash;   /* of two by one writer */
};
int gn_kv_rank_cmp(const struct gn_kv_rank *a, const struct gn_kv_rank *b);

#endif
