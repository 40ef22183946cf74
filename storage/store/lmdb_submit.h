/* storage/store/lmdb_submit.h - commits a batch of store.h without blocking. lmdb_store.c implements these functions.
 */
#ifndef GN_STORAGE_STORE_LMDB_SUBMIT_H
#define GN_STORAGE_STORE_LMDB_SUBMIT_H

#include "storage/store/store.h"

/* Submits the writes of the open batch, and starts the next batch. Reads see both batches. Returns false if the caller
 * must use gn_store_commit, because the batch is empty or has failed, or the store is nearly full or in memory. */
bool gn_lmdb_store_submit(struct gn_store *s);
/* Commits the submitted batch, unless that has been done. Any thread may call this function. */
void gn_lmdb_store_work(struct gn_store *s);
/* Returns the result of the submitted batch, and blocks unless gn_lmdb_store_work has returned. This must precede the
 * end of the open batch. An error also fails that batch, which may depend on the submitted batch. */
GN_MUST_CHECK enum gn_err gn_lmdb_store_finish(struct gn_store *s);

#endif
