/* node/files/share/os_walk.c - walks a folder of any depth with one descriptor. */
#include "node/files/share/os_walk.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/array.h"
#include "base/check.h"
#include "base/os_clock.h"
#include "base/path.h"
#include "base/unfilled.h"
#include "node/files/fetch/tree.h"
#include "node/files/sensitive.h"
#include "node/system/own_files.h"
#include "overlay/files/manifest.h"
#include "overlay/files/manifest_path.h"
#include "overlay/folder/disk.h"
#include "storage/blob/os_blob_folder.h"

#define SHOWN_MAX 160U /* Maximum size of a path in a message. */

#define NAMES_MAX 1024U /* Maximum size of a list of paths in the warning. */

/* A file's times advance in steps, and are set before a write has ended. */
#define SETTLED_MS 2000
#define COARSE_NS 10000000 /* The finest step of the file systems and images that have coarse times. */

struct walk_tally {
    size_t count, named;
    char names[NAMES_MAX]; /* The first `named` paths. */
};

/* The state of the search for sensitive entries. */
struct screen {
    struct gn_files_exclude *patterns; /* Matches the destinations of the links that are followed. */
    struct gn_files_selection older_entries;
    struct gn_files_tree older;
    struct walk_tally omitted, included;
};

struct todo {
    struct screen screen;
    int folder_fd;       /* The directory that is being read. */
    int64_t started_ms;  /* The time of day at which the walk began. */
    dev_t device;        /* The device of the last regular file. */
    bool has_true_ctime; /* That device's file system sets the status change time at each modification. */
    char **paths;        /* A stack of the folders that have not been read yet, as paths relative to the root. */
    size_t len, cap;
    char closed[GN_BLOB_PATH_MAX + 1U]; /* The last subdirectory that only its owner can enter, or an empty string. */
    char
        guarded[GN_BLOB_PATH_MAX + 1U]; /* The same for a subdirectory that the users outside its group cannot enter. */
};

static const char why_full_path[] = "the absolute path exceeds the limit of 4095 bytes";
static const char why_too_long[] = "too long to share: the limits are 255 bytes for a name and 4000 for a path";
static const char why_denied[] = "permission denied";
static const char why_secret[] = "the node's secret files are never shared";

/* Escapes `path` for a message, and omits the middle of a long path. */
static void show_walk_name(char out[SHOWN_MAX], const char *path)
{
    char first[SHOWN_MAX / 2U - 2U], last[sizeof first];
    const size_t len = strlen(path);
    if (gn_name_escape(out, SHOWN_MAX, gn_slice_of(path, len), true) == GN_OK)
        return;
    size_t kept = len / 2U < sizeof first ? len / 2U : sizeof first;
    while (gn_name_escape(first, sizeof first, gn_slice_of(path, kept), true) ||
           gn_name_escape(last, sizeof last, gn_slice_of(path + len - kept, kept), true))
        kept--;
    (void)snprintf(out, SHOWN_MAX, "%s...%s", first, last);
}

static enum gn_err fail_walk(struct gn_walk *w, enum gn_err err, const char *path)
{
    char shown[SHOWN_MAX];
    show_walk_name(shown, path);
    (void)snprintf(w->detail, sizeof w->detail, "%s: %s", shown, gn_err_text(err));
    return err;
}

/* Fails the walk because `path` exceeds the limit that `why` names. */
static enum gn_err fail_limit(struct gn_walk *w, const char *path, const char *why)
{
    char shown[SHOWN_MAX];
    show_walk_name(shown, path);
    (void)snprintf(w->detail, sizeof w->detail, "%s: %s", shown, why);
    return GN_E_LIMIT;
}

/* An important entry is named even if the list is full of other entries. */
static void record_skip(struct gn_walk *w, const char *path, const char *why, bool is_important)
{
    char shown[SHOWN_MAX];
    size_t slot = w->skipped++;
    for (size_t i = 0; is_important && slot >= GN_WALK_SKIPS_LISTED && i < GN_WALK_SKIPS_LISTED; i++)
        slot = w->is_important[i] ? slot : i;
    if (slot >= GN_WALK_SKIPS_LISTED)
        return;
    show_walk_name(shown, path);
    (void)snprintf(w->left_out[slot], GN_WALK_MESSAGE_MAX, "%s: %s", shown, why);
    w->is_important[slot] = is_important;
}

