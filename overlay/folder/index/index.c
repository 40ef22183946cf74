/* overlay/folder/index/index.c - the rows of all paths, the tables that are derived from them, and the planner's queue.
 */
#include "overlay/folder/index/index.h"

#include <string.h>

#include "base/check.h"
#include "overlay/folder/companion.h"
#include "overlay/folder/index/history.h"
#include "overlay/folder/index/plan.h"
#include "overlay/folder/index/problems.h"
#include "overlay/folder/mode.h"
#include "overlay/folder/path.h"

enum {
    HAS_BASE = 1,
    IS_MISSING = 2,
    IS_UNPUBLISHED = 4,
    HAD_PRIVATE_DIR = 8,
    IS_DAMAGED = 16,
    HELD_REMOVED = 32,
    HAS_TIMES = 64,
    IS_DOUBTFUL = 128
};

/* ---- Records ---- */

static bool is_removal(const struct gn_folder_record *r)
{
    return r->content.kind == GN_FOLDER_ABSENT;
}

/* A record is obsolete only if dropping it revives nothing, so `later` must also cover the record's `replaces`. */
static bool obsoletes(const struct gn_folder_index *x, const struct gn_folder_record *later,
                      const struct gn_folder_record *r)
{
    return (is_removal(r) || gn_folder_vector_covers(&x->actors, later->replaces, r->stamp)) &&
           gn_folder_vector_covers_all(&x->actors, later->replaces, r->replaces);
}

static void mark_live(const struct gn_folder_index *x, struct gn_folder_row *row)
{
    for (size_t i = 0; i < row->records_len; i++) {
        struct gn_folder_row_record *r = &row->records[i];
        r->live = !is_removal(&r->record);
        for (size_t k = 0; r->live && k < row->records_len; k++)
            r->live = !gn_folder_vector_covers(&x->actors, row->records[k].record.replaces, r->record.stamp);
    }
}

struct gn_folder_row_record *gn_folder_index_find(const struct gn_folder_index *x, const struct gn_folder_row *row,
                                                  const struct gn_folder_record *record)
{
    for (size_t i = 0; i < row->records_len; i++) {
        const struct gn_folder_record *r = &row->records[i].record;
        if (r->stamp.actor == record->stamp.actor && r->stamp.counter == record->stamp.counter &&
            (!is_removal(r) || (obsoletes(x, r, record) && obsoletes(x, record, r))))
            return &row->records[i];
    }
    return NULL;
}

void gn_folder_index_add(struct gn_folder_index *x, struct gn_folder_row *row, const struct gn_folder_record *record)
{
    GN_CHECK(record->replaces.len <= GN_FOLDER_VECTOR_MAX);
    if (gn_folder_mode_is_protected(record->content.mode))
        x->store->meta.format = GN_FOLDER_FORMAT_PROTECTED;
    struct gn_folder_row_record *same = gn_folder_index_find(x, row, record);
    if (same) {
        same->copies++;
        same->record.rank = record->rank < same->record.rank ? record->rank : same->record.rank;
        return;
    }
    for (size_t i = 0; i < row->records_len; i++) {
        if (obsoletes(x, &row->records[i].record, record))
            return;
    }
    struct gn_folder_row_record *kept = gn_folder_store_scratch(x->store, (row->records_len + 1U) * sizeof *kept);
    size_t len = 0;
    for (size_t i = 0; kept && i < row->records_len; i++) {
        if (!obsoletes(x, record, &row->records[i].record))
            kept[len++] = row->records[i];
    }
    if (len >= GN_FOLDER_ROW_RECORDS_MAX)
        gn_folder_problems_set(x->store, GN_FOLDER_T_OVERFULL,
                               (struct gn_folder_problem){.path = row->path, .reason = GN_FOLDER_OVERFULL});
    if (!kept || len >= GN_FOLDER_ROW_RECORDS_MAX)
        return;
    x->store->meta.obsoleted += row->records_len - len;
    kept[len] = (struct gn_folder_row_record){.record = *record, .copies = 1};
    row->records = kept;
    row->records_len = len + 1U;
    mark_live(x, row);
}

