/* node/files/fetch/os_update.c - compares a directory with a manifest in several passes, which follow no link. */
#include "node/files/fetch/os_update.h"

#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/os_compat_file.h"
#include "base/os_sync.h"
#include "node/files/catalog/catalog.h"
#include "node/files/fetch/os_part.h"
#include "node/files/fetch/tree.h"
#include "node/system/own_files.h"
#include "overlay/folder/disk.h"
#include "storage/folder/os_tree.h"

/* A download gives its symbolic links this modification time, the start of the year 2000. A later download can then
 * distinguish them from the user's own links, through which it may write. */
#define FETCHED_LINK_TIME 946684800
#define PATH_SHOWN 140U

enum update_pass {
    PASS_CHECK,   /* Finds the conflicts that show without reading a file. */
    PASS_COMPARE, /* Hashes the existing files. */
    PASS_CLEAR,   /* Moves the obstacles away. */
    PASS_PRUNE,
};

/* An obstacle is at a listed path, but a rename cannot replace it with the listed entry. */
enum update_role { ROLE_LISTED, ROLE_UNLISTED, ROLE_OBSTACLE };

struct update_walk {
    struct gn_update *u;
    struct gn_files_tree tree;
    struct gn_os_tree disk;
    enum update_pass pass;
    size_t files, obstacles, spared, deleted; /* Numbers of entries in the current pass. */
    size_t omitted;                           /* Number of symbolic links that were not created. */
    char omitted_names[PATH_SHOWN];
    gn_update_list_fn list;
    void *data;
    char path[PATH_MAX];  /* The absolute path of the current entry. */
    const char *relative; /* The part of `path` below the root. */
    char target[PATH_MAX];
};

static enum gn_err walk_directory(struct update_walk *w, int parent, const char *name);

static enum gn_err fail_update(struct gn_update *u, enum gn_err err, const char *before, const char *path,
                               const char *reason)
{
    char shown[PATH_SHOWN];
    if (gn_name_escape(shown, sizeof shown, gn_slice_str(path), true) &&
        gn_name_escape(shown, sizeof shown, gn_slice_str(gn_blob_folder_name(path)), true))
        (void)snprintf(shown, sizeof shown, "a long path");
    (void)snprintf(u->message, sizeof u->message, "%s %s%s%s", before, shown, reason ? ": " : "", reason ? reason : "");
    return err;
}

static enum gn_err fail_system(struct update_walk *w, const char *before)
{
    const enum gn_err err = gn_err_from_errno(errno);
    return fail_update(w->u, err, before, w->path, gn_err_text(err));
}

static enum gn_err fail_conflict(struct update_walk *w, const struct stat *st)
{
    return fail_update(
        w->u, GN_E_EXISTS, S_ISDIR(st->st_mode) ? "a folder already exists at" : "a different file already exists at",
        w->path,
        w->u->overwrite && !w->u->prunes && w->obstacles > 0 ? "only --delete changes the type of a directory entry"
                                                             : NULL);
}

/* ---- directories in which nothing may be deleted ---- */

static enum gn_err refuse_pruning(struct gn_update *u, const char *path, const char *reason)
{
    return fail_update(u, GN_E_REFUSED, "refusing to delete files in", path, reason);
}

static enum gn_err check_unmanaged(struct gn_update *u, const char *path)
{
    char *marker = NULL;
    if (asprintf(&marker, "%s/" GN_FOLDER_MARKER, path) < 0)
        return GN_E_NO_MEMORY;
    const bool is_synced = access(marker, F_OK) == 0;
    /* The guard also knows the subfolders of the data folder that are on another disk. */
    const bool is_reserved = u->dir && gn_blob_guard_check_new(u->dir, marker) == GN_E_REFUSED;
    free(marker);
    if (is_reserved || gn_own_files_is_data_folder(path))
        return refuse_pruning(u, path, "the target overlaps this data folder of a node");
    return is_synced ? refuse_pruning(u, path, "the target overlaps this synced folder") : GN_OK;
}

static bool contains_home(const char *root, const char *home)
{
    char real[PATH_MAX];
    return home && (gn_path_below(root, home) || (realpath(home, real) && gn_path_below(root, real)));
}

