/* overlay/folder/apply/intent.c - changes the disk in a way that survives a crash at any moment. */
#include "overlay/folder/apply/intent.h"

#include <string.h>

#include "base/check.h"
#include "overlay/folder/apply/move.h"
#include "overlay/folder/companion.h"
#include "overlay/folder/index/problems.h"
#include "overlay/folder/mode.h"
#include "overlay/folder/path.h"

#define RECOVERY_TRIES 3U

/* One intent that is being carried out or recovered. */
struct change {
    struct gn_folder_intent intent;
    struct gn_folder_row row;
    const char *slot; /* The path in the trash for the displaced file. */
};

static void report(struct gn_folder_intents *in, const char *path, enum gn_folder_reason reason, enum gn_err err)
{
    gn_folder_problems_set(in->local.store, GN_FOLDER_T_FAILED,
                           (struct gn_folder_problem){.path = path, .reason = reason, .error = err});
}

void gn_folder_intents_fail(struct gn_folder_intents *in, const char *path, enum gn_err err)
{
    GN_CHECK(err != GN_OK);
    const struct gn_slice parent = gn_folder_path_parent(path);
    const gn_time_us now = in->local.tree->now;
    report(in, path, GN_FOLDER_UNWRITABLE, err);
    /* These errors suggest a change that no scan has seen yet. */
    if (err == GN_E_EXISTS || err == GN_E_NOT_FOUND)
        gn_folder_dirty_add(in->local.dirty, path, now);
    if (err == GN_E_NOT_FOUND && parent.len > 0)
        gn_folder_dirty_add(in->local.dirty, gn_folder_store_string(in->local.store, parent), now);
}

bool gn_folder_intents_check_disk(struct gn_folder_intents *in, const struct gn_folder_row *row)
{
    const struct gn_folder_dirty_path *dirty = gn_folder_dirty_find(in->local.dirty, row->path);
    struct gn_folder_stat st, exact;
    enum gn_err err = gn_folder_tree_stat(in->local.tree, row->path, &st);
    if (err == GN_OK && gn_folder_stat_eq(&st, &row->base.stat) && !(dirty && dirty->written))
        return in->local.store->error == GN_OK;
    const bool occupied = st.kind != GN_FOLDER_ABSENT;
    if (err == GN_OK)
        err = gn_folder_tree_stat_exact(in->local.tree, row->path, &exact);
    if (err != GN_OK)
        report(in, row->path, GN_FOLDER_UNWRITABLE, err);
    else if (occupied && exact.kind == GN_FOLDER_ABSENT && row->base.content.kind == GN_FOLDER_ABSENT)
        report(in, row->path, GN_FOLDER_COLLISION, GN_OK);
    else if (st.kind == GN_FOLDER_SPECIAL || st.kind == GN_FOLDER_MOUNT ||
             (occupied && gn_folder_rules_ignore(in->local.rules, row->path, st.kind)) ||
             gn_folder_problems_has(in->local.store, GN_FOLDER_T_UNREADABLE, row->path))
        report(in, row->path, GN_FOLDER_UNWRITABLE, GN_E_EXISTS);
    else
        gn_folder_wants_await_scan(in->wants, row->path);
    return false;
}

bool gn_folder_intents_check_closed(struct gn_folder_intents *in, const struct gn_folder_row *row)
{
    const struct gn_folder_disk *disk = &in->local.tree->disk;
    struct gn_folder_relative anchor;
    struct gn_folder_row database;
    const bool is_log =
        gn_folder_companion_anchor(&anchor, row->path) && gn_folder_companion_is_database(disk, anchor.path);
    if ((row->base.content.kind == GN_FOLDER_FILE && disk->has_writer(disk->ctx, row->path)) ||
        (is_log && disk->has_writer(disk->ctx, anchor.path))) {
        report(in, row->path, GN_FOLDER_OPEN, GN_OK);
        return false;
    }
    if (!is_log || gn_folder_rules_ignore(in->local.rules, anchor.path, GN_FOLDER_FILE))
        return true;
    gn_folder_index_load(in->local.index, &database, anchor.path);
    return gn_folder_intents_check_disk(in, &database);
}

