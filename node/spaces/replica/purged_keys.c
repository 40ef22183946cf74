/* node/spaces/replica/purged_keys.c - keeps the names in an array, and merges that array with the change log. */
#include "node/spaces/replica/purged_keys.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/minmax.h"
#include "base/os_clock.h"

struct purged_key {
    uint64_t change, version;
    struct gn_id writer;
    uint8_t *name;
    size_t name_len;
};

struct purged_keys {
    gn_time_us until; /* When the last reader counts as gone, or 0 while no names are remembered. */
    /* `keys` has every forgotten deletion after the change `from`, unless the replica's horizon exceeds `horizon`. */
    uint64_t from, horizon;
    struct purged_key *keys;
    size_t len, cap, bytes;
    bool is_sorted;
};

static struct purged_keys *purged_keys_of(const struct gn_replica *r)
{
    return gn_replica_state(r, GN_REPLICA_PURGED_KEYS);
}

/* ---- Remembering and dropping ---- */

static int compare_purged_keys(const void *left, const void *right)
{
    const struct purged_key *a = left, *b = right;
    return (a->change > b->change) - (a->change < b->change);
}

/* The store discards its rows in the order of their dates, which differs from the order of the changes. */
static void sort_purged_keys(struct purged_keys *p)
{
    if (!p->is_sorted && p->len > 1U)
        qsort(p->keys, p->len, sizeof *p->keys, compare_purged_keys);
    p->is_sorted = true;
}

static void drop_older_half(struct purged_keys *p, const struct gn_alloc *alloc)
{
    const size_t dropped = p->len / 2U;
    sort_purged_keys(p);
    for (size_t i = 0; i < dropped; i++) {
        p->from = gn_max(p->from, p->keys[i].change);
        p->bytes -= sizeof *p->keys + p->keys[i].name_len;
        gn_alloc_free(alloc, p->keys[i].name);
    }
    p->len -= dropped;
    memmove(p->keys, p->keys + dropped, p->len * sizeof *p->keys);
}

static void drop_all_keys(struct purged_keys *p, const struct gn_alloc *alloc)
{
    for (size_t i = 0; i < p->len; i++)
        gn_alloc_free(alloc, p->keys[i].name);
    gn_alloc_free(alloc, p->keys);
    *p = (struct purged_keys){0};
}

/* Returns false if the row cannot be remembered. */
static bool remember_row(struct purged_keys *p, struct gn_replica *r, const struct gn_space_entry *row)
{
    const struct gn_alloc *alloc = gn_replica_env(r)->alloc;
    /* After a rollback, another change would get the same number. */
    const bool is_durable = row->change <= gn_spaces_store_last_durable(gn_replica_store(r));
    struct gn_kv_entry e;
    if (!is_durable || gn_replica_read(r, &e, row) == GN_E_CORRUPT ||
        GN_ARRAY_RESERVE(alloc, &p->keys, &p->cap, p->len + 1U, 64, GN_PURGED_KEYS_BYTES / sizeof *p->keys + 1U))
        return false;
    uint8_t *name = gn_alloc_resize(alloc, NULL, row->key.len);
    if (!name)
        return false;
    memcpy(name, row->key.data, row->key.len);
    p->keys[p->len++] = (struct purged_key){row->change, e.version, e.writer, name, row->key.len};
    p->bytes += sizeof *p->keys + row->key.len;
    p->is_sorted = false;
    if (p->bytes > GN_PURGED_KEYS_BYTES)
        drop_older_half(p, alloc);
    return true;
}

void gn_purged_keys_add(struct gn_replica *r, const struct gn_space_entry *row)
{
    struct purged_keys *p = purged_keys_of(r);
    uint64_t horizon = 0;
    if (p->until == 0)
        return;
    if (gn_replica_horizon(r, &horizon))
        horizon = gn_spaces_store_last_change(gn_replica_store(r));
    if (horizon > p->horizon) /* The store has forgotten a deletion that is not among the keys. */
        p->from = gn_max(p->from, horizon);
    p->horizon = gn_max(horizon, row->change);
    const bool is_listable = row->key.len > 0;
    if (is_listable && !remember_row(p, r, row))
        p->from = gn_max(p->from, row->change);
}

void gn_purged_keys_note_reader(struct gn_replica *r)
{
    purged_keys_of(r)->until = gn_os_clock_now() + GN_PURGED_KEYS_TIME;
}

void gn_purged_keys_tick(struct gn_replica *r)
{
    struct purged_keys *p = purged_keys_of(r);
    if (p->until != 0 && gn_os_clock_now() >= p->until)
        drop_all_keys(p, gn_replica_env(r)->alloc);
}

/* ---- Reading ---- */

struct purged_merge {
    const struct purged_keys *purged;
    size_t next; /* The index of the first key that has not been visited. */
    gn_space_visit_fn visit;
    void *data;
    bool is_stopped;
};

/* Returns false if the visitor has ended the walk. */
static bool visit_keys_before(struct purged_merge *m, uint64_t change)
{
    for (; !m->is_stopped && m->next < m->purged->len && m->purged->keys[m->next].change < change; m->next++) {
        const struct purged_key *key = &m->purged->keys[m->next];
        m->is_stopped = !m->visit(m->data, &(struct gn_space_entry){.key = gn_slice_of(key->name, key->name_len),
                                                                    .version = key->version,
                                                                    .ends = GN_KV_MARK_S,
                                                                    .bytes = gn_slice_of(key->writer.b, GN_ID_BYTES),
                                                                    .change = key->change,
                                                                    .removed = true});
    }
    return !m->is_stopped;
}

static bool visit_logged_row(void *data, const struct gn_space_entry *row)
{
    struct purged_merge *m = data;
    m->is_stopped = !visit_keys_before(m, row->change) || !m->visit(m->data, row);
    return !m->is_stopped;
}

static bool remembers_all_since(const struct purged_keys *p, struct gn_replica *r, uint64_t after)
{
    uint64_t horizon = 0;
    return after >= p->from && gn_replica_horizon(r, &horizon) == GN_OK && horizon <= p->horizon;
}

enum gn_err gn_purged_keys_events(struct gn_replica *r, uint64_t after, gn_space_visit_fn visit, void *data)
{
    struct purged_keys *p = purged_keys_of(r);
    struct purged_merge m = {.purged = p, .visit = visit, .data = data};
    enum gn_err err = gn_replica_check_cursor(r, after);
    if (err && !(err == GN_E_EXPIRED && remembers_all_since(p, r, after)))
        return err;
    sort_purged_keys(p);
    while (m.next < p->len && p->keys[m.next].change <= after)
        m.next++;
    err = gn_replica_events(r, after, visit_logged_row, &m);
    if (!err)
        (void)visit_keys_before(&m, UINT64_MAX);
    return err;
}

/* ---- Life cycle ---- */

enum gn_err gn_purged_keys_open(struct gn_replica *r)
{
    return gn_replica_open_state(r, GN_REPLICA_PURGED_KEYS, sizeof(struct purged_keys));
}

void gn_purged_keys_close(struct gn_replica *r)
{
    if (purged_keys_of(r))
        drop_all_keys(purged_keys_of(r), gn_replica_env(r)->alloc);
    gn_replica_close_state(r, GN_REPLICA_PURGED_KEYS);
}
