/* overlay/folder/apply/apply.c - plans the queued paths, finds the content that they need, and stores the intents. */
#include "overlay/folder/apply/apply.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "overlay/folder/apply/databases.h"
#include "overlay/folder/apply/move.h"
#include "overlay/folder/companion.h"
#include "overlay/folder/index/problems.h"
#include "overlay/folder/mode.h"
#include "overlay/folder/path.h"
#include "overlay/folder/scan/damage.h"

#define COPY_TRIES 4U
#define COPY_NAME_TRIES 100U

struct round {
    struct gn_folder_local local;
    struct gn_folder_intents *intents;
    bool moves_dirs;            /* A new directory may be made by renaming a removed one. */
    bool frees_names;           /* The next round removes paths with which new names may collide. */
    struct gn_map roots;        /* The contents that the round's intents install. */
    struct gn_buffer postponed; /* A stack of paths for the next round, each with its priority. */
};

/* The result of looking for content. GN_OK and the errors of the disk also occur. */
#define WAITING GN_E_AGAIN

static enum gn_err postpone(struct round *r, const char *path)
{
    gn_folder_store_push(r->local.store, &r->postponed, path, GN_FOLDER_PRIORITY_NORMAL);
    return WAITING;
}

/* Returns true if the row's file turns out to be damaged, which queues the path again. A rename or new attributes
 * change the ctime, after which the scanner would take the damage for an edit. */
static bool finds_damage(struct round *r, struct gn_folder_row *row)
{
    return !row->base.damaged && gn_folder_damage_verify(&r->local, row) == GN_E_CORRUPT;
}

/* ---- Removals that cannot wait ---- */

static bool hasten_removal(struct gn_folder_index *x, struct gn_folder_row *row, void *round)
{
    const struct gn_folder_key key = gn_folder_key_entry(GN_FOLDER_T_LEAVING, row->path);
    if (gn_folder_store_del(x->store, &key))
        gn_folder_store_push(x->store, &((struct round *)round)->postponed, row->path, GN_FOLDER_PRIORITY_REMOVAL);
    return true;
}

/* Ends the waits at and below the paths that the keys with `prefix` list. Returns true if a wait has ended. */
static bool hasten_removals(struct round *r, struct gn_folder_key prefix)
{
    struct gn_folder_store *s = r->local.store;
    const uint64_t before = gn_folder_store_count(s, GN_FOLDER_T_LEAVING);
    for (struct gn_folder_cursor c = gn_folder_store_cursor(s, prefix); before > 0 && gn_folder_store_next(s, &c);)
        gn_folder_index_walk(r->local.index, (const char *)c.value.data, hasten_removal, r);
    return gn_folder_store_count(s, GN_FOLDER_T_LEAVING) < before;
}

/* Only the disk knows which names are equal, so all removals in the directory precede a colliding path. */
static void free_colliding_name(struct round *r, const char *path)
{
    struct gn_folder_store *s = r->local.store;
    const char *dir = gn_folder_store_string(s, gn_folder_path_parent(path));
    if (gn_folder_problems_failure(s, path).reason != GN_FOLDER_COLLISION)
        return;
    r->frees_names |= hasten_removals(r, gn_folder_key_children(GN_FOLDER_T_LEAVING, dir));
    if (r->frees_names) {
        gn_folder_problems_clear(s, GN_FOLDER_T_FAILED, path);
        (void)postpone(r, path);
    }
}

/* ---- Finding content ---- */

/* Returns an unused path in GN_FOLDER_TMP_DIR. */
static const char *temporary_path(struct round *r)
{
    struct gn_folder_store *s = r->local.store;
    char name[32];
    (void)snprintf(name, sizeof name, "local-%" PRIx64, ++s->meta.serial);
    const char *path = gn_folder_store_join(s, GN_FOLDER_TMP_DIR, gn_slice_str(name));
    if (s->error == GN_OK)
        (void)r->local.tree->disk.remove_file(r->local.tree->disk.ctx, path);
    return path;
}