struct gn_folder_conflict gn_folder_intents_conflict(const struct gn_folder_intents *in,
                                                     const struct gn_folder_row *row)
{
    const struct gn_folder_record *loser = gn_folder_plan_find(row, &row->base.content);
    const struct gn_folder_actor *actor =
        loser ? gn_folder_actors_find(&in->local.index->actors, loser->stamp.actor) : NULL;
    if (!actor)
        return (struct gn_folder_conflict){.member = in->local.author->member, .mtime_ns = row->base.content.mtime_ns};
    return (struct gn_folder_conflict){actor->member, loser->content.mtime_ns, actor->id, loser->stamp.counter, false};
}

/* ---- Storage ---- */

void gn_folder_intents_add(struct gn_folder_intents *in, const struct gn_folder_intent *intent)
{
    GN_CHECK(intent->action == GN_FOLDER_DO_INSTALL || intent->action == GN_FOLDER_DO_REMOVE ||
             intent->action == GN_FOLDER_DO_SET_ATTRIBUTES);
    GN_CHECK(!intent->source_is_staged || intent->source_serial == 0);
    struct gn_folder_store *s = in->local.store;
    const struct gn_folder_key key = gn_folder_key_entry(GN_FOLDER_T_INTENTS, intent->path);
    struct gn_writer w = gn_folder_store_writer(s, 2U * GN_FOLDER_PATH_MAX + GN_FOLDER_BODY_MAX);
    gn_writer_u8(&w, (uint8_t)intent->action);
    gn_folder_string_write(&w, intent->path);
    gn_folder_content_write(&w, &intent->goal);
    gn_folder_vector_write(&w, intent->vector);
    gn_folder_string_write(&w, intent->source);
    gn_folder_stat_write(&w, &intent->source_stat);
    gn_writer_u8(&w, intent->source_is_staged ? 1U : 0U);
    gn_writer_u64(&w, intent->source_serial);
    gn_writer_u64(&w, intent->trash_serial);
    gn_folder_store_put(s, &key, gn_slice_of(w.data, w.len));
    gn_folder_store_append(s, &in->order, intent->path, strlen(intent->path) + 1U);
}

static bool load_change(struct gn_folder_intents *in, struct change *c, struct gn_slice value)
{
    struct gn_folder_intent *intent = &c->intent;
    struct gn_reader r;
    gn_reader_init(&r, value);
    intent->action = (enum gn_folder_action)gn_reader_u8(&r);
    intent->path = gn_folder_string_read(&r);
    gn_folder_content_read(&r, &intent->goal);
    intent->vector = gn_folder_vector_read(&r);
    intent->source = gn_folder_string_read(&r);
    gn_folder_stat_read(&r, &intent->source_stat);
    intent->source_is_staged = gn_reader_u8(&r) != 0;
    intent->source_serial = gn_reader_u64(&r);
    intent->trash_serial = gn_reader_u64(&r);
    gn_folder_index_load(in->local.index, &c->row, intent->path);
    c->slot = gn_folder_trash_slot(in->local.store, intent->trash_serial, intent->path);
    return gn_folder_store_decoded(in->local.store, &r);
}

/* ---- Updating the base ---- */

/* Makes the goal the base. Unless `verified` is true, the scanner reads the path again. */
static void set_base(struct gn_folder_intents *in, struct change *c, const struct gn_folder_stat *st, bool verified)
{
    c->row.base = (struct gn_folder_base){.content = c->intent.goal, .stat = *st, .vector = c->intent.vector};
    if (!verified) {
        c->row.base.stat.ctime_ns = GN_FOLDER_UNVERIFIED;
        gn_folder_dirty_add(in->local.dirty, c->row.path, in->local.tree->now);
    }
    gn_folder_tree_touch_parent(in->local.tree, c->row.path);
    gn_folder_index_save(in->local.index, &c->row);
}

