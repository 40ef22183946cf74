/* overlay/folder/apply/undo.c - the commands that discard changes on this disk. */
#include "overlay/folder/apply/undo.h"

#include <string.h>

#include "base/check.h"
#include "overlay/folder/index/history.h"
#include "overlay/folder/index/plan.h"
#include "overlay/folder/index/problems.h"
#include "overlay/folder/mode.h"
#include "overlay/folder/path.h"
#include "overlay/folder/scan/damage.h"

#define RESTORED GN_FOLDER_TMP_DIR "/restored"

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
    const bool is_file = copy_row.base.content.kind != GN_FOLDER_ABSENT && copy_row.base.content.kind != GN_FOLDER_DIR;
    const bool is_copy = gn_folder_problems_has(t->local.store, GN_FOLDER_T_CONFLICTS, copy)
                             ? gn_folder_path_original(original, copy)
                             : is_file && gn_folder_path_restored_original(original, copy);
    if (!is_copy || copy_row.base.missing)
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
        (void)gn_folder_trash_restore(t, original, 0, &restored);
    gn_folder_dirty_add(t->local.dirty, copy, t->local.tree->now + GN_FOLDER_QUIET);
    gn_folder_dirty_add(t->local.dirty, original, t->local.tree->now + GN_FOLDER_QUIET);
    return err;
}

/* ---- Earlier states ---- */

/* The role of a path in a rewind. */
enum role {
    IS_RESTORED = 1, /* The path has its earlier content, or its failure was reported. */
    IS_OBSTRUCTED,   /* The trash has the earlier content, but a newer directory or parent is in the way. */
    IS_OBSTACLE,     /* The path was a directory, and is a file now. */
    WAS_BEHIND,      /* This disk lacked a change of the path at that time. */
    WAS_MOVED_IN,    /* The path is new, and has had the content of a file that has left another directory. */
};

struct old_dir {
    uint8_t mode;
    bool was_behind;
};

struct rewind {
    struct gn_folder_trash *trash;
    struct gn_folder_store *store;
    const char *path;
    gn_wall_s at, now;
    gn_wall_s doubtful_until; /* A change up to this date may precede `at`, because the clock was set back. */
    bool is_complete;         /* The history has all changes since that time. Otherwise the trash supplements it. */
    struct gn_map moved;      /* The roots of the files outside `path` that were removed or replaced since that time. */
    struct gn_map links;      /* Maps the root of a symbolic link to the offset of its target in `targets`. */
    struct gn_buffer targets;
    bool has_links;            /* True once `links` has been filled. */
    struct gn_map roles;       /* Maps the id of a path to its role, as one byte. */
    struct gn_map dirs;        /* Maps the id of a directory that has changed since that time to a struct old_dir. */
    struct gn_buffer new_dirs; /* A stack of the directories that did not exist at that time. */
    bool keeps_new;            /* A file of that time is gone, so each new file may be its only copy. */
    bool lacks_files;          /* The folder has files that this machine ignores or has not selected. */
    struct gn_folder_rewound *result;
};

static uint8_t role_of(const struct rewind *r, const char *path)
{
    const struct gn_folder_path_id id = gn_folder_path_id(gn_slice_str(path));
    const uint8_t *role = gn_map_get(&r->roles, &id);
    return role ? *role : 0;
}

static void set_role(struct rewind *r, const char *path, uint8_t role)
{
    const struct gn_folder_path_id id = gn_folder_path_id(gn_slice_str(path));
    gn_folder_store_fail(r->store, gn_map_set(&r->roles, &id, &role));
}

static void skip_path(struct rewind *r, const char *path, enum gn_folder_reason reason, enum gn_err err)
{
    r->result->skipped++;
    if (r->result->on_skipped)
        r->result->on_skipped(r->result->data,
                              &(struct gn_folder_problem){.path = path, .reason = reason, .error = err});
}

