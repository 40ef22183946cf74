/* overlay/folder/engine.c - owns the modules of a synced folder, and runs them in steps.
 *
 * A step is one transaction, or two if it changes the tree. If anything in it fails, the transaction is aborted and the
 * engine continues as after a crash: it reloads its state, settles the intents, and scans the whole folder.
 *
 * step_tree keeps these invariants. They describe the order of the engine's own work, so no input can violate them.
 *
 *   1. Records come first. The tree is used only when every complete group is merged, and after the first sync of a
 *      join. Otherwise a known file could be published as new, or half of a move could be applied.
 *   2. Recovery comes next. No path is scanned or planned before the interrupted intents are settled, so the scanner
 *      never takes the engine's change for an edit.
 *   3. A step reads the ignore rules once, and their state selects its work. With rules in force, it syncs all paths.
 *      While another member's rules are expected, it syncs only that file. In any other state, it does nothing.
 *   4. No intent outlives its step. An intent is committed before it runs, and only recovery sees it after a failure.
 */
#include "overlay/folder/engine.h"

#include <string.h>

#include "base/check.h"
#include "base/hash.h"
#include "overlay/folder/apply/apply.h"
#include "overlay/folder/apply/move.h"
#include "overlay/folder/apply/retention.h"
#include "overlay/folder/apply/undo.h"
#include "overlay/folder/index/audit.h"
#include "overlay/folder/index/history.h"
#include "overlay/folder/index/plan.h"
#include "overlay/folder/index/problems.h"
#include "overlay/folder/index/removals.h"
#include "overlay/folder/path.h"
#include "overlay/folder/publish/inbox.h"
#include "overlay/folder/scan/deletions.h"
#include "overlay/folder/scan/rebuild.h"
#include "overlay/folder/scan/scan.h"

#define INBOX_MAX ((size_t)4 << 20U) /* A fuller inbox is stored before the next input is accepted. */
#define COMPACT_AFTER_DEFAULT 1000U
#define RESUME_AFTER GN_SECONDS(2)     /* The pause after a failed step, and between checks of an unusable disk. */
#define INCOMPLETE_WAIT GN_SECONDS(30) /* An incomplete group delays GN_FOLDER_SYNCED for at most this long. */
#define CATCH_UP_MAX GN_SECONDS(30)    /* Paths that a full scan has postponed count as unwatched for this long. */
#define RETRY_MIN GN_SECONDS(1)
#define RETRY_MAX GN_SECONDS(60)
#define REREAD_MAX (UINT64_C(16) << 20U)

struct gn_folder_engine {
    struct gn_folder_config config;
    struct gn_rng rng;
    struct gn_folder_store store;
    struct gn_folder_index index;
    struct gn_folder_removals removals;
    struct gn_folder_groups groups;
    struct gn_folder_author author;
    struct gn_folder_tree tree;
    struct gn_folder_dirty dirty;
    struct gn_folder_rules rules;
    struct gn_folder_scan scan;
    struct gn_folder_deletions deletions;
    struct gn_folder_trash trash;
    struct gn_folder_retention retention;
    struct gn_folder_wants wants;
    struct gn_folder_intents intents;
    struct gn_buffer inbox;

    enum gn_err failure; /* The error that aborted the latest step, or GN_OK. */
    bool lost_input;     /* An input from the space was dropped for lack of memory. */
    bool loaded;         /* The state in memory matches the database. */
    bool recovered;      /* The intents were settled since the engine started, failed, or lost its disk. */
    bool stalled;        /* The planner's queue cannot advance before the next input. */
    bool has_met;        /* A sync with a member has finished since the engine started. */
    bool repair_due, retract_due, compacting;
    uint64_t followed;    /* One bit for each removed path of the selection whose new name has been searched. */
    gn_time_us resume_at; /* No step runs before this time after a failure. */
    gn_time_us tree_due;  /* The time at which the marker and the rules are checked again. */
    gn_time_us incomplete_until;
    gn_time_us retry_at, retried_at, retry_pause;
};

static uint64_t count_of(const struct gn_folder_engine *e, enum gn_folder_table table)
{
    return gn_folder_store_count(&e->store, table);
}

/* Returns false if the path is ignored, cannot be written on this disk, or was abandoned by its author. */
static bool expects_download(void *engine, const char *path)
{
    struct gn_folder_engine *e = engine;
    const struct gn_folder_problem failure = gn_folder_problems_failure(&e->store, path);
    if (gn_folder_rules_ignore(&e->rules, path, GN_FOLDER_FILE))
        return false;
    if (failure.path)
        return failure.reason == GN_FOLDER_UNAVAILABLE && failure.error != GN_E_NOT_FOUND;
    return count_of(e, GN_FOLDER_T_QUEUE) > 0 || gn_folder_problems_has(&e->store, GN_FOLDER_T_WAITING, path);
}

enum gn_err gn_folder_engine_new(struct gn_folder_engine **out, const struct gn_folder_config *config)
{
    struct gn_folder_engine *e = gn_alloc_zeroed(config->alloc, 1, sizeof *e);
    uint8_t hash_key[16];
    *out = e;
    if (!e)
        return GN_E_NO_MEMORY;
    const struct gn_folder_local local = {&e->store, &e->index,  &e->tree,         &e->dirty,
                                          &e->rules, &e->author, &e->config.output};
    e->config = *config;
    gn_rng_init(&e->rng, config->seed);
    gn_rng_bytes(&e->rng, hash_key, sizeof hash_key);
    e->store = (struct gn_folder_store){.db = config->db, .alloc = config->alloc};
    e->index.store = &e->store;
    gn_folder_actors_init(&e->index.actors, &e->store, hash_key);
    gn_folder_removals_init(&e->removals, &e->index, hash_key, expects_download, e);
    gn_folder_groups_init(&e->groups, &e->index, &e->rng);
    e->groups.follows_takeover = config->is_successor;
    gn_folder_author_init(&e->author, &e->groups, &config->member, config->writable);
    gn_folder_tree_init(&e->tree, &e->store, &config->disk, &config->folder);
    gn_folder_dirty_init(&e->dirty, config->alloc);
    gn_folder_wants_init(&e->wants, &local);
    e->rules = (struct gn_folder_rules){.index = &e->index, .tree = &e->tree, .only = config->only};
    gn_folder_scan_init(&e->scan, &local);
    e->deletions.local = local;
    e->trash.local = local;
    e->retention = (struct gn_folder_retention){
        .trash = &e->trash,
        .age_max_s = config->trash_age_s ? config->trash_age_s : GN_FOLDER_TRASH_AGE_DEFAULT_S,
        .bytes_max = config->trash_bytes_max ? config->trash_bytes_max : GN_FOLDER_TRASH_BYTES_DEFAULT};
    e->intents = (struct gn_folder_intents){.local = local, .trash = &e->trash, .wants = &e->wants};
    e->retry_at = e->incomplete_until = GN_TIME_NEVER;
    return GN_OK;
}

