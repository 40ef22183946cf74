/* node/files/os_part.c - the blocking disk operations at the start and the end of a download. */
#include "node/files/os_part.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os_compat_file.h"
#include "base/utf8.h"
#include "overlay/files/manifest.h"
#include "storage/blob/os_blob_folder.h"
#include "storage/blob/os_blob_sync.h"

#define HASH_STEP (UINT64_C(64) * 1024U * 1024U)
#define COMPARE_BYTES ((size_t)256 * 1024U)
#define KEPT_NAME_MAX \
    230U /* A name is truncated to this many bytes to leave space for the ".before-repair" suffix. \
          */
#define KEPT_FILES_MAX 999U

/* Appends "/." to the path, because gn_blob_folder_open creates only the parent folders of its argument. */
enum gn_err gn_os_part_mkdirs(const struct gn_blob_dir *dir, const char *path)
{
    char inside[GN_BLOB_PATH_MAX + 3U];
    int fd = -1;
    const size_t len = strlen(path);
    if (len > GN_BLOB_PATH_MAX - 2U)
        return GN_E_LIMIT;
    (void)snprintf(inside, sizeof inside, "%s/.", path);
    enum gn_err err = gn_blob_guard_check_new(dir, inside);
    if (!err)
        err = gn_blob_folder_open(&fd, inside, 0, true);
    if (!err)
        (void)close(fd);
    return err;
}

bool gn_os_part_is_folder(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 && S_ISDIR(st.st_mode);
}

bool gn_os_part_is_special(const char *path)
{
    return gn_blob_folder_is_special(AT_FDCWD, path);
}

bool gn_os_part_is_new(struct gn_blob_dir *dir, const struct gn_id *id, const char *target)
{
    struct gn_blob_state state;
    struct stat st;
    return (!target || lstat(target, &st) != 0) && gn_blob_part_find(&state, dir, id) == GN_E_NOT_FOUND;
}

/* Writes the path of the fetched folder that the file belongs to, or the parent folder of a single file. */
static void target_folder_of(char out[GN_BLOB_PATH_MAX + 1U], const struct gn_blob_state *what)
{
    const size_t parent = (size_t)(gn_blob_folder_name(what->target) - what->target);
    const size_t len = what->root_len > 0 ? what->root_len : parent > 1U ? parent - 1U : 1U;
    memcpy(out, what->target, len);
    out[len] = '\0';
}

static void leave_folder(const struct gn_os_part *g, int folder)
{
    if (!g->held)
        (void)close(folder);
}

static bool is_user_target(const struct gn_os_part *g)
{
    return !(g->what.flags & GN_BLOB_OWN_FILE);
}

/* Opens the parent folder of `path`, which is not cached, and sets g->zone. */
static enum gn_err open_uncached(struct gn_os_part *g, int *folder, const char *path, bool make)
{
    char whole[GN_BLOB_PATH_MAX + 1U];
    struct stat st;
    target_folder_of(whole, &g->what);
    if (make && g->what.folder_ino != 0 && gn_blob_folder_is_away(whole, g->what.folder_ino))
        return GN_E_AGAIN;
    enum gn_err err = gn_blob_folder_open(folder, path, g->what.root_len, false);
    if (err == GN_E_NOT_FOUND && make) {
        err = is_user_target(g) ? gn_blob_guard_check_new(g->dir, path) : GN_OK;
        g->guarded = err == GN_E_REFUSED;
        if (!err)
            err = gn_blob_folder_open(folder, path, g->what.root_len, true);
    }
    if (err)
        return err;
    if (make && g->what.folder_ino == 0 && stat(whole, &st) == 0)
        g->what.folder_ino = (uint64_t)st.st_ino;
    g->zone = gn_blob_guard_zone(g->dir, *folder);
    if (g->held) {
        gn_blob_folder_hold(g->held, *folder, path, g->what.root_len, g->what.folder_ino);
        g->held->zone = g->zone;
    }
    return GN_OK;
}

/* Opens the parent folder of `path`. If `make` is true, creates a missing folder, and returns GN_E_AGAIN if its disk
 * is not mounted. */