/* Copies a file with the goal's content from the tree or the trash. Returns GN_E_NOT_FOUND if there is none. */
static enum gn_err copy_local(struct round *r, struct gn_folder_intent *intent)
{
    struct gn_folder_store *s = r->local.store;
    struct gn_folder_tree *tree = r->local.tree;
    struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_key_root(GN_FOLDER_T_ROOTS, &intent->goal.root));
    for (unsigned i = 0; i < COPY_TRIES && gn_folder_store_next(s, &c); i++) {
        const char *copy = temporary_path(r);
        struct gn_folder_root root;
        struct gn_folder_stat st;
        if (s->error != GN_OK)
            break;
        enum gn_err err = tree->disk.copy(tree->disk.ctx, (const char *)c.value.data, copy);
        if (err == GN_OK)
            err = gn_folder_tree_hash(tree, copy, &root, &st);
        if (err == GN_OK && st.size == intent->goal.length && memcmp(&root, &intent->goal.root, sizeof root) == 0) {
            intent->source = copy;
            return GN_OK;
        }
        (void)tree->disk.remove_file(tree->disk.ctx, copy);
        if ((err == GN_OK || err == GN_E_IO) && !gn_folder_path_within((const char *)c.value.data, GN_FOLDER_OWN_DIR))
            gn_folder_dirty_suspect(r->local.dirty, (const char *)c.value.data, tree->now);
        if (err == GN_E_NO_SPACE || err == GN_E_CANCELLED)
            return err;
    }
    return GN_E_NOT_FOUND;
}

static enum gn_err find_file(struct round *r, struct gn_folder_intent *intent, const struct gn_folder_row *row,
                             const struct gn_folder_record *winner)
{
    GN_CHECK(winner && intent->goal.kind == GN_FOLDER_FILE && intent->goal.length > 0);
    const struct gn_folder_root *root = &intent->goal.root;
    const char *taken = gn_folder_trash_take(r->intents->trash, &intent->source_serial, &intent->source_stat,
                                             &intent->goal, row->base.content.kind == GN_FOLDER_FILE);
    if (taken) {
        intent->source = taken;
        return GN_OK;
    }
    /* The next round can copy the file that this round installs. */
    if (gn_map_get(&r->roots, root))
        return postpone(r, row->path);
    const char *staged = gn_folder_wants_staged(r->intents->wants, root);
    if (staged) {
        struct gn_folder_stat st;
        if (gn_folder_tree_stat(r->local.tree, staged, &st) != GN_OK || st.kind != GN_FOLDER_FILE ||
            st.size != intent->goal.length) {
            gn_folder_wants_drop(r->intents->wants, root);
            return GN_E_CHANGED;
        }
        intent->source = staged;
        intent->source_is_staged = true;
        return GN_OK;
    }
    if (hasten_removals(r, gn_folder_key_root(GN_FOLDER_T_ROOTS, root))) { /* A move passes through the trash. */
        void *unused;
        gn_folder_store_fail(r->local.store, gn_map_add(&r->roots, &unused, root));
        return postpone(r, row->path);
    }
    const enum gn_err err = copy_local(r, intent);
    if (err != GN_E_NOT_FOUND)
        return err;
    const struct gn_folder_root *occupant = gn_folder_wants_occupant(r->intents->wants, row->path);
    if (occupant && gn_map_get(&r->roots, occupant)) /* This round installs the path's staging file elsewhere. */
        return postpone(r, row->path);
    return gn_folder_wants_request(r->intents->wants, row, winner) ? WAITING : postpone(r, row->path);
}

static void find_moved_dir(struct round *r, struct gn_folder_intent *intent)
{
    const char *from = r->moves_dirs ? gn_folder_move_find_source(&r->local, intent->path) : NULL;
    if (from && gn_folder_tree_stat_exact(r->local.tree, from, &intent->source_stat) == GN_OK &&
        intent->source_stat.kind == GN_FOLDER_DIR)
        intent->source = from;
}

