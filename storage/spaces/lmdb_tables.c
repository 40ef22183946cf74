/* storage/spaces/lmdb_tables.c - makes batches of row changes durable, through the write-ahead log or through LMDB.
 *
 * A batch is applied to LMDB's write transaction, and is normally committed by appending its operations to the log.
 * The transaction stays open and serves all reads. A checkpoint commits the transaction and restarts the log. A batch
 * that cannot use the log is committed by a checkpoint. While a record awaits its sync, the next batch may change the
 * transaction, but nothing may end or replace that transaction.
 *
 * While the log is in use, the row "log" holds its generation and the format of the other rows, and the row "format"
 * holds GN_SPACE_FORMAT_LOG, so that releases that cannot read the log refuse the store. Each checkpoint stores a new
 * generation, and thereby invalidates the records that it contains in the same atomic step.
 *
 * A background checkpoint never commits the open transaction. A worker thread replays the records in a twin, which is a
 * second handle of the database, and commits them with the number of the next record. The twin then replays the records
 * that have arrived meanwhile in a new transaction, which finally replaces the open transaction.
 */
#include "storage/spaces/lmdb_tables.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/minmax.h"
#include "base/os_random.h"
#include "storage/store/lmdb_format.h"

#define LOG_ROW_MIN 12U
#define LOG_ROW_BYTES 16U
#define CHANGE_KEY 12U
#define SUM_CHANGE_KEY 6U
#define SUM_ROW_BYTES 128U /* The space that a new sum needs in a half-filled page. */
/* The limit on the estimate of the changed pages, which LMDB holds in memory. */
#define DIRTY_MAX (UINT64_C(256) << 20U)
#define SCATTERED_MAX (UINT64_C(16) << 20U)
#define ROWS_PER_PAGE 16U /* The number of small entries in a page. */
/* The log may be this many times as large as the index that a checkpoint may have to rewrite. os_space_log.h has the
 * bounds of that size. */
#define LOG_PER_INDEX 6U
#define LARGE_CHECKPOINT (UINT64_C(4) << 20U)
/* The log is used only while the file can grow by this much more than the estimate, which leaves space for the next
 * batch. Every acknowledged write therefore fits into the store. */
#define ROOM_MIN (UINT64_C(64) << 20U)
/* The store's own thread replays the last records of a background checkpoint. It accepts the larger amount if the
 * worker has not reached the smaller amount after some rounds, as during an import. */
#define REMAINDER_SMALL ((size_t)64 << 10U)
#define REMAINDER_LARGE ((size_t)2 << 20U)
#define CATCH_UP_ROUNDS 3U

static const char *const table_names[GN_SPACE_TABLES] = {"system",  "info",   "entries", "keys",
                                                         "changes", "expiry", "sums"};

