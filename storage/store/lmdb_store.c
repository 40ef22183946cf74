/* storage/store/lmdb_store.c - the LMDB back end of the store, which maintains the records and their indexes. */
#include "storage/store/lmdb_store.h"

#include <errno.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "base/addr.h"
#include "base/check.h"
#include "base/os_clock.h"
#include "base/slice.h"
#include "storage/store/lmdb_env.h"
#include "storage/store/lmdb_format.h"
#include "storage/store/lmdb_writer.h"
#include "storage/store/os_commit_meter.h"
#include "storage/store/store.h"
#include "storage/store/store_ops.h"

enum gn_lmdb_table {
    GN_LMDB_SYSTEM,  /* Store-wide rows: "format" and "totals". */
    GN_LMDB_RECORDS, /* Records: key (65 bytes) -> header, encoded record */
    GN_LMDB_EXPIRY,  /* Expiry index: expires_at u64be, key (65 bytes) -> empty value */
    GN_LMDB_GROUPS,  /* Usage per writer subnet: subnet number u64be -> record count, bytes */
    GN_LMDB_META,    /* Named values: name -> checksum, value */
    GN_LMDB_FILES,   /* File index: id (32 bytes) -> checksum, entry */
    GN_LMDB_TABLES,
};

struct gn_lmdb_store {
    struct gn_store store;
    struct gn_lmdb_env env;
    struct gn_lmdb_writer writer; /* Every write uses this module. */
    gn_time_us submitted_at;
    struct gn_commit_meter *meter; /* May be NULL. */
    struct gn_store_stats totals;  /* Record counters, including the changes of the open batch. */
    struct gn_store_stats before;  /* Record counters before the open batch, for rollback. */
    size_t writes;                 /* Number of writes in the open batch. */
    bool totals_known;
};

static inline struct gn_lmdb_store *gn_lmdb_store_of(struct gn_store *s)
{
    return GN_CONTAINER_OF(s, struct gn_lmdb_store, store);
}

static inline struct gn_slice gn_lmdb_slice(MDB_val v)
{
    return gn_slice_of(v.mv_data, v.mv_size);
}

static enum gn_err lmdb_read_oldest(struct gn_lmdb_store *l, uint8_t out[GN_LMDB_FORMAT_DUE]);

/* ---- Reading ---- */

/* Records the error message that the checksum of `what` is wrong, and returns GN_E_CORRUPT. */
static enum gn_err lmdb_read_damaged(struct gn_lmdb_store *l, const char *what)
{
    (void)snprintf(l->env.why, sizeof l->env.why, "%.160s: the checksum of %s is wrong", l->env.path, what);
    return GN_E_CORRUPT;
}

static unsigned blob_table(enum gn_store_table table)
{
    return table == GN_STORE_TABLE_META ? GN_LMDB_META : GN_LMDB_FILES;
}

/* Loads the record counters from disk unless they are already cached. */
static enum gn_err lmdb_read_totals(struct gn_lmdb_store *l)
{
    if (l->totals_known)
        return GN_OK;
    MDB_txn *txn = NULL;
    enum gn_err e = gn_lmdb_env_read(&l->env, &txn);
    if (e != GN_OK)
        return e;
    memset(&l->totals, 0, sizeof l->totals);
    MDB_val key = gn_lmdb_env_val("totals", 6);
    MDB_val value;
    int rc = mdb_get(txn, l->env.tables[GN_LMDB_SYSTEM], &key, &value);
    if (rc != 0 && rc != MDB_NOTFOUND)
        return gn_lmdb_env_error(&l->env, rc, "reading");
    if (rc == 0 && gn_lmdb_format_totals_read(&l->totals, gn_lmdb_slice(value)) != GN_OK)
        return lmdb_read_damaged(l, "the record counters");
    l->totals_known = true;
    return GN_OK;
}

/* Returns the transaction to read from. The previous snapshot is released, so data from the previous read becomes
 * invalid. */
static enum gn_err begin_snapshot(struct gn_lmdb_store *l, MDB_txn **txn)
{
    gn_lmdb_env_release(&l->env);
    return gn_lmdb_env_read(&l->env, txn);
}

static enum gn_err lookup_key(struct gn_lmdb_store *l, MDB_val *value, MDB_dbi table, MDB_val key)
{
    MDB_txn *txn = NULL;
    enum gn_err e = begin_snapshot(l, &txn);
    if (e != GN_OK)
        return e;
    return gn_lmdb_env_error(&l->env, mdb_get(txn, table, &key, value), "reading");
}

