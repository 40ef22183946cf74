/* storage/store/lmdb_env.h - wraps an LMDB environment: opening, map growth, transactions and error messages.
 *
 * This module is internal to the stores in storage/. Only one thread may use an environment.
 */
#ifndef GN_STORAGE_STORE_LMDB_ENV_H
#define GN_STORAGE_STORE_LMDB_ENV_H

#include <lmdb.h>
#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "storage/store/lmdb_store.h"

#define GN_LMDB_TABLES_MAX 8U

/* Describes the tables in an LMDB folder. The first table has a "format" row, which holds `format` and `version`. */
struct gn_lmdb_schema {
    const char *format; /* Name of the format, up to 32 characters. */
    uint32_t version;   /* The version of a new store. */
    uint32_t oldest;    /* The oldest version that can be opened, or 0 if only `version` can. */
    uint32_t newest;    /* The newest version that can be opened, or 0 if that is `version`. */
    const char *const *tables;
    unsigned tables_len;
};

struct gn_lmdb_env {
    const struct gn_alloc *alloc;
    const struct gn_lmdb_schema *schema; /* The schema, which must outlive the environment. */
    char *path;
    uint64_t limit;
    bool no_sync;
    /* The LMDB environment, or NULL if it was closed after a failure. The next call tries to reopen it. */
    MDB_env *env;
    MDB_dbi tables[GN_LMDB_TABLES_MAX];
    MDB_txn *read;  /* The read transaction, which is reused between calls. */
    bool read_live; /* True if `read` currently holds a snapshot. */
    MDB_txn *write;
    uint64_t used_before_write; /* The result of gn_lmdb_env_used when `write` began. */
    uint64_t map_bytes;
    uint32_t page_bytes;
    uint64_t reserved; /* File offset up to which disk space has been preallocated. */
    bool disk_full; /* True if the disk was full when the last batch began. Only removals may then extend the file. */
    /* A second descriptor of the data file. The kernel reports a write-back error once to each descriptor, so this
     * one sees the error even if LMDB has already consumed it. */
    int error_fd;
    /* True if the disk has lost a write. The file must be synced and reopened before the next write. */
    bool needs_recovery;
    bool is_damaged;         /* True if a read has found damage. The store that repairs the file clears this flag. */
    uint32_t opened_version; /* The version in the "format" row when the file was opened. */
    char why[GN_LMDB_STORE_WHY_MAX];
};

/* Opens the environment, creating it if necessary. Returns the errors of gn_lmdb_store_open. After an error, the
 * environment is closed and env->why has the details. */
GN_MUST_CHECK enum gn_err gn_lmdb_env_open(struct gn_lmdb_env *env, const struct gn_alloc *alloc,
                                           const struct gn_lmdb_store_options *options,
                                           const struct gn_lmdb_schema *schema);
void gn_lmdb_env_close(struct gn_lmdb_env *env);
/* Opens the file of `env` a second time, for use by another thread. The twin borrows env->path, and must be closed with
 * gn_lmdb_env_close_twin, also after an error.
 *
 * LMDB reuses a page no earlier than two commits after the commit that has freed the page. A transaction of `env`
 * therefore stays usable while the twin commits at most twice. That transaction must then be aborted. It must also
 * change less than 512 MiB, because LMDB would otherwise write some of its pages to the file. */
GN_MUST_CHECK enum gn_err gn_lmdb_env_open_twin(struct gn_lmdb_env *twin, const struct gn_lmdb_env *env);
void gn_lmdb_env_close_twin(struct gn_lmdb_env *twin);
/* Converts the LMDB result `rc` to an error code, and writes a message to env->why. `what` names the operation for
 * the message, such as "writing". */
enum gn_err gn_lmdb_env_error(struct gn_lmdb_env *env, int rc, const char *what);
/* Writes the message that `part` is damaged to env->why, and returns GN_E_CORRUPT. */
enum gn_err gn_lmdb_env_damaged(struct gn_lmdb_env *env, const char *part);
/* Returns the write transaction if one is open. Otherwise returns a read snapshot that is valid until
 * gn_lmdb_env_release. */
GN_MUST_CHECK enum gn_err gn_lmdb_env_read(struct gn_lmdb_env *env, MDB_txn **out);
/* Releases the read snapshot, so that LMDB can reuse old pages. */
void gn_lmdb_env_release(struct gn_lmdb_env *env);
/* Starts the write transaction, and grows the map to fit a full batch if the size limit allows. If `shrinking` is
 * true, the batch may also use the space that is reserved for deletions. If the disk has lost an earlier write, this
 * function first recovers the file. Until recovery succeeds, it returns the disk's error, and only reads work. */
GN_MUST_CHECK enum gn_err gn_lmdb_env_begin(struct gn_lmdb_env *env, bool shrinking);
/* Starts a write transaction for writes that were already acknowledged, which may exceed the size limit. It works on a
 * failing disk too, but must not be committed while env->needs_recovery is true. */
GN_MUST_CHECK enum gn_err gn_lmdb_env_begin_replay(struct gn_lmdb_env *env);
/* Recovers the file after the disk has lost a write. No write transaction may be open. */
GN_MUST_CHECK enum gn_err gn_lmdb_env_recover(struct gn_lmdb_env *env);
/* Returns the number of bytes by which the file can grow with the current map, without using any reserve. */
uint64_t gn_lmdb_env_room(const struct gn_lmdb_env *env);
/* Sets the version in the "format" row in the write transaction. Releases that do not know this version refuse the
 * store. Returns an LMDB result. */
int gn_lmdb_env_set_version(struct gn_lmdb_env *env, uint32_t version);
/* Returns true if the store or the disk is so full that even a deletion might fail without the space that is
 * reserved for deletions. */
bool gn_lmdb_env_is_tight(const struct gn_lmdb_env *env);
/* Returns the size of the pages that hold rows. Unlike gn_lmdb_env_used, the result falls when rows are removed. */
uint64_t gn_lmdb_env_occupied(const struct gn_lmdb_env *env, MDB_txn *txn);
/* Returns GN_E_CORRUPT if the list of tables lacks a table, which LMDB would treat as an empty table. */
GN_MUST_CHECK enum gn_err gn_lmdb_env_check_tables(struct gn_lmdb_env *env, MDB_txn *txn);
/* Commits the write transaction. The data is on disk if the result is GN_OK. */
GN_MUST_CHECK enum gn_err gn_lmdb_env_commit(struct gn_lmdb_env *env);
void gn_lmdb_env_abort(struct gn_lmdb_env *env);
/* Releases the read snapshot and unmaps the file's resident pages from the process. The pages stay in the kernel's
 * page cache. */
void gn_lmdb_env_trim(struct gn_lmdb_env *env);
/* Reopens the environment, because LMDB keeps the page buffers of its largest transaction until it is closed. The
 * caller must have no transaction of its own. A failure changes nothing. */
void gn_lmdb_env_free_pages(struct gn_lmdb_env *env);
uint64_t gn_lmdb_env_used(const struct gn_lmdb_env *env);
/* Returns an MDB_val that points to `data`, without copying it. */
MDB_val gn_lmdb_env_val(const void *data, size_t len);

#endif
