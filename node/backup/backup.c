/* node/backup/backup.c - writes a node's files to a backup and restores them. */
#include "node/backup/backup.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/os_file.h"
#include "base/os_io.h"
#include "base/os_rename.h"
#include "base/os_sync.h"
#include "node/backup/entries.h"
#include "node/backup/os_saved.h"
#include "node/backup/os_sealed.h"
#include "node/backup/settle.h"
#include "node/backup/snapshot.h"
#include "node/spaces/marker.h"
#include "node/system/os_datadir.h"
#include "node/system/private_network.h"
#include "overlay/files/manifest.h"
#include "overlay/files/private.h"
#include "overlay/sodium_crypto.h"

#define RESTORING "restore.part" /* The subfolder of the data folder into which a backup is unpacked first. */
#define COPIES "backup"          /* The subfolder of gn_backup_remove_copies. */
#define IDENTITY_FILE "identity.key"
#define SETTINGS_FILE "config.ini"
#define STORE_FILE "store/data.mdb"
#define LINKS_MAX 40U   /* Linux follows no more symbolic links in one path. */
#define OMITTED_MAX 32U /* Maximum number of foreign files in the data folder that a backup names. */
#define NS_PER_SECOND INT64_C(1000000000)

static enum gn_err fail_backup(char why[GN_BACKUP_WHY_MAX], enum gn_err err, const char *what, const char *path,
                               const char *advice)
{
    (void)snprintf(why, GN_BACKUP_WHY_MAX, "%s %.300s: %s%s%s", what, path, gn_err_text(err), *advice ? ": " : "",
                   advice);
    return err;
}

static enum gn_err make_parent_folders(char *path)
{
    char *slash = strrchr(path, '/');
    *slash = '\0';
    const enum gn_err err = gn_os_file_mkdirs(path, 0700);
    *slash = '/';
    return err;
}

/* ---- Removing scratch folders ---- */

/* A subfolder of the data folder that has the same layout as the data folder. */
struct scratch {
    char top[PATH_MAX];
    bool only_databases;
};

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
    if (entry && (!s->only_databases || gn_saved_is_database(entry)) && gn_datadir_join(full, s->top, path) == GN_OK) {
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
    remove_tree(folder, COPIES, true);
}

/* ---- Saving ------------------------------------------------------------------------------------------------------ */

struct saving {
    const struct gn_backup_job *job;
    struct gn_sealed *out;
    int fd;
    bool has_write_error;
    bool has_network_key; /* The backup already has a file GN_BACKUP_NETWORK_KEY. */
    char path[PATH_MAX];  /* The file that is being read. */
    unsigned omitted;
};

static enum gn_err seal_bytes(struct saving *s, struct gn_slice bytes)
{
    const enum gn_err err = gn_sealed_write(s->out, bytes);
    s->has_write_error = err != GN_OK;
    return err;
}

/* Encrypts exactly `size` bytes from `fd`, as declared in the entry's header. Returns GN_E_CHANGED if the file is
 * shorter. */
static enum gn_err seal_content(struct saving *s, int fd, uint64_t size)
{
    uint8_t buffer[GN_SEALED_PIECE];
    enum gn_err err = GN_OK;
    while (!err && size > 0) {
        const ssize_t n = read(fd, buffer, size < sizeof buffer ? (size_t)size : sizeof buffer);
        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0)
            return n < 0 ? gn_err_from_errno(errno) : GN_E_CHANGED;
        err = seal_bytes(s, gn_slice_of(buffer, (size_t)n));
        size -= (uint64_t)n;
    }
    return err;
}

static bool is_user_content(const char *path, int fd)
{
    uint8_t start[16];
    const char *suffix = strrchr(path, '.');
    const ssize_t len = pread(fd, start, sizeof start, 0);
    const struct gn_slice head = gn_slice_of(start, len > 0 ? (size_t)len : 0);
    return suffix && strcmp(suffix, ".data") == 0 && !gn_manifest_is_claimed(head) &&
           !gn_private_bitmap_is_claimed(head);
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
        err = seal_bytes(s, gn_slice_of(head, len));
        if (!err)
            err = seal_content(s, fd, (uint64_t)st.st_size);
    }
    (void)close(fd);
    return err;
}