void gn_folder_engine_free(struct gn_folder_engine *e)
{
    if (!e)
        return;
    const struct gn_alloc *alloc = e->config.alloc;
    gn_buffer_fini(&e->inbox, alloc);
    gn_buffer_fini(&e->intents.order, alloc);
    gn_folder_wants_fini(&e->wants);
    gn_folder_scan_reset(&e->scan);
    gn_folder_rules_fini(&e->rules);
    gn_folder_dirty_fini(&e->dirty);
    gn_folder_tree_fini(&e->tree);
    gn_folder_author_reset(&e->author);
    gn_folder_groups_reset(&e->groups);
    gn_folder_removals_reset(&e->removals);
    gn_folder_actors_fini(&e->index.actors);
    gn_alloc_free(alloc, e);
}

/* ---- Transactions ---- */

static void begin(struct gn_folder_engine *e)
{
    gn_folder_store_begin(&e->store);
    if (e->loaded)
        return;
    gn_folder_rebuild_start(&e->store);
    gn_folder_actors_load(&e->index.actors);
    gn_folder_removals_reset(&e->removals);
    gn_folder_groups_reset(&e->groups);
    gn_folder_author_reset(&e->author);
    if (e->config.writable)
        gn_folder_groups_introduce_orphans(&e->groups);
    e->loaded = true;
}

static bool commit(struct gn_folder_engine *e)
{
    if (gn_folder_tree_commit(&e->tree))
        return true;
    e->failure = e->store.error;
    e->loaded = e->recovered = false;
    e->resume_at = e->tree.now + RESUME_AFTER;
    return false;
}

/* ---- The progress of the scanner ---- */

static bool has_rules(const struct gn_folder_engine *e)
{
    return e->rules.state == GN_FOLDER_RULES_READY || e->rules.state == GN_FOLDER_RULES_CHANGED;
}

static bool can_plan(const struct gn_folder_engine *e)
{
    return has_rules(e) || e->rules.state == GN_FOLDER_RULES_EXPECTED;
}

static bool has_scanned_all(const struct gn_folder_engine *e)
{
    return e->scan.stack.len == 0 && !e->dirty.everything && gn_folder_dirty_count(&e->dirty) == 0 &&
           (count_of(e, GN_FOLDER_T_MISSING) == 0 || e->store.meta.held > 0);
}

/* Files that change continuously delay the result by at most CATCH_UP_MAX. */
static bool has_caught_up(const struct gn_folder_engine *e)
{
    return has_scanned_all(e) || (e->scan.stack.len == 0 && e->tree.now >= e->scan.full_at + CATCH_UP_MAX);
}

/* ---- The space ---- */

/* Returns the pause between two retries, which grows with the number of paths that each retry visits. */
static gn_time_us retry_cost(const struct gn_folder_engine *e)
{
    return GN_MS(count_of(e, GN_FOLDER_T_FAILED) + count_of(e, GN_FOLDER_T_UNREADABLE));
}

static void deliver_inbox(struct gn_folder_engine *e)
{
    if (!gn_folder_inbox_deliver(&e->inbox, &e->groups))
        return;
    e->store.meta.has_synced = 1;
    e->has_met = e->repair_due = e->retract_due = true;
    e->incomplete_until = 0;
    e->retry_pause = 0; /* The first retry may still fail, for example on the old connection to a restarted member. */
    if (e->retry_at != GN_TIME_NEVER)
        e->retry_at = gn_time_min(e->retry_at, e->retried_at + RETRY_MIN + retry_cost(e));
}

/* Returns true from a readmission until the changes that this member made while it was removed have been reviewed. */
static bool awaits_review(const struct gn_folder_engine *e)
{
    return e->config.writable && e->config.removed_ms > e->store.meta.removed_ms;
}

static bool has_output(const struct gn_folder_engine *e)
{
    return e->config.writable && !awaits_review(e) && gn_folder_groups_has_output(&e->groups);
}

/* A writer's repair can publish a base as a conflict copy, so it starts only when the bases describe the disk. */
static bool can_repair(const struct gn_folder_engine *e)
{
    const bool starts = count_of(e, GN_FOLDER_T_BROKEN) > 0 && count_of(e, GN_FOLDER_T_ORPHANED) == 0;
    const bool awaits_scan = !e->recovered || (has_rules(e) && !has_caught_up(e));
    return e->repair_due && !(e->config.writable && starts && awaits_scan);
}

static void maintain_groups(struct gn_folder_engine *e)
{
    struct gn_folder_meta *meta = &e->store.meta;
    const uint64_t threshold = e->config.compact_after ? e->config.compact_after : COMPACT_AFTER_DEFAULT;
    if (e->tree.now >= e->incomplete_until)
        gn_map_fini(&e->groups.incomplete);
    if (gn_map_len(&e->groups.incomplete) == 0)
        e->incomplete_until = GN_TIME_NEVER;
    else if (e->incomplete_until == GN_TIME_NEVER)
        e->incomplete_until = e->tree.now + INCOMPLETE_WAIT;
    if (awaits_review(e)) {
        e->repair_due = e->retract_due = e->compacting = false;
        return;
    }
    if (e->retract_due && e->config.writable)
        gn_folder_groups_retract(&e->groups, &e->config.output);
    e->retract_due = false;
    if (can_repair(e))
        e->repair_due = !gn_folder_groups_repair(&e->groups, e->config.writable);
    e->dirty.everything |= e->groups.needs_scan;
    e->groups.needs_scan = false;
    if (e->config.writable && meta->obsoleted >= threshold &&
        meta->obsoleted >= (count_of(e, GN_FOLDER_T_ROWS) + count_of(e, GN_FOLDER_T_REMOVED)) / 8U) {
        meta->obsoleted = 0;
        e->compacting = true;
    }
    if (e->compacting)
        e->compacting = !gn_folder_groups_compact(&e->groups);
}

