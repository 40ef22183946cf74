/* overlay/folder/scan/damage.c - detects files whose bytes have changed although nobody wrote to them. */
#include "overlay/folder/scan/damage.h"

#include <string.h>

#include "base/check.h"

enum gn_err gn_folder_damage_verify(const struct gn_folder_local *local, struct gn_folder_row *row)
{
    struct gn_folder_tree *tree = local->tree;
    struct gn_folder_base *base = &row->base;
    const struct gn_folder_dirty_path *dirty = gn_folder_dirty_find(local->dirty, row->path);
    struct gn_folder_root root = {{0}};
    struct gn_folder_stat st;
    GN_CHECK(!base->missing);
    if (base->content.kind != GN_FOLDER_FILE || base->content.length == 0)
        return GN_OK;
    if (dirty && dirty->written)
        return GN_E_CHANGED;
    enum gn_err err = gn_folder_tree_hash(tree, row->path, &root, &st);
    if (err == GN_E_IO) /* A single failure may be transient. */
        err = gn_folder_tree_hash(tree, row->path, &root, &st);
    if (err == GN_E_IO) { /* A disk reports most bad sectors as read errors. */
        root = (struct gn_folder_root){{0}};
        err = gn_folder_tree_stat(tree, row->path, &st);
    }
    if (err != GN_OK || !gn_folder_stat_eq(&st, &base->stat))
        return err != GN_OK ? err : GN_E_CHANGED;
    const bool damaged = memcmp(&root, &base->content.root, sizeof root) != 0;
    if (damaged != base->damaged) {
        tree->damage_found += damaged ? 1U : 0U;
        base->damaged = damaged;
        gn_folder_index_save(local->index, row);
    }
    return damaged ? GN_E_CORRUPT : GN_OK;
}

bool gn_folder_damage_is_known(const struct gn_folder_base *base, const struct gn_folder_stat *st,
                               const struct gn_folder_root *root)
{
    GN_CHECK(st->kind == GN_FOLDER_FILE);
    if (!base->damaged || st->size != base->stat.size || st->mtime_ns != base->stat.mtime_ns)
        return false;
    /* A failing disk can return other bytes each time, so only the good content ends the damage. */
    return memcmp(root, &base->content.root, sizeof *root) != 0;
}

bool gn_folder_damage_is_possible(const struct gn_folder_local *local, const struct gn_folder_row *row,
                                  const char *path, const struct gn_folder_stat *st, bool had_event)
{
    GN_CHECK(st->kind == GN_FOLDER_FILE);
    const struct gn_folder_stat *old = &row->base.stat;
    const struct gn_folder_dirty_path *dirty = gn_folder_dirty_find(local->dirty, row->path);
    if (row->base.content.kind != GN_FOLDER_FILE || row->base.unpublished || old->ctime_ns == GN_FOLDER_UNVERIFIED ||
        (dirty && dirty->written) || st->size != old->size || st->mtime_ns != old->mtime_ns)
        return false;
    /* FAT numbers its inodes again at each mount. Otherwise a new inode is a new file, unless the whole
     * directory has been copied since, as in a move to another disk. */
    if (st->inode != old->inode && local->tree->stores_modes)
        return local->tree->disk.birth_ns(local->tree->disk.ctx, GN_FOLDER_OWN_DIR) > old->ctime_ns;
    const bool explains_ctime = st->ctime_ns == old->ctime_ns || st->mode != old->mode || st->linked || had_event ||
                                strcmp(path, row->path) != 0;
    /* An unpacked file can have the inode number, the size and the mtime of a deleted file. */
    return explains_ctime && local->tree->disk.birth_ns(local->tree->disk.ctx, path) <= old->ctime_ns;
}
