/* node/spaces/replica/expiry.c - walks the expiry index of all spaces in limited batches. */
#include "node/spaces/replica/expiry.h"

#include <stdio.h>
#include <string.h>

#include "base/minmax.h"
#include "base/os_clock.h"
#include "node/spaces/conflicts/absence.h"
#include "node/spaces/conflicts/purge.h"
#include "node/spaces/conflicts/undo_store.h"
#include "node/spaces/history/history.h"
#include "node/spaces/replica/purged_keys.h"
#include "node/spaces/write/author.h"
#include "overlay/spaces/hidden.h"
#include "storage/spaces/lmdb_aux.h"
#include "storage/spaces/lmdb_tables.h"

#define EXPIRY_CHECK GN_SECONDS(60)
#define EXPIRY_CHECK_FULL GN_SECONDS(1)
#define PAUSE_PER_KEPT_ROW \
    GN_MS(2)              /* Each pass reads the kept rows again, so this pause limits its share of the CPU. */
#define REPORT_TIME_S 3U  /* The watches have this long to report an expired value before a full store discards it. */
#define EXPIRY_MAX 1000U  /* Maximum number of expired entries that are examined in one batch. */
#define RENUMBER_MAX 500U /* Maximum number of expired keys that are renumbered in one batch. */
#define RENUMBER_BYTES ((size_t)4 << 20U) /* That batch also ends when its entries have this size. */
/* A removal can copy several pages, so a batch removes at most one row for this many bytes of capacity. */
#define LIMIT_PER_REMOVAL 16384U
#define STRIP_MAX 256U /* Maximum number of entries that lose their values after one batch. */
#define RENUMBER_RETRY GN_SECONDS(60)
/* Name of the metadata value that holds `cursor`. It applies to the entire store, and is saved under space number 0. */
#define NOTE_EXPIRY_CURSOR "lapsed"
#define EXPIRY_CURSOR_BYTES (8U + 4U + GN_SPACE_PLACE)

/* Returns the position in the expiry index that follows all keys that have expired by the time `wall`. */
static struct gn_space_due due_end(gn_wall_s wall)
{
    struct gn_space_due due = {.ends = wall + GN_KV_MARK_S, .space = UINT32_MAX};
    memset(due.place, 0xff, sizeof due.place);
    return due;
}

static enum gn_err load_expiry_cursor(struct gn_spaces_expiry *x, gn_wall_s wall)
{
    struct gn_space_store *db = gn_spaces_store_db(x->store);
    struct gn_slice info;
    struct gn_reader r;
    enum gn_err err = gn_lmdb_space_info(db, &info, 0, NOTE_EXPIRY_CURSOR);
    x->cursor = due_end(wall);
    if (err)
        return err;
    gn_reader_init(&r, info);
    x->cursor.ends = gn_reader_u64(&r);
    x->cursor.space = gn_reader_u32(&r);
    gn_reader_copy(&r, x->cursor.place, GN_SPACE_PLACE);
    return r.failed ? GN_E_CORRUPT : GN_OK;
}

static enum gn_err save_expiry_cursor(struct gn_spaces_expiry *x, const struct gn_space_due *due)
{
    struct gn_space_store *db = gn_spaces_store_db(x->store);
    uint8_t bytes[EXPIRY_CURSOR_BYTES];
    gn_store_u64(bytes, due->ends);
    gn_store_u32(bytes + 8, due->space);
    memcpy(bytes + 12, due->place, GN_SPACE_PLACE);
    return gn_lmdb_space_set_info(db, 0, NOTE_EXPIRY_CURSOR, gn_slice_of(bytes, sizeof bytes));
}

/* Finds the next expired key after `*due`, and moves `*due` to it. Returns GN_E_NOT_FOUND if there is none. Each
 * tombstone uses one of the `*skips`. If none is left, returns GN_E_AGAIN with `*due` at the last tombstone. */