void gn_os_walk_skip(struct gn_walk *w, const char *path, const char *why)
{
    record_skip(w, path, why, why == why_secret);
}

void gn_os_walk_skip_unreadable(struct gn_walk *w, const char *path, const char *why)
{
    record_skip(w, path, why, true);
    w->unreadable++;
}

static void skip_walk_entry(struct gn_walk *w, const char *path, const char *why)
{
    /* The root of a file system has this directory, which only root can read. */
    const bool is_lost_and_found = strcmp(gn_blob_folder_name(path), "lost+found") == 0;
    if ((why == why_denied && !is_lost_and_found) || why == why_too_long)
        gn_os_walk_skip_unreadable(w, path, why);
    else
        gn_os_walk_skip(w, path, why);
}

static char *copy_walk_text(const struct gn_alloc *alloc, const char *text)
{
    size_t len = strlen(text) + 1U;
    char *copy = gn_alloc_zeroed(alloc, 1, len);
    if (copy)
        memcpy(copy, text, len);
    return copy;
}

enum gn_err gn_os_walk_add(struct gn_walk *w, const char *path, const char *coded, bool folder, uint64_t size)
{
    size_t depth = 1;
    for (const char *at = coded; *at; at++)
        depth += *at == '/';
    if (depth > GN_MANIFEST_DEPTH_MAX)
        return fail_limit(w, path, "the path exceeds the limit of 128 levels");
    if (w->len == GN_MANIFEST_ENTRIES_MAX)
        return fail_limit(w, path, "the folder exceeds the limit of 1000000 entries");
    if (GN_ARRAY_RESERVE(w->alloc, &w->files, &w->cap, w->len + 1U, 64U, SIZE_MAX))
        return GN_E_NO_MEMORY;
    struct gn_walk_file file = {.path = copy_walk_text(w->alloc, path), .folder = folder, .size = size};
    if (strcmp(path, coded) != 0)
        file.coded = copy_walk_text(w->alloc, coded);
    if (!file.path || (strcmp(path, coded) != 0 && !file.coded)) {
        gn_alloc_free(w->alloc, file.path);
        return GN_E_NO_MEMORY;
    }
    w->files[w->len++] = file;
    w->total += size;
    return GN_OK;
}

uint32_t gn_os_walk_flags(uint32_t mode)
{
    const uint32_t executable = mode & 0111U ? GN_BLOB_EXECUTABLE : 0U;
    if (!(mode & 0077U))
        return executable | GN_BLOB_PRIVATE;
    return mode & S_IROTH ? executable : executable | GN_BLOB_PROTECTED;
}

uint32_t gn_os_walk_access(const struct gn_walk_file *file, uint32_t umask)
{
    const bool is_usual_mode = (umask & S_IROTH) && !(umask & S_IRGRP);
    return file->flags & (GN_BLOB_PRIVATE | (is_usual_mode ? 0U : GN_BLOB_PROTECTED));
}

enum gn_err gn_os_walk_set_target(struct gn_walk *w, const char *target)
{
    w->files[w->len - 1U].target = copy_walk_text(w->alloc, target);
    return w->files[w->len - 1U].target ? GN_OK : GN_E_NO_MEMORY;
}

static enum gn_err push_folder(const struct gn_walk *w, struct todo *t, const char *path)
{
    if (GN_ARRAY_RESERVE(w->alloc, &t->paths, &t->cap, t->len + 1U, 16U, SIZE_MAX))
        return GN_E_NO_MEMORY;
    char *copy = copy_walk_text(w->alloc, path);
    if (!copy)
        return GN_E_NO_MEMORY;
    t->paths[t->len++] = copy;
    return GN_OK;
}

