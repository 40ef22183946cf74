/* overlay/folder/undo.c - the commands that discard changes on this disk. */
#include "overlay/folder/undo.h"

#include <string.h>

#include "base/check.h"
#include "overlay/folder/damage.h"
#include "overlay/folder/path.h"
#include "overlay/folder/plan.h"
#include "overlay/folder/problems.h"

#define RESTORED GN_FOLDER_TMP_DIR "/restored"

/* Returns GN_E_CHANGED if the disk has something else than the row's base. */
static enum gn_err check_base(struct gn_folder_trash *t, const struct gn_folder_row *row)
{
    const struct gn_folder_dirty_path *dirty = gn_folder_dirty_find(t->local.dirty, row->path);
    struct gn_folder_stat st;
    const enum gn_err err = gn_folder_tree_stat(t->local.tree, row->path, &st);
    if (err != GN_OK || (row->base.missing && st.kind == GN_FOLDER_ABSENT))
        return err;
    return gn_folder_stat_eq(&st, &row->base.stat) && !row->base.missing && !(dirty && dirty->written) ? GN_OK
                                                                                                       : GN_E_CHANGED;
}

/* Moves the row's file or link to the trash, if it has one. Returns GN_E_EXISTS for a directory. */
static enum gn_err discard(struct gn_folder_trash *t, const struct gn_folder_row *row)
{
    struct gn_folder_tree *tree = t->local.tree;
    enum gn_err err = check_base(t, row);
    if (err != GN_OK || row->base.content.kind == GN_FOLDER_ABSENT || row->base.missing)
        return err;
    if (row->base.content.kind == GN_FOLDER_DIR)
        return GN_E_EXISTS;
    const uint64_t serial = ++tree->store->meta.trash_serial;
    err = gn_folder_tree_rename(tree, row->path, gn_folder_trash_slot(tree->store, serial, row->path));
    if (err == GN_OK) {
        gn_folder_trash_add(t, serial, row, true);
        gn_folder_dirty_add(t->local.dirty, row->path, tree->now + GN_FOLDER_QUIET);
    }
    return err;
}

/* ---- Conflicts ---- */

enum gn_err gn_folder_undo_resolve(struct gn_folder_trash *t, const char *copy, bool keep_copy)
{
    char original[GN_FOLDER_PATH_MAX + 1U];
    struct gn_folder_row copy_row, row;
    uint64_t restored = 0;
    gn_folder_index_load(t->local.index, &copy_row, copy);
    if (!gn_folder_problems_has(t->local.store, GN_FOLDER_T_CONFLICTS, copy) || copy_row.base.missing ||
        !gn_folder_path_original(original, copy))
        return GN_E_NOT_FOUND;
    if (!keep_copy)
        return discard(t, &copy_row);
    if (strlen(gn_folder_path_name(copy)) + 3U >= GN_FOLDER_NAME_MAX || strlen(copy) + 3U >= GN_FOLDER_PATH_MAX)
        return GN_E_LIMIT;
    gn_folder_index_load(t->local.index, &row, original);
    enum gn_err err = check_base(t, &copy_row);
    if (err == GN_OK && gn_folder_damage_verify(&t->local, &copy_row) == GN_E_CORRUPT)
        err = GN_E_CORRUPT;
    if (err == GN_OK)
        err = discard(t, &row);
    if (err != GN_OK)
        return err;
    err = gn_folder_tree_rename(t->local.tree, copy, original);
    if (err != GN_OK && row.base.content.kind != GN_FOLDER_ABSENT)
        (void)gn_folder_trash_restore(t, original, &restored);
    gn_folder_dirty_add(t->local.dirty, copy, t->local.tree->now + GN_FOLDER_QUIET);
    gn_folder_dirty_add(t->local.dirty, original, t->local.tree->now + GN_FOLDER_QUIET);
    return err;
}

/* ---- Earlier states ---- */

/* The role of a path in a rewind. */
enum role {
    IS_RESTORED = 1, /* The path has its earlier content, or its failure was reported. */
    IS_OBSTRUCTED,   /* The trash has the earlier content, but a newer directory or parent is in the way. */
    IS_OBSTACLE,     /* The path was a directory, and is a file now. */
};

