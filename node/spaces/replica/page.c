/* node/spaces/replica/page.c - collects one page of keys and values. */
#include "node/spaces/replica/page.h"

#include <stdlib.h>
#include <string.h>

#include "base/os_clock.h"
#include "base/utf8.h"

#define VALUES_MAX 1048576U

struct collector {
    struct gn_replica *replica;
    gn_wall_s wall;
    struct gn_api_kv_pair *items;
    size_t limit;
    struct gn_api_kv_page page;
    struct gn_writer values; /* The values are copied, because each decryption reuses the same buffer. */
    enum gn_err err;
};

/* Adds a key and its value to the page. Skips keys that are deleted, expired or not valid text. Returns false to
 * stop the iteration. */
static bool collect_pair(void *data, const struct gn_space_entry *row)
{
    struct collector *c = data;
    struct gn_kv_entry e;
    const enum gn_err err = gn_replica_read(c->replica, &e, row);
    if (err == GN_E_CORRUPT)
        c->err = err;
    if (err || !gn_kv_entry_is_live(&e, c->wall) || !gn_utf8_is_text(row->key.data, row->key.len))
        return !c->err;
    c->page.more = c->page.len == c->limit || c->values.len + e.value.len > VALUES_MAX;
    if (c->page.more)
        return false;
    c->items[c->page.len++] = (struct gn_api_kv_pair){.key = row->key,
                                                      .value = gn_slice_of(c->values.data + c->values.len, e.value.len),
                                                      .version = e.version,
                                                      .expires = e.expires};
    gn_writer_bytes(&c->values, e.value.data, e.value.len);
    return true;
}

enum gn_err gn_page_report(struct gn_api_call *call, const struct gn_alloc *alloc, struct gn_replica *replica,
                           const struct gn_api_kv_list *req)
{
    struct collector c = {.replica = replica, .wall = gn_os_clock_wall(), .limit = req->limit};
    c.items = gn_alloc_zeroed(alloc, 1, req->limit * sizeof *c.items + VALUES_MAX);
    if (!c.items)
        return GN_E_NO_MEMORY;
    c.page.items = c.items;
    gn_writer_init(&c.values, (uint8_t *)(c.items + req->limit), VALUES_MAX);
    enum gn_err err = gn_replica_list(replica, req->prefix, req->after, collect_pair, &c);
    if (!err)
        err = c.err;
    if (!err)
        gn_api_done(call, &c.page);
    gn_alloc_free(alloc, c.items);
    return err;
}

/* ---- Keys without values ---- */

struct listing {
    struct gn_replica *replica;
    const struct gn_api_kv_list *req;
    struct gn_api_kv_entry *items;
    size_t len;
    gn_wall_s wall;
    enum gn_err err;
};

static bool list_entry(void *data, const struct gn_space_entry *row)
{
    struct listing *l = data;
    struct gn_kv_entry e;
    enum gn_err err = gn_replica_read(l->replica, &e, row);
    if (err == GN_E_CORRUPT) {
        l->err = err;
        return false;
    }
    /* Keys that are not valid text are stored and replicated, but are not listed. */
    if (err || !gn_kv_entry_is_live(&e, l->wall) || !gn_utf8_is_text(row->key.data, row->key.len))
        return true;
    if (l->len <= l->req->limit) /* Collect one extra item to find out whether there is another page. */
        l->items[l->len++] =
            (struct gn_api_kv_entry){.key = row->key, .version = e.version, .size = e.value.len, .expires = e.expires};
    return l->len <= l->req->limit;
}

enum gn_err gn_page_report_keys(struct gn_api_call *call, struct gn_replica *replica, const struct gn_api_kv_list *req)
{
    struct listing l = {.replica = replica, .req = req, .wall = gn_os_clock_wall()};
    l.items = calloc(req->limit + 1U, sizeof *l.items);
    enum gn_err err = l.items ? GN_OK : GN_E_NO_MEMORY;
    if (!err)
        err = gn_replica_list(replica, req->prefix, req->after, list_entry, &l);
    if (!err)
        err = l.err;
    const size_t len = l.len < req->limit ? l.len : req->limit;
    if (!err) /* The keys in `l.items` point into the store, and are valid until the next call to a store function. */
        gn_api_done(call, &(struct gn_api_kv_entries){.items = l.items, .len = len, .more = l.len > len});
    free(l.items);
    return err;
}

/* ---- Keys in the order of their hashes ---- */

#define CURSOR_SHIFT 16U /* A cursor is the first 48 bits of a key's hash. */

enum gn_err gn_page_scan(struct gn_api_call *call, struct gn_replica *replica, const struct gn_api_kv_scan *req)
{
    const gn_wall_s wall = gn_os_clock_wall();
    uint8_t from[GN_KV_PLACE] = {0};
    uint64_t cursor = req->cursor;
    struct gn_space_entry row;
    struct gn_kv_entry e;
    enum gn_err err;
    gn_store_u64(from, cursor << CURSOR_SHIFT);
    for (size_t examined = 0; (err = gn_replica_next_row(replica, &row, from)) == GN_OK; examined++) {
        const uint64_t previous = cursor;
        cursor = gn_load_u64(row.place) >> CURSOR_SHIFT;
        if (examined >= req->limit && cursor != previous)
            break;
        err = gn_replica_read(replica, &e, &row);
        if (err == GN_E_CORRUPT)
            return err;
        if (!err && gn_kv_entry_is_live(&e, wall) && gn_utf8_is_text(row.key.data, row.key.len))
            gn_api_part(call, &row.key);
        memcpy(from, row.place, sizeof from);
        err = GN_E_NOT_FOUND;
        if (!gn_sync_next_place(from))
            break;
    }
    if (err && err != GN_E_NOT_FOUND)
        return err;
    gn_api_done(call, &(uint64_t){err ? 0 : cursor});
    return GN_OK;
}