static bool join_walk_path(char out[GN_BLOB_PATH_MAX + 1U], const char *a, const char *b)
{
    const size_t a_len = strlen(a), b_at = a_len + (a_len > 0), b_len = strlen(b);
    if (b_at + b_len > GN_BLOB_PATH_MAX)
        return false;
    memcpy(out, a, a_len + 1U);
    out[a_len] = '/'; /* `b` overwrites the slash if `a` is empty. */
    memcpy(out + b_at, b, b_len + 1U);
    return true;
}

enum gn_err gn_os_walk_path(const struct gn_walk *w, char out[GN_BLOB_PATH_MAX + 1U], size_t index)
{
    const bool fits = w->folder ? join_walk_path(out, w->root, w->files[index].path) : join_walk_path(out, "", w->root);
    return fits ? GN_OK : GN_E_LIMIT;
}

/* Returns true if the directory `full` holds the state of a synced folder. The user's own directory of that name does
 * not. */
static bool is_sync_state(const char *full, const char *name)
{
    static const char *const signs[] = {GN_FOLDER_MARKER, GN_FOLDER_TRASH_DIR};
    char path[GN_BLOB_PATH_MAX + 1U];
    struct stat st;
    if (strcmp(name, GN_FOLDER_OWN_DIR) != 0)
        return false;
    for (size_t i = 0; i < GN_ARRAY_LEN(signs); i++)
        if (!join_walk_path(path, full, signs[i] + sizeof GN_FOLDER_OWN_DIR) || lstat(path, &st) == 0)
            return true;
    return false;
}

static bool is_inside_synced_folder(const char *path)
{
    char marker[PATH_MAX + sizeof GN_FOLDER_MARKER];
    struct stat st;
    for (const char *slash = path; slash; slash = strchr(slash + 1, '/')) {
        (void)snprintf(marker, sizeof marker, "%.*s/" GN_FOLDER_MARKER, (int)(slash - path), path);
        if (lstat(marker, &st) == 0)
            return true;
    }
    return false;
}

static const char *why_left_out(struct gn_walk *w, const struct stat *st, const char *full, const char *name)
{
    if (S_ISLNK(st->st_mode) && w->symlinks == GN_API_SYMLINKS_SKIP)
        return "symbolic links are omitted";
    if (!S_ISREG(st->st_mode) && !S_ISDIR(st->st_mode) && !S_ISLNK(st->st_mode))
        return "not a regular file or folder";
    if (gn_blob_guard_is_secret(w->guard, st))
        return why_secret;
    if (gn_path_is_part(name))
        return "unfinished downloads are not shared";
    if (S_ISDIR(st->st_mode) && is_sync_state(full, name)) {
        w->is_synced = true;
        return "the trash and state of a synced folder are not shared";
    }
    const bool is_data_folder =
        S_ISDIR(st->st_mode) && ((w->never && strcmp(full, w->never) == 0) || gn_own_files_is_data_folder(full));
    return is_data_folder ? "the node's data folder is never shared" : NULL;
}

/* Returns true if the directory `st` is one of the parents through which the walk has reached `full`. */
static bool is_walk_parent(const struct stat *st, const char *full)
{
    char path[GN_BLOB_PATH_MAX + 1U];
    struct stat parent;
    for (const char *slash = full; slash; slash = strchr(slash + 1, '/')) {
        (void)snprintf(path, sizeof path, "%.*s", (int)(slash + 1 - full), full);
        if (stat(path, &parent) == 0 && parent.st_dev == st->st_dev && parent.st_ino == st->st_ino)
            return true;
    }
    return false;
}

/* Replaces `st` with the status of the link's destination. The destination is left out if a walk would leave out the
 * destination itself or one of its parents. */
static const char *follow_link(struct gn_walk *w, struct stat *st, const char *full)
{
    char real[PATH_MAX];
    struct stat step;
    const char *why = NULL;
    if (!realpath(full, real) || stat(real, st) != 0)
        return errno == EACCES ? why_denied : "the symbolic link is broken";
    if (S_ISDIR(st->st_mode) && is_walk_parent(st, full))
        return "the symbolic link leads to one of its own parents";
    w->is_synced = w->is_synced || is_inside_synced_folder(real);
    for (char *slash; !why && !gn_path_below(real, w->root) && (slash = strrchr(real, '/')); *slash = '\0')
        why = stat(real, &step) == 0 ? why_left_out(w, &step, real, slash + 1) : "the symbolic link is broken";
    return why;
}