static void report_change(struct rewind *r, const char *path, bool removed)
{
    *(removed ? &r->result->removed : &r->result->restored) += 1U;
    if (r->result->on_changed)
        r->result->on_changed(r->result->data, path, removed);
}

/* Reports a path that cannot get its earlier content. */
static void skip_row(struct rewind *r, const struct gn_folder_row *row, enum gn_folder_reason reason)
{
    const enum gn_folder_kind kind = row->base.content.kind;
    set_role(r, row->path, IS_RESTORED);
    skip_path(r, row->path, reason, GN_OK);
    r->keeps_new = r->keeps_new || row->base.missing || kind == GN_FOLDER_ABSENT || kind == GN_FOLDER_DIR;
}

static void remember_link(struct rewind *r, const char *path, struct gn_folder_content content)
{
    const struct gn_folder_disk *disk = &r->trash->local.tree->disk;
    char target[GN_FOLDER_TARGET_MAX + 1U];
    if (content.kind != GN_FOLDER_SYMLINK || disk->read_link(disk->ctx, path, target) != GN_OK)
        return;
    gn_folder_content_set_target(&content, gn_slice_str(target));
    gn_folder_store_fail(r->store, gn_map_set(&r->links, &content.root, &r->targets.len));
    gn_folder_store_append(r->store, &r->targets, target, strlen(target) + 1U);
}

static bool remember_row(struct gn_folder_index *x, struct gn_folder_row *row, void *data)
{
    (void)x;
    remember_link(data, row->path, row->base.content);
    return true;
}

/* The table of roots omits symbolic links, so the first call reads all links in the tree and the trash. */
static enum gn_err stage_link(struct rewind *r, const struct gn_folder_content *content)
{
    const struct gn_folder_disk *disk = &r->trash->local.tree->disk;
    struct gn_folder_trash_entry e;
    if (!r->has_links) {
        gn_folder_index_walk(r->trash->local.index, "", remember_row, r);
        for (struct gn_folder_cursor c = gn_folder_trashed_from(r->store, 0); gn_folder_trashed_next(r->store, &c, &e);)
            remember_link(r, e.slot, e.content);
        r->has_links = true;
    }
    const size_t *offset = gn_map_get(&r->links, &content->root);
    if (!offset || r->store->error != GN_OK)
        return GN_E_NOT_FOUND;
    return r->result->dry_run
               ? GN_OK
               : disk->make_link(disk->ctx, RESTORED, (const char *)gn_buffer_slice(&r->targets).data + *offset);
}

/* The source stays where it is, so that the user can go back and forth between several times. `source_mode` is
 * the source's synced mode. A source that is private only on this machine yields a private copy. */
static enum gn_err stage_copy(struct rewind *r, const char *source, uint8_t source_mode,
                              const struct gn_folder_content *content)
{
    struct gn_folder_tree *tree = r->trash->local.tree;
    struct gn_folder_root root;
    struct gn_folder_stat st;
    if (r->result->dry_run)
        return tree->disk.stat(tree->disk.ctx, source, &st);
    enum gn_err err = tree->disk.copy(tree->disk.ctx, source, RESTORED);
    if (err == GN_OK)
        err = gn_folder_tree_hash(tree, RESTORED, &root, &st);
    if (err == GN_OK && memcmp(&root, &content->root, sizeof root) != 0)
        err = GN_E_NOT_FOUND;
    if (err == GN_OK)
        err = gn_folder_tree_set_attributes(tree, RESTORED, source, content->mode, content->mtime_ns);
    if (err == GN_OK && (source_mode & GN_FOLDER_MODE_NO_GROUP))
        err = gn_folder_tree_set_attributes(tree, RESTORED, NULL, content->mode, content->mtime_ns);
    if (err != GN_OK)
        (void)tree->disk.remove_file(tree->disk.ctx, RESTORED);
    return err;
}

