/* overlay/folder/index/plan.c - decides how one path on the disk must change. */
#include "overlay/folder/index/plan.h"

#include "base/check.h"
#include "overlay/folder/mode.h"

static bool beats(const struct gn_folder_record *a, const struct gn_folder_record *b)
{
    if (a->rank != b->rank)
        return a->rank > b->rank;
    return a->stamp.actor != b->stamp.actor ? a->stamp.actor > b->stamp.actor : a->stamp.counter > b->stamp.counter;
}

/* A NULL `content` matches every live version. */
static bool is_live_with(const struct gn_folder_row_record *r, const struct gn_folder_content *content)
{
    return r->live && (!content || gn_folder_content_eq(&r->record.content, content));
}

const struct gn_folder_record *gn_folder_plan_find(const struct gn_folder_row *row,
                                                   const struct gn_folder_content *content)
{
    const struct gn_folder_record *best = NULL;
    for (size_t i = 0; i < row->records_len; i++) {
        if (is_live_with(&row->records[i], content) && (!best || beats(&row->records[i].record, best)))
            best = &row->records[i].record;
    }
    return best;
}

struct gn_folder_vector gn_folder_plan_vector(const struct gn_folder_actors *actors, const struct gn_folder_row *row,
                                              const struct gn_folder_content *content)
{
    struct gn_folder_vector v = row->base.vector;
    for (size_t i = 0; i < row->records_len; i++) {
        if (is_live_with(&row->records[i], content))
            v = gn_folder_vector_add_version(actors, v, &row->records[i].record);
    }
    return v;
}

bool gn_folder_plan_covers_live(const struct gn_folder_actors *actors, const struct gn_folder_row *row,
                                struct gn_folder_vector v)
{
    for (size_t i = 0; i < row->records_len; i++) {
        if (row->records[i].live && gn_folder_vector_covers(actors, v, row->records[i].record.stamp))
            return true;
    }
    return false;
}

bool gn_folder_plan_knows(const struct gn_folder_actors *actors, const struct gn_folder_row *row,
                          struct gn_folder_vector v)
{
    bool is_known = true;
    for (size_t i = 0; is_known && i < v.len; i++) {
        const struct gn_folder_stamp stamp = gn_folder_vector_at(v, i);
        is_known = false;
        for (size_t k = 0; !is_known && k < row->records_len; k++) {
            const struct gn_folder_record *r = &row->records[k].record;
            is_known =
                gn_folder_stamp_covers(actors, r->stamp, stamp) || gn_folder_vector_covers(actors, r->replaces, stamp);
        }
    }
    return is_known;
}

/* Returns true if a live version with `content` has never been on this disk. */
static bool has_new_version(const struct gn_folder_actors *actors, const struct gn_folder_row *row,
                            const struct gn_folder_content *content)
{
    for (size_t i = 0; i < row->records_len; i++) {
        if (is_live_with(&row->records[i], content) &&
            !gn_folder_vector_covers(actors, row->base.vector, row->records[i].record.stamp))
            return true;
    }
    return false;
}

/* A directory beats every file. Among versions with equal content, the strictest permissions apply. */
static void choose_goal(struct gn_folder_plan *plan, const struct gn_folder_row *row)
{
    static const struct gn_folder_content dir = {.kind = GN_FOLDER_DIR};
    plan->winner = gn_folder_plan_find(row, &dir);
    if (!plan->winner && row->live_children > 0) {
        plan->goal = dir;
        plan->goal.mode = row->dir_mode;
        return;
    }
    if (!plan->winner)
        plan->winner = gn_folder_plan_find(row, NULL);
    if (!plan->winner)
        return;
    plan->goal = plan->winner->content;
    for (size_t i = 0; i < row->records_len; i++) {
        if (is_live_with(&row->records[i], &plan->goal))
            plan->goal.mode |= row->records[i].record.content.mode & GN_FOLDER_MODE_PRIVATE;
    }
}

static enum gn_folder_action plan_equal(const struct gn_folder_plan *plan, const struct gn_folder_base *base)
{
    if (base->content.mode != plan->goal.mode ||
        (plan->goal.kind == GN_FOLDER_FILE && base->content.mtime_ns != plan->goal.mtime_ns))
        return GN_FOLDER_DO_SET_ATTRIBUTES;
    if (base->unpublished)
        return GN_FOLDER_DO_ADOPT;
    return plan->winner ? GN_FOLDER_DO_NOTHING : GN_FOLDER_DO_KEEP_DIR;
}