struct rewind {
    struct gn_folder_trash *trash;
    struct gn_folder_store *store;
    gn_wall_s at;
    struct gn_map roles;       /* Maps the id of a path to its role, as one byte. */
    struct gn_buffer new_dirs; /* A stack of the directories that did not exist at that time. */
    bool keeps_new;            /* A file of that time is gone, so each new file may be its only copy. */
    struct gn_folder_rewound *result;
};

static uint8_t role_of(const struct rewind *r, const char *path)
{
    const struct gn_folder_path_id id = gn_folder_path_id(gn_slice_str(path));
    const uint8_t *role = gn_map_get(&r->roles, &id);
    return role ? *role : 0;
}

static void set_role(struct rewind *r, const char *path, uint8_t role)
{
    const struct gn_folder_path_id id = gn_folder_path_id(gn_slice_str(path));
    gn_folder_store_fail(r->store, gn_map_set(&r->roles, &id, &role));
}

static void skip_path(struct rewind *r, const char *path, enum gn_folder_reason reason, enum gn_err err)
{
    r->result->skipped++;
    if (r->result->on_skipped)
        r->result->on_skipped(r->result->data,
                              &(struct gn_folder_problem){.path = path, .reason = reason, .error = err});
}

/* The version stays in the trash, so that the user can go back and forth between several times. */
static enum gn_err copy_version(struct gn_folder_tree *tree, const struct gn_folder_trash_entry *e)
{
    const struct gn_folder_disk *disk = &tree->disk;
    char target[GN_FOLDER_TARGET_MAX + 1U];
    struct gn_folder_root root;
    struct gn_folder_stat st;
    (void)disk->remove_file(disk->ctx, RESTORED);
    if (e->content.kind == GN_FOLDER_SYMLINK) {
        const enum gn_err err = disk->read_link(disk->ctx, e->slot, target);
        return err != GN_OK ? err : disk->make_link(disk->ctx, RESTORED, target);
    }
    enum gn_err err = disk->copy(disk->ctx, e->slot, RESTORED);
    if (err == GN_OK)
        err = gn_folder_tree_hash(tree, RESTORED, &root, &st);
    if (err == GN_OK && memcmp(&root, &e->content.root, sizeof root) != 0)
        err = GN_E_CORRUPT;
    return err != GN_OK ? err
                        : gn_folder_tree_set_attributes(tree, RESTORED, e->slot, e->content.mode, e->content.mtime_ns);
}

/* Returns true if the row is a directory, or if one of its parents is a file or a link. Marks that parent. */
static bool find_obstacle(struct rewind *r, const struct gn_folder_row *row)
{
    if (row->base.content.kind != GN_FOLDER_ABSENT)
        return gn_folder_base_is_dir(&row->base);
    for (struct gn_slice dir = gn_folder_path_parent(row->path); dir.len > 0;) {
        struct gn_folder_row parent;
        gn_folder_index_load(r->trash->local.index, &parent, gn_folder_store_string(r->store, dir));
        if (parent.base.content.kind == GN_FOLDER_DIR || parent.base.missing)
            return false;
        if (parent.base.content.kind != GN_FOLDER_ABSENT) {
            if (role_of(r, parent.path) == 0)
                set_role(r, parent.path, IS_OBSTACLE);
            return true;
        }
        dir = gn_folder_path_parent(parent.path);
    }
    return false;
}

/* An obstructed path is only marked. The function is called for it again when the newer paths have been removed. */
static void restore_version(struct rewind *r, const struct gn_folder_trash_entry *e)
{
    struct gn_folder_tree *tree = r->trash->local.tree;
    const bool was_obstructed = role_of(r, e->path) == IS_OBSTRUCTED;
    struct gn_folder_row row;
    gn_folder_index_load(r->trash->local.index, &row, e->path);
    if (r->store->error != GN_OK || (!row.base.missing && gn_folder_content_eq(&row.base.content, &e->content))) {
        set_role(r, e->path, IS_RESTORED);
        return;
    }
    enum gn_err err = copy_version(tree, e);
    const bool is_lost = !was_obstructed && (err == GN_E_NOT_FOUND || err == GN_E_CORRUPT);
    const bool is_obstructed = err == GN_OK && !was_obstructed && find_obstacle(r, &row);
    if (err == GN_OK && !is_obstructed && !was_obstructed)
        err = discard(r->trash, &row);
    if (err == GN_OK && !is_obstructed)
        err = gn_folder_trash_put_back(r->trash, RESTORED, e->path);
    if (err != GN_OK || is_obstructed)
        (void)tree->disk.remove_file(tree->disk.ctx, RESTORED);
    if (is_lost)
        return;
    set_role(r, e->path, is_obstructed ? IS_OBSTRUCTED : IS_RESTORED);
    r->result->restored += err == GN_OK && !is_obstructed ? 1U : 0U;
    r->keeps_new = r->keeps_new || err != GN_OK;
    if (err != GN_OK) /* A parent that is a file causes GN_E_NOT_FOUND. */
        skip_path(r, e->path, GN_FOLDER_UNWRITABLE, err == GN_E_NOT_FOUND ? GN_E_EXISTS : err);
}

