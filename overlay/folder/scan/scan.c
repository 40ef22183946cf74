/* overlay/folder/scan/scan.c - compares the disk with the bases, and publishes new and changed paths. */
#include "overlay/folder/scan/scan.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "overlay/folder/index/history.h"
#include "overlay/folder/index/plan.h"
#include "overlay/folder/index/problems.h"
#include "overlay/folder/mode.h"
#include "overlay/folder/path.h"
#include "overlay/folder/scan/changes.h"
#include "overlay/folder/scan/damage.h"
#include "overlay/folder/scan/shelf.h"

#define SETTLE_NS 200000000 /* A file that changed more recently is probably still being written. */

/* The reason why a path is on the stack. */
enum origin {
    LISTED,   /* The listing of its parent contains it. */
    UNLISTED, /* It has a row, but the listing of its parent lacks it. */
    DIRTY,
    SUSPECT, /* It is dirty, and may be damaged. */
    PARENT,  /* A path below it is dirty, but it has no base of a directory. */
    BUSY,    /* It is being written without a pause. */
};

void gn_folder_scan_init(struct gn_folder_scan *s, const struct gn_folder_local *local)
{
    *s = (struct gn_folder_scan){.local = *local};
    gn_map_init(&s->reached, local->store->alloc, sizeof(struct gn_folder_path_id), sizeof(bool), 0);
    gn_map_init(&s->touched, local->store->alloc, sizeof(struct gn_folder_path_id), 0, 0);
    gn_map_init(&s->replaced_private, local->store->alloc, sizeof(struct gn_folder_root), sizeof(uint8_t), 0);
}

static void end_pass(struct gn_folder_scan *s)
{
    gn_buffer_fini(&s->stack, s->local.store->alloc);
    s->stack = (struct gn_buffer){0};
    gn_map_fini(&s->reached);
    gn_map_fini(&s->touched);
    s->full = s->check_started = s->has_dirty = false;
}

void gn_folder_scan_reset(struct gn_folder_scan *s)
{
    end_pass(s);
    gn_map_fini(&s->replaced_private);
}

static void report(struct gn_folder_scan *s, const char *path, enum gn_folder_reason reason, enum gn_err err)
{
    /* The listing of the parent clears the problem, so the path must be examined again after it. */
    const struct gn_folder_path_id id = gn_folder_path_id(gn_slice_str(path));
    (void)gn_map_remove(&s->reached, &id);
    s->check.unreadable += s->check_started && reason == GN_FOLDER_UNREADABLE ? 1U : 0U;
    const enum gn_folder_table table = reason == GN_FOLDER_LOCAL_CHANGE ? GN_FOLDER_T_LOCAL
                                       : reason >= GN_FOLDER_SKIPPED    ? GN_FOLDER_T_SKIPPED
                                                                        : GN_FOLDER_T_UNREADABLE;
    gn_folder_problems_set(s->local.store, table,
                           (struct gn_folder_problem){.path = path, .reason = reason, .error = err});
}

static void scan_later(struct gn_folder_scan *s, const char *path)
{
    gn_folder_dirty_add(s->local.dirty, path, s->local.tree->now + GN_FOLDER_QUIET);
}

/* Handles a failure to read a path that existed a moment ago. */
static void read_failed(struct gn_folder_scan *s, const char *path, enum gn_err err)
{
    if (path[0] != '\0' && (err == GN_E_NOT_FOUND || err == GN_E_CHANGED))
        scan_later(s, path);
    else
        report(s, path, GN_FOLDER_UNREADABLE, err);
}