static const struct gn_lmdb_schema schema = {.format = GN_SPACE_FORMAT_NAME,
                                             .version = GN_SPACE_FORMAT_COMPACT,
                                             .oldest = 1,
                                             .newest = GN_SPACE_FORMAT_LARGE,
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

/* Consecutive deletions free whole pages, which a checkpoint does not write. */
static void note_deletion(struct gn_space_scattered *s, uint64_t change)
{
    const size_t page = (size_t)(change / ROWS_PER_PAGE % (8U * sizeof s->bits));
    const uint8_t bit = (uint8_t)(1U << page % 8U);
    if (change != s->last + 1U && !(s->bits[page / 8U] & bit)) {
        s->bits[page / 8U] |= bit;
        s->pages++;
    }
    s->last = change;
}

static int delete_row(struct gn_space_tables *t, unsigned table, MDB_val key)
{
    t->changed_rows[table]++;
    if (table == GN_SPACE_CHANGES && key.mv_size == CHANGE_KEY)
        note_deletion(&t->scattered, gn_load_u64((const uint8_t *)key.mv_data + 4));
    return mdb_del(t->env.write, t->env.tables[table], &key, NULL);
}

static void abort_transaction(struct gn_space_tables *t)
{
    GN_CHECK(t->log.unsynced_len == 0);
    close_cursors(t);
    gn_lmdb_env_abort(&t->env);
    gn_lmdb_sums_clear(&t->sums);
    memset(t->changed_rows, 0, sizeof t->changed_rows);
    if (t->scattered.pages > 0)
        t->scattered = (struct gn_space_scattered){0};
    t->needs_checkpoint = gn_space_log_has_records(&t->log);
}

static enum gn_err commit_transaction(struct gn_space_tables *t)
{
    GN_CHECK(t->background.phase == GN_SPACE_IDLE && t->log.unsynced_len == 0);
    close_cursors(t);
    return gn_lmdb_env_commit(&t->env);
}

/* ---- Replaying the log ---- */

/* Reads the row "log". Returns GN_E_NOT_FOUND if the log is not in use. */
static enum gn_err read_log_row(struct gn_space_tables *t, MDB_txn *txn, struct gn_wal_position *first,
                                uint32_t *format)
{
    MDB_val key = gn_lmdb_env_val("log", 3), value;
    struct gn_slice row;
    const int rc = mdb_get(txn, t->env.tables[GN_SPACE_SYSTEM], &key, &value);
    if (rc)
        return gn_lmdb_env_error(&t->env, rc, "reading");
    if (gn_lmdb_format_unwrap(&row, gn_slice_str("log"), gn_slice_of(value.mv_data, value.mv_size)) ||
        row.len < LOG_ROW_MIN)
        return gn_lmdb_env_damaged(&t->env, "the generation of the log");
    *first = gn_wal_record_position(row);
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

/* Copies of the operations on the key hash index, by the first byte of the hash. Each partition changes a part of the
 * index that fits into the CPU's cache, and the operations on one row keep their order. */
struct index_partitions {
    struct gn_buffer operations[256];
};

static int defer_operation(const struct gn_space_tables *t, struct index_partitions *deferred,
                           const struct gn_wal_operation *op)
{
    struct gn_buffer *partition = &deferred->operations[op->key.len > 4U ? op->key.data[4] : 0];
    const size_t len = GN_WAL_OPERATION_HEAD + op->key.len + op->value.len;
    return gn_buffer_append(partition, t->env.alloc, op->key.data - GN_WAL_OPERATION_HEAD, len) ? 0 : ENOMEM;
}

/* `deferred` may be NULL. */
static enum gn_err replay_operations(struct gn_space_tables *t, struct index_partitions *deferred,
                                     struct gn_slice operations)
{
    struct gn_reader r;
    struct gn_wal_operation op;
    int rc = 0;
    gn_reader_init(&r, operations);
    while (rc == 0 && gn_reader_left(&r) > 0) {
        if (gn_wal_record_read_operation(&op, &r))
            rc = MDB_NOTFOUND;
        else
            rc =
                deferred && op.table == GN_SPACE_ENTRIES ? defer_operation(t, deferred, &op) : replay_operation(t, &op);
    }
    return rc == MDB_NOTFOUND ? gn_lmdb_env_damaged(&t->env, "the log")
                              : gn_lmdb_env_error(&t->env, rc, "replaying the log");
}

/* Skips the records whose numbers are less than `first`. */
static enum gn_err replay_records(struct gn_space_tables *t, struct gn_slice records, uint32_t first)
{
    struct gn_reader r;
    enum gn_err err = GN_OK;
    struct index_partitions deferred = {0};
    gn_reader_init(&r, records);
    while (!err && gn_reader_left(&r) > 0) {
        const bool is_stored = gn_wal_record_number(r) < first;
        const struct gn_slice operations = gn_wal_record_take(&r);
        err = is_stored ? GN_OK : replay_operations(t, &deferred, operations);
    }
    for (size_t i = 0; i < GN_ARRAY_LEN(deferred.operations); i++) {
        err = err ? err : replay_operations(t, NULL, gn_buffer_slice(&deferred.operations[i]));
        gn_buffer_fini(&deferred.operations[i], t->env.alloc);
    }
    return err;
}

/* Starts a transaction that contains the log's records. This does not write to the disk. */
static enum gn_err replay_log(struct gn_space_tables *t)
{
    struct gn_wal_position first = {0};
    uint32_t format = 0;
    enum gn_err err = gn_lmdb_env_begin_replay(&t->env);
    if (!err)
        err = read_log_row(t, t->env.write, &first, &format);
    /* A checkpoint that reported an error may still have been stored. LMDB then contains its records already. */
    if (!err && first.generation == t->log.generation)
        err = replay_records(t, gn_buffer_slice(&t->log.frozen), first.number);
    if (!err && first.generation == t->log.generation)
        err = replay_records(t, gn_space_log_durable(&t->log), first.number);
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
    const uint64_t logged = t->log.frozen.len + t->log.records.len;
    return pages * t->env.page_bytes + 2U * logged + (uint64_t)t->sums.len * SUM_ROW_BYTES;
}

static bool can_hold_dirty_bytes(uint64_t room, uint64_t dirty)
{
    return dirty < DIRTY_MAX && dirty + ROOM_MIN <= room;
}

/* Returns the size that the log may reach. A checkpoint of many new keys rewrites the whole index by key hash. If the
 * log grows with that index, the cost per key stays constant. */
static uint64_t wanted_log_bytes(const struct gn_space_tables *t)
{
    MDB_stat st;
    const int rc = mdb_stat(t->env.write, t->env.tables[GN_SPACE_ENTRIES], &st);
    return rc ? 0 : (uint64_t)st.ms_leaf_pages * t->env.page_bytes * LOG_PER_INDEX;
}

/* Writes the rows "log" and "format". `next` is NULL if the log is not used after this transaction. */
static enum gn_err write_log_row(struct gn_space_tables *t, const struct gn_wal_position *next)
{
    uint8_t data[LOG_ROW_BYTES], row[GN_LMDB_FORMAT_SUM + LOG_ROW_BYTES];
    MDB_val key = gn_lmdb_env_val("log", 3), value = gn_lmdb_env_val(row, sizeof row);
    gn_store_u64(data, next ? next->generation : 0);
    gn_store_u32(data + 8, t->batch_format);
    gn_store_u32(data + 12, next ? next->number : 0);
    gn_lmdb_format_wrap(row, gn_slice_str("log"), gn_slice_of(data, sizeof data));
    int rc = next ? store_row(t, GN_SPACE_SYSTEM, key, &value, 0) : delete_row(t, GN_SPACE_SYSTEM, key);
    if (rc == 0 || rc == MDB_NOTFOUND)
        rc = gn_lmdb_env_set_version(&t->env, next && t->batch_format < GN_SPACE_FORMAT_LOG ? GN_SPACE_FORMAT_LOG
                                                                                            : t->batch_format);
    return gn_lmdb_env_error(&t->env, rc, "writing");
}

static enum gn_err commit_with_log_row(struct gn_space_tables *t, const struct gn_wal_position *next)
{
    enum gn_err err = write_log_row(t, next);
    if (!err)
        err = gn_lmdb_sums_write(&t->sums);
    return err ? err : commit_transaction(t);
}

/* LMDB reuses the pages that a transaction has freed only in the second transaction after it. An additional, tiny
 * transaction lets the next checkpoint reuse them, so that the file holds two copies of the indexes instead of three.
 * A full store could otherwise not use the space that a removal has freed. Both headers then also describe the same
 * rows. */
static enum gn_err repeat_commit(struct gn_space_tables *t, const struct gn_wal_position *next)
{
    enum gn_err err = gn_lmdb_env_begin(&t->env, t->uses_reserve);
    if (!err && !next) /* LMDB skips a commit without changes, so add the row that the commit deletes. */
        err = write_log_row(t, &(struct gn_wal_position){0});
    return err ? err : commit_with_log_row(t, next);
}

/* Commits the open transaction. The log stays in use if `keep_log` is true and the store has enough free space. */
static enum gn_err checkpoint(struct gn_space_tables *t, bool keep_log)
{
    uint64_t random = 0;
    const bool is_large = estimate_dirty_bytes(t) >= LARGE_CHECKPOINT;
    const uint64_t log_bytes = wanted_log_bytes(t);
    const bool has_old_log = t->log.loaded.len > 0 && !t->log.loaded.has_magic; /* Such a file must be deleted first. */
    keep_log = keep_log && !has_old_log && gn_lmdb_env_room(&t->env) >= ROOM_MIN &&
               gn_os_random_fill(&random, sizeof random) == GN_OK && gn_space_log_create(&t->log) == 0;
    const struct gn_wal_position next = {.generation = gn_wal_record_next_generation(t->log.generation, random)};
    t->log.is_usable = false; /* After an error, it is unknown which generation the disk holds. */
    t->may_have_log |= keep_log;
    const enum gn_err err = commit_with_log_row(t, keep_log ? &next : NULL);
    if (!err) {
        if (keep_log)
            gn_space_log_restart(&t->log, next.generation, log_bytes);
        else if (t->may_have_log)
            gn_space_log_remove(&t->log);
        t->may_have_log = keep_log;
        t->format = t->batch_format;
        if (t->uses_reserve || (keep_log && (is_large || t->needs_both_headers)))
            (void)repeat_commit(t, keep_log ? &next : NULL); /* No row changes, so an error loses nothing. */
    }
    t->batch_format = t->format;
    abort_transaction(t);
    return err;
}

enum gn_err gn_lmdb_tables_checkpoint(struct gn_space_tables *t, bool keep_log)
{
    enum gn_err err = GN_OK;
    GN_CHECK(!t->in_batch);
    (void)!gn_lmdb_tables_join(t); /* After an error, this checkpoint includes the same records. */
    if (keep_log ? gn_lmdb_tables_backlog(t) == GN_SPACE_BACKLOG_NONE : !t->may_have_log)
        return GN_OK;
    if (t->env.needs_recovery) {
        abort_transaction(t);
        err = gn_lmdb_env_recover(&t->env);
    }
    if (!err && !t->env.write)
        err = replay_log(t);
    return err ? err : checkpoint(t, keep_log);
}

/* ---- Background checkpoints ---- */

/* Random overwrites in a large store rarely share a page, so a later checkpoint would save little. It would only keep
 * the disk from syncing the log for longer. */
static bool has_many_scattered_pages(const struct gn_space_tables *t)
{
    return (uint64_t)t->scattered.pages * t->env.page_bytes >= SCATTERED_MAX;
}

enum gn_space_backlog gn_lmdb_tables_backlog(const struct gn_space_tables *t)
{
    if (!gn_space_log_has_records(&t->log))
        return gn_space_log_needs_restart(&t->log) ? GN_SPACE_BACKLOG_SMALL : GN_SPACE_BACKLOG_NONE;
    if (t->needs_checkpoint)
        return GN_SPACE_BACKLOG_LARGE;
    const uint64_t dirty = estimate_dirty_bytes(t);
    if (gn_space_log_is_filling(&t->log) || has_many_scattered_pages(t) ||
        (dirty >= LARGE_CHECKPOINT && !can_hold_dirty_bytes(t->room, 2U * dirty)))
        return GN_SPACE_BACKLOG_URGENT;
    return dirty < LARGE_CHECKPOINT ? GN_SPACE_BACKLOG_SMALL : GN_SPACE_BACKLOG_LARGE;
}

static enum gn_err commit_frozen_records(const struct gn_space_background *b)
{
    enum gn_err err = replay_records(b->twin, b->frozen, 0);
    if (!err)
        err = commit_with_log_row(b->twin, &b->next);
    if (!err)
        err = repeat_commit(b->twin, &b->next);
    abort_transaction(b->twin);
    return err ? err : gn_lmdb_env_begin(&b->twin->env, false);
}

static void close_twin(struct gn_space_background *b)
{
    abort_transaction(b->twin);
    gn_space_log_fini(&b->twin->log);
    gn_lmdb_env_close_twin(&b->twin->env);
    gn_alloc_free(b->twin->env.alloc, b->twin);
    b->twin = NULL;
}

void gn_lmdb_tables_work(struct gn_space_tables *t)
{
    struct gn_space_background *b = &t->background;
    GN_CHECK(pthread_mutex_lock(&b->lock) == 0);
    if (b->has_step && b->phase == GN_SPACE_COMMITTING)
        b->err = commit_frozen_records(b);
    else if (b->has_step && b->phase == GN_SPACE_CATCHING_UP)
        b->err = replay_records(b->twin, gn_buffer_slice(&b->twin->log.records), 0);
    else if (b->has_step)
        close_twin(b);
    b->has_step = false;
    GN_CHECK(pthread_mutex_unlock(&b->lock) == 0);
}

static void request_step(struct gn_space_background *b, enum gn_space_phase phase)
{
    GN_CHECK(pthread_mutex_lock(&b->lock) == 0);
    GN_CHECK(!b->has_step && b->twin && phase >= b->phase);
    b->phase = phase;
    b->has_step = true;
    GN_CHECK(pthread_mutex_unlock(&b->lock) == 0);
}

static bool start_background(struct gn_space_tables *t)
{
    struct gn_space_background *b = &t->background;
    if (!t->log.is_usable || t->needs_checkpoint || t->log.durable_len == 0)
        return false;
    b->twin = gn_alloc_zeroed(t->env.alloc, 1, sizeof *b->twin);
    if (!b->twin)
        return false;
    b->twin->sums = (struct gn_space_sums){.env = &b->twin->env, .table = GN_SPACE_SUMS};
    b->twin->batch_format = t->format;
    gn_space_log_init(&b->twin->log, NULL, NULL, true);
    if (gn_lmdb_env_open_twin(&b->twin->env, &t->env) || gn_lmdb_env_begin(&b->twin->env, false) ||
        !can_hold_dirty_bytes(gn_lmdb_env_room(&b->twin->env), estimate_dirty_bytes(t)) ||
        gn_space_log_freeze(&t->log, wanted_log_bytes(t))) {
        close_twin(b);
        return false;
    }
    b->frozen = gn_buffer_slice(&t->log.frozen);
    b->next = (struct gn_wal_position){t->log.generation, t->log.number};
    b->copied = b->rounds = 0;
    request_step(b, GN_SPACE_COMMITTING);
    return true;
}

/* Returns the durable records that the twin has not received. */
static struct gn_slice remaining_records(const struct gn_space_tables *t)
{
    const size_t len = t->log.durable_len - t->background.copied;
    return gn_slice_of(len > 0 ? t->log.records.data + t->background.copied : NULL, len);
}

/* Returns false if the remaining records need no further step. */
static bool request_catch_up(struct gn_space_tables *t)
{
    struct gn_space_background *b = &t->background;
    const struct gn_slice records = remaining_records(t);
    b->twin->log.records.len = 0;
    if (b->err || records.len <= (b->rounds++ < CATCH_UP_ROUNDS ? REMAINDER_SMALL : REMAINDER_LARGE) ||
        !gn_buffer_append(&b->twin->log.records, b->twin->log.alloc, records.data, records.len))
        return false;
    b->copied += records.len;
    request_step(b, GN_SPACE_CATCHING_UP);
    return true;
}

static void swap_transactions(struct gn_space_tables *t, struct gn_space_tables *twin)
{
    const struct gn_lmdb_env outdated = t->env;
    const struct gn_space_sums outdated_sums = t->sums;
    close_cursors(t);
    close_cursors(twin);
    t->env = twin->env;
    t->room = gn_lmdb_env_room(&t->env);
    t->sums = twin->sums;
    t->sums.env = &t->env;
    memcpy(t->changed_rows, twin->changed_rows, sizeof t->changed_rows);
    t->scattered = twin->scattered;
    twin->env = outdated;
    twin->sums = outdated_sums;
    twin->sums.env = &twin->env;
    twin->log.frozen = gn_space_log_release(&t->log);
}

/* Continues with the twin's transaction. The twin receives the outdated transaction, because freeing it is slow. */
static enum gn_err adopt_twin(struct gn_space_tables *t)
{
    struct gn_space_tables *twin = t->background.twin;
    enum gn_err err = t->background.err ? t->background.err : replay_records(twin, remaining_records(t), 0);
    if (!err)
        err = replay_operations(twin, NULL, gn_space_log_pending(&t->log));
    if (!err)
        swap_transactions(t, twin);
    memcpy(t->env.why, twin->env.why, sizeof t->env.why);
    t->env.is_damaged |= twin->env.is_damaged;
    t->env.needs_recovery |= twin->env.needs_recovery;
    if (err || (!t->in_batch && t->log.durable_len == 0))
        abort_transaction(t);
    request_step(&t->background, GN_SPACE_CLOSING);
    return err;
}

static enum gn_err finish_step(struct gn_space_tables *t, bool may_catch_up)
{
    gn_lmdb_tables_work(t); /* This waits for a running step, or performs a step that no worker has started. */
    if (t->background.phase != GN_SPACE_CLOSING)
        return may_catch_up && request_catch_up(t) ? GN_OK : adopt_twin(t);
    t->background.phase = GN_SPACE_IDLE;
    return GN_OK;
}

enum gn_err gn_lmdb_tables_advance(struct gn_space_tables *t)
{
    GN_CHECK(t->log.unsynced_len == 0);
    if (t->background.phase != GN_SPACE_IDLE)
        return finish_step(t, true);
    if (t->log.is_usable && !gn_space_log_has_records(&t->log)) {
        gn_space_log_rewind(&t->log);
        return GN_OK;
    }
    if (start_background(t))
        return GN_OK;
    if (!t->in_batch)
        return gn_lmdb_tables_checkpoint(t, true);
    t->log.is_usable = false; /* The commit of the open batch makes the checkpoint. */
    return GN_OK;
}

enum gn_err gn_lmdb_tables_join(struct gn_space_tables *t)
{
    const enum gn_err err = t->background.phase == GN_SPACE_IDLE ? GN_OK : finish_step(t, false);
    if (t->background.phase == GN_SPACE_CLOSING)
        (void)finish_step(t, false);
    GN_CHECK(t->background.phase == GN_SPACE_IDLE);
    return err;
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
    struct gn_wal_position first = {0};
    enum gn_err err = gn_lmdb_env_read(&t->env, &txn);
    if (!err)
        err = read_log_row(t, txn, &first, &t->format);
    if (err == GN_E_NOT_FOUND && is_database_unused(t, txn) && gn_space_log_size(t->env.path) > (int64_t)GN_WAL_BLOCK)
        return refuse_lost_database(t, t->env.path);
    if (err)
        return err == GN_E_NOT_FOUND ? GN_OK : err;
    const int rc = gn_space_log_load(&t->log, first, t->env.opened_version >= GN_SPACE_FORMAT_LOG);
    if (rc == ENOENT || rc == EBADMSG)
        return gn_lmdb_env_damaged(&t->env, "the log");
    t->may_have_log = rc == 0;
    t->needs_checkpoint = gn_space_log_has_records(&t->log);
    return gn_lmdb_env_error(&t->env, rc, "reading the log");
}

enum gn_err gn_lmdb_tables_open(struct gn_space_tables *t, const struct gn_alloc *alloc,
                                const struct gn_lmdb_store_options *options)
{
    const bool is_lost = options->path && gn_space_log_lacks_database(options->path);
    GN_CHECK(pthread_mutex_init(&t->background.lock, NULL) == 0 && pthread_mutex_init(&t->sync.lock, NULL) == 0);
    t->env = (struct gn_lmdb_env){.alloc = alloc, .error_fd = -1};
    enum gn_err err =
        is_lost ? refuse_lost_database(t, options->path) : gn_lmdb_env_open(&t->env, alloc, options, &schema);
    t->sums = (struct gn_space_sums){.env = &t->env, .table = GN_SPACE_SUMS};
    /* The log has its own limit. A refusal by `alloc` would fail a whole batch, or the recovery from a crash. */
    gn_space_log_init(&t->log, NULL, t->env.path, options->no_sync);
    t->format = t->env.opened_version;
    if (!err)
        err = load_log(t);
    t->batch_format = t->format;
    return err;
}

void gn_lmdb_tables_close(struct gn_space_tables *t)
{
    (void)!gn_lmdb_tables_finish_sync(t);
    gn_lmdb_tables_rollback(t);
    (void)!gn_lmdb_tables_checkpoint(t, false); /* After an error, the log remains for the next start. */
    abort_transaction(t);
    gn_space_log_fini(&t->log);
    gn_buffer_fini(&t->scratch, t->env.alloc);
    gn_lmdb_env_close(&t->env);
    (void)pthread_mutex_destroy(&t->background.lock);
    (void)pthread_mutex_destroy(&t->sync.lock);
}

enum gn_err gn_lmdb_tables_reopen(struct gn_space_tables *t)
{
    GN_CHECK(!t->in_batch && t->background.phase == GN_SPACE_IDLE);
    gn_space_log_remove(&t->log);
    abort_transaction(t);
    t->may_have_log = t->env.is_damaged = false;
    t->format = t->batch_format = t->format == GN_SPACE_FORMAT_LARGE ? t->format : GN_SPACE_FORMAT;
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
    return !(t->log.is_usable && gn_space_log_has_records(&t->log)) && gn_lmdb_env_is_tight(&t->env);
}

enum gn_err gn_lmdb_tables_begin(struct gn_space_tables *t, bool removing)
{
    GN_CHECK(!t->in_batch);
    t->env.why[0] = '\0';
    enum gn_err err = t->needs_checkpoint ? gn_lmdb_tables_checkpoint(t, true) : GN_OK;
    t->uses_reserve = !err && !t->env.write && removing && gn_lmdb_env_is_tight(&t->env);
    if (!err && !t->env.write)
        err = gn_lmdb_env_begin(&t->env, t->uses_reserve);
    t->in_batch = err == GN_OK;
    /* Removals can extend the file beyond the limit. Other batches must not fill that part, or it would keep growing.
     */
    t->occupied_max = 0;
    if (!err && !removing && gn_lmdb_env_used(&t->env) > t->env.limit)
        t->occupied_max = gn_max(t->env.limit, gn_lmdb_env_occupied(&t->env, t->env.write));
    return err;
}

bool gn_lmdb_tables_can_log(struct gn_space_tables *t)
{
    t->room = gn_lmdb_env_room(&t->env);
    return gn_space_log_can_commit(&t->log) && t->batch_format == t->format &&
           can_hold_dirty_bytes(t->room, estimate_dirty_bytes(t));
}

static enum gn_err submit_batch(struct gn_space_tables *t)
{
    if (t->occupied_max > 0 && gn_lmdb_env_occupied(&t->env, t->env.write) > t->occupied_max)
        return gn_lmdb_env_error(&t->env, MDB_MAP_FULL, "writing");
    if (!gn_lmdb_tables_can_log(t)) {
        const enum gn_err err = gn_lmdb_tables_join(t); /* A finished checkpoint may make room for the batch. */
        if (err || !gn_lmdb_tables_can_log(t))
            return err ? err : checkpoint(t, true);
    }
    const int rc = gn_space_log_append(&t->log);
    GN_CHECK(pthread_mutex_lock(&t->sync.lock) == 0);
    t->sync.is_requested = rc == 0;
    GN_CHECK(pthread_mutex_unlock(&t->sync.lock) == 0);
    return gn_lmdb_env_error(&t->env, rc, "writing the log to the disk");
}

enum gn_err gn_lmdb_tables_submit(struct gn_space_tables *t)
{
    GN_CHECK(t->in_batch && t->log.unsynced_len == 0);
    const enum gn_err err = t->has_writes ? submit_batch(t) : GN_OK;
    t->has_writes = err != GN_OK;
    gn_lmdb_tables_rollback(t); /* After a success, this only ends the batch. */
    return err;
}

void gn_lmdb_tables_sync(struct gn_space_tables *t)
{
    GN_CHECK(pthread_mutex_lock(&t->sync.lock) == 0);
    if (t->sync.is_requested)
        t->sync.rc = gn_space_log_sync(&t->log);
    t->sync.is_requested = false;
    GN_CHECK(pthread_mutex_unlock(&t->sync.lock) == 0);
}

enum gn_err gn_lmdb_tables_finish_sync(struct gn_space_tables *t)
{
    if (t->log.unsynced_len == 0)
        return GN_OK;
    gn_lmdb_tables_sync(t); /* This waits for a running sync, or performs a sync that no worker has started. */
    gn_space_log_finish_sync(&t->log, t->sync.rc);
    if (t->sync.rc) {
        t->has_writes = true;
        gn_lmdb_tables_rollback(t);
    }
    return gn_lmdb_env_error(&t->env, t->sync.rc, "writing the log to the disk");
}

void gn_lmdb_tables_rollback(struct gn_space_tables *t)
{
    gn_space_log_rollback(&t->log);
    if (t->has_writes)
        (void)!gn_lmdb_tables_join(t);
    /* LMDB cannot undo a part of a transaction, so the next access replays the earlier batches from the log. */
    if (t->has_writes || !gn_space_log_has_records(&t->log))
        abort_transaction(t);
    t->in_batch = t->has_writes = t->needs_both_headers = t->uses_reserve = false;
    t->batch_format = t->format;
}

/* ---- Writing ---- */

uint8_t *gn_lmdb_tables_scratch(struct gn_space_tables *t, size_t len)
{
    GN_CHECK(len <= GN_SPACE_VALUE_MAX);
    return gn_buffer_room(&t->scratch, t->env.alloc, len + 1U);
}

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

static int add_operation(struct gn_space_tables *t, enum gn_wal_action action, enum gn_space_table table, MDB_val key,
                         MDB_val value)
{
    const struct gn_wal_operation op = {.action = action,
                                        .table = (uint8_t)table,
                                        .key = gn_slice_of(key.mv_data, key.mv_size),
                                        .value = gn_slice_of(value.mv_data, value.mv_size)};
    return gn_space_log_add(&t->log, &op);
}

static int update_mirror(struct gn_space_tables *t, enum gn_wal_action action, MDB_val key, MDB_val value)
{
    uint8_t bytes[1U + GN_SPACE_ROW_KEY_MAX] = {GN_SPACE_MIRROR};
    uint8_t *copy = gn_lmdb_tables_scratch(t, value.mv_size);
    GN_CHECK(key.mv_size < sizeof bytes);
    if (!copy)
        return ENOMEM;
    memcpy(bytes + 1, key.mv_data, key.mv_size);
    key = gn_lmdb_env_val(bytes, 1U + key.mv_size);
    value.mv_data = memcpy(copy, value.mv_data, value.mv_size); /* The value may point into the database. */
    const int rc =
        action == GN_WAL_PUT ? store_row(t, GN_SPACE_SYSTEM, key, &value, 0) : delete_row(t, GN_SPACE_SYSTEM, key);
    if (rc == 0)
        return add_operation(t, action, GN_SPACE_SYSTEM, key, value);
    return rc == MDB_NOTFOUND ? 0 : rc;
}

/* If the result `rc` of an operation is 0, adds the operation to the open record and repeats it for a mirror row. */
static int log_operation(struct gn_space_tables *t, int rc, enum gn_wal_action action, enum gn_space_table table,
                         MDB_val key, MDB_val value)
{
    if (rc == 0)
        rc = add_operation(t, action, table, key, value);
    return rc == 0 && table == GN_SPACE_INFO ? update_mirror(t, action, key, value) : rc;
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
