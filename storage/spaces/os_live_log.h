/* storage/spaces/os_live_log.h - reads the write-ahead log of spaces while another process appends to it. */
#ifndef GN_STORAGE_SPACES_OS_LIVE_LOG_H
#define GN_STORAGE_SPACES_OS_LIVE_LOG_H

#include "base/alloc.h"
#include "base/err.h"
#include "storage/spaces/wal_record.h"

typedef enum gn_err (*gn_live_log_fn)(void *data, uint64_t offset, struct gn_slice bytes);

/* Finds the first record that the database file `fd` lacks. Returns GN_E_NOT_FOUND if the database does not use its
 * log, or an error of gn_lmdb_check_file. */
GN_MUST_CHECK enum gn_err gn_live_log_position(const struct gn_alloc *alloc, struct gn_wal_position *out, int fd);
/* Passes to `fn` the start of the log file `fd`, and the consecutive records from `first` on. These include all records
 * that were complete before the call, provided that the database has no commit meanwhile. Sets `*size` to the length of
 * a valid log that has those parts. Returns GN_E_CORRUPT, without calling `fn`, if the file lacks GN_WAL_MAGIC. */
GN_MUST_CHECK enum gn_err gn_live_log_read(const struct gn_alloc *alloc, uint64_t *size, int fd,
                                           struct gn_wal_position first, gn_live_log_fn fn, void *data);

#endif
