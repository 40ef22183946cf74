/* node/backup/backup.c - writes a node's files to a backup and restores them. */
#include "node/backup/backup.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os_compat_file.h"
#include "base/os_file.h"
#include "node/backup/entries.h"
#include "node/backup/os_sealed.h"
#include "node/system/os_datadir.h"
#include "node/system/os_notify.h"

#define RESTORING "restore.part" /* The subfolder of the data folder into which a backup is unpacked first. */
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

static enum gn_err write_whole(int fd, const uint8_t *data, size_t len)
{
    while (len > 0) {
        const ssize_t n = write(fd, data, len);
        if (n < 0 && errno != EINTR)
            return gn_err_from_errno(errno);
        data += n > 0 ? n : 0;
        len -= n > 0 ? (size_t)n : 0;
    }
    return GN_OK;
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
            err = write_whole(to, buffer, (size_t)n);
        else if (n < 0 && errno != EINTR)
            err = gn_err_from_errno(errno);
        note_copied(&copied, n);
    }
    free(buffer);
    return err;
}

static enum gn_err copy_database(const char *folder, enum gn_entry entry)
{
    char from[PATH_MAX], to[PATH_MAX], below[PATH_MAX];
    enum gn_err err = gn_datadir_join(from, folder, gn_entry_path(entry));
    if (!err)
        err = gn_datadir_join(below, folder, GN_BACKUP_COPIES);
    if (!err)
        err = gn_datadir_join(to, below, gn_entry_path(entry));
    if (err)
        return err;
    const int in = open(from, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (in < 0)
        /* A missing file is not an error, because a node that has never joined a key-value space has no spaces
         * database. */
        return errno == ENOENT ? GN_OK : gn_err_from_errno(errno);
    *strrchr(to, '/') = '\0';
    err = gn_os_file_mkdirs(to, 0700);
    to[strlen(to)] = '/';
    const int out = err ? -1 : open(to, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (!err)
        err = out < 0 ? gn_err_from_errno(errno) : copy_bytes(out, in);
    (void)close(in);
    if (out >= 0 && close(out) != 0 && !err)
        err = gn_err_from_errno(errno);
    return err;
}

enum gn_err gn_backup_copy_databases(const char *folder)
{
    gn_backup_remove_copies(folder);
    enum gn_err err = copy_database(folder, GN_ENTRY_STORE);
    if (!err)
        err = copy_database(folder, GN_ENTRY_SPACES);
    if (err)
        gn_backup_remove_copies(folder);
    return err;
}

/* Removes the known backup files from the subfolder `name`, and then the subfolder if it is empty. */
static void remove_tree(const char *folder, const char *name)
{
    char top[PATH_MAX], path[PATH_MAX];
    if (gn_datadir_join(top, folder, name))
        return;
    for (unsigned i = GN_ENTRY_IDENTITY; i < GN_ENTRY_COUNT; i++)
        if (gn_datadir_join(path, top, gn_entry_path((enum gn_entry)i)) == GN_OK) {
            (void)unlink(path);
            *strrchr(path, '/') = '\0';
            (void)rmdir(path);
        }
    (void)rmdir(top);
}

void gn_backup_remove_copies(const char *folder)
{
    remove_tree(folder, GN_BACKUP_COPIES);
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

static enum gn_err seal_entry(struct gn_sealed *out, char path[PATH_MAX], const char *folder, enum gn_entry entry,
                              bool required)
{
    uint8_t head[GN_ENTRY_HEAD];
    struct stat st;
    enum gn_err err = entry == GN_ENTRY_CONFIG ? gn_datadir_settings(path, folder)
                                               : gn_datadir_join(path, folder, gn_entry_path(entry));
    const int fd = err ? -1 : open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return err ? err : errno == ENOENT && !required ? GN_OK : gn_err_from_errno(errno);
    err = fstat(fd, &st) == 0 ? GN_OK : gn_err_from_errno(errno);
    if (!err) {
        gn_entry_write_head(head, entry, (uint64_t)st.st_size);
        err = gn_sealed_write(out, gn_slice_of(head, sizeof head));
    }
    if (!err)
        err = seal_content(out, fd, (uint64_t)st.st_size);
    (void)close(fd);
    return err;
}

static enum gn_err seal_all(struct gn_sealed *out, char path[PATH_MAX], const char *folder, const char *databases,
                            enum gn_sealed_format format)
{
    uint8_t end[GN_ENTRY_HEAD];
    enum gn_err err = GN_OK;
    for (unsigned i = GN_ENTRY_IDENTITY; !err && i < GN_ENTRY_COUNT; i++) {
        if (i == GN_ENTRY_LIMITS && format == GN_SEALED_FORMAT_1)
            continue;
        const bool database = i == GN_ENTRY_STORE || i == GN_ENTRY_SPACES;
        /* A backup of a running node always includes a copy of its record store. If that copy is missing, it was
         * deleted during the backup. */
        const bool required = i == GN_ENTRY_IDENTITY || (i == GN_ENTRY_STORE && strcmp(databases, folder) != 0);
        err = seal_entry(out, path, database ? databases : folder, (enum gn_entry)i, required);
    }
    gn_entry_write_head(end, GN_ENTRY_END, 0);
    if (!err)
        err = gn_sealed_write(out, gn_slice_of(end, sizeof end));
    return err ? err : gn_sealed_finish(out);
}

static enum gn_sealed_format choose_format(const char *folder)
{
    char path[PATH_MAX];
    const bool has_limits =
        gn_datadir_join(path, folder, gn_entry_path(GN_ENTRY_LIMITS)) == GN_OK && access(path, F_OK) == 0;
    return has_limits ? GN_SEALED_FORMAT_2 : GN_SEALED_FORMAT_1;
}

/* Returns true if the node was started with a configuration file that no longer exists. */
static bool has_lost_settings(char path[PATH_MAX], const char *folder)
{
    char own[PATH_MAX];
    return gn_datadir_settings(path, folder) == GN_OK && access(path, F_OK) != 0 &&
           gn_datadir_join(own, folder, "config.ini") == GN_OK && strcmp(path, own) != 0;
}

enum gn_err gn_backup_save(char why[GN_BACKUP_WHY_MAX], const char *file, const char *folder, const char *databases,
                           struct gn_slice passphrase)
{
    char path[PATH_MAX];
    struct gn_sealed *sealed = NULL;
    why[0] = '\0';
    (void)snprintf(path, sizeof path, "%s", file);
    const int fd = open(file, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0)
        return fail_backup(why, gn_err_from_errno(errno), "cannot create", file,
                           errno == EEXIST ? "an existing backup is never overwritten. Choose another file name" : "");
    const enum gn_sealed_format format = choose_format(folder);
    enum gn_err err = gn_sealed_create(&sealed, fd, format, passphrase);
    if (!err)
        err = seal_all(sealed, path, folder, databases, format);
    gn_sealed_close(sealed);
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
        return fail_backup(why, err, "cannot back up", path,
                           err == GN_E_NO_MEMORY ? "encrypting a backup needs 64 MiB of free memory" : "");
    }
    if (has_lost_settings(path, folder))
        (void)snprintf(why, GN_BACKUP_WHY_MAX,
                       "the backup does not include the settings, because the file %.300s no longer exists", path);
    return GN_OK;
}

/* ---- Restoring --------------------------------------------------------------------------------------------------- */

struct restoring {
    const char *file; /* The path of the backup file. */
    struct gn_entries_reader reader;
    char top[PATH_MAX]; /* The temporary folder that holds the files until all of them are unpacked. */
    char path[PATH_MAX];
    int fd;
};

static enum gn_err begin_file(struct restoring *r, enum gn_entry entry)
{
    enum gn_err err = gn_datadir_join(r->path, r->top, gn_entry_path(entry));
    if (err)
        return err;
    char *slash = strrchr(r->path, '/');
    *slash = '\0';
    err = gn_os_file_mkdirs(r->path, 0700);
    *slash = '/';
    if (err)
        return err;
    r->fd = open(r->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0600);
    return r->fd < 0 ? gn_err_from_errno(errno) : GN_OK;
}

static enum gn_err end_file(struct restoring *r)
{
    enum gn_err err = fsync(r->fd) == 0 ? GN_OK : gn_err_from_errno(errno);
    if (close(r->fd) != 0 && !err)
        err = gn_err_from_errno(errno);
    r->fd = -1;
    return err;
}

static enum gn_err write_part(struct restoring *r, const struct gn_entries_part *part)
{
    enum gn_err err = part->begins ? begin_file(r, part->entry) : GN_OK;
    if (!err)
        err = write_whole(r->fd, part->bytes.data, part->bytes.len);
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
    if (!err && (!r->reader.ended || !(r->reader.seen & 1U << GN_ENTRY_IDENTITY)))
        err = GN_E_MALFORMED;
    return err;
}

/* Moves the unpacked files into the data folder. The identity is moved and synced last, so an interrupted restore
 * never leaves a usable but incomplete node. An existing config.ini or limits.ini is kept. */
static enum gn_err move_into_place(struct restoring *r, const char *folder)
{
    static const enum gn_entry order[] = {GN_ENTRY_CONFIG, GN_ENTRY_LIMITS, GN_ENTRY_STORE, GN_ENTRY_SPACES,
                                          GN_ENTRY_IDENTITY};
    enum gn_err err = GN_OK;
    for (size_t i = 0; !err && i < sizeof order / sizeof *order; i++) {
        char to[PATH_MAX];
        err = gn_datadir_join(r->path, r->top, gn_entry_path(order[i]));
        if (!err)
            err = gn_datadir_join(to, folder, gn_entry_path(order[i]));
        const bool is_settings = order[i] == GN_ENTRY_CONFIG || order[i] == GN_ENTRY_LIMITS;
        if (err || access(r->path, F_OK) != 0 || (is_settings && access(to, F_OK) == 0))
            continue;
        char *slash = strrchr(to, '/');
        *slash = '\0';
        err = gn_os_file_mkdirs(to, 0700);
        *slash = '/';
        if (!err && rename(r->path, to) != 0)
            err = gn_err_from_errno(errno);
        if (!err)
            err = sync_folder_of(to);
        if (!err)
            err = gn_os_file_sync_dir(folder);
    }
    return err;
}

/* Locks the data folder and checks that it does not hold a node. Existing databases are accepted only if the folder
 * `restoring` shows that an interrupted restore left them. */
static enum gn_err lock_target(struct gn_datadir *lock, char why[GN_BACKUP_WHY_MAX], const char *folder,
                               const char *restoring)
{
    char path[PATH_MAX];
    static const enum gn_entry taken[] = {GN_ENTRY_IDENTITY, GN_ENTRY_STORE, GN_ENTRY_SPACES};
    enum gn_err err = gn_datadir_lock(lock, why, folder);
    if (err == GN_E_LOCKED)
        return fail_backup(why, err, "a node is running on", folder, "stop the node, or choose another --data-dir");
    if (err)
        return err;
    for (size_t i = 0; i < sizeof taken / sizeof *taken; i++)
        if (gn_datadir_join(path, folder, gn_entry_path(taken[i])) == GN_OK && access(path, F_OK) == 0 &&
            (taken[i] == GN_ENTRY_IDENTITY || access(restoring, F_OK) != 0)) {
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

static enum gn_err fill_target(struct restoring *r, char why[GN_BACKUP_WHY_MAX], const char *folder, int fd,
                               struct gn_slice passphrase)
{
    struct gn_sealed *sealed = NULL;
    remove_tree(folder, RESTORING);
    enum gn_err err = gn_sealed_open(&sealed, fd, passphrase);
    if (!err)
        err = unpack(r, sealed);
    gn_sealed_close(sealed);
    if (r->fd >= 0)
        (void)close(r->fd);
    const bool unpacked = !err;
    if (unpacked)
        err = move_into_place(r, folder);
    if (err)
        (void)fail_backup(why, err, *advice_for(err) ? "cannot restore" : "cannot write",
                          *advice_for(err) ? r->file : r->path, advice_for(err));
    if (!err || !unpacked) /* After a failed move, the temporary folder stays as a marker that allows a retry. */
        remove_tree(folder, RESTORING);
    return err;
}

enum gn_err gn_backup_restore(char why[GN_BACKUP_WHY_MAX], const char *folder, const char *file,
                              struct gn_slice passphrase)
{
    struct restoring r = {.file = file, .fd = -1};
    struct gn_datadir lock;
    enum gn_err err = gn_datadir_join(r.top, folder, RESTORING);
    if (err)
        return fail_backup(why, err, "cannot use the data folder", folder, "use a shorter path");
    const int fd = open(file, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return fail_backup(why, gn_err_from_errno(errno), "cannot read", file, "");
    err = lock_target(&lock, why, folder, r.top);
    if (!err) {
        err = fill_target(&r, why, folder, fd, passphrase);
        gn_datadir_close(&lock);
    }
    (void)close(fd);
    return err;
}
