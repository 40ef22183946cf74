/* node/folders/watch.c - watches the directories of one folder with inotify. */
#include "node/folders/watch.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/check.h"
#include "base/map.h"
#include "base/os_compat_file.h"
#include "node/folders/os_compat_inotify.h"

#define WATCHES_MAX 1048576U /* Maximum number of directories. The kernel's limit is usually lower. */
#define READ_BYTES 65536U
#define READS_MAX 16U /* Maximum number of reads in one call of gn_folders_watch_read. */
#define EVENTS \
    (IN_CREATE | IN_DELETE | IN_MOVED_FROM | IN_MOVED_TO | IN_MODIFY | IN_CLOSE_WRITE | IN_ATTRIB | IN_DELETE_SELF | \
     IN_MOVE_SELF | IN_ONLYDIR | IN_EXCL_UNLINK)

struct gn_folders_watch {
    const struct gn_alloc *alloc;
    int fd;
    struct gn_map paths; /* Maps a watch descriptor to the allocated path of its directory. */
};

struct gn_folders_watch *gn_folders_watch_new(const struct gn_alloc *alloc)
{
    struct gn_folders_watch *w = gn_alloc_zeroed(alloc, 1, sizeof *w);
    if (!w)
        return NULL;
    w->alloc = alloc;
    w->fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
    gn_map_init(&w->paths, alloc, sizeof(int), sizeof(char *), WATCHES_MAX);
    return w;
}

void gn_folders_watch_free(struct gn_folders_watch *w)
{
    void *value = NULL;
    if (!w)
        return;
    for (uint32_t cursor = 0; gn_map_next(&w->paths, &cursor, NULL, &value);)
        gn_alloc_free(w->alloc, *(char **)value);
    gn_map_fini(&w->paths);
    if (w->fd >= 0)
        (void)close(w->fd);
    gn_alloc_free(w->alloc, w);
}

/* Returns true for a file system that other machines can change without causing events here. */
static bool is_remote(int fd)
{
    /* NFS, SMB, CIFS, SMB2, FUSE, 9P, Ceph and AFS. */
    static const uint32_t types[] = {0x6969,     0x517b,     0xff534d42, 0xfe534d42,
                                     0x65735546, 0x01021997, 0x00c36400, 0x5346414f};
    struct statfs fs;
    if (fstatfs(fd, &fs) != 0)
        return false;
    for (size_t i = 0; i < GN_ARRAY_LEN(types); i++)
        if ((uint32_t)fs.f_type == types[i])
            return true;
    return false;
}

static bool remember_path(struct gn_folders_watch *w, int wd, const char *path)
{
    char **known = gn_map_get(&w->paths, &wd);
    if (known && strcmp(*known, path) == 0)
        return true;
    char *copy = gn_alloc_zeroed(w->alloc, 1, strlen(path) + 1U);
    if (!copy)
        return false;
    memcpy(copy, path, strlen(path) + 1U);
    if (known) {
        gn_alloc_free(w->alloc, *known);
        *known = copy;
    } else if (gn_map_set(&w->paths, &wd, &copy)) {
        gn_alloc_free(w->alloc, copy);
        return false;
    }
    return true;
}

enum gn_err gn_folders_watch_add(struct gn_folders_watch *w, int fd, const char *root, const char *path)
{
    char name[2U * PATH_MAX];
    if (w->fd < 0)
        return GN_E_UNSUPPORTED;
    (void)snprintf(name, sizeof name, "/proc/self/fd/%d", fd);
    int wd = inotify_add_watch(w->fd, name, EVENTS);
    if (wd < 0 && errno == ENOENT) { /* /proc is not mounted. */
        (void)snprintf(name, sizeof name, "%s/%s", root, path);
        wd = inotify_add_watch(w->fd, name, EVENTS | IN_DONT_FOLLOW);
    }
    if (wd < 0)
        return gn_err_from_errno(errno);
    if (!remember_path(w, wd, path))
        return GN_E_NO_MEMORY;
    return !*path && is_remote(fd) ? GN_E_UNSUPPORTED : GN_OK;
}

int gn_folders_watch_fd(const struct gn_folders_watch *w)
{
    return w->fd;
}

bool gn_folders_watch_has_events(const struct gn_folders_watch *w)
{
    int bytes = 0;
    return w->fd >= 0 && ioctl(w->fd, FIONREAD, &bytes) == 0 && bytes > 0;
}

static void forget_watch(struct gn_folders_watch *w, int wd)
{
    char **known = gn_map_get(&w->paths, &wd);
    if (known)
        gn_alloc_free(w->alloc, *known);
    (void)gn_map_remove(&w->paths, &wd);
}

/* Stops watching a directory that was moved away, and the directories below it. If the directory is still inside the
 * folder, it is watched again when it is listed under its new path. */
static void unwatch_tree(struct gn_folders_watch *w, const char *path)
{
    const size_t len = strlen(path);
    const void *key = NULL;
    void *value = NULL;
    for (uint32_t cursor = 0; gn_map_next(&w->paths, &cursor, &key, &value);) {
        const char *watched = *(char **)value;
        int wd = 0;
        if (strncmp(watched, path, len) != 0 || (watched[len] != '/' && watched[len] != '\0'))
            continue;
        memcpy(&wd, key, sizeof wd);
        (void)inotify_rm_watch(w->fd, wd);
        forget_watch(w, wd);
    }
}

static void report_event(struct gn_folders_watch *w, const struct inotify_event *e, const char *name,
                         gn_folders_event_fn report, void *data)
{
    char path[PATH_MAX + NAME_MAX + 2];
    char *const *directory = gn_map_get(&w->paths, &e->wd);
    if (e->mask & IN_Q_OVERFLOW)
        report(data, NULL, false);
    if (!directory)
        return;
    if (e->len == 0) { /* The parent's watch reports the changes of any directory other than the root. */
        if (!**directory || (e->mask & IN_UNMOUNT))
            report(data, NULL, false);
        if (e->mask & IN_IGNORED)
            forget_watch(w, e->wd);
        return;
    }
    (void)snprintf(path, sizeof path, "%s%s%s", *directory, **directory ? "/" : "", name);
    if ((e->mask & IN_ISDIR) && (e->mask & IN_MOVED_FROM))
        unwatch_tree(w, path);
    report(data, path, (e->mask & (IN_MODIFY | IN_CLOSE_WRITE)) != 0);
}

void gn_folders_watch_read(struct gn_folders_watch *w, gn_folders_event_fn report, void *data)
{
    char bytes[READ_BYTES];
    struct inotify_event e;
    for (unsigned i = 0; i < READS_MAX && w->fd >= 0; i++) {
        const ssize_t len = read(w->fd, bytes, sizeof bytes);
        if (len <= 0)
            return;
        for (size_t at = 0; at + sizeof e <= (size_t)len; at += sizeof e + e.len) {
            memcpy(&e, bytes + at, sizeof e);
            report_event(w, &e, bytes + at + sizeof e, report, data);
        }
    }
}