/* ---- Directories ---- */

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* Pushes the listed names, and the children in the database that the listing lacks. */
static void push_children(struct gn_folder_scan *s, const char *dir, const struct gn_buffer *listing, size_t count)
{
    struct gn_folder_store *store = s->local.store;
    const char **names = gn_folder_store_scratch(store, count * sizeof *names);
    const char *name = (const char *)gn_buffer_slice(listing).data;
    if (!names)
        return;
    for (size_t i = 0; i < count; i++, name += strlen(name) + 1U)
        names[i] = name;
    qsort(names, count, sizeof *names, compare_names);
    struct gn_folder_cursor c = gn_folder_store_cursor(store, gn_folder_key_children(GN_FOLDER_T_ROWS, dir));
    while (gn_folder_store_next(store, &c)) {
        const char *path = gn_folder_index_child(s->local.index, dir, &c);
        name = gn_folder_path_name(path);
        if (!bsearch(&name, names, count, sizeof *names, compare_names))
            gn_folder_store_push(store, &s->stack, path, UNLISTED);
    }
    while (count > 0) {
        gn_folder_store_push(store, &s->stack, gn_folder_store_join(store, dir, gn_slice_str(names[--count])), LISTED);
        gn_folder_store_release(store, c.mark);
    }
}

static void enter_dir(struct gn_folder_scan *s, const char *dir)
{
    struct gn_folder_tree *tree = s->local.tree;
    struct gn_buffer listing = {0};
    size_t count = 0;
    /* The watch is added first, so that every entry is either listed or reported. */
    enum gn_err err = tree->disk.watch(tree->disk.ctx, dir);
    if (err != GN_OK && err != GN_E_NOT_FOUND && err != GN_E_PERMISSION)
        tree->polling = true;
    err = gn_folder_tree_list(tree, dir, &listing, &count);
    if (err == GN_OK) {
        gn_folder_problems_clear_children(s->local.store, dir);
        push_children(s, dir, &listing, count);
    } else {
        read_failed(s, dir, err);
    }
    gn_buffer_fini(&listing, s->local.store->alloc);
}

/* ---- Changed paths ---- */

/* Returns the attributes of a path. An attribute that the disk reports as it did for `base` keeps its synced value,
 * because the disk may be unable to store that value. */
static struct gn_folder_content attributes_of(const struct gn_folder_scan *s, const struct gn_folder_stat *st,
                                              const struct gn_folder_base *base)
{
    struct gn_folder_content c = {
        .kind = st->kind, .mode = gn_folder_changes_mode(s->local.tree, st, base), .mtime_ns = st->mtime_ns};
    if (base->content.kind == st->kind && st->mtime_ns == base->stat.mtime_ns)
        c.mtime_ns = base->content.mtime_ns;
    c.mode &= st->kind == GN_FOLDER_FILE  ? GN_FOLDER_MODE_EXEC | GN_FOLDER_MODE_PRIVATE
              : st->kind == GN_FOLDER_DIR ? GN_FOLDER_MODE_PRIVATE
                                          : 0U;
    return c;
}

/* A file may have been renamed before its old name was used again, and the scan may reach the new name later. */
static void note_replaced(struct gn_folder_scan *s, const struct gn_folder_content *old)
{
    const uint8_t *earlier = gn_map_get(&s->replaced_private, &old->root);
    const uint8_t mode = (old->mode | (earlier ? *earlier : 0U)) & GN_FOLDER_MODE_PRIVATE;
    if (!s->local.tree->stores_modes && old->kind == GN_FOLDER_FILE && mode != 0)
        gn_folder_store_fail(s->local.store, gn_map_set(&s->replaced_private, &old->root, &mode));
}

/* Returns the protection of a file with this root. On a disk without permissions, a moved or copied file has no other
 * source for its mode. */
static uint8_t protection_elsewhere(struct gn_folder_scan *s, const struct gn_folder_root *root)
{
    const uint8_t place = GN_FOLDER_IN_TREE;
    struct gn_folder_key prefix = gn_folder_key_root(GN_FOLDER_T_ROOTS, root);
    struct gn_folder_row twin;
    const uint8_t *replaced = gn_map_get(&s->replaced_private, root);
    if (replaced)
        return *replaced;
    gn_folder_key_add(&prefix, &place, 1);
    struct gn_folder_cursor c = gn_folder_store_cursor(s->local.store, prefix);
    if (!gn_folder_store_next(s->local.store, &c))
        return 0;
    gn_folder_index_load(s->local.index, &twin, (const char *)c.value.data);
    return twin.base.content.mode & GN_FOLDER_MODE_PRIVATE;
}