static void clear_base(struct gn_folder_intents *in, struct change *c)
{
    c->row.base = (struct gn_folder_base){.vector = c->row.base.vector};
    gn_folder_tree_touch_parent(in->local.tree, c->row.path);
    gn_folder_index_save(in->local.index, &c->row);
}

/* Reads the fingerprint of one of the engine's own files. The step cannot continue without that knowledge. */
static struct gn_folder_stat stat_own(struct gn_folder_intents *in, const char *path)
{
    struct gn_folder_stat st;
    gn_folder_store_fail(in->local.store, gn_folder_tree_stat(in->local.tree, path, &st));
    return st;
}

static void release_source(struct gn_folder_intents *in, const struct gn_folder_intent *intent, bool installed)
{
    struct gn_folder_tree *tree = in->local.tree;
    if (intent->source_serial != 0)
        gn_folder_trash_finish_take(in->trash, intent->source_serial, installed);
    else if (intent->source_is_staged && installed)
        gn_folder_wants_drop(in->wants, &intent->goal.root);
    else if (!intent->source_is_staged && !installed && tree->store->error == GN_OK)
        (void)tree->disk.remove_file(tree->disk.ctx, intent->source);
}

/* Updates the base and the trash after a file or link was installed, displaced, or both. */
static void settle_file(struct gn_folder_intents *in, struct change *c, bool installed, bool displaced)
{
    struct gn_folder_tree *tree = in->local.tree;
    const struct gn_folder_row before = c->row;
    if (installed) {
        struct gn_folder_stat st;
        /* A later write shows in the mtime, unless the mtime is the present. */
        const bool same = gn_folder_tree_stat(tree, c->row.path, &st) == GN_OK &&
                          gn_folder_stat_eq_moved(&st, &c->intent.source_stat);
        const bool verified = same && c->intent.source_stat.ctime_ns != GN_FOLDER_UNVERIFIED &&
                              !gn_folder_tree_is_recent(tree, st.mtime_ns, 0);
        set_base(in, c, verified ? &st : &c->intent.source_stat, verified);
    } else if (displaced) {
        clear_base(in, c);
    }
    if (c->intent.source[0] != '\0')
        release_source(in, &c->intent, installed);
    if (displaced) {
        gn_folder_tree_touch(tree, gn_slice_str(GN_FOLDER_TRASH_DIR));
        gn_folder_trash_add(in->trash, c->intent.trash_serial, &before, !installed);
    }
}

/* Takes over a directory that was created, or a path whose attributes were set. A write just before the change of the
 * mtime would leave no trace, so the path is always scanned afterwards. */
static enum gn_err settle_in_place(struct gn_folder_intents *in, struct change *c)
{
    struct gn_folder_stat st;
    const enum gn_err err = gn_folder_tree_stat_exact(in->local.tree, c->row.path, &st);
    if (err != GN_OK || st.kind != c->intent.goal.kind ||
        (st.kind == GN_FOLDER_FILE && st.inode != c->row.base.stat.inode))
        return err;
    /* If the disk stores attributes, other values than the goal's are a user's change, which the scanner must see.
     * Protection can also come from the umask or from a default ACL. */
    if (in->local.tree->stores_attributes) {
        const int64_t step = in->local.tree->granularity_ns;
        st.mode = gn_folder_plan_local_mode(&c->row.base, c->intent.goal.mode) | (st.mode & GN_FOLDER_MODE_PROTECTED);
        st.mtime_ns = st.mtime_ns / step == c->intent.goal.mtime_ns / step ? st.mtime_ns : c->intent.goal.mtime_ns;
    }
    gn_folder_tree_touch(in->local.tree, gn_slice_str(c->row.path));
    set_base(in, c, &st, false);
    return GN_OK;
}

static bool moves_dir(const struct gn_folder_intent *intent)
{
    return intent->goal.kind == GN_FOLDER_DIR && intent->source[0] != '\0';
}

