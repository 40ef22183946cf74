/* node/backup/snapshot.h - reads all databases of a node as they were at one moment, while the node keeps writing.
 *
 * The snapshot is the state that a crash would have left: the used pages of each database's last commit, and the later
 * records of the log of spaces. It runs in the backup's process, and relies on these facts:
 *
 * 1. LMDB changes no page in place, except for the two headers. A page that commit N has freed is on the free list of
 *    that commit, and can be overwritten only after commit N + 1.
 * 2. A thread therefore follows the commits. It holds commit N + 1 (storage/store/os_commit_gate.h) until it has moved
 *    the unread pages of that free list to the spill (spill.h). The node thus never waits for the backup's output.
 * 3. If commit N + 1 happens earlier, or the spill is full, the snapshot fails and releases the node.
 *
 * The process must not open the databases otherwise, because closing any of their descriptors releases the commits.
 */
#ifndef GN_NODE_BACKUP_SNAPSHOT_H
#define GN_NODE_BACKUP_SNAPSHOT_H

#include "base/err.h"
#include "base/slice.h"

/* Receives a piece of the file at the relative `path`. Pieces arrive in any order. The last piece of each file is
 * empty, and its offset is the size of the file. */
typedef enum gn_err (*gn_snapshot_fn)(void *data, const char *path, uint64_t offset, struct gn_slice bytes);

/* Passes a snapshot of the data folder's databases to `fn`. The pieces are valid only if the result is GN_OK. Returns
 * GN_E_CHANGED or GN_E_FULL for the two failures above, the error of `fn`, or a file error. */
GN_MUST_CHECK enum gn_err gn_snapshot_read(const char *folder, bool is_running, gn_snapshot_fn fn, void *data);

#endif