static enum gn_err next_expired_key(struct gn_spaces_expiry *x, struct gn_space_entry *row, struct gn_space_due *due,
                                    unsigned *skips, gn_wall_s wall)
{
    for (; *skips > 0; --*skips) {
        struct gn_space_due at = *due;
        struct gn_kv_entry e;
        const enum gn_err err = gn_lmdb_space_ending(gn_spaces_store_db(x->store), row, &at);
        if (err || row->ends > wall + GN_KV_MARK_S)
            return err ? err : GN_E_NOT_FOUND;
        *due = at;
        if (gn_kv_entry_decode(&e, row->bytes) == GN_OK && !(e.flags & GN_KV_TOMBSTONE))
            return GN_OK;
    }
    return GN_E_AGAIN;
}

static void on_cursor_saved(struct gn_spaces_waiter *w)
{
    struct gn_spaces_expiry *x = GN_CONTAINER_OF(w, struct gn_spaces_expiry, saving);
    if (w->err) /* The next tick loads the previous cursor. */
        x->cursor = (struct gn_space_due){0};
    gn_alarm_within(x->env->tick, GN_SPACES_SOON); /* More keys may have expired. */
}

/* Gives new change numbers to expired keys. */
static enum gn_err renumber_expired_keys(struct gn_spaces_expiry *x, gn_wall_s wall)
{
    struct gn_space_due due = x->cursor;
    struct gn_space_entry row;
    unsigned skips = EXPIRY_MAX;
    enum gn_err err = gn_spaces_store_begin_upkeep(x->store);
    for (size_t i = 0, bytes = 0; i < RENUMBER_MAX && bytes < RENUMBER_BYTES && !err; i++) {
        err = next_expired_key(x, &row, &due, &skips, wall);
        bytes += err ? 0 : row.bytes.len;
        if (!err)
            err = gn_spaces_store_renumber(x->store, &row, due.space);
    }
    err = err == GN_E_AGAIN ? GN_OK : err;
    if (!err) /* A limit was reached, so more keys may be waiting. */
        gn_alarm_within(x->env->tick, GN_SPACES_SOON);
    if (!err || err == GN_E_NOT_FOUND)
        err = save_expiry_cursor(x, &due);
    err = gn_spaces_store_end_upkeep(x->store, err);
    if (!err && gn_spaces_store_is_pending(x->store))
        gn_spaces_store_wait(x->store, &x->saving, on_cursor_saved);
    if (!err)
        x->cursor = due;
    return err;
}

static void report_expired_keys(struct gn_spaces_expiry *x)
{
    const gn_wall_s wall = gn_os_clock_wall();
    const struct gn_space_due end = due_end(wall);
    enum gn_err known = x->cursor.ends ? GN_OK : load_expiry_cursor(x, wall);
    if (gn_os_clock_now() < x->retry_at || gn_list_is_linked(&x->saving.node))
        return;
    if (x->cursor.ends > end.ends) /* The wall clock was set back. */
        x->cursor = end;
    struct gn_space_due due = x->cursor;
    struct gn_space_entry row;
    unsigned skips = EXPIRY_MAX;
    enum gn_err err = known ? GN_OK : next_expired_key(x, &row, &due, &skips, wall);
    if (err == GN_E_AGAIN) {
        x->cursor = due;
        gn_alarm_within(x->env->tick, GN_SPACES_SOON);
        return;
    }
    if (err == GN_E_NOT_FOUND) {
        x->cursor = end;
        return;
    }
    if (!err)
        err = renumber_expired_keys(x, wall);
    if (!err) {
        gn_spaces_store_notify(x->store);
        return;
    }
    x->retry_at = gn_os_clock_now() + RENUMBER_RETRY;
    GN_LOG(x->env->log, GN_LOG_ERROR, "spaces.lapse.failed", GN_F_ERR("err", err));
}

/* One batch of a pass over the expiry index. */
struct removal {
    gn_wall_s wall;
    bool needs_room, is_last;
    size_t removed, limit;
    struct gn_space_due strip[STRIP_MAX];
    size_t strip_len;
};

