/* base/os_owned.c - replaces a file atomically, with the permissions of the old file. */
#include "base/os_owned.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/os_io.h"
#include "base/os_replace.h"

#define ACL_ATTRIBUTE "system.posix_acl_access"

bool gn_os_owned_set_acl(int fd, const void *acl, size_t len)
{
    if (len > 0)
        return fsetxattr(fd, ACL_ATTRIBUTE, acl, len, 0) == 0;
    return fgetxattr(fd, ACL_ATTRIBUTE, NULL, 0) <= 0 || fremovexattr(fd, ACL_ATTRIBUTE) == 0;
}

/* With an ACL, the group bits of the mode are only a mask, so the mode must not be kept without the ACL. */
static bool copy_acl(int fd, int dir, const char *name)
{
    char acl[4096];
    const int old = openat(dir, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    const ssize_t len = old >= 0 ? fgetxattr(old, ACL_ATTRIBUTE, acl, sizeof acl) : 0;
    if (old >= 0)
        (void)close(old);
    return gn_os_owned_set_acl(fd, acl, len > 0 ? (size_t)len : 0);
}

void gn_os_owned_give(int fd, int dir, const char *name, const struct stat *like)
{
    if (fchown(fd, like->st_uid, like->st_gid) == 0 && faccessat(dir, name, R_OK | W_OK, 0) != 0 && errno == EACCES)
        (void)!fchown(fd, 0, (gid_t)-1);
}

/* Returns false and sets errno on failure. fchown is called only if necessary, because a sandbox may forbid it. */
static bool inherit_permissions(int fd, int dir, const char *temporary, const char *name, enum gn_owned_kind kind)
{
    struct stat created, like;
    const bool exists = fstatat(dir, name, &like, AT_SYMLINK_NOFOLLOW) == 0 && S_ISREG(like.st_mode);
    if (fstat(fd, &created) != 0 || (!exists && fstat(dir, &like) != 0))
        return false;
    mode_t mode = exists ? like.st_mode & (kind == GN_OWNED_SECRET ? 0770U : 0777U) : 0600U;
    /* Other programs read settings, so a lost owner or group could lock them out. */
    const bool needs_owners = kind == GN_OWNED_SETTINGS && (mode & S_IROTH) == 0;
    if (exists && created.st_gid != like.st_gid && fchown(fd, (uid_t)-1, like.st_gid) != 0) {
        if (needs_owners && (mode & S_IRGRP) != 0)
            return false;
        mode &= 0707U | mode << 3U; /* The new group gets no more permissions than other users. */
    }
    if ((exists && !copy_acl(fd, dir, name)) || fchmod(fd, mode) != 0)
        return false;
    if (geteuid() != 0 || created.st_uid == like.st_uid)
        return true;
    if (exists)
        return fchown(fd, like.st_uid, like.st_gid) == 0 || !needs_owners;
    gn_os_owned_give(fd, dir, temporary, &like);
    return true;
}

enum gn_err gn_os_owned_write_at(int dir, const char *name, const void *data, size_t len, enum gn_owned_kind kind)
{
    struct gn_os_replacement r;
    enum gn_err err = gn_os_replace_begin(&r, dir, name, 0600);
    if (err)
        return err;
    err = gn_os_io_write(r.fd, data, len);
    if (!err && !inherit_permissions(r.fd, dir, r.temporary, name, kind))
        err = gn_err_from_errno(errno);
    if (err) {
        gn_os_replace_discard(&r);
        return err;
    }
    return gn_os_replace_commit(&r, name, GN_OS_REPLACE_DURABLE);
}

enum gn_err gn_os_owned_write(const char *path, const void *data, size_t len, enum gn_owned_kind kind)
{
    char copy[PATH_MAX];
    const char *slash = strrchr(path, '/');
    if (snprintf(copy, sizeof copy, "%s", path) >= PATH_MAX)
        return GN_E_LIMIT;
    const int dir = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (dir < 0)
        return gn_err_from_errno(errno);
    const enum gn_err err = gn_os_owned_write_at(dir, slash ? slash + 1 : path, data, len, kind);
    (void)close(dir);
    return err;
}
