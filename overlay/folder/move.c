/* overlay/folder/move.c - recognizes a directory that another member has moved, so that one rename can move it here. */
#include "overlay/folder/move.h"

#include <string.h>

#include "base/check.h"
#include "overlay/folder/plan.h"

#define SAMPLE_ROWS 64U /* Number of rows that are searched for a file of the new directory. */
#define SOURCE_TRIES 8U

struct move {
    const char *from, *to;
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

static bool check_counterpart(struct gn_folder_index *x, struct gn_folder_row *old, void *data)
{
    struct move *m = data;
    struct gn_folder_row row;
    m->matches = !old->base.missing && !old->base.unpublished && load_counterpart(x, &row, m, old);
    if (m->matches) {
        const struct gn_folder_plan plan = gn_folder_plan_path(&x->actors, &row);
        m->matches = gn_folder_content_eq(&plan.goal, &old->base.content);
    }
    return m->matches;
}

static bool can_move(const struct gn_folder_local *local, const char *from, const char *to)
{
    struct move m = {.from = from, .to = to};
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
