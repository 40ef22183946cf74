/* storage/spaces/lmdb_tables.h - the LMDB tables of the store of spaces, and the batches that change their rows.
 *
 * This module is internal to storage/spaces. Rows are read with LMDB's own functions, but every write must use the
 * functions below, with a key that does not point into the database. A function that returns an int returns an LMDB
 * result.
 */
#ifndef GN_STORAGE_SPACES_LMDB_TABLES_H
#define GN_STORAGE_SPACES_LMDB_TABLES_H

#include <pthread.h>

#include "base/list.h"
#include "base/slice.h"
#include "storage/spaces/lmdb_space.h"
#include "storage/spaces/lmdb_sums.h"
#include "storage/spaces/os_space_log.h"
#include "storage/store/lmdb_env.h"

#define GN_SPACE_VALUE_MAX (GN_SPACE_BYTES_MAX + 7744U) /* Maximum size of the value of a row in any table. */
#define GN_SPACE_FORMAT_NAME "ghostnet spaces"
/* The records that report a space's removed entries are stored as the entries of a second space, whose number has
 * this bit set. They therefore have change numbers and expire like entries, and earlier releases ignore them. */
#define GN_SPACE_REMOVALS 0x80000000U
#define GN_SPACE_NAMED_BYTES 6U
#define GN_SPACE_ROW_KEY_MAX 511U /* LMDB's limit. */

/* The first byte of a key in GN_SPACE_SYSTEM. No sync can replace metadata, so each row of GN_SPACE_INFO has a mirror
 * row with the same value, whose key is GN_SPACE_MIRROR followed by the original key. */
enum { GN_SPACE_MIRROR = 'm', GN_SPACE_AUX_RECORD = 'r', GN_SPACE_AUX_DUE = 'x' };

/* Entries are stored in the order of their change numbers. New entries therefore fill consecutive pages, and only the
 * small index rows are written to random pages.
 *
 * Format 1 stored the row in GN_SPACE_ENTRIES, and the place in GN_SPACE_CHANGES. Such an entry is recognized by the
 * size of these values, and keeps its layout until it is replaced. An upgrade thus needs no time and no disk space. */
enum gn_space_table {
    /* Store-wide rows: the format version ("format"), the generation of the log ("log"), the last change number
     * ("change"), the skipped change numbers
     * ("gaps"), for each space the last forgotten deletion ("horizon"), the mirror rows, and the rows of lmdb_aux.c. */
    GN_SPACE_SYSTEM,
    /* Metadata: space u32, name -> checksum, value. The name of a head (space_row.h) is a zero byte and its number. */
    GN_SPACE_INFO,
    GN_SPACE_ENTRIES, /* Key hash index: space u32, key hash 16 -> change u64 */
    /* Name index: space u32, key -> the first 6 bytes of the key hash. Formats 1 and 2 stored all 16 bytes. */
    GN_SPACE_KEYS,
    GN_SPACE_CHANGES, /* Entries: space u32, change u64 -> checksum, row (space_row.h) */
    GN_SPACE_EXPIRY,  /* Expiry index: discard time u64, space u32, key hash 16 -> empty value */
    /* Sums of entry hashes per key hash prefix: space u32, prefix length u8, prefix digits u16 -> checksum, sum */
    GN_SPACE_SUMS,
    GN_SPACE_TABLES
};

enum gn_space_phase { GN_SPACE_IDLE, GN_SPACE_COMMITTING, GN_SPACE_CATCHING_UP, GN_SPACE_CLOSING };

/* A checkpoint that runs in steps on a worker thread. */
struct gn_space_background {
    pthread_mutex_t lock; /* A step holds this lock, and may use the other fields while `has_step` is true. */
    bool has_step;
    enum gn_space_phase phase;
    struct gn_space_tables *twin; /* A second handle of the database, which has no log file. */
    struct gn_slice frozen;
    struct gn_wal_position next; /* The record that follows the frozen records. */
    size_t copied;               /* The bytes of the later records that the twin has received. */
    unsigned rounds;
    enum gn_err err;
};

/* The sync of the log's last record, which runs on the first thread that gets the lock. */
struct gn_space_sync {
    pthread_mutex_t lock;
    bool is_requested;
    int rc;
};

/* Estimates the number of pages from which a transaction has deleted single entries. */
struct gn_space_scattered {
    uint32_t pages;
    uint64_t last;      /* The change number of the last deleted entry. */
    uint8_t bits[4096]; /* One bit for each counted page. Distant pages can share a bit. */
};