/* Returns a conflict copy of `path` that is on the disk, or NULL. If `content` is not NULL, returns a copy that
 * has a live version with that content instead. */
static const char *find_conflict_copy(struct round *r, const char *path, const struct gn_folder_content *content)
{
    struct gn_folder_store *s = r->local.store;
    const char *name = gn_folder_path_name(path), *extension = gn_folder_path_extension(path);
    const size_t stem_len = (size_t)(extension - name);
    if ((!content && gn_folder_store_count(s, GN_FOLDER_T_CONFLICTS) == 0) ||
        stem_len + strlen(GN_FOLDER_CONFLICT_TAG) > GN_FOLDER_NAME_MAX)
        return NULL;
    const char *dir = gn_folder_store_string(s, gn_folder_path_parent(path));
    struct gn_folder_key key = gn_folder_key_children(GN_FOLDER_T_ROWS, dir);
    const size_t name_at = key.len;
    gn_folder_key_add(&key, name, stem_len);
    gn_folder_key_add(&key, GN_FOLDER_CONFLICT_TAG, strlen(GN_FOLDER_CONFLICT_TAG));
    struct gn_folder_cursor c = gn_folder_store_cursor(s, key);
    for (unsigned i = 0; i < COPY_NAME_TRIES && gn_folder_store_next(s, &c); i++) {
        struct gn_folder_row copy;
        const char *copy_path = gn_folder_store_join(s, dir, gn_slice_of(c.key.b + name_at, c.key.len - name_at));
        gn_folder_index_load(r->local.index, &copy, copy_path);
        const bool is_here = copy.base.content.kind == GN_FOLDER_FILE && !copy.base.missing;
        if ((content ? gn_folder_plan_find(&copy, content) != NULL : is_here) &&
            strcmp(gn_folder_path_extension(copy_path), extension) == 0)
            return copy_path;
    }
    return NULL;
}

/* Returns the slot of the file that was removed from the row's path, or NULL if the goal does not succeed that file. A
 * private file has no readable successor, unless the successor's author had not seen the private version. */
static const char *find_removed(struct round *r, const struct gn_folder_intent *intent, const struct gn_folder_row *row)
{
    const struct gn_folder_record *winner = gn_folder_plan_find(row, &intent->goal);
    struct gn_folder_trash_entry e;
    struct gn_folder_stat st;
    if (!winner || winner->replaces.len == 0 || !gn_folder_trashed_load_last_removed(r->local.store, &e, row->path) ||
        gn_folder_tree_stat(r->local.tree, e.slot, &st) != GN_OK || st.kind != GN_FOLDER_FILE)
        return NULL;
    const bool opened = (e.content.mode & ~intent->goal.mode & GN_FOLDER_MODE_PRIVATE) != 0 &&
                        gn_folder_vector_covers_all(&r->local.index->actors, winner->replaces, row->base.vector);
    return opened ? NULL : e.slot;
}

/* Returns true if the goal is private only because it inherits the permissions of a private loser or removed file.
 * `inherited` is the source's new mode, or 0. That mode reveals a chmod that the scanner has not seen yet. */
static bool inherits_privacy(struct round *r, const struct gn_folder_intent *intent, const char *like,
                             uint8_t inherited)
{
    struct gn_folder_row loser;
    struct gn_folder_trash_entry removed;
    if (!like || intent->goal.kind != GN_FOLDER_FILE || (intent->goal.mode & GN_FOLDER_MODE_NO_GROUP))
        return false;
    if (gn_folder_path_within(like, GN_FOLDER_TRASH_DIR))
        return gn_folder_trashed_load_last_removed(r->local.store, &removed, intent->path) &&
               (removed.content.mode & GN_FOLDER_MODE_NO_GROUP);
    gn_folder_index_load(r->local.index, &loser, like);
    return loser.base.content.kind == GN_FOLDER_FILE &&
           ((loser.base.content.mode | (inherited & ~loser.base.stat.mode)) & GN_FOLDER_MODE_NO_GROUP);
}

