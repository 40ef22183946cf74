/* base/os_compat_file.c - POSIX fallbacks for syncing, renaming and sending files, and for file system types. */
#include "base/os_compat_file.h"

#if !GN_LINUX

#include <stdbool.h>
#include <sys/statvfs.h>

#include "base/check.h"

/* This file calls the system's own versions of these functions. */
#undef fsync
#undef statfs
#undef fstatfs

#define SEND_BYTES 32768U

/* ---- Syncing ---- */

static int flush_once(int fd)
{
#ifdef F_FULLFSYNC
    if (fcntl(fd, F_FULLFSYNC) == 0)
        return 0;
    if (errno != ENOTSUP && errno != ENOTTY && errno != EINVAL)
        return -1;
#endif
    return fsync(fd);
}

int gn_os_compat_fsync(int fd)
{
    int result = flush_once(fd);
    while (result != 0 && errno == EINTR)
        result = flush_once(fd);
    return result;
}

/* ---- Renaming, duplicating and sending ---- */

int gn_os_compat_renameat2(int from_dir, const char *from, int to_dir, const char *to, unsigned flags)
{
    struct stat st;
    if (fstatat(from_dir, from, &st, AT_SYMLINK_NOFOLLOW) != 0)
        return -1;
    if (flags != RENAME_NOREPLACE || !S_ISDIR(st.st_mode))
        return gn_os_compat_fail(ENOSYS);
    /* Claim the name with an empty directory. The rename fails if another process puts anything into it. */
    if (mkdirat(to_dir, to, 0700) != 0)
        return -1;
    if (renameat(from_dir, from, to_dir, to) == 0)
        return 0;
    const int error = errno;
    (void)unlinkat(to_dir, to, AT_REMOVEDIR);
    return gn_os_compat_fail(error);
}

int gn_os_compat_dup_cloexec(int from, int to)
{
    if (dup2(from, to) < 0)
        return -1;
    (void)fcntl(to, F_SETFD, FD_CLOEXEC);
    return to;
}

ssize_t gn_os_compat_sendfile(int to, int from, off_t *offset, size_t len)
{
    char bytes[SEND_BYTES];
    const ssize_t got = pread(from, bytes, len < sizeof bytes ? len : sizeof bytes, *offset);
    const ssize_t sent = got > 0 ? send(to, bytes, (size_t)got, MSG_NOSIGNAL) : got;
    if (sent > 0)
        *offset += sent;
    return sent;
}

/* ---- File system types ---- */

/* Returns the type of the file system that contains `path`, or `fd` if `path` is NULL. */
static uint32_t file_system_type(int fd, const char *path)
{
#if defined(__APPLE__) || defined(__FreeBSD__)
    static const struct {
        const char *name;
        uint32_t type;
    } known[] = {{"exfat", EXFAT_SUPER_MAGIC}, {"fuse", FUSE_SUPER_MAGIC}, {"msdos", MSDOS_SUPER_MAGIC},
                 {"nfs", NFS_SUPER_MAGIC},     {"smb", SMB_SUPER_MAGIC},   {"tmpfs", TMPFS_MAGIC}};
    struct statfs fs;
    if ((path ? statfs(path, &fs) : fstatfs(fd, &fs)) != 0)
        return 0;
    for (size_t i = 0; i < GN_ARRAY_LEN(known); i++)
        if (strstr(fs.f_fstypename, known[i].name))
            return known[i].type;
#else
    (void)fd;
    (void)path;
#endif
    return 0;
}

static int describe_file_system(struct gn_os_compat_statfs *out, int fd, const char *path)
{
    struct statvfs fs;
    if ((path ? statvfs(path, &fs) : fstatvfs(fd, &fs)) != 0)
        return -1;
    *out = (struct gn_os_compat_statfs){
        .f_type = file_system_type(fd, path), .f_bsize = fs.f_frsize, .f_blocks = fs.f_blocks, .f_bavail = fs.f_bavail};
    return 0;
}

int gn_os_compat_statfs(const char *path, struct gn_os_compat_statfs *out)
{
    return describe_file_system(out, -1, path);
}

int gn_os_compat_fstatfs(int fd, struct gn_os_compat_statfs *out)
{
    return describe_file_system(out, fd, NULL);
}

#endif
