/* overlay/spaces/entry.h - encoding, signature and ordering of the entries of a replicated space.
 *
 * An entry holds one version of one key. A decoded entry borrows the buffer that it was decoded from. The format is
 * specified in docs/reference/protocol.md, "Spaces":
 *
 *   format 1 u8 | flags u8 | writer 32 | version u64 | expires u64 | n u8 | key n | m u32 | value m | sig 64
 *
 * sig = Ed25519(writer, "ghostnet/1 k" | space | BLAKE2b-256(all bytes before the signature)).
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
#define GN_KV_ENTRY_FIXED 119U /* Size of an encoded entry in bytes, excluding its key and value. */
#define GN_KV_ENTRY_MAX (GN_KV_ENTRY_FIXED + GN_KV_ENTRY_KEY_MAX + GN_KV_ENTRY_VALUE_MAX)
#define GN_KV_PLACE 16U
/* Seconds for which a deleted or expired entry is retained. The retained entry stops a member that was offline from
 * bringing back an older value of the key. */
#define GN_KV_MARK_S (UINT64_C(30) * 86400U)

enum gn_kv_entry_flag {
    GN_KV_TOMBSTONE = 1U, /* The key is deleted, and the entry has no value. */
};

struct gn_kv_entry {
    uint8_t flags; /* Bits of enum gn_kv_entry_flag. */
    struct gn_id writer;
    uint64_t version;
    /* Time at which the key expires, or 0 if it never expires. In a tombstone, this is the time of the deletion. */
    gn_wall_s expires;
    struct gn_slice key;
    struct gn_slice value;
    struct gn_slice bytes; /* The complete encoded entry, including the signature. */
};

/* Decodes an entry without verifying its signature. Returns GN_E_MALFORMED if the encoding is invalid, or
 * GN_E_VERSION if the format number is unknown. */
GN_MUST_CHECK enum gn_err gn_kv_entry_decode(struct gn_kv_entry *out, struct gn_slice bytes);
/* Encodes `e` into `out` and signs it with `writer`, which must hold the secret key for e->writer. Sets e->bytes to
 * point into `out`. Returns GN_E_LIMIT if the key, value or version is too large, or if the entry needs more than
 * `cap` bytes. Returns GN_E_INVALID if the key is empty, or if a tombstone has a value or lacks a deletion time. */
GN_MUST_CHECK enum gn_err gn_kv_entry_sign(struct gn_kv_entry *e, uint8_t *out, size_t cap, const struct gn_id *space,
                                           const struct gn_crypto *writer);
bool gn_kv_entry_verify(const struct gn_kv_entry *e, const struct gn_id *space, const struct gn_crypto *crypto);
/* Computes the hash that identifies an entry, which is the BLAKE2b-256 of the encoded entry. */
void gn_kv_entry_hash(struct gn_id *out, const struct gn_kv_entry *e, const struct gn_crypto *crypto);
/* Computes the position of a key in the ordered set that replicas compare. The position, called the place, is the
 * first 16 bytes of the BLAKE2b-256 of `key`, keyed with the space id. */
void gn_kv_entry_place(uint8_t out[GN_KV_PLACE], const struct gn_id *space, struct gn_slice key,
                       const struct gn_crypto *crypto);

/* Returns true if the entry is neither deleted nor expired at the time `wall`. */
bool gn_kv_entry_is_live(const struct gn_kv_entry *e, gn_wall_s wall);
/* Returns the time at which replicas discard the entry, or UINT64_MAX if they never discard it. */
gn_wall_s gn_kv_entry_ends(const struct gn_kv_entry *e);

/* The fields that decide which of two entries for the same key wins. Every replica picks the same winner. */
struct gn_kv_rank {
    uint64_t version;
    struct gn_id writer; /* Breaks a tie between equal versions. */
    struct gn_id hash;   /* Breaks a tie if both the versions and the writers are equal. */
};
int gn_kv_rank_cmp(const struct gn_kv_rank *a, const struct gn_kv_rank *b);

#endif
