/* overlay/folder/scan/changes.c - ranks companions by their anchors, and publishes files that keep growing. */
#include "overlay/folder/scan/changes.h"

#include "overlay/folder/companion.h"
#include "overlay/folder/index/plan.h"
#include "overlay/folder/mode.h"

/* This rate limits the hashing of a busy file, and excludes a file that is being copied. */
#define SAMPLE_BYTES_PER_US 2U

static bool is_synced_database(const struct gn_folder_local *local, const char *path)
{
    return !gn_folder_rules_ignore(local->rules, path, GN_FOLDER_FILE) &&
           gn_folder_companion_is_database(&local->tree->disk, path);
}

bool gn_folder_changes_await_database(const struct gn_folder_local *local, const char *path)
{
    struct gn_folder_relative anchor;
    struct gn_folder_row database;
    struct gn_folder_stat st;
    if (!gn_folder_companion_anchor(&anchor, path) || !is_synced_database(local, anchor.path))
        return false;
    gn_folder_index_load(local->index, &database, anchor.path);
    if (gn_folder_tree_stat_exact(local->tree, anchor.path, &st) == GN_OK &&
        (st.kind != GN_FOLDER_FILE || gn_folder_stat_eq(&st, &database.base.stat)))
        return false;
    gn_folder_dirty_add(local->dirty, anchor.path, local->tree->now);
    return true;
}

/* The anchor of another member can arrive before its index, so an index yields to a waiting rival of the same date. */
static uint32_t rank_index(const struct gn_folder_index *x, const struct gn_folder_row *row,
                           const struct gn_folder_row *anchor)
{
    const struct gn_folder_record *dated = gn_folder_plan_find(anchor, &anchor->base.content);
    const struct gn_folder_record *rival = gn_folder_plan_find(row, NULL);
    if (!dated || dated->rank <= 1U)
        return 1;
    const bool yields =
        rival && rival->rank == dated->rank && !gn_folder_vector_covers(&x->actors, row->base.vector, rival->stamp);
    return dated->rank - (yields ? 1U : 0U);
}

/* A rewrite that changes the length is an edit, so it outranks a concurrent rewrite that only refreshes the index. */
static uint32_t rank_rewrite(const struct gn_folder_row *row, const struct gn_folder_content *content, uint32_t least)
{
    const struct gn_folder_record *held = gn_folder_plan_find(row, &row->base.content);
    if (!held || held->rank < least)
        return least;
    return held->rank + (content->length != held->content.length && held->rank < content->mtime_ns / 1000000000);
}

/* Returns the rank of a companion's new content, or 0 if the path is not a companion. */
static uint32_t rank_companion(const struct gn_folder_local *local, const struct gn_folder_row *row,
                               const struct gn_folder_content *content)
{
    struct gn_folder_relative relative;
    struct gn_folder_row anchor;
    if (content->kind != GN_FOLDER_FILE || !gn_folder_companion_anchor(&relative, row->path))
        return 0;
    gn_folder_index_load(local->index, &anchor, relative.path);
    if (anchor.base.content.kind != GN_FOLDER_FILE)
        return 0;
    if (relative.kind == GN_FOLDER_COMPANION_INDEX)
        return row->base.content.kind == GN_FOLDER_FILE
                   ? rank_rewrite(row, content, rank_index(local->index, row, &anchor))
                   : 0;
    if (!is_synced_database(local, anchor.path))
        return 0;
    return content->length > 0 ? gn_folder_companion_bind(&anchor.base.content) : 1U;
}

/* The ranks of the companions describe the anchor's previous content. An index is published again. A log is withdrawn,
 * because its bytes may be outdated too, and the next scan finds the log as a new file. */
static void update_companions(const struct gn_folder_local *local, const struct gn_folder_row *anchor)
{
    struct gn_folder_relative r;
    for (r.next = 0; local->author->writable && gn_folder_companion_next(&r, anchor->path);) {
        struct gn_folder_row row;
        gn_folder_index_load(local->index, &row, r.path);
        const struct gn_folder_content content = row.base.content;
        const struct gn_folder_record *held = gn_folder_plan_find(&row, &content);
        if (content.kind != GN_FOLDER_FILE || gn_folder_rules_ignore(local->rules, r.path, GN_FOLDER_FILE))
            continue;
        if (r.kind == GN_FOLDER_COMPANION_INDEX && !row.base.missing && anchor->base.content.kind == GN_FOLDER_FILE) {
            row.fixed_rank = rank_index(local->index, &row, anchor);
            gn_folder_author_change(local->author, &row, &content, gn_slice_str(""));
        } else if (r.kind == GN_FOLDER_COMPANION_LOG &&
                   ((held && gn_folder_companion_is_bound(held->rank)) || is_synced_database(local, anchor->path))) {
            gn_folder_author_remove(local->author, &row);
            gn_folder_dirty_add(local->dirty, r.path, local->tree->now);
        }
    }
}

void gn_folder_changes_publish(const struct gn_folder_local *local, struct gn_folder_row *row,
                               const struct gn_folder_content *content, struct gn_slice target)
{
    const struct gn_folder_content old = row->base.content;
    /* A power cut must not undo a published change, because the next scan would publish the old state as an edit. */
    gn_folder_tree_touch(local->tree, gn_slice_str(row->path));
    gn_folder_tree_touch_parent(local->tree, row->path);
    row->fixed_rank = rank_companion(local, row, content);
    gn_folder_author_change(local->author, row, content, target);
    if (old.kind != GN_FOLDER_FILE || gn_folder_content_eq(&old, content))
        return;
    update_companions(local, row);
    if (content->kind == GN_FOLDER_FILE && old.length > 0 && content->length > old.length && local->author->writable)
        local->output->grow(local->output->ctx, &old.root, &content->root);
}