static enum gn_err enter_folder(struct gn_os_part *g, int *folder, const char *path, bool make)
{
    if (gn_blob_folder_find_held(g->held, folder, path, g->what.root_len)) {
        g->what.folder_ino = make ? g->held->ino : g->what.folder_ino;
        g->zone = g->held->zone;
    } else {
        const enum gn_err err = open_uncached(g, folder, path, make);
        if (err)
            return err;
    }
    g->guarded = is_user_target(g) && gn_blob_guard_is_reserved(g->dir, g->zone, gn_blob_folder_name(path));
    if (g->guarded)
        leave_folder(g, *folder);
    return g->guarded ? GN_E_REFUSED : GN_OK;
}

/* Creates an empty folder at the target. */
static enum gn_err make_folder(struct gn_os_part *g)
{
    char inside[GN_BLOB_PATH_MAX + 3U];
    int fd = -1;
    if (strlen(g->what.target) > GN_BLOB_PATH_MAX - 2U)
        return GN_E_LIMIT;
    (void)snprintf(inside, sizeof inside, "%s/.", g->what.target);
    enum gn_err err = enter_folder(g, &fd, inside, true);
    if (!err)
        leave_folder(g, fd);
    return err;
}

/* Keeps the file at the target as NAME.before-repair, or with a number if that name is taken. A repair cannot tell
 * damage from an edit that preserved the file's size and time. */
static enum gn_err keep_old_file(const struct gn_os_part *g, int folder)
{
    const char *name = gn_blob_folder_name(g->what.target);
    const int len = (int)gn_utf8_cut((const uint8_t *)name, strlen(name), KEPT_NAME_MAX);
    int error = EEXIST;
    for (unsigned n = 1; error == EEXIST && n <= KEPT_FILES_MAX; n++) {
        char kept[NAME_MAX + 1U];
        if (n == 1)
            (void)snprintf(kept, sizeof kept, "%.*s.before-repair", len, name);
        else
            (void)snprintf(kept, sizeof kept, "%.*s.before-repair-%u", len, name, n);
        /* A hard link leaves no moment without a file at the target. Some file systems can only rename. */
        error = linkat(folder, name, folder, kept, 0) == 0 ? 0 : gn_blob_folder_rename(folder, name, folder, kept);
    }
    if (error)
        return error == ENOENT ? GN_OK : gn_err_from_errno(error);
    return gn_blob_folder_sync(folder);
}

/* Gives the new file its final name, and replaces any file at the target. */
static enum gn_err rename_to_target(const struct gn_os_part *g, int folder, const char *tmp)
{
    const enum gn_err err = g->repair && !(g->what.flags & GN_BLOB_OWN_FILE) ? keep_old_file(g, folder) : GN_OK;
    if (err)
        return err;
    if (renameat(folder, tmp, folder, gn_blob_folder_name(g->what.target)) != 0)
        return gn_err_from_errno(errno);
    return g->quick ? GN_OK : gn_blob_folder_sync(folder);
}

/* Writes the path of a hidden temporary file in the same folder as the target. */
static enum gn_err temporary_path(char out[GN_BLOB_PATH_MAX + 1U], const struct gn_blob_state *what)
{
    char id[GN_ID_TEXT_LEN + 1U];
    const char *name = gn_blob_folder_name(what->target);
    gn_id_print(id, &what->id);
    int n =
        snprintf(out, GN_BLOB_PATH_MAX + 1U, "%.*s.%.16s.ghostnet-new", (int)(name - what->target), what->target, id);
    return n < 0 || (size_t)n > GN_BLOB_PATH_MAX ? GN_E_LIMIT : GN_OK;
}

/* ---- existing files ---- */

static int open_target(const struct gn_os_part *g, int folder)
{
    return openat(folder, gn_blob_folder_name(g->what.target),
                  O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK | O_NOFOLLOW);
}

static bool stat_target(const struct gn_os_part *g, int folder, struct stat *st)
{
    return fstatat(folder, gn_blob_folder_name(g->what.target), st, AT_SYMLINK_NOFOLLOW) == 0;
}