enum gn_err gn_os_update_check_root(struct gn_update *u)
{
    char path[PATH_MAX], real[PATH_MAX], buffer[4096];
    struct passwd account, *user = NULL;
    struct stat st;
    if (lstat(u->root, &st) == 0 && S_ISLNK(st.st_mode))
        return refuse_pruning(u, u->root, "the target is a symbolic link. Pass the path of the directory itself");
    (void)getpwuid_r(geteuid(), &account, buffer, sizeof buffer, &user);
    if (realpath(u->root, real) && (!real[1] || gn_os_part_is_home(real) || contains_home(real, getenv("HOME")) ||
                                    (user && contains_home(real, user->pw_dir))))
        return refuse_pruning(u, real, "the target is or contains the home folder");
    (void)snprintf(path, sizeof path, "%s", u->root);
    for (char *slash; !realpath(path, real) && (slash = strrchr(path, '/'));)
        *slash = '\0';
    enum gn_err err = GN_OK;
    for (char *slash; !err && path[0] && (slash = strrchr(real, '/')); *slash = '\0')
        err = check_unmanaged(u, real);
    return err;
}

/* ---- symbolic links ---- */

static struct gn_slice read_link(struct update_walk *w, int folder, const char *name)
{
    const ssize_t len = readlinkat(folder, name, w->target, sizeof w->target);
    return gn_slice_of(w->target, len > 0 ? (size_t)len : 0);
}

static struct gn_slice read_existing_link(void *data, struct gn_slice path)
{
    struct update_walk *w = data;
    char text[PATH_MAX];
    (void)snprintf(text, sizeof text, "%.*s", (int)path.len, (const char *)path.data);
    return read_link(w, w->disk.fd, text);
}

