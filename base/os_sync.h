/* base/os_sync.h - makes a batch of written files durable on any file system.
 *
 * One syncfs is much faster than an fsync for each file, but on FUSE and some network file systems it succeeds without
 * flushing the disk. Call gn_os_sync_written for each written file and each changed directory, and gn_os_sync_finish at
 * the end of the batch. All functions block and are thread-safe.
 */
#ifndef GN_BASE_OS_SYNC_H
#define GN_BASE_OS_SYNC_H

/* Returns true if `fd` is on a local file system that is known to honour syncfs. */
bool gn_os_sync_trusts_syncfs(int fd);
/* Syncs the file or directory `fd`, unless gn_os_sync_finish will cover it. Returns -1 and sets errno on failure. */
int gn_os_sync_written(int fd);
/* Works like gn_os_sync_written for the directory `name` in `parent`. An unreadable directory is skipped. */
int gn_os_sync_written_dir(int parent, const char *name);
/* Makes the directory `fd` and the batch on its file system durable. Returns -1 and sets errno on failure. */
int gn_os_sync_finish(int fd);

#endif
