/* overlay/folder/apply/trash.c - keeps the files that the engine replaced or removed. */
#include "overlay/folder/apply/trash.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/hex.h"
#include "overlay/folder/index/problems.h"
#include "overlay/folder/mode.h"
#include "overlay/folder/path.h"

#define JUMP_MAX_S \
    (12U * 3600U)          /* The clock advances by at most this much more than the time that the engine has run. */
#define TAKE_WITHIN_S 600U /* Both ends of a move are applied within this time. Older files are copied. */
#define TAKE_TRIES 8U
#define RECENT_FILES 256U
#define RECENT_INTERVAL GN_SECONDS(2)
#define RECENT_PERIOD GN_MINUTES(10)
#define SERIAL_DIGITS 16U
#define SLOT_NAME_MAX 100U
#define COPY_NAME_TRIES 100U

static gn_wall_s wall_time(const struct gn_folder_trash *t)
{
    const int64_t ns = t->local.tree->disk.clock_ns(t->local.tree->disk.ctx);
    return ns > 0 ? (gn_wall_s)ns / 1000000000U : 0;
}

static uint64_t read_clock(const struct gn_folder_trash *t, gn_wall_s wall)
{
    const struct gn_folder_meta *meta = &t->local.store->meta;
    const uint64_t passed = wall > meta->trash_wall ? wall - meta->trash_wall : 0;
    const uint64_t limit =
        JUMP_MAX_S + (t->ticked_at ? gn_time_sub(t->local.tree->now, t->ticked_at) / GN_SECONDS(1) : 0);
    return meta->trash_clock + (passed < limit ? passed : limit);
}

void gn_folder_trash_tick(struct gn_folder_trash *t)
{
    struct gn_folder_meta *meta = &t->local.store->meta;
    const gn_wall_s wall = wall_time(t);
    meta->trash_clock = read_clock(t, wall);
    meta->trash_wall = wall;
    t->ticked_at = t->local.tree->now;
}

uint64_t gn_folder_trash_age(const struct gn_folder_trash *t, const struct gn_folder_trash_entry *e)
{
    const uint64_t now = read_clock(t, wall_time(t));
    return now > e->aged_from ? now - e->aged_from : 0;
}

const char *gn_folder_trash_slot(struct gn_folder_store *s, uint64_t serial, const char *path)
{
    const char *original = gn_folder_path_name(path);
    char name[SERIAL_DIGITS + SLOT_NAME_MAX + 2U];
    (void)snprintf(name, sizeof name, "%016" PRIx64 "-%.*s", serial,
                   (int)gn_folder_path_cut(gn_slice_str(original), SLOT_NAME_MAX), original);
    return gn_folder_store_join(s, GN_FOLDER_TRASH_DIR, gn_slice_str(name));
}

/* ---- Returning files to the tree ---- */

void gn_folder_trash_make_parents(struct gn_folder_trash *t, const char *path)
{
    struct gn_folder_tree *tree = t->local.tree;
    for (const char *slash = strchr(path, '/'); slash; slash = strchr(slash + 1, '/')) {
        const char *dir = gn_folder_store_string(tree->store, gn_slice_of(path, (size_t)(slash - path)));
        struct gn_folder_row row;
        gn_folder_index_load(t->local.index, &row, dir);
        if (tree->store->error == GN_OK && tree->disk.make_dir(tree->disk.ctx, dir, row.dir_mode) == GN_OK)
            gn_folder_tree_touch_parent(tree, dir);
    }
}

enum gn_err gn_folder_trash_put_back(struct gn_folder_trash *t, const char *from, const char *path)
{
    struct gn_folder_tree *tree = t->local.tree;
    gn_folder_trash_make_parents(t, path);
    const enum gn_err err = gn_folder_tree_rename(tree, from, path);
    if (err == GN_OK)
        gn_folder_dirty_add(t->local.dirty, path, tree->now);
    return err;
}

static enum gn_err move_to(struct gn_folder_trash *t, const struct gn_folder_trash_entry *e, const char *path)
{
    const enum gn_err err = gn_folder_trash_put_back(t, e->slot, path);
    if (err == GN_OK)
        gn_folder_trashed_drop(t->local.store, e);
    return err;
}

