/* overlay/folder/undo.c - the commands that discard changes on this disk. */
#include "overlay/folder/undo.h"

#include <string.h>

#include "base/check.h"
#include "overlay/folder/damage.h"
#include "overlay/folder/path.h"
#include "overlay/folder/problems.h"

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
