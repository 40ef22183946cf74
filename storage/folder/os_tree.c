/* storage/folder/os_tree.c - file system operations that cannot leave the root of a synced folder. */
#include "storage/folder/os_tree.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os_beneath.h"
#include "base/os_rename.h"
#include "base/os_sync.h"

#define SYNC_PATHS_MAX 64U /* Above this number of paths, syncing the whole file system is faster. */

/* A symbolic link is an entry of its own, and a mounted volume does not belong to the folder. */
static const struct gn_os_beneath_policy tree_policy = {.follows_inner_links = false, .enters_mounts = false};

enum gn_err gn_os_tree_error(int errno_value)
{
    if (errno_value == ENOENT || errno_value == ENOTDIR)
        return GN_E_NOT_FOUND;
    if (errno_value == EEXIST || errno_value == ENOTEMPTY)
        return GN_E_EXISTS;
    if (errno_value == EXDEV)
        return GN_E_REFUSED;
    /* Callers take GN_E_NOT_FOUND as evidence of a deletion, so no other failure may be mapped to it. */
    const enum gn_err err = gn_err_from_errno(errno_value);
    return err == GN_E_NOT_FOUND || err == GN_OK ? GN_E_IO : err;
}

enum gn_err gn_os_tree_attach(struct gn_os_tree *t)
{
    gn_os_tree_detach(t);
    t->fd = open(t->root, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (t->fd >= 0 && fstat(t->fd, &t->attached) == 0)
        return GN_OK;
    const enum gn_err err = gn_os_tree_error(errno);
    gn_os_tree_detach(t);
    t->attached = (struct stat){0};
    return err;
}

void gn_os_tree_detach(struct gn_os_tree *t)
{
    if (t->fd >= 0)
        (void)close(t->fd);
    t->fd = -1;
}

bool gn_os_tree_was_replaced(const struct gn_os_tree *t)
{
    struct stat now;
    if (stat(t->root, &now) != 0 || !S_ISDIR(now.st_mode))
        now = (struct stat){0};
    return now.st_dev != t->attached.st_dev || now.st_ino != t->attached.st_ino;
}

enum gn_err gn_os_tree_parent(struct gn_os_tree *t, int *fd, const char **name, const char *path)
{
    *fd = -1;
    if (t->fd < 0)
        return GN_E_UNREACHABLE;
    *fd = gn_os_beneath_open_parent(t->fd, name, path, tree_policy);
    if (*fd >= 0)
        return GN_OK;
    /* A symbolic link is not a directory, so nothing exists below it. */
    return errno == ELOOP ? GN_E_NOT_FOUND : gn_os_tree_error(errno);
}

enum gn_err gn_os_tree_open(struct gn_os_tree *t, int *fd, const char *path, int flags)
{
    const char *name = NULL;
    int parent = -1;
    *fd = -1;
    enum gn_err err = gn_os_tree_parent(t, &parent, &name, path);
    if (err)
        return err;
    *fd = gn_os_beneath_open_name(parent, name, flags);
    if (*fd < 0 && errno == ELOOP)
        err = flags & O_DIRECTORY ? GN_E_NOT_FOUND : GN_E_INVALID;
    else if (*fd < 0)
        err = gn_os_tree_error(errno);
    (void)close(parent);
    return err;
}

enum gn_err gn_os_tree_stat(struct gn_os_tree *t, struct stat *out, bool *is_mount, const char *path)
{
    const char *name = NULL;
    int parent = -1;
    enum gn_err err = gn_os_tree_parent(t, &parent, &name, path);
    if (err)
        return err;
    if (gn_os_beneath_stat_name(parent, out, is_mount, name, t->attached.st_dev) != 0)
        err = gn_os_tree_error(errno);
    *is_mount &= *path != '\0';
    (void)close(parent);
    return err;
}

struct timespec gn_os_tree_birth(struct gn_os_tree *t, const char *path)
{
    struct timespec birth = {0};
    const char *name = NULL;
    int parent = -1;
    if (gn_os_tree_parent(t, &parent, &name, path))
        return birth;
#ifdef STATX_BTIME
    struct statx x;
    if (statx(parent, name, AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT, STATX_BTIME, &x) == 0 && (x.stx_mask & STATX_BTIME))
        birth = (struct timespec){.tv_sec = (time_t)x.stx_btime.tv_sec, .tv_nsec = (long)x.stx_btime.tv_nsec};
#endif
    (void)close(parent);
    return birth;
}

/* The two paths of a rename, each as its open parent directory and its last component. */
struct move {
    int from_dir, to_dir;
    const char *from, *to;
};

/* After a success, the caller calls close_parents. */
static enum gn_err open_parents(struct gn_os_tree *t, struct move *m, const char *from, const char *to)
{
    enum gn_err err = gn_os_tree_parent(t, &m->from_dir, &m->from, from);
    if (err)
        return err;
    err = gn_os_tree_parent(t, &m->to_dir, &m->to, to);
    if (err)
        (void)close(m->from_dir);
    return err;
}

static void close_parents(const struct move *m)
{
    (void)close(m->from_dir);
    (void)close(m->to_dir);
}

static bool is_in_own_dir(const struct gn_os_tree *t, const char *path)
{
    const size_t len = t->own_dir ? strlen(t->own_dir) : 0;
    return len > 0 && strncmp(path, t->own_dir, len) == 0 && path[len] == '/';
}

enum gn_err gn_os_tree_rename(struct gn_os_tree *t, const char *from, const char *to)
{
    struct move m;
    const enum gn_err err = open_parents(t, &m, from, to);
    if (err)
        return err;
    /* A file outside `own_dir` is a user's file, which must not be moved with a hard link. The target is never claimed,
     * because a scan after a crash would take the empty placeholder for the user's version of the file. */
    const unsigned fallbacks = is_in_own_dir(t, from) ? GN_OS_RENAME_MAY_LINK : GN_OS_RENAME_CHECK_ONLY;
    const int error = gn_os_rename_no_replace(m.from_dir, m.from, m.to_dir, m.to, fallbacks);
    close_parents(&m);
    return error ? gn_os_tree_error(error) : GN_OK;
}

enum gn_err gn_os_tree_exchange(struct gn_os_tree *t, const char *a, const char *b)
{
    struct move m;
    const enum gn_err err = open_parents(t, &m, a, b);
    if (err)
        return err;
    const int error = gn_os_rename_exchange(m.from_dir, m.from, m.to_dir, m.to);
    close_parents(&m);
    if (error == EOPNOTSUPP)
        return GN_E_UNSUPPORTED;
    return error ? gn_os_tree_error(error) : GN_OK;
}

enum gn_err gn_os_tree_replace(struct gn_os_tree *t, const char *from, const char *to)
{
    struct move m;
    if (!is_in_own_dir(t, to))
        return GN_E_INVALID;
    enum gn_err err = open_parents(t, &m, from, to);
    if (err)
        return err;
    if (renameat(m.from_dir, m.from, m.to_dir, m.to) != 0)
        err = gn_os_tree_error(errno);
    close_parents(&m);
    return err;
}

static enum gn_err sync_nearest(struct gn_os_tree *t, const char *path)
{
    char nearest[PATH_MAX];
    int fd = -1;
    (void)snprintf(nearest, sizeof nearest, "%s", path);
    enum gn_err err = gn_os_tree_open(t, &fd, nearest, O_RDONLY);
    while (*nearest && (err == GN_E_NOT_FOUND || err == GN_E_PERMISSION || err == GN_E_INVALID)) {
        char *slash = strrchr(nearest, '/');
        *(slash ? slash : nearest) = '\0';
        err = gn_os_tree_open(t, &fd, nearest, O_RDONLY);
    }
    if (err)
        return err;
    if (fsync(fd) != 0 && errno != EINVAL) /* Some file systems cannot sync directories. */
        err = gn_os_tree_error(errno);
    (void)close(fd);
    return err;
}

enum gn_err gn_os_tree_sync(struct gn_os_tree *t, const char *const *paths, size_t len)
{
    if (len > SYNC_PATHS_MAX && gn_os_sync_trusts_syncfs(t->fd))
        return gn_os_sync_finish(t->fd) == 0 ? GN_OK : gn_os_tree_error(errno);
    enum gn_err err = GN_OK;
    for (size_t i = 0; i < len && !err; i++)
        err = sync_nearest(t, paths[i]);
    return err;
}