/* Moves a file to the name of a conflict copy or of a restored copy of `path`. */
static enum gn_err move_beside(struct gn_folder_trash *t, const struct gn_folder_trash_entry *e, const char *path,
                               bool is_restored)
{
    const struct gn_folder_conflict conflict = {.member = t->local.author->member,
                                                .mtime_ns = e->stat.mtime_ns,
                                                .counter = e->serial,
                                                .is_restored = is_restored};
    char copy[GN_FOLDER_PATH_MAX + 1U];
    enum gn_err err = GN_E_EXISTS;
    for (unsigned attempt = 0; err == GN_E_EXISTS && attempt < COPY_NAME_TRIES; attempt++)
        err = gn_folder_path_conflict(copy, path, &conflict, attempt) ? move_to(t, e, copy) : GN_E_LIMIT;
    if (err == GN_OK && e->doubtful)
        gn_folder_problems_set(t->local.store, GN_FOLDER_T_REPAIRED,
                               (struct gn_folder_problem){.path = copy, .reason = GN_FOLDER_KEPT_BOTH});
    return err;
}

/* Returns a file that has changed in the trash. An edit survives a removal at its own path. */
static void give_back(struct gn_folder_trash *t, const struct gn_folder_trash_entry *e, bool is_edit)
{
    struct gn_folder_row row;
    gn_folder_index_load(t->local.index, &row, e->path);
    if (is_edit && e->removed && row.base.content.kind == GN_FOLDER_ABSENT && move_to(t, e, e->path) == GN_OK)
        return;
    if (move_beside(t, e, e->path, false) != GN_OK)
        (void)move_beside(t, e, gn_folder_path_name(e->path), false);
}

/* Handles a file that was changed through another hard link. The bytes belong to that other name. */
static void disown(struct gn_folder_trash *t, struct gn_folder_trash_entry *e, const struct gn_folder_stat *st)
{
    struct gn_folder_tree *tree = t->local.tree;
    gn_folder_trashed_drop(tree->store, e);
    if (st->linked && tree->store->error == GN_OK && tree->disk.remove_file(tree->disk.ctx, e->slot) == GN_OK)
        return;
    e->content = (struct gn_folder_content){.length = st->size}; /* The trash has the last link now. */
    gn_folder_trashed_save(tree->store, e);
}

/* Other bytes with the same size and modification time may be damage, so they must not take the file's own name. */
static bool looks_unedited(const struct gn_folder_trash_entry *e, const struct gn_folder_stat *st)
{
    return st->kind == e->stat.kind && st->size == e->stat.size && st->mtime_ns == e->stat.mtime_ns;
}

static bool has_unnoticed_damage(struct gn_folder_trash *t, const struct gn_folder_trash_entry *e)
{
    struct gn_folder_root root;
    struct gn_folder_stat st;
    return e->content.kind == GN_FOLDER_FILE && gn_folder_tree_hash(t->local.tree, e->slot, &root, &st) == GN_OK &&
           looks_unedited(e, &st) && memcmp(&root, &e->content.root, sizeof root) != 0;
}

bool gn_folder_trash_verify(struct gn_folder_trash *t, struct gn_folder_trash_entry *e, bool thorough)
{
    struct gn_folder_stat st;
    struct gn_folder_root root;
    if (gn_folder_tree_stat(t->local.tree, e->slot, &st) != GN_OK)
        return false;
    if (st.kind == GN_FOLDER_ABSENT) {
        gn_folder_trashed_drop(t->local.store, e);
        return false;
    }
    if (e->content.kind == GN_FOLDER_ABSENT ||
        (gn_folder_stat_eq(&st, &e->stat) && (!thorough || st.kind != GN_FOLDER_FILE)))
        return true;
    if (st.kind == GN_FOLDER_FILE && e->content.kind == GN_FOLDER_FILE && st.size == e->content.length) {
        const enum gn_err err = gn_folder_tree_hash(t->local.tree, e->slot, &root, &st);
        if (err != GN_OK && err != GN_E_CHANGED)
            return false;
        if (err == GN_OK && memcmp(&root, &e->content.root, sizeof root) == 0) {
            e->stat = st;
            e->linked = e->linked || st.linked;
            gn_folder_trashed_save(t->local.store, e);
            return true;
        }
    } else if (st.kind == GN_FOLDER_SYMLINK && gn_folder_stat_eq_moved(&st, &e->stat)) {
        return true;
    }
    /* An entry without a fingerprint was changed in the tree, just before it was displaced. */
    if ((e->linked || st.linked) && e->stat.kind != GN_FOLDER_ABSENT) {
        disown(t, e, &st);
        return false;
    }
    const bool is_edit = !looks_unedited(e, &st);
    e->stat.mtime_ns = st.mtime_ns;
    give_back(t, e, is_edit);
    return false;
}

