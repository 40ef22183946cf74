/* storage/blob/os_blob_guard.c - recognizes the node's files by inode, and its folders by their ancestors. */
#include "storage/blob/os_blob_guard.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/check.h"
#include "storage/blob/os_blob_folder.h"
#include "storage/blob/os_blob_tree.h"

#define ANCESTORS_MAX 64U /* No file of the node is nearly this far below the data folder. */
#define RECENT_S 2        /* The coarsest step of a file system's timestamps. */

struct used_file {
    struct used_file *next;
    bool is_secret;
    bool is_own;                /* The node keeps the file in its data folder under a reserved name. */
    struct stat first, current; /* The status when the file was added, and the latest. st_mode is 0 if it is missing. */
    char path[];
};

struct gn_blob_guard {
    struct {
        const char *name;
        enum gn_blob_zone zone;
    } names[GN_BLOB_GUARD_NAMES_MAX];
    size_t names_len;
    pthread_mutex_t lock; /* Protects `files` and `refreshed`. */
    struct used_file *files;
    time_t refreshed;
    char data_folder[];
};

enum gn_err gn_blob_guard_new(struct gn_blob_guard **out, const char *data_folder)
{
    const size_t size = strlen(data_folder) + 1U;
    struct gn_blob_guard *g = *out = calloc(1, sizeof *g + size);
    if (!g)
        return GN_E_NO_MEMORY;
    memcpy(g->data_folder, data_folder, size);
    (void)pthread_mutex_init(&g->lock, NULL);
    return GN_OK;
}

void gn_blob_guard_free(struct gn_blob_guard *g)
{
    if (!g)
        return;
    while (g->files) {
        struct used_file *file = g->files;
        g->files = file->next;
        free(file);
    }
    (void)pthread_mutex_destroy(&g->lock);
    free(g);
}

void gn_blob_guard_reserve(struct gn_blob_guard *g, const char *name, enum gn_blob_zone zone)
{
    GN_CHECK(g->names_len < GN_BLOB_GUARD_NAMES_MAX);
    g->names[g->names_len].name = name;
    g->names[g->names_len++].zone = zone;
}

void gn_blob_guard_enable(struct gn_blob_dir *d, struct gn_blob_guard *g)
{
    d->guard = g;
}

static bool is_same_inode(const struct stat *a, const struct stat *b)
{
    return a->st_dev == b->st_dev && a->st_ino == b->st_ino;
}

/* ---- Files that the node uses ---- */

/* Also compares the size and the time, because a new file can get the inode of a deleted file. */
static bool is_same_version(const struct stat *a, const struct stat *b)
{
    return a->st_mode != 0 && is_same_inode(a, b) && a->st_size == b->st_size &&
           a->st_mtim.tv_sec == b->st_mtim.tv_sec && a->st_mtim.tv_nsec == b->st_mtim.tv_nsec;
}

static void stat_used_file(struct stat *out, const char *path)
{
    if (stat(path, out) != 0)
        *out = (struct stat){.st_mode = 0};
}

static bool is_own_file(const struct gn_blob_guard *g, const char *path)
{
    const size_t len = strlen(g->data_folder);
    struct stat st;
    if (strncmp(path, g->data_folder, len) != 0 || path[len] != '/' || (lstat(path, &st) == 0 && S_ISLNK(st.st_mode)))
        return false;
    for (size_t i = 0; i < g->names_len; i++)
        if (strcmp(path + len + 1U, g->names[i].name) == 0)
            return true;
    return false;
}

enum gn_err gn_blob_guard_add(struct gn_blob_guard *g, const char *path, bool is_secret)
{
    const size_t size = strlen(path) + 1U;
    struct stat st;
    stat_used_file(&st, path);
    (void)pthread_mutex_lock(&g->lock);
    struct used_file *file = g->files;
    while (file && (strcmp(file->path, path) != 0 || (st.st_mode != 0 && !is_same_inode(&file->first, &st))))
        file = file->next;
    if (!file && (file = calloc(1, sizeof *file + size))) {
        memcpy(file->path, path, size);
        file->is_own = is_own_file(g, path);
        file->next = g->files;
        g->files = file;
    }
    if (file && st.st_mode != 0)
        file->first = file->current = st;
    if (file)
        file->is_secret = file->is_secret || is_secret;
    (void)pthread_mutex_unlock(&g->lock);
    return file ? GN_OK : GN_E_NO_MEMORY;
}