void gn_folder_changes_remove(const struct gn_folder_local *local, struct gn_folder_row *row)
{
    gn_folder_tree_touch_parent(local->tree, row->path);
    gn_folder_author_remove(local->author, row);
    update_companions(local, row);
}

/* A file counts as text if its last 4 KiB have no byte below 7. The start of a log is useful, whereas the start of a
 * download or a recording looks like a damaged file. */
static bool ends_with_text(const struct gn_folder_disk *disk, const char *path, uint64_t size)
{
    uint8_t end[4096];
    size_t len = 0;
    bool is_text =
        disk->read_at(disk->ctx, path, size > sizeof end ? size - sizeof end : 0, end, sizeof end, &len) == GN_OK;
    for (size_t i = 0; is_text && i < len; i++)
        is_text = end[i] >= '\a';
    return is_text;
}

/* tar and cp keep a path private until they have filled it. They then open it, and give a file its source's earlier
 * time. */
static bool is_finished_copy(const struct gn_folder_stat *st, const struct gn_folder_base *base)
{
    const bool is_opened = base->content.mode & base->stat.mode & ~st->mode & GN_FOLDER_MODE_NO_GROUP;
    return is_opened &&
           (st->kind == GN_FOLDER_DIR || (st->inode == base->stat.inode && st->mtime_ns < base->stat.mtime_ns));
}

uint8_t gn_folder_changes_mode(const struct gn_folder_tree *tree, const struct gn_folder_stat *st,
                               const struct gn_folder_base *base)
{
    const bool has_base = base->content.kind == st->kind;
    if (has_base && !tree->stores_modes)
        return base->content.mode;
    const unsigned old = has_base ? base->content.mode : 0U;
    unsigned changed = has_base ? (unsigned)(st->mode ^ base->stat.mode) : st->mode;
    /* The protection of a new or edited file is a choice, unless the umask protects every file. A web server on another
     * member could otherwise not read a site that was built with the umask 027. */
    const bool is_written = !has_base || (st->kind == GN_FOLDER_FILE && st->mtime_ns != base->stat.mtime_ns);
    if (is_written && gn_folder_mode_is_protected(st->mode))
        changed = tree->protects_all ? changed & ~GN_FOLDER_MODE_PROTECTED : changed | GN_FOLDER_MODE_PROTECTED;
    if (has_base && tree->protects_all && is_finished_copy(st, base))
        return st->mode & GN_FOLDER_MODE_EXEC;
    /* A program such as git replaces a file without copying its mode, and that must not expose the other copies. */
    if (is_written && gn_folder_mode_is_protected(old) && !(st->mode & GN_FOLDER_MODE_PROTECTED))
        changed &= GN_FOLDER_MODE_EXEC;
    return gn_folder_mode_complete((old & ~changed) | (st->mode & changed));
}

/* If the program also overwrites bytes, the root may describe a mixture. No member can then download that version. */
void gn_folder_changes_sample(const struct gn_folder_local *local, const char *path)
{
    const struct gn_folder_dirty_path *dirty = gn_folder_dirty_find(local->dirty, path);
    const gn_time_us busy = dirty ? dirty->due - dirty->sampled_at : 0;
    struct gn_folder_row row;
    struct gn_folder_stat st, hashed = {0};
    if (!local->author->writable || !gn_folder_path_ok(gn_slice_str(path)) ||
        gn_folder_rules_ignore(local->rules, path, GN_FOLDER_FILE) || !gn_folder_index_has_parent(local->index, path))
        return;
    gn_folder_index_load(local->index, &row, path);
    struct gn_folder_content content = row.base.content;
    const struct gn_folder_meta *meta = &local->store->meta;
    if (content.kind > GN_FOLDER_FILE || meta->files + meta->dirs >= GN_FOLDER_ENTRIES_MAX ||
        gn_folder_tree_stat_exact(local->tree, path, &st) != GN_OK || st.kind != GN_FOLDER_FILE ||
        st.size <= (st.inode == row.base.stat.inode ? row.base.stat.size : 0U) ||
        st.size > busy * SAMPLE_BYTES_PER_US || !gn_folder_companion_is_independent(&local->tree->disk, path))
        return;
    gn_folder_dirty_sampled(local->dirty, path);
    if (!ends_with_text(&local->tree->disk, path, st.size))
        return;
    const enum gn_err err = gn_folder_tree_hash(local->tree, path, &content.root, &hashed);
    if ((err != GN_OK && err != GN_E_CHANGED) || hashed.kind != GN_FOLDER_FILE || hashed.inode != st.inode)
        return;
    content.mode = gn_folder_changes_mode(local->tree, &hashed, &row.base);
    content.kind = GN_FOLDER_FILE;
    content.length = hashed.size;
    content.mtime_ns = hashed.mtime_ns;
    row.base.stat = hashed;
    row.base.stat.ctime_ns = GN_FOLDER_UNVERIFIED;
    row.base.damaged = false;
    gn_folder_changes_publish(local, &row, &content, gn_slice_str(""));
}