/* ---- sensitive entries ---- */

static void tally_name(struct walk_tally *t, const char *path)
{
    char shown[SHOWN_MAX];
    const size_t len = strlen(t->names);
    show_walk_name(shown, path);
    t->count++;
    if (len + sizeof ", " + strlen(shown) > sizeof t->names)
        return;
    (void)snprintf(t->names + len, sizeof t->names - len, "%s%s", len > 0 ? ", " : "", shown);
    t->named++;
}

static void add_to_warning(struct gn_walk *w, const char *verb, const struct walk_tally *t, const char *reason)
{
    char more[40] = "";
    const size_t len = strlen(w->warning);
    if (t->count > t->named)
        (void)snprintf(more, sizeof more, " and %zu more", t->count - t->named);
    if (t->count > 0)
        (void)snprintf(w->warning + len, sizeof w->warning - len, "%s%s %zu path%s that may hold credentials%s: %s%s",
                       len > 0 ? "; " : "", verb, t->count, t->count == 1 ? "" : "s", reason, t->names, more);
}

static enum gn_err open_screen(const struct gn_walk *w, struct screen *s)
{
    char problem[GN_FILES_EXCLUDE_PROBLEM];
    if (!w->omits_sensitive)
        return GN_OK;
    enum gn_err err = gn_files_exclude_new(&s->patterns, problem, w->alloc, gn_files_sensitive_patterns(), NULL, 0);
    if (!err && w->older)
        err = gn_files_selection_init(&s->older_entries, w->alloc, w->older, NULL);
    return err || !w->older ? err : gn_files_tree_init(&s->older, &s->older_entries);
}

static void close_screen(struct gn_walk *w, struct screen *s)
{
    w->omitted = s->omitted.count;
    add_to_warning(w, "omitted", &s->omitted, "");
    add_to_warning(w, "included", &s->included, ", as the old version did");
    const size_t len = strlen(w->warning);
    if (w->dangling > 0)
        (void)snprintf(w->warning + len, sizeof w->warning - len, "; %zu symbolic link%s into the omitted paths",
                       w->dangling, w->dangling == 1 ? " leads" : "s lead");
    gn_files_tree_fini(&s->older);
    gn_files_selection_fini(&s->older_entries);
    gn_files_exclude_release(s->patterns);
}

/* Sets *is_omitted for a sensitive entry, unless the old version had it. The next update would otherwise withdraw a
 * file that the publisher ships on purpose. */
static enum gn_err screen_entry(struct gn_walk *w, struct screen *s, bool *is_omitted, const char *relative)
{
    char shown[SHOWN_MAX];
    if (w->is_older_unknown) {
        show_walk_name(shown, relative);
        (void)snprintf(
            w->detail, sizeof w->detail,
            "%.70s may hold credentials, and this node cannot tell whether the old version had it. Fetch that "
            "version's list with 'ghostnet ls LINK', or pass --exclude or --all",
            shown);
        return GN_E_REFUSED;
    }
    *is_omitted = !w->older || !gn_files_tree_find(&s->older, gn_slice_str(relative));
    tally_name(*is_omitted ? &s->omitted : &s->included, relative);
    return GN_OK;
}

/* A followed link that is omitted for its destination makes the share incomplete, as a listed link does, unless that
 * destination is outside the folder. */
static void count_omitted_link(struct gn_walk *w, const char *full)
{
    char real[PATH_MAX];
    if (!realpath(full, real) || !gn_path_below(w->root, real))
        return;
    w->dangling++;
    w->unreadable++;
}

/* ---- directories ---- */

/* Other file systems can report cached times, the times of another clock, or the time of an image's build. On tmpfs,
 * overlayfs and ZFS, a write through a mapping may leave the times unchanged. */
