/* base/os_rename.c - calls renameat2, and has the substitutes for file systems that do not support its flags. */
#include "base/os_rename.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/check.h"

#ifndef RENAME_NOREPLACE /* Older versions of musl have neither these flags nor the function. */
#define RENAME_NOREPLACE 1U
#define RENAME_EXCHANGE 2U

static int renameat2(int from_dir, const char *from, int to_dir, const char *to, unsigned flags)
{
    return (int)syscall(SYS_renameat2, from_dir, from, to_dir, to, flags);
}
#endif

static bool lacks_rename_flags(int error)
{
    return error == EINVAL || error == ENOSYS || error == EOPNOTSUPP;
}

/* Completes a rename whose target is already a hard link to its source. */
static int remove_old_name(int from_dir, const char *from, int to_dir, const char *to)
{
    /* If the old name has vanished, the new name is the only one left, and must stay. */
    if (unlinkat(from_dir, from, 0) == 0 || errno == ENOENT)
        return 0;
    const int error = errno;
    (void)unlinkat(to_dir, to, 0);
    return error;
}

/* Returns false and sets errno on failure, which is EEXIST if the name is taken. */
static bool create_placeholder(int dir, const char *name, bool is_directory)
{
    if (is_directory)
        return mkdirat(dir, name, 0700) == 0;
    const int fd = openat(dir, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0)
        return false;
    (void)close(fd);
    return true;
}

static int claim_and_rename(int from_dir, const char *from, int to_dir, const char *to)
{
    struct stat source;
    if (fstatat(from_dir, from, &source, AT_SYMLINK_NOFOLLOW) != 0)
        return errno;
    /* Only a directory can replace a directory, and only a file can replace a file. */
    const bool is_directory = S_ISDIR(source.st_mode);
    if (!create_placeholder(to_dir, to, is_directory))
        return errno;
    if (renameat(from_dir, from, to_dir, to) == 0)
        return 0;
    const int error = errno;
    (void)unlinkat(to_dir, to, is_directory ? AT_REMOVEDIR : 0);
    return error;
}

static int check_and_rename(int from_dir, const char *from, int to_dir, const char *to)
{
    struct stat target;
    if (fstatat(to_dir, to, &target, AT_SYMLINK_NOFOLLOW) == 0)
        return EEXIST;
    if (errno != ENOENT) /* No other error proves that the name is free. */
        return errno;
    return renameat(from_dir, from, to_dir, to) == 0 ? 0 : errno;
}

int gn_os_rename_no_replace(int from_dir, const char *from, int to_dir, const char *to, unsigned fallbacks)
{
    GN_CHECK((fallbacks & ~(unsigned)(GN_OS_RENAME_MAY_LINK | GN_OS_RENAME_MAY_CLAIM)) == 0);
    if (renameat2(from_dir, from, to_dir, to, RENAME_NOREPLACE) == 0)
        return 0;
    if (!lacks_rename_flags(errno))
        return errno;
    if (fallbacks & GN_OS_RENAME_MAY_LINK) {
        if (linkat(from_dir, from, to_dir, to, 0) == 0)
            return remove_old_name(from_dir, from, to_dir, to);
        if (errno == EEXIST)
            return EEXIST;
        /* Directories, FAT and many FUSE file systems have no hard links, and report that with various errors. */
    }
    if (fallbacks & GN_OS_RENAME_MAY_CLAIM)
        return claim_and_rename(from_dir, from, to_dir, to);
    return check_and_rename(from_dir, from, to_dir, to);
}

int gn_os_rename_exchange(int a_dir, const char *a, int b_dir, const char *b)
{
    if (renameat2(a_dir, a, b_dir, b, RENAME_EXCHANGE) == 0)
        return 0;
    return lacks_rename_flags(errno) ? EOPNOTSUPP : errno;
}
