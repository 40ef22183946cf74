/* overlay/folder/apply/retention.c - decides when files leave the trash. */
#include "overlay/folder/apply/retention.h"

#include <string.h>

#include "base/check.h"
#include "overlay/folder/index/history.h"
#include "overlay/folder/index/plan.h"
#include "overlay/folder/index/problems.h"
#include "overlay/folder/index/removals.h"

#define HOUR_S UINT64_C(3600)
#define DAY_S (24U * HOUR_S)
#define NEWEST_VERSIONS 2U
#define SMALL_VERSIONS 32U
#define SMALL_BYTES (UINT64_C(1) << 20U)
#define RESERVE_MAX \
    (UINT64_C(1) << 30U)             /* The disk is nearly full below this or a tenth of its size, whichever is less. */
#define FILE_OVERHEAD UINT64_C(8192) /* A file needs whole blocks and some metadata. */
#define REVIEW_AFTER GN_SECONDS(2)   /* The other end of a move has usually taken its file by then. */
#define DETACHED GN_FOLDER_TMP_DIR "/detached"

struct space {
    uint64_t free_bytes, reserve;
};

/* Returns false if the disk does not report its space. */
static bool read_space(const struct gn_folder_retention *r, struct space *out)
{
    const struct gn_folder_disk *disk = &r->trash->local.tree->disk;
    uint64_t total = 0;
    if (disk->space(disk->ctx, &out->free_bytes, &total) != GN_OK)
        return false;
    out->reserve = total / 10U < RESERVE_MAX ? total / 10U : RESERVE_MAX;
    return true;
}

static bool is_old_version(const struct gn_folder_trash_entry *e)
{
    return !e->removed && e->content.kind != GN_FOLDER_ABSENT;
}

/* ---- New files ---- */

static bool share_interval(const struct gn_folder_retention *r, const struct gn_folder_trash_entry *newer,
                           const struct gn_folder_trash_entry *older)
{
    const uint64_t age = gn_folder_trash_age(r->trash, newer);
    const uint64_t width = age < HOUR_S ? 600U : age < DAY_S ? HOUR_S : DAY_S;
    return newer->aged_from / width == older->aged_from / width;
}

/* Thins out the versions of a path if `latest` is the newest of them. The oldest version of an interval stays, so a
 * series of bad edits cannot displace the last good version. */
static void thin_versions(struct gn_folder_retention *r, const struct gn_folder_trash_entry *latest)
{
    struct gn_folder_store *s = r->trash->local.store;
    struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_trashed_versions(latest->path));
    struct gn_folder_trash_entry e, newer = {.serial = 0};
    uint64_t bytes = 0;
    unsigned own = 0;
    for (size_t i = 0; gn_folder_trashed_next_older(s, &c, &e) && (i > 0 || e.serial == latest->serial); i++) {
        if (newer.serial != 0 && share_interval(r, &newer, &e) && gn_folder_trashed_load(s, &newer, newer.serial))
            (void)gn_folder_trash_delete(r->trash, &newer, false);
        bytes += e.content.length;
        newer = e;
        if (e.is_inherited || (e.is_own && own++ == 0) || i < NEWEST_VERSIONS ||
            (i < SMALL_VERSIONS && bytes <= SMALL_BYTES))
            newer.serial = 0;
    }
}

/* Replaces a hard link with a copy, so that edits through the other name leave the old version alone. */
static void detach(struct gn_folder_retention *r, struct gn_folder_trash_entry *e)
{
    struct gn_folder_tree *tree = r->trash->local.tree;
    const struct gn_folder_disk *disk = &tree->disk;
    struct gn_folder_root root;
    struct gn_folder_stat st;
    struct space space;
    GN_CHECK(e->linked);
    if (e->content.kind != GN_FOLDER_FILE || !gn_folder_trash_verify(r->trash, e, false) || !read_space(r, &space) ||
        space.free_bytes < space.reserve + e->content.length || tree->store->error != GN_OK)
        return;
    (void)disk->remove_file(disk->ctx, DETACHED);
    const char *const detached = DETACHED;
    if (disk->copy(disk->ctx, e->slot, detached) == GN_OK &&
        gn_folder_tree_set_attributes(tree, detached, e->slot, e->stat.mode, e->stat.mtime_ns) == GN_OK &&
        gn_folder_tree_hash(tree, detached, &root, &st) == GN_OK && memcmp(&root, &e->content.root, sizeof root) == 0 &&
        disk->sync(disk->ctx, &detached, 1) == GN_OK && disk->replace(disk->ctx, detached, e->slot) == GN_OK) {
        gn_folder_tree_touch_parent(tree, e->slot);
        e->linked = false;
        (void)gn_folder_tree_stat(tree, e->slot, &e->stat);
        gn_folder_trashed_save(tree->store, e);
    }
    (void)disk->remove_file(disk->ctx, detached);
}