static enum gn_err lmdb_read_get(struct gn_store *s, struct gn_store_record *out, const struct gn_store_key *key)
{
    struct gn_lmdb_store *l = gn_lmdb_store_of(s);
    uint8_t bytes[GN_STORE_KEY_BYTES];
    gn_store_key_encode(bytes, key);
    MDB_val k = gn_lmdb_env_val(bytes, sizeof bytes);
    MDB_val value;
    enum gn_err e = lookup_key(l, &value, l->env.tables[GN_LMDB_RECORDS], k);
    if (e == GN_OK && gn_lmdb_format_record_read(out, gn_lmdb_slice(k), gn_lmdb_slice(value), true) != GN_OK)
        e = lmdb_read_damaged(l, "a record");
    if (e == GN_OK)
        out->flags &= ~GN_STORE_WIDE;
    return e;
}

/* Opens a cursor on `table` in a new snapshot, or in the open batch. */
static enum gn_err open_cursor(struct gn_lmdb_store *l, MDB_cursor **out, unsigned table)
{
    MDB_txn *txn = NULL;
    enum gn_err e = begin_snapshot(l, &txn);
    int rc = e == GN_OK ? mdb_cursor_open(txn, l->env.tables[table], out) : 0;
    return rc == 0 ? e : gn_lmdb_env_error(&l->env, rc, "reading");
}

static enum gn_err lmdb_read_walk(struct gn_store *s, const struct gn_store_key *from, bool with_data,
                                  gn_store_visit_fn visit, void *data)
{
    struct gn_lmdb_store *l = gn_lmdb_store_of(s);
    uint8_t bytes[GN_STORE_KEY_BYTES];
    gn_store_key_encode(bytes, from);
    MDB_cursor *cursor = NULL;
    enum gn_err e = open_cursor(l, &cursor, GN_LMDB_RECORDS);
    if (e != GN_OK)
        return e;
    MDB_val key = gn_lmdb_env_val(bytes, sizeof bytes);
    MDB_val value;
    int rc = mdb_cursor_get(cursor, &key, &value, MDB_SET_RANGE);
    while (rc == 0) {
        struct gn_store_record r;
        if (gn_lmdb_format_record_read(&r, gn_lmdb_slice(key), gn_lmdb_slice(value), with_data) != GN_OK)
            e = lmdb_read_damaged(l, "a record");
        if (e != GN_OK)
            break;
        r.flags &= ~GN_STORE_WIDE;
        if (!visit(data, &r))
            break;
        rc = mdb_cursor_get(cursor, &key, &value, MDB_NEXT);
    }
    mdb_cursor_close(cursor);
    if (e == GN_OK && rc != 0 && rc != MDB_NOTFOUND)
        e = gn_lmdb_env_error(&l->env, rc, "reading");
    return e;
}

static enum gn_err lmdb_read_group_usage(struct gn_store *s, struct gn_store_usage *out, uint64_t group)
{
    struct gn_lmdb_store *l = gn_lmdb_store_of(s);
    uint8_t bytes[8];
    gn_store_u64(bytes, group);
    MDB_val value;
    enum gn_err e = lookup_key(l, &value, l->env.tables[GN_LMDB_GROUPS], gn_lmdb_env_val(bytes, sizeof bytes));
    if (e == GN_E_NOT_FOUND)
        return GN_OK;
    if (e != GN_OK)
        return e;
    if (value.mv_size != 16U)
        return lmdb_read_damaged(l, "an address group");
    out->count = gn_load_u64(value.mv_data);
    out->bytes = gn_load_u64((const uint8_t *)value.mv_data + 8);
    return GN_OK;
}

static enum gn_err lmdb_read_next_expiry(struct gn_store *s, gn_wall_s *out)
{
    struct gn_lmdb_store *l = gn_lmdb_store_of(s);
    uint8_t due[GN_LMDB_FORMAT_DUE] = {0};
    MDB_txn *txn = NULL;
    enum gn_err e = begin_snapshot(l, &txn);
    if (e == GN_OK)
        e = lmdb_read_oldest(l, due);
    if (e == GN_OK)
        *out = gn_load_u64(due);
    return e == GN_E_NOT_FOUND ? GN_OK : e;
}