/* ---- The tree ---- */

static void retry_problems(struct gn_folder_engine *e, bool after_restart)
{
    struct gn_folder_store *s = &e->store;
    struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_key_table(GN_FOLDER_T_FAILED));
    while (gn_folder_store_next(s, &c))
        gn_folder_index_review_path(&e->index, gn_folder_problems_decode(s, c.value).path);
    c = gn_folder_store_cursor(s, gn_folder_key_table(GN_FOLDER_T_UNREADABLE));
    while (!after_restart && gn_folder_store_next(s, &c))
        gn_folder_dirty_add(&e->dirty, gn_folder_problems_decode(s, c.value).path, e->tree.now);
    /* A disk can recover from read errors. Large files wait for the next full scan. */
    c = gn_folder_store_cursor(s, gn_folder_key_table(GN_FOLDER_T_DAMAGED));
    while (!after_restart && gn_folder_store_next(s, &c)) {
        struct gn_folder_row row;
        gn_folder_index_load(&e->index, &row, gn_folder_problems_decode(s, c.value).path);
        if (row.base.content.length <= REREAD_MAX)
            gn_folder_dirty_suspect(&e->dirty, row.path, e->tree.now);
    }
    gn_folder_wants_requeue(&e->wants, after_restart);
    e->retried_at = e->tree.now;
    e->retry_at = GN_TIME_NEVER;
    e->retry_pause = after_restart ? 0 : gn_time_min(2U * e->retry_pause + RETRY_MIN, RETRY_MAX);
}

static void schedule_retry(struct gn_folder_engine *e)
{
    if (retry_cost(e) == 0 && count_of(e, GN_FOLDER_T_WAITING) == 0) {
        e->retry_at = GN_TIME_NEVER;
        e->retry_pause = count_of(e, GN_FOLDER_T_QUEUE) > 0 ? e->retry_pause : 0;
    } else if (e->retry_at == GN_TIME_NEVER) {
        e->retry_at = e->tree.now + RETRY_MIN + e->retry_pause + retry_cost(e);
    }
}

static bool claim_tree(struct gn_folder_engine *e)
{
    return gn_folder_tree_claim(&e->tree, gn_rng_u64(&e->rng) | 1U);
}

static void begin_unwatched(struct gn_folder_store *s)
{
    s->unwatched_since = s->meta.watched_until ? (uint32_t)s->meta.watched_until : GN_FOLDER_LONG_AGO;
}

/* Checks the marker and reads the rules. Returns false if the disk cannot be used. */
static bool open_tree(struct gn_folder_engine *e)
{
    const bool is_new = e->store.meta.epoch == 0 && e->store.meta.rebuild == GN_FOLDER_REBUILD_NONE;
    if (is_new)
        e->author.inherits_files = gn_folder_tree_has_other_marker(&e->tree);
    if ((is_new && !claim_tree(e)) || !gn_folder_tree_open(&e->tree)) {
        e->recovered = false;
        e->tree_due = e->tree.now + RESUME_AFTER;
        return false;
    }
    if (e->store.meta.rebuild == GN_FOLDER_REBUILD_RECORDS)
        gn_folder_rebuild_restore(&e->scan.local);
    if (!e->recovered || !e->tree.probed)
        gn_folder_tree_probe(&e->tree);
    if (!e->recovered || e->tree.newer) {
        gn_folder_intents_recover(&e->intents);
        gn_folder_trash_recover(&e->trash);
        gn_folder_retention_restart(&e->retention);
        gn_folder_scan_reset(&e->scan);
        begin_unwatched(&e->store);
        retry_problems(e, true);
        e->tree.newer = e->rules.has_listed = false;
        e->dirty.everything = e->wants.has_litter = e->wants.has_abandoned = e->recovered = true;
        e->deletions.due = e->deletions.since = 0;
    }
    gn_folder_rules_update(&e->rules);
    if (e->rules.state == GN_FOLDER_RULES_UNREADABLE || e->rules.state == GN_FOLDER_RULES_EXPECTED)
        begin_unwatched(&e->store);
    if (e->rules.state == GN_FOLDER_RULES_CHANGED) {
        e->dirty.everything = true;
        e->store.meta.joining = 1;
    }
    e->tree_due = e->rules.state == GN_FOLDER_RULES_SETTLING     ? e->rules.settled_at
                  : e->rules.state == GN_FOLDER_RULES_UNREADABLE ? e->tree.now + RESUME_AFTER
                                                                 : GN_TIME_NEVER;
    return true;
}

static bool awaits_first_sync(const struct gn_folder_engine *e)
{
    return e->config.joined && !e->store.meta.has_synced;
}

/* Ends the unwatched period when the scanner has caught up. An idle folder does not write its database for that. */
static void track_watching(struct gn_folder_engine *e)
{
    struct gn_folder_store *s = &e->store;
    if (has_caught_up(e))
        s->unwatched_since = e->tree.polling ? e->scan.full_wall_s : 0;
    if (has_scanned_all(e) && memcmp(&s->meta, &s->committed, sizeof s->meta) != 0)
        s->meta.watched_until = s->unwatched_since ? s->unwatched_since : s->wall_s;
}

static void scan_tree(struct gn_folder_engine *e)
{
    GN_CHECK(e->recovered && has_rules(e)); /* Invariants 2 and 3. */
    if (e->store.meta.rebuild >= GN_FOLDER_REBUILD_DOUBTS)
        gn_folder_rebuild_settle(&e->scan.local);
    const bool finished = gn_folder_scan_step(&e->scan);
    GN_CHECK_SLOW(!finished || e->scan.full_at != e->tree.now || gn_folder_audit(&e->index));
    const bool found = finished && (e->scan.found_missing || e->scan.found_moves);
    const bool held_changed = finished && e->store.meta.held > 0 &&
                              count_of(e, GN_FOLDER_T_MISSING) != e->store.committed.entries[GN_FOLDER_T_MISSING];
    const bool is_due = e->scan.stack.len == 0 && (found || held_changed || e->tree.now >= e->deletions.due);
    if (is_due && e->tree.now < e->scan.moves_due)
        e->deletions.due = e->scan.moves_due;
    else if (is_due)
        gn_folder_deletions_review(&e->deletions, finished && e->scan.found_missing,
                                   finished ? e->scan.files_before : UINT64_MAX);
    gn_folder_trash_step(&e->trash);
    gn_folder_retention_step(&e->retention);
}

