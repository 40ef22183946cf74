/* storage/spaces/lmdb_tables.c - makes batches of row changes durable, through the write-ahead log or through LMDB.
 *
 * A batch is applied to LMDB's write transaction, and is normally committed by appending its operations to the log.
 * The transaction stays open and serves all reads. A checkpoint commits the transaction and restarts the log. A batch
 * that cannot use the log is committed by a checkpoint.
 *
 * While the log is in use, the row "log" holds its epoch and the format of the other rows, and the row "format" holds
 * GN_SPACE_FORMAT_LOG, so that releases that cannot read the log refuse the store. Each checkpoint stores a new epoch,
 * and thereby invalidates the records that it contains in the same atomic step.
 */
#include "storage/spaces/lmdb_tables.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/os_random.h"
#include "storage/store/lmdb_format.h"

#define LOG_ROW_BYTES 12U
#define SUM_CHANGE_KEY 6U
#define SUM_ROW_BYTES 128U /* The space that a new sum needs in a half-filled page. */
/* A checkpoint is due when the estimate of the changed pages, which LMDB holds in memory, reaches this size. */
#define DIRTY_MAX (UINT64_C(128) << 20U)
#define LOG_PER_INDEX 3U
#define LARGE_CHECKPOINT (UINT64_C(4) << 20U)
/* The log is used only while the file can grow by this much more than the estimate, which leaves space for the next
 * batch. Every acknowledged write therefore fits into the store. */
#define ROOM_MIN (UINT64_C(64) << 20U)

static const char *const table_names[GN_SPACE_TABLES] = {"system",  "info",   "entries", "keys",
                                                         "changes", "expiry", "sums"};

static const struct gn_lmdb_schema schema = {.format = GN_SPACE_FORMAT_NAME,
                                             .version = GN_SPACE_FORMAT_COMPACT,
                                             .oldest = 1,
                                             .newest = GN_SPACE_FORMAT_LOG,
                                             .tables = table_names,
                                             .tables_len = GN_SPACE_TABLES};

/* ---- Changing rows in the transaction ---- */

static int open_cursor(struct gn_space_tables *t, unsigned table)
{
    return t->cursors[table] ? 0 : mdb_cursor_open(t->env.write, t->env.tables[table], &t->cursors[table]);
}

/* Must be called before the write transaction ends. */
static void close_cursors(struct gn_space_tables *t)
{
    for (unsigned table = 0; table < GN_SPACE_TABLES; table++) {
        if (t->cursors[table])
            mdb_cursor_close(t->cursors[table]);
        t->cursors[table] = NULL;
    }
}

static int store_row(struct gn_space_tables *t, unsigned table, MDB_val key, MDB_val *value, unsigned flags)
{
    const MDB_val given = *value;
    int rc = open_cursor(t, table);
    if (rc)
        return rc;
    if (table == GN_SPACE_CHANGES) {
        /* Appending fills pages completely, but is possible only for the space with the highest number. */
        rc = mdb_cursor_put(t->cursors[table], &key, value, flags | MDB_APPEND);
        if (rc != MDB_KEYEXIST)
            return rc;
        *value = given;
    }
    rc = mdb_cursor_put(t->cursors[table], &key, value, flags);
    t->changed_rows[table] += rc == 0;
    return rc;
}

static int delete_row(struct gn_space_tables *t, unsigned table, MDB_val key)
{
    t->changed_rows[table]++;
    return mdb_del(t->env.write, t->env.tables[table], &key, NULL);
}

static void abort_transaction(struct gn_space_tables *t)
{
    close_cursors(t);
    gn_lmdb_env_abort(&t->env);
    gn_lmdb_sums_clear(&t->sums);
    memset(t->changed_rows, 0, sizeof t->changed_rows);
    t->needs_checkpoint = t->log.durable_len > 0;
}

static enum gn_err commit_transaction(struct gn_space_tables *t)
{
    close_cursors(t);
    return gn_lmdb_env_commit(&t->env);
}

/* ---- Replaying the log ---- */