/* Finds a file in the trash that had the period's path and content, and thus the right local permissions. */
static bool find_own_entry(struct gn_folder_store *s, struct gn_folder_trash_entry *e, const struct gn_folder_period *p)
{
    if (gn_folder_trashed_load_last_removed(s, e, p->path) && gn_folder_content_eq(&e->content, &p->content))
        return true;
    struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_trashed_versions(p->path));
    while (gn_folder_trashed_next_older(s, &c, e)) {
        if (gn_folder_content_eq(&e->content, &p->content))
            return true;
    }
    return false;
}

/* Builds the period's content as RESTORED. Returns GN_E_NOT_FOUND if neither the trash nor the tree has it. */
static enum gn_err stage_content(struct rewind *r, const struct gn_folder_period *p)
{
    struct gn_folder_tree *tree = r->trash->local.tree;
    const struct gn_folder_content *content = &p->content;
    (void)tree->disk.remove_file(tree->disk.ctx, RESTORED);
    if (content->kind == GN_FOLDER_SYMLINK)
        return stage_link(r, content);
    struct gn_folder_trash_entry e;
    enum gn_err err = find_own_entry(r->store, &e, p) ? stage_copy(r, e.slot, e.content.mode, content) : GN_E_NOT_FOUND;
    struct gn_folder_cursor c = gn_folder_store_cursor(r->store, gn_folder_trashed_roots(content));
    while (err != GN_OK && err != GN_E_NO_SPACE && gn_folder_trashed_next_older(r->store, &c, &e))
        err = stage_copy(r, e.slot, e.content.mode, content);
    c = gn_folder_store_cursor(r->store, gn_folder_key_root(GN_FOLDER_T_ROOTS, &content->root));
    while (err != GN_OK && err != GN_E_NO_SPACE && gn_folder_store_next(r->store, &c)) {
        struct gn_folder_row source;
        gn_folder_index_load(r->trash->local.index, &source, (const char *)c.value.data);
        if (source.base.content.kind == GN_FOLDER_FILE)
            err = stage_copy(r, source.path, source.base.content.mode, content);
    }
    if (err == GN_OK || content->length > 0)
        return err;
    if (r->result->dry_run)
        return GN_OK;
    err = tree->disk.write(tree->disk.ctx, RESTORED, gn_slice_str(""));
    return err != GN_OK ? err : gn_folder_tree_set_attributes(tree, RESTORED, "", content->mode, content->mtime_ns);
}

/* Returns true if the row is a directory, or if one of its parents is a file or a link. Marks that parent. */
static bool find_obstacle(struct rewind *r, const struct gn_folder_row *row)
{
    if (row->base.content.kind != GN_FOLDER_ABSENT)
        return gn_folder_base_is_dir(&row->base);
    for (struct gn_slice dir = gn_folder_path_parent(row->path); dir.len > 0;) {
        struct gn_folder_row parent;
        gn_folder_index_load(r->trash->local.index, &parent, gn_folder_store_string(r->store, dir));
        if (parent.base.content.kind == GN_FOLDER_DIR || parent.base.missing)
            return false;
        if (parent.base.content.kind != GN_FOLDER_ABSENT) {
            if (role_of(r, parent.path) == 0)
                set_role(r, parent.path, IS_OBSTACLE);
            return true;
        }
        dir = gn_folder_path_parent(parent.path);
    }
    return false;
}

/* Returns true if this disk lacked a change at that time. A change in the future was recorded with a wrong clock. */
static bool is_late(const struct rewind *r, uint64_t made_at, uint64_t arrived_at)
{
    return !r->result->force && r->at < arrived_at && (made_at <= r->doubtful_until || made_at > r->now);
}

static bool was_behind(const struct rewind *r, const struct gn_folder_row *row)
{
    const bool is_behind =
        row->pending_since != 0 && row->pending_since <= r->at && row->base.content.kind != GN_FOLDER_DIR;
    return (is_behind && !r->result->force) || is_late(r, row->made_at, row->changed_at);
}