/* The versions of moved files wait until the pass has found their removals. */
static void seal_records(struct gn_folder_engine *e)
{
    if (e->scan.stack.len == 0 || !e->scan.found_moves)
        gn_folder_groups_seal(&e->groups);
}

/* The old path stays selected, so that its files are removed and can be reused. A path that is on the disk already is
 * not selected, because that would publish its files. */
static void follow_selection(struct gn_folder_engine *e)
{
    const char *first = (const char *)e->config.only.data;
    uint64_t bit = 1;
    for (size_t at = 0; at < e->config.only.len; at += strlen(first + at) + 1U, bit <<= 1U) {
        struct gn_folder_row row;
        struct gn_folder_stat st;
        gn_folder_index_load(&e->index, &row, first + at);
        const char *to =
            row.stored_live || (e->followed & bit) ? NULL : gn_folder_move_find_destination(&e->index, row.path);
        e->followed = row.stored_live ? e->followed & ~bit : e->followed | bit;
        if (to && !gn_folder_path_within_any(to, e->config.only) && gn_folder_tree_stat(&e->tree, to, &st) == GN_OK &&
            st.kind == GN_FOLDER_ABSENT)
            e->config.output.select(e->config.output.ctx, to);
    }
}

static void review_after_readmission(struct gn_folder_engine *e)
{
    if (!has_caught_up(e)) {
        e->tree_due = gn_time_min(e->tree_due, e->tree.now + RESUME_AFTER);
        return;
    }
    gn_folder_groups_readmit(&e->groups, e->config.removed_ms / 1000U);
    e->store.meta.removed_ms = e->config.removed_ms;
    e->repair_due = true;
}

/* Plans the queued paths down to the priority `lowest`, and changes the disk. */
static void change_tree(struct gn_folder_engine *e, enum gn_folder_priority lowest)
{
    GN_CHECK(e->recovered && (has_rules(e) || lowest == GN_FOLDER_PRIORITY_RULES)); /* Invariants 2 and 3. */
    follow_selection(e);
    const bool was_held = e->store.meta.held > 0;
    e->stalled = !gn_folder_apply_plan(&e->intents, lowest, e->scan.stack.len > 0);
    if (e->intents.order.len > 0) {
        seal_records(e);
        const enum gn_err err = gn_folder_tree_commit(&e->tree) ? GN_OK : e->store.error;
        gn_folder_store_begin(&e->store);
        gn_folder_store_fail(&e->store, err); /* No intent runs in a failed transaction. */
        gn_folder_intents_run(&e->intents);
    }
    if (was_held && e->store.meta.held == 0) /* The missing directories are left. */
        e->deletions.due = e->tree.now;
}

static void sync_expected_rules(struct gn_folder_engine *e)
{
    GN_CHECK(e->rules.state == GN_FOLDER_RULES_EXPECTED && e->rules.expected[0] != '\0'); /* Invariant 3. */
    const char *path = e->rules.expected;
    if (e->rules.expected_exists)
        e->tree_due = gn_folder_scan_rules(&e->scan, path);
    change_tree(e, GN_FOLDER_PRIORITY_RULES);
    /* The rules are read again if they have just arrived or failed, or if their file needs a scan. */
    const bool failed = e->rules.expected_failed && gn_folder_problems_has(&e->store, GN_FOLDER_T_FAILED, path);
    if (!failed && !gn_folder_problems_has(&e->store, GN_FOLDER_T_WAITING, path))
        e->tree_due = e->tree.now + GN_MS(10);
    else if (e->rules.expected_exists && gn_folder_dirty_find(&e->dirty, path))
        e->tree_due = gn_time_min(e->tree_due, e->tree.now + GN_FOLDER_QUIET);
}

static void sync_all_paths(struct gn_folder_engine *e)
{
    scan_tree(e);
    e->author.inherits_files &= e->store.meta.joining != 0;
    /* A join or a readmission first learns which files the disk has, so that none of them is fetched or replaced. */
    change_tree(e, e->store.meta.joining || awaits_review(e) ? GN_FOLDER_PRIORITY_RULES : GN_FOLDER_PRIORITY_NORMAL);
    if (gn_folder_removals_advance(&e->removals, e->tree.now))
        e->stalled = false;
    track_watching(e);
    if (awaits_review(e) && e->has_met)
        review_after_readmission(e);
}

static void step_tree(struct gn_folder_engine *e)
{
    GN_CHECK(count_of(e, GN_FOLDER_T_READY) == 0 && !awaits_first_sync(e)); /* Invariant 1. */
    if (!open_tree(e) || !can_plan(e))
        return;
    const enum gn_folder_rules_state rules = e->rules.state;
    gn_folder_wants_process_answers(&e->wants);
    if (e->tree.now >= e->retry_at) {
        gn_folder_retention_make_room(&e->retention);
        retry_problems(e, false);
    }
    if (has_rules(e))
        sync_all_paths(e);
    else
        sync_expected_rules(e);
    GN_CHECK(e->rules.state == rules && e->intents.order.len == 0); /* Invariants 3 and 4. */
    if (count_of(e, GN_FOLDER_T_QUEUE) == 0)
        gn_folder_wants_tidy(&e->wants);
    schedule_retry(e);
}

void gn_folder_engine_step(struct gn_folder_engine *e, gn_time_us now)
{
    e->tree.now = now;
    if (now < e->resume_at)
        return;
    e->failure = GN_OK;
    begin(e);
    if (e->lost_input)
        gn_folder_store_fail(&e->store, GN_E_NO_MEMORY);
    e->lost_input = false;
    deliver_inbox(e);
    gn_folder_tree_read_clock(&e->tree);
    gn_folder_groups_merge(&e->groups);
    if (count_of(e, GN_FOLDER_T_READY) == 0) {
        maintain_groups(e);
        if (!awaits_first_sync(e))
            step_tree(e);
        seal_records(e);
    }
    if (!commit(e))
        return;
    gn_buffer_clear(&e->inbox, e->config.alloc);
    if (has_output(e)) {
        begin(e);
        gn_folder_groups_output(&e->groups, &e->config.output);
        (void)commit(e);
    }
}

