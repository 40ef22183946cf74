/* storage/spaces/lmdb_sums.c - the stored sums of ranges, and the differences that are not yet written to them. */
#include "storage/spaces/lmdb_sums.h"

#include <string.h>

#include "base/buffer.h"
#include "base/slice.h"
#include "storage/store/lmdb_format.h"

#define SUM_KEY_BYTES 7U
#define BUCKET_DEPTH 2U
#define BUCKETS 256U

/* The changes to the entries whose key hashes share BUCKET_DEPTH digits. The differences for longer prefixes are
 * computed on demand, because updating them for each entry would cost a cache miss. */
struct delta_bucket {
    struct gn_set_sum sum;
    struct gn_buffer changes; /* An array of struct gn_space_sum_change. */
};

struct gn_space_deltas {
    struct gn_space_deltas *next;
    uint32_t space;
    struct delta_bucket buckets[BUCKETS];
};

/* Returns a row's key as a number: space u32, prefix length u8, digits u16. */
static uint64_t range_of(uint32_t space, unsigned digits, unsigned depth)
{
    return (uint64_t)space << 24U | depth << 16U | (digits & (0xffffU << (16U - 4U * depth)) & 0xffffU);
}

static unsigned digit_shift(unsigned depth)
{
    return 12U - 4U * depth;
}

static struct gn_space_deltas *find_deltas(const struct gn_space_sums *s, uint32_t space)
{
    struct gn_space_deltas *d = s->spaces;
    while (d && d->space != space)
        d = d->next;
    return d;
}

static void apply_sum_change(struct gn_set_sum *sum, const struct gn_space_sum_change *change)
{
    (change->removed ? gn_set_sum_take : gn_set_sum_add)(sum, &change->hash);
}

/* Adds the unwritten changes to the sums of the 16 ranges that follow the first `depth` of `digits`. */
static void add_deltas(struct gn_set_sum sums[16], const struct gn_space_deltas *d, unsigned digits, unsigned depth)
{
    const unsigned shift = digit_shift(depth), prefix = digits >> (shift + 4U);
    if (depth < BUCKET_DEPTH) {
        for (unsigned i = 0; i < BUCKETS; i++)
            if ((i << 8U) >> (shift + 4U) == prefix)
                gn_set_sum_join(&sums[(i << 8U) >> shift & 15U], &d->buckets[i].sum);
        return;
    }
    const struct gn_buffer *bytes = &d->buckets[digits >> 8U].changes;
    const struct gn_space_sum_change *changes = (const void *)bytes->data;
    for (size_t i = 0; i < bytes->len / sizeof *changes; i++)
        if ((unsigned)changes[i].digits >> (shift + 4U) == prefix)
            apply_sum_change(&sums[(unsigned)changes[i].digits >> shift & 15U], &changes[i]);
}

bool gn_lmdb_sums_change(struct gn_space_sums *s, const struct gn_space_sum_change *change)
{
    struct gn_space_deltas *d = find_deltas(s, change->space);
    if (!d) {
        d = gn_alloc_zeroed(s->env->alloc, 1, sizeof *d);
        if (!d)
            return false;
        d->next = s->spaces;
        d->space = change->space;
        s->spaces = d;
    }
    struct delta_bucket *bucket = &d->buckets[change->digits >> 8U];
    const size_t earlier = bucket->changes.len / sizeof *change;
    if (!gn_buffer_append(&bucket->changes, s->env->alloc, change, sizeof *change))
        return false;
    apply_sum_change(&bucket->sum, change);
    /* Each change can add one sum of four digits, and the first 16 changes can also add one of three digits. */
    s->len += earlier == 0 ? GN_SPACE_SUMMED : earlier < 16U ? 2U : earlier < 256U;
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
        const uint64_t range = range_of(space, digits | i << digit_shift(depth), depth + 1U);
        err = read_sum(s, cursor, &out[i], sum_key(key, range));
    }
    const struct gn_space_deltas *d = find_deltas(s, space);
    if (d && !err)
        add_deltas(out, d, digits, depth);
    mdb_cursor_close(cursor);
    return err;
}

static enum gn_err write_sum(struct gn_space_sums *s, MDB_cursor *cursor, uint64_t range,
                             const struct gn_set_sum *delta)
{
    uint8_t key_bytes[8], bytes[GN_SET_SUM_BYTES], row[GN_LMDB_FORMAT_SUM + GN_SET_SUM_BYTES];
    const struct gn_slice name = sum_key(key_bytes, range);
    struct gn_set_sum sum;
    const enum gn_err err = read_sum(s, cursor, &sum, name);
    /* A damaged sum stays damaged until the store is repaired. An error here would block all later checkpoints. */
    if (err)
        return err == GN_E_CORRUPT ? GN_OK : err;
    const bool is_stored = sum.count != 0;
    gn_set_sum_join(&sum, delta);
    if (sum.count == 0)
        return gn_lmdb_env_error(s->env, is_stored ? mdb_cursor_del(cursor, 0) : 0, "writing");
    gn_set_sum_write(bytes, &sum);
    gn_lmdb_format_wrap(row, name, gn_slice_of(bytes, sizeof bytes));
    MDB_val key = gn_lmdb_env_val(name.data, name.len), value = gn_lmdb_env_val(row, sizeof row);
    return gn_lmdb_env_error(s->env, mdb_cursor_put(cursor, &key, &value, is_stored ? MDB_CURRENT : 0), "writing");
}

/* Writes the sums in key order, so that the cursor finds most rows on the page that it has just visited. */
static enum gn_err write_deltas(struct gn_space_sums *s, MDB_cursor *cursor, const struct gn_space_deltas *d)
{
    enum gn_err err = GN_OK;
    for (unsigned depth = 0; depth < GN_SPACE_SUMMED; depth++) {
        const unsigned step = 1U << digit_shift(depth);
        for (unsigned digits = 0; digits <= UINT16_MAX; digits += 16U * step) {
            if (depth >= BUCKET_DEPTH && d->buckets[digits >> 8U].changes.len == 0)
                continue;
            struct gn_set_sum deltas[16] = {0};
            add_deltas(deltas, d, digits, depth);
            for (unsigned i = 0; i < 16 && !err; i++)
                if (!gn_set_sum_eq(&deltas[i], &(struct gn_set_sum){0}))
                    err = write_sum(s, cursor, range_of(d->space, digits + i * step, depth + 1U), &deltas[i]);
        }
    }
    return err;
}

enum gn_err gn_lmdb_sums_write(struct gn_space_sums *s)
{
    MDB_cursor *cursor = NULL;
    if (s->len == 0)
        return GN_OK;
    const int rc = mdb_cursor_open(s->env->write, s->env->tables[s->table], &cursor);
    enum gn_err err = gn_lmdb_env_error(s->env, rc, "writing");
    for (const struct gn_space_deltas *d = s->spaces; d && !err; d = d->next)
        err = write_deltas(s, cursor, d);
    if (rc == 0)
        mdb_cursor_close(cursor);
    gn_lmdb_sums_clear(s);
    return err;
}

void gn_lmdb_sums_clear(struct gn_space_sums *s)
{
    for (struct gn_space_deltas *d; (d = s->spaces);) {
        s->spaces = d->next;
        for (unsigned i = 0; i < BUCKETS; i++)
            gn_buffer_fini(&d->buckets[i].changes, s->env->alloc);
        gn_alloc_free(s->env->alloc, d);
    }
    s->len = 0;
}
