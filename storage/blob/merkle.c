/* storage/blob/merkle.c - computes, proves and verifies the Merkle tree of a file. */
#include "storage/blob/merkle.h"

#include <string.h>

#include "base/check.h"
#include "base/hash.h"
#include "base/nettle_digest.h"
#include "base/slice.h"

static const char file_label[] = "ghostnet/1 file";

/* ---- Shape of the tree ---- */

uint64_t gn_merkle_leaves(uint64_t length)
{
    return length / GN_MERKLE_LEAF + (length % GN_MERKLE_LEAF ? 1U : 0U);
}

/* Returns the smallest k for which 2^k >= n. */
static unsigned ceil_log2(uint64_t n)
{
    unsigned k = 0;
    while (k < 63U && (UINT64_C(1) << k) < n)
        k++;
    return k;
}

unsigned gn_merkle_height(uint64_t length)
{
    return ceil_log2(gn_merkle_leaves(length));
}

size_t gn_merkle_leaf_len(uint64_t length, uint64_t index)
{
    return (size_t)gn_merkle_range_len(length, index, 1);
}

uint64_t gn_merkle_range_len(uint64_t length, uint64_t first, uint64_t count)
{
    uint64_t leaves = gn_merkle_leaves(length);
    if (first >= leaves)
        return 0;
    if (count >= leaves - first)
        return length - first * GN_MERKLE_LEAF;
    return count * GN_MERKLE_LEAF;
}

bool gn_merkle_range_ok(uint64_t length, uint64_t first, uint64_t count)
{
    uint64_t leaves = gn_merkle_leaves(length);
    if (length > GN_MERKLE_LENGTH_MAX || count == 0 || count > GN_MERKLE_RANGE_MAX || first >= leaves ||
        count > leaves - first)
        return false;
    uint64_t width = UINT64_C(1) << ceil_log2(count);
    if (first % width != 0)
        return false;
    return count == width || first + count == leaves;
}

uint64_t gn_merkle_range_at(uint64_t *first, uint64_t length, uint64_t index, uint64_t count_max)
{
    uint64_t leaves = gn_merkle_leaves(length);
    *first = 0;
    if (length > GN_MERKLE_LENGTH_MAX || index >= leaves || count_max == 0)
        return 0;
    if (count_max > GN_MERKLE_RANGE_MAX)
        count_max = GN_MERKLE_RANGE_MAX;
    uint64_t width = 1;
    while (width * 2U <= count_max)
        width *= 2U;
    *first = index - index % width;
    return leaves - *first < width ? leaves - *first : width;
}

/* Returns true if node `index` at `level` covers only padding and no real leaf. */
static bool all_padding(uint64_t leaves, unsigned level, uint64_t index)
{
    return index > (leaves - 1U) >> level;
}

size_t gn_merkle_uncles(uint64_t length, uint64_t first, uint64_t count)
{
    uint64_t leaves = gn_merkle_leaves(length);
    unsigned height = gn_merkle_height(length);
    size_t n = 0;
    for (unsigned level = ceil_log2(count); level < height; level++) {
        if (!all_padding(leaves, level, (first >> level) ^ 1U))
            n++;
    }
    return n;
}

/* ---- Hashing ---- */

void gn_merkle_leaf_hash(struct gn_merkle_hash *out, const uint8_t *data, size_t len)
{
    gn_sha256_one(out->b, gn_slice_of(data, len));
}

void gn_merkle_leaf_hashes(struct gn_merkle_hash *out, struct gn_slice data, enum gn_sha256_variant variant)
{
    gn_sha256_many(variant, (uint8_t *)out, data, GN_MERKLE_LEAF);
}

void gn_merkle_zero_leaf_hash(struct gn_merkle_hash *out)
{
    *out = (struct gn_merkle_hash){{0x4f, 0xe7, 0xb5, 0x9a, 0xf6, 0xde, 0x3b, 0x66, 0x5b, 0x67, 0x78,
                                    0x8c, 0xc2, 0xf9, 0x98, 0x92, 0xab, 0x82, 0x7e, 0xfa, 0xe3, 0xa4,
                                    0x67, 0x34, 0x2b, 0x3b, 0xb4, 0xe3, 0xbc, 0x8e, 0x5b, 0xfe}};
}

