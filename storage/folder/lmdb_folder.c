/* storage/folder/lmdb_folder.c - the database of one synced folder. */
#include "storage/folder/lmdb_folder.h"

#include <errno.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/hash.h"
#include "storage/store/lmdb_env.h"

#define LIMIT_BYTES (UINT64_C(64) << 30U)
#define SUM_KEY "sum" /* This row of TABLE_META holds the sum of all row hashes. Release 0.2.0 did not write it. */

enum { TABLE_META, TABLE_ROWS };

/* The environment has no lock file, so LMDB does not know about readers. A write transaction never overwrites the pages
 * of the commit that precedes it. The shared snapshot is therefore safe as long as it is replaced before the next
 * write transaction begins. */
struct gn_lmdb_folder {
    const struct gn_alloc *alloc;
    struct gn_lmdb_env env;
    pthread_mutex_t mutex; /* Guards `shared`, and is held while the file may be remapped or reopened. */
    MDB_txn *shared;       /* A snapshot of the last commit, or NULL if the environment has failed. */
    MDB_cursor *cursor;    /* NULL until the write transaction uses it. LMDB frees it with the transaction. */
    uint64_t sum_change;   /* The amount that the write transaction adds to the sum of the row hashes. */
};

static void drop_snapshot(struct gn_lmdb_folder *db)
{
    if (db->shared)
        mdb_txn_abort(db->shared);
    db->shared = NULL;
}

static void take_snapshot(struct gn_lmdb_folder *db)
{
    if (!db->env.env || mdb_txn_begin(db->env.env, NULL, MDB_RDONLY, &db->shared) != 0)
        db->shared = NULL;
}

static uint64_t hash_folder_row(MDB_val key, MDB_val value)
{
    uint8_t seed[16] = {0};
    gn_store_u64(seed, gn_hash_table(key.mv_data, key.mv_size));
    return gn_hash_short(seed, value.mv_data, value.mv_size);
}

static int compute_row_sum(const struct gn_lmdb_folder *db, uint64_t *sum, MDB_txn *txn)
{
    MDB_cursor *cursor = NULL;
    MDB_val key, value;
    int rc = mdb_cursor_open(txn, db->env.tables[TABLE_ROWS], &cursor);
    if (rc != 0)
        return rc;
    for (*sum = 0; (rc = mdb_cursor_get(cursor, &key, &value, MDB_NEXT)) == 0;)
        *sum += hash_folder_row(key, value);
    mdb_cursor_close(cursor);
    return rc == MDB_NOTFOUND ? 0 : rc;
}

static int load_row_sum(const struct gn_lmdb_folder *db, uint64_t *sum, MDB_txn *txn)
{
    MDB_val key = gn_lmdb_env_val(SUM_KEY, strlen(SUM_KEY)), value;
    const int rc = mdb_get(txn, db->env.tables[TABLE_META], &key, &value);
    *sum = rc == 0 && value.mv_size == sizeof *sum ? gn_load_u64(value.mv_data) : 0;
    return rc;
}

static int save_row_sum(struct gn_lmdb_folder *db)
{
    uint64_t sum = 0;
    uint8_t bytes[sizeof sum];
    MDB_val key = gn_lmdb_env_val(SUM_KEY, strlen(SUM_KEY));
    int rc = load_row_sum(db, &sum, db->env.write);
    sum += db->sum_change;
    if (rc == MDB_NOTFOUND)
        rc = compute_row_sum(db, &sum, db->env.write);
    gn_store_u64(bytes, sum);
    MDB_val value = gn_lmdb_env_val(bytes, sizeof bytes);
    return rc != 0 ? rc : mdb_put(db->env.write, db->env.tables[TABLE_META], &key, &value, 0);
}

/* The check of the file's structure cannot notice a changed bit in a key or a value. */
static enum gn_err verify_row_sum(struct gn_lmdb_folder *db, MDB_txn *txn)
{
    uint64_t stored = 0, actual = 0;
    enum gn_err err = GN_OK;
    if (load_row_sum(db, &stored, txn) != MDB_NOTFOUND)
        err = gn_lmdb_env_error(&db->env, compute_row_sum(db, &actual, txn), "reading");
    return !err && stored != actual ? gn_lmdb_env_damaged(&db->env, "a row") : err;
}

