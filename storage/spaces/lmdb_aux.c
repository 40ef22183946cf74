/* storage/spaces/lmdb_aux.c - the rows of auxiliary records, and the index of their expiry times. */
#include "storage/spaces/lmdb_aux.h"

#include <string.h>

#include "base/check.h"
#include "storage/spaces/lmdb_tables.h"
#include "storage/store/lmdb_format.h"

/* The rows are in GN_SPACE_SYSTEM, so that a store of an earlier format needs no new table:
 *
 *   GN_SPACE_AUX_RECORD, space u32, kind u8, key -> checksum, ends u64, value
 *   GN_SPACE_AUX_DUE, ends u64, the key of the record's row -> empty value
 */
#define RECORD_HEAD 6U
#define DUE_HEAD 9U

static_assert(8U + GN_SPACE_AUX_VALUE_MAX <= GN_SPACE_VALUE_MAX, "a record must fit into the scratch buffer");

/* The key of an index row, which ends with the key of the record's row. The spare byte is for a search. */
struct aux_key {
    uint8_t bytes[DUE_HEAD + RECORD_HEAD + GN_SPACE_AUX_KEY_MAX + 1U];
    size_t record_len;
};

static void make_aux_key(struct aux_key *k, const struct gn_space_aux_id *id)
{
    uint8_t *record = k->bytes + DUE_HEAD;
    GN_CHECK(id->key.len <= GN_SPACE_AUX_KEY_MAX);
    record[0] = GN_SPACE_AUX_RECORD;
    gn_store_u32(record + 1, id->space);
    record[5] = (uint8_t)id->kind;
    if (id->key.len > 0)
        memcpy(record + RECORD_HEAD, id->key.data, id->key.len);
    k->record_len = RECORD_HEAD + id->key.len;
}

static MDB_val aux_record_key(const struct aux_key *k)
{
    return gn_lmdb_env_val(k->bytes + DUE_HEAD, k->record_len);
}

static MDB_val aux_due_key(struct aux_key *k, gn_wall_s ends)
{
    k->bytes[0] = GN_SPACE_AUX_DUE;
    gn_store_u64(k->bytes + 1, ends);
    return gn_lmdb_env_val(k->bytes, DUE_HEAD + k->record_len);
}

static enum gn_err decode_aux(struct gn_space_tables *t, struct gn_space_aux *out, MDB_val key, MDB_val value)
{
    const struct gn_slice name = gn_slice_of(key.mv_data, key.mv_size);
    struct gn_slice row;
    if (name.len < RECORD_HEAD || name.len > RECORD_HEAD + GN_SPACE_AUX_KEY_MAX ||
        gn_lmdb_format_unwrap(&row, name, gn_slice_of(value.mv_data, value.mv_size)) || row.len < 8U ||
        row.len > 8U + GN_SPACE_AUX_VALUE_MAX)
        return gn_lmdb_env_damaged(&t->env, "an auxiliary record");
    out->id.space = gn_load_u32(name.data + 1);
    out->id.kind = (enum gn_space_aux_kind)name.data[5];
    out->id.key = gn_slice_of(name.data + RECORD_HEAD, name.len - RECORD_HEAD);
    out->ends = gn_load_u64(row.data);
    out->value = gn_slice_of(row.data + 8, row.len - 8U);
    return GN_OK;
}

size_t gn_lmdb_aux_index_key(uint8_t *out, struct gn_slice key, struct gn_slice row)
{
    if (row.len < 8U || key.len > RECORD_HEAD + GN_SPACE_AUX_KEY_MAX || gn_load_u64(row.data) == UINT64_MAX)
        return 0;
    out[0] = GN_SPACE_AUX_DUE;
    memcpy(out + 1, row.data, 8);
    memcpy(out + DUE_HEAD, key.data, key.len);
    return DUE_HEAD + key.len;
}

