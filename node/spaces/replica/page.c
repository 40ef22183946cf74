/* node/spaces/replica/page.c - collects one page of keys and values, or of their changes. */
#include "node/spaces/replica/page.h"

#include <string.h>

#include "base/minmax.h"
#include "base/os_clock.h"
#include "base/utf8.h"
#include "node/spaces/replica/purged_keys.h"
#include "storage/spaces/lmdb_names.h"

#define VALUES_MAX GN_KV_LARGE_STORED_MAX
/* One turn passes hidden or large entries of this total size. Each entry also counts as ROW_COST bytes. */
#define TURN_BYTES ((size_t)2 << 20U)
#define ROW_COST 1024U
#define TURN_NAMES 32768U /* One turn counts this many names. */

struct name_copy {
    uint8_t bytes[GN_KV_ENTRY_KEY_MAX + 1U]; /* A longer prefix matches nothing either. */
    size_t len;
};

struct listing {
    struct gn_list_node node;
    struct gn_api_call *call;
    struct gn_replica *replica;
    struct gn_pages *pages;
    struct name_copy prefix, start, after;
    uint64_t cursor;
    uint64_t newest; /* The last change on which the page depends. */
    uint64_t lost;   /* The value of gn_spaces_store_lost after the last turn. */
    bool is_pending; /* True if `newest` was not on disk at that time. */
    struct gn_spaces_waiter waiter;
    gn_wall_s wall;
    size_t len, limit, values_len, passed;
    bool has_values, more;
    bool has_paused;  /* True if the keys were read in several turns, and thus not at one moment. */
    bool is_counting; /* True after a listing without a prefix has passed the last key. */
    struct gn_name_count names;
    enum gn_err err;
    struct gn_writer copies; /* Writes the keys and values to the memory after the writers. */
    void *items;
    uint64_t *authors;
    struct gn_id *writers;
    bool *deleted; /* NULL unless the page lists changes. */
};

static void copy_name(struct name_copy *out, struct gn_slice name)
{
    out->len = name.len < sizeof out->bytes ? name.len : sizeof out->bytes;
    if (out->len > 0)
        memcpy(out->bytes, name.data, out->len);
}

static struct gn_slice copy_to_listing(struct listing *l, struct gn_slice bytes)
{
    gn_writer_bytes(&l->copies, bytes.data, bytes.len);
    return gn_slice_of(l->copies.data + l->copies.len - bytes.len, bytes.len);
}

/* Counts `row` towards the turn. Returns false if the turn has ended. */
static bool pass_row(struct listing *l, const struct gn_space_entry *row)
{
    copy_name(&l->after, row->key);
    l->passed += (l->has_values ? row->bytes.len : 0) + ROW_COST;
    return l->passed < TURN_BYTES;
}

/* A row is kept for a fixed time after its key has expired, so such a key needs neither decoding nor decryption. */
static bool has_expired(const struct gn_space_entry *row, gn_wall_s wall)
{
    return row->ends <= wall + GN_KV_MARK_S;
}

/* Returns false, and sets l->more, if the page is full. */
static bool add_item(struct listing *l, struct gn_slice name, const struct gn_kv_entry *e)
{
    l->values_len += l->has_values ? e->value.len : 0;
    l->more = l->len == l->limit || l->values_len > VALUES_MAX;
    if (l->more)
        return false;
    const struct gn_slice key = copy_to_listing(l, name);
    l->writers[l->len] = e->writer;
    l->authors[l->len] = gn_kv_conflict_author_of(e);
    if (l->has_values)
        ((struct gn_api_kv_pair *)l->items)[l->len++] = (struct gn_api_kv_pair){
            .key = key, .value = copy_to_listing(l, e->value), .version = e->version, .expires = e->expires};
    else
        ((struct gn_api_kv_entry *)l->items)[l->len++] =
            (struct gn_api_kv_entry){key, e->version, e->value.len, e->expires, gn_kv_entry_expiry_ms(e)};
    return true;
}

