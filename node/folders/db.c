/* node/folders/db.c - presents a folder's LMDB database as the table of operations that the engine uses. */
#include "node/folders/db.h"

static_assert(GN_LMDB_FOLDER_LOSS_KEY == GN_FOLDER_DB_LOSS_KEY, "the engine must find the row that a repair adds");

static enum gn_err db_begin(void *ctx)
{
    (void)ctx; /* The first write starts the transaction. */
    return GN_OK;
}

static enum gn_err db_commit(void *ctx)
{
    return gn_lmdb_folder_commit(ctx);
}

static void db_abort(void *ctx)
{
    gn_lmdb_folder_abort(ctx);
}

static enum gn_err db_get(void *ctx, struct gn_slice key, struct gn_slice *value)
{
    return gn_lmdb_folder_get(ctx, key, value);
}

static enum gn_err db_seek(void *ctx, struct gn_slice from, struct gn_slice *key, struct gn_slice *value)
{
    return gn_lmdb_folder_seek(ctx, from, key, value);
}

static enum gn_err db_put(void *ctx, struct gn_slice key, struct gn_slice value)
{
    return gn_lmdb_folder_put(ctx, key, value);
}

static enum gn_err db_del(void *ctx, struct gn_slice key)
{
    return gn_lmdb_folder_del(ctx, key);
}

struct gn_folder_db gn_folders_db_writer(struct gn_lmdb_folder *db)
{
    return (struct gn_folder_db){.ctx = db,
                                 .begin = db_begin,
                                 .commit = db_commit,
                                 .abort = db_abort,
                                 .get = db_get,
                                 .seek = db_seek,
                                 .put = db_put,
                                 .del = db_del};
}

static enum gn_err reader_seek(void *ctx, struct gn_slice from, struct gn_slice *key, struct gn_slice *value)
{
    return gn_lmdb_folder_seek_locked(ctx, from, key, value);
}

static enum gn_err reader_get(void *ctx, struct gn_slice key, struct gn_slice *value)
{
    struct gn_slice found;
    const enum gn_err err = gn_lmdb_folder_seek_locked(ctx, key, &found, value);
    return !err && !gn_slice_eq(found, key) ? GN_E_NOT_FOUND : err;
}

struct gn_folder_db gn_folders_db_reader(struct gn_lmdb_folder *db)
{
    return (struct gn_folder_db){.ctx = db, .get = reader_get, .seek = reader_seek};
}