static enum gn_err lmdb_read_stats(struct gn_store *s, struct gn_store_stats *out)
{
    struct gn_lmdb_store *l = gn_lmdb_store_of(s);
    MDB_txn *txn = NULL;
    MDB_stat meta;
    MDB_stat files;
    enum gn_err e = begin_snapshot(l, &txn);
    if (e == GN_OK)
        e = lmdb_read_totals(l);
    if (e != GN_OK)
        return e;
    int rc = mdb_stat(txn, l->env.tables[GN_LMDB_META], &meta);
    if (rc == 0)
        rc = mdb_stat(txn, l->env.tables[GN_LMDB_FILES], &files);
    if (rc != 0)
        return gn_lmdb_env_error(&l->env, rc, "reading");
    *out = l->totals;
    out->meta_count = meta.ms_entries;
    out->file_count = files.ms_entries;
    out->size_bytes = gn_lmdb_env_used(&l->env);
    out->limit_bytes = l->env.limit;
    return GN_OK;
}

static enum gn_err unwrap_value(struct gn_lmdb_store *l, struct gn_slice *out, MDB_val key, MDB_val value)
{
    if (gn_lmdb_format_unwrap(out, gn_lmdb_slice(key), gn_lmdb_slice(value)) != GN_OK)
        return lmdb_read_damaged(l, "a named value or a file entry");
    return GN_OK;
}

static enum gn_err lmdb_read_blob(struct gn_store *s, struct gn_slice *out, enum gn_store_table table,
                                  struct gn_slice name)
{
    struct gn_lmdb_store *l = gn_lmdb_store_of(s);
    MDB_val key = gn_lmdb_env_val(name.data, name.len);
    MDB_val value;
    enum gn_err e = lookup_key(l, &value, l->env.tables[blob_table(table)], key);
    return e == GN_OK ? unwrap_value(l, out, key, value) : e;
}

static enum gn_err visit_file_row(struct gn_lmdb_store *l, bool *more, MDB_val key, MDB_val value,
                                  gn_store_file_visit_fn visit, void *data)
{
    struct gn_id id;
    struct gn_slice entry;
    enum gn_err e = unwrap_value(l, &entry, key, value);
    if (e == GN_OK && key.mv_size != sizeof id.b)
        e = lmdb_read_damaged(l, "a file's id");
    *more = false;
    if (e != GN_OK)
        return e;
    memcpy(id.b, key.mv_data, sizeof id.b);
    *more = visit(data, &id, entry);
    return GN_OK;
}

static enum gn_err lmdb_read_files(struct gn_store *s, const struct gn_id *after, size_t limit,
                                   gn_store_file_visit_fn visit, void *data)
{
    struct gn_lmdb_store *l = gn_lmdb_store_of(s);
    MDB_cursor *cursor = NULL;
    enum gn_err e = open_cursor(l, &cursor, GN_LMDB_FILES);
    if (e != GN_OK)
        return e;
    MDB_val key = gn_lmdb_env_val(after ? after->b : NULL, after ? sizeof after->b : 0);
    MDB_val value;
    int rc = mdb_cursor_get(cursor, &key, &value, after ? MDB_SET_RANGE : MDB_FIRST);
    if (rc == 0 && after && key.mv_size == sizeof after->b && memcmp(key.mv_data, after->b, sizeof after->b) == 0)
        rc = mdb_cursor_get(cursor, &key, &value, MDB_NEXT);
    for (bool more = true; rc == 0 && limit > 0; limit--) {
        e = visit_file_row(l, &more, key, value, visit, data);
        if (!more)
            break;
        rc = mdb_cursor_get(cursor, &key, &value, MDB_NEXT);
    }
    mdb_cursor_close(cursor);
    if (e == GN_OK && rc != 0 && rc != MDB_NOTFOUND)
        e = gn_lmdb_env_error(&l->env, rc, "reading");
    return e;
}

/* Reads the first key of the expiry index, including changes in the open batch. Returns GN_E_NOT_FOUND if the index
 * is empty. */
