/* overlay/folder/scan/rebuild.c - rebuilds the index after the database has lost rows. */
#include "overlay/folder/scan/rebuild.h"

#include <string.h>

#include "base/check.h"
#include "overlay/folder/index/plan.h"
#include "overlay/folder/index/problems.h"
#include "overlay/folder/index/trashed.h"
#include "overlay/folder/path.h"

/* ---- Setting the rows aside ---- */

/* Returns true for a table that neither the space nor a scan can fill again. */
static bool survives_rebuild(unsigned table)
{
    return table == GN_FOLDER_T_TRASH || table == GN_FOLDER_T_VERSIONS || table == GN_FOLDER_T_DELETED ||
           table == GN_FOLDER_T_SHELVED || table == GN_FOLDER_T_REPAIRED || table == GN_FOLDER_T_RETURNED ||
           table == GN_FOLDER_T_OLD_ROWS || table == GN_FOLDER_T_OLD_REMOVED;
}

static void set_rows_aside(struct gn_folder_store *s, enum gn_folder_table from, enum gn_folder_table to)
{
    for (struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_key_table(from));
         gn_folder_store_next(s, &c);) {
        struct gn_folder_key key = c.key;
        (void)gn_folder_store_del(s, &key);
        key.b[0] = (uint8_t)to;
        gn_folder_store_put(s, &key, c.value);
    }
}

static void reindex_trash(struct gn_folder_store *s)
{
    struct gn_folder_meta *meta = &s->meta;
    struct gn_folder_trash_entry e;
    meta->trash_bytes = 0;
    for (struct gn_folder_cursor c = gn_folder_trashed_from(s, 0); gn_folder_trashed_next(s, &c, &e);) {
        meta->trash_bytes += e.content.length;
        meta->trash_serial = e.serial > meta->trash_serial ? e.serial : meta->trash_serial;
        meta->trash_clock = e.aged_from > meta->trash_clock ? e.aged_from : meta->trash_clock;
        gn_folder_trashed_set_findable(s, &e, true);
    }
}

static void end_rebuild(struct gn_folder_store *s)
{
    gn_folder_store_del_prefix(s, gn_folder_key_table(GN_FOLDER_T_OLD_ROWS));
    gn_folder_store_del_prefix(s, gn_folder_key_table(GN_FOLDER_T_OLD_REMOVED));
    s->meta.rebuild = GN_FOLDER_REBUILD_NONE;
    s->meta.has_lost_paths = 0;
}

void gn_folder_rebuild_accept(struct gn_folder_store *s)
{
    end_rebuild(s);
    s->meta.rebuild = GN_FOLDER_REBUILD_ACCEPTED;
    s->meta.has_lost_paths = 1;
}

void gn_folder_rebuild_start(struct gn_folder_store *s)
{
    struct gn_folder_meta *meta = &s->meta;
    if (!gn_folder_store_take_loss(s))
        return;
    for (unsigned table = GN_FOLDER_T_ROWS; table < GN_FOLDER_TABLES; table++) {
        const uint64_t count = gn_folder_store_recount(s, (enum gn_folder_table)table);
        if ((table == GN_FOLDER_T_ROWS || table == GN_FOLDER_T_REMOVED) && count != meta->entries[table])
            meta->has_lost_paths = 1;
        meta->entries[table] = count;
    }
    /* Without the epoch, the bases may describe another directory, and a scan would then delete files. */
    if (meta->epoch == 0)
        end_rebuild(s);
    if (meta->epoch == 0 || meta->rebuild != GN_FOLDER_REBUILD_NONE) {
        meta->has_lost_paths = 1;
    } else {
        set_rows_aside(s, GN_FOLDER_T_ROWS, GN_FOLDER_T_OLD_ROWS);
        set_rows_aside(s, GN_FOLDER_T_REMOVED, GN_FOLDER_T_OLD_REMOVED);
    }
    for (unsigned table = GN_FOLDER_T_ROWS; table < GN_FOLDER_TABLES; table++) {
        if (!survives_rebuild(table))
            gn_folder_store_del_prefix(s, gn_folder_key_table((enum gn_folder_table)table));
    }
    reindex_trash(s);
    meta->files = meta->dirs = meta->bytes = meta->unsent_bytes = 0;
    meta->has_synced = meta->history_from = meta->periods_from = 0;
    meta->joining = 1;
    meta->rebuild = GN_FOLDER_REBUILD_RECORDS;
}

/* ---- Restoring the bases ---- */

/* Gives a provisional base to each parent whose row is lost. Returns false if a parent is not a directory. */
static bool restore_parents(struct gn_folder_index *x, const char *path)
{
    if (gn_folder_index_has_parent(x, path))
        return true;
    for (const char *slash = strchr(path, '/'); slash; slash = strchr(slash + 1, '/')) {
        struct gn_folder_row dir;
        gn_folder_index_load(x, &dir, gn_folder_store_string(x->store, gn_slice_of(path, (size_t)(slash - path))));
        if (dir.base.content.kind == GN_FOLDER_ABSENT) {
            dir.base.content.kind = GN_FOLDER_DIR;
            dir.base.unpublished = true;
            gn_folder_index_save(x, &dir);
        } else if (dir.base.content.kind != GN_FOLDER_DIR) {
            return false;
        }
    }
    return true;
}

