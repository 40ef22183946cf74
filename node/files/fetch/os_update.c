/* node/files/fetch/os_update.c - compares a directory with a manifest in several passes, which follow no link. */
#include "node/files/fetch/os_update.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/array.h"
#include "base/os_beneath.h"
#include "base/os_sync.h"
#include "node/files/catalog/catalog.h"
#include "node/files/fetch/os_part.h"
#include "node/files/fetch/tree.h"
#include "node/files/sensitive.h"
#include "node/system/own_files.h"
#include "overlay/files/manifest_path.h"
#include "overlay/folder/disk.h"
#include "storage/folder/os_tree.h"

/* A download gives its symbolic links this modification time, the start of the year 2000. A later download can then
 * distinguish them from the user's own links, through which it may write. */
#define FETCHED_LINK_TIME 946684800
#define PATH_SHOWN 140U
#define STAGE_NAME_MAX 48U
#define REPORT_NAMES_END 200U

enum update_pass {
    PASS_CHECK,   /* Finds the conflicts that show without reading a file. */
    PASS_COMPARE, /* Hashes the existing files. */
    PASS_RECHECK, /* Repeats PASS_CHECK before the deletion, but records no obstacles. */
    PASS_PRUNE,
};

/* An entry is kept if the folder has a link at its path, but that link is omitted. */
enum update_role { ROLE_LISTED, ROLE_UNLISTED, ROLE_OBSTACLE, ROLE_KEPT };

/* A number of entries for the report, and the first of their names. */
struct update_tally {
    size_t count;
    char names[PATH_SHOWN];
};

