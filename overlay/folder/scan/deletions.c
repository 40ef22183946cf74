/* overlay/folder/scan/deletions.c - publishes the removal of missing paths, or holds it until the user decides. */
#include "overlay/folder/scan/deletions.h"

#include <string.h>

#include "base/check.h"
#include "overlay/folder/index/plan.h"
#include "overlay/folder/index/problems.h"
#include "overlay/folder/scan/changes.h"

/* A long "rm -r" spans several scans. Its deletions are counted together, if they keep arriving within BURST_PAUSE. */
#define BURST_FILES 20U
#define BURST_PAUSE GN_MS(500)
#define BURST_MAX GN_SECONDS(30)
#define RECHECK_AFTER GN_SECONDS(5)
/* A review visits every missing path. A pause in proportion to their number keeps a long "rm -r" linear. */
#define REST_PER_PATH_US 500U

static struct gn_folder_cursor missing_paths(const struct gn_folder_deletions *d)
{
    return gn_folder_store_cursor(d->local.store, gn_folder_key_table(GN_FOLDER_T_MISSING));
}

static bool next_row(struct gn_folder_deletions *d, struct gn_folder_cursor *c, struct gn_folder_row *row)
{
    if (!gn_folder_store_next(d->local.store, c))
        return false;
    gn_folder_index_load(d->local.index, row, (const char *)c->value.data);
    return true;
}

/* Publishes one removal, after checking the disk again. */
static void publish(struct gn_folder_deletions *d, struct gn_folder_row *row)
{
    struct gn_folder_tree *tree = d->local.tree;
    struct gn_folder_stat st;
    if (gn_folder_rules_ignore(d->local.rules, row->path, row->base.content.kind)) {
        gn_folder_index_forget(d->local.index, row->path);
        return;
    }
    const enum gn_err err = gn_folder_tree_stat_exact(tree, row->path, &st);
    const bool replaced =
        row->base.content.kind == GN_FOLDER_DIR && st.kind != GN_FOLDER_DIR && st.kind != GN_FOLDER_MOUNT;
    if (err != GN_OK || st.kind != GN_FOLDER_ABSENT)
        gn_folder_dirty_add(d->local.dirty, row->path, tree->now);
    if (err != GN_OK || (st.kind != GN_FOLDER_ABSENT && !replaced)) {
        d->due = tree->now + RECHECK_AFTER;
        return;
    }
    gn_folder_changes_remove(&d->local, row);
}

static void publish_all(struct gn_folder_deletions *d)
{
    struct gn_folder_row row;
    d->local.store->meta.held = d->rests_until = 0;
    for (struct gn_folder_cursor c = missing_paths(d); next_row(d, &c, &row);)
        publish(d, &row);
}

static bool was_moved(struct gn_folder_deletions *d, const struct gn_folder_row *row)
{
    struct gn_folder_row other;
    return gn_folder_index_by_inode(d->local.index, &other, row->base.stat.inode) && !other.base.missing &&
           gn_folder_content_eq(&other.base.content, &row->base.content);
}

/* Returns true for a loose object, such as ".git/objects/ab/cdef", of a repository that still has packs. */
static bool was_packed(struct gn_folder_deletions *d, const char *path)
{
    static const char objects[] = ".git/objects/";
    const char *at = strstr(path, objects), *rest = at ? at + strlen(objects) : "";
    struct gn_folder_row packs;
    if (strspn(rest, "0123456789abcdef") != 2U || rest[2] != '/')
        return false;
    const char *dir = gn_folder_store_string(d->local.store, gn_slice_of(path, (size_t)(rest - path) - 1U));
    gn_folder_index_load(d->local.index, &packs, gn_folder_store_join(d->local.store, dir, gn_slice_str("pack")));
    return gn_folder_base_is_dir(&packs.base) && packs.live_children > 0;
}

/* Queues the changes of other members that the missing paths have held up. */
static void review_missing(struct gn_folder_deletions *d)
{
    struct gn_folder_row row;
    for (struct gn_folder_cursor c = missing_paths(d); next_row(d, &c, &row);) {
        if (row.base.content.kind == GN_FOLDER_DIR)
            gn_folder_index_review_children(d->local.index, row.path);
        gn_folder_index_review(d->local.index, &row);
    }
}