/* Returns the file of which `path` is a conflict copy, or NULL. A private file is not returned, because a copy that
 * inherited its permissions would be published as private. */
static const char *find_original(struct round *r, const char *path)
{
    char original[GN_FOLDER_PATH_MAX + 1U];
    struct gn_folder_row row;
    struct gn_folder_stat st;
    if (!gn_folder_path_original(original, path) || gn_folder_tree_stat_exact(r->local.tree, original, &st) != GN_OK ||
        st.kind != GN_FOLDER_FILE)
        return NULL;
    gn_folder_index_load(r->local.index, &row, gn_folder_store_string(r->local.store, gn_slice_str(original)));
    return (st.mode | row.base.content.mode) & GN_FOLDER_MODE_NO_GROUP ? NULL : row.path;
}

/* Returns the path whose permissions the source inherits, or NULL if a moved file keeps its own. A file that another
 * member has made readable starts again from the defaults of its directory. The winner of a conflict gets the
 * permissions of the file that had its name, and so does an edit that arrives after a removal. A new conflict copy gets
 * the permissions of its original. */
static const char *find_like(struct round *r, const struct gn_folder_intent *intent, const struct gn_folder_row *row)
{
    const struct gn_folder_content *old = &row->base.content;
    const bool opened = !row->base.unpublished && (old->mode & ~intent->goal.mode & GN_FOLDER_MODE_PRIVATE) != 0 &&
                        !gn_folder_plan_find(row, old) && !find_conflict_copy(r, row->path, old);
    if (old->kind == GN_FOLDER_FILE && !opened)
        return row->path;
    const bool has_left = old->kind == GN_FOLDER_ABSENT && row->base.vector.len > 0;
    const char *loser = old->kind == GN_FOLDER_ABSENT ? find_conflict_copy(r, row->path, NULL) : NULL;
    const struct gn_folder_record *winner = gn_folder_plan_find(row, &intent->goal);
    const bool was_rival = has_left && !(winner && gn_folder_vector_covers_all(&r->local.index->actors,
                                                                               winner->replaces, row->base.vector));
    /* The copy may stem from another conflict. Equal bytes stay private, because a rekey may have undone the path. */
    if (loser && !was_rival && inherits_privacy(r, intent, loser, 0) &&
        !find_conflict_copy(r, row->path, &intent->goal))
        loser = NULL;
    const bool is_moved = intent->source_serial != 0;
    const char *like = loser || is_moved || !has_left ? loser : find_removed(r, intent, row);
    if (!like && old->kind == GN_FOLDER_ABSENT)
        like = find_original(r, row->path);
    return like || is_moved ? like : gn_folder_store_string(r->local.store, gn_folder_path_parent(row->path));
}

/* Gives the source its attributes, and records its fingerprint. */
static enum gn_err finish_source(struct round *r, struct gn_folder_intent *intent, const struct gn_folder_row *row)
{
    struct gn_folder_tree *tree = r->local.tree;
    const struct gn_folder_content *goal = &intent->goal;
    const bool from_trash = intent->source_serial != 0;
    const char *like = find_like(r, intent, row);
    struct gn_folder_trash_entry moved;
    const bool is_moved = !like && gn_folder_trashed_load(tree->store, &moved, intent->source_serial);
    const uint8_t mode = is_moved ? gn_folder_mode_change(moved.content.mode, goal->mode) : goal->mode;
    if (!like && gn_folder_mode_fits(intent->source_stat.mode, mode) && intent->source_stat.mtime_ns == goal->mtime_ns)
        return GN_OK;
    enum gn_err err = tree->store->error;
    if (err == GN_OK && goal->kind == GN_FOLDER_FILE)
        err = gn_folder_tree_set_attributes(tree, intent->source, like, mode, goal->mtime_ns);
    if (err == GN_OK)
        err = tree->disk.stat(tree->disk.ctx, intent->source, &intent->source_stat);
    /* The scanner then finds a change of the mode, and publishes it. */
    if (r->local.author->writable && tree->stores_modes && inherits_privacy(r, intent, like, intent->source_stat.mode))
        intent->source_stat.mode &= GN_FOLDER_MODE_EXEC;
    if (from_trash) /* A program may still have the file open, and the new mtime would hide its write. */
        intent->source_stat.ctime_ns = GN_FOLDER_UNVERIFIED;
    gn_folder_tree_touch(tree, gn_slice_str(intent->source));
    gn_folder_tree_touch_parent(tree, intent->source);
    return err;
}