/* Reads the row "log". Returns GN_E_NOT_FOUND if the log is not in use. */
static enum gn_err read_log_row(struct gn_space_tables *t, MDB_txn *txn, uint64_t *epoch, uint32_t *format)
{
    MDB_val key = gn_lmdb_env_val("log", 3), value;
    struct gn_slice row;
    const int rc = mdb_get(txn, t->env.tables[GN_SPACE_SYSTEM], &key, &value);
    if (rc)
        return gn_lmdb_env_error(&t->env, rc, "reading");
    if (gn_lmdb_format_unwrap(&row, gn_slice_str("log"), gn_slice_of(value.mv_data, value.mv_size)) ||
        row.len != LOG_ROW_BYTES)
        return gn_lmdb_env_damaged(&t->env, "the epoch of the log");
    *epoch = gn_load_u64(row.data);
    *format = gn_load_u32(row.data + 8);
    return GN_OK;
}

/* Returns MDB_NOTFOUND if the operation does not fit the tables. */
static int replay_operation(struct gn_space_tables *t, const struct gn_wal_operation *op)
{
    MDB_val key = gn_lmdb_env_val(op->key.data, op->key.len), value = gn_lmdb_env_val(op->value.data, op->value.len);
    if (op->table >= GN_SPACE_TABLES)
        return MDB_NOTFOUND;
    if (op->action == GN_WAL_PUT)
        return store_row(t, op->table, key, &value, 0);
    if (op->action == GN_WAL_DELETE)
        return delete_row(t, op->table, key);
    if (op->key.len != SUM_CHANGE_KEY || op->value.len != GN_ID_BYTES)
        return MDB_NOTFOUND;
    struct gn_space_sum_change change = {.space = gn_load_u32(op->key.data),
                                         .digits = gn_load_u16(op->key.data + 4),
                                         .removed = op->action == GN_WAL_REMOVE_HASH};
    memcpy(change.hash.b, op->value.data, GN_ID_BYTES);
    return gn_lmdb_sums_change(&t->sums, &change) ? 0 : ENOMEM;
}

static enum gn_err replay_records(struct gn_space_tables *t)
{
    struct gn_reader records, operations;
    struct gn_wal_operation op;
    int rc = 0;
    gn_reader_init(&records, gn_space_log_durable(&t->log));
    while (rc == 0 && gn_reader_left(&records) > 0) {
        gn_reader_init(&operations, gn_wal_record_take(&records));
        while (rc == 0 && gn_reader_left(&operations) > 0)
            rc = gn_wal_record_read_operation(&op, &operations) ? MDB_NOTFOUND : replay_operation(t, &op);
    }
    return rc == MDB_NOTFOUND ? gn_lmdb_env_damaged(&t->env, "the log")
                              : gn_lmdb_env_error(&t->env, rc, "replaying the log");
}

/* Starts a transaction that contains the log's records. This does not write to the disk. */
static enum gn_err replay_log(struct gn_space_tables *t)
{
    uint64_t epoch = 0;
    uint32_t format = 0;
    enum gn_err err = gn_lmdb_env_begin_replay(&t->env);
    if (!err)
        err = read_log_row(t, t->env.write, &epoch, &format);
    /* A checkpoint that reported an error may still have been stored. LMDB then contains the records already. */
    if (!err && epoch == t->log.epoch)
        err = replay_records(t);
    if (!err || err == GN_E_NOT_FOUND)
        return GN_OK;
    abort_transaction(t);
    return err;
}

/* ---- Checkpoints ---- */

/* Returns an upper estimate of the bytes that a checkpoint would write. LMDB does not report this number. */
static uint64_t estimate_dirty_bytes(const struct gn_space_tables *t)
{
    uint64_t pages = 0;
    for (unsigned table = 0; table < GN_SPACE_TABLES; table++) {
        const uint64_t rows = table == GN_SPACE_SUMS ? t->sums.len : t->changed_rows[table];
        MDB_stat st;
        if (rows > 0 && mdb_stat(t->env.write, t->env.tables[table], &st) == 0)
            pages += (rows < st.ms_leaf_pages ? rows : st.ms_leaf_pages) + st.ms_branch_pages;
    }
    return pages * t->env.page_bytes + 2U * (uint64_t)t->log.records.len + (uint64_t)t->sums.len * SUM_ROW_BYTES;
}