struct gn_space_tables {
    struct gn_lmdb_env env;
    struct gn_space_sums sums;
    struct gn_space_log log;
    struct gn_space_background background;
    struct gn_space_sync sync;
    bool may_have_log; /* False if the row "log" is certainly not on the disk. */
    /* True if the transaction with the log's records was aborted. Reads replay the records, and the next batch must
     * wait for a checkpoint. */
    bool needs_checkpoint;
    uint64_t room;                          /* The result of gn_lmdb_env_room at the last commit. */
    uint64_t changed_rows[GN_SPACE_TABLES]; /* The transaction's writes that may each have changed another page. */
    struct gn_space_scattered scattered;
    /* The cursors of the write transaction, or NULL. LMDB skips the search from the root if a key is on the cursor's
     * page, as it is for consecutive keys and for a key that has just been looked up. */
    MDB_cursor *cursors[GN_SPACE_TABLES];
    struct gn_list name_counts; /* The unfinished counts of lmdb_names.h. */
    uint64_t occupied_max;      /* The limit on gn_lmdb_env_occupied for the open batch, or 0. */
    bool uses_reserve;          /* The open batch removes rows from a nearly full store. */
    bool needs_both_headers;    /* True if the open batch must survive the loss of either of LMDB's headers. */
    bool in_batch;
    bool has_writes;       /* True if the open batch has tried to change the transaction. */
    uint32_t format;       /* The oldest format that can describe the committed rows. */
    uint32_t batch_format; /* The same for the rows of the open batch. */
    struct gn_buffer scratch;
};

/* Opens the tables in `t`, which must be zeroed. After an error, t->env.why has the details, and the
 * tables must still be closed. */
GN_MUST_CHECK enum gn_err gn_lmdb_tables_open(struct gn_space_tables *t, const struct gn_alloc *alloc,
                                              const struct gn_lmdb_store_options *options);
void gn_lmdb_tables_close(struct gn_space_tables *t);
/* Deletes the log, and opens the file that has replaced the database. After an error, the next batch tries again. */
GN_MUST_CHECK enum gn_err gn_lmdb_tables_reopen(struct gn_space_tables *t);
/* Returns the table called `name`, or GN_SPACE_TABLES. */
enum gn_space_table gn_lmdb_tables_find(struct gn_slice name);

/* Returns the transaction to read from. Data from the previous read becomes invalid. */
GN_MUST_CHECK enum gn_err gn_lmdb_tables_read(struct gn_space_tables *t, MDB_txn **txn);
/* Works like mdb_get. In a batch, it also speeds up a following write with the same key. */
int gn_lmdb_tables_get(struct gn_space_tables *t, MDB_txn *txn, enum gn_space_table table, MDB_val key, MDB_val *value);
/* Reads the first row whose key is not less than `*key`. */
int gn_lmdb_tables_seek(const struct gn_space_tables *t, MDB_txn *txn, enum gn_space_table table, MDB_val *key,
                        MDB_val *value);

/* These functions work like the functions of the same names in lmdb_space.h. */
GN_MUST_CHECK enum gn_err gn_lmdb_tables_begin(struct gn_space_tables *t, bool removing);
bool gn_lmdb_tables_can_log(struct gn_space_tables *t);
GN_MUST_CHECK enum gn_err gn_lmdb_tables_submit(struct gn_space_tables *t);
void gn_lmdb_tables_sync(struct gn_space_tables *t);
GN_MUST_CHECK enum gn_err gn_lmdb_tables_finish_sync(struct gn_space_tables *t);
void gn_lmdb_tables_rollback(struct gn_space_tables *t);
GN_MUST_CHECK enum gn_err gn_lmdb_tables_checkpoint(struct gn_space_tables *t, bool keep_log);
bool gn_lmdb_tables_is_tight(const struct gn_space_tables *t);
enum gn_space_backlog gn_lmdb_tables_backlog(const struct gn_space_tables *t);
GN_MUST_CHECK enum gn_err gn_lmdb_tables_advance(struct gn_space_tables *t);
void gn_lmdb_tables_work(struct gn_space_tables *t);

/* Completes a background checkpoint on this thread. After an error, an open batch must be rolled back. */
GN_MUST_CHECK enum gn_err gn_lmdb_tables_join(struct gn_space_tables *t);

/* Returns `len` bytes in which the caller can build a row, or NULL if there is no memory. */
uint8_t *gn_lmdb_tables_scratch(struct gn_space_tables *t, size_t len);
/* Declares that the open batch has rows that releases before `format` would misread. */
void gn_lmdb_tables_require(struct gn_space_tables *t, uint32_t format);
int gn_lmdb_tables_put(struct gn_space_tables *t, enum gn_space_table table, MDB_val key, MDB_val value);
/* Writes a row whose value is a checksum followed by `data`. */
int gn_lmdb_tables_put_checked(struct gn_space_tables *t, enum gn_space_table table, MDB_val key, struct gn_slice data);
/* Writes a row if its key is unused. Otherwise returns MDB_KEYEXIST, and points `*value` to the stored value. */
int gn_lmdb_tables_insert(struct gn_space_tables *t, enum gn_space_table table, MDB_val key, MDB_val *value);
int gn_lmdb_tables_delete(struct gn_space_tables *t, enum gn_space_table table, MDB_val key);
int gn_lmdb_tables_change_sums(struct gn_space_tables *t, const struct gn_space_sum_change *change);

#endif
