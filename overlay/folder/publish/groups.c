/* overlay/folder/publish/groups.c - keeps the batches of a folder, merges complete groups, and sends own records. */
#include "overlay/folder/publish/groups.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/hash.h"
#include "overlay/folder/companion.h"
#include "overlay/folder/index/history.h"
#include "overlay/folder/index/plan.h"
#include "overlay/folder/index/problems.h"
#include "overlay/folder/index/removals.h"
#include "overlay/folder/mode.h"
#include "overlay/folder/path.h"

#define INCOMPLETE_MAX 1024U
#define STEP_RECORDS 20000U /* A step starts no further group after this many records. */
/* Unsent records are sealed at this size. Two consecutive batches always hold more than one batch could, so the group
 * stays below GN_FOLDER_PARTS_MAX. */
#define UNSENT_BYTES_MAX (UINT64_C(12) << 20)

struct group {
    uint64_t id;
    uint16_t total;
    uint16_t present; /* Number of parts that are in the space or the outbox. */
    bool merged;
    bool own;               /* True if this database created the group, and the group holds records. */
    gn_wall_s published_at; /* 0 if the time is unknown. */
    uint64_t counter;       /* The value of meta.last_counter when this database sealed the group, or 0. */
    uint64_t writer;        /* The writer of a received group, or 0. */
};

/* The value of GN_FOLDER_T_KEYS. */
struct location {
    uint64_t group;
    uint64_t part;
    uint64_t serial; /* The batch's key in the outbox, or 0 if the space has it. */
};

/* Iterates over the records of all stored batches of a group. */
struct records {
    struct gn_folder_cursor cursor;
    struct gn_folder_batch batch;
    size_t mark;
    bool open;
};

void gn_folder_groups_init(struct gn_folder_groups *g, struct gn_folder_index *index, struct gn_rng *rng)
{
    *g = (struct gn_folder_groups){.index = index, .rng = rng};
    gn_map_init(&g->incomplete, index->store->alloc, sizeof(uint64_t), 0, INCOMPLETE_MAX);
}

void gn_folder_groups_reset(struct gn_folder_groups *g)
{
    gn_map_fini(&g->incomplete);
    g->output_serial = 0;
    g->unacked = 0;
}

/* ---- Tables ---- */

static bool is_in(struct gn_folder_store *s, enum gn_folder_table table, uint64_t id)
{
    const struct gn_folder_key key = gn_folder_key_number(table, id);
    return gn_folder_store_get(s, &key, NULL);
}

static void set_in(struct gn_folder_store *s, enum gn_folder_table table, uint64_t id, bool member)
{
    const struct gn_folder_key key = gn_folder_key_number(table, id);
    if (member)
        gn_folder_store_put(s, &key, gn_slice_str(""));
    else
        (void)gn_folder_store_del(s, &key);
}

/* Returns the number with which the cursor's key ends. */
static uint64_t last_number(const struct gn_folder_cursor *c)
{
    return c->key.len > 8U ? gn_load_u64(c->key.b + c->key.len - 8U) : 0;
}

/* An unknown group has a total of 0. */
static struct group load_group(struct gn_folder_store *s, uint64_t id)
{
    const struct gn_folder_key key = gn_folder_key_number(GN_FOLDER_T_GROUPS, id);
    struct group group = {.id = id};
    struct gn_slice value;
    if (gn_folder_store_get(s, &key, &value)) {
        struct gn_reader r;
        gn_reader_init(&r, value);
        group.total = gn_reader_u16(&r);
        group.present = gn_reader_u16(&r);
        group.merged = gn_reader_u8(&r) != 0;
        group.own = gn_reader_u8(&r) != 0;
        group.published_at = gn_reader_left(&r) > 0 ? gn_reader_u64(&r) : 0;
        group.counter = gn_reader_left(&r) > 0 ? gn_reader_u64(&r) : 0;
        group.writer = gn_reader_left(&r) > 0 ? gn_reader_u64(&r) : 0;
        (void)gn_folder_store_decoded(s, &r);
    }
    return group;
}

static void save_group(struct gn_folder_store *s, const struct group *group)
{
    const struct gn_folder_key key = gn_folder_key_number(GN_FOLDER_T_GROUPS, group->id);
    uint8_t value[30] = {[4] = group->merged, [5] = group->own};
    gn_store_u16(value, group->total);
    gn_store_u16(value + 2, group->present);
    gn_store_u64(value + 6, group->published_at);
    gn_store_u64(value + 14, group->counter);
    gn_store_u64(value + 22, group->writer);
    gn_folder_store_put(s, &key, gn_slice_of(value, sizeof value));
}

static struct gn_folder_key batch_key(struct location at)
{
    struct gn_folder_key key = gn_folder_key_number(GN_FOLDER_T_BATCHES, at.group);
    gn_folder_key_add_number(&key, at.part);
    return key;
}

static struct gn_folder_key location_key(const struct gn_id *hash)
{
    struct gn_folder_key key = gn_folder_key_table(GN_FOLDER_T_KEYS);
    gn_folder_key_add(&key, hash, sizeof *hash);
    return key;
}