static bool has_true_ctime(const char *path)
{
    static const uint32_t types[] = {EXT4_SUPER_MAGIC, XFS_SUPER_MAGIC, BTRFS_SUPER_MAGIC, F2FS_SUPER_MAGIC};
    struct statfs fs;
    if (statfs(path, &fs) != 0)
        return false;
    for (size_t i = 0; i < GN_ARRAY_LEN(types); i++)
        if ((uint32_t)fs.f_type == types[i])
            return true;
    return false;
}

/* Returns true if the next writer that opens the regular file `full` is sure to change the status `st`. */
static bool is_settled(struct todo *t, const char *full, const struct stat *st)
{
    const int64_t changed_ms = (int64_t)st->st_ctim.tv_sec * 1000 + st->st_ctim.tv_nsec / 1000000;
    if (st->st_dev != t->device) {
        t->device = st->st_dev;
        t->has_true_ctime = has_true_ctime(full);
    }
    return t->has_true_ctime && st->st_ctim.tv_nsec % COARSE_NS != 0 && changed_ms + SETTLED_MS <= t->started_ms;
}

/* Adds an entry that is neither excluded nor skipped for its type. Sets *kept if the entry becomes part of the share.
 */
static enum gn_err add_entry(struct gn_walk *w, struct todo *t, bool *kept, const char *full, const struct stat *st)
{
    char coded[GN_NAME_PATH_MAX + 1U] GN_UNFILLED, target[GN_MANIFEST_TARGET_MAX + 1U] GN_UNFILLED;
    const char *relative = full + strlen(w->root) + 1U;
    const ssize_t target_len = S_ISLNK(st->st_mode) ? readlink(full, target, sizeof target) : 0;
    if (target_len < 0)
        return errno == ENOENT ? GN_OK : fail_walk(w, gn_err_from_errno(errno), relative);
    if ((size_t)target_len == sizeof target || gn_manifest_path_encode(coded, gn_slice_str(relative))) {
        skip_walk_entry(w, relative, why_too_long);
        return GN_OK;
    }
    *kept = true;
    if (S_ISDIR(st->st_mode))
        return push_folder(w, t, relative);
    target[target_len] = '\0';
    const enum gn_err err = gn_os_walk_add(w, relative, coded, false, *target ? 0 : (uint64_t)st->st_size);
    if (err || *target)
        return err ? err : gn_os_walk_set_target(w, target);
    /* A manifest has no modes of directories, so their protection passes to their files. */
    uint32_t mode = st->st_mode;
    if (gn_path_below(t->closed, relative))
        mode &= 0700U;
    else if (gn_path_below(t->guarded, relative))
        mode &= 0770U;
    w->files[w->len - 1U].flags = gn_os_walk_flags(mode);
    w->files[w->len - 1U].status = gn_os_verified_key(is_settled(t, full, st), st, false);
    return GN_OK;
}

/* Handles one directory entry. Sets *kept if the entry becomes part of the share. */
static enum gn_err visit_name(struct gn_walk *w, struct todo *t, bool *kept, const char *folder, const char *name)
{
    char relative[GN_BLOB_PATH_MAX + 1U] GN_UNFILLED, full[GN_BLOB_PATH_MAX + 1U] GN_UNFILLED;
    struct stat st = {0};
    const char *why = NULL;
    if (strcmp(name, ".") == 0 || strcmp(name, "..") == 0)
        return GN_OK;
    if (!join_walk_path(relative, folder, name) || !join_walk_path(full, w->root, relative))
        return fail_limit(w, name, why_full_path);
    const int error = fstatat(t->folder_fd, name, &st, AT_SYMLINK_NOFOLLOW) == 0 ? 0 : errno;
    const bool follows = S_ISLNK(st.st_mode) && w->symlinks == GN_API_SYMLINKS_FOLLOW;
    if (error == EACCES) /* The directory can be listed, but not entered. */
        why = why_denied;
    else if (error)
        return error == ENOENT ? GN_OK : fail_walk(w, gn_err_from_errno(error), relative);
    else if (follows)
        why = follow_link(w, &st, full);
    else
        why = why_left_out(w, &st, full, name);
    if (!why && w->checks_access && S_ISREG(st.st_mode) && access(full, R_OK) != 0 && errno == EACCES)
        why = why_denied;
    const bool is_dir = S_ISDIR(st.st_mode);
    bool is_omitted =
        gn_files_exclude_has(w->exclude, relative, is_dir) ||
        (w->symlinks == GN_API_SYMLINKS_FOLLOW && gn_files_exclude_has_destination(w->exclude, w->root, full, is_dir));
    const bool is_sensitive =
        w->omits_sensitive && !is_omitted && (!why || why == why_denied) &&
        (gn_files_sensitive_has(name) ||
         (follows && gn_files_exclude_has_destination(t->screen.patterns, w->root, full, is_dir)));
    const enum gn_err err = is_sensitive ? screen_entry(w, &t->screen, &is_omitted, relative) : GN_OK;
    if (is_sensitive && is_omitted && follows && !gn_files_sensitive_has(name))
        count_omitted_link(w, full);
    if (err || is_omitted)
        return err;
    if (!why)
        return add_entry(w, t, kept, full, &st);
    skip_walk_entry(w, relative, why);
    return GN_OK;
}