enum gn_err gn_lmdb_folder_open(struct gn_lmdb_folder **out, char why[GN_LMDB_STORE_WHY_MAX],
                                const struct gn_alloc *alloc, const char *path)
{
    static const char *const tables[] = {[TABLE_META] = "meta", [TABLE_ROWS] = "rows"};
    static const struct gn_lmdb_schema schema = {
        .format = "ghostnet folder", .version = GN_LMDB_FOLDER_FORMAT, .tables = tables, .tables_len = 2};
    const struct gn_lmdb_store_options options = {.path = path, .limit_bytes = LIMIT_BYTES};
    struct gn_lmdb_folder *db = gn_alloc_zeroed(alloc, 1, sizeof *db);
    enum gn_err err = db ? gn_lmdb_env_open(&db->env, alloc, &options, &schema) : GN_E_NO_MEMORY;
    const bool is_open = !err;
    MDB_txn *txn = NULL;
    if (!err)
        err = gn_lmdb_env_read(&db->env, &txn);
    if (!err)
        err = verify_row_sum(db, txn);
    (void)snprintf(why, GN_LMDB_STORE_WHY_MAX, "%s", !err ? "" : db ? db->env.why : gn_err_text(err));
    *out = err ? NULL : db;
    if (err) {
        if (is_open)
            gn_lmdb_env_close(&db->env);
        gn_alloc_free(alloc, db);
        return err;
    }
    db->alloc = alloc;
    GN_CHECK(pthread_mutex_init(&db->mutex, NULL) == 0);
    gn_lmdb_folder_trim(db); /* This also takes the first snapshot. */
    return GN_OK;
}

void gn_lmdb_folder_close(struct gn_lmdb_folder *db)
{
    if (!db)
        return;
    drop_snapshot(db);
    gn_lmdb_env_close(&db->env);
    (void)pthread_mutex_destroy(&db->mutex);
    gn_alloc_free(db->alloc, db);
}

enum gn_err gn_lmdb_folder_remove(const char *path)
{
    static const char *const names[] = {"new/data.mdb", "new", "data.mdb", ""};
    char file[PATH_MAX + 16];
    for (size_t i = 0; i < GN_ARRAY_LEN(names); i++) {
        (void)snprintf(file, sizeof file, "%s/%s", path, names[i]);
        if (remove(file) != 0 && errno != ENOENT)
            return gn_err_from_errno(errno);
    }
    return GN_OK;
}

/* Gets the write transaction, or a snapshot for the owner if nothing has been written. */
static enum gn_err begin_read(struct gn_lmdb_folder *db, MDB_txn **txn)
{
    if (db->env.write || db->env.read_live)
        return gn_lmdb_env_read(&db->env, txn);
    gn_lmdb_folder_lock(db);
    drop_snapshot(db);
    const enum gn_err err = gn_lmdb_env_read(&db->env, txn);
    take_snapshot(db);
    gn_lmdb_folder_unlock(db);
    return err == GN_E_NOT_FOUND ? GN_E_IO : err;
}

static enum gn_err begin_write(struct gn_lmdb_folder *db)
{
    if (db->env.write)
        return GN_OK;
    db->sum_change = 0;
    db->cursor = NULL;
    gn_lmdb_folder_lock(db);
    drop_snapshot(db);
    const enum gn_err err = gn_lmdb_env_begin(&db->env, false);
    take_snapshot(db);
    gn_lmdb_folder_unlock(db);
    return err == GN_E_NOT_FOUND ? GN_E_IO : err;
}

static int seek_row(MDB_txn *txn, MDB_dbi table, struct gn_slice from, struct gn_slice *key, struct gn_slice *value)
{
    MDB_cursor *cursor = NULL;
    MDB_val k = gn_lmdb_env_val(from.data, from.len), v = {0};
    int rc = mdb_cursor_open(txn, table, &cursor);
    if (rc != 0)
        return rc;
    rc = mdb_cursor_get(cursor, &k, &v, from.len > 0 ? MDB_SET_RANGE : MDB_FIRST);
    mdb_cursor_close(cursor);
    if (rc == 0) {
        *key = gn_slice_of(k.mv_data, k.mv_size);
        *value = gn_slice_of(v.mv_data, v.mv_size);
    }
    return rc;
}

/* A row is usually read just before it is written. The cursor stays on its page, which saves searches from the root. */
static int find_row(struct gn_lmdb_folder *db, MDB_txn *txn, MDB_val key, MDB_val *value)
{
    const MDB_dbi table = db->env.tables[TABLE_ROWS];
    if (txn != db->env.write)
        return mdb_get(txn, table, &key, value);
    const int rc = db->cursor ? 0 : mdb_cursor_open(txn, table, &db->cursor);
    return rc != 0 ? rc : mdb_cursor_get(db->cursor, &key, value, MDB_SET);
}

enum gn_err gn_lmdb_folder_get(struct gn_lmdb_folder *db, struct gn_slice key, struct gn_slice *value)
{
    MDB_txn *txn = NULL;
    MDB_val k = gn_lmdb_env_val(key.data, key.len), v = {0};
    enum gn_err err = begin_read(db, &txn);
    if (!err)
        err = gn_lmdb_env_error(&db->env, find_row(db, txn, k, &v), "reading");
    if (!err)
        *value = gn_slice_of(v.mv_data, v.mv_size);
    return err;
}