/* ---- Loading and storing ---- */

static bool counts_as_live(const struct gn_folder_row *row)
{
    return row->live_children > 0 || gn_folder_plan_find(row, NULL) != NULL;
}

static void read_times(struct gn_reader *r, struct gn_folder_row *row, uint8_t flags)
{
    row->created_at = flags & HAS_TIMES ? gn_reader_u32(r) : 0;
    row->changed_at = flags & HAS_TIMES ? gn_reader_u32(r) : 0;
}

/* Writes the flags, and the fields that both forms of a row have. */
static void write_head(struct gn_writer *w, const struct gn_folder_row *row, int flags)
{
    const bool has_times = row->created_at != 0 || row->changed_at != 0;
    const bool had_private_dir = row->dir_mode == GN_FOLDER_MODE_PRIVATE;
    gn_writer_u8(w, (uint8_t)(flags | (had_private_dir ? HAD_PRIVATE_DIR : 0) | (has_times ? HAS_TIMES : 0)));
    if (has_times) {
        gn_writer_u32(w, row->created_at);
        gn_writer_u32(w, row->changed_at);
    }
}

/* Both forms of a row end with two times and the mode of a protected directory. Trailing fields with their usual values
 * are omitted, as in format 2. */
static void read_tail(struct gn_reader *r, struct gn_folder_row *row)
{
    row->made_at = gn_reader_left(r) > 0 ? gn_reader_u32(r) : row->changed_at;
    row->pending_since = gn_reader_left(r) > 0 ? gn_reader_u32(r) : 0;
    if (gn_reader_left(r) > 0)
        row->dir_mode = gn_reader_u8(r) & GN_FOLDER_MODE_PROTECTED;
}

static void write_tail(struct gn_writer *w, const struct gn_folder_row *row)
{
    const bool had_protected_dir = gn_folder_mode_is_protected(row->dir_mode);
    if (row->made_at != row->changed_at || row->pending_since != 0 || had_protected_dir)
        gn_writer_u32(w, row->made_at);
    if (row->pending_since != 0 || had_protected_dir)
        gn_writer_u32(w, row->pending_since);
    if (had_protected_dir)
        gn_writer_u8(w, row->dir_mode);
}

static void decode_row(struct gn_folder_index *x, struct gn_folder_row *row, struct gn_slice value)
{
    struct gn_reader r;
    gn_reader_init(&r, value);
    const uint8_t flags = gn_reader_u8(&r);
    read_times(&r, row, flags);
    row->base.missing = (flags & IS_MISSING) != 0;
    row->base.unpublished = (flags & IS_UNPUBLISHED) != 0;
    row->base.damaged = (flags & IS_DAMAGED) != 0;
    row->base.doubtful = (flags & IS_DOUBTFUL) != 0;
    row->dir_mode = flags & HAD_PRIVATE_DIR ? GN_FOLDER_MODE_PRIVATE : 0U;
    if (flags & HAS_BASE) {
        gn_folder_content_read(&r, &row->base.content);
        gn_folder_stat_read(&r, &row->base.stat);
    }
    row->base.vector = gn_folder_vector_read(&r);
    row->live_children = gn_reader_u32(&r);
    const size_t len = gn_reader_u16(&r);
    row->records = gn_folder_store_scratch(x->store, len * sizeof *row->records);
    for (size_t i = 0; row->records && i < len; i++) {
        row->records[i].copies = gn_reader_u32(&r);
        gn_folder_record_read(&r, &row->records[i].record);
    }
    read_tail(&r, row);
    row->records_len = gn_folder_store_decoded(x->store, &r) && row->records ? len : 0;
    mark_live(x, row);
    row->stored_base = row->base;
    row->stored_live = counts_as_live(row);
    row->stored_full = true;
}

/* Removals are permanent, so their rows can outnumber all others. In a table of their own they fill its pages, while a
 * row that shrinks in place leaves its page mostly empty. The base's vector is either empty or that of the removal. */
