/* overlay/folder/trash.c - keeps the files that the engine replaced or removed. */
#include "overlay/folder/trash.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/hex.h"
#include "overlay/folder/path.h"
#include "overlay/folder/problems.h"

#define DAY_S UINT64_C(86400)
#define KEEP_S (30U * DAY_S)
#define TAKE_WITHIN_S 600U /* Both ends of a move are applied within this time. Older files are copied. */
#define TAKE_TRIES 8U
#define RECENT_FILES 256U
#define RECENT_INTERVAL GN_SECONDS(2)
#define RECENT_PERIOD GN_MINUTES(10)
#define SERIAL_DIGITS 16U
#define SLOT_NAME_MAX 100U
#define COPY_NAME_TRIES 100U

enum { WAS_REMOVED = 1, WAS_DAMAGED = 2 };

struct entry {
    uint64_t serial;
    gn_wall_s trashed_at;
    bool removed;                     /* The file was removed, and not replaced. */
    bool damaged;                     /* The file was damaged in the tree. Its content is unknown. */
    struct gn_folder_content content; /* The kind is GN_FOLDER_ABSENT if the content is unknown. */
    struct gn_folder_stat stat;       /* The fingerprint in the trash at which the content is known to be right. */
    const char *path;
    const char *slot;
};

static gn_wall_s wall_time(const struct gn_folder_trash *t)
{
    const int64_t ns = t->local.tree->disk.clock_ns(t->local.tree->disk.ctx);
    return ns > 0 ? (gn_wall_s)ns / 1000000000U : 0;
}

static uint64_t age_of(const struct gn_folder_trash *t, const struct entry *e)
{
    const gn_wall_s now = wall_time(t);
    return now > e->trashed_at ? now - e->trashed_at : 0;
}

const char *gn_folder_trash_slot(struct gn_folder_store *s, uint64_t serial, const char *path)
{
    const char *original = gn_folder_path_name(path);
    char name[SERIAL_DIGITS + SLOT_NAME_MAX + 2U];
    (void)snprintf(name, sizeof name, "%016" PRIx64 "-%.*s", serial,
                   (int)gn_folder_path_cut(gn_slice_str(original), SLOT_NAME_MAX), original);
    return gn_folder_store_join(s, GN_FOLDER_TRASH_DIR, gn_slice_str(name));
}

/* ---- Entries ---- */

static bool decode(struct gn_folder_store *s, struct entry *e, struct gn_slice value)
{
    struct gn_reader r;
    gn_reader_init(&r, value);
    e->serial = gn_reader_u64(&r);
    e->trashed_at = gn_reader_u64(&r);
    const uint8_t flags = gn_reader_u8(&r);
    e->removed = (flags & WAS_REMOVED) != 0;
    e->damaged = (flags & WAS_DAMAGED) != 0;
    gn_folder_content_read(&r, &e->content);
    gn_folder_stat_read(&r, &e->stat);
    e->path = gn_folder_string_read(&r);
    e->slot = gn_folder_string_read(&r);
    return gn_folder_store_decoded(s, &r);
}

static bool load(struct gn_folder_store *s, struct entry *e, uint64_t serial)
{
    const struct gn_folder_key key = gn_folder_key_number(GN_FOLDER_T_TRASH, serial);
    struct gn_slice value;
    return gn_folder_store_get(s, &key, &value) && decode(s, e, value);
}

static struct gn_folder_cursor entries_from(const struct gn_folder_store *s, uint64_t serial)
{
    struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_key_table(GN_FOLDER_T_TRASH));
    gn_folder_key_add_number(&c.key, serial);
    return c;
}

static bool next_entry(struct gn_folder_store *s, struct gn_folder_cursor *c, struct entry *e)
{
    return gn_folder_store_next(s, c) && decode(s, e, c->value);
}

static struct gn_folder_key roots_prefix(const struct gn_folder_content *content)
{
    struct gn_folder_key key = gn_folder_key_root(GN_FOLDER_T_ROOTS, &content->root);
    const uint8_t place = GN_FOLDER_IN_TRASH;
    gn_folder_key_add(&key, &place, 1);
    return key;
}

static void set_findable(struct gn_folder_store *s, const struct entry *e, bool findable)
{
    struct gn_folder_key key = roots_prefix(&e->content);
    gn_folder_key_add_number(&key, UINT64_MAX - e->serial); /* The newest file sorts first. */
    if (findable && e->content.kind == GN_FOLDER_FILE && e->content.length > 0)
        gn_folder_store_put(s, &key, gn_slice_str(e->slot));
    else
        (void)gn_folder_store_del(s, &key);
}