void gn_merkle_node_hash(struct gn_merkle_hash *out, const struct gn_merkle_hash *left,
                         const struct gn_merkle_hash *right)
{
    struct sha256_ctx sha;
    sha256_init(&sha);
    sha256_update(&sha, sizeof left->b, left->b);
    sha256_update(&sha, sizeof right->b, right->b);
    GN_NETTLE_DIGEST(sha256_digest, &sha, sizeof out->b, out->b);
}

void gn_merkle_pad_hash(struct gn_merkle_hash *out, unsigned level)
{
    memset(out, 0, sizeof *out);
    for (unsigned i = 0; i < level; i++)
        gn_merkle_node_hash(out, out, out);
}

void gn_merkle_content_id(struct gn_id *out, uint64_t length, const struct gn_merkle_hash *root)
{
    uint8_t size[8];
    gn_store_u64(size, length);
    const struct gn_slice pieces[] = {
        gn_slice_of(file_label, sizeof file_label - 1U),
        gn_slice_of(size, sizeof size),
        gn_slice_of(root->b, sizeof root->b),
    };
    gn_hash_pieces(out->b, sizeof out->b, NULL, 0, pieces, GN_ARRAY_LEN(pieces));
}

bool gn_merkle_hash_eq(const struct gn_merkle_hash *a, const struct gn_merkle_hash *b)
{
    return memcmp(a->b, b->b, sizeof a->b) == 0;
}

bool gn_merkle_hash_is_zero(const struct gn_merkle_hash *a)
{
    static const struct gn_merkle_hash zero;
    return gn_merkle_hash_eq(a, &zero);
}

/* ---- Computing a root incrementally ---- */

void gn_merkle_fold_init(struct gn_merkle_fold *f)
{
    /* The stack needs no initialization, because an element is read only if its bit in `leaves` is set. */
    f->leaves = 0;
}

void gn_merkle_fold_add(struct gn_merkle_fold *f, const struct gn_merkle_hash *h, unsigned level)
{
    GN_CHECK(level <= GN_MERKLE_HEIGHT_MAX);
    const uint64_t width = UINT64_C(1) << level;
    GN_CHECK(f->leaves % width == 0 && f->leaves + width <= UINT64_C(1) << GN_MERKLE_HEIGHT_MAX);
    struct gn_merkle_hash up = *h;
    unsigned i = level;
    while ((f->leaves >> i) & 1U) {
        gn_merkle_node_hash(&up, &f->stack[i], &up);
        i++;
    }
    f->stack[i] = up;
    f->leaves += width;
}

void gn_merkle_fold_root(const struct gn_merkle_fold *f, struct gn_merkle_hash *out, unsigned level)
{
    GN_CHECK(level <= GN_MERKLE_HEIGHT_MAX && f->leaves <= UINT64_C(1) << level);
    if (f->leaves == UINT64_C(1) << level) {
        *out = f->stack[level];
        return;
    }
    struct gn_merkle_hash pad = {.b = {0}};
    struct gn_merkle_hash right = pad; /* Hash of the incomplete subtree to the right of stack[i], at level i. */
    for (unsigned i = 0; i < level; i++) {
        if ((f->leaves >> i) & 1U)
            gn_merkle_node_hash(&right, &f->stack[i], &right);
        else
            gn_merkle_node_hash(&right, &right, &pad);
        gn_merkle_node_hash(&pad, &pad, &pad);
    }
    *out = right;
}

/* Hashes a complete group one level at a time, because the nodes of a level are independent. */
static void hash_full_group(struct gn_merkle_hash *out, const struct gn_merkle_hash *leaves,
                            enum gn_sha256_variant variant)
{
    struct gn_merkle_hash nodes[GN_MERKLE_GROUP_LEAVES]; /* A level of n nodes starts at index n. */
    const struct gn_merkle_hash *children = leaves;
    for (size_t n = GN_MERKLE_GROUP_LEAVES / 2U; n > 0; n /= 2U) {
        gn_sha256_many(variant, (uint8_t *)&nodes[n], gn_slice_of(children, 2U * n * sizeof *children),
                       2U * sizeof *children);
        children = &nodes[n];
    }
    *out = nodes[1];
}