static bool is_only_removed(const struct gn_folder_row *row)
{
    if (row->base.content.kind != GN_FOLDER_ABSENT || row->live_children > 0 || row->records_len != 1U ||
        !is_removal(&row->records[0].record) || row->records[0].copies > UINT8_MAX)
        return false;
    const struct gn_folder_vector held = row->base.vector, replaces = row->records[0].record.replaces;
    return held.len == 0 ||
           (held.len == replaces.len && memcmp(held.data, replaces.data, held.len * GN_FOLDER_STAMP_LEN) == 0);
}

static void decode_removed(struct gn_folder_index *x, struct gn_folder_row *row, struct gn_slice value)
{
    struct gn_reader r;
    gn_reader_init(&r, value);
    const uint8_t flags = gn_reader_u8(&r);
    read_times(&r, row, flags);
    const uint8_t copies = gn_reader_u8(&r);
    const struct gn_folder_vector replaces = gn_folder_vector_read(&r);
    row->dir_mode = flags & HAD_PRIVATE_DIR ? GN_FOLDER_MODE_PRIVATE : 0U;
    read_tail(&r, row);
    row->records = gn_folder_store_scratch(x->store, sizeof *row->records);
    if (!gn_folder_store_decoded(x->store, &r) || !row->records)
        return;
    row->records[0] = (struct gn_folder_row_record){.record = {.replaces = replaces}, .copies = copies};
    row->records_len = 1;
    row->base.vector = flags & HELD_REMOVED ? replaces : (struct gn_folder_vector){0};
    row->stored_base = row->base;
    row->stored_short = true;
}

static void encode_removed(struct gn_writer *w, const struct gn_folder_row *row)
{
    write_head(w, row, row->base.vector.len > 0 ? HELD_REMOVED : 0);
    gn_writer_u8(w, (uint8_t)row->records[0].copies);
    gn_folder_vector_write(w, row->records[0].record.replaces);
}

static struct gn_folder_path_id parent_id(struct gn_folder_index *x, const char *path)
{
    const struct gn_slice dir = gn_folder_path_parent(path);
    struct gn_folder_cached_dir *cached = &x->dirs[dir.len % GN_ARRAY_LEN(x->dirs)];
    if (dir.len == 0 || dir.len > sizeof cached->path)
        return gn_folder_path_id(dir);
    if (!gn_slice_eq(dir, gn_slice_of(cached->path, cached->len))) {
        cached->id = gn_folder_path_id(dir);
        cached->len = dir.len;
        memcpy(cached->path, dir.data, dir.len);
    }
    return cached->id;
}

static void load_row_from(struct gn_folder_index *x, struct gn_folder_row *row, const char *path,
                          enum gn_folder_table rows, enum gn_folder_table removed)
{
    struct gn_folder_key key = gn_folder_key_table(rows);
    struct gn_slice value;
    gn_folder_key_add_entry(&key, parent_id(x, path), path);
    *row = (struct gn_folder_row){.path = path};
    const bool is_full = gn_folder_store_get(x->store, &key, &value);
    key.b[0] = (uint8_t)removed;
    if (!is_full && !gn_folder_store_get(x->store, &key, &value))
        return;
    (is_full ? decode_row : decode_removed)(x, row, value);
    if (rows == GN_FOLDER_T_OLD_ROWS && x->store->has_bad_value) { /* A rebuild counts a bad row as lost. */
        x->store->error = GN_OK;
        x->store->has_bad_value = false;
        x->store->meta.has_lost_paths = 1;
        *row = (struct gn_folder_row){.path = path};
    }
}

void gn_folder_index_load(struct gn_folder_index *x, struct gn_folder_row *row, const char *path)
{
    load_row_from(x, row, path, GN_FOLDER_T_ROWS, GN_FOLDER_T_REMOVED);
}