/* Restores the paths at or below `path` that have the role `role`. Later files than `last` are not considered. */
static void restore_versions(struct rewind *r, const char *path, uint64_t last, uint8_t role)
{
    struct gn_folder_trash_entry e;
    for (struct gn_folder_cursor c = gn_folder_trashed_from(r->store, 0);
         gn_folder_trashed_next(r->store, &c, &e) && e.serial <= last;) {
        if (e.since <= r->at && r->at < e.trashed_at && e.content.kind != GN_FOLDER_ABSENT &&
            gn_folder_path_within(e.path, path) && !gn_folder_path_is_rules(e.path) && role_of(r, e.path) == role &&
            !gn_folder_rules_ignore(r->trash->local.rules, e.path, e.content.kind))
            restore_version(r, &e);
    }
}

static bool is_new_path(const struct rewind *r, const struct gn_folder_row *row)
{
    const uint8_t role = role_of(r, row->path);
    return role == IS_OBSTACLE ||
           (role == IS_OBSTRUCTED ? row->base.content.kind == GN_FOLDER_DIR : role == 0 && row->created_at > r->at);
}

/* Reports an old path that has changed since, and whose earlier content the trash lacks. */
static void survey_row(struct rewind *r, const struct gn_folder_row *row)
{
    const enum gn_folder_kind kind = row->base.content.kind;
    const bool is_held = row->base.missing && kind != GN_FOLDER_DIR;
    if (role_of(r, row->path) != 0 || is_new_path(r, row) || (row->changed_at <= r->at && !is_held) ||
        gn_folder_rules_ignore(r->trash->local.rules, row->path, kind))
        return;
    skip_path(r, row->path, GN_FOLDER_NO_VERSION, GN_OK);
    r->keeps_new = r->keeps_new || is_held || kind == GN_FOLDER_ABSENT || kind == GN_FOLDER_DIR;
}

static void remove_new_row(struct rewind *r, const struct gn_folder_row *row)
{
    const struct gn_folder_content *content = &row->base.content;
    if (content->kind == GN_FOLDER_ABSENT || row->base.missing || !is_new_path(r, row) ||
        gn_folder_rules_ignore(r->trash->local.rules, row->path, content->kind))
        return;
    if (content->kind == GN_FOLDER_DIR) {
        gn_folder_store_push(r->store, &r->new_dirs, row->path, 0);
    } else if (gn_folder_path_is_rules(row->path)) { /* The rules protect secrets. */
        skip_path(r, row->path, GN_FOLDER_NO_VERSION, GN_OK);
    } else if (r->keeps_new || content->mtime_ns / 1000000000 <= (int64_t)r->at) {
        skip_path(r, row->path, GN_FOLDER_MAYBE_RENAMED, GN_OK);
    } else {
        const enum gn_err err = discard(r->trash, row);
        r->result->removed += err == GN_OK ? 1U : 0U;
        if (err != GN_OK)
            skip_path(r, row->path, GN_FOLDER_UNWRITABLE, err);
    }
}

