/* overlay/folder/undo.c - the commands that discard changes on this disk. */
#include "overlay/folder/undo.h"

#include <string.h>

#include "base/check.h"
#include "overlay/folder/damage.h"
#include "overlay/folder/path.h"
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

struct rewind {
    struct gn_folder_trash *trash;
    struct gn_folder_store *store;
    gn_wall_s at;
    struct gn_map restored; /* Ids of the paths that have their earlier content. */
    struct gn_folder_rewound *result;
    enum gn_err failure;
};

static void note_failure(struct rewind *r, enum gn_err err)
{
    r->failure = err != GN_OK ? err : r->failure;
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

static void restore_version(struct rewind *r, const struct gn_folder_trash_entry *e)
{
    struct gn_folder_tree *tree = r->trash->local.tree;
    const struct gn_folder_path_id id = gn_folder_path_id(gn_slice_str(e->path));
    struct gn_folder_row row;
    void *unused;
    gn_folder_index_load(r->trash->local.index, &row, e->path);
    if (gn_map_get(&r->restored, &id) || r->store->error != GN_OK)
        return;
    if (row.base.missing || !gn_folder_content_eq(&row.base.content, &e->content)) {
        enum gn_err err = copy_version(tree, e);
        if (err == GN_OK)
            err = discard(r->trash, &row);
        if (err == GN_OK)
            err = gn_folder_trash_put_back(r->trash, RESTORED, e->path);
        if (err != GN_OK) {
            (void)tree->disk.remove_file(tree->disk.ctx, RESTORED);
            note_failure(r, err == GN_E_NOT_FOUND || err == GN_E_CORRUPT ? GN_OK : err);
            return;
        }
        r->result->restored++;
    }
    gn_folder_store_fail(r->store, gn_map_add(&r->restored, &unused, &id));
}

/* Removes or counts a path that has changed since, and whose earlier content the trash lacks. */
static void settle_row(struct rewind *r, const struct gn_folder_row *row, struct gn_buffer *new_dirs)
{
    const struct gn_folder_path_id id = gn_folder_path_id(gn_slice_str(row->path));
    const struct gn_folder_content *content = &row->base.content;
    const bool is_new = row->created_at > r->at;
    if (gn_map_get(&r->restored, &id) || (is_new && (content->kind == GN_FOLDER_ABSENT || row->base.missing)))
        return;
    if (content->kind == GN_FOLDER_DIR && is_new)
        gn_folder_store_push(r->store, new_dirs, row->path, 0);
    const bool is_held = row->base.missing && content->kind != GN_FOLDER_DIR;
    if ((row->changed_at <= r->at && !is_held) ||
        gn_folder_rules_ignore(r->trash->local.rules, row->path, content->kind))
        return;
    /* A new path with an older mtime may be the new name of a file, and its only copy. The rules protect secrets. */
    if (!is_new || content->kind == GN_FOLDER_DIR || content->mtime_ns / 1000000000 <= (int64_t)r->at ||
        gn_folder_path_is_rules(row->path)) {
        r->result->skipped++;
        return;
    }
    const enum gn_err err = discard(r->trash, row);
    r->result->removed += err == GN_OK ? 1U : 0U;
    note_failure(r, err);
}

static void settle_rows(struct rewind *r, const char *path)
{
    static const enum gn_folder_table tables[] = {GN_FOLDER_T_ROWS, GN_FOLDER_T_REMOVED};
    const struct gn_folder_local *local = &r->trash->local;
    const struct gn_folder_disk *disk = &local->tree->disk;
    struct gn_buffer stack = {0}, new_dirs = {0};
    const size_t mark = r->store->scratch_used;
    for (; path; path = gn_folder_store_pop(r->store, &stack, NULL)) {
        struct gn_folder_row row;
        gn_folder_index_load(local->index, &row, path);
        settle_row(r, &row, &new_dirs);
        for (size_t i = 0; i < GN_ARRAY_LEN(tables); i++) {
            struct gn_folder_cursor c = gn_folder_store_cursor(r->store, gn_folder_key_children(tables[i], path));
            while (gn_folder_store_next(r->store, &c))
                gn_folder_store_push(r->store, &stack, gn_folder_index_child(local->index, path, &c), 0);
        }
        gn_folder_store_release(r->store, mark);
    }
    for (; (path = gn_folder_store_pop(r->store, &new_dirs, NULL)); gn_folder_store_release(r->store, mark)) {
        if (disk->remove_dir(disk->ctx, path) == GN_OK)
            gn_folder_dirty_add(local->dirty, path, local->tree->now);
    }
    gn_buffer_fini(&stack, r->store->alloc);
    gn_buffer_fini(&new_dirs, r->store->alloc);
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
    struct gn_folder_trash_entry e;
    struct gn_folder_row row;
    gn_folder_index_load(t->local.index, &row, path);
    if (at < s->meta.history_from || at > s->wall_s)
        return GN_E_EXPIRED;
    if (has_unscanned_changes(t))
        return GN_E_CHANGED;
    if (path[0] != '\0' && !row.stored_full && !row.stored_short)
        return GN_E_NOT_FOUND;
    gn_map_init(&r.restored, s->alloc, sizeof(struct gn_folder_path_id), 0, 0);
    for (struct gn_folder_cursor c = gn_folder_trashed_from(s, 0);
         gn_folder_trashed_next(s, &c, &e) && e.serial <= last;) {
        if (e.since <= at && at < e.trashed_at && e.content.kind != GN_FOLDER_ABSENT &&
            gn_folder_path_within(e.path, path) && !gn_folder_path_is_rules(e.path) &&
            !gn_folder_rules_ignore(t->local.rules, e.path, e.content.kind))
            restore_version(&r, &e);
    }
    if (r.failure == GN_OK) /* New files stay for as long as their old versions are not back. */
        settle_rows(&r, path);
    gn_map_fini(&r.restored);
    return r.failure;
}

/* ---- A reader's changes ---- */

/* Returns the number of local changes below `path` that are undone now. Only directories are removed if `dirs` is true.
 */
static uint64_t revert_some(struct gn_folder_trash *t, const char *path, bool dirs, enum gn_err *failure)
{
    struct gn_folder_tree *tree = t->local.tree;
    struct gn_folder_cursor c = gn_folder_store_cursor(tree->store, gn_folder_key_table(GN_FOLDER_T_LOCAL));
    uint64_t count = 0;
    while (gn_folder_store_next(tree->store, &c)) {
        struct gn_folder_row row;
        gn_folder_index_load(t->local.index, &row, gn_folder_problems_decode(tree->store, c.value).path);
        if (!gn_folder_path_within(row.path, path) || (row.base.content.kind == GN_FOLDER_DIR) != dirs ||
            tree->store->error != GN_OK)
            continue;
        const enum gn_err err = dirs ? tree->disk.remove_dir(tree->disk.ctx, row.path) : discard(t, &row);
        if (err == GN_OK)
            gn_folder_dirty_add(t->local.dirty, row.path, tree->now);
        count += err == GN_OK ? 1U : 0U;
        *failure = err != GN_OK && err != GN_E_NOT_FOUND ? err : *failure;
    }
    return count;
}

enum gn_err gn_folder_undo_revert(struct gn_folder_trash *t, const char *path, uint64_t *count)
{
    enum gn_err failure = GN_OK, dir_failure = GN_OK;
    if (t->local.author->writable)
        return GN_E_REFUSED;
    if (has_unscanned_changes(t))
        return GN_E_CHANGED;
    *count = revert_some(t, path, false, &failure);
    for (uint64_t removed = 1; removed > 0; *count += removed) { /* Each round can empty further parents. */
        dir_failure = GN_OK;
        removed = revert_some(t, path, true, &dir_failure);
    }
    return failure != GN_OK ? failure : dir_failure;
}