void gn_merkle_subtree(struct gn_merkle_hash *out, unsigned level, const struct gn_merkle_hash *leaves, size_t count,
                       enum gn_sha256_variant variant)
{
    struct gn_merkle_fold fold;
    size_t i = 0;
    gn_merkle_fold_init(&fold);
    for (; count - i >= GN_MERKLE_GROUP_LEAVES; i += GN_MERKLE_GROUP_LEAVES) {
        struct gn_merkle_hash group;
        hash_full_group(&group, &leaves[i], variant);
        gn_merkle_fold_add(&fold, &group, GN_MERKLE_GROUP_LEVEL);
    }
    for (; i < count; i++)
        gn_merkle_fold_add(&fold, &leaves[i], 0);
    gn_merkle_fold_root(&fold, out, level);
}

/* ---- Hashing a stream of bytes ---- */

void gn_merkle_builder_init(struct gn_merkle_builder *b, gn_merkle_leaf_fn leaf, void *leaf_data)
{
    gn_merkle_fold_init(&b->fold);
    sha256_init(&b->sha);
    b->leaf_used = 0;
    b->length = 0;
    b->leaf = leaf;
    b->leaf_data = leaf_data;
}

static void builder_close_leaf(struct gn_merkle_builder *b)
{
    struct gn_merkle_hash h;
    GN_NETTLE_DIGEST(sha256_digest, &b->sha, sizeof h.b,
                     h.b); /* sha256_digest also resets the context for the next leaf. */
    uint64_t index = b->fold.leaves;
    gn_merkle_fold_add(&b->fold, &h, 0);
    b->leaf_used = 0;
    if (b->leaf)
        b->leaf(b->leaf_data, index, &h);
}

enum gn_err gn_merkle_builder_add(struct gn_merkle_builder *b, const void *data, size_t len)
{
    if (len > GN_MERKLE_LENGTH_MAX - b->length)
        return GN_E_LIMIT;
    const uint8_t *p = data;
    b->length += len;
    while (len > 0) {
        size_t n = GN_MERKLE_LEAF - b->leaf_used;
        if (n > len)
            n = len;
        sha256_update(&b->sha, n, p);
        b->leaf_used += n;
        p += n;
        len -= n;
        if (b->leaf_used == GN_MERKLE_LEAF)
            builder_close_leaf(b);
    }
    return GN_OK;
}

void gn_merkle_builder_end(struct gn_merkle_builder *b, struct gn_merkle_hash *root, struct gn_id *id)
{
    if (b->leaf_used > 0)
        builder_close_leaf(b);
    struct gn_merkle_hash h;
    gn_merkle_fold_root(&b->fold, &h, gn_merkle_height(b->length));
    if (root)
        *root = h;
    if (id)
        gn_merkle_content_id(id, b->length, &h);
}

/* ---- Verifying proofs ---- */

enum gn_err gn_merkle_verify(const struct gn_merkle_hash *root, struct gn_merkle_range range,
                             const struct gn_merkle_hash *leaves, const struct gn_merkle_hash *uncles,
                             size_t uncles_len, enum gn_sha256_variant variant)
{
    if (!gn_merkle_range_ok(range.length, range.first, range.count))
        return GN_E_INVALID;
    if (uncles_len != gn_merkle_uncles(range.length, range.first, range.count))
        return GN_E_MALFORMED;
    unsigned level = ceil_log2(range.count);
    struct gn_merkle_hash h;
    struct gn_merkle_hash pad;
    gn_merkle_subtree(&h, level, leaves, (size_t)range.count, variant);
    gn_merkle_pad_hash(&pad, level);
    const uint64_t all = gn_merkle_leaves(range.length);
    const unsigned height = gn_merkle_height(range.length);
    for (; level < height; level++) {
        uint64_t index = range.first >> level;
        if (all_padding(all, level, index ^ 1U)) {
            gn_merkle_node_hash(&h, &h, &pad);
        } else {
            bool right = (index & 1U) != 0;
            gn_merkle_node_hash(&h, right ? uncles : &h, right ? &h : uncles);
            uncles++;
        }
        gn_merkle_node_hash(&pad, &pad, &pad);
    }
    return gn_merkle_hash_eq(&h, root) ? GN_OK : GN_E_AUTH;
}

