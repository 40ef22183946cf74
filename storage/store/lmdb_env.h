/* storage/store/lmdb_env.h - an LMDB environment with tables in it: opening, growing, transactions, errors.
 *
 * Life: caller's memory (zeroed); gn_lmdb_env_open .. _close. Threads: one owner. Purity: touches the disk.
 * Part of lmdb_store and space/lmdb_space, which alone include it.
 */
#ifndef GN_STORAGE_STORE_LMDB_ENV_H
#define GN_STORAGE_STORE_LMDB_ENV_H

#include <lmdb.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "storage/store/lmdb_store.h"

#define GN_LMDB_TABLES_MAX 8U

/* What belongs into a folder. The first table holds "format": the name and the version. */
struct gn_lmdb_schema {
    const char *format; /* at most 32 characters */
    uint32_t version;
    const char *const *tables;
    unsigned tables_len;
};

struct gn_lmdb_env {
    const struct gn_alloc *alloc;
    const struct gn_lmdb_schema *schema; /* borrowed */
    char *path;
    uint64_t limit;
    bool no_sync;
    MDB_env *env; /* NULL: could not be opened again after a failure; the next call tries */
    MDB_dbi tables[GN_LMDB_TABLES_MAX];
    MDB_txn *read;  /* kept between calls */
    bool read_live; /* it holds a snapshot */
    MDB_txn *write;
    uint64_t map_bytes;
    uint32_t page_bytes;
    uint64_t reserved; /* up to here the file has its place on the disk */
    bool disk_full;    /* when the last batch began: only removals make the file longer */
    int error_fd;      /* the data file once more: learns of pages that the disk lost, even when another reader was told
                        * first
                        */
    bool needs_recovery; /* it lost some: nothing is written before the file is settled and read again */
    char why[GN_LMDB_STORE_WHY_MAX];
};

/* Errors as gn_lmdb_store_open; then everything is closed and env->why says why. */
GN_MUST_CHECK enum gn_err gn_lmdb_env_open(struct gn_lmdb_env *env, const struct gn_alloc *alloc,
                                           const struct gn_lmdb_store_options *options,
                                           const struct gn_lmdb_schema *schema);
void gn_lmdb_env_close(struct gn_lmdb_env *env);
/* Turns LMDB's result into ours and writes env->why. `what` names the act: "writing". */
enum gn_err gn_lmdb_env_error(struct gn_lmdb_env *env, int rc, const char *what);
/* Gives the write transaction if one is open, else a snapshot that lasts until gn_lmdb_env_release. */
GN_MUST_CHECK enum gn_err gn_lmdb_env_read(struct gn_lmdb_env *env, MDB_txn **out);
/* Lets the snapshot go, so that old pages can be used again. */
void gn_lmdb_env_release(struct gn_lmdb_env *env);
/* After a commit that the disk did not take: settles what it holds, first of all; until that succeeds every call fails
 * with the disk's error, and reading goes on.
 * Opens the write transaction with room in the map for a whole batch, as far as the limit allows; `shrinking`: and the
 * reserve. */
GN_MUST_CHECK enum gn_err gn_lmdb_env_begin(struct gn_lmdb_env *env, bool shrinking);
/* Is the map or the disk so full that even a removal might not find room? */
bool gn_lmdb_env_is_tight(const struct gn_lmdb_env *env);
/* Ends the write transaction; when OK, it is on the disk. */
GN_MUST_CHECK enum gn_err gn_lmdb_env_commit(struct gn_lmdb_env *env);
void gn_lmdb_env_abort(struct gn_lmdb_env *env);
/* Lets go of the pages of the file that reading has mapped; they stay in the page cache. Ends the snapshot. */
void gn_lmdb_env_trim(struct gn_lmdb_env *env);
uint64_t gn_lmdb_env_used(const struct gn_lmdb_env *env);
/* LMDB's type of borrowed bytes. */
MDB_val gn_lmdb_env_val(const void *data, size_t len);

#endif