/* Adds an entry for an empty folder, which no file's path would imply. */
static enum gn_err add_folder(struct gn_walk *w, const char *folder)
{
    char coded[GN_NAME_PATH_MAX + 1U];
    enum gn_err err = gn_manifest_path_encode(coded, gn_slice_str(folder));
    return err ? fail_limit(w, folder, why_too_long) : gn_os_walk_add(w, folder, coded, true, 0);
}

static enum gn_err read_folder(struct gn_walk *w, struct todo *t, const char *folder, const atomic_bool *stop)
{
    char full[GN_BLOB_PATH_MAX + 1U];
    struct stat st;
    bool kept = false;
    enum gn_err err = GN_OK;
    if (!*folder)
        (void)snprintf(full, sizeof full, "%s", w->root);
    else if (!join_walk_path(full, w->root, folder))
        return fail_limit(w, folder, why_full_path);
    DIR *dir = opendir(full);
    if (!dir && *folder && (errno == ENOENT || errno == EACCES)) {
        skip_walk_entry(w, folder, errno == ENOENT ? "deleted while the folder was being read" : why_denied);
        return GN_OK;
    }
    if (!dir)
        return fail_walk(w, gn_err_from_errno(errno), *folder ? folder : full);
    t->folder_fd = dirfd(dir);
    /* The root's mode is ignored, because temporary directories and home folders are private whatever they hold. */
    const bool has_mode = *folder && fstat(t->folder_fd, &st) == 0;
    if (has_mode && !(st.st_mode & 0077U) && !gn_path_below(t->closed, folder))
        (void)snprintf(t->closed, sizeof t->closed, "%s", folder);
    if (has_mode && !(st.st_mode & S_IXOTH) && !gn_path_below(t->guarded, folder))
        (void)snprintf(t->guarded, sizeof t->guarded, "%s", folder);
    while (!err) {
        errno = 0;
        const struct dirent *e = readdir(dir);
        if (!e) {
            err = errno ? fail_walk(w, gn_err_from_errno(errno), folder) : GN_OK;
            break;
        }
        err = atomic_load(stop) ? GN_E_CANCELLED : visit_name(w, t, &kept, folder, e->d_name);
    }
    (void)closedir(dir);
    if (!err && !kept && *folder)
        err = add_folder(w, folder);
    return err;
}

static int compare_walk_files(const void *a, const void *b)
{
    const struct gn_walk_file *fa = a, *fb = b;
    return gn_manifest_compare(gn_slice_str(fa->coded ? fa->coded : fa->path),
                               gn_slice_str(fb->coded ? fb->coded : fb->path));
}

static void free_walk_file(const struct gn_walk *w, const struct gn_walk_file *file)
{
    gn_alloc_free(w->alloc, file->path);
    gn_alloc_free(w->alloc, file->coded);
    gn_alloc_free(w->alloc, file->target);
}

/* Turns the entry of an unsafe link into an empty folder, if the link is the only entry of its parent. Otherwise frees
 * the entry, and returns false. `before` and `after` are the paths of the neighbouring entries, or empty strings. */