static bool load_location(struct gn_folder_store *s, struct location *out, const struct gn_id *hash)
{
    const struct gn_folder_key key = location_key(hash);
    struct gn_slice value;
    struct gn_reader r;
    if (!gn_folder_store_get(s, &key, &value))
        return false;
    gn_reader_init(&r, value);
    out->group = gn_reader_u64(&r);
    out->part = gn_reader_u64(&r);
    out->serial = gn_reader_u64(&r);
    return gn_folder_store_decoded(s, &r);
}

static void save_location(struct gn_folder_store *s, const struct gn_id *hash, struct location at)
{
    const struct gn_folder_key key = location_key(hash);
    uint8_t value[24];
    gn_store_u64(value, at.group);
    gn_store_u64(value + 8, at.part);
    gn_store_u64(value + 16, at.serial);
    gn_folder_store_put(s, &key, gn_slice_of(value, sizeof value));
}

static struct gn_folder_cursor batches_of(const struct gn_folder_store *s, uint64_t group)
{
    return gn_folder_store_cursor(s, gn_folder_key_number(GN_FOLDER_T_BATCHES, group));
}

static void start_records(const struct gn_folder_store *s, struct records *it, uint64_t group)
{
    it->cursor = batches_of(s, group);
    it->open = false;
}

/* Advances to the next record, or to a batch with an actor. Releases the scratch memory of the previous round. */
static bool next_record(struct gn_folder_store *s, struct records *it)
{
    if (it->open)
        gn_folder_store_release(s, it->mark);
    while (!it->open || !gn_folder_batch_next(&it->batch)) {
        if ((it->open && !gn_folder_store_decoded(s, &it->batch.reader)) || !gn_folder_store_next(s, &it->cursor))
            return false;
        it->open = true;
        it->mark = s->scratch_used;
        if (gn_folder_batch_open(&it->batch, it->cursor.value) == GN_OK && it->batch.has_actor)
            break;
    }
    return s->error == GN_OK;
}

/* ---- Batches in the space ---- */

static bool has_batch(struct gn_folder_groups *g, const struct gn_id *key)
{
    struct location at;
    return load_location(g->index->store, &at, key);
}

void gn_folder_groups_add(struct gn_folder_groups *g, const struct gn_id *key, struct gn_slice bytes,
                          struct gn_folder_origin origin)
{
    struct gn_folder_store *s = g->index->store;
    struct gn_folder_batch batch;
    struct gn_slice stored;
    if (has_batch(g, key) || gn_folder_batch_open(&batch, bytes) != GN_OK)
        return;
    struct group group = load_group(s, batch.group);
    const struct location at = {.group = batch.group, .part = batch.part};
    const struct gn_folder_key part = batch_key(at);
    /* Only a faulty writer gives two different batches the same place in a group. The first batch counts. */
    if ((group.total != 0 && group.total != batch.total) ||
        (gn_folder_store_get(s, &part, &stored) && !gn_slice_eq(stored, bytes)))
        return;
    if (batch.allows_protected)
        s->meta.format = GN_FOLDER_FORMAT_PROTECTED;
    gn_folder_store_put(s, &part, bytes);
    save_location(s, key, at);
    group.total = batch.total;
    group.published_at = origin.published_at;
    group.writer = origin.writer;
    group.present++;
    save_group(s, &group);
    if (group.present == group.total)
        set_in(s, group.merged ? GN_FOLDER_T_BROKEN : GN_FOLDER_T_READY, group.id, !group.merged);
    void *unused;
    if (!group.merged && gn_map_add(&g->incomplete, &unused, &group.id) == GN_E_NO_MEMORY)
        gn_folder_store_fail(s, GN_E_NO_MEMORY);
}

void gn_folder_groups_remove(struct gn_folder_groups *g, const struct gn_id *key, bool is_revoked)
{
    struct gn_folder_store *s = g->index->store;
    struct location at;
    if (!load_location(s, &at, key) || at.serial != 0)
        return;
    const struct gn_folder_key location = location_key(key), part = batch_key(at);
    struct group group = load_group(s, at.group);
    (void)gn_folder_store_del(s, &location);
    group.present--;
    save_group(s, &group);
    if (group.merged) {
        const struct gn_folder_key broken = gn_folder_key_number(GN_FOLDER_T_BROKEN, group.id);
        if (is_revoked && !group.own)
            gn_folder_store_put(s, &broken, gn_slice_str("\1"));
        else if (!is_in(s, GN_FOLDER_T_BROKEN, group.id))
            set_in(s, GN_FOLDER_T_BROKEN, group.id, true);
        return;
    }
    (void)gn_folder_store_del(s, &part);
    if (group.present == 0) {
        set_in(s, GN_FOLDER_T_GROUPS, group.id, false);
        (void)gn_map_remove(&g->incomplete, &group.id);
    }
}

static int compare_keys(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct gn_id));
}

void gn_folder_groups_retain(struct gn_folder_groups *g, struct gn_slice sorted_keys)
{
    struct gn_folder_store *s = g->index->store;
    struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_key_table(GN_FOLDER_T_KEYS));
    while (gn_folder_store_next(s, &c)) {
        struct gn_id key;
        memcpy(&key, c.key.b + 1, sizeof key);
        if (!bsearch(&key, sorted_keys.data, sorted_keys.len / sizeof key, sizeof key, compare_keys))
            gn_folder_groups_remove(g, &key, false);
    }
}