/* Returns the protection of the other members' versions if the database lacks the file, as after a restore. */
static uint8_t protection_on_members(const struct gn_folder_row *row)
{
    uint8_t mode = 0;
    for (size_t i = 0; i < row->records_len && row->base.content.kind != GN_FOLDER_FILE; i++)
        mode |= row->records[i].record.content.mode & GN_FOLDER_MODE_PRIVATE;
    return mode;
}

/* Decides whether a file with the hash `root` is the damaged file of `known`, which may be the row itself. */
static void judge_bytes(struct gn_folder_scan *s, struct gn_folder_row *row, const struct gn_folder_row *known,
                        const struct gn_folder_stat *st, const struct gn_folder_root *root)
{
    const struct gn_folder_path_id id = gn_folder_path_id(gn_slice_str(row->path));
    const bool is_known = gn_folder_damage_is_known(&known->base, st, root);
    const bool is_new =
        !is_known && memcmp(root, &known->base.content.root, sizeof *root) != 0 &&
        gn_folder_damage_is_possible(&s->local, known, row->path, st, gn_map_get(&s->touched, &id) != NULL);
    row->base.doubtful = is_new || (is_known && known->base.doubtful);
    row->base.damaged = is_new || is_known;
    s->local.tree->damage_found += is_new ? 1U : 0U;
}

/* Finds the content of a file, and updates the row's `damaged`. A file below a moved directory keeps its fingerprint,
 * and is not hashed again. */
static enum gn_err read_file(struct gn_folder_scan *s, struct gn_folder_content *out, struct gn_folder_row *row,
                             const struct gn_folder_stat *st)
{
    struct gn_folder_row origin;
    struct gn_folder_stat hashed = *st;
    struct gn_folder_root root;
    bool moved = gn_folder_index_by_inode(s->local.index, &origin, st->inode) && strcmp(origin.path, row->path) != 0;
    if (moved && gn_folder_stat_eq(&origin.base.stat, st)) {
        const struct gn_folder_dirty_path *dirty = gn_folder_dirty_find(s->local.dirty, origin.path);
        if (!dirty || !dirty->written) {
            *out = origin.base.content;
            row->base.damaged = origin.base.damaged;
            row->base.doubtful = origin.base.doubtful;
            s->found_moves = true;
            return GN_OK;
        }
    }
    const bool is_origin = moved && origin.base.stat.size == st->size && origin.base.stat.mtime_ns == st->mtime_ns;
    if (gn_folder_tree_is_recent(s->local.tree, st->ctime_ns, SETTLE_NS)) {
        s->moves_due = is_origin ? s->local.tree->now + 2U * GN_FOLDER_QUIET : s->moves_due;
        return GN_E_CHANGED;
    }
    const enum gn_err err = gn_folder_tree_hash(s->local.tree, row->path, &root, &hashed);
    if (err != GN_OK || !gn_folder_stat_eq(&hashed, st))
        return err != GN_OK ? err : GN_E_CHANGED;
    const struct gn_folder_row *known = is_origin ? &origin : row;
    judge_bytes(s, row, known, st, &root);
    if (row->base.damaged)
        root = known->base.content.root;
    moved = moved && memcmp(&origin.base.content.root, &root, sizeof root) == 0;
    s->found_moves = s->found_moves || moved;
    *out = attributes_of(s, st, moved && row->base.content.kind != GN_FOLDER_FILE ? &origin.base : &row->base);
    out->length = st->size;
    out->root = root;
    const bool is_new =
        row->base.content.kind != GN_FOLDER_FILE || memcmp(&row->base.content.root, &root, sizeof root) != 0;
    if (!s->local.tree->stores_modes && is_new)
        out->mode |= protection_on_members(row) | protection_elsewhere(s, &root);
    return GN_OK;
}

static bool is_unchanged(const struct gn_folder_content *a, const struct gn_folder_content *b)
{
    return gn_folder_content_eq(a, b) && a->mode == b->mode &&
           (a->kind != GN_FOLDER_FILE || a->mtime_ns == b->mtime_ns);
}