static enum gn_err lmdb_read_oldest(struct gn_lmdb_store *l, uint8_t out[GN_LMDB_FORMAT_DUE])
{
    MDB_txn *txn = NULL;
    MDB_cursor *cursor = NULL;
    MDB_val key;
    MDB_val value;
    enum gn_err e = gn_lmdb_env_read(&l->env, &txn);
    if (e != GN_OK)
        return e;
    int rc = mdb_cursor_open(txn, l->env.tables[GN_LMDB_EXPIRY], &cursor);
    if (rc == 0) {
        rc = mdb_cursor_get(cursor, &key, &value, MDB_FIRST);
        if (rc == 0 && key.mv_size != GN_LMDB_FORMAT_DUE)
            rc = MDB_CORRUPTED;
        if (rc == 0)
            memcpy(out, key.mv_data, GN_LMDB_FORMAT_DUE);
        mdb_cursor_close(cursor);
    }
    return gn_lmdb_env_error(&l->env, rc, "reading");
}

static const char *const table_names[GN_LMDB_TABLES] = {"system", "records", "expiry", "groups", "meta", "files"};

static const struct gn_lmdb_schema schema = {
    .format = "ghostnet store", .version = GN_LMDB_STORE_FORMAT, .tables = table_names, .tables_len = GN_LMDB_TABLES};

/* ---- Batches ---- */

static int totals_save(struct gn_lmdb_store *l)
{
    uint8_t bytes[GN_LMDB_FORMAT_TOTALS];
    MDB_val key = gn_lmdb_env_val("totals", 6);
    MDB_val value = gn_lmdb_env_val(bytes, sizeof bytes);
    gn_lmdb_format_totals_write(bytes, &l->totals);
    return gn_lmdb_writer_put(&l->writer, GN_LMDB_SYSTEM, key, value);
}

static enum gn_err begin_batch(struct gn_lmdb_store *l, bool shrinking)
{
    enum gn_err e = lmdb_read_totals(l);
    if (e == GN_OK)
        e = gn_lmdb_env_begin(&l->env, shrinking);
    l->before = l->totals;
    l->writes = 0;
    return gn_commit_meter_check(l->meter, e);
}

static enum gn_err store_begin(struct gn_store *s)
{
    gn_lmdb_store_of(s)->env.why[0] = '\0';
    return begin_batch(gn_lmdb_store_of(s), false);
}

static void store_rollback(struct gn_store *s)
{
    struct gn_lmdb_store *l = gn_lmdb_store_of(s);
    (void)gn_lmdb_writer_join(&l->writer); /* gn_lmdb_store_finish reports the result. */
    gn_lmdb_writer_clear(&l->writer);
    gn_lmdb_env_abort(&l->env);
    l->totals = l->before;
}

static enum gn_err store_commit(struct gn_store *s)
{
    struct gn_lmdb_store *l = gn_lmdb_store_of(s);
    const gn_time_us began = gn_os_clock_now();
    GN_CHECK(!l->writer.is_submitted);
    int rc = l->writes > 0 ? totals_save(l) : 0;
    enum gn_err e = gn_lmdb_env_error(&l->env, rc, "writing");
    if (e == GN_OK)
        e = gn_lmdb_env_commit(&l->env);
    gn_lmdb_writer_clear(&l->writer);
    if (e != GN_OK) {
        store_rollback(s);
        gn_lmdb_writer_trim(&l->writer);
        l->totals_known = false; /* A failed commit may still have reached the disk, so reload the counters. */
    }
    gn_commit_meter_time(l->meter, began);
    return gn_commit_meter_check(l->meter, e);
}

void gn_lmdb_store_set_meter(struct gn_store *s, struct gn_commit_meter *m)
{
    gn_lmdb_store_of(s)->meter = m;
}

/* Counts a write and converts its result. A failed write aborts the transaction, which LMDB can no longer use, so
 * that reads see the committed data. */
static enum gn_err write_result(struct gn_lmdb_store *l, int rc)
{
    l->writes++;
    if (rc == 0)
        return GN_OK;
    store_rollback(&l->store);
    return gn_commit_meter_check(l->meter, rc == MDB_NOTFOUND ? lmdb_read_damaged(l, "an index")
                                                              : gn_lmdb_env_error(&l->env, rc, "writing"));
}

bool gn_lmdb_store_submit(struct gn_store *s)
{
    GN_CHECK(s->in_batch);
    if (s->ops->commit != store_commit || s->batch_error)
        return false;
    struct gn_lmdb_store *l = gn_lmdb_store_of(s);
    if (l->writes == 0 || l->env.no_sync || gn_lmdb_env_is_tight(&l->env))
        return false;
    s->batch_error = write_result(l, totals_save(l));
    if (s->batch_error || !gn_lmdb_writer_submit(&l->writer))
        return false;
    l->before = l->totals;
    l->submitted_at = gn_os_clock_now();
    l->writes = s->batch_ops = s->batch_bytes = 0;
    return true;
}

