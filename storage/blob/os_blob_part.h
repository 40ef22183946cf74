/* storage/blob/os_blob_part.h - stores a download in progress, so that it can be resumed after a crash.
 *
 * The data is written to the part file `.<name>.<start of id>.ghostnet-part` in the target's folder, so that
 * finishing is a rename. The Merkle tree and the state file are in the blob folder, which the download borrows.
 *
 * A leaf's bit in the state file is written only after the leaf's data has been synced. Hashes are stored before their
 * data, so gn_blob_part_recheck can verify every leaf in the part file, including those that were written after the
 * last checkpoint. Intact data is therefore not downloaded twice, and changed data is never kept.
 *
 * Several threads may call _accept and _write concurrently for different ranges. Any thread may call _have,
 * _missing, _bytes, _read and _prove at any time, and one thread may call _checkpoint at any time. All other
 * functions must be called by one thread while no thread is inside _accept or _write.
 */
#ifndef GN_STORAGE_BLOB_OS_BLOB_PART_H
#define GN_STORAGE_BLOB_OS_BLOB_PART_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/id.h"
#include "storage/blob/blob_entry.h"
#include "storage/blob/blob_state.h"
#include "storage/blob/merkle.h"
#include "storage/blob/os_blob.h"
#include "storage/blob/os_place.h"

struct gn_blob_part;

/* Starts a download with a copy of `what`. The parent folder of what->target must exist. Preallocates the file if
 * the file system can, so that a full disk is reported immediately as GN_E_NO_SPACE. Returns GN_E_EXISTS if a
 * download of this id exists and should be resumed instead. Returns GN_E_AUTH if the id does not match the length
 * and root. A bad target path gives GN_E_INVALID or GN_E_LIMIT, and other errors are system errors. An error leaves
 * no new files behind. */
GN_MUST_CHECK enum gn_err gn_blob_part_new(struct gn_blob_part **out, struct gn_blob_dir *d,
                                           const struct gn_blob_state *what);
/* Works like gn_blob_part_new, for a small file in a large folder. The download has no state file and is never
 * synced, so it starts over after a crash. Use gn_blob_sync_all (storage/blob/os_blob_sync.h) to make it durable. A
 * file of up to 64 KiB stays in memory until gn_blob_part_finish, so that function reports a full disk, a missing
 * folder or an invalid name. */
GN_MUST_CHECK enum gn_err gn_blob_part_new_quick(struct gn_blob_part **out, struct gn_blob_dir *d,
                                                 const struct gn_blob_state *what);
/* Reads the saved state of the download of `id`. Returns GN_E_NOT_FOUND if there is none, or GN_E_CORRUPT if it is
 * damaged. */
GN_MUST_CHECK enum gn_err gn_blob_part_find(struct gn_blob_state *out, struct gn_blob_dir *d, const struct gn_id *id);
/* Reopens the download of `id` after a restart. The caller must then call gn_blob_part_recheck until it is done.
 * Returns GN_E_NOT_FOUND if the state file or the temporary data file is missing, and removes the remaining files.
 * Returns GN_E_AGAIN and changes nothing if the target's disk appears to be unmounted. Returns GN_E_CORRUPT if the
 * state is damaged, in which case the download should be discarded. */
GN_MUST_CHECK enum gn_err gn_blob_part_resume(struct gn_blob_part **out, struct gn_blob_dir *d, const struct gn_id *id);
/* Verifies about `bytes_max` bytes of the leaves that earlier attempts have written, and sets `*done` when
 * none is left. Call this on a worker thread. Returns GN_E_NOT_FOUND and discards the download if the temporary data
 * file is missing and the file at the target has different content. */
GN_MUST_CHECK enum gn_err gn_blob_part_recheck(struct gn_blob_part *p, bool *done, uint64_t bytes_max);
/* Gets the status of the part file. Returns false if there is no part file. */
bool gn_blob_part_stat(const struct gn_blob_part *p, struct stat *st);
/* Returns a new descriptor of the part file, which the caller must close, or -1. Missing leaves have undefined bytes.
 */
int gn_blob_part_dup(const struct gn_blob_part *p);
/* Returns the number of leading leaves that need no recheck while the part file is unchanged, or 0 if another program
 * may have opened that file. Call this function after the last successful checkpoint, and then close `p`. */
uint64_t gn_blob_part_end_watch(struct gn_blob_part *p);
/* Makes gn_blob_part_recheck start at the result of an earlier gn_blob_part_end_watch. */
void gn_blob_part_skip_recheck(struct gn_blob_part *p, uint64_t leaves);
/* Deletes the files of the download of `id`, which must not be open. The temporary data file is deleted only if the
 * state file, which holds its path, is readable. */
void gn_blob_part_forget(struct gn_blob_dir *d, const struct gn_id *id);

const struct gn_blob_state *gn_blob_part_what(const struct gn_blob_part *p);

/* Verifies the leaf hashes of a range against the root, and stores them. Returns the errors of gn_merkle_verify. The
 * caller should keep `leaves` and pass them to gn_blob_part_write when the data arrives. */
GN_MUST_CHECK enum gn_err gn_blob_part_accept(struct gn_blob_part *p, uint64_t first, uint64_t count,
                                              const struct gn_merkle_hash *leaves, const struct gn_merkle_hash *uncles,
                                              size_t uncles_len);