/* Returns the size that the log may reach. A checkpoint of many new keys rewrites the whole index by key hash. If the
 * log grows with that index, the cost per key stays constant. */
static uint64_t wanted_log_bytes(const struct gn_space_tables *t)
{
    MDB_stat st;
    const int rc = mdb_stat(t->env.write, t->env.tables[GN_SPACE_ENTRIES], &st);
    return rc ? 0 : (uint64_t)st.ms_leaf_pages * t->env.page_bytes * LOG_PER_INDEX;
}

/* Writes the rows "log" and "format". `epoch` is NULL if the log is not used after this transaction. */
static enum gn_err write_log_row(struct gn_space_tables *t, const uint64_t *epoch)
{
    uint8_t data[LOG_ROW_BYTES], row[GN_LMDB_FORMAT_SUM + LOG_ROW_BYTES];
    MDB_val key = gn_lmdb_env_val("log", 3), value = gn_lmdb_env_val(row, sizeof row);
    gn_store_u64(data, epoch ? *epoch : 0);
    gn_store_u32(data + 8, t->batch_format);
    gn_lmdb_format_wrap(row, gn_slice_str("log"), gn_slice_of(data, sizeof data));
    int rc = epoch ? store_row(t, GN_SPACE_SYSTEM, key, &value, 0) : delete_row(t, GN_SPACE_SYSTEM, key);
    if (rc == 0 || rc == MDB_NOTFOUND)
        rc = gn_lmdb_env_set_version(&t->env, epoch ? GN_SPACE_FORMAT_LOG : t->batch_format);
    return gn_lmdb_env_error(&t->env, rc, "writing");
}

/* LMDB reuses the pages that a transaction has freed only in the second transaction after it. An additional, tiny
 * transaction lets the next checkpoint reuse them, so that the file holds two copies of the indexes instead of three.
 * Both headers then also describe the same rows. */
static void repeat_commit(struct gn_space_tables *t)
{
    const uint64_t epoch = t->log.epoch;
    if (gn_lmdb_env_begin(&t->env, false) == GN_OK && write_log_row(t, &epoch) == GN_OK)
        (void)!commit_transaction(t); /* No row changes, so an error loses nothing. */
}

/* Commits the open transaction. The log stays in use if `keep_log` is true and the store has enough free space. */
static enum gn_err checkpoint(struct gn_space_tables *t, bool keep_log)
{
    uint64_t epoch = 0;
    const bool is_large = estimate_dirty_bytes(t) >= LARGE_CHECKPOINT;
    const uint64_t log_bytes = wanted_log_bytes(t);
    const bool has_old_log = t->log.loaded.len > 0 && !t->log.loaded.has_magic; /* Such a file must be deleted first. */
    keep_log = keep_log && !has_old_log && gn_lmdb_env_room(&t->env) >= ROOM_MIN &&
               gn_os_random_fill(&epoch, sizeof epoch) == GN_OK && gn_space_log_create(&t->log) == 0;
    epoch = gn_wal_record_next_epoch(t->log.epoch, epoch);
    t->log.is_usable = false; /* After an error, it is unknown which epoch the disk holds. */
    t->may_have_log |= keep_log;
    enum gn_err err = write_log_row(t, keep_log ? &epoch : NULL);
    if (!err)
        err = gn_lmdb_sums_write(&t->sums);
    if (!err)
        err = commit_transaction(t);
    if (!err) {
        if (keep_log)
            gn_space_log_restart(&t->log, epoch, log_bytes);
        else if (t->may_have_log)
            gn_space_log_remove(&t->log);
        t->may_have_log = keep_log;
        t->format = t->batch_format;
        if (keep_log && (is_large || t->needs_both_headers))
            repeat_commit(t);
    }
    t->batch_format = t->format;
    abort_transaction(t);
    return err;
}