bool gn_folder_index_load_old(struct gn_folder_index *x, struct gn_folder_row *row, const char *path)
{
    load_row_from(x, row, path, GN_FOLDER_T_OLD_ROWS, GN_FOLDER_T_OLD_REMOVED);
    return row->stored_full || row->stored_short;
}

static void encode_row(struct gn_writer *w, const struct gn_folder_row *row)
{
    const struct gn_folder_base *base = &row->base;
    const bool has_base = base->content.kind != GN_FOLDER_ABSENT;
    write_head(w, row,
               (has_base ? HAS_BASE : 0) | (base->missing ? IS_MISSING : 0) | (base->unpublished ? IS_UNPUBLISHED : 0) |
                   (base->damaged ? IS_DAMAGED : 0) | (base->damaged && base->doubtful ? IS_DOUBTFUL : 0));
    if (has_base) {
        gn_folder_content_write(w, &base->content);
        gn_folder_stat_write(w, &base->stat);
    }
    gn_folder_vector_write(w, base->vector);
    gn_writer_u32(w, row->live_children);
    gn_writer_u16(w, (uint16_t)row->records_len);
    for (size_t i = 0; i < row->records_len; i++) {
        gn_writer_u32(w, row->records[i].copies);
        gn_folder_record_write(w, &row->records[i].record);
    }
}

static void store_row(struct gn_folder_index *x, struct gn_folder_row *row)
{
    const bool is_empty =
        row->base.content.kind == GN_FOLDER_ABSENT && row->records_len == 0 && row->live_children == 0;
    const bool is_short = is_only_removed(row), is_full = !is_empty && !is_short;
    struct gn_folder_key key = gn_folder_key_table(row->stored_short ? GN_FOLDER_T_REMOVED : GN_FOLDER_T_ROWS);
    gn_folder_key_add_entry(&key, parent_id(x, row->path), row->path);
    if ((row->stored_short && !is_short) || (row->stored_full && !is_full))
        (void)gn_folder_store_del(x->store, &key);
    row->stored_short = is_short;
    row->stored_full = is_full;
    if (is_empty)
        return;
    const size_t mark = x->store->scratch_used;
    struct gn_writer w = gn_folder_store_writer(x->store, (row->records_len + 1U) * GN_FOLDER_BODY_MAX);
    if (is_short)
        encode_removed(&w, row);
    else
        encode_row(&w, row);
    write_tail(&w, row);
    key.b[0] = is_short ? GN_FOLDER_T_REMOVED : GN_FOLDER_T_ROWS;
    gn_folder_store_put(x->store, &key, gn_slice_of(w.data, w.len));
    gn_folder_store_release(x->store, mark);
}

/* ---- The queue ---- */

static struct gn_folder_key queue_key(struct gn_folder_index *x, const char *path, enum gn_folder_priority priority)
{
    GN_CHECK(priority <= GN_FOLDER_PRIORITY_NORMAL);
    struct gn_folder_key key = gn_folder_key_table(GN_FOLDER_T_QUEUE);
    uint16_t depth = 0;
    for (const char *p = path; *p; p++)
        depth = (uint16_t)(depth + (*p == '/'));
    uint8_t order[3] = {(uint8_t)(gn_folder_path_is_rules(path) ? GN_FOLDER_PRIORITY_RULES : priority)};
    gn_store_u16(order + 1,
                 priority == GN_FOLDER_PRIORITY_REMOVAL && order[0] == priority ? UINT16_MAX - depth : depth);
    gn_folder_key_add(&key, order, sizeof order);
    gn_folder_key_add_entry(&key, parent_id(x, path), path);
    return key;
}

void gn_folder_index_enqueue(struct gn_folder_index *x, const char *path, enum gn_folder_priority priority)
{
    const struct gn_folder_key key = queue_key(x, path, priority);
    gn_folder_store_put(x->store, &key, gn_slice_str(path));
}