/* Returns an unknown actor that the current record or introduction mentions, or 0. */
static uint64_t unknown_actor(const struct gn_folder_actors *actors, const struct gn_folder_batch *b)
{
    const uint64_t first = b->has_actor ? b->actor.previous.actor : b->record.stamp.actor;
    if (first != 0 && !gn_folder_actors_find(actors, first))
        return first;
    for (size_t i = 0; !b->has_actor && i < b->record.replaces.len; i++) {
        const uint64_t actor = gn_folder_vector_at(b->record.replaces, i).actor;
        if (!gn_folder_actors_find(actors, actor))
            return actor;
    }
    return 0;
}

static void merge_actor(struct gn_folder_groups *g, const struct gn_folder_actor *actor)
{
    struct gn_folder_store *s = g->index->store;
    gn_folder_actors_add(&g->index->actors, actor);
    struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_key_number(GN_FOLDER_T_DEFERRED, actor->id));
    while (gn_folder_store_next(s, &c)) {
        set_in(s, GN_FOLDER_T_READY, last_number(&c), true);
        (void)gn_folder_store_del(s, &c.key);
    }
}

/* A read-only member cannot publish its conflict copy of `loser`. Once a writer has replaced that version, an unedited
 * copy is no longer a local change, so the planner removes it unless a writer has published the same copy. */
static void release_copy(struct gn_folder_index *x, const char *original, const struct gn_folder_record *loser)
{
    const struct gn_folder_actor *actor = gn_folder_actors_find(&x->actors, loser->stamp.actor);
    char path[GN_FOLDER_PATH_MAX + 1U];
    struct gn_folder_row copy;
    if (!actor || gn_folder_store_count(x->store, GN_FOLDER_T_LOCAL) == 0)
        return;
    const struct gn_folder_conflict name = {actor->member, loser->content.mtime_ns, actor->id, loser->stamp.counter,
                                            false};
    if (!gn_folder_path_conflict(path, original, &name, 0))
        return;
    gn_folder_index_load(x, &copy, path);
    if (copy.base.unpublished && gn_folder_content_eq(&copy.base.content, &loser->content)) {
        copy.base.unpublished = false;
        gn_folder_index_save(x, &copy);
    }
}

static void merge_record(struct gn_folder_index *x, const struct gn_folder_batch *b, gn_wall_s published_at,
                         uint64_t writer)
{
    struct gn_folder_row row;
    gn_folder_index_load(x, &row, b->path);
    /* A path that format 2 has left out of the tree has no time. */
    const bool has_no_time =
        row.pending_since == 0 && row.base.content.kind == GN_FOLDER_ABSENT && gn_folder_plan_find(&row, NULL);
    const bool is_misdated = gn_folder_history_is_misdated(x->store, published_at);
    gn_folder_history_expect(&row, has_no_time || is_misdated ? GN_FOLDER_LONG_AGO : published_at);
    if (b->record.content.kind == GN_FOLDER_ABSENT && row.base.content.kind == GN_FOLDER_ABSENT &&
        row.base.vector.len == 0 && !gn_folder_index_find(x, &row, &b->record))
        gn_folder_history_miss(&row, is_misdated ? x->store->wall_s : published_at);
    const struct gn_folder_row_record *before = row.records;
    const size_t before_len = row.records_len;
    gn_folder_index_add(x, &row, &b->record);
    gn_folder_index_save(x, &row);
    gn_folder_removals_track(x, &row, &b->record, writer, published_at);
    for (size_t i = 0; i < before_len; i++) {
        if (before[i].live && !gn_folder_plan_find(&row, &before[i].record.content))
            release_copy(x, b->path, &before[i].record);
    }
}

/* Returns the number of records that were read. */
static size_t merge_group(struct gn_folder_groups *g, struct group group)
{
    struct gn_folder_store *s = g->index->store;
    struct records it;
    size_t count = 0;
    GN_CHECK(!group.merged && group.present == group.total);
    for (start_records(s, &it, group.id); next_record(s, &it); count++) {
        const uint64_t actor = unknown_actor(&g->index->actors, &it.batch);
        if (actor != 0) {
            struct gn_folder_key key = gn_folder_key_number(GN_FOLDER_T_DEFERRED, actor);
            gn_folder_key_add_number(&key, group.id);
            gn_folder_store_put(s, &key, gn_slice_str(""));
            return count;
        }
    }
    for (start_records(s, &it, group.id); next_record(s, &it);) {
        if (it.batch.has_actor)
            merge_actor(g, &it.batch.actor);
        else
            merge_record(g->index, &it.batch, group.published_at, group.writer);
    }
    group.merged = true;
    save_group(s, &group);
    (void)gn_map_remove(&g->incomplete, &group.id);
    return count;
}

void gn_folder_groups_merge(struct gn_folder_groups *g)
{
    struct gn_folder_store *s = g->index->store;
    const size_t mark = s->scratch_used;
    for (size_t work = 0; work < STEP_RECORDS; work++) {
        struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_key_table(GN_FOLDER_T_READY));
        if (!gn_folder_store_next(s, &c))
            break;
        (void)gn_folder_store_del(s, &c.key);
        const struct group group = load_group(s, last_number(&c));
        if (!group.merged && group.total > 0 && group.present == group.total)
            work += merge_group(g, group);
        gn_folder_store_release(s, mark);
    }
}

/* ---- Own records ---- */