enum gn_err gn_folder_trash_delete(struct gn_folder_trash *t, struct gn_folder_trash_entry *e, bool thorough)
{
    struct gn_folder_tree *tree = t->local.tree;
    if (!gn_folder_trash_verify(t, e, thorough) || tree->store->error != GN_OK)
        return GN_E_CHANGED;
    const enum gn_err err = tree->disk.remove_file(tree->disk.ctx, e->slot);
    if (err == GN_OK)
        gn_folder_trashed_drop(tree->store, e);
    return err;
}

static void start_recent_checks(struct gn_folder_trash *t)
{
    const gn_time_us now = t->local.tree->now;
    t->recent_due = t->recent_until > now ? t->recent_due : now + RECENT_INTERVAL;
    t->recent_until = now + RECENT_PERIOD;
}

/* The last stamp of a vector is that of the newest version. */
static bool is_own_version(const struct gn_folder_local *local, struct gn_folder_vector v)
{
    const struct gn_folder_actor *actor =
        v.len > 0 ? gn_folder_actors_find(&local->index->actors, gn_folder_vector_at(v, v.len - 1U).actor) : NULL;
    return actor && gn_id_eq(&actor->member, &local->author->member);
}

void gn_folder_trash_add(struct gn_folder_trash *t, uint64_t serial, const struct gn_folder_row *row, bool removed)
{
    GN_CHECK(!row->base.missing);
    struct gn_folder_tree *tree = t->local.tree;
    gn_folder_trash_tick(t);
    struct gn_folder_trash_entry e = {.serial = serial,
                                      .trashed_at = tree->store->meta.trash_wall,
                                      .aged_from = tree->store->meta.trash_clock,
                                      .since = row->changed_at,
                                      .removed = removed,
                                      .is_own = is_own_version(&t->local, row->base.vector),
                                      .content = row->base.content,
                                      .path = row->path,
                                      .slot = gn_folder_trash_slot(tree->store, serial, row->path)};
    /* A different fingerprint means that the user changed the file just before it was displaced. */
    const bool expected =
        gn_folder_tree_stat(tree, e.slot, &e.stat) == GN_OK && gn_folder_stat_eq_moved(&e.stat, &row->base.stat);
    e.linked = e.stat.linked;
    if (!expected) {
        e.stat = (struct gn_folder_stat){0};
    } else if (row->base.damaged) {
        e.damaged = true;
        e.doubtful = row->base.doubtful;
        e.content.kind = GN_FOLDER_ABSENT;
        gn_folder_problems_set(tree->store, GN_FOLDER_T_REPAIRED,
                               (struct gn_folder_problem){.path = row->path, .reason = GN_FOLDER_REPAIRED});
    }
    gn_folder_trashed_save(tree->store, &e);
    if (removed)
        gn_folder_trashed_set_last_removed(tree->store, &e);
    if (!expected)
        (void)gn_folder_trash_verify(t, &e, true);
    else if (e.doubtful)
        give_back(t, &e, false);
    start_recent_checks(t);
}

/* ---- Moves ---- */

/* New attributes make the scanner read a moved file again, and it would take damage for an edit. */
static bool can_take(struct gn_folder_trash *t, const struct gn_folder_trash_entry *e,
                     const struct gn_folder_content *content, bool replaces)
{
    struct gn_folder_root root;
    struct gn_folder_stat st;
    const uint8_t mode = gn_folder_mode_change(e->content.mode, content->mode);
    if (!replaces && gn_folder_mode_fits(e->stat.mode, mode) && e->stat.mtime_ns == content->mtime_ns)
        return true;
    return gn_folder_tree_hash(t->local.tree, e->slot, &root, &st) == GN_OK &&
           memcmp(&root, &content->root, sizeof root) == 0;
}