static void save(struct gn_folder_store *s, const struct entry *e)
{
    const struct gn_folder_key key = gn_folder_key_number(GN_FOLDER_T_TRASH, e->serial);
    struct gn_writer w = gn_folder_store_writer(s, sizeof *e + strlen(e->path) + strlen(e->slot));
    if (!gn_folder_store_get(s, &key, NULL))
        s->meta.trash_bytes += e->content.length;
    gn_writer_u64(&w, e->serial);
    gn_writer_u64(&w, e->trashed_at);
    gn_writer_u8(&w, (uint8_t)((e->removed ? WAS_REMOVED : 0) | (e->damaged ? WAS_DAMAGED : 0)));
    gn_folder_content_write(&w, &e->content);
    gn_folder_stat_write(&w, &e->stat);
    gn_folder_string_write(&w, e->path);
    gn_folder_string_write(&w, e->slot);
    gn_folder_store_put(s, &key, gn_slice_of(w.data, w.len));
    set_findable(s, e, true);
}

static void drop(struct gn_folder_store *s, const struct entry *e)
{
    const struct gn_folder_key key = gn_folder_key_number(GN_FOLDER_T_TRASH, e->serial);
    if (gn_folder_store_del(s, &key))
        s->meta.trash_bytes -= e->content.length;
    if (e->damaged)
        gn_folder_problems_clear(s, GN_FOLDER_T_REPAIRED, e->path);
    set_findable(s, e, false);
}

/* ---- Returning files to the tree ---- */

static enum gn_err move_to(struct gn_folder_trash *t, const struct entry *e, const char *path)
{
    struct gn_folder_tree *tree = t->local.tree;
    for (const char *slash = strchr(path, '/'); slash; slash = strchr(slash + 1, '/')) {
        const char *dir = gn_folder_store_string(tree->store, gn_slice_of(path, (size_t)(slash - path)));
        struct gn_folder_row row;
        gn_folder_index_load(t->local.index, &row, dir);
        if (tree->store->error == GN_OK && tree->disk.make_dir(tree->disk.ctx, dir, row.dir_mode) == GN_OK)
            gn_folder_tree_touch_parent(tree, dir);
    }
    const enum gn_err err = gn_folder_tree_rename(tree, e->slot, path);
    if (err == GN_OK) {
        gn_folder_dirty_add(t->local.dirty, path, tree->now);
        drop(tree->store, e);
    }
    return err;
}

/* Moves a file to a conflict name beside `path`. */
static enum gn_err move_beside(struct gn_folder_trash *t, const struct entry *e, const char *path)
{
    const struct gn_folder_conflict conflict = {
        .member = t->local.author->member, .mtime_ns = e->stat.mtime_ns, .counter = e->serial};
    char copy[GN_FOLDER_PATH_MAX + 1U];
    enum gn_err err = GN_E_EXISTS;
    for (unsigned attempt = 0; err == GN_E_EXISTS && attempt < COPY_NAME_TRIES; attempt++)
        err = gn_folder_path_conflict(copy, path, &conflict, attempt) ? move_to(t, e, copy) : GN_E_LIMIT;
    return err;
}

/* Returns a file that has changed in the trash. An edit survives a removal at its own path. */
static void give_back(struct gn_folder_trash *t, const struct entry *e)
{
    struct gn_folder_row row;
    gn_folder_index_load(t->local.index, &row, e->path);
    if (e->removed && row.base.content.kind == GN_FOLDER_ABSENT && move_to(t, e, e->path) == GN_OK)
        return;
    if (move_beside(t, e, e->path) != GN_OK)
        (void)move_beside(t, e, gn_folder_path_name(e->path));
}

/* Returns true if the file is still in the trash with its known content. The file is hashed if its fingerprint has
 * changed, or if `thorough` is true. */
static bool verify(struct gn_folder_trash *t, struct entry *e, bool thorough)
{
    struct gn_folder_stat st;
    struct gn_folder_root root;
    if (gn_folder_tree_stat(t->local.tree, e->slot, &st) != GN_OK)
        return false;
    if (st.kind == GN_FOLDER_ABSENT) {
        drop(t->local.store, e);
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
            save(t->local.store, e);
            return true;
        }
    } else if (st.kind == GN_FOLDER_SYMLINK && gn_folder_stat_eq_moved(&st, &e->stat)) {
        return true;
    }
    /* Other bytes under the same fingerprint may be damage, so they must not take the file's own name. */
    e->removed = e->removed && !gn_folder_stat_eq(&st, &e->stat);
    e->stat.mtime_ns = st.mtime_ns;
    give_back(t, e);
    return false;
}