bool gn_folder_index_is_pending(struct gn_folder_index *x, const char *path)
{
    const struct gn_folder_key key = queue_key(x, path, GN_FOLDER_PRIORITY_NORMAL);
    return gn_folder_store_get(x->store, &key, NULL) || gn_folder_problems_has(x->store, GN_FOLDER_T_WAITING, path) ||
           gn_folder_problems_has(x->store, GN_FOLDER_T_FAILED, path);
}

static void queue_row(struct gn_folder_index *x, const struct gn_folder_row *row, const struct gn_folder_plan *plan)
{
    if (plan->action == GN_FOLDER_DO_NOTHING && !gn_folder_problems_has(x->store, GN_FOLDER_T_WAITING, row->path) &&
        !gn_folder_problems_has(x->store, GN_FOLDER_T_FAILED, row->path))
        return;
    /* The second entry gives a directory another try if a removal must free its name first. */
    if (plan->action == GN_FOLDER_DO_INSTALL && plan->goal.kind == GN_FOLDER_DIR)
        gn_folder_index_enqueue(x, row->path, GN_FOLDER_PRIORITY_NEW_DIR);
    gn_folder_index_enqueue(
        x, row->path, plan->goal.kind == GN_FOLDER_ABSENT ? GN_FOLDER_PRIORITY_REMOVAL : GN_FOLDER_PRIORITY_NORMAL);
}

void gn_folder_index_review(struct gn_folder_index *x, const struct gn_folder_row *row)
{
    const struct gn_folder_plan plan = gn_folder_plan_path(&x->actors, row);
    queue_row(x, row, &plan);
}

static void review_by_path(struct gn_folder_index *x, const char *path)
{
    struct gn_folder_row row;
    gn_folder_index_load(x, &row, path);
    gn_folder_index_review(x, &row);
}

/* A database and its logs may be waiting for each other. */
static void review_relatives(struct gn_folder_index *x, const char *path)
{
    struct gn_folder_relative r;
    struct gn_folder_row row;
    if (gn_folder_companion_anchor(&r, path))
        review_by_path(x, r.path);
    for (r.next = 0; gn_folder_companion_next(&r, path);) {
        gn_folder_index_load(x, &row, r.path);
        if (row.records_len > 0)
            gn_folder_index_review(x, &row);
    }
}

void gn_folder_index_review_path(struct gn_folder_index *x, const char *path)
{
    review_by_path(x, path);
    review_relatives(x, path);
}

const char *gn_folder_index_child(struct gn_folder_index *x, const char *dir, const struct gn_folder_cursor *c)
{
    return gn_folder_store_join(x->store, dir, gn_slice_of(c->key.b + c->prefix_len, c->key.len - c->prefix_len));
}

void gn_folder_index_review_children(struct gn_folder_index *x, const char *dir)
{
    struct gn_folder_cursor c = gn_folder_store_cursor(x->store, gn_folder_key_children(GN_FOLDER_T_ROWS, dir));
    while (gn_folder_store_next(x->store, &c)) {
        struct gn_folder_row row = {.path = gn_folder_index_child(x, dir, &c)};
        decode_row(x, &row, c.value);
        gn_folder_index_review(x, &row);
    }
}

/* ---- Derived tables and counters ---- */

bool gn_folder_base_is_dir(const struct gn_folder_base *base)
{
    return base->content.kind == GN_FOLDER_DIR && !base->missing;
}

static void set_conflict(struct gn_folder_store *s, const char *path, bool exists)
{
    const struct gn_folder_key key = gn_folder_key_entry(GN_FOLDER_T_CONFLICTS, path);
    if (!exists) {
        (void)gn_folder_store_del(s, &key);
        gn_folder_problems_clear(s, GN_FOLDER_T_REPAIRED, path);
    } else if (!gn_folder_store_get(s, &key, NULL)) {
        gn_folder_store_put(s, &key, gn_slice_str(path));
    }
}