/* Records a name that the backup lacks, so that the restore can repeat it. */
static enum gn_err seal_omission(struct saving *s, const char *name)
{
    uint8_t head[GN_ENTRY_HEAD_MAX];
    return seal_bytes(s, gn_slice_of(head, gn_entry_write_named(head, GN_ENTRY_OMITTED, 0, 0, name)));
}

static bool is_the_backup(const struct saving *s, const char *name)
{
    char path[PATH_MAX];
    struct stat a, b;
    return gn_datadir_join(path, s->job->folder, name) == GN_OK && stat(path, &a) == 0 && fstat(s->fd, &b) == 0 &&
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
    if (strcmp(path, IDENTITY_FILE) == 0 || strcmp(path, SETTINGS_FILE) == 0 || gn_saved_is_database(entry) ||
        (s->has_network_key && strcmp(path, GN_BACKUP_NETWORK_KEY) == 0))
        return GN_OK;
    enum gn_err err = gn_datadir_join(s->path, s->job->folder, path);
    if (!err)
        err = seal_file(s, path);
    return err == GN_E_NOT_FOUND ? GN_OK : err;
}

static enum gn_err seal_piece(void *saving, const char *path, uint64_t offset, struct gn_slice bytes)
{
    uint8_t head[GN_ENTRY_HEAD_MAX];
    const size_t len = gn_entry_write_named(head, GN_ENTRY_PIECE, bytes.len, (int64_t)offset, path);
    const enum gn_err err = seal_bytes(saving, gn_slice_of(head, len));
    return err ? err : seal_bytes(saving, bytes);
}

static const char *describe_snapshot_error(enum gn_err err)
{
    if (err == GN_E_FULL)
        return "the node changes them faster than the backup is written, and there is no room for the difference. Use "
               "a faster destination, or set TMPDIR to a larger disk";
    if (err == GN_E_CHANGED)
        return "the node has overwritten them, probably while this command was paused. Try again, or stop the "
               "node first";
    return gn_err_text(err);
}