/* Updates the base of a path whose fingerprint has changed. Returns false if the path could not be read. */
static bool update_base(struct gn_folder_scan *s, struct gn_folder_row *row, const struct gn_folder_stat *st)
{
    GN_CHECK(st->kind >= GN_FOLDER_FILE && st->kind <= GN_FOLDER_SYMLINK);
    struct gn_folder_tree *tree = s->local.tree;
    const bool has_other_mode = st->kind == row->base.stat.kind && st->mode != row->base.stat.mode;
    if (has_other_mode && !tree->stores_modes &&
        tree->probed_at != tree->now) /* A user's chmod must not be dropped by mistake. */
        gn_folder_tree_probe(tree);
    struct gn_folder_content content = attributes_of(s, st, &row->base);
    char target[GN_FOLDER_TARGET_MAX + 1U];
    enum gn_err err = GN_OK;
    target[0] = '\0';
    if (!tree->probed && has_other_mode) {
        err = GN_E_AGAIN; /* It is not known yet whether the mode comes from a user or from mount options. */
    } else if (st->kind == GN_FOLDER_FILE) {
        err = gn_folder_changes_await_database(&s->local, row->path) ? GN_E_CHANGED : read_file(s, &content, row, st);
    } else if (st->kind == GN_FOLDER_SYMLINK) {
        err = gn_folder_tree_is_recent(tree, st->ctime_ns, 0) ? GN_E_CHANGED
                                                              : tree->disk.read_link(tree->disk.ctx, row->path, target);
        if (err == GN_OK && target[0] == '\0')
            err = GN_E_INVALID;
        if (err == GN_OK)
            gn_folder_content_set_target(&content, gn_slice_str(target));
    }
    if (err != GN_OK) {
        read_failed(s, row->path, err);
        return false;
    }
    if (row->base.content.kind == GN_FOLDER_ABSENT && gn_folder_shelf_take(&s->local, row, &content, st))
        content = row->base.content;
    row->base.stat = *st;
    row->base.damaged = row->base.damaged && st->kind == GN_FOLDER_FILE;
    if (is_unchanged(&content, &row->base.content) && !(row->base.unpublished && s->local.author->writable)) {
        row->base.missing = false;
        gn_folder_index_save(s->local.index, row);
        return true;
    }
    /* A merged file, or a change that caused no event on a watched disk, may be old. */
    if (s->full && st->ctime_ns > 0 && (tree->store->meta.joining || tree->store->unwatched_since == 0))
        gn_folder_history_expect(row, (uint64_t)st->ctime_ns / 1000000000U);
    note_replaced(s, &row->base.content);
    gn_folder_changes_publish(&s->local, row, &content, gn_slice_str(target));
    return true;
}

/* Reads a file whose fingerprint matches its base. */
static void look_for_damage(struct gn_folder_scan *s, struct gn_folder_row *row)
{
    GN_CHECK(row->base.stat.ctime_ns != GN_FOLDER_UNVERIFIED);
    s->local.tree->disk.uncache(s->local.tree->disk.ctx, row->path);
    const enum gn_err err = gn_folder_damage_verify(&s->local, row);
    if (err != GN_OK && err != GN_E_CORRUPT) {
        read_failed(s, row->path, err);
    } else if (s->check_started) {
        s->check.files++;
        s->check.bytes += row->base.content.length;
        s->check.damaged += err == GN_E_CORRUPT ? 1U : 0U;
    }
}

/* Completes a fingerprint of 0.9.0. Publishing the protection would conflict with every edit of an absent member. */
static void learn_protection(struct gn_folder_scan *s, struct gn_folder_row *row, const struct gn_folder_stat *st)
{
    struct gn_folder_stat *stored = &row->base.stat;
    if (stored->kind != st->kind || !gn_folder_mode_is_protected(st->mode) || (stored->mode & GN_FOLDER_MODE_PROTECTED))
        return;
    stored->mode |= GN_FOLDER_MODE_PROTECTED;
    gn_folder_index_save(s->local.index, row);
}

