/* storage/folder/lmdb_folder.h - the database of one synced folder: an ordered key-value table in LMDB.
 *
 * One thread owns the database and runs transactions. One other thread at a time may read the last commit, and never
 * waits for a transaction or for the disk to sync.
 *
 * Every read verifies checksums, and returns GN_E_CORRUPT for damage. Opening the database repairs it.
 */
#ifndef GN_STORAGE_FOLDER_LMDB_FOLDER_H
#define GN_STORAGE_FOLDER_LMDB_FOLDER_H

#include "storage/folder/row_check.h"
#include "storage/store/lmdb_store.h"

#define GN_LMDB_FOLDER_LOSS_KEY 0xffU /* A repair that may have lost rows adds a row with this one-byte key. */

struct gn_commit_meter;
struct gn_lmdb_folder;

/* Opens or creates the database in the directory `path`. A file that is damaged or has format 1 is replaced atomically
 * by a copy of its intact rows, which needs free disk space. Returns the errors of gn_lmdb_store_open, with details in
 * `why`. */
GN_MUST_CHECK enum gn_err gn_lmdb_folder_open(struct gn_lmdb_folder **out, char why[GN_LMDB_STORE_WHY_MAX],
                                              const struct gn_alloc *alloc, const char *path);
void gn_lmdb_folder_close(struct gn_lmdb_folder *db);                                    /* `db` may be NULL. */
void gn_lmdb_folder_set_meter(struct gn_lmdb_folder *db, struct gn_commit_meter *meter); /* Borrows `meter`. */
/* Deletes the closed database in `path`, and the directory. Succeeds if there is no database. */
GN_MUST_CHECK enum gn_err gn_lmdb_folder_remove(const char *path);
/* Unless `path` has a database, creates a database that has lost all of its rows. The directory must exist. */
GN_MUST_CHECK enum gn_err gn_lmdb_folder_mark_lost(const char *path);

/* ---- The owner's thread. The first write starts a transaction, and reads see its writes. ---- */

/* These two functions return GN_E_NOT_FOUND if there is no such entry. `seek` finds the first key that is not less
 * than `from`. The results are valid until the next write, commit or abort. */
GN_MUST_CHECK enum gn_err gn_lmdb_folder_get(struct gn_lmdb_folder *db, struct gn_slice key, struct gn_slice *value);
GN_MUST_CHECK enum gn_err gn_lmdb_folder_seek(struct gn_lmdb_folder *db, struct gn_slice from, struct gn_slice *key,
                                              struct gn_slice *value);
GN_MUST_CHECK enum gn_err gn_lmdb_folder_put(struct gn_lmdb_folder *db, struct gn_slice key, struct gn_slice value);
GN_MUST_CHECK enum gn_err gn_lmdb_folder_del(struct gn_lmdb_folder *db, struct gn_slice key);
/* Makes the writes durable. After an error, none of them has happened. Does nothing if there are no writes. */
GN_MUST_CHECK enum gn_err gn_lmdb_folder_commit(struct gn_lmdb_folder *db);
void gn_lmdb_folder_abort(struct gn_lmdb_folder *db);
/* Reads the entire file to find damage. No transaction may be open. */
void gn_lmdb_folder_verify(struct gn_lmdb_folder *db);
/* Returns true if any thread has found damage. The owner must then reopen the database. */
bool gn_lmdb_folder_is_damaged(const struct gn_lmdb_folder *db);
bool gn_lmdb_folder_was_repaired(const struct gn_lmdb_folder *db);
/* Unmaps the resident pages, which stay in the kernel's cache, and frees the buffers of large transactions. */
void gn_lmdb_folder_trim(struct gn_lmdb_folder *db);

/* ---- Another thread ---- */

/* Keeps the last commit readable until gn_lmdb_folder_unlock. The owner's next transaction waits for that call. */
void gn_lmdb_folder_lock(struct gn_lmdb_folder *db);
void gn_lmdb_folder_unlock(struct gn_lmdb_folder *db);
/* Works like gn_lmdb_folder_seek on the last commit. The results are valid until gn_lmdb_folder_unlock. */
GN_MUST_CHECK enum gn_err gn_lmdb_folder_seek_locked(struct gn_lmdb_folder *db, struct gn_slice from,
                                                     struct gn_slice *key, struct gn_slice *value);

#endif