static enum gn_err read_aux(struct gn_space_tables *t, struct gn_space_aux *out, const struct aux_key *k)
{
    MDB_txn *txn = NULL;
    MDB_val key = aux_record_key(k), value;
    const enum gn_err err = gn_lmdb_tables_read(t, &txn);
    if (err)
        return err;
    const int rc = gn_lmdb_tables_get(t, txn, GN_SPACE_SYSTEM, key, &value);
    return rc ? gn_lmdb_env_error(&t->env, rc, "reading") : decode_aux(t, out, key, value);
}

enum gn_err gn_lmdb_aux_get(struct gn_space_tables *t, struct gn_space_aux *out, const struct gn_space_aux_id *id)
{
    struct aux_key k;
    make_aux_key(&k, id);
    const enum gn_err err = read_aux(t, out, &k);
    out->id = *id;
    return err;
}

/* Removes the index row of the stored record. Returns GN_E_NOT_FOUND if there is no record. */
static enum gn_err unindex_aux(struct gn_space_tables *t, struct aux_key *k)
{
    struct gn_space_aux old = {0};
    const enum gn_err err = read_aux(t, &old, k);
    if (err || old.ends == UINT64_MAX)
        return err;
    const int rc = gn_lmdb_tables_delete(t, GN_SPACE_SYSTEM, aux_due_key(k, old.ends));
    return rc == MDB_NOTFOUND ? gn_lmdb_env_damaged(&t->env, "an index") : gn_lmdb_env_error(&t->env, rc, "writing");
}

enum gn_err gn_lmdb_aux_put(struct gn_space_tables *t, const struct gn_space_aux *record)
{
    struct aux_key k;
    GN_CHECK(record->value.len <= GN_SPACE_AUX_VALUE_MAX);
    make_aux_key(&k, &record->id);
    uint8_t *row = gn_lmdb_tables_scratch(t, 8U + record->value.len);
    if (!row)
        return GN_E_NO_MEMORY;
    gn_store_u64(row, record->ends);
    if (record->value.len > 0)
        memcpy(row + 8, record->value.data, record->value.len);
    const enum gn_err err = unindex_aux(t, &k);
    if (err && err != GN_E_NOT_FOUND)
        return err;
    gn_lmdb_tables_require(t, GN_SPACE_FORMAT);
    int rc =
        gn_lmdb_tables_put_checked(t, GN_SPACE_SYSTEM, aux_record_key(&k), gn_slice_of(row, 8U + record->value.len));
    if (rc == 0 && record->ends != UINT64_MAX)
        rc = gn_lmdb_tables_put(t, GN_SPACE_SYSTEM, aux_due_key(&k, record->ends), gn_lmdb_env_val("", 0));
    return gn_lmdb_env_error(&t->env, rc, "writing");
}

static enum gn_err remove_aux(struct gn_space_tables *t, struct aux_key *k)
{
    const enum gn_err err = unindex_aux(t, k);
    return err ? err
               : gn_lmdb_env_error(&t->env, gn_lmdb_tables_delete(t, GN_SPACE_SYSTEM, aux_record_key(k)), "writing");
}

enum gn_err gn_lmdb_aux_remove(struct gn_space_tables *t, const struct gn_space_aux_id *id)
{
    struct aux_key k;
    make_aux_key(&k, id);
    return remove_aux(t, &k);
}

static bool key_starts_with(MDB_val key, MDB_val prefix)
{
    return key.mv_size >= prefix.mv_size && memcmp(key.mv_data, prefix.mv_data, prefix.mv_size) == 0;
}