/* Verifies and writes `count` leaves starting at `first`, which need not be an aligned range. `data` must have
 * exactly the size of those leaves. `leaves` holds their accepted hashes, or is NULL to read the hashes from disk.
 *
 * Errors:
 *   GN_E_AUTH       A leaf does not match its hash, and nothing was written. `*bad`, if not NULL, is its index.
 *   GN_E_AGAIN      `leaves` is NULL, and a hash has not been accepted yet.
 *   GN_E_INVALID    The leaves are outside the file.
 *   GN_E_MALFORMED  `data` has the wrong size.
 *   GN_E_NO_SPACE, GN_E_IO: The leaves stay missing, and the download can continue later.
 */
GN_MUST_CHECK enum gn_err gn_blob_part_write(struct gn_blob_part *p, uint64_t *bad, uint64_t first, uint64_t count,
                                             const struct gn_merkle_hash *leaves, struct gn_slice data);
/* Like gn_blob_part_write for leaves that the caller has verified. If `data` is NULL, they are full leaves of zeros,
 * and the file must have more than GN_BLOB_TREELESS leaves. */
GN_MUST_CHECK enum gn_err gn_blob_part_store(struct gn_blob_part *p, uint64_t first, uint64_t count,
                                             const struct gn_merkle_hash *leaves, const uint8_t *data);
/* Syncs the data and the hashes, and then the bitmap. Call this on a worker thread every few seconds or about every
 * 64 MiB, and before closing. If a sync fails, all leaves written since the last successful checkpoint become
 * missing again, because the kernel may have dropped their data. */
GN_MUST_CHECK enum gn_err gn_blob_part_checkpoint(struct gn_blob_part *p);
/* Returns true if three consecutive syncs have failed. gn_blob_part_write then returns the last sync error. */
bool gn_blob_part_is_broken(const struct gn_blob_part *p);

bool gn_blob_part_have(const struct gn_blob_part *p, uint64_t leaf);
/* Finds the first missing leaf at or after `from`, and sets `*run` to the number of consecutive missing leaves, up
 * to `run_max`. Returns false if none is missing. */
bool gn_blob_part_missing(const struct gn_blob_part *p, uint64_t *first, uint64_t *run, uint64_t from,
                          uint64_t run_max);
uint64_t gn_blob_part_leaves(const struct gn_blob_part *p); /* Returns the number of leaves in the file. */
/* Returns the number of leaves that are verified and written. */
uint64_t gn_blob_part_leaves_done(const struct gn_blob_part *p);
/* Returns the number of bytes that are verified and written. */
uint64_t gn_blob_part_bytes(const struct gn_blob_part *p);
bool gn_blob_part_complete(const struct gn_blob_part *p);
/* Reads downloaded data, so that it can be served during the download. Returns GN_E_AGAIN if any of the bytes is
 * still missing, or GN_E_INVALID if the range is outside the file. */
GN_MUST_CHECK enum gn_err gn_blob_part_read(struct gn_blob_part *p, uint8_t *buf, uint64_t offset, size_t len);
/* Builds the leaf hashes and the Merkle proof of a range, as gn_blob_prove does. Returns GN_E_AGAIN if some of the
 * needed hashes have not been stored yet. That cannot happen if gn_blob_part_accept has received the range in
 * complete groups of 256 leaves. */
GN_MUST_CHECK enum gn_err gn_blob_part_prove(struct gn_blob_part *p, struct gn_merkle_hash *leaves,
                                             struct gn_merkle_hash uncles[GN_MERKLE_UNCLES_MAX], size_t *uncles_len,
                                             uint64_t first, uint64_t count);

/* Completes a download and fills `entry`. Verifies the root, moves the part file to the target with gn_place_commit,
 * and deletes the state file. `policy` must not be GN_PLACE_NUMBER. This function is slow, so call it on a worker
 * thread.
 *
 * Errors:
 *   GN_E_AGAIN      Some leaves are still missing.
 *   GN_E_EXISTS     A different file is at the target, and must not be replaced.
 *   GN_E_CORRUPT    Hashes were lost or the part file was changed. The affected leaves are missing again.
 *   GN_E_NOT_FOUND  The target's disk is no longer mounted. The download is kept.
 *   GN_E_REFUSED    A symbolic link leads out of the download's root folder.
 *   GN_E_IO, GN_E_NO_SPACE: If a sync failed, the leaves written since the last good sync are missing again.
 */
GN_MUST_CHECK enum gn_err gn_blob_part_finish(struct gn_blob_part *p, struct gn_blob_entry *entry,
                                              enum gn_place_policy policy);
/* Makes a running or later verification of the stored bytes return GN_E_CANCELLED. Any thread may call this. */
void gn_blob_part_cancel(struct gn_blob_part *p);
/* Supplies an open descriptor of the target's folder, so that gn_blob_part_finish need not open it. The descriptor
 * is borrowed. Pass -1 to withdraw it. */
void gn_blob_part_lend_folder(struct gn_blob_part *p, int folder);
/* Deletes the download's temporary data file, tree file and state file. The caller must still call
 * gn_blob_part_close. */
void gn_blob_part_discard(struct gn_blob_part *p);
/* Closes the files without deleting them, and frees `p`, which may be NULL. */
void gn_blob_part_close(struct gn_blob_part *p);

#endif
