/* node/backup/backup.c - writes a node's files to a backup and restores them. */
#include "node/backup/backup.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/hash.h"
#include "base/os_compat_file.h"
#include "base/os_file.h"
#include "base/os_io.h"
#include "node/backup/entries.h"
#include "node/backup/os_saved.h"
#include "node/backup/os_sealed.h"
#include "node/backup/settle.h"
#include "node/system/os_datadir.h"
#include "node/system/os_notify.h"
#include "overlay/files/manifest.h"
#include "overlay/sodium_crypto.h"

#define RESTORING "restore.part" /* The subfolder of the data folder into which a backup is unpacked first. */
#define IDENTITY_FILE "identity.key"
#define SETTINGS_FILE "config.ini"
#define STORE_FILE "store/data.mdb"
#define OMITTED_MAX 32U /* Maximum number of foreign files in the data folder that a backup names. */
#define NS_PER_SECOND INT64_C(1000000000)
#define WATCHDOG_EVERY_BYTES (UINT64_C(64) << 20)

static enum gn_err fail_backup(char why[GN_BACKUP_WHY_MAX], enum gn_err err, const char *what, const char *path,
                               const char *advice)
{
    (void)snprintf(why, GN_BACKUP_WHY_MAX, "%s %.300s: %s%s%s", what, path, gn_err_text(err), *advice ? ": " : "",
                   advice);
    return err;
}

/* Syncs the folder that contains `path`, so that a new directory entry survives a crash. A folder that is writable
 * but not readable cannot be synced, which is not treated as an error. */
static enum gn_err sync_folder_of(const char *path)
{
    char folder[PATH_MAX];
    const char *slash = strrchr(path, '/');
    (void)snprintf(folder, sizeof folder, "%.*s", slash ? (int)(slash - path) + 1 : 1, slash ? path : ".");
    const enum gn_err err = gn_os_file_sync_dir(folder);
    return err == GN_E_PERMISSION ? GN_OK : err;
}

static enum gn_err make_parent_folders(char *path)
{
    char *slash = strrchr(path, '/');
    *slash = '\0';
    const enum gn_err err = gn_os_file_mkdirs(path, 0700);
    *slash = '/';
    return err;
}

static bool is_database(const struct gn_layout_entry *entry)
{
    return entry && (entry->kind == GN_LAYOUT_DATABASE || entry->kind == GN_LAYOUT_DATABASES);
}

/* ---- Copying the databases of a running node ---- */

/* Counts copied bytes and periodically resets the service manager's watchdog. The copy blocks the event loop, which
 * can last for minutes on a slow disk. */
static void note_copied(uint64_t *copied, ssize_t n)
{
    const uint64_t before = *copied / WATCHDOG_EVERY_BYTES;
    *copied += n > 0 ? (uint64_t)n : 0;
    if (*copied / WATCHDOG_EVERY_BYTES > before)
        (void)!gn_os_notify("WATCHDOG=1"); /* This fails harmlessly if there is no service manager. */
}

static enum gn_err copy_bytes(int to, int from)
{
    static const size_t piece = 1U << 20;
    uint64_t copied = 0;
    for (;;) {
        ssize_t n = copy_file_range(from, NULL, to, NULL, piece, 0);
        if (n == 0)
            return GN_OK;
        if (n < 0 && errno != EINTR)
            break;
        note_copied(&copied, n);
    }
    if (errno != EXDEV && errno != EINVAL && errno != ENOSYS && errno != EOPNOTSUPP)
        return gn_err_from_errno(errno);
    uint8_t *buffer = malloc(piece); /* copy_file_range is not supported here, so fall back to read and write. */
    enum gn_err err = buffer ? GN_OK : GN_E_NO_MEMORY;
    for (ssize_t n = 1; !err && n != 0;) {
        n = read(from, buffer, piece);
        if (n > 0)
            err = gn_os_io_write(to, buffer, (size_t)n);
        else if (n < 0 && errno != EINTR)
            err = gn_err_from_errno(errno);
        note_copied(&copied, n);
    }
    free(buffer);
    return err;
}

/* A subfolder of the data folder that has the same layout as the data folder. */
struct scratch {
    const char *folder;
    char top[PATH_MAX];
    bool only_databases;
};