/* Moves the bases if the source directory has arrived at the path. */
static enum gn_err settle_moved_dir(struct gn_folder_intents *in, const struct change *c)
{
    struct gn_folder_stat st;
    const enum gn_err err = gn_folder_tree_stat_exact(in->local.tree, c->row.path, &st);
    if (err == GN_OK && st.kind == GN_FOLDER_DIR && st.inode == c->intent.source_stat.inode)
        gn_folder_move_bases(in->local.index, c->intent.source, c->row.path);
    gn_folder_tree_touch_parent(in->local.tree, c->intent.source);
    gn_folder_tree_touch_parent(in->local.tree, c->row.path);
    gn_folder_dirty_add(in->local.dirty, c->intent.source, in->local.tree->now);
    gn_folder_dirty_add(in->local.dirty, c->row.path, in->local.tree->now);
    return err;
}

/* ---- Carrying out intents ---- */

/* An earlier intent may have moved the source away. If the rename fails, the directory is created instead. */
static bool move_dir(struct gn_folder_intents *in, const struct change *c)
{
    struct gn_folder_stat st;
    if (gn_folder_tree_stat(in->local.tree, c->intent.source, &st) != GN_OK || st.kind != GN_FOLDER_DIR ||
        st.inode != c->intent.source_stat.inode ||
        gn_folder_tree_rename(in->local.tree, c->intent.source, c->row.path) != GN_OK)
        return false;
    gn_folder_store_fail(in->local.store, settle_moved_dir(in, c));
    return true;
}

/* Puts the source in the place of the file on the disk, which ends up in its slot. Sets `*displaced` if it did. */
static enum gn_err replace_file(struct gn_folder_intents *in, const struct change *c, bool *displaced)
{
    struct gn_folder_tree *tree = in->local.tree;
    const char *source = c->intent.source, *path = c->row.path;
    enum gn_err err = tree->lacks_exchange ? GN_OK : gn_folder_tree_rename(tree, source, c->slot);
    if (err == GN_OK && !tree->lacks_exchange) {
        err = tree->disk.exchange(tree->disk.ctx, c->slot, path);
        *displaced = err == GN_OK;
        if (err != GN_OK)
            gn_folder_store_fail(tree->store, gn_folder_tree_rename(tree, c->slot, source));
        tree->lacks_exchange = err == GN_E_UNSUPPORTED;
    }
    if (!tree->lacks_exchange)
        return err;
    err = gn_folder_tree_rename(tree, path, c->slot);
    if (err != GN_OK)
        return err;
    err = gn_folder_tree_rename(tree, source, path);
    *displaced = err == GN_OK || gn_folder_tree_rename(tree, c->slot, path) != GN_OK;
    return err;
}

static enum gn_err change_file(struct gn_folder_intents *in, struct change *c)
{
    const bool installs = c->intent.action == GN_FOLDER_DO_INSTALL;
    bool displaced = false;
    enum gn_err err;
    if (!installs) {
        err = gn_folder_tree_rename(in->local.tree, c->row.path, c->slot);
        displaced = err == GN_OK;
    } else if (c->row.base.content.kind == GN_FOLDER_ABSENT) {
        err = gn_folder_tree_rename(in->local.tree, c->intent.source, c->row.path);
    } else {
        err = replace_file(in, c, &displaced);
    }
    settle_file(in, c, installs && err == GN_OK, displaced);
    return err;
}

static bool has_child_with_base(struct gn_folder_intents *in, const char *dir)
{
    struct gn_folder_cursor c = gn_folder_store_cursor(in->local.store, gn_folder_key_children(GN_FOLDER_T_ROWS, dir));
    while (gn_folder_store_next(in->local.store, &c)) {
        struct gn_folder_row child;
        gn_folder_index_load(in->local.index, &child, gn_folder_index_child(in->local.index, dir, &c));
        if (child.base.content.kind != GN_FOLDER_ABSENT)
            return true;
    }
    return in->local.store->error != GN_OK;
}