void gn_lmdb_store_work(struct gn_store *s)
{
    gn_lmdb_writer_work(&gn_lmdb_store_of(s)->writer);
}

enum gn_err gn_lmdb_store_finish(struct gn_store *s)
{
    struct gn_lmdb_store *l = gn_lmdb_store_of(s);
    const enum gn_err e = gn_lmdb_writer_join(&l->writer);
    GN_CHECK(s->in_batch);
    if (!s->batch_error)
        s->batch_error = e ? e : gn_lmdb_writer_resume(&l->writer);
    if (s->batch_error)
        store_rollback(s);
    if (e) { /* A failed commit may still have reached the disk, so reload the counters. */
        l->totals_known = false;
        (void)lmdb_read_totals(l);
        l->before = l->totals;
    }
    gn_commit_meter_time(l->meter, l->submitted_at);
    return gn_commit_meter_check(l->meter, e);
}

/* If the store is nearly full and the open batch is still empty, restarts the batch so that it may use the space
 * reserved for deletions. A full store can then still be emptied. */
static enum gn_err begin_removal(struct gn_lmdb_store *l)
{
    if (l->writes > 0 || l->writer.is_submitted || !gn_lmdb_env_is_tight(&l->env))
        return GN_OK;
    gn_lmdb_env_abort(&l->env);
    return begin_batch(l, true);
}

/* ---- Writing ---- */

static int count_group(struct gn_lmdb_store *l, const struct gn_store_record *r, uint64_t number, bool plus)
{
    uint8_t group[8];
    uint8_t usage[16] = {0};
    gn_store_u64(group, number);
    MDB_val key = gn_lmdb_env_val(group, sizeof group);
    MDB_val value;
    int rc = mdb_get(l->env.write, l->env.tables[GN_LMDB_GROUPS], &key, &value);
    if (rc != 0 && (rc != MDB_NOTFOUND || !plus))
        return rc;
    if (rc == 0 && value.mv_size != sizeof usage)
        return MDB_CORRUPTED;
    if (rc == 0)
        memcpy(usage, value.mv_data, sizeof usage);
    const uint64_t bytes = r->data.len + GN_STORE_OVERHEAD;
    uint64_t count = gn_load_u64(usage);
    gn_store_u64(usage, plus ? count + 1U : count - 1U);
    gn_store_u64(usage + 8, plus ? gn_load_u64(usage + 8) + bytes : gn_load_u64(usage + 8) - bytes);
    if (!plus && count <= 1U)
        return gn_lmdb_writer_delete(&l->writer, GN_LMDB_GROUPS, key);
    value = gn_lmdb_env_val(usage, sizeof usage);
    return gn_lmdb_writer_put(&l->writer, GN_LMDB_GROUPS, key, value);
}

/* Adds the record to the usage of its writer's subnet and the wider IPv6 subnets, or subtracts it. A record without
 * GN_STORE_WIDE comes from an earlier release, and was never counted in the wider subnets. */
static int group_add(struct gn_lmdb_store *l, const struct gn_store_record *r, bool plus)
{
    int rc = count_group(l, r, r->group, plus);
    uint64_t wider = r->flags & GN_STORE_WIDE ? gn_addr_group_wider(r->group) : 0;
    for (; rc == 0 && wider != 0; wider = gn_addr_group_wider(wider))
        rc = count_group(l, r, wider, plus);
    return rc;
}

static void usage_add(struct gn_store_usage *u, const struct gn_store_record *r, bool plus)
{
    uint64_t bytes = r->data.len + GN_STORE_OVERHEAD;
    u->count = plus ? u->count + 1U : u->count - 1U;
    u->bytes = plus ? u->bytes + bytes : u->bytes - bytes;
}