static enum gn_err seal_databases(struct saving *s, char why[GN_BACKUP_WHY_MAX])
{
    const enum gn_err err = gn_snapshot_read(s->job->folder, s->job->is_running, seal_piece, s);
    if (err && !s->has_write_error)
        (void)snprintf(why, GN_BACKUP_WHY_MAX, "cannot back up the databases in %.300s: %s", s->job->folder,
                       describe_snapshot_error(err));
    return err;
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

/* Returns true if `path` means the same file in every process. A relative path does not, and neither does a chain of
 * links that leads into /proc, as /dev/stdin and /dev/fd/3 do. */
static bool is_same_in_every_process(const char *path)
{
    char link[PATH_MAX], target[PATH_MAX];
    (void)snprintf(link, sizeof link, "%s", path);
    for (unsigned i = 0; link[0] == '/' && i < LINKS_MAX; i++) {
        struct statfs fs;
        const int fd = open(link, O_PATH | O_NOFOLLOW | O_CLOEXEC);
        if (fd < 0)
            return false;
        const bool is_outside_proc = fstatfs(fd, &fs) == 0 && fs.f_type != PROC_SUPER_MAGIC;
        (void)close(fd);
        const ssize_t len = readlink(link, target, sizeof target);
        if (!is_outside_proc || len <= 0)
            return is_outside_proc;
        const size_t folder_len = target[0] == '/' ? 0 : (size_t)(strrchr(link, '/') + 1 - link);
        if (folder_len + (size_t)len >= sizeof link)
            return false;
        memcpy(link + folder_len, target, (size_t)len);
        link[folder_len + (size_t)len] = '\0';
    }
    return false;
}

/* A private node cannot start without its key, which is usually outside the data folder. An unreadable key only warns,
 * because a credential of systemd exists only while the service runs. */
static enum gn_err seal_network_key(struct saving *s)
{
    if (!gn_private_network_key_path(s->path, s->job->folder))
        return GN_OK;
    const bool is_readable = is_same_in_every_process(s->path) && access(s->path, R_OK) == 0;
    const enum gn_err err = is_readable ? seal_file(s, GN_BACKUP_NETWORK_KEY) : GN_E_NOT_FOUND;
    s->has_network_key = !err;
    if (err != GN_E_NOT_FOUND)
        return err;
    gn_backup_notice(s->job->notices,
                     "the backup does not include the network key, because the file %.300s cannot be read. Keep a "
                     "separate copy of that key",
                     s->path);
    return seal_omission(s, s->path);
}

static enum gn_err seal_all(struct saving *s, char why[GN_BACKUP_WHY_MAX])
{
    uint8_t end[GN_ENTRY_HEAD];
    enum gn_err err = gn_datadir_join(s->path, s->job->folder, IDENTITY_FILE);
    if (!err)
        err = seal_file(s, IDENTITY_FILE);
    if (!err)
        err = seal_settings(s);
    if (!err)
        err = seal_network_key(s);
    if (!err)
        err = seal_databases(s, why);
    if (!err)
        err = gn_saved_each(s->job->folder, seal_live_file, s);
    gn_entry_write_head(end, GN_ENTRY_END, 0);
    if (!err)
        err = seal_bytes(s, gn_slice_of(end, sizeof end));
    if (err && !*why && !s->has_write_error)
        return fail_backup(why, err, "cannot back up", s->path, "");
    return err ? err : gn_sealed_finish(s->out);
}

/* Leaves `why` empty after an error of the output. */
static enum gn_err write_backup(char why[GN_BACKUP_WHY_MAX], const struct gn_backup_job *job, int fd)
{
    struct saving s = {.job = job, .fd = fd};
    struct stat st;
    enum gn_err err = gn_sealed_create(&s.out, fd, GN_SEALED_FORMAT_4, job->passphrase);
    if (!err)
        err = seal_all(&s, why);
    gn_sealed_close(s.out);
    return !err && fstat(fd, &st) == 0 && S_ISREG(st.st_mode) && fsync(fd) != 0 ? gn_err_from_errno(errno) : err;
}

/* Creates the unfinished backup, and sets `path` to a path of that file. If possible, the file has no name in `folder`,
 * so that it vanishes when the process is killed. */
static int create_unfinished(char path[PATH_MAX], bool *is_named, const char *folder)
{
    const int fd = access("/proc/self/fd", X_OK) == 0 ? open(folder, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600) : -1;
    (void)snprintf(path, PATH_MAX, "/proc/self/fd/%d", fd);
    if (fd >= 0)
        return fd;
    *is_named = true;
    errno = ENAMETOOLONG;
    return gn_datadir_join(path, folder, ".ghostnet-unfinished-XXXXXX") ? -1 : mkostemp(path, O_CLOEXEC);
}

static enum gn_err write_backup_file(char why[GN_BACKUP_WHY_MAX], const struct gn_backup_job *job)
{
    char folder[PATH_MAX], path[PATH_MAX];
    const char *file = job->file, *slash = strrchr(file, '/');
    bool is_named = false;
    (void)snprintf(folder, sizeof folder, "%.*s", slash ? (int)(slash - file) + 1 : 1, slash ? file : ".");
    const int fd = create_unfinished(path, &is_named, folder);
    if (fd < 0)
        return gn_err_from_errno(errno);
    enum gn_err err = write_backup(why, job, fd);
    if (!err && !is_named && linkat(AT_FDCWD, path, AT_FDCWD, file, AT_SYMLINK_FOLLOW) != 0)
        err = gn_err_from_errno(errno);
    if (close(fd) != 0 && !err)
        err = gn_err_from_errno(errno);
    if (!err && is_named) {
        const int error =
            gn_os_rename_no_replace(AT_FDCWD, path, AT_FDCWD, file, GN_OS_RENAME_MAY_LINK | GN_OS_RENAME_MAY_CLAIM);
        err = error ? gn_err_from_errno(error) : GN_OK;
    }
    if (err && is_named)
        (void)unlink(path);
    if (err)
        return err;
    /* The user may delete the node next. A folder that is writable but not readable cannot be synced. */
    err = gn_os_file_sync_dir(folder);
    return err == GN_E_PERMISSION ? GN_OK : err;
}

enum gn_err gn_backup_save(char why[GN_BACKUP_WHY_MAX], const struct gn_backup_job *job)
{
    char spaces[PATH_MAX];
    why[0] = '\0';
    if (gn_datadir_join(spaces, job->folder, "spaces") == GN_OK && gn_spaces_marker_check(why, spaces))
        return GN_E_IO;
    const enum gn_err err = job->has_fd ? write_backup(why, job, job->fd) : write_backup_file(why, job);
    if (!err || *why)
        return err;
    return fail_backup(why, err, "cannot write", job->file,
                       err == GN_E_EXISTS      ? "an existing backup is never overwritten. Choose another file name"
                       : err == GN_E_NO_SPACE  ? "choose a larger disk, or use --no-content"
                       : err == GN_E_NO_MEMORY ? "encrypting a backup needs 64 MiB of free memory"
                                               : "");
}

/* ---- Reading ---- */

static const char *advice_for(enum gn_err err)
{
    switch ((int)err) {
    case GN_E_AUTH:
        return "the passphrase is wrong, or the file is damaged or truncated";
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

/* Sets `*rejected` to the error of `fn`. */
static enum gn_err read_parts(struct gn_sealed *in, enum gn_err *rejected, const struct gn_backup_notices *notices,
                              gn_backup_part_fn fn, void *data)
{
    struct gn_entries_reader reader = {.head_len = 0};
    bool has_identity = false;
    enum gn_err err = GN_OK;
    for (bool last = false; !err && !last;) {
        struct gn_slice piece;
        err = gn_sealed_read(in, &piece, &last);
        while (!err && piece.len > 0) {
            struct gn_entries_part part;
            err = gn_entries_next(&reader, &part, &piece);
            if (part.entry == GN_ENTRY_OMITTED) {
                gn_backup_notice(notices, "the backup does not include %s%s", reader.path,
                                 reader.path[0] == '/' ? "" : " of the original data folder");
            } else if (part.entry != GN_ENTRY_END) {
                has_identity |= strcmp(reader.path, IDENTITY_FILE) == 0;
                err = *rejected = fn(data, &reader, &part);
            }
        }
    }
    return !err && (!reader.ended || !has_identity) ? GN_E_MALFORMED : err;
}

enum gn_err gn_backup_read(char why[GN_BACKUP_WHY_MAX], const struct gn_backup_job *job, gn_backup_part_fn fn,
                           void *data)
{
    struct gn_sealed *in = NULL;
    enum gn_err rejected = GN_OK;
    const int fd = job->has_fd ? job->fd : open(job->file, O_RDONLY | O_CLOEXEC);
    enum gn_err err = fd < 0 ? gn_err_from_errno(errno) : gn_sealed_open(&in, fd, job->passphrase);
    if (!err)
        err = read_parts(in, &rejected, job->notices, fn, data);
    gn_sealed_close(in);
    if (fd >= 0 && !job->has_fd)
        (void)close(fd);
    why[0] = '\0';
    return err && !rejected ? fail_backup(why, err, "cannot read", job->file, advice_for(err)) : err;
}

/* ---- Restoring --------------------------------------------------------------------------------------------------- */

struct restoring {
    const struct gn_backup_job *job;
    const char *folder; /* The absolute path of the data folder. */
    char top[PATH_MAX]; /* The temporary folder that holds the files until all of them are unpacked. */
    char path[PATH_MAX];
    int fd;
    bool has_blobs;
    bool has_all_files; /* False for the formats 1 and 2. */
};

static bool is_blob_file(const char *path)
{
    return gn_layout_saved(path)->kind == GN_LAYOUT_BLOBS;
}

static enum gn_err begin_file(struct restoring *r, const char *path, enum gn_entry entry)
{
    enum gn_err err = gn_datadir_join(r->path, r->top, path);
    if (!err)
        err = make_parent_folders(r->path);
    if (err)
        return err;
    r->has_all_files |= entry == GN_ENTRY_FILE;
    r->has_blobs |= is_blob_file(path);
    r->fd = open(r->path, O_WRONLY | O_CREAT | (entry == GN_ENTRY_PIECE ? 0 : O_EXCL) | O_CLOEXEC | O_NOFOLLOW, 0600);
    return r->fd < 0 ? gn_err_from_errno(errno) : GN_OK;
}

/* Blobs are synced as a batch, because there can be a million. They keep their time, which the index records. */
static enum gn_err complete_file(int fd, const struct gn_entries_reader *reader, enum gn_entry entry)
{
    const int64_t ns = reader->mtime_ns > 0 ? reader->mtime_ns : 0;
    const struct timespec times[] = {{.tv_nsec = UTIME_OMIT},
                                     {.tv_sec = (time_t)(ns / NS_PER_SECOND), .tv_nsec = (long)(ns % NS_PER_SECOND)}};
    const off_t size = (off_t)reader->offset;
    /* A store relies on its free pages when the disk is full, so they must not be holes. */
    if (entry == GN_ENTRY_PIECE && (ftruncate(fd, size) != 0 || (fallocate(fd, 0, 0, size) != 0 && errno == ENOSPC)))
        return gn_err_from_errno(errno);
    if (!is_blob_file(reader->path))
        return fsync(fd) == 0 ? GN_OK : gn_err_from_errno(errno);
    (void)futimens(fd, times); /* A file with a different time is merely hashed again. */
    return gn_os_sync_written(fd) == 0 ? GN_OK : gn_err_from_errno(errno);
}

static enum gn_err write_part(void *data, const struct gn_entries_reader *reader, const struct gn_entries_part *part)
{
    struct restoring *r = data;
    enum gn_err err = part->begins ? begin_file(r, reader->path, part->entry) : GN_OK;
    if (!err)
        err = gn_os_io_write_at(r->fd, part->bytes.data, part->bytes.len, part->offset);
    if (!err && part->completes)
        err = complete_file(r->fd, reader, part->entry);
    if (!err && part->ends) {
        err = close(r->fd) == 0 ? GN_OK : gn_err_from_errno(errno);
        r->fd = -1;
    }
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

static enum gn_err sync_blobs(const char *folder)
{
    const int fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const enum gn_err err = fd >= 0 && gn_os_sync_written_dir(fd, "blobs") == 0 && gn_os_sync_finish(fd) == 0
                                ? GN_OK
                                : gn_err_from_errno(errno);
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
        err = sync_blobs(r->folder);
    if (!err)
        err = settle_restored(r);
    if (!err && !r->has_all_files)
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

static enum gn_err fill_target(struct restoring *r, char why[GN_BACKUP_WHY_MAX])
{
    remove_tree(r->folder, RESTORING, false);
    enum gn_err err = gn_backup_read(why, r->job, write_part, r);
    if (r->fd >= 0)
        (void)close(r->fd);
    const bool unpacked = !err;
    if (unpacked)
        err = move_into_place(r);
    if (err && !*why)
        (void)fail_backup(why, err, "cannot write", r->path, "");
    if (!err || !unpacked) /* After a failed move, the temporary folder stays as a marker that allows a retry. */
        remove_tree(r->folder, RESTORING, false);
    return err;
}

enum gn_err gn_backup_restore(char why[GN_BACKUP_WHY_MAX], const struct gn_backup_job *job)
{
    const char *folder = job->folder;
    struct restoring r = {.job = job, .fd = -1};
    struct gn_datadir lock;
    enum gn_err err = gn_datadir_join(r.top, folder, RESTORING);
    if (err)
        return fail_backup(why, err, "cannot use the data folder", folder, "use a shorter path");
    err = lock_target(&lock, why, folder, r.top);
    if (!err) {
        r.folder = lock.path;
        err = fill_target(&r, why);
        lock.locked_at = 0; /* Restored files keep their old times. */
        gn_datadir_close(&lock);
    }
    return err;
}
