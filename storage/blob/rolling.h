/* storage/blob/rolling.h - the rolling checksum that finds a leaf at any offset of another file.
 *
 * The checksum starts at 0, and each byte changes it to (checksum + byte) * 0x9e3779b97f4a7c15 modulo 2^64. Anyone can
 * construct a collision, so only the leaf's hash confirms a match.
 */
#ifndef GN_STORAGE_BLOB_ROLLING_H
#define GN_STORAGE_BLOB_ROLLING_H

#include "storage/blob/merkle.h"

#define GN_ROLLING_SUM 8U /* Size of an encoded checksum, which is big-endian. */
#define GN_ROLLING_SLOT_BITS 14U

/* The checksums of the leaves of one group that are being searched for. A zeroed table is empty. A leaf replaces an
 * earlier leaf in the same slot, so a lookup takes constant time whichever checksums a peer has sent. */
struct gn_rolling_table {
    uint64_t sums[GN_MERKLE_GROUP_LEAVES];
    bool is_listed[GN_MERKLE_GROUP_LEAVES];
    uint8_t slots[1U << GN_ROLLING_SLOT_BITS];
};

typedef enum gn_err (*gn_rolling_read_fn)(void *data, uint8_t *out, size_t len, uint64_t offset);
/* Writes the encoded checksum of each leaf of `range` to `out`. Returns the errors of `read`. */
GN_MUST_CHECK enum gn_err gn_rolling_sums(uint8_t *out, struct gn_merkle_range range, gn_rolling_read_fn read,
                                          void *data);
void gn_rolling_add(struct gn_rolling_table *t, size_t leaf, const uint8_t sum[GN_ROLLING_SUM]);
/* Finds the first offset from `*at` on at which `data` has a full leaf with a listed checksum. Sets `*at` and `*leaf`,
 * and removes that leaf from the table. Returns false if there is no such offset. */
bool gn_rolling_find(struct gn_rolling_table *t, size_t *leaf, size_t *at, struct gn_slice data);

#endif
