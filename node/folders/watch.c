/* node/folders/watch.c - watches the directories of one folder with inotify. */
#include "node/folders/watch.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/ioctl.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/check.h"
#include "base/list.h"
#include "base/map.h"
#include "overlay/folder/path.h"

#define WATCHES_MAX 1048576U /* Maximum number of directories. The kernel's limit is usually lower. */
#define READ_BYTES 65536U
#define READS_MAX 16U /* Maximum number of reads in one call of gn_folders_watch_read. */
#define EVENTS \
    (IN_CREATE | IN_DELETE | IN_MOVED_FROM | IN_MOVED_TO | IN_MODIFY | IN_CLOSE_WRITE | IN_ATTRIB | IN_DELETE_SELF | \
     IN_MOVE_SELF | IN_ONLYDIR | IN_EXCL_UNLINK)

/* A watched directory. The directories form a tree, so a move costs only as much as the moved directories. */
struct directory {
    struct directory *parent; /* NULL unless the directory that contains this one is watched. */
    struct gn_list_node sibling;
    struct gn_list children;
    int wd;
    char path[];
};

struct gn_folders_watch {
    const struct gn_alloc *alloc;
    int fd;
    struct gn_map by_wd, by_path; /* Map a watch descriptor, or the id of a path, to a pointer to its directory. */
};

struct gn_folders_watch *gn_folders_watch_new(const struct gn_alloc *alloc)
{
    struct gn_folders_watch *w = gn_alloc_zeroed(alloc, 1, sizeof *w);
    if (!w)
        return NULL;
    w->alloc = alloc;
    w->fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
    gn_map_init(&w->by_wd, alloc, sizeof(int), sizeof(void *), WATCHES_MAX);
    gn_map_init(&w->by_path, alloc, sizeof(struct gn_folder_path_id), sizeof(void *), WATCHES_MAX);
    return w;
}

void gn_folders_watch_free(struct gn_folders_watch *w)
{
    void *value = NULL;
    if (!w)
        return;
    for (uint32_t cursor = 0; gn_map_next(&w->by_wd, &cursor, NULL, &value);)
        gn_alloc_free(w->alloc, *(void **)value);
    gn_map_fini(&w->by_wd);
    gn_map_fini(&w->by_path);
    if (w->fd >= 0)
        (void)close(w->fd);
    gn_alloc_free(w->alloc, w);
}

bool gn_folders_watch_is_remote(int fd)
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

static struct directory *find_by_wd(const struct gn_folders_watch *w, int wd)
{
    void *const *found = gn_map_get(&w->by_wd, &wd);
    return found ? *found : NULL;
}

static struct directory *find_by_path(const struct gn_folders_watch *w, struct gn_slice path)
{
    const struct gn_folder_path_id id = gn_folder_path_id(path);
    void *const *found = gn_map_get(&w->by_path, &id);
    return found ? *found : NULL;
}

/* Stops watching `top`, which may be NULL, and the directories below it. A directory that is still inside the folder is
 * watched again when it is listed under its new path. The kernel keeps the watch `spared`, which may be -1. */
static void unwatch_tree(struct gn_folders_watch *w, struct directory *top, int spared)
{
    for (struct directory *dir = top; dir;) {
        struct gn_list_node *child = gn_list_first(&dir->children);
        if (child) {
            dir = GN_CONTAINER_OF(child, struct directory, sibling);
            continue;
        }
        const struct gn_folder_path_id id = gn_folder_path_id(gn_slice_str(dir->path));
        struct directory *next = dir == top ? NULL : dir->parent;
        if (dir->wd != spared)
            (void)inotify_rm_watch(w->fd, dir->wd);
        if (dir->parent)
            gn_list_remove(&dir->sibling);
        (void)gn_map_remove(&w->by_wd, &dir->wd);
        (void)gn_map_remove(&w->by_path, &id);
        gn_alloc_free(w->alloc, dir);
        dir = next;
    }
}

/* Replaces the directories that had the watch or the path before. Returns NULL if there is no memory. */
static struct directory *add_directory(struct gn_folders_watch *w, int wd, const char *path)
{
    const struct gn_folder_path_id id = gn_folder_path_id(gn_slice_str(path));
    unwatch_tree(w, find_by_wd(w, wd), wd);
    unwatch_tree(w, find_by_path(w, gn_slice_str(path)), wd);
    void *memory = gn_alloc_zeroed(w->alloc, 1, sizeof(struct directory) + strlen(path) + 1U);
    struct directory *dir = memory;
    if (!dir)
        return NULL;
    dir->wd = wd;
    gn_list_init(&dir->children);
    memcpy(dir->path, path, strlen(path) + 1U);
    if (gn_map_set(&w->by_wd, &wd, (const void *)&memory) == GN_OK &&
        gn_map_set(&w->by_path, &id, (const void *)&memory) == GN_OK)
        return dir;
    unwatch_tree(w, dir, -1);
    return NULL;
}

static bool remember_path(struct gn_folders_watch *w, int wd, const char *path)
{
    struct directory *dir = find_by_wd(w, wd);
    if (!dir || strcmp(dir->path, path) != 0)
        dir = add_directory(w, wd, path);
    if (dir && !dir->parent && *path) {
        dir->parent = find_by_path(w, gn_folder_path_parent(path));
        if (dir->parent)
            gn_list_push_back(&dir->parent->children, &dir->sibling);
    }
    return dir != NULL;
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
    return !*path && gn_folders_watch_is_remote(fd) ? GN_E_UNSUPPORTED : GN_OK;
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

static void report_event(struct gn_folders_watch *w, const struct inotify_event *e, const char *name,
                         gn_folders_event_fn report, void *data)
{
    char path[PATH_MAX + NAME_MAX + 2];
    struct directory *directory = find_by_wd(w, e->wd);
    if (e->mask & IN_Q_OVERFLOW)
        report(data, NULL, false);
    if (!directory)
        return;
    if (e->len == 0) { /* The parent's watch reports the changes of any directory other than the root. */
        if (!*directory->path || (e->mask & IN_UNMOUNT))
            report(data, NULL, false);
        if (e->mask & IN_IGNORED)
            unwatch_tree(w, directory, e->wd);
        return;
    }
    (void)snprintf(path, sizeof path, "%s%s%s", directory->path, *directory->path ? "/" : "", name);
    if ((e->mask & IN_ISDIR) && (e->mask & IN_MOVED_FROM))
        unwatch_tree(w, find_by_path(w, gn_slice_str(path)), -1);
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