static void visit_present(struct gn_folder_scan *s, struct gn_folder_row *row, const struct gn_folder_stat *st,
                          enum origin origin)
{
    const struct gn_folder_meta *meta = &s->local.store->meta;
    const struct gn_folder_base *base = &row->base;
    if (st->kind == GN_FOLDER_SPECIAL || st->kind == GN_FOLDER_MOUNT) {
        report(s, row->path, GN_FOLDER_SKIPPED, GN_OK);
        return;
    }
    if (!meta->knows_protection)
        learn_protection(s, row, st);
    const bool has_changed = !gn_folder_stat_eq(&base->stat, st) || base->stat.mode != st->mode;
    if (has_changed || base->missing || (base->unpublished && s->local.author->writable)) {
        if (st->size > GN_FOLDER_LENGTH_MAX ||
            (base->content.kind == GN_FOLDER_ABSENT && meta->files + meta->dirs >= GN_FOLDER_ENTRIES_MAX)) {
            report(s, row->path, GN_FOLDER_OVER_LIMIT, GN_E_LIMIT);
            return;
        }
        if (!gn_folder_index_has_parent(s->local.index, row->path) || !update_base(s, row, st))
            return;
    } else if (st->kind == GN_FOLDER_FILE &&
               (origin == SUSPECT || (origin == LISTED && (s->check_started || (s->full && base->damaged))))) {
        look_for_damage(s, row);
    }
    if (base->unpublished && !gn_folder_problems_has(s->local.store, GN_FOLDER_T_LOCAL, row->path))
        report(s, row->path, GN_FOLDER_LOCAL_CHANGE, GN_OK);
    if (strchr(row->path, '/') && strcmp(gn_folder_path_name(row->path), GN_FOLDER_SHARED_IGNORE) == 0)
        report(s, row->path, GN_FOLDER_NESTED_RULES, GN_OK);
    if (st->kind == GN_FOLDER_DIR)
        enter_dir(s, row->path);
}

static void note_reached(struct gn_folder_scan *s, const char *dir, bool examined)
{
    if (!s->has_dirty)
        return;
    const struct gn_folder_path_id id = gn_folder_path_id(gn_slice_str(dir));
    gn_folder_store_fail(s->local.store, gn_map_set(&s->reached, &id, &examined));
}

static bool was_reached(const struct gn_folder_scan *s, const char *path, enum origin origin)
{
    if (gn_map_len(&s->reached) == 0)
        return false;
    const struct gn_folder_path_id id = gn_folder_path_id(gn_slice_str(path));
    const bool *examined = gn_map_get(&s->reached, &id);
    return examined && (*examined || origin == PARENT);
}

static void visit_row(struct gn_folder_scan *s, struct gn_folder_row *row, enum origin origin)
{
    const enum gn_folder_kind had = row->base.content.kind;
    struct gn_folder_stat st = {0};
    enum gn_err err = GN_OK;
    if (origin == LISTED)
        err = gn_folder_tree_stat(s->local.tree, row->path, &st);
    else if (origin >= DIRTY || had != GN_FOLDER_ABSENT)
        err = gn_folder_tree_stat_exact(s->local.tree, row->path, &st);
    if (st.kind != GN_FOLDER_ABSENT && strcmp(row->path, ".git") == 0)
        gn_folder_tree_guard_trash(s->local.tree);
    if (origin == PARENT || st.kind == GN_FOLDER_DIR || had == GN_FOLDER_DIR)
        note_reached(s, row->path, true);
    if (gn_folder_rules_ignore(s->local.rules, row->path, st.kind != GN_FOLDER_ABSENT ? st.kind : had)) {
        if (had != GN_FOLDER_ABSENT)
            gn_folder_shelf_put(&s->local, row->path);
        if (st.kind != GN_FOLDER_ABSENT && gn_folder_rules_is_unselected(s->local.rules, row->path, st.kind))
            report(s, row->path, GN_FOLDER_UNSELECTED, GN_OK);
    } else if (err != GN_OK) {
        /* A name that this disk cannot store is a problem of the applier, and not of the scan. */
        if (origin == LISTED || had != GN_FOLDER_ABSENT || (err != GN_E_INVALID && err != GN_E_LIMIT))
            report(s, row->path, GN_FOLDER_UNREADABLE, err);
    } else if (st.kind != GN_FOLDER_DIR && gn_folder_dirty_find(s->local.dirty, row->path)) {
        return;
    } else if (st.kind == GN_FOLDER_ABSENT ||
               (had == GN_FOLDER_DIR && (st.kind == GN_FOLDER_FILE || st.kind == GN_FOLDER_SYMLINK))) {
        if (had != GN_FOLDER_ABSENT) {
            gn_folder_index_mark_missing(s->local.index, row->path);
            s->found_missing = true;
        }
    } else {
        visit_present(s, row, &st, origin);
    }
}