static void discard_source(struct round *r, const struct gn_folder_intent *intent)
{
    if (intent->source_serial != 0)
        gn_folder_trash_finish_take(r->intents->trash, intent->source_serial, false);
    r->intents->wants->has_litter = true;
}

/* Builds the goal outside the tree. Returns WAITING if the path will be planned again. */
static enum gn_err prepare_source(struct round *r, struct gn_folder_intent *intent, const struct gn_folder_row *row,
                                  const struct gn_folder_record *winner)
{
    const struct gn_folder_disk *disk = &r->local.tree->disk;
    struct gn_folder_store *s = r->local.store;
    enum gn_err err;
    if (intent->goal.kind == GN_FOLDER_DIR) {
        find_moved_dir(r, intent);
        return GN_OK;
    }
    if (intent->goal.kind == GN_FOLDER_FILE && intent->goal.length > 0) {
        err = find_file(r, intent, row, winner);
    } else {
        const char *target = gn_folder_store_string(s, winner->target);
        intent->source = temporary_path(r);
        if (s->error != GN_OK)
            return s->error;
        err = intent->goal.kind == GN_FOLDER_FILE ? disk->write(disk->ctx, intent->source, gn_slice_str(""))
                                                  : disk->make_link(disk->ctx, intent->source, target);
    }
    if (err != GN_OK)
        return err;
    void *unused;
    if (gn_map_add(&r->roots, &unused, &intent->goal.root) == GN_E_NO_MEMORY)
        gn_folder_store_fail(s, GN_E_NO_MEMORY);
    err = finish_source(r, intent, row);
    if (err != GN_OK)
        discard_source(r, intent);
    return err;
}

/* ---- Conflicts ---- */

/* Renames the row's file to its conflict name, which depends only on the losing version. Loads that path's row. */
static enum gn_err rename_to_copy(struct round *r, struct gn_folder_row *copy, const struct gn_folder_row *row)
{
    const struct gn_folder_conflict conflict = gn_folder_intents_conflict(r->intents, row);
    char path[GN_FOLDER_PATH_MAX + 1U];
    enum gn_err err = GN_E_EXISTS;
    for (unsigned attempt = 0; err == GN_E_EXISTS && attempt < COPY_NAME_TRIES; attempt++) {
        if (!gn_folder_path_conflict(path, row->path, &conflict, attempt) || !gn_folder_path_ok(gn_slice_str(path)))
            return GN_E_LIMIT;
        gn_folder_index_load(r->local.index, copy, gn_folder_store_string(r->local.store, gn_slice_str(path)));
        const struct gn_folder_plan plan = gn_folder_plan_path(&r->local.index->actors, copy);
        if (copy->base.content.kind == GN_FOLDER_ABSENT &&
            !gn_folder_problems_has(r->local.store, GN_FOLDER_T_INTENTS, path) &&
            (plan.goal.kind == GN_FOLDER_ABSENT || gn_folder_content_eq(&plan.goal, &row->base.content)))
            err = gn_folder_tree_rename(r->local.tree, row->path, path);
    }
    return err;
}

/* Turns the file on the disk into a conflict copy, and publishes the copy together with a removal that covers only
 * the versions that this disk held. After a crash, the scanner finds and publishes the same move. */