/* A directory that still holds ignored files stays. That is a problem only if a file needs the directory's name. */
static enum gn_err remove_dir(struct gn_folder_intents *in, struct change *c)
{
    struct gn_folder_tree *tree = in->local.tree;
    const bool name_needed = c->intent.goal.kind != GN_FOLDER_ABSENT;
    if (has_child_with_base(in, c->row.path)) {
        if (name_needed)
            report(in, c->row.path, GN_FOLDER_UNWRITABLE, GN_E_EXISTS);
        return GN_OK;
    }
    const enum gn_err err = tree->disk.remove_dir(tree->disk.ctx, c->row.path);
    if (err == GN_OK)
        clear_base(in, c);
    if (err != GN_E_EXISTS || name_needed)
        return err;
    gn_folder_dirty_add(in->local.dirty, c->row.path, tree->now);
    return GN_OK;
}

/* Only its owner can set the mtime of a file. Another user's file keeps its mtime, as on a disk that stores no times.
 */
static enum gn_err change_attributes(struct gn_folder_intents *in, struct change *c)
{
    const struct gn_folder_stat old = c->row.base.stat;
    const uint8_t mode = gn_folder_plan_local_mode(&c->row.base, c->intent.goal.mode);
    const uint8_t change = gn_folder_mode_change(c->row.base.content.mode, mode);
    enum gn_err err = GN_E_PERMISSION;
    for (unsigned i = 0; i < 2U && err == GN_E_PERMISSION; i++) /* One refusal may have been a passing fault. */
        err = gn_folder_tree_set_attributes(in->local.tree, c->row.path, NULL, change, c->intent.goal.mtime_ns);
    gn_map_fini(&in->local.tree->listed);
    if (err == GN_OK)
        gn_folder_store_fail(in->local.store, settle_in_place(in, c));
    if (err != GN_E_PERMISSION || mode != old.mode)
        return err;
    set_base(in, c, &old, true);
    return GN_OK;
}

static enum gn_err carry_out(struct gn_folder_intents *in, struct change *c)
{
    const struct gn_folder_disk *disk = &in->local.tree->disk;
    const struct gn_folder_content *goal = &c->intent.goal;
    if (moves_dir(&c->intent) && move_dir(in, c))
        return GN_OK;
    if (c->intent.action == GN_FOLDER_DO_SET_ATTRIBUTES)
        return change_attributes(in, c);
    if (c->intent.action != GN_FOLDER_DO_INSTALL || goal->kind != GN_FOLDER_DIR)
        return c->row.base.content.kind == GN_FOLDER_DIR ? remove_dir(in, c) : change_file(in, c);
    const enum gn_err err = disk->make_dir(disk->ctx, c->row.path, goal->mode);
    gn_map_fini(&in->local.tree->listed);
    /* If the result cannot be read, the step fails, and the recovery settles the intent. */
    if (err == GN_OK)
        gn_folder_store_fail(in->local.store, settle_in_place(in, c));
    return err;
}

void gn_folder_intents_run(struct gn_folder_intents *in)
{
    struct gn_folder_store *s = in->local.store;
    const struct gn_slice order = gn_buffer_slice(&in->order);
    const size_t mark = s->scratch_used;
    for (size_t at = 0; s->error == GN_OK && at < order.len; at += strlen((const char *)order.data + at) + 1U) {
        const struct gn_folder_key key = gn_folder_key_entry(GN_FOLDER_T_INTENTS, (const char *)order.data + at);
        struct gn_slice value;
        struct change c;
        if (!gn_folder_store_get(s, &key, &value) || !load_change(in, &c, value))
            break;
        if (gn_folder_intents_check_disk(in, &c.row) &&
            (c.intent.action == GN_FOLDER_DO_SET_ATTRIBUTES || gn_folder_intents_check_closed(in, &c.row))) {
            const enum gn_err err = carry_out(in, &c);
            if (err != GN_OK)
                gn_folder_intents_fail(in, c.row.path, err);
        } else if (!moves_dir(&c.intent)) {
            settle_file(in, &c, false, false);
        }
        (void)gn_folder_store_del(s, &key);
        gn_folder_store_release(s, mark);
    }
    gn_buffer_clear(&in->order, s->alloc);
}