/* Computes the content id of the file `fd`, and closes `fd`. */
static enum gn_err identify_file(struct gn_id *id, int fd)
{
    struct gn_merkle_builder b;
    uint8_t *buf = malloc(COMPARE_BYTES);
    enum gn_err err = buf ? GN_OK : GN_E_NO_MEMORY;
    if (!err && fd < 0)
        err = gn_err_from_errno(errno);
    gn_merkle_builder_init(&b, NULL, NULL);
    while (!err) {
        ssize_t n = read(fd, buf, COMPARE_BYTES);
        if (n == 0)
            break;
        if (n > 0)
            err = gn_merkle_builder_add(&b, buf, (size_t)n);
        else if (errno != EINTR)
            err = gn_err_from_errno(errno);
    }
    if (!err)
        gn_merkle_builder_end(&b, NULL, id);
    if (fd >= 0)
        (void)close(fd);
    free(buf);
    return err;
}

/* Returns true if the file `fd` has the requested content. Closes `fd`. */
static bool has_content(const struct gn_os_part *g, int fd)
{
    struct gn_id id;
    return identify_file(&id, fd) == GN_OK && gn_id_eq(&id, &g->what.id);
}

static bool is_target_zero(const struct gn_os_part *g, int folder)
{
    const uint64_t length = g->what.length;
    uint8_t *buf = malloc(COMPARE_BYTES);
    int fd = open_target(g, folder);
    bool zero = buf && fd >= 0;
    for (uint64_t at = 0; zero && at < length; at += COMPARE_BYTES) {
        size_t n = (size_t)(length - at < COMPARE_BYTES ? length - at : COMPARE_BYTES);
        zero = pread(fd, buf, n, (off_t)at) == (ssize_t)n && buf[0] == 0 && memcmp(buf, buf + 1, n - 1U) == 0;
    }
    if (fd >= 0)
        (void)close(fd);
    free(buf);
    return zero;
}

/* Builds the Merkle tree of the file at the target, so that it can be served. Returns GN_E_EXISTS if its content
 * differs. */
static enum gn_err hash_target(struct gn_os_part *g, int folder)
{
    struct gn_blob_hash *h = NULL;
    struct gn_id id;
    enum gn_err err = identify_file(&id, open_target(g, folder));
    if (!err && !gn_id_eq(&id, &g->what.id))
        return GN_E_EXISTS;
    if (!err)
        err = gn_blob_hash_open(&h, g->dir, g->what.target);
    while (!err && !gn_blob_hash_done(h))
        err = gn_blob_hash_step(h, HASH_STEP);
    if (!err)
        err = gn_blob_hash_finish(h, &g->entry);
    gn_blob_hash_close(h);
    if (err)
        return err;
    g->entry.flags |= g->what.flags | GN_BLOB_FETCHED;
    g->have_entry = true;
    return GN_OK;
}

/* Returns GN_OK if the target has the requested content, GN_E_EXISTS if it differs, or GN_E_NOT_FOUND if it is
 * missing. */
static enum gn_err check_target(struct gn_os_part *g, int folder)
{
    struct stat st;
    if (!stat_target(g, folder, &st))
        return errno == ENOENT ? GN_E_NOT_FOUND : gn_err_from_errno(errno);
    if (!S_ISREG(st.st_mode) || (uint64_t)st.st_size != g->what.length)
        return GN_E_EXISTS;
    if (!g->copied)
        return hash_target(g, folder);
    /* Size and time do not reveal damage, so the file is hashed, unless this transfer verified it before it was
     * interrupted. */
    if (g->resumed && strcmp(g->entry.path, g->what.target) == 0)
        return GN_OK;
    return has_content(g, open_target(g, folder)) ? GN_OK : GN_E_EXISTS;
}

/* Returns true if a resumed download finds an empty or all-zero file at the target. A power cut can leave such a
 * file if its data was not synced. */