enum gn_err gn_lmdb_tables_checkpoint(struct gn_space_tables *t, bool keep_log)
{
    enum gn_err err = GN_OK;
    GN_CHECK(!t->in_batch);
    if (keep_log ? t->log.durable_len == 0 : !t->may_have_log)
        return GN_OK;
    if (t->env.needs_recovery) {
        abort_transaction(t);
        err = gn_lmdb_env_recover(&t->env);
    }
    if (!err && !t->env.write)
        err = replay_log(t);
    return err ? err : checkpoint(t, keep_log);
}

/* ---- Opening and closing ---- */

static enum gn_err refuse_lost_database(struct gn_space_tables *t, const char *folder)
{
    (void)snprintf(t->env.why, sizeof t->env.why,
                   "%.120s/data.mdb is missing or empty, although the log beside it shows that this node had spaces",
                   folder);
    return GN_E_CORRUPT;
}

/* Returns true if no batch has ever been committed, so that "format" is the only row. */
static bool is_database_unused(const struct gn_space_tables *t, MDB_txn *txn)
{
    size_t rows = 0;
    for (unsigned table = 0; table < GN_SPACE_TABLES; table++) {
        MDB_stat st;
        if (mdb_stat(txn, t->env.tables[table], &st) != 0)
            return false;
        rows += st.ms_entries;
    }
    return rows <= 1;
}

static enum gn_err load_log(struct gn_space_tables *t)
{
    MDB_txn *txn = NULL;
    uint64_t epoch = 0;
    enum gn_err err = gn_lmdb_env_read(&t->env, &txn);
    if (!err)
        err = read_log_row(t, txn, &epoch, &t->format);
    if (err == GN_E_NOT_FOUND && is_database_unused(t, txn) && gn_space_log_size(t->env.path) > (int64_t)GN_WAL_BLOCK)
        return refuse_lost_database(t, t->env.path);
    if (err)
        return err == GN_E_NOT_FOUND ? GN_OK : err;
    const int rc = gn_space_log_load(&t->log, epoch, t->env.opened_version >= GN_SPACE_FORMAT_LOG);
    if (rc == ENOENT || rc == EBADMSG)
        return gn_lmdb_env_damaged(&t->env, "the log");
    t->may_have_log = rc == 0;
    t->needs_checkpoint = t->log.durable_len > 0;
    return gn_lmdb_env_error(&t->env, rc, "reading the log");
}

enum gn_err gn_lmdb_tables_open(struct gn_space_tables *t, const struct gn_alloc *alloc,
                                const struct gn_lmdb_store_options *options)
{
    const bool is_lost = options->path && gn_space_log_lacks_database(options->path);
    t->env = (struct gn_lmdb_env){.alloc = alloc, .error_fd = -1};
    enum gn_err err =
        is_lost ? refuse_lost_database(t, options->path) : gn_lmdb_env_open(&t->env, alloc, options, &schema);
    t->sums = (struct gn_space_sums){.env = &t->env, .table = GN_SPACE_SUMS};
    gn_space_log_init(&t->log, alloc, t->env.path, options->no_sync);
    t->format = t->env.opened_version;
    if (!err)
        err = load_log(t);
    t->batch_format = t->format;
    return err;
}

void gn_lmdb_tables_close(struct gn_space_tables *t)
{
    gn_lmdb_tables_rollback(t);
    (void)!gn_lmdb_tables_checkpoint(t, false); /* After an error, the log remains for the next start. */
    abort_transaction(t);
    gn_space_log_fini(&t->log);
    gn_lmdb_env_close(&t->env);
}

enum gn_err gn_lmdb_tables_reopen(struct gn_space_tables *t)
{
    GN_CHECK(!t->in_batch);
    gn_space_log_remove(&t->log);
    abort_transaction(t);
    t->may_have_log = t->env.is_damaged = false;
    t->format = t->batch_format = GN_SPACE_FORMAT;
    return gn_lmdb_env_recover(&t->env);
}