static enum gn_err copy_database(void *data, const char *path, const struct gn_layout_entry *entry)
{
    const struct scratch *s = data;
    char from[PATH_MAX], to[PATH_MAX];
    if (!is_database(entry))
        return GN_OK;
    enum gn_err err = gn_datadir_join(from, s->folder, path);
    if (!err)
        err = gn_datadir_join(to, s->top, path);
    if (!err)
        err = make_parent_folders(to);
    if (err)
        return err;
    const int in = open(from, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (in < 0)
        return gn_err_from_errno(errno);
    const int out = open(to, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    err = out < 0 ? gn_err_from_errno(errno) : copy_bytes(out, in);
    (void)close(in);
    if (out >= 0 && close(out) != 0 && !err)
        err = gn_err_from_errno(errno);
    return err;
}

enum gn_err gn_backup_copy_databases(const char *folder)
{
    struct scratch s = {.folder = folder};
    gn_backup_remove_copies(folder);
    enum gn_err err = gn_datadir_join(s.top, folder, GN_BACKUP_COPIES);
    if (!err)
        err = gn_saved_each(folder, copy_database, &s);
    if (err)
        gn_backup_remove_copies(folder);
    return err;
}

/* Removes the parents of `path` that are empty, except for the first `kept` bytes. Modifies `path`. */
static void remove_empty_parents(char *path, size_t kept)
{
    for (char *slash; (slash = strrchr(path + kept, '/')) && slash > path + kept;) {
        *slash = '\0';
        (void)rmdir(path);
    }
}

static enum gn_err remove_scratch_file(void *data, const char *path, const struct gn_layout_entry *entry)
{
    const struct scratch *s = data;
    char full[PATH_MAX];
    if (entry && (!s->only_databases || is_database(entry)) && gn_datadir_join(full, s->top, path) == GN_OK) {
        (void)unlink(full);
        remove_empty_parents(full, strlen(s->top));
    }
    return GN_OK;
}

/* Removes the known backup files from the subfolder `name`, and then the subfolder if it is empty. */
static void remove_tree(const char *folder, const char *name, bool only_databases)
{
    struct scratch s = {.only_databases = only_databases};
    if (gn_datadir_join(s.top, folder, name) == GN_OK && gn_saved_each(s.top, remove_scratch_file, &s) == GN_OK)
        (void)rmdir(s.top);
}

void gn_backup_remove_copies(const char *folder)
{
    remove_tree(folder, GN_BACKUP_COPIES, true);
}

/* ---- Saving ------------------------------------------------------------------------------------------------------ */

/* Encrypts exactly `size` bytes from `fd`, as declared in the entry's header. Returns GN_E_CHANGED if the file is
 * shorter. */
static enum gn_err seal_content(struct gn_sealed *out, int fd, uint64_t size)
{
    uint8_t buffer[GN_SEALED_PIECE];
    enum gn_err err = GN_OK;
    while (!err && size > 0) {
        const ssize_t n = read(fd, buffer, size < sizeof buffer ? (size_t)size : sizeof buffer);
        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0)
            return n < 0 ? gn_err_from_errno(errno) : GN_E_CHANGED;
        err = gn_sealed_write(out, gn_slice_of(buffer, (size_t)n));
        size -= (uint64_t)n;
    }
    return err;
}

struct saving {
    const struct gn_backup_job *job;
    struct gn_sealed *out;
    char copies[PATH_MAX];
    char path[PATH_MAX]; /* The file that is being read. */
    unsigned omitted;
    uint64_t stamp; /* A fingerprint of the state of the databases. */
};

static bool is_user_content(const char *path, int fd)
{
    uint8_t start[16];
    const char *suffix = strrchr(path, '.');
    const ssize_t len = pread(fd, start, sizeof start, 0);
    return suffix && strcmp(suffix, ".data") == 0 &&
           !gn_manifest_is_claimed(gn_slice_of(start, len > 0 ? (size_t)len : 0));
}

/* Stores the file at s->path under `name`. Returns GN_E_NOT_FOUND, and writes nothing, if there is no such file. */
static enum gn_err seal_file(struct saving *s, const char *name)
{
    uint8_t head[GN_ENTRY_HEAD_MAX];
    struct stat st;
    const int fd = open(s->path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0)
        return gn_err_from_errno(errno);
    enum gn_err err = fstat(fd, &st) != 0 ? gn_err_from_errno(errno) : S_ISREG(st.st_mode) ? GN_OK : GN_E_NOT_FOUND;
    if (!err && !(s->job->no_content && is_user_content(name, fd))) {
        const int64_t mtime_ns = (int64_t)((uint64_t)st.st_mtim.tv_sec * NS_PER_SECOND + (uint64_t)st.st_mtim.tv_nsec);
        const size_t len = gn_entry_write_named(head, GN_ENTRY_FILE, (uint64_t)st.st_size, mtime_ns, name);
        err = gn_sealed_write(s->out, gn_slice_of(head, len));
        if (!err)
            err = seal_content(s->out, fd, (uint64_t)st.st_size);
    }
    (void)close(fd);
    return err;
}

/* Records a name that the backup lacks, so that the restore can repeat it. */
static enum gn_err seal_omission(struct saving *s, const char *name)
{
    uint8_t head[GN_ENTRY_HEAD_MAX];
    return gn_sealed_write(s->out, gn_slice_of(head, gn_entry_write_named(head, GN_ENTRY_OMITTED, 0, 0, name)));
}

static bool is_the_backup(const struct saving *s, const char *name)
{
    char path[PATH_MAX];
    struct stat a, b;
    return gn_datadir_join(path, s->job->folder, name) == GN_OK && stat(path, &a) == 0 && stat(s->job->file, &b) == 0 &&
           a.st_dev == b.st_dev && a.st_ino == b.st_ino;
}

static enum gn_err omit_foreign_file(struct saving *s, const char *name)
{
    if (strcmp(name, "lost+found") == 0 || is_the_backup(s, name) || s->omitted++ > OMITTED_MAX)
        return GN_OK;
    if (s->omitted > OMITTED_MAX)
        name = "further files";
    gn_backup_notice(s->job->notices,
                     "the backup omits %s in the data folder, because the node did not create it for itself", name);
    return seal_omission(s, name);
}

/* Stores a file of the data folder. A running node may delete a file at any time, which is not an error. */
static enum gn_err seal_live_file(void *data, const char *path, const struct gn_layout_entry *entry)
{
    struct saving *s = data;
    if (!entry)
        return omit_foreign_file(s, path);
    if (strcmp(path, IDENTITY_FILE) == 0 || strcmp(path, SETTINGS_FILE) == 0 ||
        (s->job->is_running && is_database(entry)))
        return GN_OK;
    enum gn_err err = gn_datadir_join(s->path, s->job->folder, path);
    if (!err)
        err = seal_file(s, path);
    return err == GN_E_NOT_FOUND ? GN_OK : err;
}

static enum gn_err seal_copy(void *data, const char *path, const struct gn_layout_entry *entry)
{
    struct saving *s = data;
    if (!is_database(entry))
        return GN_OK;
    const enum gn_err err = gn_datadir_join(s->path, s->copies, path);
    return err ? err : seal_file(s, path);
}

/* A node that restarts deletes its copies. The record store always has a copy, so its absence reveals that. */
static enum gn_err seal_copies(struct saving *s)
{
    enum gn_err err = gn_datadir_join(s->copies, s->job->folder, GN_BACKUP_COPIES);
    if (!err)
        err = gn_saved_each(s->copies, seal_copy, s);
    if (!err)
        err = gn_datadir_join(s->path, s->copies, STORE_FILE);
    return err || access(s->path, F_OK) == 0 ? err : gn_err_from_errno(errno);
}

/* Each commit of LMDB changes the file's header, even if the file's time is too coarse to show the commit. */
static enum gn_err stamp_database(void *data, const char *path, const struct gn_layout_entry *entry)
{
    struct saving *s = data;
    uint8_t header[8192] = {0};
    struct stat st;
    if (!is_database(entry) || gn_datadir_join(s->path, s->job->folder, path))
        return GN_OK;
    const int fd = open(s->path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0)
        return GN_OK; /* seal_copy reports the error. */
    if (fstat(fd, &st) == 0 && read(fd, header, sizeof header) >= 0)
        s->stamp ^= gn_hash_table(header, sizeof header) + (uint64_t)st.st_mtim.tv_sec * NS_PER_SECOND +
                    (uint64_t)st.st_mtim.tv_nsec;
    (void)close(fd);
    return GN_OK;
}

/* Stores the databases that a running node is using. Returns GN_E_CHANGED if the node has written to them meanwhile. */
static enum gn_err seal_live_databases(struct saving *s)
{
    (void)snprintf(s->copies, sizeof s->copies, "%s", s->job->folder);
    enum gn_err err = gn_saved_each(s->copies, stamp_database, s);
    if (!err)
        err = gn_saved_each(s->copies, seal_copy, s);
    if (!err)
        err = gn_saved_each(s->copies, stamp_database, s);
    return err || s->stamp == 0 ? err : GN_E_CHANGED;
}

static enum gn_err seal_settings(struct saving *s)
{
    char own[PATH_MAX];
    enum gn_err err = gn_datadir_settings(s->path, s->job->folder);
    if (!err)
        err = seal_file(s, SETTINGS_FILE);
    if (err != GN_E_NOT_FOUND)
        return err;
    if (gn_datadir_join(own, s->job->folder, SETTINGS_FILE) || strcmp(s->path, own) == 0)
        return GN_OK;
    gn_backup_notice(s->job->notices,
                     "the backup does not include the settings, because the file %.300s no longer exists", s->path);
    return seal_omission(s, s->path);
}

static enum gn_err seal_all(struct saving *s)
{
    uint8_t end[GN_ENTRY_HEAD];
    enum gn_err err = gn_datadir_join(s->path, s->job->folder, IDENTITY_FILE);
    if (!err)
        err = seal_file(s, IDENTITY_FILE);
    if (!err)
        err = seal_settings(s);
    if (!err && s->job->is_running)
        err = s->job->lacks_copies ? seal_live_databases(s) : seal_copies(s);
    if (!err)
        err = gn_saved_each(s->job->folder, seal_live_file, s);
    gn_entry_write_head(end, GN_ENTRY_END, 0);
    if (!err)
        err = gn_sealed_write(s->out, gn_slice_of(end, sizeof end));
    return err ? err : gn_sealed_finish(s->out);
}

enum gn_err gn_backup_save(char why[GN_BACKUP_WHY_MAX], const struct gn_backup_job *job)
{
    const char *file = job->file;
    struct saving s = {.job = job};
    why[0] = '\0';
    (void)snprintf(s.path, sizeof s.path, "%s", file);
    const int fd = open(file, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0)
        return fail_backup(why, gn_err_from_errno(errno), "cannot create", file,
                           errno == EEXIST ? "an existing backup is never overwritten. Choose another file name" : "");
    enum gn_err err = gn_sealed_create(&s.out, fd, GN_SEALED_FORMAT_3, job->passphrase);
    if (!err)
        err = seal_all(&s);
    gn_sealed_close(s.out);
    if (!err && fsync(fd) != 0)
        err = gn_err_from_errno(errno);
    if (close(fd) != 0 && !err)
        err = gn_err_from_errno(errno);
    if (!err)
        /* Also sync the folder that contains the backup, because the user may delete the original node right
         * afterwards. */
        err = sync_folder_of(file);
    if (err) {
        (void)unlink(file);
        if (err == GN_E_NO_SPACE)
            return fail_backup(why, err, "cannot write", file, "choose a larger disk, or use --no-content");
        if (err == GN_E_CHANGED && job->lacks_copies)
            return fail_backup(why, err, "cannot back up", job->folder,
                               "the node is writing, and its disk has no room for a copy of the databases. Try again, "
                               "or stop the node first");
        return fail_backup(why, err, "cannot back up", s.path,
                           err == GN_E_NO_MEMORY ? "encrypting a backup needs 64 MiB of free memory" : "");
    }
    return GN_OK;
}

/* ---- Restoring --------------------------------------------------------------------------------------------------- */

struct restoring {
    const struct gn_backup_job *job;
    const char *folder; /* The absolute path of the data folder. */
    struct gn_entries_reader reader;
    char top[PATH_MAX]; /* The temporary folder that holds the files until all of them are unpacked. */
    char path[PATH_MAX];
    int fd;
    bool has_identity, has_blobs;
};

static bool is_blob_file(const char *path)
{
    return gn_layout_saved(path)->kind == GN_LAYOUT_BLOBS;
}

static enum gn_err begin_file(struct restoring *r)
{
    enum gn_err err = gn_datadir_join(r->path, r->top, r->reader.path);
    if (!err)
        err = make_parent_folders(r->path);
    if (err)
        return err;
    r->has_identity = r->has_identity || strcmp(r->reader.path, IDENTITY_FILE) == 0;
    r->has_blobs = r->has_blobs || is_blob_file(r->reader.path);
    r->fd = open(r->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0600);
    return r->fd < 0 ? gn_err_from_errno(errno) : GN_OK;
}

/* Blobs are synced together later, because there can be a million. They keep their time, which the index records. */
static enum gn_err end_file(struct restoring *r)
{
    const int64_t ns = r->reader.mtime_ns > 0 ? r->reader.mtime_ns : 0;
    const struct timespec times[] = {{.tv_nsec = UTIME_OMIT},
                                     {.tv_sec = (time_t)(ns / NS_PER_SECOND), .tv_nsec = (long)(ns % NS_PER_SECOND)}};
    enum gn_err err = GN_OK;
    if (is_blob_file(r->reader.path))
        (void)futimens(r->fd, times); /* A file with a different time is merely hashed again. */
    else if (fsync(r->fd) != 0)
        err = gn_err_from_errno(errno);
    if (close(r->fd) != 0 && !err)
        err = gn_err_from_errno(errno);
    r->fd = -1;
    return err;
}

static enum gn_err write_part(struct restoring *r, const struct gn_entries_part *part)
{
    if (part->entry == GN_ENTRY_OMITTED) {
        gn_backup_notice(r->job->notices, "the backup does not include %s%s", r->reader.path,
                         r->reader.path[0] == '/' ? "" : " of the original data folder");
        return GN_OK;
    }
    enum gn_err err = part->begins ? begin_file(r) : GN_OK;
    if (!err)
        err = gn_os_io_write(r->fd, part->bytes.data, part->bytes.len);
    return !err && part->ends ? end_file(r) : err;
}

static enum gn_err unpack(struct restoring *r, struct gn_sealed *in)
{
    enum gn_err err = GN_OK;
    for (bool last = false; !err && !last;) {
        struct gn_slice piece;
        err = gn_sealed_read(in, &piece, &last);
        while (!err && piece.len > 0) {
            struct gn_entries_part part;
            err = gn_entries_next(&r->reader, &part, &piece);
            if (!err && part.entry != GN_ENTRY_END)
                err = write_part(r, &part);
        }
    }
    if (!err && (!r->reader.ended || !r->has_identity))
        err = GN_E_MALFORMED;
    return err;
}

/* Moves one unpacked file into the data folder. An existing config.ini or limits.ini is kept. */
static enum gn_err place_file(struct restoring *r, const char *path)
{
    char to[PATH_MAX];
    enum gn_err err = gn_datadir_join(r->path, r->top, path);
    if (!err)
        err = gn_datadir_join(to, r->folder, path);
    if (!err && (strcmp(path, SETTINGS_FILE) == 0 || strcmp(path, "limits.ini") == 0) && access(to, F_OK) == 0) {
        gn_backup_notice(r->job->notices, "kept the existing %.300s instead of the one in the backup", to);
        return GN_OK;
    }
    if (!err)
        err = make_parent_folders(to);
    if (!err && rename(r->path, to) != 0)
        err = gn_err_from_errno(errno);
    if (err)
        return err;
    remove_empty_parents(r->path, strlen(r->top));
    for (char *slash; !err && !is_blob_file(path) && (slash = strrchr(to + strlen(r->folder), '/'));) {
        *slash = '\0';
        err = gn_os_file_sync_dir(to);
    }
    return err;
}

static enum gn_err place_unless_identity(void *data, const char *path, const struct gn_layout_entry *entry)
{
    return entry && strcmp(path, IDENTITY_FILE) != 0 ? place_file(data, path) : GN_OK;
}

static enum gn_err sync_file_system(const char *folder)
{
    const int fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const enum gn_err err = fd >= 0 && syncfs(fd) == 0 ? GN_OK : gn_err_from_errno(errno);
    if (fd >= 0)
        (void)close(fd);
    return err;
}

static enum gn_err settle_restored(const struct restoring *r)
{
    char why[GN_DATADIR_WHY_MAX];
    uint8_t seed[32];
    struct gn_sodium_identity original;
    if (!r->job->new_identity || gn_datadir_read_identity(seed, why, r->top))
        return gn_backup_settle(r->folder, NULL, r->job->notices);
    gn_sodium_crypto_identity(&original, seed);
    sodium_memzero(seed, sizeof seed);
    const enum gn_err err = gn_backup_settle(r->folder, &original.id, r->job->notices);
    gn_sodium_crypto_wipe(&original);
    return err;
}

/* Moves the unpacked files into the data folder. The identity is moved and synced last, so an interrupted restore
 * never leaves a usable but incomplete node. */
static enum gn_err move_into_place(struct restoring *r)
{
    enum gn_err err = gn_saved_each(r->top, place_unless_identity, r);
    if (err)
        return err;
    (void)snprintf(r->path, sizeof r->path, "%s", r->folder);
    if (r->has_blobs)
        err = sync_file_system(r->folder);
    if (!err)
        err = settle_restored(r);
    if (!err && !(r->reader.seen & 1U << GN_ENTRY_FILE))
        gn_backup_notice(r->job->notices,
                         "a backup of an earlier release has no API tokens and no generated certificates. "
                         "Create limited tokens again with 'ghostnet token new'. It also does not record a network "
                         "key: if the node ran with --network-key, pass that option at the first start");
    if (!err && r->job->new_identity)
        err = gn_datadir_replace_identity(r->top);
    return err ? err : place_file(r, IDENTITY_FILE);
}

/* Locks the data folder and checks that it does not hold a node. Existing databases are accepted only if the folder
 * `restoring` shows that an interrupted restore left them. */
static enum gn_err lock_target(struct gn_datadir *lock, char why[GN_BACKUP_WHY_MAX], const char *folder,
                               const char *restoring)
{
    char path[PATH_MAX];
    static const char *const taken[] = {IDENTITY_FILE, STORE_FILE, "spaces/data.mdb"};
    enum gn_err err = gn_datadir_lock(lock, why, folder);
    if (err == GN_E_LOCKED)
        return fail_backup(why, err, "a node is running on", folder, "stop the node, or choose another --data-dir");
    if (err)
        return err;
    for (size_t i = 0; i < sizeof taken / sizeof *taken; i++)
        if (gn_datadir_join(path, folder, taken[i]) == GN_OK && access(path, F_OK) == 0 &&
            (i == 0 || access(restoring, F_OK) != 0)) {
            err = fail_backup(why, GN_E_EXISTS, "refusing to overwrite", path,
                              "choose another --data-dir, or move this folder away");
            gn_datadir_close(lock);
            return err;
        }
    return GN_OK;
}

static const char *advice_for(enum gn_err err)
{
    switch ((int)err) {
    case GN_E_AUTH:
        return "the passphrase is wrong, or the file is damaged";
    case GN_E_VERSION:
        return "a newer version of ghostnet created this backup. Restore it with that version";
    case GN_E_MALFORMED:
        return "the file is not a ghostnet backup";
    case GN_E_CLOSED:
        return "the backup is truncated. Check that it was copied completely";
    case GN_E_NO_MEMORY:
        return "decrypting a backup needs 64 MiB of free memory, or 256 MiB if an earlier release created the backup";
    default:
        return "";
    }
}

static enum gn_err fill_target(struct restoring *r, char why[GN_BACKUP_WHY_MAX], int fd)
{
    struct gn_sealed *sealed = NULL;
    remove_tree(r->folder, RESTORING, false);
    enum gn_err err = gn_sealed_open(&sealed, fd, r->job->passphrase);
    if (!err)
        err = unpack(r, sealed);
    gn_sealed_close(sealed);
    if (r->fd >= 0)
        (void)close(r->fd);
    const bool unpacked = !err;
    if (unpacked)
        err = move_into_place(r);
    if (err)
        (void)fail_backup(why, err, *advice_for(err) ? "cannot restore" : "cannot write",
                          *advice_for(err) ? r->job->file : r->path, advice_for(err));
    if (!err || !unpacked) /* After a failed move, the temporary folder stays as a marker that allows a retry. */
        remove_tree(r->folder, RESTORING, false);
    return err;
}

enum gn_err gn_backup_restore(char why[GN_BACKUP_WHY_MAX], const struct gn_backup_job *job)
{
    const char *folder = job->folder, *file = job->file;
    struct restoring r = {.job = job, .fd = -1};
    struct gn_datadir lock;
    enum gn_err err = gn_datadir_join(r.top, folder, RESTORING);
    if (err)
        return fail_backup(why, err, "cannot use the data folder", folder, "use a shorter path");
    const int fd = open(file, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return fail_backup(why, gn_err_from_errno(errno), "cannot read", file, "");
    err = lock_target(&lock, why, folder, r.top);
    if (!err) {
        r.folder = lock.path;
        err = fill_target(&r, why, fd);
        gn_datadir_close(&lock);
    }
    (void)close(fd);
    return err;
}
