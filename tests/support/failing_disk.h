/* tests/support/failing_disk.h - makes the n-th call that writes to a file fail, in this process and its libraries.
 *
 * A program that uses it has its own write, pwrite, writev, fsync, fdatasync, fallocate, ftruncate, renames, close
 * and posix_fadvise, which count and pass on.
 *
 * Life: the whole program. Threads: any. Purity: not pure, tests only.
 */
#ifndef GN_TESTS_SUPPORT_FAILING_DISK_H
#define GN_TESTS_SUPPORT_FAILING_DISK_H

/* The n-th call from now fails with `error` (an errno), once; with `forever` all later ones too. 0: none fails. */
void gn_failing_disk_arm(int n, int error, bool forever);
/* Disarms. Did a call fail since it was armed? */
bool gn_failing_disk_disarm(void);
/* What a power cut would leave of one file, kept in a second one as Linux and a disk would have it: a page that was
 * written lies in memory until a sync that succeeds, and may go to the disk at any time before. A sync that fails loses
 * some of the pages; from then on they count as written, and each open file is told of the loss once
 * (Documentation/filesystems/vfs.rst, "Handling errors during writeback"). `path` is the file, `disk` the second one,
 * which is made. False: it cannot be. One at a time, up to 64 MiB, one thread. */
bool gn_failing_disk_follow(const char *path, const char *disk, unsigned seed);
/* Of the writes and syncs that follow the next failure the n-th copies the second file to `path`: there the power was
 * cut. */
void gn_failing_disk_cut(int n, const char *path);
/* Was it? */
bool gn_failing_disk_was_cut(void);
void gn_failing_disk_unfollow(void);
/* From now on fallocate says EOPNOTSUPP, or renameat2 says EINVAL: an old file system. */
void gn_failing_disk_old(bool no_fallocate, bool no_renameat2);

#endif
