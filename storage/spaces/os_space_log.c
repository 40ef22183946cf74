/* storage/spaces/os_space_log.c - appends records to the log file, syncs them, and reads them after a crash. */
#include "storage/spaces/os_space_log.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_file.h"
#include "base/os_io.h"

/* The file grows in steps of this size, which are filled with zeros. fallocate would not help, because the first write
 * to each of its blocks still changes the file's metadata. */
#define STEP ((size_t)256 << 10U)
#define SHRINK_MAX ((size_t)8 << 20U) /* A file system can need a millisecond to free each MiB. */
#define LOG_FILE_MAX (2U * GN_SPACE_LOG_MAX)

static void name_log(const struct gn_space_log *log, char out[PATH_MAX])
{
    (void)snprintf(out, PATH_MAX, "%s/" GN_SPACE_LOG_FILE, log->folder);
}

static void name_receipt(const struct gn_space_log *log, char out[PATH_MAX])
{
    (void)snprintf(out, PATH_MAX, "%s/" GN_SPACE_RECEIPT_FILE, log->folder);
}

void gn_space_log_init(struct gn_space_log *log, const struct gn_alloc *alloc, const char *folder, bool no_sync)
{
    *log = (struct gn_space_log){.alloc = alloc, .folder = folder, .no_sync = no_sync, .fd = -1, .receipt_fd = -1};
}

void gn_space_log_fini(struct gn_space_log *log)
{
    if (log->fd >= 0)
        (void)close(log->fd);
    if (log->receipt_fd >= 0)
        (void)close(log->receipt_fd);
    gn_buffer_fini(&log->frozen, log->alloc);
    gn_buffer_fini(&log->records, log->alloc);
    gn_space_log_init(log, log->alloc, log->folder, log->no_sync);
}

/* ---- Reading ---- */

/* The step in which a record ends is synced before the next record is written, so no crash can shorten that step. */
static bool is_log_truncated(const struct gn_wal_scan *scan, size_t file_len)
{
    return scan->has_magic && scan->last_at > GN_WAL_BLOCK && scan->last_at > file_len / STEP * STEP;
}

/* Returns an empty slice if the receipt cannot be read. */
static struct gn_slice read_receipt(const struct gn_space_log *log, uint8_t out[GN_WAL_RECEIPT])
{
    char path[PATH_MAX];
    size_t len = 0;
    name_receipt(log, path);
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    const bool is_read = fd >= 0 && !gn_os_io_read_at(fd, out, GN_WAL_RECEIPT, &len, 0);
    if (fd >= 0)
        (void)close(fd);
    return gn_slice_of(out, is_read ? len : 0);
}

static int read_records(struct gn_space_log *log, int fd, struct gn_wal_position first)
{
    struct stat st;
    size_t file_len = 0;
    uint8_t receipt[GN_WAL_RECEIPT];
    if (fstat(fd, &st) != 0)
        return errno;
    if (st.st_size == 0)
        return 0;
    const size_t cap = (uint64_t)st.st_size < LOG_FILE_MAX ? (size_t)st.st_size : LOG_FILE_MAX;
    uint8_t *records = gn_buffer_room(&log->records, log->alloc, cap);
    uint8_t *file = records ? gn_alloc_resize(log->alloc, NULL, cap) : NULL;
    if (!file)
        return ENOMEM;
    const int rc = gn_os_io_read_at(fd, file, cap, &file_len, 0) ? errno : 0;
    if (rc == 0)
        log->loaded = gn_wal_record_scan(records, gn_slice_of(file, file_len), read_receipt(log, receipt), first);
    gn_alloc_free(log->alloc, file);
    if (rc)
        return rc;
    log->loaded.has_gap |= is_log_truncated(&log->loaded, file_len);
    const size_t len = log->loaded.len;
    /* A killed process may have written a record without syncing it. Without this sync, the node could acknowledge
     * the record's entries to other members, and then lose them in a power cut. */
    if (len > 0 && !log->no_sync && fdatasync(fd) != 0)
        return errno;
    gn_buffer_grow(&log->records, len);
    log->durable_len = len;
    return 0;
}

int64_t gn_space_log_size(const char *folder)
{
    char path[PATH_MAX];
    struct stat st;
    name_log(&(struct gn_space_log){.folder = folder}, path);
    return stat(path, &st) == 0 ? (int64_t)st.st_size : -1;
}

bool gn_space_log_lacks_database(const char *folder)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/data.mdb", folder);
    return gn_space_log_size(folder) >= 0 && access(path, F_OK) != 0 && errno == ENOENT;
}

