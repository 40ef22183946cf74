/* node/spaces/sync/source.c - reads the sums, the items and the entries of a range from the database. */
#include "node/spaces/sync/source.h"

#include <string.h>

#include "node/spaces/replica/groups.h"
#include "overlay/spaces/hidden.h"

static enum gn_err read_replica_sums(void *ctx, struct gn_set_sum out[16], const struct gn_sync_range *range)
{
    const struct gn_spaces_source *s = ctx;
    return gn_lmdb_space_sums(s->db, out, s->number, range->place, range->depth);
}

struct items {
    struct gn_sync_item *items;
    size_t len, cap;
};

static bool collect_item(void *data, const struct gn_space_entry *e)
{
    struct items *c = data;
    struct gn_sync_item *item = &c->items[c->len++];
    memcpy(item->place, e->place, sizeof item->place);
    item->version = e->version;
    item->hash = e->hash;
    return c->len < c->cap;
}

static enum gn_err read_replica_items(void *ctx, struct gn_sync_item *out, size_t *len, size_t cap,
                                      const struct gn_sync_range *range)
{
    const struct gn_spaces_source *s = ctx;
    struct items c = {.items = out, .cap = cap};
    enum gn_err err = gn_lmdb_space_range(s->db, s->number, range->place, range->depth, collect_item, &c);
    *len = c.len;
    return err;
}

static bool is_inside(const uint8_t place[GN_KV_PLACE], const struct gn_sync_range *range)
{
    const unsigned whole = range->depth / 2U;
    return memcmp(place, range->place, whole) == 0 &&
           (range->depth % 2U == 0 || ((place[whole] ^ range->place[whole]) & 0xf0U) == 0);
}

/* Returns false for an entry that its writer's permission no longer covers. No member would accept it. */
static bool may_send_entry(struct gn_spaces_source *s, struct gn_slice bytes)
{
    struct gn_kv_entry e;
    if (gn_kv_entry_decode(&e, bytes))
        return true;
    if (!gn_kv_writers_may_keep(s->writers, &e.writer, e.version))
        return false;
    const bool is_unlisted = gn_kv_writers_refuses(s->writers, &e);
    s->unlisted += is_unlisted && !gn_kv_is_hidden(e.key);
    return !is_unlisted;
}

static enum gn_err read_replica_next(void *ctx, struct gn_slice *entry, uint64_t *group, uint8_t place[GN_KV_PLACE],
                                     const struct gn_sync_range *range, const uint8_t from[GN_KV_PLACE])
{
    struct gn_spaces_source *s = ctx;
    struct gn_space_entry e;
    memcpy(place, from, GN_KV_PLACE);
    do {
        enum gn_err err = gn_lmdb_space_next(s->db, &e, s->number, place);
        if (err)
            return err;
        if (!is_inside(e.place, range))
            return GN_E_NOT_FOUND;
        memcpy(place, e.place, GN_KV_PLACE);
        if (may_send_entry(s, e.bytes)) {
            *entry = e.bytes;
            *group = gn_space_groups_number_of(e.group);
            return GN_OK;
        }
    } while (gn_sync_next_place(place));
    return GN_E_NOT_FOUND;
}

static bool copy_first_row(void *data, const struct gn_space_entry *row)
{
    *(struct gn_space_entry *)data = *row;
    return false;
}

enum gn_err gn_spaces_source_next_change(const struct gn_kv_source *calls, struct gn_slice *entry, uint64_t *group,
                                         uint64_t *change)
{
    struct gn_spaces_source *s = calls->ctx;
    struct gn_space_entry row;
    do {
        row = (struct gn_space_entry){0};
        const enum gn_err err = gn_lmdb_space_changes(s->db, s->number, *change, copy_first_row, &row);
        if (err || row.change == 0)
            return err ? err : GN_E_NOT_FOUND;
        *change = row.change;
    } while (!may_send_entry(s, row.bytes));
    *entry = row.bytes;
    *group = gn_space_groups_number_of(row.group);
    return GN_OK;
}

static enum gn_err read_replica_group(void *ctx, struct gn_slice *item, uint64_t group)
{
    const struct gn_spaces_source *s = ctx;
    return s->pack(s->pack_data, item, group);
}

uint64_t gn_spaces_source_unlisted(const struct gn_kv_source *calls)
{
    const struct gn_spaces_source *s = calls->ctx;
    return s->unlisted;
}

void gn_spaces_source_init(struct gn_spaces_source *s, struct gn_space_store *db, uint32_t number,
                           const struct gn_kv_writers *writers, gn_spaces_pack_fn pack, void *pack_data)
{
    *s =
        (struct gn_spaces_source){.db = db, .number = number, .writers = writers, .pack = pack, .pack_data = pack_data};
    s->calls = (struct gn_kv_source){.set = {.sums = read_replica_sums, .items = read_replica_items, .ctx = s},
                                     .next = read_replica_next,
                                     .group = read_replica_group,
                                     .ctx = s};
}
