/* overlay/folder/apply/move.c - recognizes a directory that another member has moved, so that one rename can move it
 * here. */
#include "overlay/folder/apply/move.h"

#include <string.h>

#include "base/check.h"
#include "overlay/folder/index/plan.h"
#include "overlay/folder/index/removals.h"
#include "overlay/folder/path.h"

#define SAMPLE_ROWS 64U /* Number of rows that are searched for a file of the new directory. */
#define SOURCE_TRIES 8U
#define MOVE_WITHIN_S 60U /* A copy that was published earlier than this before a removal is not the moved file. */

struct move {
    const char *from, *to;
    uint64_t arrival; /* The arrival of the removal of `from`, or 0. */
    bool matches;
};

/* Loads the row that corresponds to `old` below the new directory. Returns false if its path would be too long. */
static bool load_counterpart(struct gn_folder_index *x, struct gn_folder_row *out, const struct move *m,
                             const struct gn_folder_row *old)
{
    const char *rest = old->path + strlen(m->from);
    const char *path = rest[0] ? gn_folder_store_join(x->store, m->to, gn_slice_str(rest + 1)) : m->to;
    if (strlen(path) > GN_FOLDER_PATH_MAX)
        return false;
    gn_folder_index_load(x, out, path);
    return true;
}

/* An entry whose removal was already waiting moves with its directory, and is then removed under its new name. */
static bool was_removed_earlier(struct gn_folder_index *x, const struct move *m, const char *path)
{
    const uint64_t arrival = gn_folder_removals_arrival(x, path);
    return arrival != 0 && arrival < m->arrival;
}

static bool check_counterpart(struct gn_folder_index *x, struct gn_folder_row *old, void *data)
{
    struct move *m = data;
    struct gn_folder_row row;
    m->matches = !old->base.missing && !old->base.unpublished && load_counterpart(x, &row, m, old);
    if (m->matches) {
        const struct gn_folder_plan plan = gn_folder_plan_path(&x->actors, &row);
        m->matches = gn_folder_content_eq(&plan.goal, &old->base.content) ||
                     (plan.goal.kind == GN_FOLDER_ABSENT && was_removed_earlier(x, m, old->path));
    }
    return m->matches;
}

static bool can_move(const struct gn_folder_local *local, const char *from, const char *to)
{
    struct move m = {.from = from, .to = to, .arrival = gn_folder_removals_arrival(local->index, from)};
    struct gn_folder_row row;
    gn_folder_index_load(local->index, &row, from);
    /* A change that is not scanned yet must stay at its path. */
    if (!gn_folder_base_is_dir(&row.base) || row.live_children > 0 || gn_folder_plan_find(&row, NULL) ||
        gn_folder_rules_depend_on(local->rules, from) || gn_folder_rules_ignore(local->rules, from, GN_FOLDER_DIR) ||
        gn_folder_dirty_has_within(local->dirty, from))
        return false;
    gn_folder_index_walk(local->index, from, check_counterpart, &m);
    return m.matches;
}

/* Finds a live, non-empty file below `dir`. Returns its path, or NULL. */
static const char *find_sample(struct gn_folder_index *x, struct gn_folder_root *root, const char *dir)
{
    struct gn_folder_cursor c = gn_folder_store_cursor(x->store, gn_folder_key_children(GN_FOLDER_T_ROWS, dir));
    for (unsigned i = 0; i < SAMPLE_ROWS && gn_folder_store_next(x->store, &c); i++) {
        struct gn_folder_row row;
        gn_folder_index_load(x, &row, gn_folder_index_child(x, dir, &c));
        const struct gn_folder_content goal = gn_folder_plan_path(&x->actors, &row).goal;
        if (goal.kind == GN_FOLDER_FILE && goal.length > 0) {
            *root = goal.root;
            return row.path;
        }
        if (row.live_children > 0) {
            dir = row.path;
            c = gn_folder_store_cursor(x->store, gn_folder_key_children(GN_FOLDER_T_ROWS, dir));
        }
    }
    return NULL;
}

const char *gn_folder_move_find_source(const struct gn_folder_local *local, const char *path)
{
    struct gn_folder_root root;
    /* Ignored files move with their directory, and must still be ignored afterwards. */
    const char *sample = gn_folder_rules_depend_on(local->rules, path) ? NULL : find_sample(local->index, &root, path);
    if (!sample)
        return NULL;
    const char *rest = sample + strlen(path);
    const uint8_t place = GN_FOLDER_IN_TREE;
    struct gn_folder_key prefix = gn_folder_key_root(GN_FOLDER_T_ROOTS, &root);
    gn_folder_key_add(&prefix, &place, 1);
    struct gn_folder_cursor c = gn_folder_store_cursor(local->store, prefix);
    for (unsigned i = 0; i < SOURCE_TRIES && gn_folder_store_next(local->store, &c); i++) {
        if (c.value.len <= strlen(rest) || strcmp((const char *)c.value.data + c.value.len - strlen(rest), rest) != 0)
            continue;
        const char *from = gn_folder_store_string(local->store, gn_slice_of(c.value.data, c.value.len - strlen(rest)));
        if (can_move(local, from, path))
            return from;
    }
    return NULL;
}