static enum gn_err move_aside(struct round *r, struct gn_folder_row *row)
{
    GN_CHECK(row->base.content.kind == GN_FOLDER_FILE || row->base.content.kind == GN_FOLDER_SYMLINK);
    struct gn_folder_tree *tree = r->local.tree;
    struct gn_folder_row copy;
    char target[GN_FOLDER_TARGET_MAX + 1U];
    target[0] = '\0';
    enum gn_err err =
        row->base.content.kind == GN_FOLDER_SYMLINK ? tree->disk.read_link(tree->disk.ctx, row->path, target) : GN_OK;
    if (err != GN_OK || !gn_folder_intents_check_disk(r->intents, row) || finds_damage(r, row) ||
        !gn_folder_intents_check_closed(r->intents, row))
        return err != GN_OK ? err : WAITING;
    err = rename_to_copy(r, &copy, row);
    if (err != GN_OK)
        return err;
    /* The scan in this step may have published the file, and the sync of its old path would miss it now. */
    gn_folder_tree_touch(tree, gn_slice_str(copy.path));
    gn_folder_dirty_add(r->local.dirty, copy.path, tree->now);
    if (!gn_folder_rules_ignore(r->local.rules, copy.path, row->base.content.kind)) {
        copy.base.stat = row->base.stat;
        copy.base.stat.ctime_ns = GN_FOLDER_UNVERIFIED;
        copy.base.damaged = row->base.damaged;
        copy.base.doubtful = row->base.doubtful;
        gn_folder_author_change(r->local.author, &copy, &row->base.content, gn_slice_str(target));
    }
    gn_folder_index_load(r->local.index, row, row->path);
    gn_folder_author_remove(r->local.author, row);
    return GN_OK;
}

/* ---- Rounds ---- */

/* The old file stays in place until the goal is ready. */
static enum gn_err plan_install(struct round *r, struct gn_folder_intent *intent, struct gn_folder_row *row,
                                const struct gn_folder_plan *plan)
{
    const struct gn_folder_meta *meta = &r->local.store->meta;
    if (row->base.content.kind == GN_FOLDER_ABSENT && meta->files + meta->dirs >= GN_FOLDER_ENTRIES_MAX) {
        gn_folder_problems_set(r->local.store, GN_FOLDER_T_FAILED,
                               (struct gn_folder_problem){.path = row->path, .reason = GN_FOLDER_OVER_LIMIT});
        return WAITING;
    }
    if (!gn_folder_intents_check_closed(r->intents, row)) /* Each retry would otherwise prepare the goal again. */
        return WAITING;
    intent->action = GN_FOLDER_DO_INSTALL;
    enum gn_err err = prepare_source(r, intent, row, plan->winner);
    if (err == GN_OK && plan->action == GN_FOLDER_DO_MOVE_ASIDE) {
        err = move_aside(r, row);
        if (err != GN_OK)
            discard_source(r, intent);
    }
    return err;
}

/* A growing file can get new versions faster than they arrive, so a finished download is installed although it is
 * outdated. The next download then needs only the rest of the file. */
static void prefer_finished(struct round *r, struct gn_folder_intent *intent, const struct gn_folder_row *row,
                            const struct gn_folder_plan *plan)
{
    const struct gn_folder_actors *actors = &r->local.index->actors;
    const struct gn_folder_record *earlier = gn_folder_wants_finished_start(r->intents->wants, row->path, plan->winner);
    if (!earlier || row->base.damaged || gn_folder_vector_covers(actors, row->base.vector, earlier->stamp) ||
        !gn_folder_companion_is_independent(&r->local.tree->disk, row->path))
        return;
    intent->goal = earlier->content;
    intent->goal.mode |= plan->goal.mode & GN_FOLDER_MODE_PRIVATE;
    intent->vector = gn_folder_vector_add(actors, row->base.vector, earlier->stamp);
}