/* Reports a path that no record can name, unless it is ignored or belongs to an engine. */
static void visit_invalid(struct gn_folder_scan *s, const char *path)
{
    struct gn_folder_stat st;
    if (strcmp(gn_folder_path_name(path), GN_FOLDER_OWN_DIR) == 0 ||
        gn_folder_rules_ignore(s->local.rules, path, GN_FOLDER_DIR))
        return;
    if (strlen(path) > GN_FOLDER_PATH_MAX)
        report(s, path, GN_FOLDER_OVER_LIMIT, GN_E_LIMIT);
    else if (gn_folder_tree_stat(s->local.tree, path, &st) != GN_OK || st.kind != GN_FOLDER_ABSENT)
        report(s, path, GN_FOLDER_OVER_LIMIT, GN_E_INVALID);
}

static void visit(struct gn_folder_scan *s, const char *path, enum origin origin)
{
    struct gn_folder_store *store = s->local.store;
    struct gn_folder_row row;
    if (path[0] == '\0') {
        enter_dir(s, path);
        return;
    }
    if (was_reached(s, path, origin))
        return;
    if (origin >= DIRTY) {
        const char *parent = gn_folder_store_string(store, gn_folder_path_parent(path));
        gn_folder_problems_clear(store, GN_FOLDER_T_UNREADABLE, path);
        gn_folder_problems_clear(store, GN_FOLDER_T_SKIPPED, path);
        if (!gn_folder_index_has_parent(s->local.index, path)) {
            if (origin == PARENT)
                note_reached(s, path, false);
            gn_folder_store_push(store, &s->stack, parent, PARENT);
            return;
        }
        /* A removed directory may have lost its last ignored file. */
        gn_folder_index_load(s->local.index, &row, parent);
        if (gn_folder_plan_path(&s->local.index->actors, &row).action == GN_FOLDER_DO_REMOVE)
            gn_folder_index_review(s->local.index, &row);
    }
    if (!gn_folder_path_ok(gn_slice_str(path))) {
        visit_invalid(s, path);
        return;
    }
    gn_folder_index_load(s->local.index, &row, path);
    if (s->full)
        gn_folder_index_migrate(s->local.index, &row);
    /* Unavailable content has its own retries. Each request hides the problem until all members have responded. */
    const bool is_due = s->full && gn_folder_problems_failure(store, path).reason != GN_FOLDER_UNAVAILABLE;
    if (is_due || gn_folder_problems_has(store, GN_FOLDER_T_WAITING, path))
        gn_folder_index_review(s->local.index, &row);
    visit_row(s, &row, origin);
}

/* ---- Passes ---- */

/* A long write or a mapped file changes bytes after the timestamps were set. */
static void distrust_fingerprint(struct gn_folder_scan *s, const char *path)
{
    struct gn_folder_row row;
    gn_folder_index_load(s->local.index, &row, path);
    if (row.base.content.kind == GN_FOLDER_FILE) {
        row.base.stat.ctime_ns = GN_FOLDER_UNVERIFIED;
        row.base.damaged = false;
        gn_folder_index_save(s->local.index, &row);
    }
}

/* The file may have been renamed before the write, so the base of its old path must not be trusted either. */
static void distrust_origin(struct gn_folder_scan *s, const char *path)
{
    struct gn_folder_row origin;
    struct gn_folder_stat st;
    if (gn_folder_path_ok(gn_slice_str(path)) && gn_folder_tree_stat(s->local.tree, path, &st) == GN_OK &&
        st.kind == GN_FOLDER_FILE && gn_folder_index_by_inode(s->local.index, &origin, st.inode) &&
        origin.base.stat.ctime_ns != GN_FOLDER_UNVERIFIED)
        distrust_fingerprint(s, origin.path);
}