int gn_space_log_load(struct gn_space_log *log, struct gn_wal_position first, bool needs_magic)
{
    char path[PATH_MAX];
    name_log(log, path);
    log->generation = first.generation;
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0)
        return errno;
    const int rc = read_records(log, fd, first);
    (void)close(fd);
    return rc == 0 && (log->loaded.has_gap || (needs_magic && !log->loaded.has_magic)) ? EBADMSG : rc;
}

struct gn_slice gn_space_log_durable(const struct gn_space_log *log)
{
    return gn_slice_of(log->records.data, log->durable_len);
}

bool gn_space_log_has_records(const struct gn_space_log *log)
{
    return log->durable_len > 0 || log->unsynced_len > 0 || log->frozen.len > 0;
}

bool gn_space_log_needs_restart(const struct gn_space_log *log)
{
    return log->offset > GN_WAL_BLOCK || log->allocated > STEP;
}

bool gn_space_log_is_filling(const struct gn_space_log *log)
{
    /* All members log the same writes. The random generation keeps their checkpoints from starting together. */
    const size_t threshold = log->limit / 2U + (size_t)(log->generation % (log->limit / 4U));
    return log->records.len >= threshold || log->offset - log->start >= GN_SPACE_LOG_MAX / 2U;
}

/* ---- Appending ---- */

static size_t open_record_at(const struct gn_space_log *log)
{
    return log->durable_len + log->unsynced_len;
}

int gn_space_log_add(struct gn_space_log *log, const struct gn_wal_operation *op)
{
    const size_t head = log->records.len == open_record_at(log) ? GN_WAL_RECORD_HEAD : 0;
    const size_t len = head + GN_WAL_OPERATION_HEAD + op->key.len + op->value.len;
    uint8_t *room = gn_buffer_room(&log->records, log->alloc, len + GN_WAL_RECORD_TAIL);
    if (!room)
        return ENOMEM;
    gn_wal_record_write_operation(room + head, op);
    gn_buffer_grow(&log->records, len);
    return 0;
}

struct gn_slice gn_space_log_pending(const struct gn_space_log *log)
{
    const size_t at = open_record_at(log) + GN_WAL_RECORD_HEAD;
    return log->records.len > at ? gn_slice_of(log->records.data + at, log->records.len - at) : gn_slice_of(NULL, 0);
}

static size_t clamp_log_limit(uint64_t wanted)
{
    return wanted < GN_SPACE_LOG_MIN ? GN_SPACE_LOG_MIN : wanted > GN_SPACE_LOG_MAX ? GN_SPACE_LOG_MAX : (size_t)wanted;
}

bool gn_space_log_can_commit(const struct gn_space_log *log)
{
    GN_CHECK(log->unsynced_len == 0);
    const size_t len = log->records.len - log->durable_len;
    const size_t end = log->offset + gn_wal_record_padded(len + GN_WAL_RECORD_TAIL);
    /* One batch may exceed a restricted limit, because a commit without the log would block the caller's thread. */
    const size_t limit = gn_space_log_has_records(log) ? log->limit : clamp_log_limit(log->limit);
    return log->is_usable && len > 0 && log->records.len <= limit && end <= log->end && log->number < INT32_MAX;
}

/* Writes the open record, and fills the rest of the step with zeros if the record has extended the file. */
static int write_record(struct gn_space_log *log)
{
    const size_t len = log->records.len - log->durable_len, end = log->offset + len;
    const size_t zeros = end > log->allocated ? STEP - end % STEP : 0;
    if (zeros > 0) {
        uint8_t *room = gn_buffer_room(&log->records, log->alloc, zeros);
        if (!room)
            return ENOMEM;
        memset(room, 0, zeros);
        log->allocated = end + zeros;
    }
    const uint8_t *record = log->records.data + log->durable_len;
    return gn_os_io_write_at(log->fd, record, len + zeros, log->offset) ? errno : 0;
}

/* The receipt needs no sync and no error handling, because its absence only hides later damage to the last records. */
static void write_receipt(const struct gn_space_log *log)
{
    uint8_t receipt[GN_WAL_RECEIPT];
    gn_wal_record_finish(receipt, sizeof receipt, log->generation, log->number);
    (void)!gn_os_io_write_at(log->receipt_fd, receipt, sizeof receipt, 0);
}

int gn_space_log_append(struct gn_space_log *log)
{
    GN_CHECK(gn_space_log_can_commit(log));
    gn_buffer_grow(&log->records, GN_WAL_RECORD_TAIL);
    log->unsynced_len = log->records.len - log->durable_len;
    gn_wal_record_finish(log->records.data + log->durable_len, log->unsynced_len, log->generation, log->number);
    const int rc = write_record(log);
    if (rc)
        gn_space_log_finish_sync(log, rc);
    return rc;
}