static bool was_current(const struct rewind *r, const struct gn_folder_period *p)
{
    return p->since <= r->at && r->at < p->until && p->content.kind != GN_FOLDER_ABSENT &&
           p->content.kind != GN_FOLDER_DIR;
}

/* The scanner publishes the mode, as it does after a chmod by the user. A protected path stays protected, because the
 * history of 0.9.0 does not record protection. */
static enum gn_err restore_mode(struct rewind *r, const struct gn_folder_row *row, uint8_t mode)
{
    const struct gn_folder_local *local = &r->trash->local;
    if (!local->tree->stores_modes)
        return GN_E_UNSUPPORTED;
    if (r->result->dry_run)
        return GN_OK;
    gn_folder_dirty_add(local->dirty, row->path, local->tree->now);
    return gn_folder_tree_set_attributes(local->tree, row->path, NULL, mode, row->base.stat.mtime_ns);
}

static void restore_file_mode(struct rewind *r, const struct gn_folder_row *row, uint8_t mode)
{
    if (row->base.content.kind != GN_FOLDER_FILE || gn_folder_mode_fits(row->base.content.mode, mode))
        return;
    enum gn_err err = check_base(r->trash, row);
    if (err == GN_OK)
        err = restore_mode(r, row, mode);
    if (err == GN_OK)
        report_change(r, row->path, false);
    else
        skip_path(r, row->path, GN_FOLDER_UNWRITABLE, err);
}

/* An obstructed path is only marked. The function is called for it again when the newer paths have been removed. */
static void restore_version(struct rewind *r, const struct gn_folder_period *p)
{
    const bool was_obstructed = role_of(r, p->path) == IS_OBSTRUCTED;
    struct gn_folder_row row;
    gn_folder_index_load(r->trash->local.index, &row, p->path);
    if (r->store->error != GN_OK || was_behind(r, &row))
        return;
    set_role(r, p->path, IS_RESTORED);
    if (!row.base.missing && gn_folder_content_eq(&row.base.content, &p->content)) {
        restore_file_mode(r, &row, p->content.mode);
        return;
    }
    enum gn_err err = gn_folder_path_is_rules(p->path) ? GN_E_NOT_FOUND : stage_content(r, p);
    if (err == GN_E_NOT_FOUND) {
        skip_row(r, &row, GN_FOLDER_NO_VERSION);
        return;
    }
    if (err == GN_OK && !was_obstructed && find_obstacle(r, &row)) {
        set_role(r, p->path, IS_OBSTRUCTED);
        return;
    }
    if (err == GN_OK && !r->result->dry_run && !was_obstructed)
        err = discard(r->trash, &row);
    if (err == GN_OK && !r->result->dry_run)
        err = gn_folder_trash_put_back(r->trash, RESTORED, p->path);
    r->keeps_new = r->keeps_new || err != GN_OK;
    if (err == GN_OK)
        report_change(r, p->path, false);
    else /* A parent that is a file causes GN_E_NOT_FOUND. */
        skip_path(r, p->path, GN_FOLDER_UNWRITABLE, err == GN_E_NOT_FOUND ? GN_E_EXISTS : err);
}

static void visit_period(struct rewind *r, const struct gn_folder_period *p, uint8_t role)
{
    if (!gn_folder_path_within(p->path, r->path) || role_of(r, p->path) != role ||
        gn_folder_rules_ignore(r->trash->local.rules, p->path, p->content.kind))
        return;
    if (was_current(r, p))
        restore_version(r, p);
    else if (role == 0 && r->is_complete && gn_map_get(&r->moved, &p->content.root))
        set_role(r, p->path, WAS_MOVED_IN);
}