static struct gn_replica *replica_numbered(const struct gn_spaces_store *store, uint32_t number)
{
    struct gn_replica *r = gn_spaces_store_next(store, NULL);
    while (r && gn_replica_groups(r)->number != number)
        r = gn_spaces_store_next(store, r);
    return r;
}

/* Returns a time that has certainly passed, or 0. An entry of this run needs no peer to confirm the time, because the
 * same clock has set its expiry. */
static gn_wall_s past_time_for(struct gn_replica *r, const struct gn_kv_entry *e, const struct removal *step)
{
    return step->wall == 0 && e->author == gn_replica_author_id(r) ? gn_os_clock_wall() : step->wall;
}

/* Decodes the row into `e`. `r` is NULL for a record of a removal, and in a locked replica. */
static enum gn_purge_action choose_row_action(struct gn_spaces_expiry *x, struct gn_replica *r, struct gn_kv_entry *e,
                                              const struct removal *step, const struct gn_space_entry *row)
{
    const bool needs_room = step->needs_room && row->ends <= gn_time_sub(step->wall, REPORT_TIME_S) + GN_KV_MARK_S;
    if (!r || gn_kv_entry_decode(e, row->bytes))
        return row->ends > step->wall && !(row->removed && needs_room) ? GN_PURGE_KEEP : GN_PURGE_DISCARD;
    if (!gn_absence_keeps(r, e, step->wall, needs_room))
        return GN_PURGE_DISCARD;
    const gn_wall_s past = past_time_for(r, e, step);
    x->awaits_clock |= past == 0 && e->value.len > 0 && !gn_kv_entry_is_live(e, gn_os_clock_wall());
    return gn_purge_examine(r, e, row, gn_time_sub(past, REPORT_TIME_S));
}

/* Discards the row at x->passed, unless its replica still needs it. */
static enum gn_err examine_row(struct gn_spaces_expiry *x, struct removal *step, const struct gn_space_entry *row)
{
    struct gn_space_store *db = gn_spaces_store_db(x->store);
    struct gn_replica *r = replica_numbered(x->store, x->passed.space);
    const bool is_early = row->ends > step->wall;
    struct gn_space_groups groups;
    struct gn_kv_entry e = {0};
    const enum gn_purge_action action = choose_row_action(x, r, &e, step, row);
    if (action == GN_PURGE_STRIP)
        step->strip[step->strip_len++] = x->passed;
    if (action != GN_PURGE_DISCARD) {
        x->kept++;
        return GN_OK;
    }
    step->removed++;
    struct gn_replica *listed = r ? r : replica_numbered(x->store, x->passed.space & ~GN_SPACE_REMOVALS);
    if (listed && !gn_kv_is_hidden(e.key))
        gn_purged_keys_add(listed, row);
    gn_space_groups_init(&groups, db, x->passed.space, &(struct gn_id){{0}});
    enum gn_err err = gn_space_groups_release(&groups, row->group, &row->hash);
    err = err ? err : gn_space_groups_close(&groups);
    /* No watch reports a hidden entry, and its deletion must not make the old writes of absent members suspect. */
    if (!err && gn_kv_is_hidden(e.key))
        return gn_lmdb_space_remove(db, x->passed.space, row->place);
    if (!err && r)
        err = is_early ? gn_undo_store_keep_purged(r, row->place) : gn_absence_forget(r, row);
    if (!err && is_early && !(e.flags & GN_KV_TOMBSTONE) && row->ends > x->cursor.ends)
        err = gn_lmdb_space_forget(db, x->passed.space); /* The watches have missed this expiry. */
    return err ? err : gn_lmdb_space_discard(db, x->passed.space, row->place);
}

