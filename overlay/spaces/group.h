/* overlay/spaces/group.h - signs several entries of one writer together, and proves any subset of them.
 *
 * The hashes of a group's entries are the leaves of a Merkle tree in the shape of RFC 9162, and the writer signs the
 * root. A proof covers the entries that are present. In place of the other entries, it holds the hashes of the largest
 * subtrees without a present entry, from left to right. See docs/protocol/spaces.md, "Groups":
 *
 *   proof  size u8 | present u64 | sig 64 | hashes, 32 each
 *   group  3 u8 | proof | for each present entry: length u24, entry of format 2
 *
 * inner node = BLAKE2b-256(0 u8 | left | right). No entry starts with a zero byte, so a leaf is never an inner node.
 * sig = Ed25519(writer, "ghostnet/1 b" | space | size u8 | root).
 *
 * An array called `leaves` is indexed by the position of an entry in its group.
 */
#ifndef GN_OVERLAY_SPACES_GROUP_H
#define GN_OVERLAY_SPACES_GROUP_H

#include "base/check.h"
#include "overlay/spaces/entry.h"

#define GN_KV_GROUP_FORMAT 3U /* The first byte of an encoded group. */
#define GN_KV_GROUP_MAX 64U
#define GN_KV_GROUP_FIXED 74U /* Size of an encoded group in bytes, excluding its hashes and entries. */
#define GN_KV_PROOF_MAX (GN_KV_GROUP_FIXED - 1U + GN_KV_GROUP_MAX / 2U * GN_ID_BYTES)
/* A writer puts at most this many bytes of entries into a group of several entries, so that the group fits into one
 * gossip message. A group never grows when it loses an entry, because a hash is shorter than any entry. */
#define GN_KV_GROUP_BYTES 15360U
#define GN_KV_ITEM_MAX (GN_KV_GROUP_FIXED + 3U + GN_KV_GROUPED_MAX)

struct gn_kv_proof {
    uint8_t size;     /* Number of entries that the writer signed, from 1 to GN_KV_GROUP_MAX. */
    uint64_t present; /* Bit i is set if entry i is present. At least one bit is set. */
    uint8_t sig[64];
    struct gn_id hashes[GN_KV_GROUP_MAX / 2U];
};

static inline uint64_t gn_kv_group_bit(unsigned index)
{
    GN_CHECK(index < GN_KV_GROUP_MAX);
    return UINT64_C(1) << index;
}

/* Signs a group of `size` entries, all of which are present in the resulting proof. */
void gn_kv_proof_sign(struct gn_kv_proof *out, const struct gn_id *leaves, unsigned size, const struct gn_id *space,
                      const struct gn_crypto *writer);
/* Reduces the proof to the entries in `keep`, which must be a non-empty subset of p->present. Reads only the leaves of
 * the entries that are dropped. */
void gn_kv_proof_narrow(struct gn_kv_proof *p, uint64_t keep, const struct gn_id *leaves,
                        const struct gn_crypto *crypto);
void gn_kv_proof_encode(struct gn_writer *out, const struct gn_kv_proof *p);
/* Decodes the next proof from `in`. Returns GN_E_MALFORMED if the encoding is invalid. */
GN_MUST_CHECK enum gn_err gn_kv_proof_decode(struct gn_kv_proof *out, struct gn_reader *in);

/* These two functions encode a group. Call gn_kv_group_add once for each present entry, in order. */
void gn_kv_group_begin(struct gn_writer *out, const struct gn_kv_proof *p);
void gn_kv_group_add(struct gn_writer *out, struct gn_slice entry);

/* The unit in which members send entries. An item is either a group or one entry of format 1, and has one signature. */
struct gn_kv_item {
    bool is_group;
    struct gn_id writer;
    struct gn_kv_proof proof; /* For an entry of format 1, only `size` and `present` are set. Both are 1. */
    size_t len;               /* Number of present entries. */
    struct gn_slice entries[GN_KV_GROUP_MAX]; /* Indexed like `leaves`. The slice of an absent entry is empty. */
};

/* Decodes an item, which borrows `bytes`, without verifying its signature. Returns GN_E_VERSION if the format number is
 * unknown. Returns GN_E_MALFORMED if the item or one of its entries is invalid, or if the writers differ. */
GN_MUST_CHECK enum gn_err gn_kv_item_decode(struct gn_kv_item *out, struct gn_slice bytes);
/* Returns the number of entries in a valid encoded item, without decoding the item. */
size_t gn_kv_item_count(struct gn_slice bytes);
/* Fills `leaves` with the hashes of the present entries. */
void gn_kv_item_hash(const struct gn_kv_item *item, struct gn_id *leaves, const struct gn_crypto *crypto);
/* Returns true if the item's writer has signed its entries. `leaves` must come from gn_kv_item_hash. */
bool gn_kv_item_verify(const struct gn_kv_item *item, const struct gn_id *leaves, const struct gn_id *space,
                       const struct gn_crypto *crypto);

#endif