static void start_recent_checks(struct gn_folder_trash *t)
{
    const gn_time_us now = t->local.tree->now;
    t->recent_due = t->recent_until > now ? t->recent_due : now + RECENT_INTERVAL;
    t->recent_until = now + RECENT_PERIOD;
}

void gn_folder_trash_add(struct gn_folder_trash *t, uint64_t serial, const struct gn_folder_row *row, bool removed)
{
    struct gn_folder_tree *tree = t->local.tree;
    struct entry e = {.serial = serial,
                      .trashed_at = wall_time(t),
                      .removed = removed,
                      .content = row->base.content,
                      .path = row->path,
                      .slot = gn_folder_trash_slot(tree->store, serial, row->path)};
    /* A different fingerprint means that the user changed the file just before it was displaced. */
    const bool expected =
        gn_folder_tree_stat(tree, e.slot, &e.stat) == GN_OK && gn_folder_stat_eq_moved(&e.stat, &row->base.stat);
    if (!expected) {
        e.stat = (struct gn_folder_stat){0};
    } else if (row->base.damaged) {
        e.damaged = true;
        e.content.kind = GN_FOLDER_ABSENT;
        gn_folder_problems_set(tree->store, GN_FOLDER_T_REPAIRED,
                               (struct gn_folder_problem){.path = row->path, .reason = GN_FOLDER_REPAIRED});
    }
    save(tree->store, &e);
    if (!expected)
        (void)verify(t, &e, true);
    start_recent_checks(t);
}

/* ---- Moves ---- */

/* New attributes make the scanner read a moved file again, and it would take damage for an edit. */
static bool can_take(struct gn_folder_trash *t, const struct entry *e, const struct gn_folder_content *content,
                     bool replaces)
{
    struct gn_folder_root root;
    struct gn_folder_stat st;
    if (!replaces && e->stat.mode == content->mode && e->stat.mtime_ns == content->mtime_ns)
        return true;
    return gn_folder_tree_hash(t->local.tree, e->slot, &root, &st) == GN_OK &&
           memcmp(&root, &content->root, sizeof root) == 0;
}

const char *gn_folder_trash_take(struct gn_folder_trash *t, uint64_t *serial, struct gn_folder_stat *st,
                                 const struct gn_folder_content *content, bool replaces)
{
    struct gn_folder_store *s = t->local.store;
    struct gn_folder_cursor c = gn_folder_store_cursor(s, roots_prefix(content));
    struct entry e;
    for (unsigned i = 0; i < TAKE_TRIES && gn_folder_store_next(s, &c); i++) {
        if (load(s, &e, UINT64_MAX - gn_load_u64(c.key.b + c.prefix_len)) && e.removed &&
            age_of(t, &e) < TAKE_WITHIN_S && gn_folder_content_eq(&e.content, content) &&
            gn_folder_tree_stat(t->local.tree, e.slot, st) == GN_OK && gn_folder_stat_eq(st, &e.stat) &&
            can_take(t, &e, content, replaces)) {
            set_findable(s, &e, false);
            *serial = e.serial;
            return e.slot;
        }
    }
    return NULL;
}

void gn_folder_trash_finish_take(struct gn_folder_trash *t, uint64_t serial, bool taken)
{
    struct entry e;
    if (!load(t->local.store, &e, serial))
        return;
    if (taken)
        drop(t->local.store, &e);
    else
        set_findable(t->local.store, &e, true);
}

/* ---- Maintenance ---- */

static void recover_file(struct gn_folder_trash *t, const char *name)
{
    struct gn_folder_store *s = t->local.store;
    struct entry known, e = {.trashed_at = wall_time(t)};
    uint8_t number[8];
    size_t len = 0;
    if (strlen(name) <= SERIAL_DIGITS + 1U || !gn_folder_path_ok(gn_slice_str(name + SERIAL_DIGITS + 1U)) ||
        gn_hex_decode(number, sizeof number, &len, name, SERIAL_DIGITS) != GN_OK || number[0] != 0)
        return;
    e.serial = gn_load_u64(number);
    e.path = name + SERIAL_DIGITS + 1U;
    e.slot = gn_folder_store_join(s, GN_FOLDER_TRASH_DIR, gn_slice_str(name));
    if (load(s, &known, e.serial) || gn_folder_tree_stat(t->local.tree, e.slot, &e.stat) != GN_OK)
        return;
    e.content.length = e.stat.size;
    s->meta.trash_serial = e.serial > s->meta.trash_serial ? e.serial : s->meta.trash_serial;
    save(s, &e);
}

