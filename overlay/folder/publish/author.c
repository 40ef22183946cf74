/* overlay/folder/publish/author.c - turns changes on this disk into bases and records. */
#include "overlay/folder/publish/author.h"

#include "base/check.h"
#include "overlay/folder/index/history.h"
#include "overlay/folder/index/plan.h"
#include "overlay/folder/index/problems.h"
#include "overlay/folder/path.h"

#define CLOCK_SKEW_MAX_S UINT64_C(86400) /* A rank that is further in the future is not inherited. */

void gn_folder_author_init(struct gn_folder_author *a, struct gn_folder_groups *groups, const struct gn_id *member,
                           bool writable)
{
    *a = (struct gn_folder_author){.groups = groups, .member = *member, .writable = writable};
    gn_map_init(&a->dirs, groups->index->store->alloc, sizeof(struct gn_folder_path_id), 0, 0);
}

void gn_folder_author_reset(struct gn_folder_author *a)
{
    a->actor = 0;
    gn_map_fini(&a->dirs);
}

static struct gn_folder_stamp last_stamp(const struct gn_folder_author *a)
{
    const struct gn_folder_meta *meta = &a->groups->index->store->meta;
    return (struct gn_folder_stamp){.actor = meta->last_actor, .counter = meta->last_actor ? meta->last_counter : 0};
}

/* Every run is a new actor, so a database that was restored or cloned never reuses a stamp. */
static struct gn_folder_stamp next_stamp(struct gn_folder_author *a)
{
    GN_CHECK(a->writable);
    struct gn_folder_meta *meta = &a->groups->index->store->meta;
    if (a->actor == 0) {
        a->actor = gn_rng_u64(a->groups->rng) | UINT64_C(1) << 63U;
        const struct gn_folder_actor actor = {.id = a->actor, .member = a->member, .previous = last_stamp(a)};
        gn_folder_groups_introduce(a->groups, &actor);
        meta->last_actor = a->actor;
    }
    meta->last_counter++;
    return last_stamp(a);
}

/* Returns true if this database, in this run or an earlier one, published the live version. */
static bool is_own(const struct gn_folder_author *a, const struct gn_folder_row_record *r)
{
    return r->live && gn_folder_stamp_covers(&a->groups->index->actors, last_stamp(a), r->record.stamp);
}

void gn_folder_author_adopt(struct gn_folder_author *a)
{
    struct gn_folder_meta *meta = &a->groups->index->store->meta;
    meta->adoptions++;
    meta->has_adopted = 1;
}

bool gn_folder_author_is_undelivered(const struct gn_folder_author *a, const struct gn_folder_row *row)
{
    const struct gn_folder_content *content = &row->base.content;
    if (content->kind != GN_FOLDER_FILE || content->length == 0 || row->base.missing)
        return false;
    for (size_t i = 0; i < row->records_len; i++) {
        const struct gn_folder_row_record *r = &row->records[i];
        if (r->record.stamp.counter > a->groups->index->store->meta.delivered && is_own(a, r) &&
            gn_folder_content_eq(&r->record.content, content))
            return true;
    }
    return false;
}

/* Returns true if the directory was not in the set yet. */
static bool add_dir(struct gn_folder_author *a, struct gn_slice dir)
{
    const struct gn_folder_path_id id = gn_folder_path_id(dir);
    void *unused;
    const enum gn_err err = gn_map_add(&a->dirs, &unused, &id);
    if (err != GN_E_EXISTS)
        gn_folder_store_fail(a->groups->index->store, err);
    return err == GN_OK;
}

static void send_record(struct gn_folder_author *a, struct gn_folder_row *row, const struct gn_folder_record *record)
{
    GN_CHECK(a->writable);
    const struct gn_folder_key previous = gn_folder_key_number(GN_FOLDER_T_UNSENT, a->dirs_serial);
    if (!gn_folder_store_get(a->groups->index->store, &previous, NULL))
        gn_map_fini(&a->dirs);
    if (record->content.kind == GN_FOLDER_DIR)
        (void)add_dir(a, gn_slice_str(row->path));
    gn_folder_groups_send(a->groups, row, record);
    a->dirs_serial = a->groups->index->store->meta.serial;
    gn_folder_index_save(a->groups->index, row);
}

