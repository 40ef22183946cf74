/* storage/blob/os_blob_sync.h - many small files made durable at once, and whether any of them was lost.
 *
 * Life: gn_blob_sync_begin .. _end around a download of a folder; the folder of blobs outlives it. Threads: any.
 * Purity: touches the disk.
 *
 * A file system reports a failed write once to each program that held it open then. So the file systems that small
 * files go to are held open from before the first write, for all downloads together.
 */
#ifndef GN_STORAGE_BLOB_OS_BLOB_SYNC_H
#define GN_STORAGE_BLOB_OS_BLOB_SYNC_H

#include <stdint.h>

#include "base/err.h"
#include "storage/blob/os_blob.h"

#define GN_BLOB_SYNC_DISKS 16U

/* Returns what _all wants as `seen`. */
uint32_t gn_blob_sync_begin(struct gn_blob_dir *d);
/* Small files will be written to the file system of the open folder `fd`. FULL: to too many file systems at once. */
GN_MUST_CHECK enum gn_err gn_blob_sync_note(struct gn_blob_dir *d, int fd);
/* Makes durable all that was written to these file systems and that of the blobs. An error: something written since
 * `seen` may be lost, although it can still be read; `seen` is set anew. Slow: for a worker thread. */
GN_MUST_CHECK enum gn_err gn_blob_sync_all(struct gn_blob_dir *d, uint32_t *seen);
void gn_blob_sync_end(struct gn_blob_dir *d);

#endif
