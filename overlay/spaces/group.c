/* overlay/spaces/group.c - the Merkle tree of a group of entries, and the encoding of groups. */
#include "overlay/spaces/group.h"

#include <string.h>

#include "base/check.h"

#define LABEL 12U
#define MESSAGE (LABEL + 2U * GN_ID_BYTES + 1U)

/* ---- The tree. A subtree has `len` leaves, and starts at the leaf `first`. Recursion is at most 7 calls deep. ---- */

static uint64_t subtree_bits(unsigned first, unsigned len)
{
    GN_CHECK(first < GN_KV_GROUP_MAX);
    return (len == GN_KV_GROUP_MAX ? UINT64_MAX : gn_kv_group_bit(len) - 1U) << first;
}

/* Returns the number of leaves in the left child, which is the largest power of two below `len`. */
static unsigned left_len(unsigned len)
{
    unsigned left = 1;
    while (2U * left < len)
        left *= 2U;
    return left;
}

/* Returns the number of hashes that a proof holds for a subtree. */
static size_t count_hashes(uint64_t present, unsigned first, unsigned len)
{
    const uint64_t bits = subtree_bits(first, len);
    if ((present & bits) == 0 || (present & bits) == bits)
        return (present & bits) == 0;
    const unsigned left = left_len(len);
    return count_hashes(present, first, left) + count_hashes(present, first + left, len - left);
}

/* A walk through a tree from left to right. */
struct tree_walk {
    const struct gn_kv_proof *proof;
    const struct gn_id *leaves;
    const struct gn_crypto *crypto;
    size_t used; /* Number of the proof's hashes that the walk has passed. */
};

static struct gn_id hash_subtree(struct tree_walk *w, unsigned first, unsigned len)
{
    if ((w->proof->present & subtree_bits(first, len)) == 0)
        return w->proof->hashes[w->used++];
    if (len == 1)
        return w->leaves[first];
    uint8_t node[1U + 2U * GN_ID_BYTES] = {0};
    const struct gn_slice bytes = gn_slice_of(node, sizeof node);
    const unsigned left = left_len(len);
    struct gn_id hash = hash_subtree(w, first, left);
    memcpy(node + 1, hash.b, GN_ID_BYTES);
    hash = hash_subtree(w, first + left, len - left);
    memcpy(node + 1 + GN_ID_BYTES, hash.b, GN_ID_BYTES);
    w->crypto->hash(w->crypto->ctx, &hash, NULL, &bytes, 1);
    return hash;
}

/* Writes the hashes that a proof for the entries in `keep` holds for a subtree. Returns their number. */
static size_t narrow_subtree(struct tree_walk *w, struct gn_id *out, uint64_t keep, unsigned first, unsigned len)
{
    const uint64_t bits = subtree_bits(first, len);
    if ((keep & bits) == bits)
        return 0;
    if ((keep & bits) == 0) {
        *out = hash_subtree(w, first, len);
        return 1;
    }
    const unsigned left = left_len(len);
    const size_t written = narrow_subtree(w, out, keep, first, left);
    return written + narrow_subtree(w, out + written, keep, first + left, len - left);
}

/* ---- Proofs ---- */

static void encode_signed_root(uint8_t out[MESSAGE], const struct gn_kv_proof *p, const struct gn_id *leaves,
                               const struct gn_id *space, const struct gn_crypto *crypto)
{
    struct gn_writer w;
    const struct gn_id root =
        hash_subtree(&(struct tree_walk){.proof = p, .leaves = leaves, .crypto = crypto}, 0, p->size);
    gn_writer_init(&w, out, MESSAGE);
    gn_writer_bytes(&w, "ghostnet/1 b", LABEL);
    gn_writer_bytes(&w, space->b, GN_ID_BYTES);
    gn_writer_u8(&w, p->size);
    gn_writer_bytes(&w, root.b, GN_ID_BYTES);
}

void gn_kv_proof_sign(struct gn_kv_proof *out, const struct gn_id *leaves, unsigned size, const struct gn_id *space,
                      const struct gn_crypto *writer)
{
    uint8_t message[MESSAGE];
    GN_CHECK(size > 0 && size <= GN_KV_GROUP_MAX);
    out->size = (uint8_t)size;
    out->present = subtree_bits(0, size);
    encode_signed_root(message, out, leaves, space, writer);
    writer->sign(writer->ctx, out->sig, gn_slice_of(message, sizeof message));
}

void gn_kv_proof_narrow(struct gn_kv_proof *p, uint64_t keep, const struct gn_id *leaves,
                        const struct gn_crypto *crypto)
{
    struct gn_id hashes[GN_ARRAY_LEN(p->hashes)];
    GN_CHECK(keep != 0 && (keep & ~p->present) == 0);
    const size_t len =
        narrow_subtree(&(struct tree_walk){.proof = p, .leaves = leaves, .crypto = crypto}, hashes, keep, 0, p->size);
    memcpy(p->hashes, hashes, len * sizeof *hashes);
    p->present = keep;
}

