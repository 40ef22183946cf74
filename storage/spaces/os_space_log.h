/* storage/spaces/os_space_log.h - the file that makes a batch durable before LMDB has committed it.
 *
 * The records (wal_record.h) are also kept in memory, so that they can be replayed while the disk is failing. This
 * module is internal to storage/spaces. A function that returns an int returns 0 or an errno value.
 */
#ifndef GN_STORAGE_SPACES_OS_SPACE_LOG_H
#define GN_STORAGE_SPACES_OS_SPACE_LOG_H

#include "base/alloc.h"
#include "base/buffer.h"
#include "storage/spaces/wal_record.h"

#define GN_SPACE_LOG_FILE "log"
#define GN_SPACE_RECEIPT_FILE "receipt" /* Inside the log, the receipt would add a block to each sync. */
/* Bounds of the limit on the total size of the records that wait for a checkpoint. */
#define GN_SPACE_LOG_MIN ((size_t)24 << 20U)
#define GN_SPACE_LOG_MAX ((size_t)64 << 20U)

struct gn_space_log {
    const struct gn_alloc *alloc;
    const char *folder;
    bool no_sync;
    int fd, receipt_fd;
    uint64_t generation;
    uint32_t number;          /* The number of the next record. */
    struct gn_buffer frozen;  /* The records of a background checkpoint, which a worker thread may be reading. */
    struct gn_buffer records; /* The later durable records, the unsynced record, and the record of the open batch. */
    size_t durable_len;
    /* The size of the record that awaits its sync, or 0. No record is written before its predecessor is durable, so a
     * power cut can damage only the last record. */
    size_t unsynced_len;
    size_t limit;      /* `records` must fit into this many bytes. */
    uint64_t ceiling;  /* The argument of gn_space_log_restrict. */
    size_t start, end; /* The part of the file that `records` may use. */
    size_t offset;     /* The position of the next record in the file. */
    size_t allocated;  /* The file has been written up to this offset, so a sync need not change its metadata. */
    /* After an error and after gn_space_log_load, this flag is false until gn_space_log_restart. */
    bool is_usable;
    struct gn_wal_scan loaded; /* The findings of gn_space_log_load. */
};

/* Borrows `alloc` and `folder`. Does not touch the disk. */
void gn_space_log_init(struct gn_space_log *log, const struct gn_alloc *alloc, const char *folder, bool no_sync);
void gn_space_log_fini(struct gn_space_log *log);

/* Returns the size of the log in `folder`, or -1 if there is no log. */
int64_t gn_space_log_size(const char *folder);
/* Returns true if `folder` has a log but no database file. A crash cannot cause this, because the log is created last.
 */
bool gn_space_log_lacks_database(const char *folder);

/* Reads the intact records from `first` on, and syncs the file. Returns EBADMSG if acknowledged records may be missing.
 * `needs_magic` is false for a log of format 4. */
int gn_space_log_load(struct gn_space_log *log, struct gn_wal_position first, bool needs_magic);
struct gn_slice gn_space_log_durable(const struct gn_space_log *log);
bool gn_space_log_has_records(const struct gn_space_log *log); /* Ignores the open batch. */
/* Returns true if the file has been used since the last restart or rewind, or is still large. Each of those calls
 * frees only a part of the file. */
bool gn_space_log_needs_restart(const struct gn_space_log *log);
bool gn_space_log_is_filling(const struct gn_space_log *log); /* Returns true if a checkpoint should start. */

/* Adds an operation to the record of the open batch. */
int gn_space_log_add(struct gn_space_log *log, const struct gn_wal_operation *op);
/* Returns the operations of the open batch. */
struct gn_slice gn_space_log_pending(const struct gn_space_log *log);
/* Returns true if the log is usable, and the open batch has an operation and fits. */
bool gn_space_log_can_commit(const struct gn_space_log *log);
/* Writes the record of the open batch. After a success, the next two functions must follow. */
int gn_space_log_append(struct gn_space_log *log);
int gn_space_log_sync(const struct gn_space_log *log); /* Any thread may call this function. */
/* Applies the result `rc` of the sync. An error discards the unsynced record and the record of the open batch. */
void gn_space_log_finish_sync(struct gn_space_log *log, int rc);
void gn_space_log_rollback(struct gn_space_log *log);

/* Keeps the limit on the records at about `bytes` or less. 0 removes the restriction at the next checkpoint. */
void gn_space_log_restrict(struct gn_space_log *log, uint64_t bytes);
/* Moves the durable records to log->frozen, and makes room for about `wanted` more bytes. No record may be unsynced. */
int gn_space_log_freeze(struct gn_space_log *log, uint64_t wanted);
/* Gives the frozen records to the caller, and reuses their part of the file. LMDB must have committed them. */
struct gn_buffer gn_space_log_release(struct gn_space_log *log);

/* Continues at the start of the file, without a sync. The log must have no records. */
void gn_space_log_rewind(struct gn_space_log *log);

/* Creates the file durably if it is missing, and leaves its records unchanged. The file must not have format 4. */
int gn_space_log_create(struct gn_space_log *log);
/* These two functions discard all records, which LMDB must have committed. The first starts a new generation in the
 * created file, with room for about `wanted` bytes. The second deletes the file. */
void gn_space_log_restart(struct gn_space_log *log, uint64_t generation, uint64_t wanted);
void gn_space_log_remove(struct gn_space_log *log);

#endif