/* Calls `fn` for the rows at and below `path`, including those of removed paths. */
static void walk_rows(struct rewind *r, const char *path, void (*fn)(struct rewind *r, const struct gn_folder_row *row))
{
    static const enum gn_folder_table tables[] = {GN_FOLDER_T_ROWS, GN_FOLDER_T_REMOVED};
    struct gn_folder_index *x = r->trash->local.index;
    struct gn_buffer stack = {0};
    const size_t mark = r->store->scratch_used;
    for (; path; path = gn_folder_store_pop(r->store, &stack, NULL)) {
        struct gn_folder_row row;
        gn_folder_index_load(x, &row, path);
        fn(r, &row);
        for (size_t i = 0; i < GN_ARRAY_LEN(tables); i++) {
            struct gn_folder_cursor c = gn_folder_store_cursor(r->store, gn_folder_key_children(tables[i], path));
            while (gn_folder_store_next(r->store, &c))
                gn_folder_store_push(r->store, &stack, gn_folder_index_child(x, path, &c), 0);
        }
        gn_folder_store_release(r->store, mark);
    }
    gn_buffer_fini(&stack, r->store->alloc);
}

static void remove_new_dirs(struct rewind *r)
{
    const struct gn_folder_local *local = &r->trash->local;
    const struct gn_folder_disk *disk = &local->tree->disk;
    const size_t mark = r->store->scratch_used;
    for (const char *path; (path = gn_folder_store_pop(r->store, &r->new_dirs, NULL));
         gn_folder_store_release(r->store, mark)) {
        if (disk->remove_dir(disk->ctx, path) == GN_OK)
            gn_folder_dirty_add(local->dirty, path, local->tree->now);
    }
}

static bool has_unscanned_changes(const struct gn_folder_trash *t)
{
    const struct gn_folder_dirty *dirty = t->local.dirty;
    return dirty->everything || gn_folder_dirty_count(dirty) > dirty->busy;
}

enum gn_err gn_folder_undo_rewind(struct gn_folder_trash *t, const char *path, gn_wall_s at,
                                  struct gn_folder_rewound *out)
{
    struct gn_folder_store *s = t->local.store;
    struct rewind r = {.trash = t, .store = s, .at = at, .result = out};
    const uint64_t last = s->meta.trash_serial;
    struct gn_folder_row row;
    gn_folder_index_load(t->local.index, &row, path);
    if (at < s->meta.history_from || at > s->wall_s)
        return GN_E_EXPIRED;
    if (has_unscanned_changes(t))
        return GN_E_CHANGED;
    if (path[0] != '\0' && !row.stored_full && !row.stored_short)
        return GN_E_NOT_FOUND;
    gn_map_init(&r.roles, s->alloc, sizeof(struct gn_folder_path_id), sizeof(uint8_t), 0);
    restore_versions(&r, path, last, 0);
    walk_rows(&r, path, survey_row);
    walk_rows(&r, path, remove_new_row);
    remove_new_dirs(&r);
    restore_versions(&r, path, last, IS_OBSTRUCTED);
    gn_buffer_fini(&r.new_dirs, s->alloc);
    gn_map_fini(&r.roles);
    return GN_OK;
}

/* ---- A reader's changes ---- */

/* A base that is neither published nor marked as a local change counts as outdated. The planner then replaces a file
 * once the members' version has arrived, and removes a directory once it is empty. */
static enum gn_err revert_row(struct gn_folder_trash *t, struct gn_folder_row *row)
{
    const struct gn_folder_content goal = gn_folder_plan_path(&t->local.index->actors, row).goal;
    if (row->base.content.kind != GN_FOLDER_DIR && goal.kind != GN_FOLDER_FILE)
        return discard(t, row);
    const enum gn_err err = check_base(t, row);
    if (err == GN_OK) {
        row->base.unpublished = false;
        gn_folder_index_save(t->local.index, row);
    }
    return err;
}

enum gn_err gn_folder_undo_revert(struct gn_folder_trash *t, const char *path, uint64_t *count)
{
    struct gn_folder_store *s = t->local.store;
    enum gn_err failure = GN_OK;
    if (t->local.author->writable)
        return GN_E_REFUSED;
    if (has_unscanned_changes(t))
        return GN_E_CHANGED;
    struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_key_table(GN_FOLDER_T_LOCAL));
    while (gn_folder_store_next(s, &c)) {
        struct gn_folder_row row;
        gn_folder_index_load(t->local.index, &row, gn_folder_problems_decode(s, c.value).path);
        if (!gn_folder_path_within(row.path, path) || s->error != GN_OK)
            continue;
        const enum gn_err err = revert_row(t, &row);
        *count += err == GN_OK ? 1U : 0U;
        failure = err != GN_OK && err != GN_E_NOT_FOUND ? err : failure;
    }
    return failure;
}