const char *gn_folder_trash_take(struct gn_folder_trash *t, uint64_t *serial, struct gn_folder_stat *st,
                                 const struct gn_folder_content *content, bool replaces)
{
    struct gn_folder_store *s = t->local.store;
    struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_trashed_roots(content));
    struct gn_folder_trash_entry e;
    for (unsigned i = 0; i < TAKE_TRIES && gn_folder_trashed_next_older(s, &c, &e); i++) {
        if (e.removed && gn_folder_trash_age(t, &e) < TAKE_WITHIN_S && gn_folder_content_eq(&e.content, content) &&
            gn_folder_tree_stat(t->local.tree, e.slot, st) == GN_OK && gn_folder_stat_eq(st, &e.stat) &&
            can_take(t, &e, content, replaces)) {
            gn_folder_trashed_set_findable(s, &e, false);
            *serial = e.serial;
            return e.slot;
        }
    }
    return NULL;
}

void gn_folder_trash_finish_take(struct gn_folder_trash *t, uint64_t serial, bool taken)
{
    struct gn_folder_trash_entry e;
    if (!gn_folder_trashed_load(t->local.store, &e, serial))
        return;
    if (taken)
        gn_folder_trashed_drop(t->local.store, &e);
    else
        gn_folder_trashed_set_findable(t->local.store, &e, true);
}

/* ---- Maintenance ---- */

static void recover_file(struct gn_folder_trash *t, const char *name)
{
    struct gn_folder_store *s = t->local.store;
    struct gn_folder_trash_entry known, e = {.trashed_at = s->meta.trash_wall, .aged_from = s->meta.trash_clock};
    uint8_t number[8];
    size_t len = 0;
    if (strlen(name) <= SERIAL_DIGITS + 1U || !gn_folder_path_ok(gn_slice_str(name + SERIAL_DIGITS + 1U)) ||
        gn_hex_decode(number, sizeof number, &len, name, SERIAL_DIGITS) != GN_OK || number[0] != 0)
        return;
    e.serial = gn_load_u64(number);
    e.path = name + SERIAL_DIGITS + 1U;
    e.slot = gn_folder_store_join(s, GN_FOLDER_TRASH_DIR, gn_slice_str(name));
    if (gn_folder_trashed_load(s, &known, e.serial) || gn_folder_tree_stat(t->local.tree, e.slot, &e.stat) != GN_OK)
        return;
    e.content.length = e.stat.size;
    s->meta.trash_serial = e.serial > s->meta.trash_serial ? e.serial : s->meta.trash_serial;
    gn_folder_trashed_save(s, &e);
}

/* Format 1 has no clock, so the clock continues from the newest file. */
static void start_clock(struct gn_folder_store *s)
{
    struct gn_folder_trash_entry e;
    for (struct gn_folder_cursor c = gn_folder_trashed_from(s, 0); gn_folder_trashed_next(s, &c, &e);)
        s->meta.trash_clock = s->meta.trash_wall = e.trashed_at;
}

void gn_folder_trash_recover(struct gn_folder_trash *t)
{
    struct gn_folder_store *s = t->local.store;
    struct gn_buffer names = {0};
    size_t count = 0;
    if (s->meta.trash_clock == 0)
        start_clock(s);
    (void)gn_folder_tree_list(t->local.tree, GN_FOLDER_TRASH_DIR, &names, &count);
    if (count > 0)
        gn_folder_trash_tick(t);
    const char *name = (const char *)gn_buffer_slice(&names).data;
    const size_t mark = s->scratch_used;
    for (size_t i = 0; i < count; i++, name += strlen(name) + 1U) {
        recover_file(t, name);
        gn_folder_store_release(s, mark);
    }
    gn_buffer_fini(&names, s->alloc);
    if (count > 0)
        start_recent_checks(t);
}

gn_time_us gn_folder_trash_deadline(const struct gn_folder_trash *t)
{
    return t->recent_due < t->recent_until ? t->recent_due : GN_TIME_NEVER;
}

void gn_folder_trash_step(struct gn_folder_trash *t)
{
    struct gn_folder_store *s = t->local.store;
    const gn_time_us now = t->local.tree->now;

    if (now < t->recent_due || t->recent_due >= t->recent_until)
        return;
    struct gn_folder_trash_entry e;
    struct gn_folder_cursor c =
        gn_folder_trashed_from(s, s->meta.trash_serial > RECENT_FILES ? s->meta.trash_serial - RECENT_FILES : 0);
    while (gn_folder_trashed_next(s, &c, &e))
        (void)gn_folder_trash_verify(t, &e, false);
    t->recent_due = now + RECENT_INTERVAL;
}

