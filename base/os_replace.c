/* base/os_replace.c - creates a temporary file, and syncs and renames it in the order that a power cut requires. */
#include "base/os_replace.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"

#define TEMPORARY_NAMES_MAX 1000U /* Concurrent writers and killed processes each occupy one name. */

enum gn_err gn_os_replace_begin(struct gn_os_replacement *r, int dir, const char *path, mode_t mode)
{
    r->dir = dir;
    r->fd = -1;
    for (unsigned i = 0; i < TEMPORARY_NAMES_MAX; i++) {
        if (snprintf(r->temporary, sizeof r->temporary, "%s.part%u", path, i) >= PATH_MAX) {
            errno = ENAMETOOLONG;
            break;
        }
        /* O_EXCL also refuses a symbolic link that another user has put under this predictable name. */
        r->fd = openat(dir, r->temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
        if (r->fd >= 0)
            return GN_OK;
        if (errno != EEXIST)
            break;
    }
    return gn_err_from_errno(errno);
}

static enum gn_err sync_parent(int dir, const char *path)
{
    char parent[PATH_MAX + 1];
    const char *slash = strrchr(path, '/');
    (void)snprintf(parent, sizeof parent, "%.*s.", slash ? (int)(slash - path) + 1 : 0, path);
    const int fd = openat(dir, parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return gn_err_from_errno(errno);
    /* EINVAL means that the file system cannot sync directories, which is not treated as an error. */
    const enum gn_err err = fsync(fd) == 0 || errno == EINVAL ? GN_OK : gn_err_from_errno(errno);
    (void)close(fd);
    return err;
}

enum gn_err gn_os_replace_commit(struct gn_os_replacement *r, const char *path, enum gn_os_replace_sync sync)
{
    enum gn_err err = GN_OK;
    GN_CHECK(r->fd >= 0);
    /* The contents must reach the disk before the new name does. */
    if (sync != GN_OS_REPLACE_UNSYNCED && fsync(r->fd) != 0)
        err = gn_err_from_errno(errno);
    /* A network file system may report a failed write only when the file is closed. */
    if (close(r->fd) != 0 && !err)
        err = gn_err_from_errno(errno);
    r->fd = -1;
    if (!err && renameat(r->dir, r->temporary, r->dir, path) != 0)
        err = gn_err_from_errno(errno);
    if (err) {
        (void)unlinkat(r->dir, r->temporary, 0);
        return err;
    }
    return sync == GN_OS_REPLACE_DURABLE ? sync_parent(r->dir, path) : GN_OK;
}

void gn_os_replace_discard(struct gn_os_replacement *r)
{
    GN_CHECK(r->fd >= 0);
    (void)close(r->fd);
    r->fd = -1;
    (void)unlinkat(r->dir, r->temporary, 0);
}