static void put_in_outbox(struct gn_folder_store *s, uint64_t group, uint16_t part, struct gn_slice bytes)
{
    const struct location at = {.group = group, .part = part, .serial = ++s->meta.serial};
    const struct gn_folder_key key = batch_key(at), outbox = gn_folder_key_number(GN_FOLDER_T_OUTBOX, at.serial);
    struct gn_id hash;
    gn_hash_256(&hash, bytes);
    gn_folder_store_put(s, &key, bytes);
    gn_folder_store_put(s, &outbox, gn_slice_of(&hash, sizeof hash));
    save_location(s, &hash, at);
}

static bool is_in_outbox(struct gn_folder_store *s, struct gn_slice batch)
{
    struct location at;
    struct gn_id hash;
    gn_hash_256(&hash, batch);
    return load_location(s, &at, &hash) && at.serial != 0;
}

/* After a takeover, no member passes on a version that it has failed to download. The version therefore reaches the new
 * folder only if some member has it. */
static bool is_given_up(struct gn_folder_groups *g, const struct gn_folder_batch *b)
{
    struct gn_folder_index *x = g->index;
    struct gn_folder_row row;
    struct gn_folder_relative anchor; /* A log is not pending while it waits for its database. */
    if (!g->follows_takeover || b->has_actor || b->record.content.kind != GN_FOLDER_FILE ||
        !(gn_folder_index_is_pending(x, b->path) ||
          (gn_folder_companion_anchor(&anchor, b->path) && gn_folder_index_is_pending(x, anchor.path))))
        return false;
    gn_folder_index_load(x, &row, b->path);
    const struct gn_folder_plan plan = gn_folder_plan_path(&x->actors, &row);
    return gn_folder_index_lacks_goal(x, &plan) &&
           !gn_folder_vector_covers(&x->actors, row.base.vector, b->record.stamp);
}

void gn_folder_groups_republish(struct gn_folder_groups *g)
{
    struct gn_folder_store *s = g->index->store;
    struct gn_folder_cursor groups = gn_folder_store_cursor(s, gn_folder_key_table(GN_FOLDER_T_GROUPS));
    while (gn_folder_store_next(s, &groups)) {
        const struct group group = load_group(s, last_number(&groups));
        bool is_kept = group.present == group.total;
        struct records it;
        for (start_records(s, &it, group.id); is_kept && group.merged && next_record(s, &it);)
            is_kept = !is_given_up(g, &it.batch);
        for (struct gn_folder_cursor c = batches_of(s, group.id); is_kept && gn_folder_store_next(s, &c);)
            if (!is_in_outbox(s, c.value))
                put_in_outbox(s, group.id, (uint16_t)last_number(&c), c.value);
    }
    if (g->follows_takeover) { /* The replacements of the waiting files may be lost. */
        g->cancelled_removals = gn_folder_removals_cancel(g->index);
        g->needs_scan = true;
    }
}

void gn_folder_groups_introduce(struct gn_folder_groups *g, const struct gn_folder_actor *actor)
{
    GN_CHECK(actor->id != 0);
    const struct group group = {.id = gn_rng_u64(g->rng), .total = 1, .present = 1, .merged = true};
    uint8_t bytes[128];
    struct gn_writer w;
    gn_writer_init(&w, bytes, sizeof bytes);
    gn_folder_batch_write_header(&w, group.id, 0, 1, GN_FOLDER_BATCH_ACTOR);
    gn_folder_actor_write(&w, actor);
    put_in_outbox(g->index->store, group.id, 0, gn_slice_of(bytes, w.len));
    save_group(g->index->store, &group);
    gn_folder_actors_add(&g->index->actors, actor);
}

void gn_folder_groups_introduce_orphans(struct gn_folder_groups *g)
{
    struct gn_folder_store *s = g->index->store;
    struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_key_table(GN_FOLDER_T_ACTORS));
    while (gn_folder_store_next(s, &c)) {
        const struct gn_folder_actor *actor = gn_folder_actors_find_orphan(&g->index->actors, last_number(&c));
        if (actor)
            gn_folder_groups_introduce(g, actor);
    }
}

void gn_folder_groups_send(struct gn_folder_groups *g, struct gn_folder_row *row, const struct gn_folder_record *record)
{
    struct gn_folder_store *s = g->index->store;
    if (s->meta.unsent_bytes >= UNSENT_BYTES_MAX)
        gn_folder_groups_seal(g);
    gn_folder_index_add(g->index, row, record);
    const struct gn_folder_key key = gn_folder_key_number(GN_FOLDER_T_UNSENT, ++s->meta.serial);
    const size_t mark = s->scratch_used;
    struct gn_writer w = gn_folder_store_writer(s, GN_FOLDER_PATH_MAX + 1U + GN_FOLDER_BODY_MAX);
    gn_folder_string_write(&w, row->path);
    gn_folder_record_write(&w, record);
    gn_folder_store_put(s, &key, gn_slice_of(w.data, w.len));
    s->meta.unsent_bytes += w.len + 4U;
    gn_folder_store_release(s, mark);
}

/* Orders unsent records by path. The rest of the value breaks ties, so that the order is reproducible. */
static int compare_unsent(const void *left, const void *right)
{
    const struct gn_slice *a = left, *b = right;
    return memcmp(a->data, b->data, a->len < b->len ? a->len : b->len);
}