static bool is_left_over(const struct gn_os_part *g, int folder)
{
    struct stat st;
    if (!g->resumed || !stat_target(g, folder, &st) || !S_ISREG(st.st_mode))
        return false;
    return st.st_size == 0 || (g->quick && (uint64_t)st.st_size == g->what.length && is_target_zero(g, folder));
}

/* Verifies an indexed small file when a folder's download resumes. Small files are indexed before they are synced,
 * so a power cut can lose their data while their size and time look correct. */
static void distrust_index(struct gn_os_part *g)
{
    if (!g->copied || !g->resumed || !g->quick)
        return;
    bool whole = has_content(g, open(g->entry.path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK));
    bool here = strcmp(g->entry.path, g->what.target) == 0;
    if (whole && !here)
        return;
    g->copied = false; /* The index entry is ignored, so any file at the target is hashed again. */
    if (here && !whole && gn_blob_entry_check(&g->entry) == GN_OK)
        /* The user has not modified the file since this download wrote it, so it may be replaced. */
        g->overwrite = true;
}

/* Checks a small file after fsync has failed. The file may read correctly without being on the disk, or its lost
 * blocks may read as zeros. Returns GN_E_NOT_FOUND if the file must be written again, and GN_OK if the user has
 * replaced it. Returns GN_E_EXISTS if damage cannot be distinguished from an edit. */
static enum gn_err distrust_target(struct gn_os_part *g, int folder)
{
    struct stat st;
    const bool indexed = strcmp(g->entry.path, g->what.target) == 0;
    if (indexed)
        g->copied = false; /* The indexed copy is the target file itself, so it cannot be used to restore the target. */
    if (!stat_target(g, folder, &st))
        return GN_E_NOT_FOUND;
    if (!S_ISREG(st.st_mode) || (uint64_t)st.st_size != g->what.length)
        return GN_OK;
    const bool unmodified = indexed && gn_blob_entry_check(&g->entry) == GN_OK;
    if (!unmodified && !has_content(g, open_target(g, folder)) && !is_target_zero(g, folder))
        return indexed ? GN_OK : GN_E_EXISTS;
    g->overwrite = true;
    g->repair = false;
    return GN_E_NOT_FOUND;
}