/* Adds a key to the page, unless it is deleted, expired or not valid text. Returns false to end the turn. */
static bool list_entry(void *data, const struct gn_space_entry *row)
{
    struct listing *l = data;
    struct gn_kv_entry e;
    l->newest = gn_max(l->newest, row->change);
    if (has_expired(row, l->wall))
        return pass_row(l, row);
    const enum gn_err err = (l->has_values ? gn_replica_read : gn_replica_skim)(l->replica, &e, row);
    if (err == GN_E_CORRUPT)
        l->err = err;
    if (err || !gn_kv_entry_is_live(&e, l->wall) || !gn_utf8_is_text(row->key.data, row->key.len))
        return pass_row(l, row) && !l->err;
    if (!add_item(l, row->key, &e))
        return false;
    return !l->has_values || e.value.len <= GN_KV_ENTRY_VALUE_MAX || pass_row(l, row);
}

static bool completes_snapshot(const struct listing *l)
{
    return !l->more && !l->has_paused && l->start.len == 0;
}

static void finish_listing(struct gn_pages *p, struct listing *l, enum gn_err err, const char *why)
{
    const uint64_t outer = p->cursor;
    const gn_wall_s snapshot_at = completes_snapshot(l) ? l->wall : 0;
    p->cursor = l->cursor;
    gn_list_remove(&l->waiter.node);
    gn_lmdb_names_cancel(&l->names);
    if (err)
        gn_api_fail(l->call, err, *why ? why : NULL);
    else if (l->has_values)
        gn_api_done(l->call, &(struct gn_api_kv_page){l->items, l->len, l->more, l->writers, l->authors, l->deleted,
                                                      snapshot_at});
    else
        gn_api_done(l->call, &(struct gn_api_kv_entries){l->items, l->len, l->more, l->writers, l->authors, l->deleted,
                                                         snapshot_at});
    p->cursor = outer;
    gn_alloc_free(p->alloc, l);
}

/* Returns GN_E_AGAIN if the listing needs another turn. */
static enum gn_err advance_listing(struct listing *l)
{
    if (!l->is_counting) {
        l->wall = gn_os_clock_wall();
        l->passed = 0;
        const enum gn_err err = (l->has_values ? gn_replica_list : gn_replica_skim_list)(
            l->replica, gn_slice_of(l->prefix.bytes, l->prefix.len), gn_slice_of(l->after.bytes, l->after.len),
            list_entry, l);
        if (err || l->err)
            return err ? err : l->err;
        if (l->passed >= TURN_BYTES) {
            l->has_paused = true;
            return GN_E_AGAIN;
        }
        l->is_counting = !l->more && l->prefix.len == 0;
    }
    return l->is_counting ? gn_replica_count_names(l->replica, &l->names, TURN_NAMES) : GN_OK;
}

static void continue_listing(struct gn_pages *p, struct listing *l);

static void on_page_durable(struct gn_spaces_waiter *w)
{
    struct listing *l = GN_CONTAINER_OF(w, struct listing, waiter);
    gn_list_remove(&l->node);
    if (w->err)
        continue_listing(l->pages, l);
    else
        finish_listing(l->pages, l, GN_OK, "");
}

static void hold_page(struct listing *l)
{
    gn_list_push_back(&l->pages->held, &l->node);
    gn_spaces_store_wait(gn_replica_store(l->replica), &l->waiter, on_page_durable);
}

static void restart_listing(struct listing *l)
{
    gn_lmdb_names_cancel(&l->names);
    l->names = (struct gn_name_count){0};
    l->after = l->start;
    l->cursor = UINT64_MAX;
    l->newest = l->len = l->values_len = l->copies.len = 0;
    l->more = l->has_paused = l->is_counting = false;
}

