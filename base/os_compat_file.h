/* base/os_compat_file.h - Linux calls for files, and their fallbacks. base/os_compat.h explains the scheme. */
#ifndef GN_BASE_OS_COMPAT_FILE_H
#define GN_BASE_OS_COMPAT_FILE_H

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "base/os_compat.h"

/* Sets (F_WRLCK) or releases (F_UNLCK) a lock on a whole file without waiting. The lock belongs to the open file
 * description, not to the process. Returns -1 and sets errno on failure. */
static inline int gn_os_lock_file(int fd, short type)
{
#ifdef F_OFD_SETLK
    return fcntl(fd, F_OFD_SETLK, &(struct flock){.l_type = type, .l_whence = SEEK_SET});
#else
    return flock(fd, type == F_UNLCK ? LOCK_UN : LOCK_EX | LOCK_NB); /* On BSD, F_GETLK reports these locks too. */
#endif
}

/* NOLINTBEGIN(readability-identifier-naming): the macros have the names of the calls that they replace. */

#if GN_LINUX

#include <linux/magic.h>
#include <linux/openat2.h>
#include <sys/sendfile.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>

static inline long gn_os_openat2(int dir, const char *path, const struct open_how *how)
{
    return syscall(SYS_openat2, dir, path, how, sizeof *how);
}

#ifndef __GLIBC__ /* musl has no wrapper for renameat2, and its getdents is the 64-bit call. */
#ifndef RENAME_NOREPLACE
#define RENAME_NOREPLACE 1U
#define RENAME_EXCHANGE 2U
#endif
#define renameat2(...) ((int)syscall(SYS_renameat2, __VA_ARGS__))
#define dirent64 dirent
#define getdents64(fd, entries, len) getdents(fd, (struct dirent *)(void *)(entries), len)
#endif

#else

#ifdef __APPLE__
#define st_mtim st_mtimespec
#define st_ctim st_ctimespec
#endif

#undef O_PATH
#define O_PATH O_RDONLY /* A directory must then be readable, not only searchable. */

/* ---- Calls that always fail, because their callers have an alternative ---- */

struct open_how {
    uint64_t flags, resolve;
};
#define RESOLVE_BENEATH 0
#define RESOLVE_NO_MAGICLINKS 0
#define RESOLVE_NO_SYMLINKS 0
#define RESOLVE_NO_XDEV 0
#define gn_os_openat2(dir, path, how) ((void)(how), gn_os_compat_fail(ENOSYS))
#define copy_file_range(from, from_at, to, to_at, len, flags) \
    ((void)(from), (void)(from_at), (void)(to), (void)(to_at), (void)(len), gn_os_compat_fail(ENOSYS))
#define fallocate(fd, mode, offset, len) ((void)(fd), (void)(offset), (void)(len), gn_os_compat_fail(EOPNOTSUPP))
#define dirent64 dirent
#define getdents64(fd, entries, len) gn_os_compat_fail(ENOSYS)
#define memfd_create(name, flags) gn_os_compat_fail(ENOSYS)
#ifndef POSIX_FADV_DONTNEED
#define posix_fadvise(fd, offset, len, advice) ((void)(fd), ENOSYS)
#endif

/* ---- Calls with a replacement ---- */

/* Returns `fd`, the result of openat. FreeBSD reports EMLINK instead of ELOOP if O_NOFOLLOW meets a symbolic link. */
static inline int gn_os_compat_opened(int fd)
{
    return fd < 0 && errno == EMLINK ? gn_os_compat_fail(ELOOP) : fd;
}
#define openat(...) gn_os_compat_opened(openat(__VA_ARGS__))

/* Also flushes the drive's cache on macOS, where fsync does not. */
int gn_os_compat_fsync(int fd);
/* Supports only RENAME_NOREPLACE for a directory. Otherwise it fails with ENOSYS, and callers use a hard link. */
int gn_os_compat_renameat2(int from_dir, const char *from, int to_dir, const char *to, unsigned flags);
int gn_os_compat_dup_cloexec(int from, int to);
ssize_t gn_os_compat_sendfile(int to, int from, off_t *offset, size_t len);
#ifndef RENAME_NOREPLACE
#define RENAME_NOREPLACE 1U
#define RENAME_EXCHANGE 2U
#endif
#define fsync(fd) gn_os_compat_fsync(fd)
#define fdatasync(fd) gn_os_compat_fsync(fd)
#define renameat2(from_dir, from, to_dir, to, flags) gn_os_compat_renameat2(from_dir, from, to_dir, to, flags)
#define dup3(from, to, flags) gn_os_compat_dup_cloexec(from, to)
#define sendfile(to, from, offset, len) gn_os_compat_sendfile(to, from, offset, len)

/* ---- File system types ---- */

#if defined(__APPLE__) || defined(__FreeBSD__)
#include <sys/mount.h>
#endif

#define EXFAT_SUPER_MAGIC 0x2011bab0U
#define FUSE_SUPER_MAGIC 0x65735546U
#define MSDOS_SUPER_MAGIC 0x4d44U
#define NFS_SUPER_MAGIC 0x6969U
#define SMB_SUPER_MAGIC 0x517bU
#define TMPFS_MAGIC 0x01021994U

struct gn_os_compat_statfs {
    uint32_t f_type; /* The number that Linux uses for this type of file system, or 0 if the type is unknown. */
    uint64_t f_bsize, f_blocks, f_bavail;
};
int gn_os_compat_statfs(const char *path, struct gn_os_compat_statfs *out);
int gn_os_compat_fstatfs(int fd, struct gn_os_compat_statfs *out);
#define statfs gn_os_compat_statfs /* This renames both the struct and the function. */
#define fstatfs gn_os_compat_fstatfs

#endif

/* NOLINTEND(readability-identifier-naming) */

#endif