/* Stripping writes entries, so it cannot be a part of the batch of direct changes. */
static enum gn_err strip_entries(struct gn_spaces_expiry *x, struct removal *step)
{
    for (const struct gn_space_due *at = step->strip; at < step->strip + step->strip_len; at++) {
        struct gn_replica *r = replica_numbered(x->store, at->space);
        const enum gn_err err = gn_replica_strip(r, at->place);
        if (err == GN_E_AGAIN)
            continue;
        if (err)
            return err;
        step->removed++;
        gn_replica_request_sync(r);
    }
    return step->strip_len > 0 && step->needs_room ? gn_spaces_store_commit(x->store) : GN_OK;
}

/* Returns true if this store needs room, or if a member's store waits for a blocked purge. */
static bool is_room_needed(const struct gn_spaces_expiry *x)
{
    for (struct gn_replica *r = NULL; (r = gn_spaces_store_next(x->store, r));)
        if (gn_purge_is_blocked(r))
            return true;
    return gn_spaces_store_needs_room(x->store);
}

/* Returns the last time in the expiry index at which a row may be discarded now. */
static gn_wall_s end_of_pass(const struct gn_spaces_expiry *x, const struct removal *step)
{
    uint64_t purged_ms = is_room_needed(x) ? gn_os_clock_wall_ms() : 0;
    for (struct gn_replica *r = NULL; (r = gn_spaces_store_next(x->store, r));)
        purged_ms = gn_time_max(purged_ms, gn_kv_version_ms(gn_purge_dates(r)->purged));
    return gn_time_max(step->wall, (purged_ms + GN_KV_DRIFT_MS) / 1000U + GN_KV_MARK_S);
}

static enum gn_err examine_rows(struct gn_spaces_expiry *x, struct removal *step)
{
    const gn_wall_s until = end_of_pass(x, step);
    enum gn_err err = GN_OK;
    for (size_t i = 0, bytes = 0; i < EXPIRY_MAX && bytes < GN_REPLICA_STEP_BYTES && !err; i++) {
        struct gn_space_entry row;
        if (step->removed + step->strip_len >= step->limit || step->strip_len == STRIP_MAX)
            break;
        err = gn_lmdb_space_ending(gn_spaces_store_db(x->store), &row, &x->passed);
        step->is_last = err == GN_E_NOT_FOUND || (!err && x->passed.ends > until);
        if (step->is_last)
            return GN_OK;
        bytes += err ? 0 : row.bytes.len;
        err = err ? err : examine_row(x, step, &row);
    }
    return err;
}

/* Conflicts are among these records, and must survive a fast clock. */
static enum gn_err remove_auxiliary_records(struct gn_spaces_expiry *x, struct removal *step)
{
    for (struct gn_replica *r = NULL; !step->needs_room && (r = gn_spaces_store_next(x->store, r));)
        if (gn_absence_doubts_clock(r))
            return GN_OK;
    return gn_lmdb_aux_expire(gn_lmdb_space_tables(gn_spaces_store_db(x->store)), &step->removed, step->wall,
                              step->limit);
}

/* The undo copies are removed only after the whole history, because they protect against a removed device. */
static enum gn_err evict_copies(struct gn_spaces_expiry *x, struct removal *step)
{
    enum gn_err err = GN_OK;
    for (struct gn_replica *r = NULL; !err && (r = gn_spaces_store_next(x->store, r));)
        err = gn_history_trim(r, &step->removed, step->limit, step->needs_room);
    for (struct gn_replica *r = NULL; !err && step->needs_room && (r = gn_spaces_store_next(x->store, r));)
        err = gn_undo_store_evict(r, &step->removed, step->limit);
    return err;
}