static enum gn_folder_action choose_action(const struct gn_folder_plan *plan, const struct gn_folder_actors *actors,
                                           const struct gn_folder_row *row)
{
    const struct gn_folder_base *base = &row->base;
    if (base->missing) {
        const bool changed = base->content.kind != GN_FOLDER_DIR && has_new_version(actors, row, NULL);
        return changed ? GN_FOLDER_DO_REVIVE : GN_FOLDER_DO_NOTHING;
    }
    if (base->content.kind == GN_FOLDER_ABSENT)
        return plan->goal.kind == GN_FOLDER_ABSENT ? GN_FOLDER_DO_NOTHING : GN_FOLDER_DO_INSTALL;
    /* The disk holds a private version only once the mode is set. An earlier edit must not replace that version. */
    const bool is_equal = gn_folder_content_eq(&base->content, &plan->goal);
    const bool lacks_privacy = is_equal && (plan->goal.mode & ~base->content.mode & GN_FOLDER_MODE_PRIVATE) != 0;
    if (!lacks_privacy && has_new_version(actors, row, &base->content))
        return GN_FOLDER_DO_ADOPT;
    if (is_equal)
        return plan_equal(plan, base);
    /* A read-only member's change stays in place until another member changes the path. */
    if (base->unpublished && plan->goal.kind != GN_FOLDER_DIR &&
        (!plan->winner || !has_new_version(actors, row, &plan->goal)))
        return GN_FOLDER_DO_NOTHING;
    if (base->content.kind == GN_FOLDER_DIR)
        return GN_FOLDER_DO_REMOVE;
    /* No user has replaced this content, so it must stay in the tree. */
    if (plan->held || base->unpublished)
        return GN_FOLDER_DO_MOVE_ASIDE;
    if (plan->goal.kind == GN_FOLDER_ABSENT || plan->goal.kind == GN_FOLDER_DIR)
        return GN_FOLDER_DO_REMOVE;
    return GN_FOLDER_DO_INSTALL;
}

struct gn_folder_plan gn_folder_plan_path(const struct gn_folder_actors *actors, const struct gn_folder_row *row)
{
    struct gn_folder_plan plan = {.held = gn_folder_plan_find(row, &row->base.content)};
    if (row->base.damaged && !row->base.missing && plan.held) { /* The repair precedes every other change. */
        plan.action = GN_FOLDER_DO_INSTALL;
        plan.goal = row->base.content;
        plan.winner = plan.held;
        return plan;
    }
    choose_goal(&plan, row);
    /* A removal can drop the version that has made the path private. No user has then made the path readable. */
    if ((row->base.content.mode & ~plan.goal.mode & GN_FOLDER_MODE_PRIVATE) != 0 &&
        plan.goal.kind == row->base.content.kind && !gn_folder_plan_knows(actors, row, row->base.vector))
        plan.goal.mode |= row->base.content.mode & GN_FOLDER_MODE_PRIVATE;
    plan.action = choose_action(&plan, actors, row);
    GN_CHECK(plan.winner || plan.goal.kind == GN_FOLDER_ABSENT || plan.goal.kind == GN_FOLDER_DIR);
    /* Content that is still live is never replaced or removed. */
    GN_CHECK(!plan.held || row->base.content.kind == GN_FOLDER_DIR ||
             (plan.action != GN_FOLDER_DO_INSTALL && plan.action != GN_FOLDER_DO_REMOVE));
    return plan;
}

bool gn_folder_plan_needs_content(const struct gn_folder_plan *plan)
{
    return (plan->action == GN_FOLDER_DO_INSTALL || plan->action == GN_FOLDER_DO_MOVE_ASIDE) &&
           plan->goal.kind == GN_FOLDER_FILE && plan->goal.length > 0;
}

bool gn_folder_plan_is_removed(const struct gn_folder_plan *plan, const struct gn_folder_row *row)
{
    return !plan->winner && row->base.content.kind != GN_FOLDER_ABSENT && !row->base.missing && !row->base.unpublished;
}

uint8_t gn_folder_plan_local_mode(const struct gn_folder_base *base, uint8_t mode)
{
    return gn_folder_mode_complete(mode | (base->stat.mode & ~base->content.mode & GN_FOLDER_MODE_PRIVATE));
}