void gn_kv_proof_encode(struct gn_writer *out, const struct gn_kv_proof *p)
{
    gn_writer_u8(out, p->size);
    gn_writer_u64(out, p->present);
    gn_writer_bytes(out, p->sig, sizeof p->sig);
    gn_writer_bytes(out, p->hashes, count_hashes(p->present, 0, p->size) * sizeof *p->hashes);
}

enum gn_err gn_kv_proof_decode(struct gn_kv_proof *out, struct gn_reader *in)
{
    out->size = gn_reader_u8(in);
    out->present = gn_reader_u64(in);
    gn_reader_copy(in, out->sig, sizeof out->sig);
    if (out->size > GN_KV_GROUP_MAX || out->present == 0 || (out->present & ~subtree_bits(0, out->size)) != 0)
        return GN_E_MALFORMED;
    /* Two sibling leaves never need more than one hash, so the array is long enough. */
    gn_reader_copy(in, out->hashes, count_hashes(out->present, 0, out->size) * sizeof *out->hashes);
    return in->failed ? GN_E_MALFORMED : GN_OK;
}

/* ---- Groups and items ---- */

void gn_kv_group_begin(struct gn_writer *out, const struct gn_kv_proof *p)
{
    gn_writer_u8(out, GN_KV_GROUP_FORMAT);
    gn_kv_proof_encode(out, p);
}

void gn_kv_group_add(struct gn_writer *out, struct gn_slice entry)
{
    gn_writer_u8(out, (uint8_t)(entry.len >> 16U));
    gn_writer_u16(out, (uint16_t)entry.len);
    gn_writer_bytes(out, entry.data, entry.len);
}

static enum gn_err add_item_entry(struct gn_kv_item *item, unsigned index, struct gn_slice bytes)
{
    struct gn_kv_entry e;
    const enum gn_err err = gn_kv_entry_decode(&e, bytes);
    if (err)
        return err;
    if (e.is_grouped != item->is_group || (item->len > 0 && !gn_id_eq(&e.writer, &item->writer)))
        return GN_E_MALFORMED;
    item->writer = e.writer;
    item->entries[index] = bytes;
    item->len++;
    return GN_OK;
}

enum gn_err gn_kv_item_decode(struct gn_kv_item *out, struct gn_slice bytes)
{
    struct gn_reader r;
    gn_reader_init(&r, bytes);
    out->len = 0;
    out->is_group = gn_reader_u8(&r) == GN_KV_GROUP_FORMAT;
    if (!out->is_group) {
        out->proof.present = out->proof.size = 1;
        return add_item_entry(out, 0, bytes);
    }
    if (bytes.len > GN_KV_LIMIT(GN_KV_ITEM_MAX, true) || gn_kv_proof_decode(&out->proof, &r))
        return GN_E_MALFORMED;
    for (unsigned i = 0; i < out->proof.size; i++) {
        out->entries[i] = gn_slice_of(NULL, 0);
        if (!(out->proof.present & gn_kv_group_bit(i)))
            continue;
        size_t len = (size_t)gn_reader_u8(&r) << 16U;
        len |= gn_reader_u16(&r);
        if (add_item_entry(out, i, gn_reader_take(&r, len)))
            return GN_E_MALFORMED;
    }
    return r.failed || gn_reader_left(&r) > 0 ? GN_E_MALFORMED : GN_OK;
}

size_t gn_kv_item_count(struct gn_slice bytes)
{
    if (bytes.len < GN_KV_GROUP_FIXED || bytes.data[0] != GN_KV_GROUP_FORMAT)
        return 1;
    size_t len = 0;
    for (uint64_t present = gn_load_u64(bytes.data + 2); present; present &= present - 1U)
        len++;
    return len;
}

void gn_kv_item_hash(const struct gn_kv_item *item, struct gn_id *leaves, const struct gn_crypto *crypto)
{
    for (unsigned i = 0; i < item->proof.size; i++)
        if (item->entries[i].len > 0)
            gn_kv_entry_hash(&leaves[i], &(struct gn_kv_entry){.bytes = item->entries[i]}, crypto);
}

bool gn_kv_item_verify(const struct gn_kv_item *item, const struct gn_id *leaves, const struct gn_id *space,
                       const struct gn_crypto *crypto)
{
    uint8_t message[MESSAGE];
    struct gn_kv_entry e;
    if (!item->is_group)
        return gn_kv_entry_decode(&e, item->entries[0]) == GN_OK && gn_kv_entry_verify(&e, space, crypto);
    encode_signed_root(message, &item->proof, leaves, space, crypto);
    return crypto->verify(crypto->ctx, item->proof.sig, gn_slice_of(message, sizeof message), &item->writer);
}