/* Adds a base to the counters and the tables of roots and inodes, or takes it out of them. */
static void account(struct gn_folder_store *s, const char *path, const struct gn_folder_base *base, bool add)
{
    const uint64_t sign = add ? 1U : UINT64_MAX;
    const struct gn_slice value = gn_slice_str(path);
    if (base->content.kind == GN_FOLDER_DIR)
        s->meta.dirs += sign;
    if (base->content.kind == GN_FOLDER_DIR || base->content.kind == GN_FOLDER_ABSENT)
        return;
    s->meta.files += sign;
    if (gn_folder_path_original(NULL, path))
        set_conflict(s, path, add);
    struct gn_folder_key key = gn_folder_key_number(GN_FOLDER_T_INODES, base->stat.inode);
    struct gn_slice owner;
    if (add)
        gn_folder_store_put(s, &key, value);
    else if (gn_folder_store_get(s, &key, &owner) && gn_slice_eq(owner, value))
        (void)gn_folder_store_del(s, &key);
    if (base->content.kind != GN_FOLDER_FILE || base->content.length == 0)
        return;
    s->meta.bytes += sign * base->content.length;
    if (base->damaged) { /* A damaged file is not a source of its content. */
        if (add)
            gn_folder_problems_set(
                s, GN_FOLDER_T_DAMAGED,
                (struct gn_folder_problem){.path = path,
                                           .reason = base->doubtful ? GN_FOLDER_DOUBTFUL : GN_FOLDER_DAMAGED});
        else
            gn_folder_problems_clear(s, GN_FOLDER_T_DAMAGED, path);
        return;
    }
    const uint8_t place = GN_FOLDER_IN_TREE;
    const struct gn_folder_path_id id = gn_folder_path_id(value);
    key = gn_folder_key_root(GN_FOLDER_T_ROOTS, &base->content.root);
    gn_folder_key_add(&key, &place, 1);
    gn_folder_key_add(&key, &id, sizeof id / 2U);
    if (add)
        gn_folder_store_put(s, &key, value);
    else
        (void)gn_folder_store_del(s, &key);
}

static void update_derived(struct gn_folder_store *s, const struct gn_folder_row *row)
{
    const struct gn_folder_base *old = &row->stored_base, *base = &row->base;
    const bool same_content = gn_folder_content_eq(&old->content, &base->content);
    if (!same_content || old->damaged != base->damaged ||
        (base->content.kind != GN_FOLDER_ABSENT && old->stat.inode != base->stat.inode)) {
        account(s, row->path, old, false);
        account(s, row->path, base, true);
    }
    if (!same_content || old->content.mode != base->content.mode || old->content.mtime_ns != base->content.mtime_ns)
        s->base_changed = true;
    if (!same_content && old->content.kind != GN_FOLDER_ABSENT)
        gn_folder_problems_clear(s, GN_FOLDER_T_RETURNED, row->path);
    if (old->missing && !base->missing) {
        gn_folder_problems_clear(s, GN_FOLDER_T_MISSING, row->path);
    } else if (base->missing && !old->missing) {
        const struct gn_folder_key key = gn_folder_key_entry(GN_FOLDER_T_MISSING, row->path);
        gn_folder_store_put(s, &key, gn_slice_str(row->path));
    }
    if (gn_folder_base_is_dir(old) && !gn_folder_base_is_dir(base))
        gn_folder_problems_clear_children(s, row->path);
    if (old->unpublished && !base->unpublished)
        gn_folder_problems_clear(s, GN_FOLDER_T_LOCAL, row->path);
}

/* Counts `path` in or out of its parent's live children, and continues upward while that changes a parent's state. */
static void update_parents(struct gn_folder_index *x, const char *path, bool live)
{
    char dir[GN_FOLDER_PATH_MAX + 1U];
    const size_t mark = x->store->scratch_used;
    for (size_t len = gn_folder_path_parent(path).len; len > 0; len = gn_folder_path_parent(dir).len) {
        struct gn_folder_row row;
        memcpy(dir, path, len);
        dir[len] = '\0';
        gn_folder_index_load(x, &row, dir);
        GN_CHECK_SLOW(live || row.live_children > 0 || x->store->error != GN_OK);
        row.live_children += live ? 1U : UINT32_MAX;
        store_row(x, &row);
        if (row.live_children == (live ? 1U : 0U))
            gn_folder_index_review(x, &row);
        const bool changed = counts_as_live(&row) != row.stored_live;
        gn_folder_store_release(x->store, mark);
        if (!changed)
            break;
    }
}