static void continue_listing(struct gn_pages *p, struct listing *l)
{
    struct gn_spaces_store *store = gn_replica_store(l->replica);
    if (gn_spaces_store_settle(store) && gn_spaces_store_has_retraction(store))
        (void)gn_spaces_store_commit(store);
    if (l->is_pending && l->lost != gn_spaces_store_lost(store))
        restart_listing(l);
    const enum gn_err err = advance_listing(l);
    l->is_pending = l->newest > gn_spaces_store_last_durable(store) && gn_spaces_store_is_pending(store);
    l->lost = gn_spaces_store_lost(store);
    l->cursor = gn_min(l->cursor, l->is_pending ? l->newest : gn_spaces_store_cursor(store));
    if (!err && l->is_pending)
        hold_page(l);
    else if (err != GN_E_AGAIN)
        finish_listing(p, l, err, gn_spaces_store_error(store));
    else if (l->call->gone)
        finish_listing(p, l, GN_E_CANCELLED, "");
    else
        gn_list_push_back(&p->waiting, &l->node);
    /* The pause starts now. If it started at the loop's cached time, it could end before the loop has polled. */
    if (!gn_list_is_empty(&p->waiting) && !gn_alarm_is_set(&p->turn))
        gn_alarm_at(&p->turn, gn_os_clock_now() + GN_MS(1));
}

static void on_listing_turn(void *owner)
{
    struct gn_pages *p = owner;
    struct gn_list_node *n = gn_list_pop_front(&p->waiting);
    if (n)
        continue_listing(p, GN_CONTAINER_OF(n, struct listing, node));
}

/* ---- Changes ---- */

/* Adds the key as deleted if a listing would omit it. Returns false if the page is full, or after an error. */
static bool add_change(struct listing *l, const struct gn_space_entry *row)
{
    struct gn_kv_entry e;
    const enum gn_err err = gn_replica_read(l->replica, &e, row);
    if (err && err != GN_E_AUTH) {
        l->err = err;
        return false;
    }
    const bool is_deleted = err || !gn_kv_entry_is_live(&e, l->wall);
    if (is_deleted) {
        e.value = gn_slice_str("");
        e.expires = 0;
    }
    if (!add_item(l, row->key, &e))
        return false;
    l->deleted[l->len - 1U] = is_deleted;
    return true;
}

static bool visit_change(void *data, const struct gn_space_entry *row)
{
    struct listing *l = data;
    const bool has_prefix = row->key.len >= l->prefix.len && memcmp(row->key.data, l->prefix.bytes, l->prefix.len) == 0;
    const bool is_listed = row->key.len > 0 && has_prefix && gn_utf8_is_text(row->key.data, row->key.len);
    if (is_listed && !add_change(l, row))
        return false;
    l->cursor = row->change;
    l->passed += row->bytes.len + GN_REPLICA_ROW_COST;
    l->more = l->passed >= GN_REPLICA_STEP_BYTES;
    return !l->more;
}

/* Reads the changes in one step, and only from the disk's state, which never has a part of a commit. An overwritten key
 * moves to the end of the log, so a reader that reaches that end has seen the last change of every key. */
static enum gn_err read_changes(struct listing *l, uint64_t after)
{
    struct gn_spaces_store *store = gn_replica_store(l->replica);
    if (gn_spaces_store_settle(store) && !gn_lmdb_space_can_read_events(gn_spaces_store_db(store)))
        (void)gn_spaces_store_commit(store); /* After a failure, the earlier state is readable again. */
    l->wall = gn_os_clock_wall();
    l->cursor = after;
    const enum gn_err err = gn_purged_keys_events(l->replica, after, visit_change, l);
    if (!l->more)
        l->cursor = gn_spaces_store_cursor(store);
    return err ? err : l->err;
}

static void list_changes(struct gn_pages *p, struct listing *l, uint64_t after)
{
    const enum gn_err err = read_changes(l, after);
    const char *why = gn_spaces_store_error(gn_replica_store(l->replica));
    if (err == GN_E_STALE)
        why = "the cursor is unknown to this node, which may have been restored from a backup. List the keys again";
    else if (err == GN_E_EXPIRED)
        why = "the cursor is too old: keys were deleted since then, and this node no longer knows which. List the keys "
              "again";
    finish_listing(p, l, err, why);
}