static void review(struct gn_folder_retention *r, struct gn_folder_trash_entry *e)
{
    struct gn_folder_store *s = r->trash->local.store;
    if (e->linked)
        detach(r, e);
    if (gn_folder_trashed_load(s, e, e->serial) && is_old_version(e)) {
        gn_folder_trashed_add_version(s, e);
        thin_versions(r, e);
    }
}

static bool is_step_full(const struct gn_folder_retention *r, size_t files)
{
    return files >= GN_FOLDER_STEP_PATHS || r->trash->local.tree->bytes_read >= GN_FOLDER_STEP_BYTES;
}

static void review_new_files(struct gn_folder_retention *r)
{
    struct gn_folder_store *s = r->trash->local.store;
    struct gn_folder_cursor c = gn_folder_trashed_from(s, r->reviewed + 1U);
    struct gn_folder_trash_entry e;
    for (size_t i = 0; gn_folder_trashed_next(s, &c, &e); i++) {
        if (is_step_full(r, i)) {
            r->review_due = 0;
            return;
        }
        r->reviewed = e.serial;
        if (e.linked || is_old_version(&e))
            review(r, &e);
    }
    r->reviewed = s->meta.trash_serial;
}

/* ---- Age and size ---- */

static void sweep(struct gn_folder_retention *r)
{
    struct gn_folder_store *s = r->trash->local.store;
    struct gn_folder_cursor c = gn_folder_trashed_from(s, r->sweep_next);
    struct gn_folder_trash_entry e;
    if (gn_folder_store_count(s, GN_FOLDER_T_TRASH) > 0)
        gn_folder_trash_tick(r->trash);
    for (size_t i = 0; gn_folder_trashed_next(s, &c, &e); i++) {
        if (is_step_full(r, i)) {
            r->sweep_next = e.serial;
            return;
        }
        const uint64_t age = gn_folder_trash_age(r->trash, &e);
        if (age >= r->age_max_s || (age >= DAY_S && s->meta.trash_bytes > r->bytes_max))
            (void)gn_folder_trash_delete(r->trash, &e, true);
        else if (gn_folder_trash_verify(r->trash, &e, false))
            review(r, &e);
    }
    gn_folder_history_trim(s, GN_FOLDER_HISTORY_MIN + gn_folder_store_count(s, GN_FOLDER_T_ROWS) +
                                  gn_folder_store_count(s, GN_FOLDER_T_REMOVED));
    r->sweep_next = 0;
    r->sweep_due = r->trash->local.tree->now + GN_MINUTES(60);
}

/* ---- A full disk ---- */

enum urgency { OLD_VERSIONS, OLDER_THAN_A_DAY, EVERYTHING };

/* A trash that is smaller than the free space is not the reason why the disk is nearly full. */
static bool lacks_space(const struct gn_folder_retention *r, uint64_t needed)
{
    struct space space;
    const uint64_t trash_bytes = r->trash->local.store->meta.trash_bytes;
    if (trash_bytes == 0 || !read_space(r, &space))
        return false;
    return needed > 0 ? space.free_bytes < needed : space.free_bytes < space.reserve && space.free_bytes < trash_bytes;
}