enum gn_err gn_merkle_verify_id(const struct gn_id *id, uint64_t length, const struct gn_merkle_hash *root)
{
    if (length > GN_MERKLE_LENGTH_MAX)
        return GN_E_LIMIT;
    if (length == 0 && !gn_merkle_hash_is_zero(root))
        return GN_E_AUTH; /* The root of an empty file must be zero. */
    struct gn_id own;
    gn_merkle_content_id(&own, length, root);
    return gn_id_eq(&own, id) ? GN_OK : GN_E_AUTH;
}

/* ---- The stored tree ---- */

/* Returns the number of nodes at `level` that cover at least one real leaf. `leaves` must not be 0. */
static uint64_t level_len(uint64_t leaves, unsigned level)
{
    return ((leaves - 1U) >> level) + 1U;
}

uint64_t gn_merkle_stored_len(uint64_t length)
{
    uint64_t leaves = gn_merkle_leaves(length);
    if (leaves == 0)
        return 0;
    uint64_t n = leaves;
    for (unsigned level = GN_MERKLE_GROUP_LEVEL; level <= gn_merkle_height(length); level++)
        n += level_len(leaves, level);
    return n;
}

bool gn_merkle_stored_at(uint64_t *pos, uint64_t length, unsigned level, uint64_t index)
{
    uint64_t leaves = gn_merkle_leaves(length);
    *pos = 0;
    if (leaves == 0 || level > gn_merkle_height(length) || (level > 0 && level < GN_MERKLE_GROUP_LEVEL) ||
        all_padding(leaves, level, index))
        return false;
    *pos = index;
    if (level == 0)
        return true;
    *pos += leaves;
    for (unsigned l = GN_MERKLE_GROUP_LEVEL; l < level; l++)
        *pos += level_len(leaves, l);
    return true;
}

/* Gets a Merkle tree node from the stored tree. If the node's level is not stored, computes it from at most 128 leaf
 * hashes. */
static enum gn_err stored_node(struct gn_merkle_hash *out, uint64_t length, unsigned level, uint64_t index,
                               gn_merkle_read_fn read, void *data)
{
    uint64_t pos = 0;
    if (gn_merkle_stored_at(&pos, length, level, index))
        return read(data, pos, out, 1);
    struct gn_merkle_hash leaves[GN_MERKLE_GROUP_LEAVES / 2U];
    const uint64_t start = index << level;
    const uint64_t width = UINT64_C(1) << level;
    const uint64_t left = gn_merkle_leaves(length) - start;
    const size_t n = (size_t)(left < width ? left : width);
    enum gn_err e = read(data, start, leaves, n);
    if (e != GN_OK)
        return e;
    struct gn_merkle_fold fold;
    gn_merkle_fold_init(&fold);
    for (size_t i = 0; i < n; i++)
        gn_merkle_fold_add(&fold, &leaves[i], 0);
    gn_merkle_fold_root(&fold, out, level);
    return GN_OK;
}

enum gn_err gn_merkle_prove(struct gn_merkle_hash uncles[GN_MERKLE_UNCLES_MAX], size_t *uncles_len,
                            struct gn_merkle_range range, gn_merkle_read_fn read, void *data)
{
    *uncles_len = 0;
    if (!gn_merkle_range_ok(range.length, range.first, range.count))
        return GN_E_INVALID;
    const uint64_t leaves = gn_merkle_leaves(range.length);
    const unsigned height = gn_merkle_height(range.length);
    size_t n = 0;
    for (unsigned level = ceil_log2(range.count); level < height; level++) {
        uint64_t sibling = (range.first >> level) ^ 1U;
        if (all_padding(leaves, level, sibling))
            continue;
        enum gn_err e = stored_node(&uncles[n], range.length, level, sibling, read, data);
        if (e != GN_OK)
            return e;
        n++;
    }
    *uncles_len = n;
    return GN_OK;
}