static enum gn_folder_batch_kind choose_batch_kind(const struct gn_slice *records, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        struct gn_folder_record record;
        struct gn_reader r;
        gn_reader_init(&r, records[i]);
        (void)gn_folder_string_read(&r);
        gn_folder_record_read(&r, &record);
        if (gn_folder_mode_is_protected(record.content.mode))
            return GN_FOLDER_BATCH_PROTECTED_RECORDS;
    }
    return GN_FOLDER_BATCH_RECORDS;
}

/* Splits the sorted records into batches, and returns their number. If `group->total` is set, also puts the batches
 * into the outbox. */
static uint16_t pack(struct gn_folder_store *s, const struct group *group, enum gn_folder_batch_kind kind,
                     const struct gn_slice *records, size_t len)
{
    uint8_t bytes[GN_FOLDER_BATCH_MAX];
    uint16_t part = 0;
    for (size_t i = 0; i < len; part++) {
        struct gn_writer w;
        size_t used = 0;
        gn_writer_init(&w, bytes, sizeof bytes);
        gn_folder_batch_write_header(&w, group->id, part, group->total, kind);
        for (const char *previous = ""; i < len; previous = (const char *)records[i++].data) {
            const size_t skip = strlen((const char *)records[i].data) + 1U;
            gn_folder_batch_write_path(&w, (const char *)records[i].data, previous);
            gn_writer_bytes(&w, records[i].data + skip, records[i].len - skip);
            if (w.overflow)
                break;
            used = w.len;
        }
        if (used == 0 || part >= GN_FOLDER_PARTS_MAX) {
            gn_folder_store_fail(s, GN_E_CORRUPT);
            break;
        }
        if (group->total > 0)
            put_in_outbox(s, group->id, part, gn_slice_of(bytes, used));
    }
    return part;
}

void gn_folder_groups_seal(struct gn_folder_groups *g)
{
    struct gn_folder_store *s = g->index->store;
    const size_t mark = s->scratch_used, count = (size_t)gn_folder_store_count(s, GN_FOLDER_T_UNSENT);
    struct gn_slice *records = count > 0 ? gn_folder_store_scratch(s, count * sizeof *records) : NULL;
    if (!records)
        return;
    size_t len = 0;
    struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_key_table(GN_FOLDER_T_UNSENT));
    while (len < count && gn_folder_store_next(s, &c)) {
        records[len++] = c.value;
        c.mark = s->scratch_used; /* This keeps the value in scratch memory. */
        (void)gn_folder_store_del(s, &c.key);
    }
    qsort(records, len, sizeof *records, compare_unsent);
    struct group group = {.id = gn_rng_u64(g->rng), .merged = true, .own = true, .counter = s->meta.last_counter};
    const enum gn_folder_batch_kind kind = choose_batch_kind(records, len);
    group.total = group.present = pack(s, &group, kind, records, len);
    (void)pack(s, &group, kind, records, len);
    save_group(s, &group);
    s->meta.unsent_bytes = 0;
    gn_folder_store_release(s, mark);
}

bool gn_folder_groups_has_output(const struct gn_folder_groups *g)
{
    GN_CHECK(g->unacked <= GN_FOLDER_UNACKED_MAX);
    return g->unacked < GN_FOLDER_UNACKED_MAX &&
           g->unacked < gn_folder_store_count(g->index->store, GN_FOLDER_T_OUTBOX);
}

void gn_folder_groups_output(struct gn_folder_groups *g, const struct gn_folder_output *output)
{
    struct gn_folder_store *s = g->index->store;
    struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_key_table(GN_FOLDER_T_OUTBOX));
    gn_folder_key_add_number(&c.key, g->output_serial + 1U);
    while (gn_folder_groups_has_output(g)) {
        struct location at = {0};
        struct gn_slice bytes;
        struct gn_id hash = {0};
        if (gn_folder_store_next(s, &c) && c.value.len == sizeof hash)
            memcpy(&hash, c.value.data, sizeof hash);
        const bool known = load_location(s, &at, &hash);
        const struct gn_folder_key key = batch_key(at);
        if (!known || !gn_folder_store_get(s, &key, &bytes)) {
            gn_folder_store_fail(s, GN_E_CORRUPT);
            return;
        }
        g->output_serial = at.serial;
        g->unacked++;
        output->publish(output->ctx, &hash, bytes);
    }
}

void gn_folder_groups_acknowledge(struct gn_folder_groups *g, const struct gn_id *key)
{
    struct gn_folder_store *s = g->index->store;
    struct location at;
    if (!load_location(s, &at, key) || at.serial == 0)
        return;
    set_in(s, GN_FOLDER_T_OUTBOX, at.serial, false);
    if (at.serial <= g->output_serial)
        g->unacked--;
    at.serial = 0;
    save_location(s, key, at);
}

void gn_folder_groups_list_removals(struct gn_folder_groups *g, gn_folder_deletion_fn fn, void *data)
{
    struct gn_folder_store *s = g->index->store;
    struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_key_table(GN_FOLDER_T_GROUPS));
    while (s->meta.last_counter > s->meta.delivered && gn_folder_store_next(s, &c)) {
        const struct group group = load_group(s, last_number(&c));
        struct records it;
        struct gn_folder_row row;
        if (group.counter <= s->meta.delivered || is_in(s, GN_FOLDER_T_RETIRED, group.id))
            continue;
        for (start_records(s, &it, group.id); next_record(s, &it);) {
            if (it.batch.record.content.kind != GN_FOLDER_ABSENT)
                continue;
            gn_folder_index_load(g->index, &row, it.batch.path);
            if (!row.stored_live && gn_folder_index_find(g->index, &row, &it.batch.record))
                fn(data, row.path, true);
        }
    }
}