static enum gn_err place_link(struct update_walk *w, int folder, const struct gn_manifest_entry *e)
{
    static const struct timespec times[2] = {{.tv_nsec = UTIME_OMIT}, {.tv_sec = FETCHED_LINK_TIME}};
    char part[GN_NAME_COMPONENT_MAX + 1U];
    const char *name = gn_blob_folder_name(w->path);
    struct stat st;
    if (fstatat(folder, name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
        (!w->u->overwrite || !gn_place_is_replaceable(folder, name) || gn_blob_guard_uses(w->u->guard, folder, name)))
        return fail_conflict(w, &st);
    (void)snprintf(part, sizeof part, ".%.200s" GN_PATH_PART_SUFFIX, name);
    (void)snprintf(w->target, sizeof w->target, "%.*s", (int)e->target.len, (const char *)e->target.data);
    (void)unlinkat(folder, part, 0);
    if (symlinkat(w->target, folder, part) == 0) {
        (void)utimensat(folder, part, times, AT_SYMLINK_NOFOLLOW);
        if (renameat(folder, part, folder, name) == 0)
            return GN_OK;
    }
    const enum gn_err err = fail_system(w, "cannot create the symbolic link");
    (void)unlinkat(folder, part, 0);
    return err;
}

static void omit_link(struct update_walk *w)
{
    char shown[PATH_SHOWN];
    const size_t len = strlen(w->omitted_names);
    w->omitted++;
    if (!gn_name_escape(shown, sizeof shown, gn_slice_str(w->relative), true) &&
        (size_t)snprintf(w->omitted_names + len, PATH_SHOWN - len, "%c %s", len ? ',' : ':', shown) >= PATH_SHOWN - len)
        w->omitted_names[len] = '\0';
}

static enum gn_err create_link(struct update_walk *w, const struct gn_manifest_entry *e)
{
    char parent[PATH_MAX];
    struct gn_update *u = w->u;
    int folder = -1;
    enum gn_err err = GN_OK;
    if (snprintf(w->path, sizeof w->path, "%s/%s", u->root, (const char *)e->path.data) >= PATH_MAX)
        err = GN_E_LIMIT;
    else if (gn_own_files_belongs_to_node("", w->path))
        err = GN_E_REFUSED;
    else if (u->dir)
        err = gn_blob_guard_check_new(u->dir, w->path);
    if (!err)
        err = gn_blob_folder_open(&folder, w->path, strlen(u->root), true);
    if (!err)
        (void)close(folder);
    if (!err && w->disk.fd < 0)
        err = gn_os_tree_attach(&w->disk);
    if (err)
        return fail_update(u, err, "cannot create the symbolic link", w->path, gn_err_text(err));
    /* A link among the parents would change the meaning of "..". */
    (void)snprintf(parent, sizeof parent, "%.*s", (int)(gn_blob_folder_name(w->relative) - w->relative), w->relative);
    folder = gn_blob_folder_descend(w->disk.fd, parent, NULL, NULL);
    if (folder < 0)
        return errno == ELOOP ? fail_update(u, GN_E_REFUSED, "cannot create the symbolic link", w->path,
                                            "one of its parents is a symbolic link")
                              : fail_system(w, "cannot create the symbolic link");
    const bool exists = gn_slice_eq(read_link(w, folder, gn_blob_folder_name(w->path)), e->target);
    if (!exists && gn_files_tree_confines(&w->tree, e, read_existing_link, w))
        err = place_link(w, folder, e);
    else if (!exists)
        omit_link(w);
    if (!err && !exists && gn_os_sync_written_dir(folder, ".") != 0)
        err = fail_system(w, "cannot sync");
    (void)close(folder);
    return err;
}

/* ---- the passes ---- */

static enum update_role role_of(struct update_walk *w, int folder, const char *name, const struct stat *st,
                                const struct gn_manifest_entry *e)
{
    const bool prunes = w->u->prunes;
    if (!e)
        return ROLE_UNLISTED;
    if (e->type == GN_MANIFEST_FOLDER) {
        const bool is_users_link = S_ISLNK(st->st_mode) && st->st_mtime != FETCHED_LINK_TIME;
        return S_ISDIR(st->st_mode) || (is_users_link && !prunes) ? ROLE_LISTED : ROLE_OBSTACLE;
    }
    if (e->type == GN_MANIFEST_SYMLINK && !gn_slice_eq(read_link(w, folder, name), e->target) &&
        !gn_files_tree_confines(&w->tree, e, prunes ? NULL : read_existing_link, w))
        return ROLE_UNLISTED;
    return S_ISDIR(st->st_mode) ? ROLE_OBSTACLE : ROLE_LISTED;
}

static bool is_update_stopped(void *data)
{
    struct gn_update *u = data;
    return atomic_load(&u->stop);
}

/* An unreadable or special file is left to its download, which names the cause. */
static bool is_different(struct update_walk *w, int folder, const char *name, const struct stat *st,
                         const struct gn_manifest_entry *e)
{
    struct gn_id expected, found;
    if (e->type == GN_MANIFEST_SYMLINK)
        return !gn_slice_eq(read_link(w, folder, name), e->target);
    if (e->type == GN_MANIFEST_FOLDER || w->u->trusts_files)
        return false;
    if (!S_ISREG(st->st_mode) || (uint64_t)st->st_size != e->length)
        return !gn_blob_folder_is_special(folder, name);
    gn_files_member_id(&expected, e);
    return w->pass == PASS_COMPARE && gn_place_identify(&found, folder, name, is_update_stopped, w->u) == GN_OK &&
           !gn_id_eq(&found, &expected);
}

/* Checks, lists or deletes an entry with its contents. A directory stays if it contains a spared entry. */
static enum gn_err visit_unwanted(struct update_walk *w, int folder, const char *name)
{
    const size_t spared = w->spared;
    bool is_mount = false;
    struct stat st;
    enum gn_err err = gn_os_tree_stat(&w->disk, &st, &is_mount, w->relative);
    if (err == GN_E_REFUSED || is_mount || gn_blob_guard_uses(w->u->guard, folder, name)) {
        w->spared++;
        return GN_OK;
    }
    if (err)
        return err == GN_E_NOT_FOUND ? GN_OK : fail_update(w->u, err, "cannot read", w->path, gn_err_text(err));
    err = S_ISDIR(st.st_mode) ? walk_directory(w, folder, name) : GN_OK;
    if (err || w->pass != PASS_PRUNE || w->spared > spared)
        return err;
    w->deleted++;
    if (w->list)
        w->list(w->data, w->path);
    else if (unlinkat(folder, name, S_ISDIR(st.st_mode) ? AT_REMOVEDIR : 0) != 0 && errno != ENOENT)
        return fail_system(w, "cannot delete");
    return GN_OK;
}

/* An obstacle gets an unlisted name, so that it is deleted only if the download succeeds. Without `prunes`, only a link
 * of an earlier download is replaced. */
static enum gn_err visit_obstacle(struct update_walk *w, int folder, const char *name, const struct stat *st)
{
    char aside[GN_NAME_COMPONENT_MAX + 1U];
    const size_t spared = w->spared;
    w->obstacles++;
    if (!w->u->prunes && !(w->u->overwrite && S_ISLNK(st->st_mode)))
        return fail_conflict(w, st);
    if (w->pass == PASS_CLEAR) {
        (void)snprintf(aside, sizeof aside, "%.200s.before-fetch-%llu", name, (unsigned long long)st->st_ino);
        const int result = w->u->prunes ? renameat(folder, name, folder, aside) : unlinkat(folder, name, 0);
        return result == 0 ? GN_OK : fail_system(w, "cannot replace");
    }
    const enum gn_err err = w->u->prunes ? visit_unwanted(w, folder, name) : GN_OK;
    if (err || w->spared == spared)
        return err;
    return fail_update(w->u, GN_E_REFUSED, "cannot replace", w->path, "mounts and the node's files are never deleted");
}

static enum gn_err visit_entry(struct update_walk *w, int folder, const char *name)
{
    const struct gn_manifest_entry *e = gn_files_tree_find(&w->tree, gn_slice_str(w->relative));
    struct stat st;
    if (!w->u->prunes && (!e || gn_own_files_belongs_to_node("", w->path)))
        return GN_OK;
    if (fstatat(folder, name, &st, AT_SYMLINK_NOFOLLOW) != 0)
        return errno == ENOENT ? GN_OK : fail_system(w, "cannot read");
    const enum update_role role = role_of(w, folder, name, &st, e);
    if (role == ROLE_UNLISTED)
        return w->u->prunes && w->pass != PASS_CLEAR ? visit_unwanted(w, folder, name) : GN_OK;
    if (role == ROLE_OBSTACLE)
        return visit_obstacle(w, folder, name, &st);
    if (S_ISDIR(st.st_mode))
        return walk_directory(w, folder, name);
    w->files += gn_manifest_is_file(e);
    return !w->u->overwrite && is_different(w, folder, name, &st, e) ? fail_conflict(w, &st) : GN_OK;
}

/* The length of w->path limits the depth of the recursion. */
static enum gn_err walk_directory(struct update_walk *w, int parent, const char *name)
{
    const size_t len = strlen(w->path), deleted = w->deleted;
    const int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    DIR *dir = fd >= 0 ? fdopendir(fd) : NULL;
    enum gn_err err = GN_OK;
    if (!dir) {
        err = errno == EACCES && !w->u->prunes ? GN_OK : fail_system(w, "cannot read");
        if (fd >= 0)
            (void)close(fd);
        return err;
    }
    if (w->u->prunes && w->pass == PASS_CHECK)
        err = check_unmanaged(w->u, w->path);
    while (!err) {
        errno = 0;
        const struct dirent *e = readdir(dir);
        if (!e) {
            err = errno ? fail_system(w, "cannot read") : GN_OK;
            break;
        }
        if ((size_t)snprintf(w->path + len, PATH_MAX - len, "/%s", e->d_name) >= PATH_MAX - len)
            err = fail_update(w->u, GN_E_LIMIT, "cannot read", e->d_name, "the path exceeds 4095 bytes");
        else if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0)
            err = is_update_stopped(w->u) ? GN_E_CANCELLED : visit_entry(w, fd, e->d_name);
        w->path[len] = '\0';
    }
    if (!err && !w->list && w->deleted > deleted && gn_os_sync_written(fd) != 0)
        err = fail_system(w, "cannot sync");
    (void)closedir(dir);
    return err;
}