static void plan_change(struct round *r, struct gn_folder_row *row, const struct gn_folder_plan *plan)
{
    GN_CHECK(!row->base.missing);
    struct gn_folder_intent intent = {.action = plan->action,
                                      .path = row->path,
                                      .goal = plan->goal,
                                      .vector = gn_folder_plan_vector(&r->local.index->actors, row, &plan->goal),
                                      .source = ""};
    enum gn_err err = GN_OK;
    if (plan->action == GN_FOLDER_DO_INSTALL && plan->goal.kind == GN_FOLDER_FILE)
        prefer_finished(r, &intent, row, plan);
    if (plan->action == GN_FOLDER_DO_INSTALL || plan->action == GN_FOLDER_DO_MOVE_ASIDE) {
        /* A rule that applies only to directories can ignore the goal, but not the file on the disk. */
        if (gn_folder_rules_ignore(r->local.rules, row->path, plan->goal.kind)) {
            err = plan->action == GN_FOLDER_DO_MOVE_ASIDE ? move_aside(r, row) : GN_OK;
            err = err == GN_OK ? WAITING : err;
        } else {
            err = plan_install(r, &intent, row, plan);
        }
    }
    if (err == GN_OK) {
        if (row->base.content.kind == GN_FOLDER_FILE || row->base.content.kind == GN_FOLDER_SYMLINK)
            intent.trash_serial = ++r->local.store->meta.trash_serial;
        gn_folder_intents_add(r->intents, &intent);
    } else if (err != WAITING) {
        gn_folder_intents_fail(r->intents, row->path, err);
    }
}

/* While deletions are held, creates the missing directories above a path that another member has added or changed. The
 * scanner then finds them again, and queues their entries. */
static void revive_parents(struct round *r, const char *path)
{
    struct gn_folder_tree *tree = r->local.tree;
    for (const char *slash = strchr(path, '/'); slash && tree->store->error == GN_OK; slash = strchr(slash + 1, '/')) {
        struct gn_folder_row dir;
        gn_folder_index_load(r->local.index, &dir,
                             gn_folder_store_string(tree->store, gn_slice_of(path, (size_t)(slash - path))));
        if (dir.base.content.kind != GN_FOLDER_DIR)
            return;
        if (!dir.base.missing)
            continue;
        const enum gn_err err =
            tree->disk.make_dir(tree->disk.ctx, dir.path, gn_folder_plan_local_mode(&dir.base, dir.base.content.mode));
        if (err != GN_OK && err != GN_E_EXISTS) {
            gn_folder_intents_fail(r->intents, path, err);
            return;
        }
        gn_folder_dirty_add(r->local.dirty, dir.path, tree->now);
    }
}

/* An edit survives a deletion, so a held deletion of the same file is dropped. */
static void revive(struct round *r, struct gn_folder_row *row)
{
    GN_CHECK(row->base.missing);
    uint64_t *held = &r->local.store->meta.held;
    if (*held == 0) /* The removal is about to be published, which queues the path again. */
        return;
    (*held)--;
    row->base = (struct gn_folder_base){0};
    gn_folder_index_save(r->local.index, row);
}