/* ---- Maintenance ---- */

/* The treatment of a record that loses its last batch. */
enum release {
    DROP,
    MOVE,   /* A compaction sends the record again. */
    RESCUE, /* The record is sent again, and gets rank 0 if must_demote returns true. */
    UNDO,   /* The record of a revoked writer is dropped, and its file becomes a conflict copy. */
};

static bool can_lose_conflict(const struct gn_folder_record *r)
{
    return r->content.kind != GN_FOLDER_ABSENT && r->content.kind != GN_FOLDER_DIR;
}

/* A compaction keeps a copy with rank 0, because the other copies of the record may have a higher rank. */
static bool is_demoted(const struct gn_folder_record *r)
{
    return can_lose_conflict(r) && r->rank == 0;
}

/* Sends a version under its conflict name, which is the same on all members. Returns false if the name is too long. */
static bool send_as_conflict(struct gn_folder_groups *g, const char *path, struct gn_folder_record version)
{
    const struct gn_folder_actor *actor = gn_folder_actors_find(&g->index->actors, version.stamp.actor);
    char name[GN_FOLDER_PATH_MAX + 1U];
    struct gn_folder_row copy;
    if (!actor)
        return false;
    const struct gn_folder_conflict conflict = {actor->member, version.content.mtime_ns, actor->id,
                                                version.stamp.counter, false};
    if (!gn_folder_path_conflict(name, path, &conflict, 0) || !gn_folder_path_ok(gn_slice_str(name)))
        return false;
    version.replaces.len = 0;
    if (gn_folder_companion_is_bound(version.rank)) /* A log would wait forever for a database with the new name. */
        version.rank = 0;
    gn_folder_index_load(g->index, &copy, name);
    gn_folder_groups_send(g, &copy, &version);
    gn_folder_index_save(g->index, &copy);
    return true;
}

/* Saves this disk's content of a revoked writer's record. Returns false if the record cannot be dropped. */
static bool prepare_undo(struct gn_folder_groups *g, const struct gn_folder_row *row, const struct gn_folder_record *r)
{
    if (!can_lose_conflict(r)) /* A new directory stays, because its mode protects the conflict copies in it. */
        return r->replaces.len > 0;
    uint32_t copies = 0; /* Another member may have made the same edit. */
    for (const struct gn_folder_row_record *k = row->records; k < row->records + row->records_len; k++)
        copies += k->live && gn_folder_content_eq(&k->record.content, &r->content) ? k->copies : 0;
    /* A copy of the ignore rules loses its leading dot, because the rules of a conflict copy would stay in force. */
    return copies > 1U || row->base.missing || !gn_folder_content_eq(&row->base.content, &r->content) ||
           send_as_conflict(g, row->path + gn_folder_path_is_rules(row->path), *r);
}

/* A rescued version loses conflicts, because its author may have been revoked or removed. A takeover keeps the ranks of
 * the files on this disk, and a log always keeps the rank that identifies its database. */
static bool must_demote(const struct gn_folder_groups *g, const struct gn_folder_row *row,
                        const struct gn_folder_record *r)
{
    struct gn_folder_relative anchor;
    const bool is_bound_log = gn_folder_companion_is_bound(r->rank) && gn_folder_companion_anchor(&anchor, row->path) &&
                              anchor.kind == GN_FOLDER_COMPANION_LOG;
    return can_lose_conflict(r) && !is_bound_log &&
           !(g->follows_takeover && gn_folder_content_eq(&row->base.content, &r->content));
}

/* Takes one copy of the current record out of the index. */
static void release_record(struct gn_folder_groups *g, const struct gn_folder_batch *b, enum release how)
{
    struct gn_folder_record record = b->record;
    struct gn_folder_row row;
    if (b->has_actor) {
        if (gn_folder_actors_release(&g->index->actors, b->actor.id) && how != DROP)
            gn_folder_groups_introduce(g, &b->actor);
        return;
    }
    gn_folder_index_load(g->index, &row, b->path);
    struct gn_folder_row_record *r = gn_folder_index_find(g->index, &row, &b->record);
    if (!r || r->copies == 0)
        return;
    const bool gives_up = how == RESCUE && is_given_up(g, b);
    if (gives_up)
        how = DROP;
    if (how == UNDO)
        how = r->copies > 1U || prepare_undo(g, &row, &record) ? DROP : RESCUE;
    if (how == RESCUE && must_demote(g, &row, &record))
        record.rank = 0;
    r->copies--;
    if (r->copies == 0 ? how != DROP : how == MOVE && is_demoted(&record)) {
        gn_folder_groups_send(g, &row, &record);
    } else if (r->copies == 0) {
        const struct gn_folder_key key = gn_folder_key_entry(GN_FOLDER_T_ORPHANED, row.path);
        gn_folder_store_put(g->index->store, &key, gn_slice_of(row.path, strlen(row.path) + gives_up));
    }
    gn_folder_index_save(g->index, &row);
}