static enum gn_err run_pass(struct update_walk *w, enum update_pass pass)
{
    w->pass = pass;
    w->files = w->obstacles = w->spared = 0;
    return w->disk.fd >= 0 ? walk_directory(w, w->disk.fd, ".") : GN_OK;
}

/* A root that cannot be opened counts as empty, and the first write then creates it or reports the error. */
static enum gn_err open_walk(struct update_walk *w, struct gn_update *u)
{
    *w = (struct update_walk){.u = u, .disk = {.root = u->root, .fd = -1}};
    w->relative = w->path + snprintf(w->path, sizeof w->path, "%s", u->root) + 1;
    u->message[0] = '\0';
    (void)!gn_os_tree_attach(&w->disk);
    const enum gn_err err = gn_files_tree_init(&w->tree, u->selection);
    return err || !u->prunes ? err : gn_os_update_check_root(u);
}

static enum gn_err close_walk(struct update_walk *w, enum gn_err err)
{
    gn_files_tree_fini(&w->tree);
    gn_os_tree_detach(&w->disk);
    return err && !w->u->message[0] ? fail_update(w->u, err, "cannot update", w->u->root, gn_err_text(err)) : err;
}

/* ---- the steps ---- */

enum gn_err gn_os_update_begin(struct gn_update *u)
{
    struct update_walk w;
    if (!u->prunes && !gn_os_part_is_folder(u->root))
        return GN_OK;
    enum gn_err err = open_walk(&w, u);
    if (!err)
        err = run_pass(&w, PASS_CHECK);
    /* If no file is missing, the download adds none before it finds a difference itself. */
    if (!err && !u->overwrite && !u->trusts_files && w.files < w.tree.files)
        err = run_pass(&w, PASS_COMPARE);
    return close_walk(&w, err || w.obstacles == 0 ? err : run_pass(&w, PASS_CLEAR));
}

