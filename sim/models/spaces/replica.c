/* sim/models/spaces/replica.c - a replica as a sorted array of entries, validated by the code in overlay/spaces. */
#include "sim/models/spaces/replica.h"

#include <string.h>

#include "base/check.h"

/* ---- Data source for set reconciliation ---- */

static unsigned digit_of(const uint8_t place[GN_KV_PLACE], unsigned i)
{
    return i % 2U ? place[i / 2U] & 15U : place[i / 2U] >> 4U;
}

static bool is_inside(const uint8_t place[GN_KV_PLACE], const struct gn_sync_range *range)
{
    for (unsigned i = 0; i < range->depth; i++)
        if (digit_of(place, i) != digit_of(range->place, i))
            return false;
    return true;
}

static enum gn_err read_sums(void *ctx, struct gn_set_sum out[16], const struct gn_sync_range *range)
{
    const struct gn_krep *r = ctx;
    memset(out, 0, 16U * sizeof *out);
    for (size_t i = 0; i < r->now.len; i++)
        if (is_inside(r->now.rows[i].place, range))
            gn_set_sum_add(&out[digit_of(r->now.rows[i].place, range->depth)], &r->now.rows[i].rank.hash);
    return GN_OK;
}

static enum gn_err read_items(void *ctx, struct gn_sync_item *out, size_t *len, size_t cap,
                              const struct gn_sync_range *range)
{
    const struct gn_krep *r = ctx;
    *len = 0;
    for (size_t i = 0; i < r->now.len && *len < cap; i++) {
        const struct gn_krep_row *row = &r->now.rows[i];
        if (!is_inside(row->place, range))
            continue;
        struct gn_sync_item *item = &out[(*len)++];
        memcpy(item->place, row->place, sizeof item->place);
        item->version = row->rank.version;
        item->hash = row->rank.hash;
    }
    return GN_OK;
}

static enum gn_err read_next(void *ctx, struct gn_slice *entry, uint64_t *group, uint8_t place[GN_KV_PLACE],
                             const struct gn_sync_range *range, const uint8_t from[GN_KV_PLACE])
{
    const struct gn_krep *r = ctx;
    for (size_t i = 0; i < r->now.len; i++) {
        const struct gn_krep_row *row = &r->now.rows[i];
        if (memcmp(row->place, from, GN_KV_PLACE) < 0 || !is_inside(row->place, range))
            continue;
        *group = 0;
        *entry = gn_slice_of(row->bytes, row->len);
        memcpy(place, row->place, GN_KV_PLACE);
        return GN_OK;
    }
    return GN_E_NOT_FOUND;
}

void gn_krep_init(struct gn_krep *r, const struct gn_id *id, const struct gn_id *space, uint64_t testbed_key)
{
    memset(r, 0, sizeof *r);
    r->id = *id;
    r->signer = (struct gn_null_signer){.key = testbed_key, .id = &r->id};
    gn_null_crypto_init(&r->crypto, &r->signer);
    gn_kv_writers_init(&r->writers, gn_alloc_default(), space);
    r->source =
        (struct gn_kv_source){.set = {.sums = read_sums, .items = read_items, .ctx = r}, .next = read_next, .ctx = r};
}

void gn_krep_fini(struct gn_krep *r)
{
    gn_kv_writers_fini(&r->writers);
}

/* ---- Rows ---- */

/* Returns the index of the row with the key hash `place`, or the index at which such a row would be inserted. */
static size_t index_of(const struct gn_krep *r, const uint8_t place[GN_KV_PLACE], bool *found)
{
    size_t i = 0;
    while (i < r->now.len && memcmp(r->now.rows[i].place, place, GN_KV_PLACE) < 0)
        i++;
    *found = i < r->now.len && memcmp(r->now.rows[i].place, place, GN_KV_PLACE) == 0;
    return i;
}