/* Adds the record to the expiry index and the usage counters if `plus` is true, and removes it from them otherwise. */
static int index_record(struct gn_lmdb_store *l, const struct gn_store_record *r, const uint8_t key[GN_STORE_KEY_BYTES],
                        bool plus)
{
    int rc = 0;
    if (r->expires_at != UINT64_MAX) {
        uint8_t bytes[GN_LMDB_FORMAT_DUE];
        gn_lmdb_format_due(bytes, r->expires_at, key);
        MDB_val due = gn_lmdb_env_val(bytes, sizeof bytes);
        MDB_val nothing = gn_lmdb_env_val("", 0);
        if (plus)
            rc = gn_lmdb_writer_put(&l->writer, GN_LMDB_EXPIRY, due, nothing);
        else
            rc = gn_lmdb_writer_delete(&l->writer, GN_LMDB_EXPIRY, due);
    }
    if (rc == 0)
        rc = group_add(l, r, plus);
    usage_add(&l->totals.all, r, plus);
    if (r->flags & GN_STORE_OWNED)
        usage_add(&l->totals.owned, r, plus);
    uint64_t *kind = &l->totals.kind_count[r->key.kind];
    *kind = plus ? *kind + 1U : *kind - 1U;
    return rc;
}

/* Removes the stored record with this key from the indexes. Returns GN_E_NOT_FOUND if there is no such record. */
static enum gn_err unindex_record(struct gn_lmdb_store *l, const uint8_t bytes[GN_STORE_KEY_BYTES])
{
    struct gn_store_record old;
    MDB_val key = gn_lmdb_env_val(bytes, GN_STORE_KEY_BYTES);
    MDB_val value;
    int rc = mdb_get(l->env.write, l->env.tables[GN_LMDB_RECORDS], &key, &value);
    if (rc == MDB_NOTFOUND)
        return GN_E_NOT_FOUND;
    if (rc != 0)
        return write_result(l, rc);
    if (gn_lmdb_format_record_read(&old, gn_lmdb_slice(key), gn_lmdb_slice(value), false) != GN_OK) {
        store_rollback(&l->store);
        return lmdb_read_damaged(l, "a record");
    }
    return write_result(l, index_record(l, &old, bytes, false));
}

/* Returns true if `r` may be a tombstone for the stored record, in which case it may use the space reserved for
 * deletions. A tombstone is shorter than the record that it replaces, or equally long if the old value was empty. */
static bool is_removal(struct gn_lmdb_store *l, const uint8_t bytes[GN_STORE_KEY_BYTES],
                       const struct gn_store_record *r)
{
    MDB_val key = gn_lmdb_env_val(bytes, GN_STORE_KEY_BYTES);
    MDB_val value;
    const size_t len = GN_LMDB_FORMAT_HEADER + r->data.len;
    return mdb_get(l->env.write, l->env.tables[GN_LMDB_RECORDS], &key, &value) == 0 &&
           (value.mv_size > len || (value.mv_size == len && r->key.kind == GN_STORE_MUTABLE));
}

static enum gn_err store_put(struct gn_store *s, const struct gn_store_record *r)
{
    struct gn_lmdb_store *l = gn_lmdb_store_of(s);
    uint8_t bytes[GN_STORE_KEY_BYTES];
    gn_store_key_encode(bytes, &r->key);
    enum gn_err e = l->writes == 0 && is_removal(l, bytes, r) ? begin_removal(l) : GN_OK;
    if (e == GN_OK)
        e = unindex_record(l, bytes);
    if (e != GN_OK && e != GN_E_NOT_FOUND)
        return e;
    MDB_val key = gn_lmdb_env_val(bytes, sizeof bytes);
    uint8_t *value = gn_lmdb_writer_reserve(&l->writer, GN_LMDB_RECORDS, key, GN_LMDB_FORMAT_HEADER + r->data.len);
    if (!value)
        return write_result(l, ENOMEM);
    gn_lmdb_format_record_write(value, gn_lmdb_slice(key), r);
    int rc = gn_lmdb_writer_apply(&l->writer);
    if (rc == 0)
        rc = index_record(l, r, bytes, true);
    return write_result(l, rc);
}

static enum gn_err remove_record(struct gn_lmdb_store *l, const uint8_t bytes[GN_STORE_KEY_BYTES])
{
    enum gn_err e = unindex_record(l, bytes);
    if (e != GN_OK)
        return e;
    MDB_val key = gn_lmdb_env_val(bytes, GN_STORE_KEY_BYTES);
    return write_result(l, gn_lmdb_writer_delete(&l->writer, GN_LMDB_RECORDS, key));
}

static enum gn_err store_del(struct gn_store *s, const struct gn_store_key *key)
{
    uint8_t bytes[GN_STORE_KEY_BYTES];
    gn_store_key_encode(bytes, key);
    enum gn_err e = begin_removal(gn_lmdb_store_of(s));
    return e == GN_OK ? remove_record(gn_lmdb_store_of(s), bytes) : e;
}