struct sample {
    struct gn_folder_root root;
    uint32_t removed_at;
    size_t rest_len; /* The length of the file's path after the moved path. */
    struct gn_folder_path_id rest;
};

struct samples {
    size_t path_len, len;
    struct sample at[SAMPLE_ROWS];
};

static bool add_sample(struct gn_folder_index *x, struct gn_folder_row *row, void *data)
{
    struct samples *all = data;
    const struct gn_slice rest = gn_slice_str(row->path + all->path_len);
    (void)x;
    if (row->base.content.kind == GN_FOLDER_FILE && row->base.content.length > 0 && row->pending_since != 0)
        all->at[all->len++] =
            (struct sample){row->base.content.root, row->pending_since, rest.len, gn_folder_path_id(rest)};
    return all->len < SAMPLE_ROWS;
}

/* Returns the length of the destination's path if the row is a sample under its new name, and otherwise 0. */
static size_t match_sample(const struct samples *all, const struct gn_folder_row *row)
{
    const struct gn_folder_record *version = gn_folder_plan_find(row, NULL);
    const size_t len = strlen(row->path);
    for (const struct sample *s = all->at; version && s < all->at + all->len; s++) {
        if (memcmp(&s->root, &version->content.root, sizeof s->root) != 0 || s->rest_len >= len ||
            (uint64_t)row->pending_since + MOVE_WITHIN_S < s->removed_at)
            continue;
        const struct gn_folder_path_id rest = gn_folder_path_id(gn_slice_str(row->path + len - s->rest_len));
        if (memcmp(&rest, &s->rest, sizeof rest) == 0)
            return len - s->rest_len;
    }
    return 0;
}

struct tally {
    struct move move;
    size_t rows, equal;
};

static bool tally_row(struct gn_folder_index *x, struct gn_folder_row *row, void *data)
{
    struct tally *t = data;
    t->equal += check_counterpart(x, row, &t->move) ? 1U : 0U;
    return ++t->rows < SAMPLE_ROWS;
}

/* Sibling directories can share files. An unchanged name ranks first, and then the number of equal entries. */
static size_t score_destination(struct gn_folder_index *x, const char *from, const char *to)
{
    struct tally t = {.move = {.from = from, .to = to}};
    gn_folder_index_walk(x, from, tally_row, &t);
    return t.equal + (strcmp(gn_folder_path_name(from), gn_folder_path_name(to)) == 0 ? SAMPLE_ROWS : 0U);
}

const char *gn_folder_move_find_destination(struct gn_folder_index *x, const char *path)
{
    struct gn_folder_store *s = x->store;
    struct samples all = {.path_len = strlen(path)};
    struct gn_buffer dirs = {0};
    char best[GN_FOLDER_PATH_MAX + 1U] = "";
    size_t best_score = 0;
    const size_t mark = s->scratch_used;
    gn_folder_index_walk(x, path, add_sample, &all);
    for (const char *dir = ""; dir && all.len > 0; dir = gn_folder_store_pop(s, &dirs, NULL)) {
        struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_key_children(GN_FOLDER_T_ROWS, dir));
        while (gn_folder_store_next(s, &c)) {
            struct gn_folder_row row;
            gn_folder_index_load(x, &row, gn_folder_index_child(x, dir, &c));
            if (row.live_children > 0)
                gn_folder_store_push(s, &dirs, row.path, 0);
            const char *to = gn_folder_store_string(s, gn_slice_of(row.path, match_sample(&all, &row)));
            const size_t score = *to && strcmp(to, best) != 0 ? score_destination(x, path, to) : 0;
            if (score > best_score) {
                best_score = score;
                memcpy(best, to, strlen(to) + 1U);
            }
        }
        gn_folder_store_release(s, mark);
    }
    gn_buffer_fini(&dirs, s->alloc);
    return *best && s->error == GN_OK ? gn_folder_store_string(s, gn_slice_str(best)) : NULL;
}

static bool move_base(struct gn_folder_index *x, struct gn_folder_row *old, void *data)
{
    const struct gn_folder_base base = old->base;
    struct gn_folder_row row;
    old->base = (struct gn_folder_base){.vector = base.vector};
    gn_folder_index_save(x, old);
    if (load_counterpart(x, &row, data, old)) {
        const struct gn_folder_vector vector = gn_folder_plan_vector(&x->actors, &row, &base.content);
        row.base = (struct gn_folder_base){.content = base.content,
                                           .stat = base.stat,
                                           .vector = vector,
                                           .damaged = base.damaged,
                                           .doubtful = base.doubtful};
        gn_folder_index_save(x, &row);
    }
    return true;
}

void gn_folder_move_bases(struct gn_folder_index *x, const char *from, const char *to)
{
    GN_CHECK(from[0] != '\0');
    gn_folder_index_walk(x, from, move_base, &(struct move){.from = from, .to = to});
}
