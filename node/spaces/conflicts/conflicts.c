/* node/spaces/conflicts/conflicts.c - collects pages of conflicts, and changes the losers of a replica in its batches.
 */
#include "node/spaces/conflicts/conflicts.h"

#include <string.h>

#include "base/os_clock.h"

/* A page is full when it reaches one of the first two limits. The losers of its last key may exceed them. */
#define PAGE_ITEMS GN_API_KV_CONFLICTS_PAGE
#define PAGE_BYTES 262144U
#define KEY_ITEMS GN_CONFLICT_STORE_PER_KEY
#define ITEMS_MAX (PAGE_ITEMS + KEY_ITEMS)
#define BYTES_MAX (PAGE_BYTES + KEY_ITEMS * (GN_KV_ENTRY_KEY_MAX + GN_KV_ENTRY_VALUE_MAX))
/* One commit dismisses the conflicts of this many keys, or of this total size. */
#define DISMISS_KEYS 1000U
#define DISMISS_BYTES ((size_t)8 << 20U)
#define DISMISS_KEYS_FULL 16U /* Each key can copy several pages, and a full store has only its reserve for those. */

struct conflict_page {
    struct gn_spaces_waiter waiter;
    struct gn_api_call *call;
    const struct gn_alloc *alloc;
    const struct gn_conflict_store *losers;
    size_t keys_left;
    struct gn_api_kv_conflicts result;
    struct gn_api_kv_conflict items[ITEMS_MAX];
    struct gn_writer copies; /* Writes to `bytes`. */
    uint8_t bytes[BYTES_MAX];
    uint8_t plain[GN_KV_LARGE_STORED_MAX];
};

static struct gn_slice copy_to_page(struct conflict_page *p, struct gn_slice bytes)
{
    const struct gn_slice copy = gn_slice_of(p->bytes + p->copies.len, bytes.len);
    gn_writer_bytes(&p->copies, bytes.data, bytes.len);
    return copy;
}

static bool collect_conflict(void *data, const struct gn_conflict_store_item *item)
{
    struct conflict_page *p = data;
    const struct gn_kv_entry *e = &item->loser.entry;
    const size_t len = p->result.len;
    const bool is_new_key = len == 0 || !gn_slice_eq(p->items[len - 1U].key, item->name);
    const bool deleted = (e->flags & GN_KV_TOMBSTONE) != 0;
    struct gn_slice value = e->value;
    if (p->losers->ticket->seal == GN_KV_SEAL_OPEN && !deleted &&
        gn_cipher_show_value(p->losers->cipher, p->plain, &value, e->key, e->value))
        return true; /* Listings of keys also omit a value that cannot be decrypted. */
    p->result.more = is_new_key ? p->keys_left == 0 || len >= PAGE_ITEMS || p->copies.len >= PAGE_BYTES
                                : len == ITEMS_MAX || p->copies.len + item->name.len + value.len > BYTES_MAX;
    if (p->result.more)
        return false;
    p->keys_left -= is_new_key;
    struct gn_api_kv_conflict *out = &p->items[p->result.len++];
    *out = (struct gn_api_kv_conflict){.deleted = deleted,
                                       .local = gn_kv_conflict_is_same_node(item->author, p->losers->author),
                                       .version = e->version,
                                       .writer = e->writer,
                                       .author = gn_kv_conflict_author_of(e),
                                       .kept_until = item->ends,
                                       .expires = deleted ? 0 : e->expires};
    out->key = copy_to_page(p, item->name);
    out->value = copy_to_page(p, value);
    return true;
}

static bool has_value(struct conflict_page *p, const struct gn_kv_entry *e, struct gn_slice expected)
{
    struct gn_slice value = e->value;
    if (p->losers->ticket->seal == GN_KV_SEAL_OPEN &&
        gn_cipher_show_value(p->losers->cipher, p->plain, &value, e->key, e->value))
        return false;
    return gn_slice_eq(value, expected);
}

static enum gn_err add_current_versions(struct conflict_page *p, struct gn_replica *replica)
{
    for (size_t i = 0; i < p->result.len; i++) {
        struct gn_kv_entry e;
        struct gn_api_kv_conflict *c = &p->items[i];
        const enum gn_err err = gn_replica_get(replica, &e, c->key);
        if (err && err != GN_E_NOT_FOUND && err != GN_E_AUTH)
            return err;
        c->current_version = gn_kv_write_current(err == GN_E_NOT_FOUND ? NULL : &e, gn_os_clock_wall());
        c->is_same_value = c->current_version == 0 ? c->deleted : !err && !c->deleted && has_value(p, &e, c->value);
    }
    return GN_OK;
}

static void on_conflicts_durable(struct gn_spaces_waiter *w)
{
    struct conflict_page *p = GN_CONTAINER_OF(w, struct conflict_page, waiter);
    if (w->err)
        gn_api_fail(p->call, GN_E_AGAIN, "a write to the disk failed during the listing. Try again");
    else
        gn_api_done(p->call, &p->result);
    gn_alloc_free(p->alloc, p);
}