/* ---- Starting and cancelling ---- */

void gn_page_list(struct gn_pages *p, struct gn_api_call *call, struct gn_replica *replica,
                  const struct gn_api_kv_list_request *req, bool has_values)
{
    uint64_t mark = 0;
    GN_CHECK(!req->lists_changes || req->after.len == 0);
    /* A program that uses the library can pass any limit. */
    const size_t limit = req->limit <= GN_API_KV_BATCH_MAX
                             ? req->limit
                             : (size_t)gn_min(req->limit, gn_replica_count(replica, &mark) + 1U);
    const size_t items = limit * (has_values ? sizeof(struct gn_api_kv_pair) : sizeof(struct gn_api_kv_entry));
    const size_t bytes = limit * GN_KV_ENTRY_KEY_MAX + (has_values ? VALUES_MAX : 0);
    const size_t origins = limit * (sizeof(uint64_t) + sizeof(struct gn_id));
    const size_t flags = req->lists_changes ? limit * sizeof(bool) : 0;
    struct listing *l = gn_alloc_resize(p->alloc, NULL, sizeof *l + items + origins + flags + bytes);
    if (!l) {
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return;
    }
    *l = (struct listing){.call = call,
                          .replica = replica,
                          .pages = p,
                          .cursor = UINT64_MAX,
                          .limit = limit,
                          .has_values = has_values,
                          .items = l + 1};
    l->authors = (void *)((uint8_t *)l->items + items);
    l->writers = (void *)(l->authors + limit);
    l->deleted = req->lists_changes ? (void *)(l->writers + limit) : NULL;
    gn_writer_init(&l->copies, (uint8_t *)(l->writers + limit) + flags, bytes);
    copy_name(&l->prefix, req->prefix);
    copy_name(&l->after, req->after);
    l->start = l->after;
    gn_purged_keys_note_reader(replica);
    if (req->lists_changes)
        list_changes(p, l, req->changed_after);
    else
        continue_listing(p, l);
}

static void cancel_listings(struct gn_pages *p, struct gn_list *list, const struct gn_replica *replica)
{
    GN_LIST_FOR_SAFE (n, after, list) {
        struct listing *l = GN_CONTAINER_OF(n, struct listing, node);
        if (replica && l->replica != replica)
            continue;
        gn_list_remove(n);
        finish_listing(p, l, GN_E_CLOSED, "the node is stopping, or is leaving the space");
    }
}

void gn_page_cancel(struct gn_pages *p, const struct gn_replica *replica)
{
    cancel_listings(p, &p->waiting, replica);
    cancel_listings(p, &p->held, replica);
}

void gn_page_init(struct gn_pages *p, const struct gn_spaces_env *env)
{
    *p = (struct gn_pages){.alloc = env->alloc, .cursor = UINT64_MAX};
    gn_list_init(&p->waiting);
    gn_list_init(&p->held);
    gn_alarm_init(&p->turn, env->group, on_listing_turn, p);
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
    for (size_t examined = 0; (err = gn_replica_skim_next_row(replica, &row, from)) == GN_OK; examined++) {
        const uint64_t previous = cursor;
        cursor = gn_load_u64(row.place) >> CURSOR_SHIFT;
        if (examined >= req->limit && cursor != previous)
            break;
        err = gn_replica_skim(replica, &e, &row);
        if (err == GN_E_CORRUPT)
            return err;
        if (!err && gn_kv_entry_is_live(&e, wall) && gn_utf8_is_text(row.key.data, row.key.len))
            gn_api_part(
                call, &(struct gn_api_kv_entry){row.key, e.version, e.value.len, e.expires, gn_kv_entry_expiry_ms(&e)});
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