int gn_space_log_sync(const struct gn_space_log *log)
{
    return log->no_sync || fdatasync(log->fd) == 0 ? 0 : errno;
}

void gn_space_log_finish_sync(struct gn_space_log *log, int rc)
{
    static const uint8_t no_record[GN_WAL_RECORD_HEAD];
    const size_t len = log->unsynced_len;
    GN_CHECK(len > 0);
    log->unsynced_len = 0;
    if (rc == 0) {
        log->number++;
        log->offset += gn_wal_record_padded(len);
        log->durable_len += len;
        write_receipt(log);
        return;
    }
    /* Linux marks the pages as clean after a failed sync, so a later sync would succeed without writing them. No
     * record may follow this one, and the next generation starts with an empty file. The record is also invalidated, so
     * that a restart does not replay a batch that was reported as failed. */
    (void)!gn_os_io_write_at(log->fd, no_record, sizeof no_record, log->offset);
    log->is_usable = false;
    log->allocated = 0;
    gn_space_log_rollback(log);
}

void gn_space_log_rollback(struct gn_space_log *log)
{
    log->records.len = open_record_at(log);
}

/* ---- Checkpoints ---- */

void gn_space_log_restrict(struct gn_space_log *log, uint64_t bytes)
{
    log->ceiling = bytes;
    if (bytes > 0 && bytes < log->limit)
        log->limit = bytes < STEP ? STEP : (size_t)bytes;
}

int gn_space_log_freeze(struct gn_space_log *log, uint64_t wanted)
{
    struct gn_buffer open_record = {0};
    const size_t len = log->records.len - log->durable_len;
    GN_CHECK(log->is_usable && !log->frozen.data && log->durable_len > 0 && log->unsynced_len == 0);
    uint8_t *room = gn_buffer_room(&open_record, log->alloc, len + GN_WAL_RECORD_TAIL);
    if (!room)
        return ENOMEM;
    memcpy(room, log->records.data + log->durable_len, len);
    gn_buffer_grow(&open_record, len);
    gn_space_log_rollback(log);
    log->frozen = log->records;
    log->records = open_record;
    log->durable_len = 0;
    log->limit = clamp_log_limit(wanted);
    gn_space_log_restrict(log, log->ceiling);
    if (log->start >= log->limit / 2U) {
        log->end = log->start;
        log->offset = GN_WAL_BLOCK;
    }
    log->start = log->offset;
    return 0;
}

struct gn_buffer gn_space_log_release(struct gn_space_log *log)
{
    const struct gn_buffer frozen = log->frozen;
    log->frozen = (struct gn_buffer){0};
    log->end = LOG_FILE_MAX;
    return frozen;
}

int gn_space_log_create(struct gn_space_log *log)
{
    char path[PATH_MAX];
    if (log->fd >= 0)
        return 0;
    name_log(log, path);
    const int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0600);
    if (fd < 0)
        return errno;
    if (gn_os_io_write_at(fd, GN_WAL_MAGIC, sizeof GN_WAL_MAGIC, 0) ||
        (!log->no_sync && (fdatasync(fd) != 0 || gn_os_file_sync_dir(log->folder)))) {
        (void)close(fd);
        return EIO;
    }
    log->fd = fd;
    name_receipt(log, path);
    log->receipt_fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0600);
    return 0;
}

void gn_space_log_restart(struct gn_space_log *log, uint64_t generation, uint64_t wanted)
{
    gn_buffer_fini(&log->frozen, log->alloc);
    gn_buffer_fini(&log->records, log->alloc);
    log->generation = generation;
    log->limit = clamp_log_limit(wanted);
    gn_space_log_restrict(log, log->ceiling);
    log->number = 0;
    log->durable_len = 0;
    gn_space_log_rewind(log);
}

void gn_space_log_rewind(struct gn_space_log *log)
{
    const bool keeps_size = log->allocated > 0 && log->allocated <= STEP;
    GN_CHECK(log->fd >= 0 && !gn_space_log_has_records(log));
    log->start = log->offset = GN_WAL_BLOCK;
    log->end = LOG_FILE_MAX;
    if (!keeps_size)
        log->allocated = log->allocated > SHRINK_MAX ? log->allocated - SHRINK_MAX
                         : log->allocated            ? STEP
                                                     : GN_WAL_BLOCK;
    log->is_usable = keeps_size || ftruncate(log->fd, (off_t)log->allocated) == 0;
}

void gn_space_log_remove(struct gn_space_log *log)
{
    char path[PATH_MAX];
    name_log(log, path);
    gn_space_log_fini(log);
    (void)unlink(path);
    name_receipt(log, path);
    (void)unlink(path);
}