/* Returns the number of records in the group. */
static size_t release_group(struct gn_folder_groups *g, uint64_t id, enum release how)
{
    struct records it;
    size_t count = 0;
    for (start_records(g->index->store, &it, id); next_record(g->index->store, &it); count++)
        release_record(g, &it.batch, how);
    return count;
}

static void drop_group(struct gn_folder_store *s, uint64_t id)
{
    for (struct gn_folder_cursor c = batches_of(s, id); gn_folder_store_next(s, &c);) {
        struct gn_id hash;
        gn_hash_256(&hash, c.value);
        const struct gn_folder_key key = location_key(&hash);
        (void)gn_folder_store_del(s, &key);
        (void)gn_folder_store_del(s, &c.key);
    }
    set_in(s, GN_FOLDER_T_GROUPS, id, false);
    set_in(s, GN_FOLDER_T_BROKEN, id, false);
    set_in(s, GN_FOLDER_T_RETIRED, id, false);
}

/* Removes all records of a path. If a reader holds a version that no batch contains, that becomes a local change. */
static void clear_records(struct gn_folder_index *x, const char *path, bool writable)
{
    struct gn_folder_row row;
    gn_folder_index_load(x, &row, path);
    const struct gn_folder_record *held = row.base.missing ? NULL : gn_folder_plan_find(&row, &row.base.content);
    if (!writable && held && gn_folder_index_find(x, &row, held)->copies == 0) {
        row.base.unpublished = true;
        gn_folder_problems_set(x->store, GN_FOLDER_T_LOCAL,
                               (struct gn_folder_problem){.path = path, .reason = GN_FOLDER_LOCAL_CHANGE});
    }
    gn_folder_problems_clear(x->store, GN_FOLDER_T_SHELVED, path); /* An ignored file may be such a version, too. */
    row.records_len = 0;
    gn_folder_index_save(x, &row);
}

/* A file whose successor was given up must stay, even if no batch has its own version any longer. */
static void keep_predecessor(struct gn_folder_groups *g, const char *path)
{
    struct gn_folder_row row;
    gn_folder_index_load(g->index, &row, path);
    if (row.base.content.kind == GN_FOLDER_ABSENT || gn_folder_plan_knows(&g->index->actors, &row, row.base.vector))
        return;
    row.base.unpublished = g->needs_scan = true;
    gn_folder_index_save(g->index, &row);
}

/* Merges the orphaned paths again from the remaining batches, which revives the records that an orphan had replaced. */
static void merge_orphaned_paths(struct gn_folder_groups *g, bool writable)
{
    struct gn_folder_store *s = g->index->store;
    struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_key_table(GN_FOLDER_T_ORPHANED));
    while (gn_folder_store_next(s, &c))
        clear_records(g->index, (const char *)c.value.data, writable);
    c = gn_folder_store_cursor(s, gn_folder_key_table(GN_FOLDER_T_GROUPS));
    while (gn_folder_store_next(s, &c)) {
        const struct group group = load_group(s, last_number(&c));
        struct records it;
        if (!group.merged || is_in(s, GN_FOLDER_T_RETIRED, group.id))
            continue;
        for (start_records(s, &it, group.id); next_record(s, &it);)
            if (!it.batch.has_actor && gn_folder_problems_has(s, GN_FOLDER_T_ORPHANED, it.batch.path))
                merge_record(g->index, &it.batch, s->wall_s, group.writer);
    }
    for (c = gn_folder_store_cursor(s, gn_folder_key_table(GN_FOLDER_T_ORPHANED)); gn_folder_store_next(s, &c);) {
        if (c.value.len > strlen((const char *)c.value.data))
            keep_predecessor(g, (const char *)c.value.data);
        (void)gn_folder_store_del(s, &c.key);
    }
}

/* Returns true while some batches of a broken group may still have to be output or retracted. */
static bool must_stay(struct gn_folder_store *s, const struct group *group, bool writable)
{
    if (group->own)
        return group->present > 0 && (gn_folder_store_count(s, GN_FOLDER_T_OUTBOX) > 0 ||
                                      (writable && is_in(s, GN_FOLDER_T_RETIRED, group->id)));
    for (struct gn_folder_cursor c = batches_of(s, group->id); group->present > 0 && gn_folder_store_next(s, &c);)
        if (is_in_outbox(s, c.value))
            return true;
    return false;
}

bool gn_folder_groups_repair(struct gn_folder_groups *g, bool writable)
{
    struct gn_folder_store *s = g->index->store;
    size_t work = 0;
    struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_key_table(GN_FOLDER_T_BROKEN));
    while (work < STEP_RECORDS && gn_folder_store_next(s, &c)) {
        const struct group group = load_group(s, last_number(&c));
        const enum release how = !writable ? DROP : c.value.len > 0 ? UNDO : RESCUE;
        if (must_stay(s, &group, writable))
            continue;
        /* The compaction has already released the records of a retired group. */
        work += is_in(s, GN_FOLDER_T_RETIRED, group.id) ? 1U : release_group(g, group.id, how);
        drop_group(s, group.id);
    }
    if (gn_folder_store_count(s, GN_FOLDER_T_BROKEN) == 0)
        g->follows_takeover = false;
    if (work >= STEP_RECORDS || gn_folder_store_count(s, GN_FOLDER_T_ORPHANED) == 0)
        return work < STEP_RECORDS;
    if (gn_folder_store_count(s, GN_FOLDER_T_READY) > 0) /* Those groups may contain the orphaned records. */
        return false;
    gn_folder_groups_seal(g);
    merge_orphaned_paths(g, writable);
    return true;
}

