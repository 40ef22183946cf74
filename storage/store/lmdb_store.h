/* storage/store/lmdb_store.h - a crash-safe back end for storage/store/store.h that keeps its data in one LMDB
 * folder.
 *
 * Every commit is synced with fdatasync before it returns. The memory map starts small and grows up to
 * `limit_bytes`. When the disk is full or the limit is reached, writes fail with GN_E_NO_SPACE and reads keep
 * working. Deleting and expiring records also keep working, because they can use a small reserve.
 *
 * The store does not lock its folder. The caller must ensure that only one process opens it.
 */
#ifndef GN_STORAGE_STORE_LMDB_STORE_H
#define GN_STORAGE_STORE_LMDB_STORE_H

#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"

struct gn_store;

#define GN_LMDB_STORE_FORMAT 1U /* Version of the on-disk format. A store with any other version is refused. */
#define GN_LMDB_STORE_LIMIT (UINT64_C(1024) * 1024U * 1024U)
#define GN_LMDB_STORE_LIMIT_MIN (UINT64_C(1024) * 1024U)

struct gn_lmdb_store_options {
    const char *path; /* Folder of the store. If it is missing, it is created with mode 0700. Its parent must exist. */
    /* Size limit of the data file, at least GN_LMDB_STORE_LIMIT_MIN. 0 selects GN_LMDB_STORE_LIMIT. */
    uint64_t limit_bytes;
    bool no_sync; /* Skips fdatasync, for temporary stores. Data then survives a process crash, but not a power cut. */
};

/* Size of the buffer that receives an error message. */
#define GN_LMDB_STORE_WHY_MAX 256U

/* Opens or creates a store, which the caller closes with gn_store_close. Copies `options`, and borrows `alloc` until
 * the store is closed. After an error, `*out` is NULL and `why` holds a human-readable message. On success, `why` is
 * "".
 *
 * Returns GN_E_CORRUPT and changes nothing if the file is damaged, truncated or not a ghostnet store. Returns
 * GN_E_VERSION if the store has another format version, or GN_E_INVALID if the path or the limit is invalid. May
 * also return GN_E_PERMISSION, GN_E_NO_SPACE, GN_E_IO, GN_E_NO_MEMORY or GN_E_DESCRIPTORS.
 */
GN_MUST_CHECK enum gn_err gn_lmdb_store_open(struct gn_store **out, char why[GN_LMDB_STORE_WHY_MAX],
                                             const struct gn_alloc *alloc, const struct gn_lmdb_store_options *options);

/* ---- Commits that do not block the caller ---- */

/* Submits the writes of the open batch, and starts the next batch. Reads see both batches. Returns false if the caller
 * must use gn_store_commit, because the batch is empty or has failed, or the store is nearly full or in memory. */
bool gn_lmdb_store_submit(struct gn_store *s);
/* Commits the submitted batch, unless that has been done. Any thread may call this function. */
void gn_lmdb_store_work(struct gn_store *s);
/* Returns the result of the submitted batch, and blocks unless gn_lmdb_store_work has returned. This must precede the
 * end of the open batch. An error also fails that batch, which may depend on the submitted batch. */
GN_MUST_CHECK enum gn_err gn_lmdb_store_finish(struct gn_store *s);

#endif