/* To spare a large share most system calls, the paths are examined only once a second. A file that has just been
 * created or renamed may have replaced a secret since then, so it is compared with the current state. The node's own
 * files are exempt unless the file has several links, because no share reaches them by their paths. A match is always
 * examined again, because the node may have replaced its file, and a new file may have got the free inode. */
static bool is_used_file(struct gn_blob_guard *g, const struct stat *st, bool only_secrets)
{
    const time_t now = time(NULL);
    bool found = false;
    if (!g || !S_ISREG(st->st_mode))
        return false;
    (void)pthread_mutex_lock(&g->lock);
    const bool is_due = now != g->refreshed, is_recent = st->st_ctime >= now - RECENT_S;
    g->refreshed = now;
    for (struct used_file *file = g->files; file; file = file->next) {
        const bool is_stale = is_due || is_same_inode(&file->current, st) ||
                              (is_recent && (!file->is_own || st->st_nlink > 1 || !only_secrets));
        if (is_stale)
            stat_used_file(&file->current, file->path);
        if (is_stale && file->current.st_mode != 0 && is_same_inode(&file->first, &file->current))
            file->first = file->current;
        if (file->is_secret || !only_secrets)
            found = found || is_same_version(&file->first, st) ||
                    (file->current.st_mode != 0 && is_same_inode(&file->current, st));
    }
    (void)pthread_mutex_unlock(&g->lock);
    return found;
}

bool gn_blob_guard_is_secret(struct gn_blob_guard *g, const struct stat *st)
{
    return is_used_file(g, st, true);
}

bool gn_blob_guard_uses(struct gn_blob_guard *g, int folder, const char *name)
{
    struct stat st;
    return fstatat(folder, name, &st, 0) == 0 && is_used_file(g, &st, false);
}

bool gn_blob_guard_is_in_use(const struct gn_blob_dir *d, int folder, const char *name)
{
    return gn_blob_guard_uses(d->guard, folder, name);
}

/* ---- The data folder ---- */

/* Fills `out` with the status of `folder` and of its ancestors, and returns their number. The list ends at an ancestor
 * that the node may not search, which cannot be one of the node's own folders. */
static size_t list_ancestors(struct stat out[ANCESTORS_MAX], int folder)
{
    char up[3U * ANCESTORS_MAX + 2U] = ".";
    size_t len = 0;
    while (len < ANCESTORS_MAX && fstatat(folder, up, &out[len], 0) == 0 &&
           (len == 0 || !is_same_inode(&out[len], &out[len - 1U])))
        memcpy(up + 1U + 3U * len++, "/..", 4);
    return len;
}

/* Returns the index of the entry `name` of the data folder in `ancestors`, or `len` if it is not an ancestor. */
static size_t find_ancestor_entry(const struct gn_blob_dir *d, const struct stat *ancestors, size_t len,
                                  const char *name)
{
    char path[GN_BLOB_PATH_MAX + 1U];
    struct stat st;
    (void)snprintf(path, sizeof path, "%s/%s", d->guard->data_folder, name);
    size_t i = stat(path, &st) == 0 ? 0 : len;
    while (i < len && !is_same_inode(&ancestors[i], &st))
        i++;
    return i;
}

enum gn_blob_zone gn_blob_guard_zone(const struct gn_blob_dir *d, int folder)
{
    struct stat ancestors[ANCESTORS_MAX];
    if (!d->guard)
        return GN_BLOB_ZONE_OUTSIDE;
    const size_t len = list_ancestors(ancestors, folder);
    /* The node's subfolders are looked up separately, because they may be symbolic links to another disk. */
    for (size_t i = 0; i < d->guard->names_len; i++)
        if (d->guard->names[i].zone != GN_BLOB_ZONE_TOP &&
            find_ancestor_entry(d, ancestors, len, d->guard->names[i].name) < len)
            return d->guard->names[i].zone;
    const size_t depth = find_ancestor_entry(d, ancestors, len, ".");
    return depth == len ? GN_BLOB_ZONE_OUTSIDE : depth == 0 ? GN_BLOB_ZONE_TOP : GN_BLOB_ZONE_USER;
}