/* The rank is the mtime in seconds, so the newer edit wins a conflict. New content has at least the rank of the content
 * that it replaces, and new attributes rank just below that content, so they lose against every edit. An edit on a
 * watched disk has just happened, so it also outranks the concurrent versions that have arrived, whatever the clocks
 * show. An edit whose date equals the rank of the replaced content gets that rank plus 1. Adding 1 to every edit would
 * let a busy file run ahead of the clock. */
static uint32_t choose_rank(const struct gn_folder_index *x, const struct gn_folder_row *row,
                            const struct gn_folder_record *version)
{
    const struct gn_folder_content *old = &row->stored_base.content;
    const bool was_synced = old->kind == GN_FOLDER_FILE && !row->stored_base.unpublished;
    const struct gn_folder_record *held = was_synced ? gn_folder_plan_find(row, old) : NULL;
    const uint32_t least =
        held && held->rank > 2U && held->rank <= x->store->wall_s + CLOCK_SKEW_MAX_S ? held->rank : 2U;
    if (was_synced && gn_folder_content_eq(old, &version->content))
        return least - 1U;
    const int64_t mtime_s = version->content.mtime_ns / 1000000000;
    const int64_t date_s = mtime_s < x->store->wall_s ? mtime_s : x->store->wall_s;
    uint32_t rank = date_s > least ? (uint32_t)date_s : least;
    rank += held && date_s == held->rank && rank == held->rank && rank < UINT32_MAX;
    for (size_t i = 0; i < row->records_len; i++) {
        const struct gn_folder_record *rival = &row->records[i].record;
        if (row->records[i].live && rival->rank >= rank && (x->store->unwatched_since == 0 || rival == held) &&
            !gn_folder_vector_covers(&x->actors, version->replaces, rival->stamp))
            rank = rival->rank + (rival->rank < UINT32_MAX ? 1U : 0U);
    }
    return rank;
}

/* Publishes the base's content. A version that `yields` loses every conflict. */
static void send_version(struct gn_folder_author *a, struct gn_folder_row *row, struct gn_slice target, bool yields)
{
    const struct gn_folder_actors *actors = &a->groups->index->actors;
    struct gn_folder_record record = {.content = row->base.content, .replaces = row->base.vector, .target = target};
    for (size_t i = 0; i < row->records_len; i++) {
        const struct gn_folder_row_record *r = &row->records[i];
        /* The new stamp covers this database's earlier versions, which a forgotten base no longer lists. */
        if (is_own(a, r))
            record.replaces = gn_folder_vector_add_version(actors, record.replaces, &r->record);
    }
    record.rank = row->fixed_rank ? row->fixed_rank : yields ? 0 : choose_rank(a->groups->index, row, &record);
    record.stamp = next_stamp(a);
    row->base.vector = gn_folder_vector_add(actors, record.replaces, record.stamp);
    send_record(a, row, &record);
}

/* Gives every parent of `path` a live version. Groups can arrive in any order, so the group also repeats a parent's
 * version if that version is private, or may have replaced a file. */
static void send_parents(struct gn_folder_author *a, const char *path)
{
    struct gn_folder_index *x = a->groups->index;
    for (struct gn_slice dir = gn_folder_path_parent(path); dir.len > 0 && add_dir(a, dir);) {
        struct gn_folder_row row;
        gn_folder_index_load(x, &row, gn_folder_store_string(x->store, dir));
        if (!gn_folder_base_is_dir(&row.base))
            return;
        const struct gn_folder_record *version = gn_folder_plan_find(&row, &row.base.content);
        if (!version)
            send_version(a, &row, gn_slice_str(""), false);
        else if (version->replaces.len > 0 || version->content.mode != 0)
            send_record(a, &row, version);
        dir = gn_folder_path_parent(row.path);
    }
}

/* Returns true if the disk's new content can count as the live version that has the same content. Outside a join,
 * that is not safe for a file, because another member may be deleting that version. */
static bool can_adopt(const struct gn_folder_author *a, const struct gn_folder_row *row,
                      const struct gn_folder_content *content)
{
    const struct gn_folder_record *same = gn_folder_plan_find(row, content);
    if (!same || !a->writable)
        return same != NULL;
    return a->groups->index->store->meta.joining &&
           !gn_folder_plan_covers_live(&a->groups->index->actors, row, row->base.vector) &&
           (content->mode & ~same->content.mode & GN_FOLDER_MODE_PRIVATE) == 0;
}