static void plan_path(struct round *r, const char *path)
{
    struct gn_folder_index *x = r->local.index;
    struct gn_folder_row row;
    if (gn_folder_problems_has(x->store, GN_FOLDER_T_INTENTS, path)) {
        (void)postpone(r, path);
        return;
    }
    gn_folder_wants_stop_waiting(r->intents->wants, path);
    gn_folder_problems_clear(x->store, GN_FOLDER_T_FAILED, path);
    gn_folder_index_load(x, &row, path);
    struct gn_folder_plan plan = gn_folder_plan_path(&x->actors, &row);
    const enum gn_folder_kind kind = row.base.content.kind != GN_FOLDER_ABSENT ? row.base.content.kind : plan.goal.kind;
    if (plan.action == GN_FOLDER_DO_NOTHING || gn_folder_rules_ignore(r->local.rules, path, kind))
        return;
    if (plan.action == GN_FOLDER_DO_REVIVE) {
        revive(r, &row);
        return;
    }
    if (!gn_folder_index_has_parent(x, path)) { /* The path is queued again when the parent gets its base. */
        if (x->store->meta.held > 0 && plan.action == GN_FOLDER_DO_INSTALL)
            revive_parents(r, path);
        return;
    }
    if (plan.goal.kind == GN_FOLDER_ABSENT && gn_folder_problems_has(x->store, GN_FOLDER_T_LEAVING, path))
        return;
    if (plan.action == GN_FOLDER_DO_REMOVE && plan.winner &&
        hasten_removals(r, gn_folder_key_children(GN_FOLDER_T_LEAVING, path))) { /* A file replaces a directory. */
        (void)postpone(r, path);
        return;
    }
    if (plan.action != GN_FOLDER_DO_REMOVE && !gn_folder_intents_check_disk(r->intents, &row)) {
        free_colliding_name(r, path);
        return;
    }
    if (plan.action == GN_FOLDER_DO_KEEP_DIR) {
        gn_folder_author_keep_dir(r->local.author, &row);
    } else if (plan.action == GN_FOLDER_DO_ADOPT) {
        row.base.vector = gn_folder_plan_vector(&x->actors, &row, &row.base.content);
        row.base.unpublished = false;
        gn_folder_index_save(x, &row);
    } else if (plan.action == GN_FOLDER_DO_SET_ATTRIBUTES ? !finds_damage(r, &row)
                                                          : gn_folder_databases_admit(r->intents, &row, &plan)) {
        plan_change(r, &row, &plan);
    }
}

bool gn_folder_apply_plan(struct gn_folder_intents *intents, enum gn_folder_priority lowest, bool is_scanning)
{
    GN_CHECK(lowest == GN_FOLDER_PRIORITY_RULES || lowest == GN_FOLDER_PRIORITY_NORMAL);
    struct round r = {.local = intents->local, .intents = intents};
    struct gn_folder_store *s = r.local.store;
    const size_t mark = s->scratch_used;
    const uint64_t bytes_max = r.local.tree->bytes_read + GN_FOLDER_STEP_BYTES;
    unsigned previous = GN_FOLDER_PRIORITY_NORMAL;
    bool can_continue = true;
    gn_map_init(&r.roots, s->alloc, sizeof(struct gn_folder_root), 0, 0);
    for (size_t i = 0; i < GN_FOLDER_STEP_PATHS && r.local.tree->bytes_read < bytes_max; i++) {
        struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_key_table(GN_FOLDER_T_QUEUE));
        if (!gn_folder_store_next(s, &c))
            break;
        const unsigned priority = c.key.b[1];
        can_continue = priority <= lowest &&
                       (priority < GN_FOLDER_PRIORITY_NORMAL || intents->wants->open < GN_FOLDER_FETCHES_MAX);
        /* New directories and removals have rounds of their own, because later paths depend on their results. */
        const bool separate = previous <= GN_FOLDER_PRIORITY_REMOVAL || priority <= GN_FOLDER_PRIORITY_REMOVAL;
        if (!can_continue || (intents->order.len > 0 && priority != previous && separate))
            break;
        previous = priority;
        r.moves_dirs = priority == GN_FOLDER_PRIORITY_NEW_DIR && !is_scanning;
        (void)gn_folder_store_del(s, &c.key);
        plan_path(&r, (const char *)c.value.data);
        gn_folder_store_release(s, mark);
    }
    uint8_t next = 0;
    for (const char *path; (path = gn_folder_store_pop(s, &r.postponed, &next)); gn_folder_store_release(s, mark)) {
        gn_folder_index_enqueue(r.local.index, path, (enum gn_folder_priority)next);
        can_continue |= next == GN_FOLDER_PRIORITY_REMOVAL;
    }
    gn_buffer_fini(&r.postponed, s->alloc);
    gn_map_fini(&r.roots);
    return can_continue || intents->order.len > 0;
}
