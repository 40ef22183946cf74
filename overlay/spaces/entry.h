/* overlay/spaces/entry.h - encoding, signature and ordering of the entries of a replicated space.
 *
 * An entry holds one version of one key. A decoded entry borrows the buffer that it was decoded from. The format is
 * specified in docs/protocol/spaces.md, "Entries":
 *
 *   format u8 | flags u8 | writer 32 | version u64 | expires u64 | n u8 | key n | m u32 | value m | tail
 *
 *   tail of format 1:  sig 64
 *   tail of format 2:  author u64 | salt 16 | k u8 | k times: author u64, version u64
 *
 * sig = Ed25519(writer, "ghostnet/1 k" | space | BLAKE2b-256(all bytes before the signature)). An entry of format 2 has
 * no signature of its own, because it is signed as a part of a group.
 */
#ifndef GN_OVERLAY_SPACES_ENTRY_H
#define GN_OVERLAY_SPACES_ENTRY_H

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
#define GN_KV_ENTRY_FIXED 119U /* Size of an entry of format 1 in bytes, excluding its key and value. */
#define GN_KV_ENTRY_MAX (GN_KV_ENTRY_FIXED + GN_KV_ENTRY_KEY_MAX + GN_KV_ENTRY_VALUE_MAX)
#define GN_KV_SALT 16U
#define GN_KV_SEEN_MAX 8U
#define GN_KV_GROUPED_FIXED 80U /* Size of an entry of format 2 in bytes, excluding its key, value and `seen` list. */
/* Maximum size of an entry of format 2, which is also enough for format 1. */
#define GN_KV_GROUPED_MAX (GN_KV_GROUPED_FIXED + 16U * GN_KV_SEEN_MAX + GN_KV_ENTRY_KEY_MAX + GN_KV_ENTRY_VALUE_MAX)
/* A space with large values accepts values of this size. Encryption adds up to 72 bytes to the stored value. */
#define GN_KV_LARGE_VALUE_MAX 1048576U
#define GN_KV_LARGE_STORED_MAX (GN_KV_LARGE_VALUE_MAX + 72U)
/* Raises a limit on the size of a stored value, entry, item or frame if the space has large values. */
#define GN_KV_LIMIT(limit, has_large_values) \
    ((limit) + ((has_large_values) ? GN_KV_LARGE_STORED_MAX - GN_KV_ENTRY_VALUE_MAX : 0U))
#define GN_KV_LARGE_ADVICE "A space that is created with --large-values holds 1 MiB"
#define GN_KV_PLACE 16U
/* Seconds for which a deleted or expired entry is retained. The retained entry stops a member that was offline from
 * bringing back an older value of the key. */
#define GN_KV_MARK_S (UINT64_C(30) * 86400U)

enum gn_kv_entry_flag {
    GN_KV_TOMBSTONE = 1U, /* The key is deleted, and the entry has no value. */
};

/* The last version of a key that an entry's author had seen from another author. */
struct gn_kv_seen {
    uint64_t author;
    uint64_t version;
};

struct gn_kv_entry {
    uint8_t flags; /* Bits of enum gn_kv_entry_flag. */
    struct gn_id writer;
    uint64_t version;
    /* Time at which the key expires, or 0 if it never expires. In a tombstone, this is the time of the deletion. */
    gn_wall_s expires;
    struct gn_slice key;
    struct gn_slice value;
    struct gn_slice bytes; /* The complete encoded entry, including the signature of format 1. */
    bool is_grouped;       /* True for format 2. Format 1 encodes none of the remaining fields. */
    /* Identifies the replica that made the write. Unlike `writer`, the author differs between two machines that share a
     * key, and does not change when an heir signs the entry again. Decoding format 1 gives the writer's first 8 bytes.
     */
    uint64_t author;
    /* Random bytes. The hash of a replaced entry stays in the proof of its group, and must not reveal the value. */
    uint8_t salt[GN_KV_SALT];
    uint8_t seen_len;
    struct gn_kv_seen seen[GN_KV_SEEN_MAX];
};

/* Decodes an entry without verifying its signature. Returns GN_E_MALFORMED if the encoding is invalid, or
 * GN_E_VERSION if the format number is unknown. */
GN_MUST_CHECK enum gn_err gn_kv_entry_decode(struct gn_kv_entry *out, struct gn_slice bytes);
/* Encodes `e` in format 1 and signs it with `writer`, which must hold the secret key for e->writer. Sets e->bytes to
 * point into `out`. Returns GN_E_LIMIT if the key, value or version is too large, or if the entry needs more than
 * `cap` bytes. Returns GN_E_INVALID if the key is empty, or if a tombstone has a value or lacks a deletion time. */
GN_MUST_CHECK enum gn_err gn_kv_entry_sign(struct gn_kv_entry *e, uint8_t *out, size_t cap, const struct gn_id *space,
                                           const struct gn_crypto *writer);
/* Works like gn_kv_entry_sign, but encodes `e` in format 2, which has no signature. */
GN_MUST_CHECK enum gn_err gn_kv_entry_encode_grouped(struct gn_kv_entry *e, uint8_t *out, size_t cap);
/* Returns true if the entry has format 1 and its signature is valid. */
bool gn_kv_entry_verify(const struct gn_kv_entry *e, const struct gn_id *space, const struct gn_crypto *crypto);
/* Computes the hash that identifies an entry, which is the BLAKE2b-256 of the encoded entry. */
void gn_kv_entry_hash(struct gn_id *out, const struct gn_kv_entry *e, const struct gn_crypto *crypto);
/* Computes the position of a key in the ordered set that replicas compare. The position, called the place, is the
 * first 16 bytes of the BLAKE2b-256 of `key`, keyed with the space id. */
void gn_kv_entry_place(uint8_t out[GN_KV_PLACE], const struct gn_id *space, struct gn_slice key,
                       const struct gn_crypto *crypto);

/* Returns true if the entry is neither deleted nor expired at the time `wall`. */
bool gn_kv_entry_is_live(const struct gn_kv_entry *e, gn_wall_s wall);
/* Sets e->expires to `at_ms` rounded up to a second, and records the difference in the salt, which must be filled
 * already. 0 means that the key never expires. Format 1 has no salt, and keeps only the second. */
void gn_kv_entry_set_expiry(struct gn_kv_entry *e, uint64_t at_ms);
/* Returns the exact expiry of a value in milliseconds, or 0 if the value never expires. */
uint64_t gn_kv_entry_expiry_ms(const struct gn_kv_entry *e);
/* Works like gn_kv_entry_is_live with that exact expiry. */
bool gn_kv_entry_is_live_ms(const struct gn_kv_entry *e, uint64_t wall_ms);
/* Returns the time at which replicas discard the entry, or UINT64_MAX if they never discard it. */
gn_wall_s gn_kv_entry_ends(const struct gn_kv_entry *e);

/* The fields that decide which of two entries for the same key wins. Every replica picks the same winner. */
struct gn_kv_rank {
    uint64_t version;
    struct gn_id writer; /* Breaks a tie between equal versions. */
    bool is_grouped;     /* If the writers are equal too, format 1 wins. */
    struct gn_id hash;   /* Breaks a tie if all other fields are equal. */
};
int gn_kv_rank_cmp(const struct gn_kv_rank *a, const struct gn_kv_rank *b);

#endif