enum gn_space_table gn_lmdb_tables_find(struct gn_slice name)
{
    unsigned table = 0;
    while (table < GN_SPACE_TABLES && !gn_slice_eq(name, gn_slice_str(table_names[table])))
        table++;
    return (enum gn_space_table)table;
}

/* ---- Reading ---- */

enum gn_err gn_lmdb_tables_read(struct gn_space_tables *t, MDB_txn **txn)
{
    gn_lmdb_env_release(&t->env);
    const enum gn_err err = t->needs_checkpoint && !t->env.write ? replay_log(t) : GN_OK;
    return err ? err : gn_lmdb_env_read(&t->env, txn);
}

int gn_lmdb_tables_get(struct gn_space_tables *t, MDB_txn *txn, enum gn_space_table table, MDB_val key, MDB_val *value)
{
    if (!t->in_batch)
        return mdb_get(txn, t->env.tables[table], &key, value);
    const int rc = open_cursor(t, table);
    return rc ? rc : mdb_cursor_get(t->cursors[table], &key, value, MDB_SET);
}

int gn_lmdb_tables_seek(const struct gn_space_tables *t, MDB_txn *txn, enum gn_space_table table, MDB_val *key,
                        MDB_val *value)
{
    MDB_cursor *cursor = NULL;
    int rc = mdb_cursor_open(txn, t->env.tables[table], &cursor);
    if (rc)
        return rc;
    rc = mdb_cursor_get(cursor, key, value, MDB_SET_RANGE);
    mdb_cursor_close(cursor);
    return rc;
}

/* ---- Batches ---- */

bool gn_lmdb_tables_is_tight(const struct gn_space_tables *t)
{
    /* If the log is usable and has a record, the last commit has found enough free space. */
    return !(t->log.is_usable && t->log.durable_len > 0) && gn_lmdb_env_is_tight(&t->env);
}

enum gn_err gn_lmdb_tables_begin(struct gn_space_tables *t, bool removing)
{
    GN_CHECK(!t->in_batch);
    t->env.why[0] = '\0';
    enum gn_err err = t->needs_checkpoint ? gn_lmdb_tables_checkpoint(t, true) : GN_OK;
    if (!err && !t->env.write)
        err = gn_lmdb_env_begin(&t->env, removing && gn_lmdb_env_is_tight(&t->env));
    t->in_batch = err == GN_OK;
    return err;
}

static bool can_log_batch(const struct gn_space_tables *t)
{
    if (!t->log.is_usable || t->batch_format != t->format || t->log.records.len == t->log.durable_len)
        return false;
    const uint64_t dirty = estimate_dirty_bytes(t);
    return dirty < DIRTY_MAX && dirty + ROOM_MIN <= gn_lmdb_env_room(&t->env);
}

static enum gn_err commit_batch(struct gn_space_tables *t)
{
    if (!can_log_batch(t))
        return checkpoint(t, true);
    const int rc = gn_space_log_commit(&t->log);
    return gn_lmdb_env_error(&t->env, rc, "writing the log to the disk");
}

enum gn_err gn_lmdb_tables_commit(struct gn_space_tables *t)
{
    GN_CHECK(t->in_batch);
    const enum gn_err err = t->has_writes ? commit_batch(t) : GN_OK;
    t->has_writes = err != GN_OK;
    gn_lmdb_tables_rollback(t); /* After a success, this only ends the batch. */
    return err;
}

void gn_lmdb_tables_rollback(struct gn_space_tables *t)
{
    gn_space_log_rollback(&t->log);
    /* LMDB cannot undo a part of a transaction, so the next access replays the earlier batches from the log. */
    if (t->has_writes || t->log.durable_len == 0)
        abort_transaction(t);
    t->in_batch = t->has_writes = t->needs_both_headers = false;
    t->batch_format = t->format;
}

/* ---- Writing ---- */

void gn_lmdb_tables_require(struct gn_space_tables *t, uint32_t format)
{
    if (t->batch_format < format)
        t->batch_format = format;
}

static void begin_write(struct gn_space_tables *t)
{
    GN_CHECK(t->in_batch);
    t->has_writes = true;
}