enum gn_err gn_os_update_preview(struct gn_update *u, gn_update_list_fn list, void *data)
{
    struct update_walk w;
    enum gn_err err = open_walk(&w, u);
    w.list = list;
    w.data = data;
    if (!err)
        err = run_pass(&w, PASS_CHECK);
    return close_walk(&w, err ? err : run_pass(&w, PASS_PRUNE));
}

/* If the file system ignores case, a listed file can exist under an unlisted name. */
static enum gn_err prune_complete(struct update_walk *w)
{
    const enum gn_err err = run_pass(w, PASS_CHECK);
    if (!err && w->files < w->tree.files)
        return refuse_pruning(w->u, w->path, "a fetched file has disappeared, or its name differs in case");
    return err ? err : run_pass(w, PASS_PRUNE);
}

static void add_to_report(struct gn_update *u, const char *verb, size_t count, const char *noun, const char *rest)
{
    const size_t len = strlen(u->message);
    if (count > 0)
        (void)snprintf(u->message + len, sizeof u->message - len, "%s%s %zu %s%s%s", len ? "; " : "", verb, count, noun,
                       count == 1 ? "" : "s", rest);
}

enum gn_err gn_os_update_finish(struct gn_update *u)
{
    struct update_walk w;
    if (!u->prunes && u->selection->manifest->symlinks == 0)
        return GN_OK;
    enum gn_err err = open_walk(&w, u);
    /* The links are created even if a deletion fails, because the old links may lead to files that were deleted. */
    const enum gn_err prune_err = !err && u->prunes ? prune_complete(&w) : GN_OK;
    for (size_t i = 0; !err && i < w.tree.len; i++) {
        if (w.tree.entries[i].type == GN_MANIFEST_SYMLINK)
            err = is_update_stopped(u) ? GN_E_CANCELLED : create_link(&w, &w.tree.entries[i]);
    }
    if (!err && w.disk.fd >= 0 && gn_os_sync_finish(w.disk.fd) != 0)
        err = gn_err_from_errno(errno);
    err = err ? err : prune_err;
    if (!err) {
        add_to_report(u, "deleted", w.deleted, "unlisted path", "");
        add_to_report(u, "kept", w.spared, "protected path", "");
        add_to_report(u, "skipped", w.omitted, "unsafe symbolic link", w.omitted_names);
    }
    return close_walk(&w, err);
}
