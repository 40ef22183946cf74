/* storage/blob/os_blob_guard.c - finds the position of an open folder by examining its ancestors. */
#include "storage/blob/os_blob_guard.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_compat_file.h"
#include "storage/blob/os_blob_folder.h"
#include "storage/blob/os_blob_tree.h"

#define ANCESTORS_MAX 64U /* No file of the node is nearly this far below the data folder. */
#define KEY_SUFFIX ".key"

/* The node's entries in the data folder. All names that end in KEY_SUFFIX are reserved too. */
static const char *const node_folders[] = {"blobs", "store", "spaces", "folders", "backup", "restore.part"};
static const char *const node_files[] = {"api.token",  "api.sock",    "api.crt",    "relay.crt", "tokens.json",
                                         "config.ini", "config.path", "limits.ini", "lock",      "moved"};

void gn_blob_guard_enable(struct gn_blob_dir *d, const char *data_folder)
{
    d->data_folder = data_folder;
}

static bool is_same_inode(const struct stat *a, const struct stat *b)
{
    return a->st_dev == b->st_dev && a->st_ino == b->st_ino;
}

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
    (void)snprintf(path, sizeof path, "%s/%s", d->data_folder, name);
    size_t i = stat(path, &st) == 0 ? 0 : len;
    while (i < len && !is_same_inode(&ancestors[i], &st))
        i++;
    return i;
}

enum gn_blob_zone gn_blob_guard_zone(const struct gn_blob_dir *d, int folder)
{
    struct stat ancestors[ANCESTORS_MAX];
    if (!d->data_folder)
        return GN_BLOB_ZONE_OUTSIDE;
    const size_t len = list_ancestors(ancestors, folder);
    /* The node's subfolders are looked up separately, because they may be symbolic links to another disk. */
    for (size_t i = 0; i < GN_ARRAY_LEN(node_folders); i++)
        if (find_ancestor_entry(d, ancestors, len, node_folders[i]) < len)
            return i == 0 ? GN_BLOB_ZONE_BLOBS : GN_BLOB_ZONE_NODE;
    const size_t depth = find_ancestor_entry(d, ancestors, len, ".");
    return depth == len ? GN_BLOB_ZONE_OUTSIDE : depth == 0 ? GN_BLOB_ZONE_TOP : GN_BLOB_ZONE_USER;
}

/* Names are compared without regard to case, because some file systems ignore it. */
static bool is_listed_name(const char *name, const char *const *names, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if (strcasecmp(name, names[i]) == 0)
            return true;
    return false;
}

bool gn_blob_guard_is_reserved(enum gn_blob_zone zone, const char *name)
{
    if (zone != GN_BLOB_ZONE_TOP)
        return zone == GN_BLOB_ZONE_BLOBS || zone == GN_BLOB_ZONE_NODE;
    const char *suffix = strrchr(name, '.');
    return (suffix && strcasecmp(suffix, KEY_SUFFIX) == 0) ||
           is_listed_name(name, node_folders, GN_ARRAY_LEN(node_folders)) ||
           is_listed_name(name, node_files, GN_ARRAY_LEN(node_files));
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
    if (!d->data_folder)
        return GN_OK;
    (void)snprintf(first, sizeof first, "%s", path);
    while (first[0] == '/' && (folder = open_containing_folder(first)) < 0) {
        if (errno != ENOENT || strcmp(gn_blob_folder_name(first), "..") == 0)
            return errno == ENOTDIR ? GN_E_EXISTS : gn_err_from_errno(errno);
        *strrchr(first, '/') = '\0';
    }
    if (folder < 0)
        return GN_E_INVALID;
    const bool reserved = gn_blob_guard_is_reserved(gn_blob_guard_zone(d, folder), gn_blob_folder_name(first));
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
    return same && (zone == GN_BLOB_ZONE_BLOBS || !gn_blob_guard_is_reserved(zone, name)) ? GN_OK : GN_E_CHANGED;
}

enum gn_err gn_blob_guard_check_read(const struct gn_blob_dir *d, const char *path, const struct stat *st)
{
    char real[PATH_MAX];
    const size_t len = strlen(d->path);
    const bool is_blob = strncmp(path, d->path, len) == 0 && path[len] == '/' && !strchr(path + len + 1U, '/');
    /* Most files need no further system call, because the node creates its secrets with mode 0600. */
    if (!d->data_folder || (st->st_mode & 0077U) != 0 || is_blob)
        return GN_OK;
    if (!realpath(path, real))
        return errno == ENOENT ? GN_E_CHANGED : gn_err_from_errno(errno);
    return check_real_path(d, real, st);
}
