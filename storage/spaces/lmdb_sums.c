/* storage/spaces/lmdb_sums.c - the stored sums of ranges, and the differences that are not yet written to them. */
#include "storage/spaces/lmdb_sums.h"

#include <stdlib.h>
#include <string.h>

#include "base/slice.h"
#include "storage/store/lmdb_format.h"

#define SUM_KEY_BYTES 7U
#define DELTAS_MIN 64U

struct gn_space_sum_delta {
    uint64_t range; /* The row's key as a number: space u32, prefix length u8, digits u16. 0 marks a free slot. */
    struct gn_set_sum sum;
};

static uint64_t range_of(uint32_t space, unsigned digits, unsigned depth)
{
    return (uint64_t)space << 24U | depth << 16U | (digits & (0xffffU << (16U - 4U * depth)) & 0xffffU);
}

/* Returns the slot of `range`, or the free slot in which it belongs. */
static struct gn_space_sum_delta *find_delta(const struct gn_space_sums *s, uint64_t range)
{
    size_t at = (size_t)(range * UINT64_C(0x9e3779b97f4a7c15) >> 40U) & (s->cap - 1U);
    while (s->deltas[at].range != 0 && s->deltas[at].range != range)
        at = (at + 1U) & (s->cap - 1U);
    return &s->deltas[at];
}

static bool grow_deltas(struct gn_space_sums *s)
{
    struct gn_space_sums grown = *s;
    grown.cap = s->cap ? 2U * s->cap : DELTAS_MIN;
    grown.deltas = gn_alloc_zeroed(s->env->alloc, grown.cap, sizeof *grown.deltas);
    if (!grown.deltas)
        return false;
    for (size_t i = 0; i < s->cap; i++)
        if (s->deltas[i].range != 0)
            *find_delta(&grown, s->deltas[i].range) = s->deltas[i];
    gn_alloc_free(s->env->alloc, s->deltas);
    *s = grown;
    return true;
}

bool gn_lmdb_sums_change(struct gn_space_sums *s, const struct gn_space_sum_change *change)
{
    struct gn_set_sum difference = {0};
    if (s->len + GN_SPACE_SUMMED > s->cap / 4U * 3U && !grow_deltas(s))
        return false;
    (change->removed ? gn_set_sum_take : gn_set_sum_add)(&difference, &change->hash);
    for (unsigned depth = 1; depth <= GN_SPACE_SUMMED; depth++) {
        const uint64_t range = range_of(change->space, change->digits, depth);
        struct gn_space_sum_delta *delta = find_delta(s, range);
        s->len += delta->range == 0;
        delta->range = range;
        gn_set_sum_join(&delta->sum, &difference);
    }
    return true;
}

static struct gn_slice sum_key(uint8_t out[8], uint64_t range)
{
    gn_store_u64(out, range << 8U);
    return gn_slice_of(out, SUM_KEY_BYTES);
}

/* Reads a stored sum through `cursor`. A missing row is read as a zero sum. */
static enum gn_err read_sum(const struct gn_space_sums *s, MDB_cursor *cursor, struct gn_set_sum *out,
                            struct gn_slice name)
{
    MDB_val key = gn_lmdb_env_val(name.data, name.len), value;
    struct gn_slice data;
    memset(out, 0, sizeof *out);
    const int rc = mdb_cursor_get(cursor, &key, &value, MDB_SET);
    if (rc)
        return rc == MDB_NOTFOUND ? GN_OK : gn_lmdb_env_error(s->env, rc, "reading");
    if (gn_lmdb_format_unwrap(&data, name, gn_slice_of(value.mv_data, value.mv_size)) || data.len != GN_SET_SUM_BYTES)
        return gn_lmdb_env_damaged(s->env, "the sum of a range");
    gn_set_sum_read(out, data.data);
    return GN_OK;
}

enum gn_err gn_lmdb_sums_read(const struct gn_space_sums *s, MDB_txn *txn, struct gn_set_sum out[16], uint32_t space,
                              uint16_t digits, unsigned depth)
{
    MDB_cursor *cursor = NULL;
    enum gn_err err = gn_lmdb_env_error(s->env, mdb_cursor_open(txn, s->env->tables[s->table], &cursor), "reading");
    if (err)
        return err;
    for (unsigned i = 0; i < 16 && !err; i++) {
        uint8_t key[8];
        const uint64_t range = range_of(space, digits | i << (12U - 4U * depth), depth + 1U);
        err = read_sum(s, cursor, &out[i], sum_key(key, range));
        if (s->len > 0)
            gn_set_sum_join(&out[i], &find_delta(s, range)->sum);
    }
    mdb_cursor_close(cursor);
    return err;
}

static enum gn_err write_sum(struct gn_space_sums *s, MDB_cursor *cursor, const struct gn_space_sum_delta *delta)
{
    uint8_t key_bytes[8], bytes[GN_SET_SUM_BYTES], row[GN_LMDB_FORMAT_SUM + GN_SET_SUM_BYTES];
    const struct gn_slice name = sum_key(key_bytes, delta->range);
    struct gn_set_sum sum;
    const enum gn_err err = read_sum(s, cursor, &sum, name);
    /* A damaged sum stays damaged until the store is repaired. An error here would block all later checkpoints. */
    if (err)
        return err == GN_E_CORRUPT ? GN_OK : err;
    const bool is_stored = sum.count != 0;
    gn_set_sum_join(&sum, &delta->sum);
    if (sum.count == 0)
        return gn_lmdb_env_error(s->env, is_stored ? mdb_cursor_del(cursor, 0) : 0, "writing");
    gn_set_sum_write(bytes, &sum);
    gn_lmdb_format_wrap(row, name, gn_slice_of(bytes, sizeof bytes));
    MDB_val key = gn_lmdb_env_val(name.data, name.len), value = gn_lmdb_env_val(row, sizeof row);
    return gn_lmdb_env_error(s->env, mdb_cursor_put(cursor, &key, &value, is_stored ? MDB_CURRENT : 0), "writing");
}

static int compare_deltas(const void *left, const void *right)
{
    const struct gn_space_sum_delta *a = left, *b = right;
    return (a->range > b->range) - (a->range < b->range);
}

enum gn_err gn_lmdb_sums_write(struct gn_space_sums *s)
{
    MDB_cursor *cursor = NULL;
    size_t len = 0;
    if (s->len == 0)
        return GN_OK;
    for (size_t i = 0; i < s->cap; i++)
        if (s->deltas[i].range != 0)
            s->deltas[len++] = s->deltas[i];
    /* In key order, the cursor finds most rows on the page that it has just visited. */
    qsort(s->deltas, len, sizeof *s->deltas, compare_deltas);
    const int rc = mdb_cursor_open(s->env->write, s->env->tables[s->table], &cursor);
    enum gn_err err = gn_lmdb_env_error(s->env, rc, "writing");
    for (size_t i = 0; i < len && !err; i++)
        err = write_sum(s, cursor, &s->deltas[i]);
    if (rc == 0)
        mdb_cursor_close(cursor);
    gn_lmdb_sums_clear(s);
    return err;
}

void gn_lmdb_sums_clear(struct gn_space_sums *s)
{
    if (s->deltas)
        gn_alloc_free(s->env->alloc, s->deltas);
    s->deltas = NULL;
    s->len = s->cap = 0;
}
