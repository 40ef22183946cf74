/* overlay/folder/apply/databases.c - orders the changes of a database and its logs, and resolves their conflicts. */
#include "overlay/folder/apply/databases.h"

#include <stdio.h>
#include <string.h>

#include "overlay/folder/companion.h"
#include "overlay/folder/index/problems.h"

#define COPY_PATH GN_FOLDER_TMP_DIR "/database"
#define COPY_NAME_TRIES 100U

/* Returns true if a live version of the log with `content` belongs to `database`. An unbound version belongs to every
 * database if `trusts_unbound` is true. */
static bool fits(const struct gn_folder_row *log, const struct gn_folder_content *content,
                 const struct gn_folder_content *database, bool trusts_unbound)
{
    for (size_t i = 0; i < log->records_len; i++) {
        const struct gn_folder_record *r = &log->records[i].record;
        if (log->records[i].live && gn_folder_content_eq(&r->content, content) &&
            (gn_folder_companion_is_bound(r->rank) ? r->rank == gn_folder_companion_bind(database) : trusts_unbound))
            return true;
    }
    return false;
}

/* Copies the database to a conflict name, and moves the log beside that copy. */
static enum gn_err copy_with_log(const struct gn_folder_local *local, const struct gn_folder_row *database,
                                 const char *log, const struct gn_folder_conflict *conflict)
{
    struct gn_folder_tree *tree = local->tree;
    const struct gn_folder_content *content = &database->base.content;
    char copy[GN_FOLDER_PATH_MAX + 1U], log_copy[GN_FOLDER_PATH_MAX + 1U];
    (void)tree->disk.remove_file(tree->disk.ctx, COPY_PATH);
    enum gn_err err = tree->disk.copy(tree->disk.ctx, database->path, COPY_PATH);
    if (err == GN_OK)
        err = gn_folder_tree_set_attributes(tree, COPY_PATH, database->path, content->mode, content->mtime_ns);
    if (err == GN_OK)
        err = tree->disk.sync(tree->disk.ctx, &(const char *){COPY_PATH}, 1);
    if (err != GN_OK)
        return err;
    err = GN_E_EXISTS;
    for (unsigned attempt = 0; err == GN_E_EXISTS && attempt < COPY_NAME_TRIES; attempt++) {
        if (!gn_folder_path_conflict(copy, database->path, conflict, attempt) ||
            (size_t)snprintf(log_copy, sizeof log_copy, "%s%s", copy, log + strlen(database->path)) >=
                sizeof log_copy ||
            !gn_folder_path_ok(gn_slice_str(log_copy)))
            return GN_E_LIMIT;
        err = gn_folder_tree_rename(tree, COPY_PATH, copy);
    }
    if (err != GN_OK)
        return err;
    gn_folder_dirty_add(local->dirty, copy, tree->now);
    gn_folder_dirty_add(local->dirty, log_copy, tree->now);
    err = gn_folder_tree_rename(tree, log, log_copy);
    if (err != GN_OK) /* Each retry would otherwise leave another copy. */
        (void)gn_folder_tree_rename(tree, copy, COPY_PATH);
    return err;
}

static void set_aside(struct gn_folder_intents *in, const struct gn_folder_row *database, struct gn_folder_row log)
{
    if (!gn_folder_intents_check_disk(in, &log) || !gn_folder_intents_check_closed(in, &log))
        return;
    const struct gn_folder_conflict conflict = gn_folder_intents_conflict(in, &log);
    const enum gn_err err = copy_with_log(&in->local, database, log.path, &conflict);
    in->wants->has_litter = true;
    if (err == GN_OK)
        gn_folder_author_remove(in->local.author, &log);
    else
        gn_folder_intents_fail(in, log.path, err);
}

static bool awaits_download(struct gn_folder_intents *in, const struct gn_folder_plan *plan)
{
    return gn_folder_index_lacks_goal(in->local.index, plan) && !gn_folder_wants_staged(in->wants, &plan->goal.root);
}