/* Deletes files until `needed` bytes are free. If `needed` is 0, the goal is the disk's reserve. */
static void give_space_back(struct gn_folder_retention *r, uint64_t needed)
{
    struct gn_folder_store *s = r->trash->local.store;
    struct gn_folder_trash_entry e;
    bool lacks = lacks_space(r, needed);
    for (unsigned urgency = OLD_VERSIONS; lacks && urgency <= (needed > 0 ? EVERYTHING : OLDER_THAN_A_DAY); urgency++) {
        struct gn_folder_cursor c = gn_folder_trashed_from(s, 0);
        while (lacks && gn_folder_trashed_next(s, &c, &e)) {
            const bool may_go = urgency == OLD_VERSIONS
                                    ? is_old_version(&e)
                                    : urgency == EVERYTHING || gn_folder_trash_age(r->trash, &e) >= DAY_S;
            if (may_go && (needed > 0 || !e.is_inherited) && e.content.length > 0 &&
                gn_folder_trash_delete(r->trash, &e, false) == GN_OK)
                lacks = lacks_space(r, needed);
        }
    }
}

void gn_folder_retention_make_room(struct gn_folder_retention *r)
{
    struct gn_folder_store *s = r->trash->local.store;
    struct gn_folder_index *x = r->trash->local.index;
    struct space space;
    uint64_t needed = 0, shortfall = UINT64_MAX;
    if (gn_folder_store_count(s, GN_FOLDER_T_FAILED) == 0 || !read_space(r, &space))
        return;
    const uint64_t room = space.free_bytes + s->meta.trash_bytes;
    struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_key_table(GN_FOLDER_T_FAILED));
    while (gn_folder_store_next(s, &c)) {
        const struct gn_folder_problem problem = gn_folder_problems_decode(s, c.value);
        struct gn_folder_row row;
        if (problem.error != GN_E_NO_SPACE)
            continue;
        gn_folder_index_load(x, &row, problem.path);
        const uint64_t size = gn_folder_plan_path(&x->actors, &row).goal.length + FILE_OVERHEAD;
        if (needed + size <= room) /* A file that can never fit costs no version. */
            needed += size;
        else if (needed + size - room < shortfall)
            shortfall = needed + size - room;
    }
    if (shortfall != UINT64_MAX) /* The next call finds those files in the trash. */
        gn_folder_removals_make_room(x, shortfall);
    if (needed > 0)
        give_space_back(r, needed);
}

static void watch_space(struct gn_folder_retention *r)
{
    struct space space;
    give_space_back(r, 0);
    const bool is_tight = read_space(r, &space) && space.free_bytes < 10U * space.reserve;
    const uint64_t files = gn_folder_store_count(r->trash->local.store, GN_FOLDER_T_TRASH);
    r->space_due = r->trash->local.tree->now + (is_tight ? GN_SECONDS(10) + GN_MS(files) : GN_MINUTES(10));
}

/* ---- Steps ---- */

void gn_folder_retention_restart(struct gn_folder_retention *r)
{
    GN_CHECK(r->age_max_s > 0 && r->bytes_max > 0);
    r->sweep_due = r->space_due = 0;
    r->sweep_next = 0;
    r->reviewed = r->trash->local.store->meta.trash_serial;
}

gn_time_us gn_folder_retention_deadline(const struct gn_folder_retention *r)
{
    const struct gn_folder_meta *meta = &r->trash->local.store->meta;
    return gn_time_min(gn_time_min(r->sweep_due, meta->trash_bytes > 0 ? r->space_due : GN_TIME_NEVER),
                       r->reviewed < meta->trash_serial ? r->review_due : GN_TIME_NEVER);
}

void gn_folder_retention_step(struct gn_folder_retention *r)
{
    struct gn_folder_store *s = r->trash->local.store;
    const gn_time_us now = r->trash->local.tree->now;
    const bool has_new = r->reviewed < s->meta.trash_serial, reviews = has_new && now >= r->review_due;
    if (now >= r->sweep_due)
        sweep(r);
    if (reviews || !has_new)
        r->review_due = now + REVIEW_AFTER;
    if (reviews && gn_folder_store_count(s, GN_FOLDER_T_QUEUE) == 0)
        review_new_files(r);
    if (s->meta.trash_bytes > 0 && (reviews || now >= r->space_due))
        watch_space(r);
}