static bool replace_with_parent(const struct gn_walk *w, struct gn_walk_file *link, const char *before,
                                const char *after)
{
    char *slash = strrchr(link->path, '/');
    if (slash)
        *slash = '\0';
    if (!slash || gn_path_below(link->path, before) || gn_path_below(link->path, after)) {
        free_walk_file(w, link);
        return false;
    }
    if (link->coded)
        *strrchr(link->coded, '/') = '\0';
    gn_alloc_free(w->alloc, link->target);
    *link = (struct gn_walk_file){.path = link->path, .coded = link->coded, .folder = true};
    return true;
}

static void remove_unsafe_links(struct gn_walk *w)
{
    size_t len = 0;
    for (size_t i = 0; i < w->len; i++) {
        const char *before = len > 0 ? w->files[len - 1U].path : "";
        const char *after = i + 1U < w->len ? w->files[i + 1U].path : "";
        if (!w->files[i].is_unsafe || replace_with_parent(w, &w->files[i], before, after))
            w->files[len++] = w->files[i];
    }
    w->len = len;
}

/* The state of following one link through the entries that are not links. */
struct link_route {
    const struct gn_walk *walk;
    const struct screen *screen;
    bool meets_omitted;
};

/* An entry that the user has excluded does not count, because its receivers may have their own. */
static struct gn_slice note_route_step(void *data, struct gn_slice step)
{
    struct link_route *route = data;
    const struct gn_walk *w = route->walk;
    char path[GN_FILES_RESOLVED_MAX], full[GN_BLOB_PATH_MAX + 1U];
    struct stat st;
    (void)snprintf(path, sizeof path, "%.*s", (int)step.len, (const char *)step.data);
    if (gn_files_sensitive_has(path) && join_walk_path(full, w->root, path) && lstat(full, &st) == 0)
        route->meets_omitted |= !gn_files_exclude_has(w->exclude, path, S_ISDIR(st.st_mode)) &&
                                !(w->older && gn_files_tree_find(&route->screen->older, step));
    return gn_slice_of(NULL, 0);
}

static bool leads_somewhere(const struct gn_walk *w, const struct gn_walk_file *link)
{
    char full[GN_BLOB_PATH_MAX + 1U];
    return join_walk_path(full, w->root, link->path) && access(full, F_OK) == 0;
}

/* Marks and counts the links that receivers would not create, and those that would lose their destinations. */
static enum gn_err examine_links(struct gn_walk *w, const struct screen *screen)
{
    struct gn_files_tree links = {.alloc = w->alloc};
    links.entries = gn_alloc_zeroed(w->alloc, w->len + 1U, sizeof *links.entries);
    if (!links.entries)
        return GN_E_NO_MEMORY;
    for (size_t i = 0; i < w->len; i++) {
        if (w->files[i].target)
            links.entries[links.len++] = (struct gn_manifest_entry){.type = GN_MANIFEST_SYMLINK,
                                                                    .path = gn_slice_str(w->files[i].path),
                                                                    .target = gn_slice_str(w->files[i].target)};
    }
    gn_files_tree_sort(&links);
    for (struct gn_walk_file *file = w->files; file < w->files + w->len; file++) {
        if (!file->target)
            continue;
        const struct gn_manifest_entry *link = gn_files_tree_find(&links, gn_slice_str(file->path));
        GN_CHECK(link);
        struct link_route route = {.walk = w, .screen = screen};
        file->is_unsafe =
            !gn_files_tree_confines(&links, link, screen->omitted.count > 0 ? note_route_step : NULL, &route);
        if (file->is_unsafe) {
            gn_os_walk_skip(w, file->path, "receivers omit a symbolic link that may lead out of the folder");
        } else if (route.meets_omitted && leads_somewhere(w, file)) {
            gn_os_walk_skip_unreadable(w, file->path,
                                       "the link's destination is omitted, because it may hold credentials");
            w->dangling++;
        }
    }
    gn_files_tree_fini(&links);
    return GN_OK;
}