static void push_dirty(void *data, const struct gn_folder_dirty_path *p)
{
    struct gn_folder_scan *s = data;
    const size_t mark = s->local.store->scratch_used;
    gn_folder_store_push(s->local.store, &s->stack, p->path, p->suspect || s->check_started ? SUSPECT : DIRTY);
    gn_map_fini(&s->reached);
    s->has_dirty = true;
    if (p->written) {
        distrust_fingerprint(s, p->path);
        distrust_origin(s, p->path);
    } else if (p->had_event) {
        const struct gn_folder_path_id id = gn_folder_path_id(gn_slice_str(p->path));
        void *unused;
        if (gn_map_add(&s->touched, &unused, &id) == GN_E_NO_MEMORY)
            gn_folder_store_fail(s->local.store, GN_E_NO_MEMORY);
    }
    gn_folder_store_release(s->local.store, mark);
}

static void push_busy(void *data, const char *path)
{
    struct gn_folder_scan *s = data;
    gn_folder_store_push(s->local.store, &s->stack, path, BUSY);
}

gn_time_us gn_folder_scan_rules(struct gn_folder_scan *s, const char *path)
{
    const struct gn_folder_dirty_path *dirty = gn_folder_dirty_find(s->local.dirty, path);
    GN_CHECK(gn_folder_path_is_rules(path));
    if (dirty && dirty->due > s->local.tree->now)
        return dirty->due;
    if (dirty && dirty->written)
        distrust_fingerprint(s, path);
    gn_folder_dirty_remove(s->local.dirty, path);
    gn_map_fini(&s->reached);
    visit(s, path, DIRTY);
    dirty = gn_folder_dirty_find(s->local.dirty, path);
    return dirty ? dirty->due : GN_TIME_NEVER;
}

static gn_time_us next_full_scan(const struct gn_folder_scan *s)
{
    return s->local.dirty->everything ? 0 : s->full_at + GN_MINUTES(s->local.tree->polling ? 1 : 60);
}

gn_time_us gn_folder_scan_deadline(const struct gn_folder_scan *s)
{
    return s->stack.len > 0 ? 0 : gn_time_min(s->local.dirty->due, next_full_scan(s));
}

bool gn_folder_scan_step(struct gn_folder_scan *s)
{
    GN_CHECK(s->local.rules->state == GN_FOLDER_RULES_READY || s->local.rules->state == GN_FOLDER_RULES_CHANGED);
    GN_CHECK(s->full || !s->check_started);
    struct gn_folder_store *store = s->local.store;
    struct gn_folder_tree *tree = s->local.tree;
    if (tree->now < gn_folder_scan_deadline(s))
        return false;
    if (s->stack.len == 0) {
        s->found_moves = s->found_missing = false;
        s->files_before = store->meta.files;
    }
    if (!s->full && tree->now >= next_full_scan(s)) {
        s->full = true;
        s->full_wall_s = store->wall_s;
        gn_map_fini(&s->reached);
        s->check_started = s->check.state == GN_FOLDER_CHECK_RUNNING;
        if (s->check_started)
            s->check = (struct gn_folder_check){.state = GN_FOLDER_CHECK_RUNNING};
        s->local.dirty->everything = tree->polling = false;
        (void)tree->disk.watch(tree->disk.ctx, GN_FOLDER_OWN_DIR);
        gn_folder_store_push(store, &s->stack, "", LISTED);
    }
    gn_folder_dirty_take(s->local.dirty, tree->now, push_dirty, s);
    gn_folder_dirty_list_unsampled(s->local.dirty, push_busy, s);
    const size_t mark = store->scratch_used;
    for (size_t i = 0; i < GN_FOLDER_STEP_PATHS && tree->bytes_read < GN_FOLDER_STEP_BYTES; i++) {
        uint8_t origin = 0;
        const char *path = gn_folder_store_pop(store, &s->stack, &origin);
        if (!path)
            break;
        if (origin == BUSY)
            gn_folder_changes_sample(&s->local, path);
        else
            visit(s, path, (enum origin)origin);
        gn_folder_store_release(store, mark);
    }
    if (s->stack.len > 0)
        return false;
    if (s->check_started)
        s->check.state = GN_FOLDER_CHECK_DONE;
    if (s->full) {
        s->full_at = tree->now;
        store->meta.knows_protection = 1;
        if (store->meta.joining && !s->local.dirty->everything)
            gn_folder_shelf_tidy(&s->local);
        store->meta.joining = store->meta.joining && s->local.dirty->everything;
    }
    end_pass(s);
    if (gn_folder_dirty_count(s->local.dirty) == 0 || gn_map_len(&s->replaced_private) > GN_FOLDER_DIRTY_MAX)
        gn_map_fini(&s->replaced_private);
    return true;
}

