/* node/folders/place.c - decides whether a directory may be the root of a synced folder. */
#include "node/folders/place.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/system/own_files.h"

/* Checks that the directory `name` could be created in `parent`, as `path`. Returns 0 or an errno value. */
static int check_creatable(const char *parent, const char *name, const char *path)
{
    struct stat st;
    if (strlen(name) > NAME_MAX)
        return ENAMETOOLONG;
    if (lstat(path, &st) == 0) /* The path is a dangling symbolic link. */
        return ENOTDIR;
    return access(*parent ? parent : "/", W_OK | X_OK) == 0 || errno == ENOENT ? 0 : errno;
}

/* Resolves the longest part of `path` that exists, and appends the other components. Returns 0 or an errno value. */
static int resolve_new(char out[PATH_MAX], const char *path)
{
    char head[PATH_MAX], *rest = NULL;
    if (snprintf(head, sizeof head, "%s", path) >= PATH_MAX)
        return ENAMETOOLONG;
    out[0] = '\0';
    for (const char *name = strtok_r(head, "/", &rest); name; name = strtok_r(NULL, "/", &rest)) {
        char next[PATH_MAX], real[PATH_MAX];
        if (snprintf(next, sizeof next, "%s/%s", strcmp(out, "/") == 0 ? "" : out, name) >= PATH_MAX)
            return ENAMETOOLONG;
        if (realpath(next, real)) {
            memcpy(out, real, strlen(real) + 1U);
            continue;
        }
        const int rc = errno != ENOENT || strcmp(name, "..") == 0 ? errno : check_creatable(out, name, next);
        if (rc != 0)
            return rc;
        if (strcmp(name, ".") == 0)
            next[strlen(next) - 2U] = '\0';
        memcpy(out, next, strlen(next) + 1U);
    }
    return 0;
}

enum gn_err gn_folders_place_resolve(char out[PATH_MAX], char why[GN_API_DETAIL_MAX], const char *path, bool may_be_new)
{
    struct stat st = {0};
    int rc = realpath(path, out) && stat(out, &st) == 0 ? 0 : errno;
    if (rc == 0)
        rc = !S_ISDIR(st.st_mode) ? ENOTDIR : access(out, R_OK | W_OK | X_OK) == 0 ? 0 : errno;
    else if (rc == ENOENT && may_be_new)
        rc = resolve_new(out, path);
    if (rc == 0)
        return GN_OK;
    const enum gn_err err = rc == ENOTDIR ? GN_E_INVALID : gn_err_from_errno(rc);
    (void)snprintf(why, GN_API_DETAIL_MAX, "cannot sync %.150s: %s", path,
                   rc == ENOTDIR            ? "expected a directory"
                   : rc == ENOENT           ? "no such directory"
                   : err == GN_E_PERMISSION ? "the node needs permission to read and write the directory"
                                            : gn_err_text(err));
    return err;
}

bool gn_folders_place_contains(const char *outer, const char *inner)
{
    char path[PATH_MAX];
    struct stat wanted, st;
    const bool exists = stat(outer, &wanted) == 0;
    (void)snprintf(path, sizeof path, "%s", inner);
    for (char *slash; (slash = strrchr(path, '/')); *slash = '\0')
        if (strcmp(path, outer) == 0 ||
            (exists && stat(path, &st) == 0 && st.st_dev == wanted.st_dev && st.st_ino == wanted.st_ino))
            return true;
    return strcmp(outer, "/") == 0;
}

enum gn_err gn_folders_place_check(char why[GN_API_DETAIL_MAX], const char *root, const char *data_dir)
{
    char real[PATH_MAX];
    const char *data = realpath(data_dir, real) ? real : data_dir;
    const bool contains = gn_folders_place_contains(root, data);
    const bool is_own = contains || gn_folders_place_contains(data, root);
    if (!is_own && !gn_own_files_is_data_folder(root) && !gn_own_files_belongs_to_node("", root))
        return GN_OK;
    (void)snprintf(why, GN_API_DETAIL_MAX, "cannot sync %.130s: it %s node's data folder, which holds secret keys",
                   root,
                   contains ? "contains the"
                   : is_own ? "is inside the"
                            : "belongs to another");
    return GN_E_REFUSED;
}