/* Publishes the removals of moved files. Returns the number of other missing files, of which `*packed` were packed. */
static uint64_t publish_moves(struct gn_folder_deletions *d, uint64_t *packed)
{
    struct gn_folder_row row;
    uint64_t deleted = 0;
    for (struct gn_folder_cursor c = missing_paths(d); next_row(d, &c, &row);) {
        if (row.base.content.kind == GN_FOLDER_DIR)
            continue;
        if (was_moved(d, &row) || !gn_folder_plan_find(&row, NULL)) { /* Another member may have removed the file. */
            publish(d, &row);
            continue;
        }
        deleted++;
        *packed += was_packed(d, row.path) ? 1U : 0U;
    }
    return deleted;
}

/* Returns true if one of the unselected paths that the scanner has listed is the new name of a missing path. */
static bool has_left_selection(struct gn_folder_deletions *d)
{
    struct gn_folder_store *s = d->local.store;
    struct gn_folder_row row;
    struct gn_map outside; /* Maps an inode number to its fingerprint. */
    bool found = false;
    if (d->local.rules->only.len == 0)
        return false;
    gn_map_init(&outside, s->alloc, sizeof(uint64_t), sizeof(struct gn_folder_stat), 0);
    for (struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_key_table(GN_FOLDER_T_SKIPPED));
         gn_folder_store_next(s, &c);) {
        const struct gn_folder_problem problem = gn_folder_problems_decode(s, c.value);
        struct gn_folder_stat st;
        if (problem.reason == GN_FOLDER_UNSELECTED && gn_folder_tree_stat(d->local.tree, problem.path, &st) == GN_OK)
            gn_folder_store_fail(s, gn_map_set(&outside, &st.inode, &st));
    }
    for (struct gn_folder_cursor c = missing_paths(d); !found && gn_map_len(&outside) > 0 && next_row(d, &c, &row);) {
        const struct gn_folder_stat *st = gn_map_get(&outside, &row.base.stat.inode);
        found = st && gn_folder_stat_eq_moved(st, &row.base.stat);
    }
    gn_map_fini(&outside);
    return found;
}

void gn_folder_deletions_review(struct gn_folder_deletions *d, bool found_more, uint64_t files_before)
{
    struct gn_folder_meta *meta = &d->local.store->meta;
    const gn_time_us now = d->local.tree->now;
    d->due = GN_TIME_NEVER;
    if (d->since == 0) {
        d->since = now;
        d->files_before = files_before;
    }
    found_more = found_more || d->found_more;
    d->found_more = false;
    if (now < d->rests_until && gn_folder_dirty_count(d->local.dirty) > 0) {
        d->found_more = found_more;
        d->due = now + BURST_PAUSE;
        return;
    }
    uint64_t packed = 0;
    const uint64_t deleted = d->local.author->writable ? publish_moves(d, &packed) : 0, lost = deleted - packed;
    const uint64_t files = meta->files < d->files_before ? meta->files : d->files_before;
    const bool more_expected = deleted >= BURST_FILES || (deleted > 0 && gn_folder_dirty_count(d->local.dirty) > 0);
    /* A hold lasts until the user decides, even if other members have brought some of the files back. */
    d->rests_until = now + deleted * REST_PER_PATH_US;
    /* A small folder that rotates its files can delete more files in one burst than it has ever held. */
    const bool is_most = lost > GN_FOLDER_HOLD_FILES && files > GN_FOLDER_HOLD_FILES &&
                         2U * lost > (files > packed ? files - packed : 0);
    if (lost > 0 && (meta->held > 0 || is_most || has_left_selection(d))) {
        if (meta->held == 0 || !found_more)
            review_missing(d);
        meta->held = deleted;
    } else if (found_more && more_expected && now < d->since + BURST_MAX) {
        meta->held = 0;
        d->due = now + BURST_PAUSE;
        return;
    } else {
        publish_all(d);
    }
    d->since = 0;
}

void gn_folder_deletions_confirm(struct gn_folder_deletions *d)
{
    GN_CHECK(d->local.store->meta.held > 0);
    gn_folder_author_repeat_undelivered(d->local.author); /* The hold must not part a removal from its replacement. */
    publish_all(d);
}

void gn_folder_deletions_cancel(struct gn_folder_deletions *d)
{
    GN_CHECK(d->local.store->meta.held > 0);
    struct gn_folder_row row;
    d->local.store->meta.held = 0;
    for (struct gn_folder_cursor c = missing_paths(d); next_row(d, &c, &row);) {
        row.base = (struct gn_folder_base){0};
        gn_folder_index_save(d->local.index, &row);
    }
}