static gn_time_us tree_deadline(const struct gn_folder_engine *e)
{
    if (awaits_first_sync(e))
        return GN_TIME_NEVER;
    if (e->tree.missing || !can_plan(e))
        return e->tree_due;
    if (!e->recovered || e->wants.has_answers || (count_of(e, GN_FOLDER_T_QUEUE) > 0 && !e->stalled))
        return 0;
    const gn_time_us due = gn_time_min(e->tree_due, e->retry_at);
    if (!has_rules(e))
        return due;
    const gn_time_us trash_due =
        gn_time_min(gn_folder_trash_deadline(&e->trash), gn_folder_retention_deadline(&e->retention));
    const gn_time_us removals_due = gn_time_min(e->deletions.due, gn_folder_removals_deadline(&e->removals));
    return gn_time_min(gn_time_min(due, gn_folder_scan_deadline(&e->scan)), gn_time_min(removals_due, trash_due));
}

gn_time_us gn_folder_engine_deadline(const struct gn_folder_engine *e)
{
    if (e->failure != GN_OK)
        return e->resume_at;
    if (!e->loaded || e->lost_input || e->inbox.len > 0 || can_repair(e) || e->compacting ||
        count_of(e, GN_FOLDER_T_READY) > 0 || has_output(e))
        return 0;
    return gn_time_min(tree_deadline(e), e->incomplete_until);
}

/* ---- Inputs ---- */

void gn_folder_engine_dirty(struct gn_folder_engine *e, gn_time_us now, const char *path, bool written)
{
    const size_t len = strlen(path);
    if (len > GN_FOLDER_PATH_MAX + 1U + GN_FOLDER_NAME_MAX)
        return;
    const bool is_own = gn_folder_path_within(path, GN_FOLDER_OWN_DIR);
    /* Only a write shows that the path is a file. */
    const bool is_ignored = !is_own && has_rules(e) && gn_folder_rules_ignore(&e->rules, path, GN_FOLDER_FILE) &&
                            (written || gn_folder_rules_ignore(&e->rules, path, GN_FOLDER_DIR));
    if (is_ignored && !written)
        gn_folder_dirty_ignored(&e->dirty, path, now);
    else if (is_own ? strcmp(path, GN_FOLDER_LOCAL_IGNORE) == 0 : !is_ignored)
        gn_folder_dirty_event(&e->dirty, path, now, written);
    /* The engine's own writes of the marker need no check, but its removal does. */
    if ((gn_folder_path_within(GN_FOLDER_MARKER, path) && !written) || e->rules.state == GN_FOLDER_RULES_EXPECTED)
        e->tree_due = gn_time_min(e->tree_due, now + GN_FOLDER_QUIET);
}

void gn_folder_engine_rescan(struct gn_folder_engine *e)
{
    e->dirty.everything = true;
    e->tree_due = 0;
}

void gn_folder_engine_suspect(struct gn_folder_engine *e, gn_time_us now, const char *path)
{
    if (gn_folder_path_ok(gn_slice_str(path)))
        gn_folder_dirty_suspect(&e->dirty, path, now);
}

void gn_folder_engine_check(struct gn_folder_engine *e)
{
    if (e->scan.check.state == GN_FOLDER_CHECK_RUNNING)
        return;
    e->scan.check = (struct gn_folder_check){.state = GN_FOLDER_CHECK_RUNNING};
    gn_folder_engine_rescan(e);
}

/* Makes room in a full inbox. */
static enum gn_err store_inbox(struct gn_folder_engine *e)
{
    if (e->inbox.len < INBOX_MAX)
        return GN_OK;
    begin(e);
    deliver_inbox(e);
    if (!commit(e))
        return e->failure;
    gn_buffer_clear(&e->inbox, e->config.alloc);
    return GN_OK;
}

static void push_input(struct gn_folder_engine *e, enum gn_folder_input input, const struct gn_id *keys, size_t len)
{
    if (!gn_folder_inbox_push(&e->inbox, e->config.alloc, input, gn_slice_of(keys, len * sizeof *keys),
                              (struct gn_folder_origin){0}))
        e->lost_input = true;
}

enum gn_err gn_folder_engine_add_batch(struct gn_folder_engine *e, const struct gn_id *key, struct gn_slice batch,
                                       gn_wall_s published_at, uint64_t writer)
{
    struct gn_id hash;
    enum gn_err err = gn_folder_batch_check(batch);
    if (err != GN_OK)
        return err;
    gn_hash_256(&hash, batch);
    if (!gn_id_eq(&hash, key))
        return GN_E_MALFORMED;
    if (published_at > e->store.published_s && published_at <= UINT32_MAX)
        e->store.published_s = (uint32_t)published_at;
    err = store_inbox(e);
    if (err != GN_OK)
        return err == GN_E_VERSION ? GN_E_CORRUPT : err; /* GN_E_VERSION would blame the batch. */
    const struct gn_folder_origin origin = {published_at, writer};
    return gn_folder_inbox_push(&e->inbox, e->config.alloc, GN_FOLDER_INPUT_ADD, batch, origin) ? GN_OK
                                                                                                : GN_E_NO_MEMORY;
}

void gn_folder_engine_remove_batch(struct gn_folder_engine *e, const struct gn_id *key, bool is_revoked)
{
    push_input(e, is_revoked ? GN_FOLDER_INPUT_REVOKE : GN_FOLDER_INPUT_REMOVE, key, 1);
}

void gn_folder_engine_retain(struct gn_folder_engine *e, const struct gn_id *keys, size_t keys_len)
{
    if (keys_len == 0 && e->config.writable && !e->config.joined) {
        push_input(e, GN_FOLDER_INPUT_REPUBLISH, NULL, 0);
        e->repair_due |= e->groups.follows_takeover;
    }
    push_input(e, GN_FOLDER_INPUT_RETAIN, keys, keys_len);
}

void gn_folder_engine_published(struct gn_folder_engine *e, const struct gn_id *key)
{
    push_input(e, GN_FOLDER_INPUT_PUBLISHED, key, 1);
}

void gn_folder_engine_synced(struct gn_folder_engine *e)
{
    push_input(e, GN_FOLDER_INPUT_SYNCED, NULL, 0);
}

void gn_folder_engine_fetched(struct gn_folder_engine *e, const struct gn_folder_root *root, enum gn_err result)
{
    gn_folder_wants_answer(&e->wants, root, result);
}