void gn_folder_index_save(struct gn_folder_index *x, struct gn_folder_row *row)
{
    GN_CHECK(!(row->stored_full && row->stored_short));
    GN_CHECK_SLOW(row->base.content.kind != GN_FOLDER_ABSENT || !(row->base.missing || row->base.unpublished) ||
                  x->store->error != GN_OK);
    GN_CHECK_SLOW(!row->base.damaged || row->base.content.kind == GN_FOLDER_FILE || x->store->error != GN_OK);
    const bool live = counts_as_live(row);
    if (row->base.content.kind == GN_FOLDER_DIR)
        row->dir_mode = row->base.content.mode;
    const struct gn_folder_plan plan = gn_folder_plan_path(&x->actors, row);
    /* The removal of a directory stays pending while its children keep the directory alive. */
    gn_folder_history_update(x->store, row, plan.winner ? &plan.goal : &(struct gn_folder_content){0});
    store_row(x, row);
    update_derived(x->store, row);
    if (!gn_folder_plan_is_removed(&plan, row))
        gn_folder_problems_clear(x->store, GN_FOLDER_T_LEAVING, row->path);
    if (live != row->stored_live)
        update_parents(x, row->path, live);
    queue_row(x, row, &plan);
    review_relatives(x, row->path);
    if (gn_folder_base_is_dir(&row->base) && !gn_folder_base_is_dir(&row->stored_base))
        gn_folder_index_review_children(x, row->path);
    /* The parent may be waiting to become empty. */
    const struct gn_slice parent = gn_folder_path_parent(row->path);
    if (parent.len > 0 && row->base.content.kind == GN_FOLDER_ABSENT &&
        row->stored_base.content.kind != GN_FOLDER_ABSENT)
        gn_folder_index_review_path(x, gn_folder_store_string(x->store, parent));
    row->stored_base = row->base;
    row->stored_live = live;
}

void gn_folder_index_migrate(struct gn_folder_index *x, struct gn_folder_row *row)
{
    const enum gn_folder_kind kind = row->base.content.kind;
    if (row->stored_full && is_only_removed(row))
        store_row(x, row);
    else if (kind != GN_FOLDER_ABSENT && kind != GN_FOLDER_DIR && gn_folder_path_original(NULL, row->path))
        set_conflict(x->store, row->path, true);
}

/* ---- Queries and walks ---- */

bool gn_folder_index_has_parent(struct gn_folder_index *x, const char *path)
{
    const struct gn_slice parent = gn_folder_path_parent(path);
    struct gn_folder_row row;
    if (parent.len == 0)
        return true;
    gn_folder_index_load(x, &row, gn_folder_store_string(x->store, parent));
    return gn_folder_base_is_dir(&row.base);
}

bool gn_folder_index_by_inode(struct gn_folder_index *x, struct gn_folder_row *row, uint64_t inode)
{
    const struct gn_folder_key key = gn_folder_key_number(GN_FOLDER_T_INODES, inode);
    struct gn_slice path;
    if (!gn_folder_store_get(x->store, &key, &path))
        return false;
    gn_folder_index_load(x, row, (const char *)path.data);
    return true;
}

bool gn_folder_index_lacks_goal(struct gn_folder_index *x, const struct gn_folder_plan *plan)
{
    struct gn_folder_cursor c =
        gn_folder_store_cursor(x->store, gn_folder_key_root(GN_FOLDER_T_ROOTS, &plan->goal.root));
    return gn_folder_plan_needs_content(plan) && !gn_folder_store_next(x->store, &c);
}

