/* storage/blob/merkle.h - the Merkle tree of a file, as in BitTorrent v2 (BEP 52): SHA-256 over leaves of 16 KiB.
 *
 * Leaf i is the SHA-256 of the bytes [i * 16 KiB, (i + 1) * 16 KiB) of the file. The last leaf may be shorter. The
 * list of leaves is padded to a power of two with hashes of all zeros, and an inner node is SHA-256(left | right).
 * The leaves are level 0, and the root is level `height`. BEP 52 defines no root for an empty file, so ghostnet uses
 * 32 zero bytes. The content id includes the file's length, which fixes the tree's shape, so an inner node cannot be
 * passed off as a leaf.
 *
 * A range is `count` consecutive leaves starting at `first`. Let 2^k be the smallest power of two that is at least
 * `count`. Then `first` must be a multiple of 2^k, and `count` must equal 2^k unless the range ends at the last
 * leaf. The proof of a range consists of its uncles, which are the sibling nodes on the path from the range's
 * subtree to the root, lowest first. Siblings that cover only padding are omitted.
 */
#ifndef GN_STORAGE_BLOB_MERKLE_H
#define GN_STORAGE_BLOB_MERKLE_H

#include <nettle/sha2.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/id.h"
#include "base/slice.h"
#include "storage/blob/sha256.h"

#define GN_MERKLE_LEAF 16384U
#define GN_MERKLE_LENGTH_MAX (UINT64_C(1) << 44)
/* Maximum height of a Merkle tree. The largest file, of 2^44 bytes, has 2^30 leaves. */
#define GN_MERKLE_HEIGHT_MAX 30U
#define GN_MERKLE_UNCLES_MAX GN_MERKLE_HEIGHT_MAX
/* Maximum number of leaves in a range, which is 16 MiB of data or 32 KiB of hashes. */
#define GN_MERKLE_RANGE_MAX 1024U
#define GN_MERKLE_GROUP_LEVEL 8U /* Tree level of a group, which is a subtree of 256 leaves (4 MiB). */
#define GN_MERKLE_GROUP_LEAVES 256U

struct gn_merkle_hash {
    uint8_t b[32];
};

/* The leaves [first, first + count) of a file of `length` bytes. */
struct gn_merkle_range {
    uint64_t length;
    uint64_t first;
    uint64_t count;
};
static inline struct gn_merkle_range gn_merkle_range_of(uint64_t length, uint64_t first, uint64_t count)
{
    return (struct gn_merkle_range){.length = length, .first = first, .count = count};
}

/* ---- Shape of the tree ---- */

/* Returns the number of leaves in a file of `length` bytes. An empty file has none. */
uint64_t gn_merkle_leaves(uint64_t length);
/* Returns the level of the root, which is 0 for a file with at most one leaf. */
unsigned gn_merkle_height(uint64_t length);
/* Returns the size in bytes of leaf `index`, or 0 if the file has no such leaf. */
size_t gn_merkle_leaf_len(uint64_t length, uint64_t index);
/* Returns the size in bytes of `count` leaves starting at `first`, limited to the end of the file. */
uint64_t gn_merkle_range_len(uint64_t length, uint64_t first, uint64_t count);
/* Returns true if `first` and `count` form a properly aligned range of 1 to GN_MERKLE_RANGE_MAX leaves within the
 * file. */
bool gn_merkle_range_ok(uint64_t length, uint64_t first, uint64_t count);
/* Finds the largest range of at most `count_max` leaves that contains leaf `index`. `count_max` must be a power of
 * two. Sets `*first` and returns the number of leaves, or returns 0 if the file has no such leaf. */
uint64_t gn_merkle_range_at(uint64_t *first, uint64_t length, uint64_t index, uint64_t count_max);
/* Returns the number of hashes in the proof of a range. The range must be valid. */
size_t gn_merkle_uncles(uint64_t length, uint64_t first, uint64_t count);

/* ---- Hashing ---- */

/* Hashes one leaf of up to GN_MERKLE_LEAF bytes. */
void gn_merkle_leaf_hash(struct gn_merkle_hash *out, const uint8_t *data, size_t len);
/* Splits `data` into leaves and writes one hash for each leaf to `out`. */
void gn_merkle_leaf_hashes(struct gn_merkle_hash *out, struct gn_slice data, enum gn_sha256_variant variant);
/* Returns the hash of a full leaf of zero bytes, so that the holes of a sparse file need not be read. */
void gn_merkle_zero_leaf_hash(struct gn_merkle_hash *out);
void gn_merkle_node_hash(struct gn_merkle_hash *out, const struct gn_merkle_hash *left,
                         const struct gn_merkle_hash *right);
/* Computes the hash of a subtree at `level` that covers only padding. */
void gn_merkle_pad_hash(struct gn_merkle_hash *out, unsigned level);
/* Computes a file's content id, which is BLAKE2b-256("ghostnet/1 file" | length u64be | root). */
void gn_merkle_content_id(struct gn_id *out, uint64_t length, const struct gn_merkle_hash *root);
bool gn_merkle_hash_eq(const struct gn_merkle_hash *a, const struct gn_merkle_hash *b);
bool gn_merkle_hash_is_zero(const struct gn_merkle_hash *a);