/* Copies the local file g->entry.path to `to`. A small file of a folder is synced later, together with the others. */
static enum gn_err copy_file(const struct gn_os_part *g, int folder, const char *to)
{
    const mode_t mode = g->what.flags & GN_BLOB_PRIVATE ? 0600 : 0666;
    struct stat st;
    enum gn_err err = g->quick ? gn_blob_sync_note(g->dir, folder) : GN_OK;
    if (err)
        return err;
    int in = open(g->entry.path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
    if (in >= 0 && fstat(in, &st) == 0 && gn_blob_guard_check_read(g->dir, g->entry.path, &st)) {
        (void)close(in);
        return GN_E_CHANGED;
    }
    int out = in < 0 ? -1 : openat(folder, to, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, mode);
    err = out < 0 ? gn_err_from_errno(errno) : gn_blob_folder_copy(out, in, g->what.length);
    if (!err && (g->what.flags & GN_BLOB_EXECUTABLE) && fstat(out, &st) == 0)
        (void)fchmod(out, (st.st_mode & 0777U) | ((st.st_mode & 0444U) >> 2U));
    if (!err && !g->quick && fsync(out) != 0)
        err = gn_err_from_errno(errno);
    if (in >= 0)
        (void)close(in);
    if (out >= 0 && close(out) != 0 && !err)
        err = gn_err_from_errno(errno);
    return err;
}

/* Gives the new file the permissions of the file that it replaces. A private file is restricted to its owner. */
static void keep_mode(const struct gn_os_part *g, int folder, const char *tmp)
{
    struct stat st;
    if (!stat_target(g, folder, &st) || !S_ISREG(st.st_mode))
        return;
    mode_t run = g->repair ? st.st_mode & 0111U : 0U;
    if (g->what.flags & GN_BLOB_EXECUTABLE)
        run = (st.st_mode & 0444U) >> 2U;
    const mode_t allowed = g->what.flags & GN_BLOB_PRIVATE ? 0700U : 0777U;
    /* Errors are ignored because some file systems have no permissions. */
    (void)!fchmodat(folder, tmp, ((st.st_mode & 0666U) | run) & allowed, 0);
}

static enum gn_err copy_here(struct gn_os_part *g, int folder)
{
    char path[GN_BLOB_PATH_MAX + 1U];
    enum gn_err err = gn_blob_entry_check(&g->entry);
    if (!err)
        err = temporary_path(path, &g->what);
    if (err)
        return err;
    const char *tmp = gn_blob_folder_name(path);
    err = copy_file(g, folder, tmp);
    if (!err && !has_content(g, openat(folder, tmp, O_RDONLY | O_CLOEXEC | O_NOFOLLOW)))
        err = GN_E_CHANGED; /* The local copy is damaged, or was modified meanwhile. */
    if (!err) {
        keep_mode(g, folder, tmp);
        err = rename_to_target(g, folder, tmp);
    }
    if (err)
        (void)unlinkat(folder, tmp, 0);
    return err;
}

/* ---- starting or resuming a download ---- */

static enum gn_err recheck_part(struct gn_blob_part *p)
{
    bool done = false;
    enum gn_err err = GN_OK;
    while (!err && !done)
        err = gn_blob_part_recheck(p, &done, HASH_STEP);
    return err;
}

/* Resumes the incomplete download that an earlier attempt has left on disk. Returns GN_E_NOT_FOUND if there is no
 * usable data. */
static enum gn_err resume_part(struct gn_os_part *g)
{
    struct gn_blob_state what;
    struct gn_blob_part *p = NULL;
    enum gn_err err = gn_blob_part_find(&what, g->dir, &g->what.id);
    if (!err && strcmp(what.target, g->what.target) != 0) {
        /* Discard the earlier attempt's data, because it was downloading to a different path. */
        gn_blob_part_forget(g->dir, &g->what.id);
        return GN_E_NOT_FOUND;
    }
    if (!err)
        err = gn_blob_part_resume(&p, g->dir, &g->what.id);
    if (!err)
        err = recheck_part(p);
    if (err) {
        gn_blob_part_close(p);
        if (err == GN_E_CORRUPT)
            gn_blob_part_forget(g->dir, &g->what.id);
        return err == GN_E_CORRUPT ? GN_E_NOT_FOUND : err;
    }
    g->part = p;
    return GN_OK;
}

/* Returns true if the file with wrong content was not modified after it was indexed, so the disk must have damaged
 * it. */
static bool is_damaged_target(const struct gn_os_part *g, const struct stat *st)
{
    return S_ISREG(st->st_mode) && (uint64_t)st->st_size == g->what.length && st->st_mtime <= (time_t)g->known_at;
}

/* Returns true if the existing target may be replaced. A folder, device, FIFO or socket is never replaced. */
static bool may_replace(const struct gn_os_part *g, int folder)
{
    struct stat st;
    if (!g->overwrite || !stat_target(g, folder, &st))
        return g->overwrite;
    return !S_ISDIR(st.st_mode) && !gn_blob_folder_is_special(folder, gn_blob_folder_name(g->what.target)) &&
           (!g->repair || is_damaged_target(g, &st));
}

/* Returns true, and sets g->guarded, if the download would overwrite a file in the data folder that the settings name.
 */
static bool refuses_overwrite(struct gn_os_part *g, int folder)
{
    g->guarded = g->overwrite && g->zone != GN_BLOB_ZONE_OUTSIDE &&
                 gn_blob_guard_is_in_use(g->dir, folder, gn_blob_folder_name(g->what.target));
    return g->guarded;
}

static enum gn_err begin_part(struct gn_os_part *g, int folder)
{
    distrust_index(g);
    enum gn_err err = g->what.again ? distrust_target(g, folder) : check_target(g, folder);
    if (err == GN_E_EXISTS && !g->overwrite)
        g->overwrite = is_left_over(g, folder);
    if (err == GN_E_EXISTS && refuses_overwrite(g, folder))
        return GN_E_REFUSED;
    if (err == GN_E_EXISTS && may_replace(g, folder))
        err = GN_E_NOT_FOUND;
    if (err == GN_E_EXISTS && g->repair && !g->single)
        /* A repair keeps a file that the user has modified, and continues with the folder's other files. */
        return GN_OK;
    if (err != GN_E_NOT_FOUND)
        return err;
    if (g->copied && copy_here(g, folder) == GN_OK)
        return GN_OK;
    g->copied = false;
    return g->quick ? gn_blob_part_new_quick(&g->part, g->dir, &g->what) : gn_blob_part_new(&g->part, g->dir, &g->what);
}

enum gn_err gn_os_part_open(struct gn_os_part *g)
{
    int folder = -1;
    g->have_entry = false;
    if (g->folder)
        return make_folder(g);
    enum gn_err err = g->quick && gn_blob_is_treeless(g->what.length) ? GN_E_NOT_FOUND : resume_part(g);
    if (err != GN_E_NOT_FOUND)
        return err;
    err = enter_folder(g, &folder, g->what.target, true);
    if (err)
        return err;
    err = begin_part(g, folder);
    leave_folder(g, folder);
    return err;
}

/* ---- moving the file to its target ---- */

/* Replaces the existing file atomically, so that the target is never missing. */
static enum gn_err replace_target(struct gn_os_part *g, int folder)
{
    char path[GN_BLOB_PATH_MAX + 1U];
    enum gn_err err = temporary_path(path, &g->what);
    if (err)
        return err;
    const char *tmp = gn_blob_folder_name(path);
    (void)unlinkat(folder, tmp, 0); /* A crashed download may have left this temporary file. */
    err = gn_blob_part_finish(g->part, &g->entry, path);
    if (!err) {
        keep_mode(g, folder, tmp);
        err = rename_to_target(g, folder, tmp);
    }
    if (!err)
        memcpy(g->entry.path, g->what.target, sizeof g->entry.path);
    return err;
}

static enum gn_err finish_part(struct gn_os_part *g, int folder)
{
    if (g->what.again && may_replace(g, folder))
        return replace_target(g, folder);
    enum gn_err err = gn_blob_part_finish(g->part, &g->entry, NULL);
    if (err == GN_E_EXISTS && refuses_overwrite(g, folder))
        return GN_E_REFUSED;
    return err == GN_E_EXISTS && may_replace(g, folder) ? replace_target(g, folder) : err;
}

static bool is_manifest(const struct gn_os_part *g)
{
    const size_t len = (size_t)g->what.length;
    uint8_t begin[GN_MANIFEST_BEGIN];
    struct gn_manifest m;
    if (g->what.length < sizeof begin || g->what.length > GN_MANIFEST_BYTES_MAX ||
        gn_blob_part_read(g->part, begin, 0, sizeof begin) || !gn_manifest_is_claimed(gn_slice_of(begin, sizeof begin)))
        return false;
    uint8_t *bytes = malloc(len);
    const bool is =
        bytes && !gn_blob_part_read(g->part, bytes, 0, len) && !gn_manifest_open(&m, gn_slice_of(bytes, len));
    free(bytes);
    return is;
}

enum gn_err gn_os_part_finish(struct gn_os_part *g)
{
    int folder = -1;
    g->other_kind = g->single ? is_manifest(g) : g->maybe_file && !is_manifest(g);
    if (g->other_kind)
        return GN_E_UNSUPPORTED;
    enum gn_err err = enter_folder(g, &folder, g->what.target, false);
    if (err)
        return err;
    gn_blob_part_lend_folder(g->part, folder);
    err = finish_part(g, folder);
    gn_blob_part_lend_folder(g->part, -1);
    leave_folder(g, folder);
    /* If a failed fsync has lost some data, return GN_E_CORRUPT so that the caller fetches that data again. This is
     * not done if the disk keeps failing. */
    return err && !gn_blob_part_complete(g->part) && !gn_blob_part_is_broken(g->part) ? GN_E_CORRUPT : err;
}