/* Restores the paths that have the role `role`. Later files of the trash than `last` are not considered. */
static void restore_versions(struct rewind *r, uint64_t last, uint8_t role)
{
    struct gn_folder_period p;
    struct gn_folder_trash_entry e;
    for (struct gn_folder_cursor c = gn_folder_history_after(r->store, r->at);
         gn_folder_history_next(r->store, &c, &p);)
        visit_period(r, &p, role);
    for (struct gn_folder_cursor c = gn_folder_trashed_from(r->store, 0);
         !r->is_complete && gn_folder_trashed_next(r->store, &c, &e) && e.serial <= last;) {
        p = (struct gn_folder_period){.path = e.path, .content = e.content, .since = e.since, .until = e.trashed_at};
        visit_period(r, &p, role);
    }
}

static const struct old_dir *find_old_dir(const struct rewind *r, const char *path)
{
    const struct gn_folder_path_id id = gn_folder_path_id(gn_slice_str(path));
    return gn_map_get(&r->dirs, &id);
}

/* All periods of a directory can start at its creation, so the period that ends first applies. */
static void remember_dir(struct rewind *r, const struct gn_folder_period *p)
{
    const struct gn_folder_path_id id = gn_folder_path_id(gn_slice_str(p->path));
    const struct old_dir dir = {.mode = p->content.mode, .was_behind = is_late(r, p->made_at, p->until)};
    if (p->since <= r->at && !gn_map_get(&r->dirs, &id))
        gn_folder_store_fail(r->store, gn_map_set(&r->dirs, &id, &dir));
}

static gn_wall_s find_end_of_doubt(struct gn_folder_store *s, gn_wall_s at)
{
    struct gn_folder_period p;
    gn_wall_s end = at + s->setback_s;
    for (struct gn_folder_cursor c = gn_folder_history_after(s, at); gn_folder_history_next(s, &c, &p);)
        if (p.since <= at && strcmp(p.path, GN_FOLDER_REPEATED) == 0)
            end = gn_time_max(end, p.until);
    return end;
}

/* Marks the paths that were behind, and fills `moved` and `dirs`. */
static void survey_history(struct rewind *r)
{
    struct gn_folder_period p;
    struct gn_folder_row row;
    void *unused;
    for (struct gn_folder_cursor c = gn_folder_history_after(r->store, r->at);
         gn_folder_history_next(r->store, &c, &p);) {
        /* Until the clock is corrected, the dates that this run has guessed count. */
        if (strcmp(p.path, GN_FOLDER_ANY_PATH) == 0 && p.since <= r->at && p.since != r->store->first_guess_s)
            skip_path(r, p.path, GN_FOLDER_NO_VERSION, GN_OK);
        else if (p.content.kind == GN_FOLDER_DIR)
            remember_dir(r, &p);
        else if (is_late(r, p.made_at, p.since))
            set_role(r, p.path, WAS_BEHIND);
        if (gn_folder_path_within(p.path, r->path) || p.content.length == 0)
            continue;
        gn_folder_index_load(r->trash->local.index, &row, p.path);
        if (!gn_folder_content_eq(&row.base.content, &p.content) && (was_current(r, &p) || row.created_at <= r->at) &&
            gn_map_add(&r->moved, &unused, &p.content.root) == GN_E_NO_MEMORY)
            gn_folder_store_fail(r->store, GN_E_NO_MEMORY);
    }
}

/* The history lacks the content of an unselected or ignored file, so any new file may be that file after a move. */
static void survey_excluded_row(void *data, const struct gn_folder_row *row)
{
    struct rewind *r = data;
    if (r->result->force || row->base.content.kind != GN_FOLDER_ABSENT ||
        !gn_folder_rules_ignore(r->trash->local.rules, row->path, GN_FOLDER_FILE))
        return;
    if (gn_folder_plan_find(row, NULL))
        r->lacks_files = true;
    else if (is_late(r, row->created_at, row->changed_at))
        r->keeps_new = true;
}