enum gn_err gn_lmdb_folder_seek(struct gn_lmdb_folder *db, struct gn_slice from, struct gn_slice *key,
                                struct gn_slice *value)
{
    MDB_txn *txn = NULL;
    const enum gn_err err = begin_read(db, &txn);
    return err ? err
               : gn_lmdb_env_error(&db->env, seek_row(txn, db->env.tables[TABLE_ROWS], from, key, value), "reading");
}

static int write_summed_row(struct gn_lmdb_folder *db, MDB_val key, MDB_val *value)
{
    MDB_val old = {0};
    int rc = find_row(db, db->env.write, key, &old);
    if (rc != 0 && (rc != MDB_NOTFOUND || !value))
        return rc;
    const uint64_t change = (value ? hash_folder_row(key, *value) : 0) - (rc == 0 ? hash_folder_row(key, old) : 0);
    rc = value ? mdb_cursor_put(db->cursor, &key, value, 0) : mdb_cursor_del(db->cursor, 0);
    if (rc == 0)
        db->sum_change += change;
    return rc;
}

/* Writes a row, or deletes it if `value` is NULL. The arguments are copied first if this write starts the transaction,
 * because they may point into the map, which can move then. */
static enum gn_err change_row(struct gn_lmdb_folder *db, struct gn_slice key, const struct gn_slice *value)
{
    const size_t value_len = value ? value->len : 0;
    MDB_val k = gn_lmdb_env_val(key.data, key.len), v = gn_lmdb_env_val(value ? value->data : NULL, value_len);
    uint8_t *copy = NULL;
    if (!db->env.write) {
        copy = gn_alloc_zeroed(db->alloc, 1, key.len + value_len + 1U);
        if (!copy)
            return GN_E_NO_MEMORY;
        k.mv_data = memcpy(copy, key.data, key.len);
        v.mv_data = value_len > 0 ? memcpy(copy + key.len, value->data, value_len) : copy;
    }
    enum gn_err err = begin_write(db);
    if (!err)
        err = gn_lmdb_env_error(&db->env, write_summed_row(db, k, value ? &v : NULL), "writing");
    gn_alloc_free(db->alloc, copy);
    return err;
}

enum gn_err gn_lmdb_folder_put(struct gn_lmdb_folder *db, struct gn_slice key, struct gn_slice value)
{
    return change_row(db, key, &value);
}

enum gn_err gn_lmdb_folder_del(struct gn_lmdb_folder *db, struct gn_slice key)
{
    return change_row(db, key, NULL);
}

enum gn_err gn_lmdb_folder_commit(struct gn_lmdb_folder *db)
{
    if (!db->env.write)
        return GN_OK;
    enum gn_err err = gn_lmdb_env_error(&db->env, save_row_sum(db), "writing");
    if (err)
        gn_lmdb_env_abort(&db->env);
    else
        err = gn_lmdb_env_commit(&db->env);
    gn_lmdb_folder_lock(db);
    drop_snapshot(db);
    take_snapshot(db);
    gn_lmdb_folder_unlock(db);
    return err;
}

void gn_lmdb_folder_abort(struct gn_lmdb_folder *db)
{
    gn_lmdb_env_abort(&db->env);
}

bool gn_lmdb_folder_is_damaged(struct gn_lmdb_folder *db)
{
    MDB_txn *txn = NULL;
    GN_CHECK(!db->env.write);
    return begin_read(db, &txn) == GN_OK && verify_row_sum(db, txn) == GN_E_CORRUPT;
}

void gn_lmdb_folder_trim(struct gn_lmdb_folder *db)
{
    gn_lmdb_folder_lock(db);
    drop_snapshot(db);
    gn_lmdb_env_trim(&db->env);
    take_snapshot(db);
    gn_lmdb_folder_unlock(db);
}

void gn_lmdb_folder_lock(struct gn_lmdb_folder *db)
{
    GN_CHECK(pthread_mutex_lock(&db->mutex) == 0);
}

void gn_lmdb_folder_unlock(struct gn_lmdb_folder *db)
{
    GN_CHECK(pthread_mutex_unlock(&db->mutex) == 0);
}

enum gn_err gn_lmdb_folder_seek_locked(struct gn_lmdb_folder *db, struct gn_slice from, struct gn_slice *key,
                                       struct gn_slice *value)
{
    const int rc = db->shared ? seek_row(db->shared, db->env.tables[TABLE_ROWS], from, key, value) : EIO;
    return rc == 0 ? GN_OK : rc == MDB_NOTFOUND ? GN_E_NOT_FOUND : GN_E_IO;
}