/* ---- Commands ---- */

enum gn_err gn_folder_trash_restore(struct gn_folder_trash *t, const char *path, uint64_t version, uint64_t *count)
{
    struct gn_folder_store *s = t->local.store;
    struct gn_buffer serials = {0};
    struct gn_folder_trash_entry e;
    struct gn_folder_cursor c = gn_folder_trashed_from(s, 0);
    while (gn_folder_trashed_next(s, &c, &e)) {
        if ((version == 0 || version == e.serial) &&
            (e.damaged || version ? strcmp(e.path, path) == 0 : gn_folder_path_within(e.path, path)))
            gn_folder_store_append(s, &serials, &c.key.b[1], 8);
    }
    enum gn_err failure = GN_E_NOT_FOUND;
    bool done = false;
    for (size_t at = serials.len; at > 0 && !done; at -= 8U) {
        struct gn_folder_stat st;
        gn_folder_store_release(s, c.mark);
        if (!gn_folder_trashed_load(s, &e, gn_load_u64(gn_buffer_slice(&serials).data + at - 8U)))
            break;
        if (e.linked && !gn_folder_trash_verify(t, &e, false))
            continue;
        const bool named = strcmp(e.path, path) == 0;
        if (!named && gn_folder_tree_stat(t->local.tree, e.path, &st) == GN_OK && st.kind != GN_FOLDER_ABSENT)
            continue;
        enum gn_err err = has_unnoticed_damage(t, &e) ? GN_E_CORRUPT : move_to(t, &e, e.path);
        if (err == GN_E_EXISTS && named && gn_folder_tree_stat(t->local.tree, path, &st) == GN_OK &&
            st.kind != GN_FOLDER_DIR)
            err = move_beside(t, &e, path, true);
        done = named && (err == GN_OK || err == GN_E_CORRUPT);
        *count += err == GN_OK ? 1U : 0U;
        if (err != GN_OK && err != GN_E_EXISTS && err != GN_E_NOT_FOUND)
            failure = err;
    }
    gn_buffer_fini(&serials, s->alloc);
    return failure == GN_E_NOT_FOUND && *count > 0 ? GN_OK : failure;
}

static bool matches(const struct gn_folder_trash *t, const struct gn_folder_trash_entry *e,
                    struct gn_folder_trash_filter filter)
{
    return gn_folder_path_within(e->path, filter.path) &&
           (filter.older_than_s == 0 || gn_folder_trash_age(t, e) >= filter.older_than_s);
}

uint64_t gn_folder_trash_list(struct gn_folder_trash *t, struct gn_folder_trash_filter filter, size_t max,
                              gn_folder_trashed_fn fn, void *data)
{
    struct gn_folder_store *s = t->local.store;
    struct gn_folder_trash_entry e;
    uint64_t total = 0;
    for (struct gn_folder_cursor c = gn_folder_trashed_from(s, 0); gn_folder_trashed_next(s, &c, &e);)
        total += matches(t, &e, filter) ? 1U : 0U;
    uint64_t left = total;
    for (struct gn_folder_cursor c = gn_folder_trashed_from(s, 0); left > 0 && gn_folder_trashed_next(s, &c, &e);) {
        if (matches(t, &e, filter) && left-- <= max)
            fn(data, &(struct gn_folder_trashed){.path = e.path,
                                                 .version = e.serial,
                                                 .size = e.content.length,
                                                 .trashed_at = e.trashed_at,
                                                 .damaged = e.damaged});
    }
    return total;
}

enum gn_err gn_folder_trash_empty(struct gn_folder_trash *t, struct gn_folder_trash_filter filter, uint64_t *count)
{
    struct gn_folder_store *s = t->local.store;
    struct gn_folder_trash_entry e;
    enum gn_err failure = GN_OK;
    for (struct gn_folder_cursor c = gn_folder_trashed_from(s, 0); gn_folder_trashed_next(s, &c, &e);) {
        if (!matches(t, &e, filter))
            continue;
        const enum gn_err err = gn_folder_trash_delete(t, &e, false);
        *count += err == GN_OK ? 1U : 0U;
        if (err != GN_OK && gn_folder_trashed_load(s, &e, e.serial))
            failure = err;
    }
    return failure;
}