/* No scan has seen the changes of a busy path. Its earlier content may have a new name, as after a log rotation. */
static void skip_busy_path(void *data, const struct gn_folder_problem *busy)
{
    struct rewind *r = data;
    if (!gn_folder_path_within(busy->path, r->path))
        return;
    set_role(r, busy->path, IS_RESTORED);
    skip_path(r, busy->path, busy->reason, GN_OK);
    r->keeps_new = true;
}

static bool is_new_path(const struct rewind *r, const struct gn_folder_row *row)
{
    const uint8_t role = role_of(r, row->path);
    if (role == 0)
        return row->created_at > r->at || (r->is_complete && row->changed_at > r->at);
    return role == IS_OBSTACLE || role == WAS_MOVED_IN ||
           (role == IS_OBSTRUCTED && row->base.content.kind == GN_FOLDER_DIR);
}

/* Reports a path whose earlier content is unknown, or whose deletion is held. */
static void survey_row(void *data, const struct gn_folder_row *row)
{
    struct rewind *r = data;
    const enum gn_folder_kind kind = row->base.content.kind;
    const uint8_t role = role_of(r, row->path);
    const bool is_held = row->base.missing && kind != GN_FOLDER_DIR;
    /* An absent path may be ignored only as a directory. */
    if ((role != 0 && role != WAS_BEHIND) || gn_folder_rules_ignore(r->trash->local.rules, row->path, kind) ||
        (kind == GN_FOLDER_ABSENT && gn_folder_rules_ignore(r->trash->local.rules, row->path, GN_FOLDER_DIR)))
        return;
    if (role == WAS_BEHIND || was_behind(r, row))
        skip_row(r, row, GN_FOLDER_WAS_BEHIND);
    else if (!is_new_path(r, row) && (row->changed_at > r->at || is_held))
        skip_row(r, row, GN_FOLDER_NO_VERSION);
}

/* A later change that has not arrived yet would undo the restore. */
static void report_incoming_row(void *data, const struct gn_folder_row *row)
{
    struct rewind *r = data;
    if (row->pending_since > r->at && !was_behind(r, row) &&
        !gn_folder_rules_ignore(r->trash->local.rules, row->path, GN_FOLDER_FILE) &&
        !gn_folder_rules_ignore(r->trash->local.rules, row->path, GN_FOLDER_DIR))
        skip_path(r, row->path, GN_FOLDER_INCOMING, GN_OK);
}

/* Returns true if a new file may be the only copy of an older file that this rewind does not restore. */
static bool may_be_renamed(const struct rewind *r, const struct gn_folder_row *row)
{
    return r->keeps_new || role_of(r, row->path) == WAS_MOVED_IN || gn_map_get(&r->moved, &row->base.content.root) ||
           ((!r->is_complete || r->lacks_files) && row->base.content.mtime_ns / 1000000000 <= (int64_t)r->at);
}

/* The removal is published here, because the scanner would hold a large number of deletions. */
static enum gn_err remove_file(struct gn_folder_trash *t, struct gn_folder_row row)
{
    const enum gn_err err = discard(t, &row);
    if (err == GN_OK)
        gn_folder_author_remove(t->local.author, &row);
    return err;
}

static void remove_new_row(void *data, const struct gn_folder_row *row)
{
    struct rewind *r = data;
    const struct gn_folder_content *content = &row->base.content;
    if (content->kind == GN_FOLDER_ABSENT || row->base.missing || !is_new_path(r, row) ||
        gn_folder_rules_ignore(r->trash->local.rules, row->path, content->kind))
        return;
    if (content->kind == GN_FOLDER_DIR) {
        if (find_old_dir(r, row->path))
            return;
        if (row->made_at != 0 && is_late(r, row->made_at, row->created_at))
            skip_path(r, row->path, GN_FOLDER_WAS_BEHIND, GN_OK);
        else
            gn_folder_store_push(r->store, &r->new_dirs, row->path, 0);
    } else if (gn_folder_path_is_rules(row->path)) { /* The rules protect secrets. */
        skip_path(r, row->path, GN_FOLDER_NO_VERSION, GN_OK);
    } else if (may_be_renamed(r, row)) {
        skip_path(r, row->path, GN_FOLDER_MAYBE_RENAMED, GN_OK);
    } else {
        const enum gn_err err = r->result->dry_run ? GN_OK : remove_file(r->trash, *row);
        if (err == GN_OK)
            report_change(r, row->path, true);
        else
            skip_path(r, row->path, GN_FOLDER_UNWRITABLE, err);
    }
}