void gn_folder_author_change(struct gn_folder_author *a, struct gn_folder_row *row,
                             const struct gn_folder_content *content, struct gn_slice target)
{
    GN_CHECK(content->kind >= GN_FOLDER_FILE && content->kind <= GN_FOLDER_SYMLINK);
    GN_CHECK(row->path[0] != '\0' || a->groups->index->store->error != GN_OK);
    struct gn_folder_index *x = a->groups->index;
    const bool yields = !a->inherits_files && x->store->meta.joining && row->base.content.kind == GN_FOLDER_ABSENT &&
                        gn_folder_plan_find(row, NULL);
    const bool adopts = can_adopt(a, row, content);
    gn_folder_history_expect_own(x->store, row);
    gn_folder_problems_clear(x->store, GN_FOLDER_T_OVERFULL, row->path);
    row->is_own_change = true;
    row->base.content = *content;
    row->base.missing = false;
    row->base.unpublished = !adopts && !a->writable;
    if (adopts && content->kind == GN_FOLDER_FILE)
        gn_folder_author_adopt(a);
    if (adopts) {
        row->base.vector = gn_folder_plan_vector(&x->actors, row, content);
        /* A reader cannot publish that a path is private, but the path stays private on its disk. */
        row->base.content.mode &= gn_folder_plan_find(row, content)->content.mode | GN_FOLDER_MODE_EXEC;
    }
    if (adopts || !a->writable) {
        gn_folder_index_save(x, row);
    } else {
        send_version(a, row, target, yields);
        send_parents(a, row->path);
    }
    if (row->base.unpublished) {
        gn_folder_problems_set(x->store, GN_FOLDER_T_LOCAL,
                               (struct gn_folder_problem){.path = row->path, .reason = GN_FOLDER_LOCAL_CHANGE});
    }
}

static bool repeat_if_undelivered(struct gn_folder_index *x, struct gn_folder_row *row, void *author)
{
    const struct gn_folder_record *version = gn_folder_plan_find(row, &row->base.content);
    (void)x;
    if (version && gn_folder_author_is_undelivered(author, row)) {
        send_record(author, row, version);
        send_parents(author, row->path);
    }
    return true;
}

void gn_folder_author_repeat_undelivered(struct gn_folder_author *a)
{
    if (a->writable)
        gn_folder_index_walk(a->groups->index, "", repeat_if_undelivered, a);
}

void gn_folder_author_remove(struct gn_folder_author *a, struct gn_folder_row *row)
{
    const struct gn_folder_record removal = {.replaces = row->base.vector};
    row->base = (struct gn_folder_base){.vector = removal.replaces};
    row->is_own_change = true;
    if (a->writable && gn_folder_plan_covers_live(&a->groups->index->actors, row, row->base.vector)) {
        (void)next_stamp(a); /* A removal has no stamp, but the counter tracks its delivery. */
        send_record(a, row, &removal);
        send_parents(a, row->path);
    } else {
        gn_folder_index_save(a->groups->index, row);
    }
}

void gn_folder_author_keep_dir(struct gn_folder_author *a, struct gn_folder_row *row)
{
    struct gn_folder_index *x = a->groups->index;
    bool has_own_child = false;
    struct gn_folder_cursor c = gn_folder_store_cursor(x->store, gn_folder_key_children(GN_FOLDER_T_ROWS, row->path));
    while (a->writable && !has_own_child && gn_folder_store_next(x->store, &c)) {
        struct gn_folder_row child;
        gn_folder_index_load(x, &child, gn_folder_index_child(x, row->path, &c));
        for (size_t i = 0; i < child.records_len; i++) {
            const struct gn_folder_actor *actor =
                gn_folder_actors_find(&x->actors, child.records[i].record.stamp.actor);
            has_own_child = has_own_child || (child.records[i].live && actor && gn_id_eq(&actor->member, &a->member));
        }
    }
    if (has_own_child) {
        send_version(a, row, gn_slice_str(""), false);
        send_parents(a, row->path);
    }
}