static enum gn_err walk_folder(struct gn_walk *w, const atomic_bool *stop)
{
    struct todo t = {.started_ms = (int64_t)gn_os_clock_wall_ms()};
    enum gn_err err = open_screen(w, &t.screen);
    if (!err)
        err = push_folder(w, &t, "");
    while (!err && t.len > 0) {
        char *folder = t.paths[--t.len];
        err = read_folder(w, &t, folder, stop);
        gn_alloc_free(w->alloc, folder);
    }
    while (t.len > 0)
        gn_alloc_free(w->alloc, t.paths[--t.len]);
    gn_alloc_free(w->alloc, t.paths);
    if (!err && gn_files_exclude_doubt(w->exclude)) {
        (void)snprintf(w->detail, sizeof w->detail, "%s", gn_files_exclude_doubt(w->exclude));
        err = GN_E_INVALID;
    }
    if (!err && w->len > 0) {
        qsort(w->files, w->len, sizeof *w->files, compare_walk_files);
        err = examine_links(w, &t.screen);
    }
    close_screen(w, &t.screen);
    /* With GN_API_SYMLINKS_KEEP, those links stay listed, so that an exact copy keeps its own entries at their paths.
     */
    if (!err && w->symlinks == GN_API_SYMLINKS_SAFE)
        remove_unsafe_links(w);
    return err;
}

/* Returns true if `path`, which may be a symbolic link or end with slashes, has a sensitive name. */
static bool names_sensitive(const char *path)
{
    char copy[PATH_MAX];
    (void)snprintf(copy, sizeof copy, "%s", path);
    for (size_t len = strlen(copy); len > 0 && copy[len - 1U] == '/'; len--)
        copy[len - 1U] = '\0';
    return gn_files_sensitive_has(copy);
}

enum gn_err gn_os_walk(struct gn_walk *w, const char *path, const atomic_bool *stop)
{
    char real[PATH_MAX], shown[SHOWN_MAX];
    struct stat st;
    if (!realpath(path, real) || stat(real, &st) != 0)
        return fail_walk(w, gn_err_from_errno(errno), path);
    if ((w->never && gn_path_below(w->never, real)) || gn_own_files_is_data_folder(real) ||
        gn_own_files_belongs_to_node("", real)) {
        (void)snprintf(w->detail, sizeof w->detail,
                       "cannot share the data folder or a path inside it, because it holds the node's private keys");
        return GN_E_PERMISSION;
    }
    (void)snprintf(w->root, sizeof w->root, "%s", real);
    gn_files_exclude_set_root(w->exclude, real);
    if (gn_files_exclude_has_named(w->exclude, path)) {
        show_walk_name(shown, path);
        (void)snprintf(w->detail, sizeof w->detail, "%s: the patterns exclude this path itself", shown);
        return GN_E_REFUSED;
    }
    w->is_synced = is_inside_synced_folder(real);
    w->folder = S_ISDIR(st.st_mode);
    /* A user who names a directory such as .ssh means to share its keys. */
    w->omits_sensitive &= !gn_files_sensitive_has(real) && !names_sensitive(path);
    if (w->folder)
        return walk_folder(w, stop);
    if (!S_ISREG(st.st_mode)) {
        show_walk_name(shown, path);
        (void)snprintf(w->detail, sizeof w->detail, "%s: only regular files and folders can be shared", shown);
        return GN_E_INVALID;
    }
    if (gn_blob_guard_is_secret(w->guard, &st)) {
        show_walk_name(shown, path);
        (void)snprintf(w->detail, sizeof w->detail, "%s: %s", shown, why_secret);
        return GN_E_PERMISSION;
    }
    const enum gn_err err = gn_os_walk_add(w, "", "", false, (uint64_t)st.st_size);
    if (!err)
        w->files[0].flags = gn_os_walk_flags(st.st_mode);
    return err;
}

void gn_os_walk_free(struct gn_walk *w)
{
    for (size_t i = 0; i < w->len; i++)
        free_walk_file(w, &w->files[i]);
    gn_alloc_free(w->alloc, w->files);
    w->files = NULL;
    w->len = 0;
    w->cap = 0;
}