/* A directory is listed with a final slash, and does not count as a file. */
static void report_dir(struct rewind *r, const char *path, bool removed)
{
    if (r->result->on_changed)
        r->result->on_changed(r->result->data, gn_folder_store_join(r->store, path, gn_slice_str("")), removed);
}

/* The directory may exist already, as the parent of a restored file. */
static enum gn_err create_dir(struct rewind *r, const struct gn_folder_row *row, uint8_t mode)
{
    struct gn_folder_tree *tree = r->trash->local.tree;
    struct gn_folder_stat st;
    if (r->result->dry_run)
        return GN_OK;
    gn_folder_trash_make_parents(r->trash, row->path);
    const enum gn_err err = tree->disk.make_dir(tree->disk.ctx, row->path, mode);
    gn_folder_tree_touch_parent(tree, row->path);
    gn_folder_dirty_add(r->trash->local.dirty, row->path, tree->now);
    if (err != GN_E_EXISTS || gn_folder_tree_stat(tree, row->path, &st) != GN_OK || st.kind != GN_FOLDER_DIR)
        return err;
    return gn_folder_tree_set_attributes(tree, row->path, NULL, mode, 0);
}

static void restore_dir(void *data, const struct gn_folder_row *row)
{
    struct rewind *r = data;
    const struct old_dir *dir = find_old_dir(r, row->path);
    const bool exists = gn_folder_base_is_dir(&row->base);
    if (!dir || (exists && gn_folder_mode_fits(row->base.content.mode, dir->mode)) ||
        role_of(r, row->path) == IS_RESTORED || gn_folder_rules_ignore(r->trash->local.rules, row->path, GN_FOLDER_DIR))
        return;
    if (dir->was_behind) {
        skip_path(r, row->path, GN_FOLDER_WAS_BEHIND, GN_OK);
        return;
    }
    const enum gn_err err = exists ? restore_mode(r, row, dir->mode) : create_dir(r, row, dir->mode);
    if (err == GN_OK)
        report_dir(r, row->path, false);
    else
        skip_path(r, row->path, GN_FOLDER_UNWRITABLE, err);
}

static void remove_new_dirs(struct rewind *r)
{
    const struct gn_folder_local *local = &r->trash->local;
    const struct gn_folder_disk *disk = &local->tree->disk;
    const size_t mark = r->store->scratch_used;
    for (const char *path; (path = gn_folder_store_pop(r->store, &r->new_dirs, NULL));
         gn_folder_store_release(r->store, mark)) {
        /* A dry run cannot determine which directories a skipped path keeps. */
        if (r->result->dry_run ? r->result->skipped > 0 : disk->remove_dir(disk->ctx, path) != GN_OK)
            continue;
        report_dir(r, path, true);
        if (!r->result->dry_run)
            gn_folder_dirty_add(local->dirty, path, local->tree->now);
    }
}

static bool has_unscanned_changes(const struct gn_folder_trash *t)
{
    const struct gn_folder_dirty *dirty = t->local.dirty;
    return dirty->everything || gn_folder_dirty_count(dirty) > dirty->busy;
}