enum gn_err gn_lmdb_aux_list_nested(struct gn_space_tables *t, const struct gn_space_aux_id *prefix,
                                    struct gn_slice after, gn_space_aux_visit_fn visit, void *data)
{
    struct aux_key first, next;
    MDB_txn *txn = NULL;
    MDB_cursor *cursor = NULL;
    enum gn_err err = gn_lmdb_env_read(&t->env, &txn);
    if (err)
        return err;
    make_aux_key(&first, prefix);
    make_aux_key(&next, &(struct gn_space_aux_id){prefix->space, prefix->kind, after});
    next.bytes[DUE_HEAD + next.record_len++] = 0; /* This is the smallest key that is greater than `after`. */
    const MDB_dbi table = t->env.tables[GN_SPACE_SYSTEM];
    const MDB_val start = aux_record_key(&first), successor = aux_record_key(&next);
    MDB_val key = after.len > 0 && mdb_cmp(txn, table, &successor, &start) > 0 ? successor : start, value;
    int rc = mdb_cursor_open(txn, table, &cursor);
    if (rc)
        return gn_lmdb_env_error(&t->env, rc, "reading");
    rc = mdb_cursor_get(cursor, &key, &value, MDB_SET_RANGE);
    while (rc == 0 && key_starts_with(key, start)) {
        struct gn_space_aux record = {0};
        err = decode_aux(t, &record, key, value);
        if (err || !visit(data, &record))
            break;
        rc = mdb_cursor_get(cursor, &key, &value, MDB_NEXT);
    }
    mdb_cursor_close(cursor);
    return err || rc == MDB_NOTFOUND ? err : gn_lmdb_env_error(&t->env, rc, "reading");
}

enum gn_err gn_lmdb_aux_list(struct gn_space_tables *t, const struct gn_space_aux_id *prefix, struct gn_slice after,
                             gn_space_aux_visit_fn visit, void *data)
{
    MDB_txn *txn = NULL;
    const enum gn_err err = gn_lmdb_tables_read(t, &txn);
    return err ? err : gn_lmdb_aux_list_nested(t, prefix, after, visit, data);
}

/* Finds the first row whose key starts with `prefix`, and copies its key to `k`, starting at the offset `at`. */
static enum gn_err first_aux_key(struct gn_space_tables *t, struct aux_key *k, size_t at, MDB_val prefix)
{
    MDB_val key = prefix, value;
    const int rc = gn_lmdb_tables_seek(t, t->env.write, GN_SPACE_SYSTEM, &key, &value);
    if (rc || !key_starts_with(key, prefix))
        return gn_lmdb_env_error(&t->env, rc ? rc : MDB_NOTFOUND, "reading");
    if (at + key.mv_size < DUE_HEAD + RECORD_HEAD || at + key.mv_size >= sizeof k->bytes)
        return gn_lmdb_env_damaged(&t->env, "an auxiliary record");
    memcpy(k->bytes + at, key.mv_data, key.mv_size);
    k->record_len = at + key.mv_size - DUE_HEAD;
    return GN_OK;
}

enum gn_err gn_lmdb_aux_expire(struct gn_space_tables *t, size_t *removed, gn_wall_s now, size_t limit)
{
    static const uint8_t prefix[1] = {GN_SPACE_AUX_DUE};
    for (; *removed < limit; ++*removed) {
        struct aux_key k = {0};
        enum gn_err err = first_aux_key(t, &k, 0, gn_lmdb_env_val(prefix, sizeof prefix));
        if (err || gn_load_u64(k.bytes + 1) > now)
            return err == GN_E_NOT_FOUND ? GN_OK : err;
        err = remove_aux(t, &k);
        if (err)
            return err == GN_E_NOT_FOUND ? gn_lmdb_env_damaged(&t->env, "an index") : err;
    }
    return GN_OK;
}

enum gn_err gn_lmdb_aux_drop(struct gn_space_tables *t, size_t *removed, uint32_t space, enum gn_space_aux_kind kind,
                             size_t limit)
{
    uint8_t prefix[RECORD_HEAD] = {GN_SPACE_AUX_RECORD, [RECORD_HEAD - 1U] = (uint8_t)kind};
    gn_store_u32(prefix + 1, space);
    for (; *removed < limit; ++*removed) {
        struct aux_key k = {0};
        enum gn_err err =
            first_aux_key(t, &k, DUE_HEAD, gn_lmdb_env_val(prefix, sizeof prefix - (kind == GN_SPACE_AUX_ANY)));
        if (!err)
            err = remove_aux(t, &k);
        if (err)
            return err == GN_E_NOT_FOUND ? GN_OK : err;
    }
    return GN_OK;
}