/* Returns true for a removal that had not reached the space, and that still has an effect. */
static bool is_lost_removal(const struct gn_folder_actors *actors, const struct gn_folder_row *row,
                            const struct gn_folder_record *old)
{
    return old->content.kind == GN_FOLDER_ABSENT && gn_folder_plan_knows(actors, row, old->replaces) &&
           gn_folder_plan_covers_live(actors, row, old->replaces);
}

static void restore_row(void *data, const struct gn_folder_row *merged)
{
    const struct gn_folder_local *local = data;
    struct gn_folder_index *x = local->index;
    struct gn_folder_row old, row = *merged;
    /* The planner would remove a file whose version the space lacks. */
    if (!gn_folder_index_load_old(x, &old, row.path) || !gn_folder_plan_knows(&x->actors, &row, old.base.vector) ||
        (old.base.content.kind != GN_FOLDER_ABSENT && !restore_parents(x, row.path)))
        return;
    for (size_t i = 0; local->author->writable && i < old.records_len; i++) {
        if (is_lost_removal(&x->actors, &row, &old.records[i].record))
            gn_folder_groups_send(local->author->groups, &row, &old.records[i].record);
    }
    row.base = old.base;
    row.base.missing = false; /* The scanner finds the missing paths again. */
    row.dir_mode = old.dir_mode;
    gn_folder_index_save(x, &row);
}

void gn_folder_rebuild_restore(struct gn_folder_local *local)
{
    struct gn_folder_meta *meta = &local->store->meta;
    GN_CHECK(meta->rebuild == GN_FOLDER_REBUILD_RECORDS && meta->entries[GN_FOLDER_T_READY] == 0);
    if (!gn_folder_actors_find(&local->index->actors, meta->last_actor))
        meta->last_actor = 0;
    gn_folder_index_walk_rows(local->index, "", restore_row, local);
    gn_folder_author_adopt(local->author);
    meta->rebuild = GN_FOLDER_REBUILD_DOUBTS;
}

/* ---- Paths in doubt ---- */

static bool is_in_doubt(struct gn_folder_index *x, const struct gn_folder_row *row)
{
    struct gn_folder_row old;
    if (row->records_len == 0 || row->base.content.kind != GN_FOLDER_ABSENT)
        return false;
    return gn_folder_index_load_old(x, &old, row->path) ? !gn_folder_plan_knows(&x->actors, row, old.base.vector)
                                                        : x->store->meta.has_lost_paths != 0;
}

static bool keep_as_conflict(const struct gn_folder_local *local, const char *path, const struct gn_folder_stat *st)
{
    const struct gn_folder_conflict conflict = {
        .member = local->author->member, .mtime_ns = st->mtime_ns, .counter = ++local->store->meta.serial};
    char copy[GN_FOLDER_PATH_MAX + 1U];
    return gn_folder_path_original(NULL, path) ||
           (!gn_folder_path_is_rules(path) && gn_folder_path_conflict(copy, path, &conflict, 0) &&
            !gn_folder_rules_ignore(local->rules, copy, st->kind) &&
            gn_folder_tree_rename(local->tree, path, copy) == GN_OK);
}

/* If both the disk and the folder have the path, the scanner compares the contents. If only one of them has it, the
 * file is either new there or was deleted on the other side. */
static void settle_row(void *data, const struct gn_folder_row *row)
{
    const struct gn_folder_local *local = data;
    struct gn_folder_stat st;
    const bool is_accepted = local->store->meta.rebuild == GN_FOLDER_REBUILD_ACCEPTED;
    if (!is_in_doubt(local->index, row) || gn_folder_rules_ignore(local->rules, row->path, GN_FOLDER_FILE) ||
        gn_folder_tree_stat_exact(local->tree, row->path, &st) != GN_OK)
        return;
    const enum gn_folder_kind goal = gn_folder_plan_path(&local->index->actors, row).goal.kind;
    const bool is_only_here = goal == GN_FOLDER_ABSENT && (st.kind == GN_FOLDER_FILE || st.kind == GN_FOLDER_SYMLINK);
    const bool is_only_there = st.kind == GN_FOLDER_ABSENT && (goal == GN_FOLDER_FILE || goal == GN_FOLDER_SYMLINK);
    if ((is_only_there && !is_accepted) || (is_only_here && !keep_as_conflict(local, row->path, &st)))
        gn_folder_problems_set(local->store, GN_FOLDER_T_RETURNED,
                               (struct gn_folder_problem){.path = row->path, .reason = GN_FOLDER_MAYBE_DELETED});
}

void gn_folder_rebuild_settle(struct gn_folder_local *local)
{
    GN_CHECK(local->store->meta.rebuild >= GN_FOLDER_REBUILD_DOUBTS);
    if (local->author->writable) /* A reader publishes nothing, and lists its differences as local changes. */
        gn_folder_index_walk_rows(local->index, "", settle_row, local);
    end_rebuild(local->store);
}