enum gn_err gn_folder_undo_rewind(struct gn_folder_trash *t, const char *path, gn_wall_s at,
                                  struct gn_folder_rewound *out)
{
    struct gn_folder_store *s = t->local.store;
    struct rewind r = {.trash = t,
                       .store = s,
                       .path = path,
                       .at = at,
                       .doubtful_until = find_end_of_doubt(s, at),
                       .now = (gn_wall_s)s->wall_s + s->setback_s,
                       .is_complete = at >= s->meta.periods_from,
                       .result = out};
    const uint64_t last = s->meta.trash_serial;
    struct gn_folder_row row;
    gn_folder_index_load(t->local.index, &row, path);
    if (at < s->meta.history_from || at > r.now)
        return GN_E_EXPIRED;
    if (has_unscanned_changes(t))
        return GN_E_CHANGED;
    if (path[0] != '\0' && !row.stored_full && !row.stored_short)
        return GN_E_NOT_FOUND;
    gn_map_init(&r.roles, s->alloc, sizeof(struct gn_folder_path_id), sizeof(uint8_t), 0);
    gn_map_init(&r.moved, s->alloc, sizeof(struct gn_folder_root), 0, 0);
    gn_map_init(&r.links, s->alloc, sizeof(struct gn_folder_root), sizeof(size_t), 0);
    gn_map_init(&r.dirs, s->alloc, sizeof(struct gn_folder_path_id), sizeof(struct old_dir), 0);
    survey_history(&r);
    (void)gn_folder_dirty_list_busy(t->local.dirty, SIZE_MAX, skip_busy_path, &r);
    gn_folder_index_walk_rows(t->local.index, "", survey_excluded_row, &r);
    gn_folder_index_walk_rows(t->local.index, path, report_incoming_row, &r);
    restore_versions(&r, last, 0);
    gn_folder_index_walk_rows(t->local.index, path, survey_row, &r);
    gn_folder_index_walk_rows(t->local.index, path, remove_new_row, &r);
    remove_new_dirs(&r);
    restore_versions(&r, last, IS_OBSTRUCTED);
    gn_folder_index_walk_rows(t->local.index, path, restore_dir, &r);
    (void)t->local.tree->disk.remove_file(t->local.tree->disk.ctx, RESTORED);
    gn_buffer_fini(&r.targets, s->alloc);
    gn_map_fini(&r.dirs);
    gn_map_fini(&r.links);
    gn_map_fini(&r.moved);
    gn_buffer_fini(&r.new_dirs, s->alloc);
    gn_map_fini(&r.roles);
    return GN_OK;
}

/* ---- A reader's changes ---- */

/* A base that is neither published nor marked as a local change counts as outdated. The planner then replaces a file
 * once the members' version has arrived, and removes a directory once it is empty. */
static enum gn_err revert_row(struct gn_folder_trash *t, struct gn_folder_row *row)
{
    const struct gn_folder_content goal = gn_folder_plan_path(&t->local.index->actors, row).goal;
    if (row->base.content.kind != GN_FOLDER_DIR && goal.kind != GN_FOLDER_FILE)
        return discard(t, row);
    const enum gn_err err = check_base(t, row);
    if (err == GN_OK) {
        row->base.unpublished = false;
        gn_folder_index_save(t->local.index, row);
    }
    return err;
}

enum gn_err gn_folder_undo_revert(struct gn_folder_trash *t, const char *path, uint64_t *count)
{
    struct gn_folder_store *s = t->local.store;
    enum gn_err failure = GN_OK;
    if (t->local.author->writable)
        return GN_E_REFUSED;
    if (has_unscanned_changes(t))
        return GN_E_CHANGED;
    struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_key_table(GN_FOLDER_T_LOCAL));
    while (gn_folder_store_next(s, &c)) {
        struct gn_folder_row row;
        gn_folder_index_load(t->local.index, &row, gn_folder_problems_decode(s, c.value).path);
        if (!gn_folder_path_within(row.path, path) || s->error != GN_OK)
            continue;
        const enum gn_err err = revert_row(t, &row);
        *count += err == GN_OK ? 1U : 0U;
        failure = err != GN_OK && err != GN_E_NOT_FOUND ? err : failure;
    }
    return failure;
}