/* Names are compared without regard to case, because some file systems ignore it. */
static bool matches_reserved_name(const char *name, const char *pattern)
{
    const size_t len = strlen(name), suffix = strlen(pattern) - 1U;
    if (pattern[0] == '*')
        return len >= suffix && strcasecmp(name + len - suffix, pattern + 1) == 0;
    return strcasecmp(name, pattern) == 0;
}

bool gn_blob_guard_is_reserved(const struct gn_blob_dir *d, enum gn_blob_zone zone, const char *name)
{
    if (zone != GN_BLOB_ZONE_TOP)
        return zone == GN_BLOB_ZONE_BLOBS || zone == GN_BLOB_ZONE_NODE;
    for (size_t i = 0; i < d->guard->names_len; i++)
        if (matches_reserved_name(name, d->guard->names[i].name))
            return true;
    return false;
}

/* Opens the folder that contains the absolute `path`, or returns -1. Modifies `path` temporarily. */
static int open_containing_folder(char *path)
{
    char *slash = strrchr(path, '/');
    *slash = '\0';
    const int fd = open(*path ? path : "/", O_PATH | O_DIRECTORY | O_CLOEXEC);
    *slash = '/';
    return fd;
}

enum gn_err gn_blob_guard_check_new(const struct gn_blob_dir *d, const char *path)
{
    char first[GN_BLOB_PATH_MAX + 3U]; /* The path of the first missing entry. */
    int folder = -1;
    if (!d->guard)
        return GN_OK;
    (void)snprintf(first, sizeof first, "%s", path);
    while (first[0] == '/' && (folder = open_containing_folder(first)) < 0) {
        if (errno != ENOENT || strcmp(gn_blob_folder_name(first), "..") == 0)
            return errno == ENOTDIR ? GN_E_EXISTS : gn_err_from_errno(errno);
        *strrchr(first, '/') = '\0';
    }
    if (folder < 0)
        return GN_E_INVALID;
    const bool reserved = gn_blob_guard_is_reserved(d, gn_blob_guard_zone(d, folder), gn_blob_folder_name(first));
    (void)close(folder);
    return reserved ? GN_E_REFUSED : GN_OK;
}

/* Checks that the canonical path `real` names the file that `st` describes, and is not reserved. */
static enum gn_err check_real_path(const struct gn_blob_dir *d, char *real, const struct stat *st)
{
    struct stat named;
    const int folder = open_containing_folder(real);
    if (folder < 0)
        return errno == ENOENT ? GN_E_CHANGED : gn_err_from_errno(errno);
    const char *name = gn_blob_folder_name(real);
    const enum gn_blob_zone zone = gn_blob_guard_zone(d, folder);
    const bool same = fstatat(folder, name, &named, AT_SYMLINK_NOFOLLOW) == 0 && is_same_inode(&named, st);
    (void)close(folder);
    return same && (zone == GN_BLOB_ZONE_BLOBS || !gn_blob_guard_is_reserved(d, zone, name)) ? GN_OK : GN_E_CHANGED;
}

enum gn_err gn_blob_guard_check_read(const struct gn_blob_dir *d, const char *path, const struct stat *st)
{
    char real[PATH_MAX];
    const size_t len = strlen(d->path);
    const bool is_blob = strncmp(path, d->path, len) == 0 && path[len] == '/' && !strchr(path + len + 1U, '/');
    if (gn_blob_guard_is_secret(d->guard, st))
        return GN_E_CHANGED;
    /* Most files need no further system call, because the node creates its other files with mode 0600. */
    if (!d->guard || (st->st_mode & 0077U) != 0 || is_blob)
        return GN_OK;
    if (!realpath(path, real))
        return errno == ENOENT ? GN_E_CHANGED : gn_err_from_errno(errno);
    return check_real_path(d, real, st);
}