/* ---- Previews ---- */

static enum gn_err push_entries(const struct gn_folder_local *local, struct gn_buffer *stack, const char *dir)
{
    struct gn_folder_store *s = local->store;
    struct gn_buffer listing = {0};
    size_t count = 0;
    const enum gn_err err = gn_folder_tree_list(local->tree, dir, &listing, &count);
    const size_t mark = s->scratch_used;
    const char *name = (const char *)gn_buffer_slice(&listing).data;
    for (; err == GN_OK && s->error == GN_OK && count > 0; count--, name += strlen(name) + 1U) {
        const char *path = gn_folder_store_join(s, dir, gn_slice_str(name));
        if (gn_folder_path_ok(gn_slice_str(path)))
            gn_folder_store_push(s, stack, path, 0);
        gn_folder_store_release(s, mark);
    }
    gn_buffer_fini(&listing, s->alloc);
    return err;
}

struct preview {
    const struct gn_folder_local *local;
    gn_folder_problem_fn fn;
    void *data;
};

static bool preview_deletion(struct gn_folder_index *x, struct gn_folder_row *row, void *data)
{
    const struct preview *p = data;
    struct gn_folder_stat st;
    (void)x;
    if (!row->base.missing && row->base.content.kind != GN_FOLDER_DIR &&
        gn_folder_tree_stat(p->local->tree, row->path, &st) == GN_OK && st.kind == GN_FOLDER_ABSENT)
        p->fn(p->data, &(struct gn_folder_problem){
                           .path = row->path, .reason = GN_FOLDER_MAYBE_DELETED, .error = GN_E_NOT_FOUND});
    return true;
}

void gn_folder_scan_preview(const struct gn_folder_local *local, gn_folder_problem_fn fn, void *data)
{
    struct gn_folder_store *s = local->store;
    struct gn_buffer stack = {0};
    const size_t mark = s->scratch_used;
    gn_folder_store_fail(s, push_entries(local, &stack, ""));
    for (const char *path; (path = gn_folder_store_pop(s, &stack, NULL)); gn_folder_store_release(s, mark)) {
        struct gn_folder_row row;
        struct gn_folder_stat st = {0};
        enum gn_err err = gn_folder_tree_stat(local->tree, path, &st);
        if (gn_folder_rules_ignore(local->rules, path, st.kind))
            continue;
        if (err == GN_OK && st.kind == GN_FOLDER_DIR)
            err = push_entries(local, &stack, path);
        gn_folder_index_load(local->index, &row, path);
        if (err != GN_OK)
            fn(data, &(struct gn_folder_problem){.path = path, .reason = GN_FOLDER_UNREADABLE, .error = err});
        else if ((st.kind == GN_FOLDER_FILE || st.kind == GN_FOLDER_SYMLINK) &&
                 !gn_folder_stat_eq_moved(&st, &row.base.stat))
            fn(data, &(struct gn_folder_problem){.path = path, .reason = GN_FOLDER_LOCAL_CHANGE});
    }
    gn_buffer_fini(&stack, s->alloc);
    gn_folder_index_walk(local->index, "", preview_deletion, &(struct preview){local, fn, data});
}
