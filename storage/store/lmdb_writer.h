/* storage/store/lmdb_writer.h - commits the changes of an open transaction on another thread.
 *
 * The owner's transaction stays open, so that it serves reads and further writes. A worker repeats the submitted
 * changes in a twin of the environment, and commits them there. The owner then starts a new transaction, and repeats
 * the later changes in it. This module is internal to storage/store.
 */
#ifndef GN_STORAGE_STORE_LMDB_WRITER_H
#define GN_STORAGE_STORE_LMDB_WRITER_H

#include <pthread.h>

#include "base/buffer.h"
#include "storage/store/lmdb_env.h"

struct gn_lmdb_writer {
    struct gn_lmdb_env *env;
    struct gn_buffer changes; /* The transaction's changes since the last submission. */
    bool is_submitted;        /* True from gn_lmdb_writer_submit until gn_lmdb_writer_join. */
    pthread_mutex_t lock;     /* The commit holds this lock, and uses the following fields while `has_work` is true. */
    bool has_work;
    struct gn_buffer submitted;
    struct gn_lmdb_env twin;
    enum gn_err err;
};

void gn_lmdb_writer_init(struct gn_lmdb_writer *w, struct gn_lmdb_env *env);
void gn_lmdb_writer_fini(struct gn_lmdb_writer *w);

/* Returns `len` bytes for the value of a row, which gn_lmdb_writer_apply then stores. Returns NULL without memory. */
uint8_t *gn_lmdb_writer_reserve(struct gn_lmdb_writer *w, unsigned table, MDB_val key, size_t len);
/* These three functions change the transaction, and return an LMDB result. */
int gn_lmdb_writer_apply(struct gn_lmdb_writer *w);
int gn_lmdb_writer_put(struct gn_lmdb_writer *w, unsigned table, MDB_val key, MDB_val value);
int gn_lmdb_writer_delete(struct gn_lmdb_writer *w, unsigned table, MDB_val key);
/* Forgets the changes that have not been submitted. Call this when the transaction ends. */
void gn_lmdb_writer_clear(struct gn_lmdb_writer *w);

/* Submits the changes. Returns false if the twin cannot be opened, in which case the owner must commit them. */
bool gn_lmdb_writer_submit(struct gn_lmdb_writer *w);
/* Commits the submitted changes, unless that has been done. Any thread may call this function. */
void gn_lmdb_writer_work(struct gn_lmdb_writer *w);
/* Waits for the commit, aborts the owner's outdated transaction, and returns the result of the last commit. */
enum gn_err gn_lmdb_writer_join(struct gn_lmdb_writer *w);
/* Repeats the changes that have not been submitted in a new transaction. */
GN_MUST_CHECK enum gn_err gn_lmdb_writer_resume(struct gn_lmdb_writer *w);
/* Closes the twin, unless a commit is pending. The file must not be recovered while the twin maps it. */
void gn_lmdb_writer_trim(struct gn_lmdb_writer *w);

#endif