void gn_folder_trash_recover(struct gn_folder_trash *t)
{
    struct gn_folder_store *s = t->local.store;
    struct gn_buffer names = {0};
    size_t count = 0;
    (void)gn_folder_tree_list(t->local.tree, GN_FOLDER_TRASH_DIR, &names, &count);
    const char *name = (const char *)gn_buffer_slice(&names).data;
    const size_t mark = s->scratch_used;
    for (size_t i = 0; i < count; i++, name += strlen(name) + 1U) {
        recover_file(t, name);
        gn_folder_store_release(s, mark);
    }
    gn_buffer_fini(&names, s->alloc);
    if (count > 0)
        start_recent_checks(t);
    t->sweep_due = 0;
    t->sweep_next = 0;
}

static void sweep(struct gn_folder_trash *t)
{
    struct gn_folder_store *s = t->local.store;
    struct gn_folder_tree *tree = t->local.tree;
    struct gn_folder_cursor c = entries_from(s, t->sweep_next);
    struct entry e;
    for (size_t i = 0; next_entry(s, &c, &e); i++) {
        if (i >= GN_FOLDER_STEP_PATHS || tree->bytes_read >= GN_FOLDER_STEP_BYTES) {
            t->sweep_next = e.serial;
            return;
        }
        const bool expired = age_of(t, &e) >= (s->meta.trash_bytes > t->bytes_max ? DAY_S : KEEP_S);
        if (verify(t, &e, expired) && expired && s->error == GN_OK &&
            tree->disk.remove_file(tree->disk.ctx, e.slot) == GN_OK)
            drop(s, &e);
    }
    t->sweep_next = 0;
    t->sweep_due = tree->now + GN_MINUTES(60);
}

gn_time_us gn_folder_trash_deadline(const struct gn_folder_trash *t)
{
    return gn_time_min(t->sweep_due, t->recent_due < t->recent_until ? t->recent_due : GN_TIME_NEVER);
}

void gn_folder_trash_step(struct gn_folder_trash *t)
{
    struct gn_folder_store *s = t->local.store;
    const gn_time_us now = t->local.tree->now;
    if (now >= t->sweep_due)
        sweep(t);
    if (now < t->recent_due || t->recent_due >= t->recent_until)
        return;
    struct entry e;
    struct gn_folder_cursor c =
        entries_from(s, s->meta.trash_serial > RECENT_FILES ? s->meta.trash_serial - RECENT_FILES : 0);
    while (next_entry(s, &c, &e))
        (void)verify(t, &e, false);
    t->recent_due = now + RECENT_INTERVAL;
}

/* ---- Commands ---- */

enum gn_err gn_folder_trash_restore(struct gn_folder_trash *t, const char *path, uint64_t *count)
{
    struct gn_folder_store *s = t->local.store;
    struct gn_buffer serials = {0};
    struct entry e;
    struct gn_folder_cursor c = entries_from(s, 0);
    while (next_entry(s, &c, &e)) {
        if (e.damaged ? strcmp(e.path, path) == 0 : gn_folder_path_within(e.path, path))
            gn_folder_store_append(s, &serials, &c.key.b[1], 8);
    }
    enum gn_err failure = GN_E_NOT_FOUND;
    bool done = false;
    for (size_t at = serials.len; at > 0 && !done; at -= 8U) {
        struct gn_folder_stat st;
        gn_folder_store_release(s, c.mark);
        if (!load(s, &e, gn_load_u64(gn_buffer_slice(&serials).data + at - 8U)))
            break;
        const bool named = strcmp(e.path, path) == 0;
        enum gn_err err = move_to(t, &e, e.path);
        if (err == GN_E_EXISTS && named && gn_folder_tree_stat(t->local.tree, path, &st) == GN_OK &&
            st.kind != GN_FOLDER_DIR)
            err = move_beside(t, &e, path);
        done = named && err == GN_OK;
        *count += err == GN_OK ? 1U : 0U;
        if (err != GN_OK && err != GN_E_EXISTS && err != GN_E_NOT_FOUND)
            failure = err;
    }
    gn_buffer_fini(&serials, s->alloc);
    return failure == GN_E_NOT_FOUND && *count > 0 ? GN_OK : failure;
}

void gn_folder_trash_list(struct gn_folder_store *s, size_t max, gn_folder_trashed_fn fn, void *data)
{
    struct entry e;
    uint64_t left = gn_folder_store_count(s, GN_FOLDER_T_TRASH);
    for (struct gn_folder_cursor c = entries_from(s, 0); next_entry(s, &c, &e); left--) {
        if (left <= max)
            fn(data, &(struct gn_folder_trashed){.path = e.path, .size = e.content.length, .trashed_at = e.trashed_at});
    }
}