static bool admit_log(struct gn_folder_intents *in, const struct gn_folder_row *log, struct gn_folder_plan *plan,
                      const char *path)
{
    struct gn_folder_row database;
    const bool is_database = gn_folder_companion_is_database(&in->local.tree->disk, path);
    if (gn_folder_rules_ignore(in->local.rules, path, GN_FOLDER_FILE))
        return true;
    gn_folder_index_load(in->local.index, &database, path);
    const struct gn_folder_plan next = gn_folder_plan_path(&in->local.index->actors, &database);
    const struct gn_folder_content goal = next.goal;
    if (is_database && awaits_download(in, &next)) {
        if (!gn_folder_index_is_pending(in->local.index, path)) /* The database may have waited for this log. */
            gn_folder_index_review(in->local.index, &database);
        return false;
    }
    if (plan->goal.kind != GN_FOLDER_FILE || (!is_database && !gn_folder_companion_is_bound(plan->winner->rank)))
        return true;
    const bool is_current = gn_folder_content_eq(&goal, &database.base.content);
    const bool is_ready = is_current && fits(log, &plan->goal, &goal, true);
    if (is_ready && plan->action == GN_FOLDER_DO_MOVE_ASIDE && is_database && log->base.content.length > 0) {
        set_aside(in, &database, *log);
        return false;
    }
    if (!is_ready && plan->action == GN_FOLDER_DO_INSTALL && log->base.content.kind != GN_FOLDER_ABSENT) {
        *plan = (struct gn_folder_plan){.action = GN_FOLDER_DO_REMOVE};
        return true;
    }
    if (!is_ready && is_current)
        gn_folder_problems_set(in->local.store, GN_FOLDER_T_FAILED,
                               (struct gn_folder_problem){.path = log->path, .reason = GN_FOLDER_FOREIGN_LOG});
    return is_ready;
}

/* Returns true if the log at `path` does not prevent the change of its database. */
static bool admit_database(struct gn_folder_intents *in, const struct gn_folder_row *database,
                           const struct gn_folder_plan *plan, const char *path)
{
    struct gn_folder_row log;
    struct gn_folder_stat st;
    if ((gn_folder_tree_stat(in->local.tree, path, &st) == GN_OK && (st.kind != GN_FOLDER_FILE || st.size == 0)) ||
        gn_folder_rules_ignore(in->local.rules, path, GN_FOLDER_FILE) ||
        !gn_folder_companion_is_database(&in->local.tree->disk, database->path))
        return true;
    gn_folder_index_load(in->local.index, &log, path);
    if (!gn_folder_intents_check_closed(in, database) || !gn_folder_intents_check_disk(in, &log))
        return false;
    if (fits(&log, &log.base.content, &plan->goal, plan->action != GN_FOLDER_DO_MOVE_ASIDE))
        return true;
    if (log.base.unpublished || gn_folder_plan_find(&log, &log.base.content)) {
        set_aside(in, database, log);
        return false;
    }
    if (!awaits_download(in, plan)) {
        gn_folder_problems_clear(in->local.store, GN_FOLDER_T_LEAVING, path);
        gn_folder_index_review(in->local.index, &log);
    }
    /* The request also keeps a finished download until the log has left. */
    if (gn_folder_index_lacks_goal(in->local.index, plan) &&
        !gn_folder_wants_request(in->wants, database, plan->winner))
        gn_folder_index_enqueue(in->local.index, database->path, GN_FOLDER_PRIORITY_NORMAL);
    return false;
}

bool gn_folder_databases_admit(struct gn_folder_intents *in, const struct gn_folder_row *row,
                               struct gn_folder_plan *plan)
{
    struct gn_folder_relative r;
    if (gn_folder_content_eq(&plan->goal, &row->base.content) || row->base.content.kind == GN_FOLDER_DIR)
        return true;
    if (gn_folder_companion_anchor(&r, row->path) && r.kind == GN_FOLDER_COMPANION_LOG)
        return admit_log(in, row, plan, r.path);
    for (r.next = 0; row->base.content.kind == GN_FOLDER_FILE && gn_folder_companion_next(&r, row->path);) {
        if (r.kind == GN_FOLDER_COMPANION_LOG && !admit_database(in, row, plan, r.path))
            return false;
    }
    return true;
}