/* ---- Computing a root incrementally from left to right, in O(height) memory ---- */

struct gn_merkle_fold {
    struct gn_merkle_hash stack[GN_MERKLE_HEIGHT_MAX + 1U];
    uint64_t leaves; /* Number of leaves added so far. If bit i is set, stack[i] holds a complete subtree of level i. */
};
void gn_merkle_fold_init(struct gn_merkle_fold *f);
/* Appends a subtree of `level` with the hash `h`. Only the file's last subtree may include padding. Aborts unless
 * the number of leaves so far is a multiple of the subtree's width and the total stays within 2^30. */
void gn_merkle_fold_add(struct gn_merkle_fold *f, const struct gn_merkle_hash *h, unsigned level);
/* Computes the root at `level` over all added leaves, padded on the right. 2^level must be at least the number of
 * leaves. */
void gn_merkle_fold_root(const struct gn_merkle_fold *f, struct gn_merkle_hash *out, unsigned level);

/* Computes the root at `level` over `count` leaf hashes, padded on the right. 2^level must be at least `count`. */
void gn_merkle_subtree(struct gn_merkle_hash *out, unsigned level, const struct gn_merkle_hash *leaves, size_t count,
                       enum gn_sha256_variant variant);

/* ---- Hashing a file that arrives as a stream of bytes ---- */

/* Receives the hash of each leaf, in order. */
typedef void (*gn_merkle_leaf_fn)(void *data, uint64_t index, const struct gn_merkle_hash *hash);

struct gn_merkle_builder {
    struct gn_merkle_fold fold;
    struct sha256_ctx sha;
    size_t leaf_used; /* Number of bytes hashed so far in the current leaf. */
    uint64_t length;
    gn_merkle_leaf_fn leaf; /* Callback for leaf hashes, or NULL if only the root is needed. */
    void *leaf_data;
};
void gn_merkle_builder_init(struct gn_merkle_builder *b, gn_merkle_leaf_fn leaf, void *leaf_data);
/* Hashes the next `len` bytes of the file. Returns GN_E_LIMIT and changes nothing if the file would exceed
 * GN_MERKLE_LENGTH_MAX. */
GN_MUST_CHECK enum gn_err gn_merkle_builder_add(struct gn_merkle_builder *b, const void *data, size_t len);
/* Finishes the file, and returns its root and its content id. `root` and `id` may each be NULL. */
void gn_merkle_builder_end(struct gn_merkle_builder *b, struct gn_merkle_hash *root, struct gn_id *id);

/* ---- Verifying data from a peer ---- */

/* Verifies that the hashes `leaves` belong to `range` in the file with this `root`, using the proof `uncles`.
 * Returns GN_E_INVALID if the range is not valid, GN_E_MALFORMED if the proof has the wrong length, or GN_E_AUTH if
 * the hashes do not produce the root. */
GN_MUST_CHECK enum gn_err gn_merkle_verify(const struct gn_merkle_hash *root, struct gn_merkle_range range,
                                           const struct gn_merkle_hash *leaves, const struct gn_merkle_hash *uncles,
                                           size_t uncles_len, enum gn_sha256_variant variant);
/* Verifies that `id` is the content id for `length` and `root`. Returns GN_E_AUTH if it is not, or GN_E_LIMIT if
 * `length` exceeds GN_MERKLE_LENGTH_MAX. */
GN_MUST_CHECK enum gn_err gn_merkle_verify_id(const struct gn_id *id, uint64_t length,
                                              const struct gn_merkle_hash *root);

/* ---- The stored tree: an array of the hashes of level 0 and of levels 8 and up, without padding ---- */

/* Returns the number of hashes in the stored tree, which is 0 for an empty file. */
uint64_t gn_merkle_stored_len(uint64_t length);
/* Sets `*pos` to the index at which node `index` of `level` is kept in the array of stored hashes. Returns false if
 * that level is not stored or the node covers only padding. */
bool gn_merkle_stored_at(uint64_t *pos, uint64_t length, unsigned level, uint64_t index);
/* Reads `count` hashes from the stored tree, starting at the array index `pos`. */
typedef enum gn_err (*gn_merkle_read_fn)(void *data, uint64_t pos, struct gn_merkle_hash *out, size_t count);
/* Builds the proof of `range` from the stored tree. This takes at most 255 hash computations, and 1 + height reads
 * of up to 128 hashes each. Returns GN_E_INVALID if the range is not valid, or any error from `read`. */
GN_MUST_CHECK enum gn_err gn_merkle_prove(struct gn_merkle_hash uncles[GN_MERKLE_UNCLES_MAX], size_t *uncles_len,
                                          struct gn_merkle_range range, gn_merkle_read_fn read, void *data);

#endif
