/* node/spaces/expiry.c - walks the expiry index of all spaces in limited batches. */
#include "node/spaces/expiry.h"

#include <string.h>

#include "base/os_clock.h"
#include "node/spaces/absence.h"

#define EXPIRY_CHECK GN_SECONDS(60)
#define EXPIRY_MAX 1000U  /* Maximum number of expired entries that are removed in one batch. */
#define RENUMBER_MAX 500U /* Maximum number of expired keys that are renumbered in one batch. */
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

/* Finds the next expired key after `*due`, and moves `*due` to it. Returns GN_E_NOT_FOUND if there is none. */
static enum gn_err next_expired_key(struct gn_spaces_expiry *x, struct gn_space_entry *row, struct gn_space_due *due,
                                    gn_wall_s wall)
{
    struct gn_space_store *db = gn_spaces_store_db(x->store);
    struct gn_space_due at = *due;
    struct gn_kv_entry e;
    enum gn_err err = GN_OK;
    do {
        err = gn_lmdb_space_ending(db, row, &at);
        if (!err && row->ends > wall + GN_KV_MARK_S)
            err = GN_E_NOT_FOUND;
    } while (!err && (gn_kv_entry_decode(&e, row->bytes) || (e.flags & GN_KV_TOMBSTONE)));
    if (!err)
        *due = at;
    return err;
}

/* Gives new change numbers to expired keys. This uses a separate batch, so that a failure in a full store does not
 * roll back other writes. */
static enum gn_err renumber_expired_keys(struct gn_spaces_expiry *x, gn_wall_s wall)
{
    struct gn_space_store *db = gn_spaces_store_db(x->store);
    struct gn_space_due due = x->cursor;
    struct gn_space_entry row;
    (void)gn_spaces_store_commit(x->store);
    enum gn_err err = gn_lmdb_space_begin(db, true);
    for (unsigned i = 0; i < RENUMBER_MAX && !err; i++) {
        err = next_expired_key(x, &row, &due, wall);
        if (!err)
            err = gn_spaces_store_renumber(x->store, &row, due.space);
    }
    if (!err) /* The limit was reached, so more keys may be waiting. */
        gn_alarm_within(x->env->tick, GN_SPACES_SOON);
    if (!err || err == GN_E_NOT_FOUND)
        err = save_expiry_cursor(x, &due);
    if (!err)
        err = gn_lmdb_space_commit(db);
    gn_lmdb_space_rollback(db); /* The rollback does nothing after a successful commit. */
    if (!err)
        x->cursor = due;
    return err;
}

static void report_expired_keys(struct gn_spaces_expiry *x)
{
    const gn_wall_s wall = gn_os_clock_wall();
    const struct gn_space_due end = due_end(wall);
    enum gn_err known = x->cursor.ends ? GN_OK : load_expiry_cursor(x, wall);
    if (gn_os_clock_now() < x->retry_at)
        return;
    if (x->cursor.ends > end.ends) /* The wall clock was set back. */
        x->cursor = end;
    struct gn_space_due due = x->cursor;
    struct gn_space_entry row;
    enum gn_err err = known ? GN_OK : next_expired_key(x, &row, &due, wall);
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

/* Removes the entries that the next gn_lmdb_space_expire discards from the records of their groups, and records that
 * their replicas forget them. */
static enum gn_err release_expired(struct gn_spaces_store *store, gn_wall_s wall)
{
    struct gn_space_store *db = gn_spaces_store_db(store);
    struct gn_space_due at = {0};
    struct gn_space_entry row;
    struct gn_groups groups;
    enum gn_err err = GN_OK;
    for (unsigned i = 0; i < EXPIRY_MAX && !err; i++) {
        err = gn_lmdb_space_ending(db, &row, &at);
        if (err || at.ends > wall)
            return err == GN_E_NOT_FOUND ? GN_OK : err;
        gn_groups_init(&groups, db, at.space, &(struct gn_id){{0}});
        err = gn_groups_release(&groups, row.group, &row.hash);
        for (struct gn_replica *r = NULL; !err && (r = gn_spaces_store_next(store, r));)
            if (gn_replica_groups(r)->number == at.space)
                err = gn_absence_forget(r, &row);
    }
    return err;
}

/* Returns true while tombstones are renewed or kept after an absence (absence.h). A full store cannot wait for that. */
static bool must_keep_tombstones(const struct gn_spaces_store *store)
{
    for (struct gn_replica *r = NULL; (r = gn_spaces_store_next(store, r));)
        if (gn_absence_is_in_grace(r) || (gn_replica_is_checking(r) && gn_replica_recheck(r)->renews_from > 0))
            return !gn_lmdb_space_is_tight(gn_spaces_store_db(store));
    return false;
}

/* Removes the tombstones and expired entries whose retention time (GN_KV_MARK_S) has passed. */
static void remove_expired(struct gn_spaces_expiry *x)
{
    struct gn_space_store *db = gn_spaces_store_db(x->store);
    const gn_time_us now = gn_os_clock_now();
    size_t removed = 0;
    if (now < x->next_removal || must_keep_tombstones(x->store))
        return;
    x->next_removal = now + EXPIRY_CHECK;
    (void)gn_spaces_store_commit(x->store);
    const gn_wall_s wall = gn_host_wall_past(x->env->host);
    enum gn_err err = gn_lmdb_space_begin(db, true);
    if (!err)
        err = release_expired(x->store, wall);
    if (!err)
        err = gn_lmdb_space_expire(db, &removed, wall, EXPIRY_MAX);
    if (!err && removed > 0)
        err = gn_lmdb_space_commit(db);
    gn_lmdb_space_rollback(db); /* The rollback does nothing after a successful commit. */
    if (err)
        GN_LOG(x->env->log, GN_LOG_ERROR, "spaces.expire.failed", GN_F_ERR("err", err));
    if (removed > 0)
        gn_spaces_store_notify(x->store); /* This schedules a checkpoint. */
    if (removed == EXPIRY_MAX)
        x->next_removal = now;
}

void gn_spaces_expiry_tick(struct gn_spaces_expiry *x)
{
    remove_expired(x);
    report_expired_keys(x);
}
