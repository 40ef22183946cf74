/* storage/blob/os_sparse.h - writes zeros as holes, so that a sparse file stays sparse.
 *
 * The functions block, replace any earlier bytes, and extend a file that is too short. Threads may write different
 * ranges of one file concurrently. A file system without holes gets ordinary zeros.
 */
#ifndef GN_STORAGE_BLOB_OS_SPARSE_H
#define GN_STORAGE_BLOB_OS_SPARSE_H

#include "storage/blob/merkle.h"

/* A download requests the hashes of each group before its data if at least one in this many leaves is zero. */
#define GN_SPARSE_RATIO 8U

/* Writes `count` full leaves of zeros, starting at leaf `first`. `count` must not be 0. */
GN_MUST_CHECK enum gn_err gn_os_sparse_clear(int fd, uint64_t first, uint64_t count);
/* Writes `data`, starting at leaf `first`. Each full leaf of zeros becomes a hole. */
GN_MUST_CHECK enum gn_err gn_os_sparse_write(int fd, uint64_t first, struct gn_slice data);
/* Returns true if the `len` bytes at `offset` are a hole, or are beyond the file's end. Returns false if the file
 * system cannot report holes. Changes the descriptor's position. */
bool gn_os_sparse_is_hole(int fd, uint64_t offset, uint64_t len);
/* Returns true if `bytes` is not empty and has only zeros. */
bool gn_os_sparse_is_zero(struct gn_slice bytes);
/* Computes the hash of a subtree at `level` whose leaves are all full and zero. */
void gn_os_sparse_hash(struct gn_merkle_hash *out, unsigned level);
/* Returns the number of consecutive full leaves of zeros in `range`, from position `index` of its `hashes` on. */
size_t gn_os_sparse_run(struct gn_merkle_range range, const struct gn_merkle_hash *hashes, size_t index);

#endif