static struct gn_slice name_of(uint8_t out[1], uint32_t key)
{
    out[0] = (uint8_t)('a' + key);
    return gn_slice_of(out, 1);
}

const struct gn_krep_row *gn_krep_find(const struct gn_krep *r, uint32_t key)
{
    uint8_t place[GN_KV_PLACE], name[1];
    bool found = false;
    gn_kv_entry_place(place, &r->writers.space, name_of(name, key), &r->crypto);
    const size_t i = index_of(r, place, &found);
    return found ? &r->now.rows[i] : NULL;
}

static void store_row(struct gn_krep *r, struct gn_slice bytes, const struct gn_kv_rank *rank,
                      const uint8_t place[GN_KV_PLACE])
{
    bool found = false;
    const size_t i = index_of(r, place, &found);
    struct gn_krep_row *row = &r->now.rows[i];
    if (!found) {
        GN_CHECK(r->now.len < GN_KREP_KEYS);
        memmove(row + 1, row, (r->now.len - i) * sizeof *row);
        r->now.len++;
    }
    memcpy(row->place, place, GN_KV_PLACE);
    row->rank = *rank;
    row->len = (uint16_t)bytes.len;
    memcpy(row->bytes, bytes.data, bytes.len);
    r->seen = rank->version > r->seen ? rank->version : r->seen;
}

enum gn_err gn_krep_take(struct gn_krep *r, struct gn_slice bytes, uint64_t wall_ms)
{
    struct gn_kv_entry e;
    struct gn_kv_rank rank;
    uint8_t place[GN_KV_PLACE];
    bool found = false;
    enum gn_err err = gn_kv_entry_decode(&e, bytes);
    if (err || bytes.len > GN_KREP_BYTES)
        return GN_E_MALFORMED;
    gn_kv_entry_place(place, &r->writers.space, e.key, &r->crypto);
    const struct gn_krep_row *row = &r->now.rows[index_of(r, place, &found)];
    r->ties += found && row->rank.version == e.version && !gn_id_eq(&row->rank.writer, &e.writer);
    err = gn_kv_judge(&rank, &e, found ? &row->rank : NULL, &r->writers, &r->crypto, wall_ms);
    if (!err)
        store_row(r, bytes, &rank, place);
    return err;
}

enum gn_err gn_krep_write(struct gn_krep *r, struct gn_krep_row *out, uint32_t key, uint32_t value,
                          const struct gn_kv_change *change, uint64_t wall_ms)
{
    const struct gn_krep_row *row = gn_krep_find(r, key);
    uint8_t name[1], text[4], place[GN_KV_PLACE];
    struct gn_kv_entry old, e = {.writer = r->id, .key = name_of(name, key)};
    GN_CHECK(!row || gn_kv_entry_decode(&old, gn_slice_of(row->bytes, row->len)) == GN_OK);
    enum gn_err err = gn_kv_write_decide(&e, &r->seen, change, row ? &old : NULL, wall_ms);
    if (err)
        return err;
    gn_store_u32(text, value);
    e.value = gn_slice_of(text, change->del ? 0 : sizeof text);
    GN_CHECK(gn_kv_entry_sign(&e, out->bytes, sizeof out->bytes, &r->writers.space, &r->crypto) == GN_OK);
    struct gn_kv_rank rank = {.version = e.version, .writer = r->id};
    gn_kv_entry_hash(&rank.hash, &e, &r->crypto);
    gn_kv_entry_place(place, &r->writers.space, e.key, &r->crypto);
    /* A local write is not validated again, because gn_kv_write_decide has accepted it. */
    store_row(r, e.bytes, &rank, place);
    *out = *gn_krep_find(r, key);
    return GN_OK;
}

/* ---- Simulated disk ---- */

void gn_krep_commit(struct gn_krep *r)
{
    r->disk = r->now;
}

void gn_krep_crash(struct gn_krep *r)
{
    r->now = r->disk;
    r->seen = 0;
}