static enum gn_err store_expire(struct gn_store *s, size_t *removed, gn_wall_s now, size_t limit)
{
    struct gn_lmdb_store *l = gn_lmdb_store_of(s);
    enum gn_err e = begin_removal(l);
    for (*removed = 0; e == GN_OK && *removed < limit; ++*removed) {
        uint8_t due[GN_LMDB_FORMAT_DUE] = {0};
        e = lmdb_read_oldest(l, due);
        if (e == GN_E_NOT_FOUND || (e == GN_OK && gn_load_u64(due) > now))
            return GN_OK;
        if (e != GN_OK) {
            store_rollback(s);
            return e;
        }
        e = remove_record(l, due + 8);
        if (e == GN_E_NOT_FOUND)
            return write_result(l, MDB_NOTFOUND); /* The expiry index points to a record that does not exist. */
    }
    return e;
}

static enum gn_err store_blob_put(struct gn_store *s, enum gn_store_table table, struct gn_slice name,
                                  struct gn_slice data)
{
    struct gn_lmdb_store *l = gn_lmdb_store_of(s);
    MDB_val key = gn_lmdb_env_val(name.data, name.len);
    uint8_t *value = gn_lmdb_writer_reserve(&l->writer, blob_table(table), key, GN_LMDB_FORMAT_SUM + data.len);
    if (!value)
        return write_result(l, ENOMEM);
    gn_lmdb_format_wrap(value, name, data);
    return write_result(l, gn_lmdb_writer_apply(&l->writer));
}

static enum gn_err store_blob_del(struct gn_store *s, enum gn_store_table table, struct gn_slice name)
{
    struct gn_lmdb_store *l = gn_lmdb_store_of(s);
    enum gn_err e = begin_removal(l);
    if (e != GN_OK)
        return e;
    MDB_val key = gn_lmdb_env_val(name.data, name.len);
    int rc = gn_lmdb_writer_delete(&l->writer, blob_table(table), key);
    return rc == MDB_NOTFOUND ? GN_E_NOT_FOUND : write_result(l, rc);
}

/* ---- Opening and closing ---- */

static void store_trim(struct gn_store *s)
{
    gn_lmdb_writer_trim(&gn_lmdb_store_of(s)->writer);
    gn_lmdb_env_trim(&gn_lmdb_store_of(s)->env);
}

static void store_close(struct gn_store *s)
{
    struct gn_lmdb_store *l = gn_lmdb_store_of(s);
    const struct gn_alloc *alloc = l->env.alloc;
    gn_lmdb_writer_fini(&l->writer);
    gn_lmdb_env_close(&l->env);
    gn_alloc_free(alloc, l);
}

static const struct gn_store_ops lmdb_ops = {
    .begin = store_begin,
    .commit = store_commit,
    .rollback = store_rollback,
    .get = lmdb_read_get,
    .put = store_put,
    .del = store_del,
    .walk = lmdb_read_walk,
    .group_usage = lmdb_read_group_usage,
    .expire = store_expire,
    .next_expiry = lmdb_read_next_expiry,
    .stats = lmdb_read_stats,
    .blob_get = lmdb_read_blob,
    .blob_put = store_blob_put,
    .blob_del = store_blob_del,
    .file_walk = lmdb_read_files,
    .trim = store_trim,
    .close = store_close,
};

enum gn_err gn_lmdb_store_open(struct gn_store **out, char why[GN_LMDB_STORE_WHY_MAX], const struct gn_alloc *alloc,
                               const struct gn_lmdb_store_options *options)
{
    *out = NULL;
    why[0] = '\0';
    struct gn_lmdb_store *l = gn_alloc_zeroed(alloc, 1, sizeof *l);
    if (!l) {
        (void)snprintf(why, GN_LMDB_STORE_WHY_MAX, "%s", gn_err_text(GN_E_NO_MEMORY));
        return GN_E_NO_MEMORY;
    }
    l->store.ops = &lmdb_ops;
    l->store.error_text = l->env.why;
    gn_lmdb_writer_init(&l->writer, &l->env);
    enum gn_err e = gn_lmdb_env_open(&l->env, alloc, options, &schema);
    if (e == GN_OK)
        e = lmdb_read_totals(l);
    if (e == GN_OK) {
        *out = &l->store;
        return GN_OK;
    }
    memcpy(why, l->env.why, GN_LMDB_STORE_WHY_MAX);
    store_close(&l->store);
    return e;
}