void gn_folder_engine_stop(struct gn_folder_engine *e)
{
    if (!e->recovered || e->store.unwatched_since != 0 || !has_scanned_all(e))
        return;
    begin(e);
    if (gn_folder_tree_open(&e->tree) && !e->tree.newer)
        e->store.meta.watched_until = e->store.wall_s;
    else
        gn_folder_store_fail(&e->store, GN_E_CANCELLED);
    (void)commit(e);
}

static uint64_t count_undelivered(const struct gn_folder_meta *meta)
{
    return meta->last_counter > meta->delivered || meta->has_adopted ? meta->last_counter + meta->adoptions : 0;
}

void gn_folder_engine_delivered(struct gn_folder_engine *e, uint64_t undelivered)
{
    struct gn_folder_meta *meta = &e->store.meta;
    begin(e);
    const uint64_t latest = count_undelivered(meta);
    if (undelivered > meta->delivered + meta->adoptions && undelivered <= latest)
        meta->delivered = undelivered - meta->adoptions;
    if (undelivered == 0)
        meta->delivered = 0;
    else if (undelivered == latest)
        meta->has_adopted = 0;
    (void)commit(e);
}

struct file_listing {
    struct gn_folder_engine *engine;
    bool all;
    gn_folder_file_fn fn;
    void *data;
};

static bool list_undelivered(struct gn_folder_index *x, struct gn_folder_row *row, void *data)
{
    const struct file_listing *l = data;
    const bool has_bytes =
        row->base.content.kind == GN_FOLDER_FILE && row->base.content.length > 0 && !row->base.missing;
    (void)x;
    if (gn_folder_author_is_undelivered(&l->engine->author, row) ||
        (l->all && has_bytes && !gn_folder_rules_ignore(&l->engine->rules, row->path, GN_FOLDER_FILE)))
        l->fn(l->data, row->path, &row->base.content.root, row->base.content.length);
    return true;
}

enum gn_err gn_folder_engine_undelivered(struct gn_folder_engine *e, bool all, gn_folder_file_fn fn, void *data)
{
    begin(e);
    all = all || e->store.meta.has_adopted;
    if (all || e->store.meta.last_counter > e->store.meta.delivered)
        gn_folder_index_walk(&e->index, "", list_undelivered, &(struct file_listing){e, all, fn, data});
    return !commit(e) ? e->failure : e->store.meta.rebuild != GN_FOLDER_REBUILD_NONE ? GN_E_AGAIN : GN_OK;
}

void gn_folder_engine_preview(struct gn_folder_engine *e, gn_folder_problem_fn fn, void *data)
{
    begin(e);
    if (gn_folder_tree_open(&e->tree)) {
        gn_folder_rules_update(&e->rules);
        e->tree.now += GN_FOLDER_QUIET; /* Changed rules need not settle, because nothing is published. */
        gn_folder_rules_update(&e->rules);
        if (has_rules(e))
            gn_folder_scan_preview(&e->scan.local, fn, data);
    }
    gn_folder_store_fail(&e->store, GN_E_CANCELLED);
    (void)commit(e);
}

enum gn_err gn_folder_engine_deletions(struct gn_folder_engine *e, gn_folder_deletion_fn fn, void *data)
{
    begin(e);
    struct gn_folder_cursor c = gn_folder_store_cursor(&e->store, gn_folder_key_table(GN_FOLDER_T_MISSING));
    while (e->config.writable && gn_folder_store_next(&e->store, &c))
        fn(data, (const char *)c.value.data, false);
    gn_folder_groups_list_removals(&e->groups, fn, data);
    return commit(e) ? GN_OK : e->failure;
}

/* ---- Commands ---- */

/* Merges whatever is at the folder's path now. The next actor has no predecessor, because this disk has not held the
 * versions of the earlier actors. */
static enum gn_err accept_directory(struct gn_folder_engine *e)
{
    struct gn_folder_store *s = &e->store;
    if (!claim_tree(e))
        return e->tree.missing_error == GN_E_NOT_FOUND || e->tree.missing_error == GN_OK ? GN_E_UNREACHABLE
                                                                                         : e->tree.missing_error;
    gn_folder_store_del_prefix(s, gn_folder_key_table(GN_FOLDER_T_INTENTS));
    gn_folder_store_del_prefix(s, gn_folder_key_table(GN_FOLDER_T_SHELVED));
    gn_folder_rebuild_accept(s);
    gn_folder_index_forget(&e->index, "");
    gn_folder_author_reset(&e->author);
    s->meta.last_actor = s->meta.held = 0;
    return GN_OK;
}

static enum gn_err end_command(struct gn_folder_engine *e, enum gn_err result)
{
    seal_records(e);
    e->tree_due = 0;
    return commit(e) ? result : e->failure;
}

/* Starts a command that needs the directory. The caller ends the command after any result. */
static enum gn_err begin_command(struct gn_folder_engine *e, gn_time_us now, uint64_t *count)
{
    *count = 0;
    e->tree.now = now;
    begin(e);
    if (e->store.meta.rebuild == GN_FOLDER_REBUILD_RECORDS) /* Only a step knows that all batches are merged. */
        return e->tree.missing && !gn_folder_tree_open(&e->tree) ? GN_E_UNREACHABLE : GN_E_AGAIN;
    return awaits_first_sync(e) ? GN_E_NOT_FOUND : open_tree(e) ? GN_OK : GN_E_UNREACHABLE;
}

enum gn_err gn_folder_engine_confirm(struct gn_folder_engine *e, gn_time_us now, uint64_t *count)
{
    const enum gn_err err = begin_command(e, now, count);
    if (err != GN_OK)
        return end_command(e, err == GN_E_UNREACHABLE ? accept_directory(e) : err);
    *count = e->store.meta.held;
    if (*count > 0)
        gn_folder_deletions_confirm(&e->deletions);
    else if (count_of(e, GN_FOLDER_T_RETURNED) > 0)
        gn_folder_store_del_prefix(&e->store, gn_folder_key_table(GN_FOLDER_T_RETURNED));
    else
        return end_command(e, GN_E_NOT_FOUND);
    return end_command(e, GN_OK);
}