enum gn_err gn_conflicts_list(struct gn_api_call *call, struct gn_replica *replica,
                              const struct gn_api_kv_conflict_list *req)
{
    struct gn_conflict_store *losers = gn_replica_conflicts(replica);
    const struct gn_alloc *alloc = losers->alloc;
    const bool is_exact = req->key.len > 0;
    const bool is_pending = gn_spaces_store_settle(gn_replica_store(replica));
    struct conflict_page *p = gn_alloc_zeroed(alloc, 1, sizeof *p);
    if (!p)
        return GN_E_NO_MEMORY;
    p->losers = losers;
    p->keys_left = req->limit;
    p->result.items = p->items;
    gn_writer_init(&p->copies, p->bytes, sizeof p->bytes);
    enum gn_err err =
        gn_conflict_store_list(losers, is_exact ? req->key : req->prefix, is_exact, req->after, collect_conflict, p);
    if (!err)
        err = add_current_versions(p, replica);
    if (!err && is_pending) {
        p->call = call;
        p->alloc = alloc;
        gn_spaces_store_wait(gn_replica_store(replica), &p->waiter, on_conflicts_durable);
        return GN_OK;
    }
    if (!err)
        gn_api_done(call, &p->result);
    gn_alloc_free(alloc, p);
    return err;
}

struct dismissal {
    struct gn_api_kv_dismissed result;
    uint8_t name[GN_KV_ENTRY_KEY_MAX]; /* The bytes of result.last. */
    size_t bytes;
};

static bool select_next_key(void *data, const struct gn_conflict_store_item *item)
{
    struct dismissal *d = data;
    d->result.last = gn_slice_of(memcpy(d->name, item->name.data, item->name.len), item->name.len);
    d->result.more = true;
    d->bytes += item->loser.entry.bytes.len;
    return false;
}

static enum gn_err dismiss_prefix(struct dismissal *d, struct gn_replica *replica, const struct gn_api_kv_dismiss *req)
{
    struct gn_conflict_store *losers = gn_replica_conflicts(replica);
    const size_t keys_max = gn_spaces_store_needs_room(gn_replica_store(replica)) ? DISMISS_KEYS_FULL : DISMISS_KEYS;
    enum gn_err err = GN_OK;
    d->result = (struct gn_api_kv_dismissed){.more = true, .last = req->after};
    for (size_t i = 0; i < keys_max && d->bytes < DISMISS_BYTES && d->result.more && !err; i++) {
        d->result.more = false;
        err = gn_conflict_store_list(losers, req->key, false, d->result.last, select_next_key, d);
        if (!err && d->result.more)
            err = gn_conflict_store_dismiss(losers, &d->result.dismissed, d->result.last, 0);
    }
    return err;
}

enum gn_err gn_conflicts_dismiss(struct gn_api_call *call, struct gn_replica *replica,
                                 const struct gn_api_kv_dismiss *req)
{
    struct gn_spaces_store *store = gn_replica_store(replica);
    struct dismissal d = {.bytes = 0};
    enum gn_err err = gn_replica_reserve_urgent(replica);
    if (err)
        return err;
    if (req->is_prefix)
        err = dismiss_prefix(&d, replica, req);
    else
        err = gn_conflict_store_dismiss(gn_replica_conflicts(replica), &d.result.dismissed, req->key, req->version);
    if (!gn_spaces_store_fail_on(store, err))
        err = gn_spaces_store_commit(store);
    if (!err && d.result.dismissed == 0 && !req->is_prefix)
        gn_api_fail(call, GN_E_NOT_FOUND, "this node lists no such conflict");
    else if (!err)
        gn_api_done(call, &d.result);
    return err;
}

enum gn_err gn_conflicts_keep(struct gn_replica *replica, const struct gn_kv_entry *loser)
{
    struct gn_conflict_store *losers = gn_replica_conflicts(replica);
    struct gn_spaces_store *store = gn_replica_store(replica);
    struct gn_space_entry winner;
    uint8_t place[GN_KV_PLACE];
    enum gn_err err = gn_replica_reserve(replica, 1, 0);
    if (err)
        return err;
    err = gn_conflict_store_add(losers, loser);
    if (err == GN_E_STALE)
        return GN_OK;
    gn_kv_entry_place(place, &losers->ticket->space, loser->key, gn_replica_crypto(replica));
    if (!err)
        err = gn_lmdb_space_get(losers->db, &winner, losers->number, place);
    if (err == GN_E_NOT_FOUND) /* The conflict of a departing member may have no winner here. */
        return GN_OK;
    if (!err)
        err = gn_spaces_store_renumber(store, &winner, losers->number);
    return gn_spaces_store_fail_on(store, err);
}

enum gn_err gn_conflicts_reveal(struct gn_replica *replica)
{
    struct gn_spaces_store *store = gn_replica_store(replica);
    const uint64_t lost = gn_spaces_store_lost(store);
    enum gn_err err = GN_OK;
    while (!err && gn_spaces_store_lost(store) == lost) {
        err = gn_replica_reserve_urgent(replica);
        if (!err)
            err = gn_conflict_store_reveal_next(gn_replica_conflicts(replica));
    }
    if (gn_spaces_store_fail_on(store, err == GN_E_NOT_FOUND ? GN_OK : err) == GN_OK)
        (void)gn_spaces_store_commit(store);
    return gn_spaces_store_lost(store) == lost ? GN_OK : gn_spaces_store_why_lost(store);
}