/* Returns false if the next pass is not due yet. */
static bool start_pass(struct gn_spaces_expiry *x)
{
    const gn_time_us pause = is_room_needed(x) ? EXPIRY_CHECK_FULL : EXPIRY_CHECK;
    bool is_due = !x->pass_ended || gn_os_clock_now() - x->pass_ended >= pause + x->kept * PAUSE_PER_KEPT_ROW;
    const uint64_t change = gn_spaces_store_last_change(x->store);
    /* Fast writers would fill the store during the pause. A write costs much more than reading four rows. */
    is_due |= is_room_needed(x) && change > x->change + x->kept / 4U;
    for (struct gn_replica *r = NULL; (r = gn_spaces_store_next(x->store, r));)
        is_due |= gn_purge_needs_pass(r);
    if (!is_due)
        return false;
    x->kept = 0;
    x->change = change;
    x->has_freed = x->awaits_clock = false;
    for (struct gn_replica *r = NULL; (r = gn_spaces_store_next(x->store, r));) {
        gn_absence_begin_pass(r);
        gn_purge_begin_pass(r);
    }
    return true;
}

/* Removes the tombstones, expired entries and auxiliary records that are no longer needed. */
static void remove_expired(struct gn_spaces_expiry *x)
{
    if (gn_spaces_store_is_congested(x->store, 1) || (x->passed.ends == 0 && !start_pass(x)))
        return;
    (void)gn_spaces_store_settle(x->store);
    gn_spaces_store_measure(x->store);
    struct removal step = {.wall = gn_host_wall_past(x->env->host), .needs_room = gn_spaces_store_needs_room(x->store)};
    step.limit = (size_t)gn_min(EXPIRY_MAX, 1U + gn_spaces_store_capacity(x->store) / LIMIT_PER_REMOVAL) >> x->halvings;
    const struct gn_space_due from = x->passed;
    enum gn_err err = gn_spaces_store_begin_upkeep(x->store);
    if (!err)
        err = remove_auxiliary_records(x, &step);
    if (!err)
        err = evict_copies(x, &step);
    if (!err)
        err = examine_rows(x, &step);
    err = gn_spaces_store_end_upkeep(x->store, err);
    if (!err)
        err = strip_entries(x, &step);
    if (err == GN_E_NO_SPACE && step.limit > 1) {
        x->halvings++;
        x->passed = from;
        return;
    }
    if (err && err != x->last_err)
        GN_LOG(x->env->log, GN_LOG_ERROR, "spaces.expire.failed", GN_F_ERR("err", err));
    x->last_err = err;
    x->has_freed |= !err && step.removed > 0;
    if (step.removed > 0)
        gn_spaces_store_notify(x->store);                                  /* This schedules a checkpoint. */
    if (step.is_last && x->has_freed && gn_spaces_store_is_full(x->store)) /* The refused entries may fit now. */
        for (struct gn_replica *r = NULL; (r = gn_spaces_store_next(x->store, r));)
            gn_replica_request_sync(r);
    if (err || step.is_last) {
        x->passed = (struct gn_space_due){0};
        x->halvings = 0;
        x->pass_ended = gn_os_clock_now();
    } else {
        gn_alarm_within(x->env->tick, GN_SPACES_SOON);
    }
}

/* Returns the reason why deleted or expired keys still use room, or NULL. */
static const char *explain_kept_rows(struct gn_spaces_expiry *x)
{
    for (struct gn_replica *r = NULL; (r = gn_spaces_store_next(x->store, r));) {
        char member[GN_ID_TEXT_LEN + 1U], space[GN_ID_TEXT_LEN + 1U];
        if (!gn_purge_awaited(r))
            continue;
        gn_id_print(member, gn_purge_awaited(r));
        gn_id_print(space, &gn_replica_ticket(r)->space);
        (void)snprintf(x->advice, sizeof x->advice,
                       "Deleted and expired keys of the space %.8s use room until member %.8s confirms them. Start or "
                       "upgrade that member, or run 'kv space forget' on the owner",
                       space, member);
        return x->advice;
    }
    return x->awaits_clock ? "Expired keys from before this node's start use room until a peer confirms the time, or "
                             "until the node has run for ten minutes"
                           : NULL;
}

void gn_spaces_expiry_tick(struct gn_spaces_expiry *x)
{
    remove_expired(x);
    gn_spaces_store_set_advice(x->store, explain_kept_rows(x));
    report_expired_keys(x);
}
