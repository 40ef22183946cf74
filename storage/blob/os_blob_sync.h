/* storage/blob/os_blob_sync.h - makes many small files durable together, and detects lost writes.
 *
 * A file system reports a failed write only to descriptors that were open at the time, and only once. This module
 * therefore opens each target file system before the first write, and shares any error among all downloads. Call
 * gn_blob_sync_begin before a folder download and gn_blob_sync_end after it. All functions are thread-safe.
 */
#ifndef GN_STORAGE_BLOB_OS_BLOB_SYNC_H
#define GN_STORAGE_BLOB_OS_BLOB_SYNC_H

#include <stdint.h>

#include "base/err.h"
#include "storage/blob/os_blob.h"

#define GN_BLOB_SYNC_DISKS 16U

/* Registers a download, and returns the initial value of `*seen` for gn_blob_sync_all. */
uint32_t gn_blob_sync_begin(struct gn_blob_dir *d);
/* Registers the file system of the open folder `fd` before files are written to it. Returns GN_E_FULL if
 * GN_BLOB_SYNC_DISKS file systems are already registered. */
GN_MUST_CHECK enum gn_err gn_blob_sync_note(struct gn_blob_dir *d, int fd);
/* Adds a complete file or a changed folder to the batch (base/os_sync.h). Add a file before it replaces another file,
 * so that a power cut leaves one of them intact. gn_blob_sync_all syncs the blob folder, and reports errors. */
void gn_blob_sync_written(struct gn_blob_dir *d, int fd);
/* Syncs all registered file systems and that of the blob folder, and updates `*seen`. An error means that data
 * written since the last call with this `*seen` may be lost, even if it can still be read. This function is slow, so
 * call it on a worker thread. */
GN_MUST_CHECK enum gn_err gn_blob_sync_all(struct gn_blob_dir *d, uint32_t *seen);
void gn_blob_sync_end(struct gn_blob_dir *d);

#endif
