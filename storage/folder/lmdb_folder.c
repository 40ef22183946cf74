/* storage/folder/lmdb_folder.c - the database of one synced folder. */
#include "storage/folder/lmdb_folder.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "base/os_file.h"
#include "base/os_malloc.h"
#include "storage/folder/lmdb_salvage.h"
#include "storage/store/lmdb_env.h"
#include "storage/store/os_commit_meter.h"

#define LIMIT_BYTES (UINT64_C(64) << 30U)
#define COPY_BYTES ((size_t)16 << 20U)   /* A repair commits after this many bytes, so that the map can grow. */
#define LARGE_BYTES ((size_t)128 << 10U) /* The memory of a transaction that stores this much is released. */
#define FILE_NAME_SIZE (PATH_MAX + 32)

enum { TABLE_META, TABLE_ROWS };

/* The environment has no lock file, so LMDB does not know about readers. A write transaction never overwrites the pages
 * of the commit that precedes it. The shared snapshot is therefore safe as long as it is replaced before the next
 * write transaction begins. */
struct gn_lmdb_folder {
    const struct gn_alloc *alloc;
    struct gn_lmdb_env env;
    struct gn_commit_meter *meter; /* May be NULL. */
    pthread_mutex_t mutex;         /* Guards `shared`, and is held while the file may be remapped or reopened. */
    MDB_txn *shared;               /* A snapshot of the last commit, or NULL if the environment has failed. */
    MDB_cursor *cursor;            /* NULL until the write transaction uses it. LMDB frees it with the transaction. */
    size_t written;                /* Bytes that the write transaction has stored. */
    atomic_bool is_damaged;
    bool was_repaired;
    bool has_spare_pages; /* A large transaction has ended since the last trim. */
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

static enum gn_err open_unverified(struct gn_lmdb_folder **out, char why[GN_LMDB_STORE_WHY_MAX],
                                   const struct gn_alloc *alloc, const char *path)
{
    static const char *const tables[] = {[TABLE_META] = "meta", [TABLE_ROWS] = "rows"};
    static const struct gn_lmdb_schema schema = {
        .format = "ghostnet folder", .version = GN_LMDB_FOLDER_FORMAT, .oldest = 1, .tables = tables, .tables_len = 2};
    const struct gn_lmdb_store_options options = {.path = path, .limit_bytes = LIMIT_BYTES};
    struct gn_lmdb_folder *db = gn_alloc_zeroed(alloc, 1, sizeof *db);
    const enum gn_err err = db ? gn_lmdb_env_open(&db->env, alloc, &options, &schema) : GN_E_NO_MEMORY;
    (void)snprintf(why, GN_LMDB_STORE_WHY_MAX, "%s", !err ? "" : db ? db->env.why : gn_err_text(err));
    *out = err ? NULL : db;
    if (err) {
        gn_alloc_free(alloc, db);
        return err;
    }
    db->alloc = alloc;
    atomic_init(&db->is_damaged, false);
    GN_CHECK(pthread_mutex_init(&db->mutex, NULL) == 0);
    gn_lmdb_folder_trim(db); /* This also takes the first snapshot. */
    return GN_OK;
}

static const char *name_db_file(char out[FILE_NAME_SIZE], const char *path, const char *name)
{
    (void)snprintf(out, FILE_NAME_SIZE, "%s/%s", path, name);
    return out;
}

static enum gn_err copy_salvaged_row(void *data, struct gn_slice key, struct gn_slice value)
{
    struct gn_lmdb_folder *copy = data;
    const enum gn_err err = gn_lmdb_folder_put(copy, key, value);
    return err || copy->written < COPY_BYTES ? err : gn_lmdb_folder_commit(copy);
}

/* Replaces the closed database with a copy of its intact rows. A failure changes nothing. */
static enum gn_err rewrite_database(char why[GN_LMDB_STORE_WHY_MAX], const struct gn_alloc *alloc, const char *path,
                                    bool lacks_checksums)
{
    char dir[FILE_NAME_SIZE], file[FILE_NAME_SIZE], copied[FILE_NAME_SIZE];
    const uint8_t loss = GN_LMDB_FOLDER_LOSS_KEY;
    struct gn_lmdb_folder *copy = NULL;
    enum gn_err err = gn_lmdb_folder_remove(name_db_file(dir, path, "repair"));
    if (!err)
        err = open_unverified(&copy, why, alloc, dir);
    struct gn_lmdb_salvage salvage = {.lacks_checksums = lacks_checksums, .on_row = copy_salvaged_row, .data = copy};
    if (!err)
        err = gn_lmdb_salvage_read(&salvage, alloc, name_db_file(file, path, "data.mdb"));
    if (!err && (salvage.has_loss || (!lacks_checksums && salvage.intact + salvage.damaged == 0)))
        err = gn_lmdb_folder_put(copy, gn_slice_of(&loss, 1), gn_slice_str(""));
    if (!err)
        err = gn_lmdb_folder_commit(copy);
    gn_lmdb_folder_close(copy);
    if (!err)
        err = rename(name_db_file(copied, path, "repair/data.mdb"), file) == 0 ? gn_os_file_sync_dir(path)
                                                                               : gn_err_from_errno(errno);
    (void)!gn_lmdb_folder_remove(dir);
    if (err)
        (void)snprintf(why, GN_LMDB_STORE_WHY_MAX, "cannot %s the database in %.140s: %s",
                       lacks_checksums ? "upgrade" : "repair", path, gn_err_text(err));
    return err;
}

/* Returns true if the file has rows of this format, whatever number its format row holds. */
static bool has_current_rows(const struct gn_alloc *alloc, const char *path)
{
    char file[FILE_NAME_SIZE];
    struct gn_lmdb_salvage found = {0};
    return gn_lmdb_salvage_read(&found, alloc, name_db_file(file, path, "data.mdb")) == GN_OK && found.intact > 0;
}

enum gn_err gn_lmdb_folder_open(struct gn_lmdb_folder **out, char why[GN_LMDB_STORE_WHY_MAX],
                                const struct gn_alloc *alloc, const char *path)
{
    enum gn_err err = open_unverified(out, why, alloc, path);
    const bool is_old = !err && (*out)->env.opened_version == 1U && !has_current_rows(alloc, path);
    if (!err && !is_old)
        gn_lmdb_folder_verify(*out);
    const bool is_damaged = err ? err == GN_E_CORRUPT || (err == GN_E_VERSION && has_current_rows(alloc, path))
                                : gn_lmdb_folder_is_damaged(*out);
    if (!is_old && !is_damaged)
        return err;
    gn_lmdb_folder_close(*out);
    *out = NULL;
    err = rewrite_database(why, alloc, path, is_old);
    if (!err)
        err = open_unverified(out, why, alloc, path);
    if (!err)
        (*out)->was_repaired = is_damaged;
    return err;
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
    static const char *const names[] = {"repair/new/data.mdb", "repair/new", "repair/data.mdb", "repair",
                                        "new/data.mdb",        "new",        "data.mdb",        ""};
    char file[FILE_NAME_SIZE];
    for (size_t i = 0; i < GN_ARRAY_LEN(names); i++) {
        if (remove(name_db_file(file, path, names[i])) != 0 && errno != ENOENT)
            return gn_err_from_errno(errno);
    }
    return GN_OK;
}

enum gn_err gn_lmdb_folder_mark_lost(const char *path)
{
    char file[FILE_NAME_SIZE];
    const int fd = open(name_db_file(file, path, "data.mdb"), O_RDONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return gn_err_from_errno(errno);
    (void)close(fd); /* An empty file counts as damaged. */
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
    db->env.is_damaged |= err == GN_E_CORRUPT;
    return err == GN_E_NOT_FOUND ? GN_E_IO : err;
}

static enum gn_err begin_write(struct gn_lmdb_folder *db)
{
    if (db->env.write)
        return GN_OK;
    db->written = 0;
    db->cursor = NULL;
    gn_lmdb_folder_lock(db);
    drop_snapshot(db);
    const enum gn_err err = gn_lmdb_env_begin(&db->env, false);
    take_snapshot(db);
    gn_lmdb_folder_unlock(db);
    db->env.is_damaged |= err == GN_E_CORRUPT;
    return err == GN_E_NOT_FOUND ? GN_E_IO : err;
}

static struct gn_slice slice_of_val(MDB_val v)
{
    return gn_slice_of(v.mv_data, v.mv_size);
}

/* Finds the first row at or after `from`. A damaged key can mislead the search, so a gap counts only if the keys on
 * both sides are intact and enclose `from`. */
static int search_rows(MDB_cursor *cursor, MDB_val from, MDB_val *key, MDB_val *stored)
{
    MDB_txn *txn = mdb_cursor_txn(cursor);
    const MDB_dbi table = mdb_cursor_dbi(cursor);
    MDB_val before, before_stored;
    *key = from;
    const int rc = mdb_cursor_get(cursor, key, stored, from.mv_size > 0 ? MDB_SET_RANGE : MDB_FIRST);
    if (from.mv_size == 0 || (rc != 0 && rc != MDB_NOTFOUND))
        return rc;
    if (rc == 0) {
        const int order = mdb_cmp(txn, table, key, &from);
        if (order == 0)
            return 0;
        if (order < 0 || !gn_row_check_key(slice_of_val(*key), slice_of_val(*stored)))
            return MDB_CORRUPTED;
    }
    const int before_rc = mdb_cursor_get(cursor, &before, &before_stored, rc == 0 ? MDB_PREV : MDB_LAST);
    if (before_rc != 0)
        return before_rc == MDB_NOTFOUND ? rc : before_rc;
    return mdb_cmp(txn, table, &before, &from) < 0 &&
                   gn_row_check_key(slice_of_val(before), slice_of_val(before_stored))
               ? rc
               : MDB_CORRUPTED;
}

/* Reads and verifies the first row at or after `from`. If `key` is NULL, only the row `from` itself matches. */
static int read_checked_row(MDB_cursor *cursor, struct gn_slice from, struct gn_slice *key, struct gn_slice *value)
{
    MDB_val found, stored;
    const int rc = search_rows(cursor, gn_lmdb_env_val(from.data, from.len), &found, &stored);
    if (rc != 0 || (!key && !gn_slice_eq(slice_of_val(found), from)))
        return rc != 0 ? rc : MDB_NOTFOUND;
    if (!gn_row_check_all(slice_of_val(found), slice_of_val(stored)))
        return MDB_CORRUPTED;
    if (key)
        *key = slice_of_val(found);
    *value = gn_slice_of(stored.mv_data, stored.mv_size - GN_ROW_CHECK_LEN);
    return 0;
}

static int read_snapshot(struct gn_lmdb_folder *db, MDB_txn *txn, struct gn_slice from, struct gn_slice *key,
                         struct gn_slice *value)
{
    MDB_cursor *cursor = NULL;
    int rc = mdb_cursor_open(txn, db->env.tables[TABLE_ROWS], &cursor);
    if (rc != 0)
        return rc;
    rc = read_checked_row(cursor, from, key, value);
    mdb_cursor_close(cursor);
    if (rc == MDB_CORRUPTED)
        atomic_store(&db->is_damaged, true);
    return rc;
}

/* A row is usually read just before it is written. The cursor stays on its page, which saves searches from the root. */
static int open_write_cursor(struct gn_lmdb_folder *db)
{
    return db->cursor ? 0 : mdb_cursor_open(db->env.write, db->env.tables[TABLE_ROWS], &db->cursor);
}

enum gn_err gn_lmdb_folder_seek(struct gn_lmdb_folder *db, struct gn_slice from, struct gn_slice *key,
                                struct gn_slice *value)
{
    MDB_txn *txn = NULL;
    const enum gn_err err = begin_read(db, &txn);
    if (err)
        return err;
    int rc = db->env.write ? open_write_cursor(db) : read_snapshot(db, txn, from, key, value);
    if (rc == 0 && db->env.write)
        rc = read_checked_row(db->cursor, from, key, value);
    return gn_lmdb_env_error(&db->env, rc, "reading");
}

enum gn_err gn_lmdb_folder_get(struct gn_lmdb_folder *db, struct gn_slice key, struct gn_slice *value)
{
    return gn_lmdb_folder_seek(db, key, NULL, value);
}

static int write_checked_row(struct gn_lmdb_folder *db, MDB_val key, const MDB_val *value)
{
    MDB_val stored = {.mv_size = value ? value->mv_size + GN_ROW_CHECK_LEN : 0};
    int rc = open_write_cursor(db);
    if (rc == 0)
        rc = value ? mdb_cursor_put(db->cursor, &key, &stored, MDB_RESERVE)
                   : mdb_cursor_get(db->cursor, &key, &stored, MDB_SET);
    if (rc != 0 || !value)
        return rc != 0 ? rc : mdb_cursor_del(db->cursor, 0);
    if (value->mv_size > 0)
        memcpy(stored.mv_data, value->mv_data, value->mv_size);
    gn_store_u64((uint8_t *)stored.mv_data + value->mv_size,
                 gn_row_check_compute(slice_of_val(key), slice_of_val(*value)));
    db->written += key.mv_size + stored.mv_size;
    return 0;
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
        err = gn_lmdb_env_error(&db->env, write_checked_row(db, k, value ? &v : NULL), "writing");
    gn_alloc_free(db->alloc, copy);
    return err == GN_E_NOT_FOUND ? err : gn_commit_meter_check(db->meter, err);
}

enum gn_err gn_lmdb_folder_put(struct gn_lmdb_folder *db, struct gn_slice key, struct gn_slice value)
{
    return change_row(db, key, &value);
}

enum gn_err gn_lmdb_folder_del(struct gn_lmdb_folder *db, struct gn_slice key)
{
    return change_row(db, key, NULL);
}

void gn_lmdb_folder_set_meter(struct gn_lmdb_folder *db, struct gn_commit_meter *meter)
{
    db->meter = meter;
}

enum gn_err gn_lmdb_folder_commit(struct gn_lmdb_folder *db)
{
    if (!db->env.write)
        return GN_OK;
    const gn_time_us began = gn_os_clock_now();
    const enum gn_err err = gn_commit_meter_check(db->meter, gn_lmdb_env_commit(&db->env));
    gn_commit_meter_time(db->meter, began);
    gn_lmdb_folder_lock(db);
    drop_snapshot(db);
    db->has_spare_pages |= !err && db->written >= LARGE_BYTES;
    take_snapshot(db);
    gn_lmdb_folder_unlock(db);
    return err;
}

void gn_lmdb_folder_abort(struct gn_lmdb_folder *db)
{
    gn_lmdb_env_abort(&db->env);
}

void gn_lmdb_folder_verify(struct gn_lmdb_folder *db)
{
    char file[FILE_NAME_SIZE];
    struct gn_lmdb_salvage found = {0};
    GN_CHECK(!db->env.write);
    if (gn_lmdb_salvage_read(&found, db->alloc, name_db_file(file, db->env.path, "data.mdb")) == GN_OK)
        db->env.is_damaged |= found.has_loss || found.damaged > 0;
}

bool gn_lmdb_folder_is_damaged(const struct gn_lmdb_folder *db)
{
    return db->env.is_damaged || db->is_damaged;
}

bool gn_lmdb_folder_was_repaired(const struct gn_lmdb_folder *db)
{
    return db->was_repaired;
}

void gn_lmdb_folder_trim(struct gn_lmdb_folder *db)
{
    gn_lmdb_folder_lock(db);
    drop_snapshot(db);
    if (db->has_spare_pages)
        gn_lmdb_env_free_pages(&db->env);
    gn_lmdb_env_trim(&db->env);
    take_snapshot(db);
    gn_lmdb_folder_unlock(db);
    if (db->has_spare_pages)
        (void)malloc_trim(0);
    db->has_spare_pages = false;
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
    const int rc = db->shared ? read_snapshot(db, db->shared, from, key, value) : EIO;
    return rc == 0 ? GN_OK : rc == MDB_NOTFOUND ? GN_E_NOT_FOUND : GN_E_IO;
}