/* Turns the groups of records in the outbox into broken groups. */
static void withdraw_outbox(struct gn_folder_store *s)
{
    struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_key_table(GN_FOLDER_T_KEYS));
    while (gn_folder_store_next(s, &c)) {
        struct location at;
        struct gn_id key;
        memcpy(&key, c.key.b + 1, sizeof key);
        if (load_location(s, &at, &key) && at.serial != 0 && load_group(s, at.group).own) {
            set_in(s, GN_FOLDER_T_OUTBOX, at.serial, false);
            set_in(s, GN_FOLDER_T_BROKEN, at.group, true);
        }
    }
}

/* Collects the ids of the paths for which other members have published a record at or after `since`. */
static void find_changed_paths(struct gn_folder_store *s, struct gn_map *paths, gn_wall_s since)
{
    struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_key_table(GN_FOLDER_T_GROUPS));
    while (gn_folder_store_next(s, &c)) {
        const struct group group = load_group(s, last_number(&c));
        struct records it;
        void *unused;
        if (group.own || group.published_at < since)
            continue;
        for (start_records(s, &it, group.id); next_record(s, &it) && !it.batch.has_actor;) {
            const struct gn_folder_path_id id = gn_folder_path_id(gn_slice_str(it.batch.path));
            const enum gn_err err = gn_map_add(paths, &unused, &id);
            gn_folder_store_fail(s, err == GN_E_EXISTS ? GN_OK : err);
        }
    }
}

void gn_folder_groups_readmit(struct gn_folder_groups *g, gn_wall_s removed_at)
{
    struct gn_folder_store *s = g->index->store;
    struct gn_map changed;
    GN_CHECK(g->unacked == 0);
    gn_folder_groups_seal(g);
    withdraw_outbox(s);
    gn_map_init(&changed, s->alloc, sizeof(struct gn_folder_path_id), 0, 0);
    find_changed_paths(s, &changed, removed_at);
    struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_key_table(GN_FOLDER_T_BROKEN));
    while (gn_folder_store_next(s, &c)) {
        const struct group group = load_group(s, last_number(&c));
        const bool is_released = is_in(s, GN_FOLDER_T_RETIRED, group.id);
        struct records it;
        if (!group.own)
            continue;
        for (start_records(s, &it, group.id); !is_released && next_record(s, &it);) {
            const struct gn_folder_path_id id = gn_folder_path_id(gn_slice_str(it.batch.path));
            release_record(g, &it.batch, gn_map_get(&changed, &id) ? UNDO : RESCUE);
        }
        drop_group(s, group.id);
    }
    gn_map_fini(&changed);
}

/* Returns the number of the group's records that are not obsolete and that no other batch contains. Sets `*total` to
 * the number of all records. */
static size_t count_needed(struct gn_folder_groups *g, size_t *total, uint64_t group)
{
    struct gn_folder_store *s = g->index->store;
    struct records it;
    size_t needed = 0;
    for (start_records(s, &it, group); next_record(s, &it); (*total)++) {
        struct gn_folder_row row;
        gn_folder_index_load(g->index, &row, it.batch.path);
        const struct gn_folder_row_record *r = gn_folder_index_find(g->index, &row, &it.batch.record);
        needed += r && (r->copies <= 1U || is_demoted(&it.batch.record)) ? 1U : 0U;
    }
    return needed;
}

bool gn_folder_groups_compact(struct gn_folder_groups *g)
{
    struct gn_folder_store *s = g->index->store;
    struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_key_table(GN_FOLDER_T_GROUPS));
    gn_folder_key_add_number(&c.key, g->compact_next);
    for (size_t work = 0; gn_folder_store_next(s, &c); work++) {
        const struct group group = load_group(s, last_number(&c));
        size_t total = 0;
        if (work >= STEP_RECORDS) {
            g->compact_next = group.id;
            return false;
        }
        if (!group.own || is_in(s, GN_FOLDER_T_RETIRED, group.id) || is_in(s, GN_FOLDER_T_BROKEN, group.id))
            continue;
        const size_t needed = count_needed(g, &total, group.id);
        if (2U * needed <= total) {
            (void)release_group(g, group.id, MOVE);
            set_in(s, GN_FOLDER_T_RETIRED, group.id, true);
        }
        work += total;
    }
    g->compact_next = 0;
    return true;
}

void gn_folder_groups_retract(struct gn_folder_groups *g, const struct gn_folder_output *output)
{
    struct gn_folder_store *s = g->index->store;
    if (gn_folder_store_count(s, GN_FOLDER_T_UNSENT) > 0 || gn_folder_store_count(s, GN_FOLDER_T_OUTBOX) > 0)
        return;
    struct gn_folder_cursor retired = gn_folder_store_cursor(s, gn_folder_key_table(GN_FOLDER_T_RETIRED));
    while (gn_folder_store_next(s, &retired)) {
        for (struct gn_folder_cursor c = batches_of(s, last_number(&retired)); gn_folder_store_next(s, &c);) {
            struct gn_id hash;
            gn_hash_256(&hash, c.value);
            if (has_batch(g, &hash))
                output->retract(output->ctx, &hash);
        }
    }
}