struct update_walk {
    struct gn_update *u;
    struct gn_files_tree tree;
    struct gn_os_tree disk;
    enum update_pass pass;
    size_t files, obstacles, spared, deleted; /* Numbers of entries in the current pass. */
    size_t implied;   /* Number of existing files that only a selected link implies, in the current pass. */
    bool has_entries; /* The root is not empty. */
    bool needs_marker;
    struct update_tally omitted;     /* The symbolic links that are unsafe. */
    struct update_tally unsupported; /* The symbolic links that the file system cannot store. */
    struct update_tally dangling;    /* The selected symbolic links whose destinations were not selected. */
    struct update_tally denied;      /* The entries that this user may not read or delete. */
    struct update_tally sensitive;   /* The unlisted entries that stay because they may hold credentials. */
    struct update_tally hidden;      /* The files that are private here, but not in the shared folder. */
    struct update_tally protected;   /* The files that only their owner and group can read, as in the shared folder. */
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

static bool is_implied(const struct update_walk *w)
{
    return gn_files_selection_is_path_marked(w->u->selection, w->relative, GN_FILES_IMPLIED);
}

/* The folder's author has chosen the path of an implied entry, so the user's permission does not cover that path. */
static bool may_overwrite(const struct update_walk *w)
{
    return w->u->overwrite && !is_implied(w);
}

static enum gn_err fail_conflict(struct update_walk *w, const struct stat *st)
{
    const char *reason = NULL;
    if (is_implied(w))
        reason = "a selected link leads there. To replace that path, select it too and pass --force";
    else if (w->u->overwrite && !w->u->prunes && w->obstacles > 0)
        reason = "only --delete changes the type of a directory entry";
    return fail_update(w->u, GN_E_EXISTS,
                       S_ISDIR(st->st_mode) ? "a folder already exists at" : "a different file already exists at",
                       w->path, reason);
}

static void tally_path(struct update_tally *t, const char *path)
{
    char shown[PATH_SHOWN];
    const size_t len = strlen(t->names);
    t->count++;
    if (!gn_name_escape(shown, sizeof shown, gn_slice_str(path), true) &&
        (size_t)snprintf(t->names + len, PATH_SHOWN - len, "%c %s", len ? ',' : ':', shown) >= PATH_SHOWN - len)
        t->names[len] = '\0';
}

/* The names are left out if they would leave no space for the other counts. */
static void add_to_report(struct gn_update *u, const char *verb, size_t count, const char *noun, const char *names)
{
    const size_t len = strlen(u->message);
    if (count > 0)
        (void)snprintf(u->message + len, sizeof u->message - len, "%s%s %zu %s%s%s", len ? "; " : "", verb, count, noun,
                       count == 1 ? "" : "s", len + strlen(names) < REPORT_NAMES_END ? names : "");
}

/* Another user's entry does not stop the update, which fails only at its end. */
static enum gn_err skip_or_fail(struct update_walk *w, const char *before)
{
    if (errno == EACCES || errno == EPERM)
        tally_path(&w->denied, w->relative);
    else if (errno != ENOENT)
        return fail_system(w, before);
    return GN_OK;
}

/* ---- private files ---- */

enum gn_err gn_os_update_set_bitmap(struct gn_update *u, const struct gn_manifest *m, struct gn_slice bitmap)
{
    if (!gn_private_bitmap_is_valid(bitmap, &u->link->root, m->entries))
        return GN_OK;
    u->bitmap = gn_alloc_zeroed(u->alloc, 1, bitmap.len);
    if (!u->bitmap)
        return GN_E_NO_MEMORY;
    memcpy(u->bitmap, bitmap.data, bitmap.len);
    u->bitmap_len = bitmap.len;
    return GN_OK;
}

uint32_t gn_os_update_access(const struct gn_update *u, uint32_t index, size_t end)
{
    const bool has_bit = gn_private_bitmap_has(gn_slice_of(u->bitmap, u->bitmap_len), index);
    if (has_bit && gn_private_has(u->link->private_files, end))
        return GN_BLOB_PRIVATE;
    const bool is_exempt = !has_bit && gn_private_is_in_open_range(u->link->protected_files, end);
    return !is_exempt && gn_private_has(u->link->protected_files, end) ? GN_BLOB_PROTECTED : 0U;
}

uint32_t gn_os_update_single_access(const struct gn_file_link *link)
{
    if (link->private_files[0])
        return GN_BLOB_PRIVATE;
    return link->protected_files[0] ? GN_BLOB_PROTECTED : 0U;
}

/* Finds the files that another user's program, such as a web server, may unexpectedly be unable to read. */
static void find_hidden_files(struct update_walk *w, bool has_kept_modes)
{
    const struct gn_files_selection *s = w->u->selection;
    struct gn_manifest_entry e;
    struct stat st;
    for (struct gn_files_position at = {0}; gn_manifest_next(s->manifest, &e, &at.at); at.index++) {
        if (!gn_manifest_is_file(&e) || !gn_files_selection_has(s, &at))
            continue;
        const uint32_t access = gn_os_update_access(w->u, at.index, at.at);
        if (access == GN_BLOB_PRIVATE || (access == 0 && !has_kept_modes))
            continue;
        gn_manifest_path_decode(w->target, e.path);
        if (fstatat(w->disk.fd, w->target, &st, AT_SYMLINK_NOFOLLOW) != 0)
            continue;
        if (has_kept_modes && !(st.st_mode & 0044U))
            tally_path(&w->hidden, w->target);
        else if (access == GN_BLOB_PROTECTED && !(st.st_mode & S_IROTH))
            tally_path(&w->protected, w->target);
    }
}

/* ---- obstacles ---- */

static int compare_obstacles(const void *a, const void *b)
{
    return gn_manifest_compare(gn_slice_str(*(const char *const *)a), gn_slice_str(*(const char *const *)b));
}

static int compare_with_obstacle(const void *path, const void *obstacle)
{
    const char *text = path;
    return gn_path_below(*(const char *const *)obstacle, text) ? 0 : compare_obstacles(&text, obstacle);
}

/* Returns the obstacle that is at the path `relative` or at one of its parents, or NULL. */
static const char *find_obstacle(const struct gn_update *u, const char *relative)
{
    char **found = u->obstacles_len > 0
                       ? bsearch(relative, u->obstacles, u->obstacles_len, sizeof *found, compare_with_obstacle)
                       : NULL;
    return found ? *found : NULL;
}

static enum gn_err record_obstacle(struct gn_update *u, const char *relative)
{
    const size_t size = strlen(relative) + 1U;
    char *copy = NULL;
    if (GN_ARRAY_RESERVE(u->alloc, &u->obstacles, &u->obstacles_cap, u->obstacles_len + 1U, 8U, SIZE_MAX) ||
        !(copy = gn_alloc_zeroed(u->alloc, 1, size)))
        return GN_E_NO_MEMORY;
    u->obstacles[u->obstacles_len++] = memcpy(copy, relative, size);
    return GN_OK;
}

static void forget_obstacles(struct gn_update *u)
{
    while (u->obstacles_len > 0)
        gn_alloc_free(u->alloc, u->obstacles[--u->obstacles_len]);
}

/* The name depends on the folder's id, so that a download finds its own staged entries, and none of another version. */
static void name_stage(const struct gn_update *u, char out[STAGE_NAME_MAX])
{
    char id[GN_ID_TEXT_LEN + 1U];
    gn_id_print(id, &u->link->root);
    (void)snprintf(out, STAGE_NAME_MAX, ".new-%.8s" GN_PATH_PART_SUFFIX "/", id);
}

bool gn_os_update_path(const struct gn_update *u, char out[GN_BLOB_PATH_MAX + 1U], const char *root,
                       const char *relative)
{
    char stage[STAGE_NAME_MAX] = "";
    const char *obstacle = find_obstacle(u, relative);
    const int parent = obstacle ? (int)(gn_blob_folder_name(obstacle) - obstacle) : 0;
    if (obstacle)
        name_stage(u, stage);
    return (size_t)snprintf(out, GN_BLOB_PATH_MAX + 1U, "%s/%.*s%s%s", root, parent, relative, stage,
                            relative + parent) <= GN_BLOB_PATH_MAX;
}

/* Renames `staged` to `name`. The old entry gets an unlisted name, or returns after an error. Without `prunes`, it must
 * be a link, and is deleted here. */
static enum gn_err swap_entry(struct update_walk *w, int folder, const char *staged, const char *name)
{
    char aside[GN_NAME_COMPONENT_MAX + 1U];
    struct stat st = {0};
    const bool exists = fstatat(folder, name, &st, AT_SYMLINK_NOFOLLOW) == 0;
    if (exists && !w->u->prunes && !S_ISLNK(st.st_mode))
        return fail_conflict(w, &st);
    (void)snprintf(aside, sizeof aside, "%.200s.before-fetch-%llu", name, (unsigned long long)st.st_ino);
    if (exists && renameat(folder, name, folder, aside) != 0)
        return fail_system(w, "cannot replace");
    const enum gn_err err = renameat(folder, staged, folder, name) == 0 ? GN_OK : fail_system(w, "cannot replace");
    if (exists && err)
        (void)renameat(folder, aside, folder, name);
    else if (exists && !w->u->prunes)
        (void)unlinkat(folder, aside, 0);
    return err;
}

/* Checks that a staged entry is still there. A link is created later, so it only needs its directory. */
static enum gn_err check_staged(struct update_walk *w, const struct gn_manifest_entry *e)
{
    const bool is_link = e->type == GN_MANIFEST_SYMLINK;
    int folder = -1;
    if (!gn_os_update_path(w->u, w->path, w->u->root, (const char *)e->path.data))
        return GN_E_LIMIT;
    if (!is_link && access(w->path, F_OK) != 0)
        return fail_update(w->u, GN_E_REFUSED, "cannot install", w->path, "the fetched entry has disappeared");
    const enum gn_err err = is_link ? gn_blob_folder_open(&folder, w->path, strlen(w->u->root), true) : GN_OK;
    if (folder >= 0)
        (void)close(folder);
    return err;
}

static enum gn_err replace_obstacle(struct update_walk *w, const char *obstacle)
{
    char stage[STAGE_NAME_MAX];
    const char *name = gn_blob_folder_name(obstacle);
    int folder = -1;
    name_stage(w->u, stage);
    (void)snprintf(w->path, sizeof w->path, "%s/%s", w->u->root, obstacle);
    (void)snprintf(w->target, sizeof w->target, "%s%s", stage, name);
    enum gn_err err = gn_blob_folder_open(&folder, w->path, strlen(w->u->root), false);
    if (err)
        return err;
    err = swap_entry(w, folder, w->target, name);
    (void)unlinkat(folder, stage, AT_REMOVEDIR); /* This call succeeds after the directory's last obstacle. */
    if (!err && gn_os_sync_written(folder) != 0)
        err = fail_system(w, "cannot sync");
    (void)close(folder);
    return err;
}

static enum gn_err replace_obstacles(struct update_walk *w)
{
    enum gn_err err = atomic_load(&w->u->stop) ? GN_E_CANCELLED : GN_OK;
    for (size_t i = 0; !err && i < w->tree.len; i++) {
        if (find_obstacle(w->u, (const char *)w->tree.entries[i].path.data))
            err = check_staged(w, &w->tree.entries[i]);
    }
    for (size_t i = 0; !err && i < w->u->obstacles_len; i++)
        err = replace_obstacle(w, w->u->obstacles[i]);
    return err;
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

/* File systems without links, such as FAT, exFAT and some network drives, return one of these errors. */
static enum gn_err skip_link_or_fail(struct update_walk *w)
{
    if (errno != EPERM && errno != EOPNOTSUPP && errno != ENOSYS)
        return fail_system(w, "cannot create the symbolic link");
    tally_path(&w->unsupported, w->relative);
    return GN_OK;
}

static enum gn_err place_link(struct update_walk *w, int folder, const struct gn_manifest_entry *e)
{
    static const struct timespec times[2] = {{.tv_nsec = UTIME_OMIT}, {.tv_sec = FETCHED_LINK_TIME}};
    char part[GN_NAME_COMPONENT_MAX + 1U];
    const char *name = gn_blob_folder_name(w->path);
    struct stat st;
    const bool exists = fstatat(folder, name, &st, AT_SYMLINK_NOFOLLOW) == 0;
    const bool is_obstacle = exists && w->u->prunes && S_ISDIR(st.st_mode);
    if (exists && (!may_overwrite(w) || !(is_obstacle || gn_place_is_replaceable(folder, name)) ||
                   gn_blob_guard_uses(w->u->guard, folder, name)))
        return fail_conflict(w, &st);
    (void)snprintf(part, sizeof part, ".%.200s" GN_PATH_PART_SUFFIX, name);
    (void)snprintf(w->target, sizeof w->target, "%.*s", (int)e->target.len, (const char *)e->target.data);
    (void)unlinkat(folder, part, 0);
    if (symlinkat(w->target, folder, part) != 0)
        return skip_link_or_fail(w);
    (void)utimensat(folder, part, times, AT_SYMLINK_NOFOLLOW);
    enum gn_err err = is_obstacle ? swap_entry(w, folder, part, name) : GN_OK;
    if (!is_obstacle && renameat(folder, part, folder, name) != 0)
        err = fail_system(w, "cannot create the symbolic link");
    if (err)
        (void)unlinkat(folder, part, 0);
    return err;
}

static enum gn_err create_link(struct update_walk *w, const struct gn_manifest_entry *e)
{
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
    const struct gn_os_beneath_policy policy = {.follows_inner_links = false, .enters_mounts = true};
    const char *name = NULL;
    folder = gn_os_beneath_open_parent(w->disk.fd, &name, w->relative, policy);
    if (folder < 0)
        return errno == ELOOP ? fail_update(u, GN_E_REFUSED, "cannot create the symbolic link", w->path,
                                            "one of its parents is a symbolic link")
                              : fail_system(w, "cannot create the symbolic link");
    const bool exists = gn_slice_eq(read_link(w, folder, name), e->target);
    if (!exists && gn_files_tree_confines(&w->tree, e, read_existing_link, w))
        err = place_link(w, folder, e);
    else if (!exists)
        tally_path(&w->omitted, w->relative);
    if (!err && !exists && gn_os_sync_written_dir(folder, ".") != 0)
        err = fail_system(w, "cannot sync");
    (void)close(folder);
    return err;
}

/* A cancellation does not interrupt this step, because a new link may lead through another new link. */
static enum gn_err create_links(struct update_walk *w)
{
    enum gn_err err = GN_OK;
    w->omitted = w->unsupported = (struct update_tally){0};
    for (size_t i = 0; !err && i < w->tree.len; i++) {
        if (w->tree.entries[i].type == GN_MANIFEST_SYMLINK)
            err = create_link(w, &w->tree.entries[i]);
    }
    return err;
}

/* The disk decides, because an earlier download may have brought the destination. */
static void find_dangling_links(struct update_walk *w)
{
    struct stat st;
    for (size_t i = 0; i < w->tree.len; i++) {
        const char *path = (const char *)w->tree.entries[i].path.data;
        if (w->tree.entries[i].type == GN_MANIFEST_SYMLINK &&
            gn_files_selection_is_path_marked(w->u->selection, path, GN_FILES_RESOLVES) &&
            fstatat(w->disk.fd, path, &st, AT_SYMLINK_NOFOLLOW) == 0 && fstatat(w->disk.fd, path, &st, 0) != 0)
            tally_path(&w->dangling, path);
    }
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
        return ROLE_KEPT;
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

static size_t count_staying(const struct update_walk *w)
{
    return w->spared + w->denied.count + w->sensitive.count;
}

/* Checks, lists or deletes an entry with its contents. A directory stays if it contains an entry that stays. */
static enum gn_err visit_unwanted(struct update_walk *w, int folder, const char *name)
{
    const size_t staying = count_staying(w);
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
    if (err || w->pass != PASS_PRUNE || count_staying(w) > staying)
        return err;
    if (w->list)
        w->list(w->data, w->path);
    else if (unlinkat(folder, name, S_ISDIR(st.st_mode) ? AT_REMOVEDIR : 0) != 0)
        return skip_or_fail(w, "cannot delete");
    w->deleted++;
    return GN_OK;
}

/* Without `prunes`, only a link of an earlier download is replaced. A new link needs no staging. */
static enum gn_err visit_obstacle(struct update_walk *w, int folder, const char *name, const struct stat *st,
                                  const struct gn_manifest_entry *e)
{
    const size_t spared = w->spared;
    w->obstacles++;
    if (!w->u->prunes && !(may_overwrite(w) && S_ISLNK(st->st_mode)))
        return fail_conflict(w, st);
    if (w->pass == PASS_CHECK && e->type != GN_MANIFEST_SYMLINK && record_obstacle(w->u, w->relative))
        return GN_E_NO_MEMORY;
    const enum gn_err err = w->u->prunes ? visit_unwanted(w, folder, name) : GN_OK;
    if (err || w->spared == spared)
        return err;
    return fail_update(w->u, GN_E_REFUSED, "cannot replace", w->path, "mounts and the node's files are never deleted");
}

static enum gn_err visit_entry(struct update_walk *w, int folder, const char *name)
{
    const struct gn_manifest_entry *e = gn_files_tree_find(&w->tree, gn_slice_str(w->relative));
    struct stat st;
    w->has_entries = true;
    if (!w->u->prunes && (!e || gn_own_files_belongs_to_node("", w->path)))
        return GN_OK;
    if (fstatat(folder, name, &st, AT_SYMLINK_NOFOLLOW) != 0)
        return e && errno != ENOENT ? fail_system(w, "cannot read") : skip_or_fail(w, "cannot read");
    const enum update_role role = role_of(w, folder, name, &st, e);
    if (role == ROLE_KEPT)
        return GN_OK;
    if (role == ROLE_UNLISTED && S_ISDIR(st.st_mode) && strcmp(w->relative, "lost+found") == 0) {
        w->spared++; /* The target may be the root of a file system, where fsck needs this directory. */
        return GN_OK;
    }
    if (role == ROLE_UNLISTED && gn_files_sensitive_has(name)) {
        tally_path(&w->sensitive, w->relative); /* A share omits such an entry, so its absence is not a deletion. */
        return GN_OK;
    }
    if (role == ROLE_UNLISTED)
        return visit_unwanted(w, folder, name);
    if (role == ROLE_OBSTACLE)
        return visit_obstacle(w, folder, name, &st, e);
    if (S_ISDIR(st.st_mode))
        return walk_directory(w, folder, name);
    w->files += gn_manifest_is_file(e);
    w->implied += gn_manifest_is_file(e) && is_implied(w);
    return !may_overwrite(w) && is_different(w, folder, name, &st, e) ? fail_conflict(w, &st) : GN_OK;
}

/* The length of w->path limits the depth of the recursion. */
static enum gn_err walk_directory(struct update_walk *w, int parent, const char *name)
{
    const size_t len = strlen(w->path), deleted = w->deleted;
    const int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    DIR *dir = fd >= 0 ? fdopendir(fd) : NULL;
    enum gn_err err = GN_OK;
    if (!dir) {
        err = skip_or_fail(w, "cannot read");
        if (fd >= 0)
            (void)close(fd);
        return err;
    }
    if (w->u->prunes && w->pass != PASS_PRUNE)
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
    w->files = w->implied = w->obstacles = w->spared = 0;
    w->denied = w->sensitive = (struct update_tally){0};
    (void)snprintf(w->path, sizeof w->path, "%s", w->u->root);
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

/* ---- hidden entries ---- */

/* The marker is an empty file, which shows that a download of this folder has passed check_hidden_entries. */
static bool name_marker(const struct gn_update *u, char out[PATH_MAX])
{
    char id[GN_ID_TEXT_LEN + 1U];
    gn_id_print(id, &u->link->root);
    return snprintf(out, PATH_MAX, "%s/.%s" GN_PATH_PART_SUFFIX, u->root, id) < PATH_MAX;
}

/* Errors are ignored, because the download's first write reports them. */
static void create_marker(struct update_walk *w)
{
    const struct gn_update *u = w->u;
    int folder = -1;
    if (!name_marker(u, w->path) || gn_files_plan_is_away(u->root, u->anchor) ||
        gn_own_files_belongs_to_node("", w->path) || (u->dir && gn_blob_guard_check_new(u->dir, w->path)) ||
        gn_blob_folder_open(&folder, w->path, strlen(u->root), true))
        return;
    (void)mknodat(folder, gn_blob_folder_name(w->path), S_IFREG | 0600, 0);
    (void)close(folder);
}

/* Returns true if the root is missing or empty, or if this download has already started to write there. */
static bool owns_root(struct update_walk *w)
{
    struct stat st;
    if (stat(w->u->root, &st) != 0 || (uint64_t)st.st_ino == w->u->started_ino)
        return true;
    return (w->disk.fd >= 0 && !w->has_entries && w->denied.count == 0) ||
           (name_marker(w->u, w->path) && lstat(w->path, &st) == 0);
}

/* Returns true if the download would create or change the entry at w->path. */
static bool would_write(struct update_walk *w, const struct gn_manifest_entry *e)
{
    struct gn_id expected, found;
    struct stat st;
    if (e->type == GN_MANIFEST_FOLDER)
        return !gn_os_part_is_folder(w->path);
    if (e->type == GN_MANIFEST_SYMLINK)
        return !gn_slice_eq(read_link(w, AT_FDCWD, w->path), e->target) &&
               gn_files_tree_confines(&w->tree, e, read_existing_link, w);
    if (lstat(w->path, &st) != 0 || (uint64_t)st.st_size != e->length ||
        (w->u->overwrite && e->type == GN_MANIFEST_PROGRAM && !(st.st_mode & S_IXUSR)))
        return true;
    gn_files_member_id(&expected, e);
    return gn_place_identify(&found, AT_FDCWD, w->path, is_update_stopped, w->u) || !gn_id_eq(&found, &expected);
}

static enum gn_err refuse_unlabelled(struct update_walk *w, const char *before, const char *path)
{
    return fail_update(w->u, GN_E_REFUSED, before, path,
                       "the link lacks kind=folder. Use the complete link in quotes, or fetch to a new directory");
}

static enum gn_err refuse_hidden(struct update_walk *w)
{
    if (is_update_stopped(w->u))
        return GN_E_CANCELLED;
    if (w->u->lacks_kind)
        return refuse_unlabelled(w, "refusing to write", w->path);
    return fail_update(w->u, GN_E_REFUSED, "refusing to write", w->path,
                       is_implied(w) ? "a selected link leads to this hidden path of a home folder. Fetch to a new "
                                       "directory"
                                     : "programs obey the hidden files of a home folder. Fetch to a new directory, or "
                                       "pass --force if you trust the sender");
}

/* Programs obey hidden files such as .ssh/authorized_keys and .git/config. A shell cuts the label `kind` off, but so
 * does an author who wants to plant such files. Needs the result of PASS_CHECK. */
static enum gn_err check_hidden_entries(struct update_walk *w)
{
    struct gn_update *u = w->u;
    const bool merges = u->shows_file && !owns_root(w);
    char parent[PATH_MAX] = ""; /* The last directory that was examined. The user database may be slow. */
    bool has_hidden = false, is_guarded = false;
    if (merges && u->prunes)
        return refuse_unlabelled(w, "refusing to delete files in", u->root);
    for (size_t i = 0; i < w->tree.len; i++) {
        const struct gn_manifest_entry *e = &w->tree.entries[i];
        if (snprintf(w->path, sizeof w->path, "%s/%s", u->root, (const char *)e->path.data) >= PATH_MAX)
            continue; /* The download reports this path. */
        char *hidden = strstr(w->path + strlen(u->root), "/.");
        if (!hidden || (!u->lacks_kind && may_overwrite(w)))
            continue;
        has_hidden = true;
        *hidden = '\0';
        if (strcmp(parent, w->path) != 0) {
            memcpy(parent, w->path, strlen(w->path) + 1U);
            is_guarded = merges ? gn_os_part_is_folder(parent) : gn_os_part_is_home(parent);
        }
        *hidden = '/';
        if (is_guarded && would_write(w, e))
            return refuse_hidden(w);
    }
    w->needs_marker = has_hidden && u->shows_file;
    return GN_OK;
}

/* ---- the steps ---- */

enum gn_err gn_os_update_begin(struct gn_update *u)
{
    struct update_walk w;
    forget_obstacles(u);
    if (!u->prunes && !u->shows_file && !gn_os_part_is_folder(u->root))
        return GN_OK;
    enum gn_err err = open_walk(&w, u);
    if (!err)
        err = run_pass(&w, PASS_CHECK);
    if (!err && !u->is_checked)
        err = check_hidden_entries(&w);
    u->is_checked |= err == GN_OK;
    if (u->obstacles_len > 0)
        qsort(u->obstacles, u->obstacles_len, sizeof *u->obstacles, compare_obstacles);
    u->had_files = w.files > 0;
    /* If no file is missing, the download adds none before it finds a difference itself. */
    const bool needs_equal_files = !u->overwrite && !u->trusts_files && u->had_files;
    const bool compares = needs_equal_files && w.files < w.tree.files;
    u->may_differ = needs_equal_files && !compares;
    const bool guards_implied = u->overwrite && !u->trusts_files && w.implied > 0;
    if (!err && (compares || guards_implied))
        err = run_pass(&w, PASS_COMPARE);
    if (!err && w.needs_marker && !u->may_differ)
        create_marker(&w);
    return close_walk(&w, err);
}

enum gn_err gn_os_update_preview(struct gn_update *u, gn_update_list_fn list, void *data)
{
    struct update_walk w;
    enum gn_err err = open_walk(&w, u);
    w.list = list;
    w.data = data;
    if (!err)
        err = run_pass(&w, PASS_CHECK);
    if (!err)
        err = run_pass(&w, PASS_PRUNE);
    if (!err)
        add_to_report(u, "the command keeps", w.sensitive.count, "sensitive path", w.sensitive.names);
    return close_walk(&w, err);
}

/* If the file system ignores case, a listed file can exist under an unlisted name. */
static enum gn_err prune_complete(struct update_walk *w)
{
    const enum gn_err err = run_pass(w, PASS_RECHECK);
    if (!err && w->files < w->tree.files)
        return refuse_pruning(w->u, w->path, "a fetched file has disappeared, or its name differs in case");
    return err ? err : run_pass(w, PASS_PRUNE);
}

static enum gn_err complete_tree(struct update_walk *w)
{
    enum gn_err err = replace_obstacles(w);
    if (!err)
        err = create_links(w);
    if (!err && w->u->prunes)
        err = prune_complete(w);
    if (!err && w->deleted > 0) /* A link that has led through a deleted link may be safe now. */
        err = create_links(w);
    return err || w->disk.fd < 0 || gn_os_sync_finish(w->disk.fd) == 0 ? err : gn_err_from_errno(errno);
}

enum gn_err gn_os_update_finish(struct gn_update *u)
{
    struct update_walk w;
    const bool has_work = u->prunes || u->selection->manifest->symlinks > 0 || u->obstacles_len > 0;
    const bool is_inexact =
        !u->bitmap && (gn_private_is_full(u->link->private_files) || gn_private_is_full(u->link->protected_files));
    const bool has_kept_modes = u->overwrite && u->had_files;
    const bool checks_modes = has_kept_modes || u->link->protected_files[0];
    if (name_marker(u, w.path))
        (void)unlink(w.path);
    if (!has_work && !is_inexact && !checks_modes)
        return GN_OK;
    enum gn_err err = open_walk(&w, u);
    if (!err && has_work)
        err = complete_tree(&w);
    if (err)
        return close_walk(&w, err);
    find_dangling_links(&w);
    if (checks_modes)
        find_hidden_files(&w, has_kept_modes);
    if (is_inexact)
        (void)snprintf(u->message, sizeof u->message,
                       "too many files may be private, because their exact list is unavailable");
    add_to_report(u, "saved the files, but the file system cannot store", w.unsupported.count, "symbolic link",
                  w.unsupported.names);
    add_to_report(u, "saved the files, but the patterns omit the destination of", w.dangling.count, "symbolic link",
                  w.dangling.names);
    add_to_report(u, "updated the files, but had no permission to delete", w.denied.count, "path", w.denied.names);
    add_to_report(u, "deleted", w.deleted, "unlisted path", "");
    add_to_report(u, "kept", w.sensitive.count, "sensitive path", w.sensitive.names);
    add_to_report(u, "kept", w.spared, "protected path", "");
    add_to_report(u, "skipped", w.omitted.count, "unsafe symbolic link", w.omitted.names);
    add_to_report(u, "only the owner and the group can read", w.protected.count, "file", w.protected.names);
    add_to_report(u, "kept the private mode of", w.hidden.count, "public file", w.hidden.names);
    if (w.unsupported.count > 0 || w.dangling.count > 0)
        err = GN_E_UNSUPPORTED;
    else if (w.denied.count > 0)
        err = GN_E_PERMISSION;
    u->falls_short = err != GN_OK;
    return close_walk(&w, err);
}

void gn_os_update_fini(struct gn_update *u)
{
    forget_obstacles(u);
    gn_alloc_free(u->alloc, u->obstacles);
    gn_alloc_free(u->alloc, u->bitmap);
    u->obstacles = NULL;
    u->bitmap = NULL;
    u->obstacles_cap = u->bitmap_len = 0;
}
