/* tests/support/folder/model_db.h - an ordered key-value store in memory, with a log that can undo recent changes.
 *
 * A zeroed struct is an empty store. The models in this folder abort if there is no memory.
 */
#ifndef GN_TESTS_SUPPORT_FOLDER_MODEL_DB_H
#define GN_TESTS_SUPPORT_FOLDER_MODEL_DB_H

#include "base/buffer.h"
#include "overlay/folder/db.h"

/* Runs before each operation of a model that can fail. A result other than GN_OK fails the operation. */
struct gn_fmodel_hook {
    enum gn_err (*fn)(void *data, const char *operation, const char *path);
    void *data;
};

struct gn_fdb {
    struct gn_buffer entries;   /* Pointers to the entries, sorted by key. */
    struct gn_buffer log;       /* Pointers to the previous states of the changed entries. */
    struct gn_fmodel_hook hook; /* Sees the operation "commit". */
    uint64_t commits;           /* Number of commits that changed something. */
    uint64_t seeks, gets;
};

void gn_fdb_fini(struct gn_fdb *db);
/* Replaces the entries of `to` with copies of those in `from`. */
void gn_fdb_copy(struct gn_fdb *to, const struct gn_fdb *from);
/* Returns the interface for an engine. */
struct gn_folder_db gn_fdb_interface(struct gn_fdb *db);

bool gn_fdb_get(const struct gn_fdb *db, struct gn_slice key, struct gn_slice *value);
bool gn_fdb_seek(const struct gn_fdb *db, struct gn_slice from, struct gn_slice *key, struct gn_slice *value);
void gn_fdb_put(struct gn_fdb *db, struct gn_slice key, struct gn_slice value);
void gn_fdb_del(struct gn_fdb *db, struct gn_slice key);
/* Deletes every `step`-th entry, starting at the index `first`, and reports the loss as a repair does. */
void gn_fdb_lose(struct gn_fdb *db, size_t first, size_t step);

/* Returns the number of changes in the log. */
size_t gn_fdb_changes(const struct gn_fdb *db);
/* Undoes all changes except the first `keep`, and empties the log. */
void gn_fdb_settle(struct gn_fdb *db, size_t keep);

#endif