static void walk(struct gn_folder_index *x, const char *path, bool enters_missing,
                 bool (*fn)(struct gn_folder_index *x, struct gn_folder_row *row, void *data), void *data)
{
    struct gn_folder_store *s = x->store;
    struct gn_buffer stack = {0};
    const size_t mark = s->scratch_used;
    for (; path; path = gn_folder_store_pop(s, &stack, NULL)) {
        struct gn_folder_row row;
        gn_folder_index_load(x, &row, path);
        if ((row.base.content.kind == GN_FOLDER_DIR && (enters_missing || !row.base.missing)) || path[0] == '\0') {
            struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_key_children(GN_FOLDER_T_ROWS, path));
            while (gn_folder_store_next(s, &c))
                gn_folder_store_push(s, &stack, gn_folder_index_child(x, path, &c), 0);
        }
        if (row.base.content.kind != GN_FOLDER_ABSENT && !fn(x, &row, data))
            break;
        gn_folder_store_release(s, mark);
    }
    gn_folder_store_release(s, mark);
    gn_buffer_fini(&stack, s->alloc);
}

void gn_folder_index_walk(struct gn_folder_index *x, const char *path,
                          bool (*fn)(struct gn_folder_index *x, struct gn_folder_row *row, void *data), void *data)
{
    walk(x, path, true, fn, data);
}

void gn_folder_index_walk_rows(struct gn_folder_index *x, const char *path,
                               void (*fn)(void *data, const struct gn_folder_row *row), void *data)
{
    static const enum gn_folder_table tables[] = {GN_FOLDER_T_ROWS, GN_FOLDER_T_REMOVED};
    struct gn_buffer stack = {0};
    const size_t mark = x->store->scratch_used;
    for (; path; path = gn_folder_store_pop(x->store, &stack, NULL)) {
        struct gn_folder_row row;
        gn_folder_index_load(x, &row, path);
        fn(data, &row);
        for (size_t i = 0; i < GN_ARRAY_LEN(tables); i++) {
            struct gn_folder_cursor c = gn_folder_store_cursor(x->store, gn_folder_key_children(tables[i], path));
            while (gn_folder_store_next(x->store, &c))
                gn_folder_store_push(x->store, &stack, gn_folder_index_child(x, path, &c), 0);
        }
        gn_folder_store_release(x->store, mark);
    }
    gn_buffer_fini(&stack, x->store->alloc);
}

static bool mark_missing(struct gn_folder_index *x, struct gn_folder_row *row, void *data)
{
    (void)data;
    if (!row->base.missing) {
        row->base.missing = true;
        gn_folder_history_expect_own(x->store, row);
        gn_folder_index_save(x, row);
    }
    return true;
}

void gn_folder_index_mark_missing(struct gn_folder_index *x, const char *path)
{
    walk(x, path, false, mark_missing, NULL);
}

static bool forget_base(struct gn_folder_index *x, struct gn_folder_row *row, void *data)
{
    (void)data;
    row->base = (struct gn_folder_base){0};
    gn_folder_index_save(x, row);
    return true;
}

void gn_folder_index_forget(struct gn_folder_index *x, const char *path)
{
    gn_folder_index_walk(x, path, forget_base, NULL);
}

enum gn_err gn_folder_locate(const struct gn_folder_db *reader, const struct gn_folder_root *root,
                             gn_folder_locate_fn fn, void *data)
{
    struct gn_folder_store s = {.db = *reader};
    bool any = false, more = true;
    s.meta.entries[GN_FOLDER_T_ROOTS] = 1; /* The store skips tables that it believes to be empty. */
    struct gn_folder_cursor c = gn_folder_store_cursor(&s, gn_folder_key_root(GN_FOLDER_T_ROOTS, root));
    while (more && gn_folder_store_next(&s, &c)) {
        any = true;
        more = fn(data, (const char *)c.value.data);
    }
    const enum gn_err err = s.error;
    gn_folder_store_fail(&s, GN_E_CANCELLED); /* Ending a failed store only frees its scratch memory. */
    (void)gn_folder_store_end(&s);
    return any ? GN_OK : err != GN_OK ? err : GN_E_NOT_FOUND;
}
