/* storage/spaces/lmdb_names.c - counts the rows of the name index, and corrects the counts after writes. */
#include "storage/spaces/lmdb_names.h"

#include <stdio.h>
#include <string.h>

#include "storage/spaces/lmdb_tables.h"

static bool sorts_after(MDB_val a, MDB_val b)
{
    const int order = memcmp(a.mv_data, b.mv_data, a.mv_size < b.mv_size ? a.mv_size : b.mv_size);
    return order > 0 || (order == 0 && a.mv_size > b.mv_size);
}

static bool is_in_count(const struct gn_name_count *c, MDB_val key)
{
    return c->current.covers_table || (key.mv_size >= 4U && gn_load_u32(key.mv_data) == c->space);
}

/* Counts the ascending rows after the last counted key. Returns GN_E_AGAIN if rows remain. */
static enum gn_err tally_names(struct gn_space_tables *t, MDB_txn *txn, struct gn_name_count *c, size_t limit)
{
    struct gn_name_tally *tally = &c->current;
    const uint64_t before = tally->rows;
    uint8_t first[4];
    gn_store_u32(first, c->space);
    MDB_val last = gn_lmdb_env_val(tally->last, tally->last_len), value;
    MDB_val key = last.mv_size > 0 ? last : gn_lmdb_env_val(first, sizeof first);
    MDB_cursor *cursor = NULL;
    int rc = mdb_cursor_open(txn, t->env.tables[GN_SPACE_KEYS], &cursor);
    if (rc)
        return gn_lmdb_env_error(&t->env, rc, "reading");
    rc = mdb_cursor_get(cursor, &key, &value, tally->covers_table && last.mv_size == 0 ? MDB_FIRST : MDB_SET_RANGE);
    for (; rc == 0 && limit > 0 && is_in_count(c, key); limit--) {
        if (key.mv_size <= sizeof tally->last && sorts_after(key, last)) {
            tally->rows++;
            last = key;
        }
        rc = mdb_cursor_get(cursor, &key, &value, MDB_NEXT);
    }
    mdb_cursor_close(cursor);
    memmove(tally->last, last.mv_data, last.mv_size);
    tally->last_len = last.mv_size;
    /* Only damage prevents progress. The count then ends with too few rows. */
    return limit == 0 && tally->rows > before ? GN_E_AGAIN : GN_OK;
}

static enum gn_err compare_tally(struct gn_space_tables *t, MDB_txn *txn, struct gn_name_count *c)
{
    struct gn_set_sum sums[16] = {0};
    uint64_t entries = 0;
    MDB_stat st;
    if (c->current.covers_table)
        return mdb_stat(txn, t->env.tables[GN_SPACE_KEYS], &st) == 0 && c->current.rows == st.ms_entries
                   ? GN_OK
                   : gn_lmdb_env_damaged(&t->env, "an index");
    const enum gn_err err = gn_lmdb_sums_read(&t->sums, txn, sums, c->space, 0, 0);
    for (size_t i = 0; i < GN_ARRAY_LEN(sums); i++)
        entries += sums[i].count;
    if (err || c->current.rows == entries)
        return err;
    c->current = (struct gn_name_tally){.covers_table = true};
    return GN_E_AGAIN;
}

enum gn_err gn_lmdb_names_count(struct gn_space_tables *t, struct gn_name_count *c, uint32_t space, size_t limit)
{
    MDB_txn *txn = NULL;
    GN_CHECK(limit >= 2U);
    gn_list_remove(&c->node);
    c->space = space;
    if (c->is_outdated) {
        (void)snprintf(t->env.why, sizeof t->env.why, "the store was repaired during the listing. Try again");
        return GN_E_CORRUPT;
    }
    enum gn_err err = gn_lmdb_tables_read(t, &txn);
    err = err ? err : gn_lmdb_env_check_tables(&t->env, txn);
    err = err ? err : tally_names(t, txn, c, limit);
    err = err ? err : compare_tally(t, txn, c);
    if (!t->in_batch)
        c->committed = c->current;
    if (err == GN_E_AGAIN)
        gn_list_push_back(&t->name_counts, &c->node);
    return err;
}

void gn_lmdb_names_cancel(struct gn_name_count *c)
{
    gn_list_remove(&c->node);
}

void gn_lmdb_names_adjust(struct gn_space_tables *t, struct gn_slice key, bool is_added)
{
    GN_LIST_FOR (n, &t->name_counts) {
        struct gn_name_count *c = GN_CONTAINER_OF(n, struct gn_name_count, node);
        const MDB_val row = gn_lmdb_env_val(key.data, key.len);
        if (is_in_count(c, row) && !sorts_after(row, gn_lmdb_env_val(c->current.last, c->current.last_len)))
            c->current.rows = is_added ? c->current.rows + 1U : c->current.rows - 1U;
    }
}

void gn_lmdb_names_end_batch(struct gn_space_tables *t, bool is_committed)
{
    GN_LIST_FOR (n, &t->name_counts) {
        struct gn_name_count *c = GN_CONTAINER_OF(n, struct gn_name_count, node);
        if (is_committed)
            c->committed = c->current;
        else
            c->current = c->committed;
    }
}

void gn_lmdb_names_restart(struct gn_space_tables *t)
{
    GN_LIST_FOR (n, &t->name_counts) {
        struct gn_name_count *c = GN_CONTAINER_OF(n, struct gn_name_count, node);
        c->current = c->committed = (struct gn_name_tally){0};
    }
}

void gn_lmdb_names_outdate(struct gn_space_tables *t)
{
    GN_LIST_FOR (n, &t->name_counts)
        GN_CONTAINER_OF(n, struct gn_name_count, node)->is_outdated = true;
}