enum gn_err gn_folder_engine_restore(struct gn_folder_engine *e, gn_time_us now, const char *path, uint64_t version,
                                     uint64_t *count)
{
    const enum gn_err err = begin_command(e, now, count);
    if (err != GN_OK || path)
        return end_command(e, err != GN_OK ? err : gn_folder_trash_restore(&e->trash, path, version, count));
    *count = e->store.meta.held;
    if (*count > 0)
        gn_folder_deletions_cancel(&e->deletions);
    return end_command(e, *count > 0 ? GN_OK : GN_E_NOT_FOUND);
}

enum gn_err gn_folder_engine_empty_trash(struct gn_folder_engine *e, gn_time_us now,
                                         struct gn_folder_trash_filter filter, uint64_t *count)
{
    const enum gn_err err = begin_command(e, now, count);
    return end_command(e, err == GN_OK            ? gn_folder_trash_empty(&e->trash, filter, count)
                          : err == GN_E_NOT_FOUND ? GN_OK
                                                  : err);
}

enum gn_err gn_folder_engine_resolve(struct gn_folder_engine *e, gn_time_us now, const char *copy, bool keep_copy)
{
    uint64_t unused = 0;
    const enum gn_err err = begin_command(e, now, &unused);
    return end_command(e, err != GN_OK ? err : gn_folder_undo_resolve(&e->trash, copy, keep_copy));
}

/* Starts a command that relies on the bases and the rules. */
static enum gn_err begin_undo(struct gn_folder_engine *e, gn_time_us now, uint64_t *count)
{
    const enum gn_err err = begin_command(e, now, count);
    return err == GN_OK && (!has_rules(e) || e->scan.stack.len > 0) ? GN_E_CHANGED : err;
}

enum gn_err gn_folder_engine_rewind(struct gn_folder_engine *e, gn_time_us now, const char *path, gn_wall_s at,
                                    struct gn_folder_rewound *out)
{
    out->removed = out->skipped = 0;
    const enum gn_err err = begin_undo(e, now, &out->restored);
    return end_command(e, err != GN_OK ? err : gn_folder_undo_rewind(&e->trash, path, at, out));
}

enum gn_err gn_folder_engine_revert(struct gn_folder_engine *e, gn_time_us now, const char *path, uint64_t *count)
{
    const enum gn_err err = begin_undo(e, now, count);
    return end_command(e, err != GN_OK ? err : gn_folder_undo_revert(&e->trash, path, count));
}

/* ---- Status ---- */

/* Returns the number of problems that prevent the state GN_FOLDER_SYNCED. */
static uint64_t count_blocked(const struct gn_folder_engine *e)
{
    return count_of(e, GN_FOLDER_T_FAILED) + count_of(e, GN_FOLDER_T_UNREADABLE) + count_of(e, GN_FOLDER_T_LOCAL) +
           count_of(e, GN_FOLDER_T_DAMAGED) + e->dirty.busy;
}

static bool is_walking(const struct gn_folder_engine *e)
{
    return !e->recovered || !has_rules(e) || e->dirty.everything || e->scan.stack.len > 0;
}

static bool is_receiving(const struct gn_folder_engine *e)
{
    return e->inbox.len > 0 || e->wants.open > 0 || e->wants.has_answers || e->repair_due ||
           count_of(e, GN_FOLDER_T_READY) + count_of(e, GN_FOLDER_T_QUEUE) + gn_map_len(&e->groups.incomplete) > 0;
}

static enum gn_folder_state working_state(const struct gn_folder_engine *e)
{
    const bool sending = count_of(e, GN_FOLDER_T_UNSENT) + count_of(e, GN_FOLDER_T_OUTBOX) > 0 && e->config.writable;
    if (e->rules.state == GN_FOLDER_RULES_EXPECTED)
        return GN_FOLDER_SYNCING;
    if (is_walking(e) || gn_folder_dirty_count(&e->dirty) > e->dirty.busy)
        return GN_FOLDER_SCANNING;
    if (sending || is_receiving(e))
        return GN_FOLDER_SYNCING;
    if (e->store.meta.held > 0)
        return GN_FOLDER_HELD;
    if (count_blocked(e) > 0)
        return GN_FOLDER_BLOCKED;
    return count_of(e, GN_FOLDER_T_MISSING) + count_of(e, GN_FOLDER_T_WAITING) > 0 ? GN_FOLDER_SYNCING
                                                                                   : GN_FOLDER_SYNCED;
}

static void set_state(struct gn_folder_status *out, enum gn_folder_state state, const char *reason, enum gn_err error)
{
    out->state = state;
    out->reason = reason;
    out->error = error;
}

void gn_folder_engine_status(const struct gn_folder_engine *e, struct gn_folder_status *out)
{
    GN_CHECK(!e->store.open);
    const struct gn_folder_meta *meta = &e->store.meta;
    const uint64_t missing = count_of(e, GN_FOLDER_T_MISSING);
    *out = (struct gn_folder_status){
        .files = meta->files,
        .dirs = meta->dirs,
        .bytes = meta->bytes,
        .pending = gn_folder_dirty_count(&e->dirty) + count_of(e, GN_FOLDER_T_QUEUE) +
                   count_of(e, GN_FOLDER_T_WAITING) + count_of(e, GN_FOLDER_T_LEAVING) + (meta->held > 0 ? 0 : missing),
        .fetch_bytes = e->wants.open_bytes,
        .held = meta->held,
        .conflicts = count_of(e, GN_FOLDER_T_CONFLICTS),
        .problems = count_blocked(e) + count_of(e, GN_FOLDER_T_SKIPPED) + count_of(e, GN_FOLDER_T_REPAIRED) +
                    count_of(e, GN_FOLDER_T_OVERFULL) + count_of(e, GN_FOLDER_T_RETURNED) + e->rules.notices +
                    count_of(e, GN_FOLDER_T_LEAVING) + (meta->held > 0 ? missing : 0),
        .trash_files = count_of(e, GN_FOLDER_T_TRASH),
        .trash_bytes = meta->trash_bytes,
        .damaged = count_of(e, GN_FOLDER_T_DAMAGED),
        .damage_found = e->tree.damage_found,
        .undelivered = count_undelivered(meta),
        .cancelled_removals = e->groups.cancelled_removals,
        .check = e->scan.check,
        .is_publishing = count_of(e, GN_FOLDER_T_OUTBOX) > 0 || e->repair_due,
        .needs_restart = e->store.has_bad_value,
        .has_local_rules = gn_folder_rules_has_local(&e->rules),
        .lacks_batches = !e->has_met && (count_of(e, GN_FOLDER_T_BROKEN) > 0 || awaits_review(e)),
        .polling = e->tree.polling,
        .is_scanning_all = has_rules(e) && (e->dirty.everything || (e->scan.full && e->scan.stack.len > 0)),
        .has_applied_all = !is_walking(e) && !is_receiving(e) &&
                           count_of(e, GN_FOLDER_T_WAITING) + count_of(e, GN_FOLDER_T_FAILED) == 0,
    };
    if (e->tree.missing)
        set_state(out, GN_FOLDER_MISSING, e->tree.missing, e->tree.missing_error);
    else if (e->failure != GN_OK)
        set_state(out, GN_FOLDER_BLOCKED, "the folder's database or marker cannot be read or written", e->failure);
    else if (e->loaded && awaits_first_sync(e))
        set_state(out, GN_FOLDER_SYNCING, "the folder is waiting for its first sync with another member", GN_OK);
    else if (e->rules.state == GN_FOLDER_RULES_UNREADABLE)
        set_state(out, GN_FOLDER_PAUSED, e->rules.refusal, e->rules.error);
    else if (e->rules.state == GN_FOLDER_RULES_EXPECTED && e->rules.expected_failed)
        set_state(out, GN_FOLDER_BLOCKED, "nothing is synced until the ignore rules of the other members have arrived",
                  GN_OK);
    else
        set_state(out, working_state(e), NULL, GN_OK);
}