static void add_operation(struct gn_space_tables *t, enum gn_wal_action action, enum gn_space_table table, MDB_val key,
                          MDB_val value)
{
    const struct gn_wal_operation op = {.action = action,
                                        .table = (uint8_t)table,
                                        .key = gn_slice_of(key.mv_data, key.mv_size),
                                        .value = gn_slice_of(value.mv_data, value.mv_size)};
    gn_space_log_add(&t->log, &op);
}

static int update_mirror(struct gn_space_tables *t, enum gn_wal_action action, MDB_val key, MDB_val value)
{
    uint8_t bytes[1U + GN_SPACE_ROW_KEY_MAX] = {GN_SPACE_MIRROR};
    GN_CHECK(key.mv_size < sizeof bytes && value.mv_size <= sizeof t->scratch);
    memcpy(bytes + 1, key.mv_data, key.mv_size);
    key = gn_lmdb_env_val(bytes, 1U + key.mv_size);
    value.mv_data = memmove(t->scratch, value.mv_data, value.mv_size); /* The value may point into the database. */
    const int rc =
        action == GN_WAL_PUT ? store_row(t, GN_SPACE_SYSTEM, key, &value, 0) : delete_row(t, GN_SPACE_SYSTEM, key);
    if (rc == 0)
        add_operation(t, action, GN_SPACE_SYSTEM, key, value);
    return rc == MDB_NOTFOUND ? 0 : rc;
}

/* If the result `rc` of an operation is 0, adds the operation to the open record and repeats it for a mirror row. */
static int log_operation(struct gn_space_tables *t, int rc, enum gn_wal_action action, enum gn_space_table table,
                         MDB_val key, MDB_val value)
{
    if (rc)
        return rc;
    add_operation(t, action, table, key, value);
    return table == GN_SPACE_INFO ? update_mirror(t, action, key, value) : 0;
}

int gn_lmdb_tables_put(struct gn_space_tables *t, enum gn_space_table table, MDB_val key, MDB_val value)
{
    begin_write(t);
    const int rc = store_row(t, table, key, &value, 0);
    return log_operation(t, rc, GN_WAL_PUT, table, key, value);
}

int gn_lmdb_tables_put_checked(struct gn_space_tables *t, enum gn_space_table table, MDB_val key, struct gn_slice data)
{
    MDB_val value = {.mv_size = GN_LMDB_FORMAT_SUM + data.len};
    begin_write(t);
    const int rc = store_row(t, table, key, &value, MDB_RESERVE);
    if (rc == 0)
        gn_lmdb_format_wrap(value.mv_data, gn_slice_of(key.mv_data, key.mv_size), data);
    return log_operation(t, rc, GN_WAL_PUT, table, key, value);
}

int gn_lmdb_tables_insert(struct gn_space_tables *t, enum gn_space_table table, MDB_val key, MDB_val *value)
{
    begin_write(t);
    const int rc = store_row(t, table, key, value, MDB_NOOVERWRITE);
    return log_operation(t, rc, GN_WAL_PUT, table, key, *value);
}

int gn_lmdb_tables_delete(struct gn_space_tables *t, enum gn_space_table table, MDB_val key)
{
    begin_write(t);
    return log_operation(t, delete_row(t, table, key), GN_WAL_DELETE, table, key, gn_lmdb_env_val("", 0));
}

int gn_lmdb_tables_change_sums(struct gn_space_tables *t, const struct gn_space_sum_change *change)
{
    uint8_t key[SUM_CHANGE_KEY];
    begin_write(t);
    gn_store_u32(key, change->space);
    gn_store_u16(key + 4, change->digits);
    return log_operation(t, gn_lmdb_sums_change(&t->sums, change) ? 0 : ENOMEM,
                         change->removed ? GN_WAL_REMOVE_HASH : GN_WAL_ADD_HASH, GN_SPACE_SUMS,
                         gn_lmdb_env_val(key, sizeof key), gn_lmdb_env_val(change->hash.b, GN_ID_BYTES));
}