/* ---- Recovery ---- */

/* If the outcome is unclear, the change counts as not made. That can cause a needless copy, but no loss. */
static void recover_file(struct gn_folder_intents *in, struct change *c)
{
    struct gn_folder_tree *tree = in->local.tree;
    const struct gn_folder_stat *expected = &c->intent.source_stat, slot = stat_own(in, c->slot);
    struct gn_folder_stat st;
    bool displaced = slot.kind != GN_FOLDER_ABSENT, installed = false;
    if (c->intent.action == GN_FOLDER_DO_INSTALL) {
        const bool has_source = stat_own(in, c->intent.source).kind != GN_FOLDER_ABSENT;
        if (displaced && !has_source && slot.inode == expected->inode) {
            (void)gn_folder_tree_rename(tree, c->slot, c->intent.source);
            displaced = false;
        } else if (!has_source && (displaced || c->row.base.content.kind == GN_FOLDER_ABSENT)) {
            installed = gn_folder_tree_stat_exact(tree, c->row.path, &st) == GN_OK && st.kind != GN_FOLDER_ABSENT &&
                        (st.inode == expected->inode || (displaced && !tree->newer));
        }
    }
    /* The user may have edited the file while the engine was not running. */
    c->intent.source_stat.ctime_ns = GN_FOLDER_UNVERIFIED;
    settle_file(in, c, installed, displaced);
}

/* Repeats a change of attributes, unless the user has touched the file since. */
static void recover_attributes(struct gn_folder_intents *in, struct change *c)
{
    const struct gn_folder_stat *old = &c->row.base.stat;
    struct gn_folder_stat st;
    if (gn_folder_tree_stat(in->local.tree, c->row.path, &st) != GN_OK || st.kind != old->kind ||
        (st.mode != old->mode &&
         !gn_folder_mode_fits(st.mode, gn_folder_plan_local_mode(&c->row.base, c->intent.goal.mode))))
        return;
    if (st.kind == GN_FOLDER_DIR || (st.inode == old->inode && st.size == old->size &&
                                     (st.mtime_ns == old->mtime_ns || st.mtime_ns == c->intent.goal.mtime_ns)))
        (void)carry_out(in, c);
}

/* An error may be transient, so it fails the step a few times. A path that stays unreadable must not stop the rest. */
static void retry_recovery(struct gn_folder_intents *in, enum gn_err err)
{
    if (err != GN_OK && in->local.store->error == GN_OK && in->failed_recoveries < RECOVERY_TRIES) {
        in->failed_recoveries++;
        gn_folder_store_fail(in->local.store, err);
    }
}

void gn_folder_intents_recover(struct gn_folder_intents *in)
{
    struct gn_folder_store *s = in->local.store;
    struct gn_folder_cursor cursor = gn_folder_store_cursor(s, gn_folder_key_table(GN_FOLDER_T_INTENTS));
    struct change c;
    gn_buffer_clear(&in->order, s->alloc);
    while (gn_folder_store_next(s, &cursor) && load_change(in, &c, cursor.value)) {
        if (c.intent.action == GN_FOLDER_DO_SET_ATTRIBUTES)
            recover_attributes(in, &c);
        else if (moves_dir(&c.intent))
            retry_recovery(in, settle_moved_dir(in, &c));
        else if (c.intent.action == GN_FOLDER_DO_INSTALL && c.intent.goal.kind == GN_FOLDER_DIR)
            retry_recovery(in, settle_in_place(in, &c));
        else if (c.row.base.content.kind != GN_FOLDER_DIR) /* The scanner notices a removed directory. */
            recover_file(in, &c);
        (void)gn_folder_store_del(s, &cursor.key);
        gn_folder_index_review_path(in->local.index, c.row.path);
    }
    if (s->error == GN_OK)
        in->failed_recoveries = 0;
}