void gn_folder_engine_problems(struct gn_folder_engine *e, size_t max, gn_folder_problem_fn fn, void *data)
{
    static const enum gn_folder_table tables[] = {
        GN_FOLDER_T_DAMAGED,  GN_FOLDER_T_FAILED,   GN_FOLDER_T_UNREADABLE, GN_FOLDER_T_LOCAL,   GN_FOLDER_T_MISSING,
        GN_FOLDER_T_REPAIRED, GN_FOLDER_T_OVERFULL, GN_FOLDER_T_RETURNED,   GN_FOLDER_T_SKIPPED, GN_FOLDER_T_LEAVING};
    struct gn_folder_store *s = &e->store;
    size_t count = gn_folder_dirty_list_busy(&e->dirty, max, fn, data);
    gn_folder_store_begin(s);
    for (size_t i = 0; i < sizeof tables / sizeof tables[0]; i++) {
        const bool deletions = tables[i] == GN_FOLDER_T_MISSING,
                   is_bare = deletions || tables[i] == GN_FOLDER_T_LEAVING;
        struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_key_table(tables[i]));
        for (; count < max && (!deletions || s->meta.held > 0) && gn_folder_store_next(s, &c); count++) {
            const struct gn_folder_problem held = {.path = (const char *)c.value.data,
                                                   .reason = deletions ? GN_FOLDER_DELETION_HELD : GN_FOLDER_LEAVING};
            const struct gn_folder_problem problem = is_bare ? held : gn_folder_problems_decode(s, c.value);
            fn(data, &problem);
        }
    }
    (void)gn_folder_store_end(s);
    (void)gn_folder_rules_list_notices(&e->rules, max - count, fn, data);
}

uint64_t gn_folder_engine_trash(struct gn_folder_engine *e, struct gn_folder_trash_filter filter, size_t max,
                                gn_folder_trashed_fn fn, void *data)
{
    gn_folder_store_begin(&e->store);
    const uint64_t total = gn_folder_trash_list(&e->trash, filter, max, fn, data);
    (void)gn_folder_store_end(&e->store);
    return total;
}

void gn_folder_engine_conflicts(struct gn_folder_engine *e, size_t max, gn_folder_conflict_fn fn, void *data)
{
    char original[GN_FOLDER_PATH_MAX + 1U];
    gn_folder_store_begin(&e->store);
    struct gn_folder_cursor c = gn_folder_store_cursor(&e->store, gn_folder_key_table(GN_FOLDER_T_CONFLICTS));
    for (size_t i = 0; i < max && gn_folder_store_next(&e->store, &c); i++) {
        if (c.value.len < sizeof original && gn_folder_path_original(original, (const char *)c.value.data))
            fn(data, (const char *)c.value.data, original);
    }
    (void)gn_folder_store_end(&e->store);
}

static void describe_side(struct gn_folder_engine *e, struct gn_folder_side *out, const char *path)
{
    struct gn_folder_row row;
    struct gn_folder_tree *tree = &e->tree;
    char member[GN_ID_TEXT_LEN + 1];
    gn_folder_index_load(&e->index, &row, path);
    if (gn_folder_tree_stat(tree, path, &out->stat) != GN_OK)
        out->stat = row.base.stat;
    /* A file that has no published version was changed on this disk. */
    const struct gn_folder_record *version =
        gn_folder_stat_eq_moved(&out->stat, &row.base.stat) ? gn_folder_plan_find(&row, &row.base.content) : NULL;
    const struct gn_folder_actor *actor =
        version ? gn_folder_actors_find(&e->index.actors, version->stamp.actor) : NULL;
    gn_id_print(member, actor ? &actor->member : &e->author.member);
    memcpy(out->member, member, sizeof out->member - 1U);
    /* The index has no ignored or secret files, so their bytes are never returned. */
    out->has_bytes = row.base.content.kind == GN_FOLDER_FILE &&
                     tree->disk.read(tree->disk.ctx, path, out->bytes, GN_FOLDER_SIDE_BYTES_MAX, &out->len) == GN_OK;
}

enum gn_err gn_folder_engine_compare(struct gn_folder_engine *e, gn_time_us now, const char *path,
                                     struct gn_folder_side *original, struct gn_folder_side *copy)
{
    char name[GN_FOLDER_PATH_MAX + 1U];
    uint64_t unused = 0;
    const enum gn_err err = begin_command(e, now, &unused);
    if (err != GN_OK || !gn_folder_problems_has(&e->store, GN_FOLDER_T_CONFLICTS, path) ||
        !gn_folder_path_original(name, path))
        return end_command(e, err != GN_OK ? err : GN_E_NOT_FOUND);
    describe_side(e, original, name);
    describe_side(e, copy, path);
    /* Any member can publish the copy, but its name records the author. */
    memcpy(copy->member, gn_folder_path_conflict_facts(path), sizeof copy->member - 1U);
    return end_command(e, GN_OK);
}
