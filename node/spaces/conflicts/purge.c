/* node/spaces/conflicts/purge.c - agrees on the date of a purge, and applies that date to syncs. */
#include "node/spaces/conflicts/purge.h"

#include <string.h>

#include "base/os_clock.h"
#include "node/spaces/conflicts/absence.h"
#include "node/spaces/conflicts/undo_store.h"
#include "node/spaces/replica/repair.h"
#include "node/spaces/sync/first_sync.h"
#include "node/spaces/write/author.h"

/* The note is: format u8 | the body of a PURGE frame. Format 1 has an unsigned date, and two unused numbers. */
#define NOTE_PURGE "purge"
#define PURGE_FORMAT 2U
#define ROW_OVERHEAD 256U /* An estimate of the bytes that an entry needs in the indexes. */
#define GAIN_DIVISOR 32U  /* Only a full store requests a purge that frees less than this fraction of its limit. */
#define PAUSE_PER_MEMBER GN_MS(250)
#define SCAN_ROW_COST (GN_REPLICA_STEP_BYTES / 4096U) /* This limits the number of small rows in one step. */
#define RETRY_MAX GN_MINUTES(5)

/* ---- The dates ---- */

void gn_purge_load(struct gn_replica *r)
{
    struct gn_kv_purge *dates = &gn_replica_purge(r)->dates;
    struct gn_slice note;
    struct gn_reader in;
    if (gn_replica_note(r, &note, NOTE_PURGE))
        return;
    gn_reader_init(&in, note);
    if (gn_reader_u8(&in) == PURGE_FORMAT)
        gn_kv_purge_read(dates, &in);
    else
        dates->purged = dates->confirmed = dates->scope.floor = gn_reader_u64(&in);
    gn_replica_see(r, gn_time_max(dates->purged, dates->confirmed));
}

/* Commits new dates, and sends them to the members. After an error, a later tick or sync tries again. */
static void save_purge_dates(struct gn_replica *r, struct gn_kv_purge dates)
{
    struct gn_replica_purge *p = gn_replica_purge(r);
    const bool is_new_purge = dates.purged > p->dates.purged;
    uint8_t note[1U + GN_KV_PURGE_MAX] = {PURGE_FORMAT};
    struct gn_writer out;
    dates.proposed = is_new_purge ? 0 : dates.proposed;
    gn_writer_init(&out, note + 1, GN_KV_PURGE_MAX);
    gn_kv_purge_write(&out, &dates);
    if (gn_replica_set_urgent_note(r, NOTE_PURGE, gn_slice_of(note, 1U + out.len)) ||
        gn_spaces_store_commit(gn_replica_store(r)))
        return;
    gn_kv_purge_scope_merge(&p->scope, &p->dates.scope); /* The signer may have missed the previous purge. */
    p->dates = dates;
    p->changed_at = gn_os_clock_now();
    gn_replica_request_sync(r);
    if (!is_new_purge)
        return;
    /* A replica that has missed the purge may have old deletions that no other member has received. */
    p->last_change = dates.confirmed >= dates.purged ? gn_spaces_store_last_durable(gn_replica_store(r)) : 0;
    p->is_wanted = false;
    p->needs_pass = true;
    gn_replica_see(r, dates.purged); /* A key that is created again must win against its discarded tombstone. */
}

static void confirm_date(struct gn_replica *r, uint64_t date)
{
    struct gn_kv_purge dates = gn_replica_purge(r)->dates;
    if (date <= dates.confirmed || gn_repair_is_marked(r))
        return;
    dates.confirmed = date;
    save_purge_dates(r, dates);
}

static bool is_valid_writer(const struct gn_replica *r, const struct gn_id *key)
{
    const struct gn_kv_writers *writers = gn_replica_writers(r);
    return !gn_kv_writers_is_frozen(writers, key) &&
           gn_kv_writers_check(writers, key, gn_kv_version_at(gn_os_clock_wall_ms())) == GN_OK;
}

/* Returns true if a signature for `date` would replace the stored one. A revocation invalidates a signature. */
static bool needs_signature(struct gn_replica *r, uint64_t date)
{
    const struct gn_kv_purge *own = &gn_replica_purge(r)->dates;
    return date > own->purged || (date > 0 && date == own->purged && !is_valid_writer(r, &own->signer));
}

bool gn_purge_covers(const struct gn_kv_entry *e, uint64_t date)
{
    return e->version <= date &&
           !gn_kv_entry_is_live(e, gn_time_min(gn_kv_version_ms(date) / 1000U, gn_os_clock_wall()));
}

/* ---- Agreeing on a date ---- */

bool gn_purge_examine(struct gn_replica *r, const struct gn_kv_entry *e, uint64_t change, gn_wall_s wall)
{
    struct gn_replica_purge *p = gn_replica_purge(r);
    const struct gn_spaces_store *store = gn_replica_store(r);
    /* A check may be about to remove the tombstone of a revoked writer, and to restore the value. */
    if (gn_kv_entry_is_live(e, wall) || gn_replica_conflicts(r)->is_reserved || gn_replica_is_checking(r) ||
        change > p->published)
        return false;
    const bool is_covered = gn_purge_covers(e, p->dates.purged);
    if (is_covered && change <= p->last_change)
        return true;
    p->gain += e->bytes.len + ROW_OVERHEAD;
    p->is_wanted |= is_covered || gn_spaces_store_is_full(store) ||
                    (gn_spaces_store_needs_room(store) && p->gain >= gn_spaces_store_limit(store) / GAIN_DIVISOR);
    return false;
}

/* Returns the earliest date that this replica and the members have proposed, or have confirmed. Syncs with each member
 * that has stated no such date since the last purge. */
static uint64_t collect_dates(struct gn_replica_purge *p, struct gn_members *members, bool confirmed)
{
    uint64_t earliest = confirmed ? p->dates.confirmed : p->dates.proposed;
    const struct gn_member *awaited = NULL;
    for (size_t i = 0; i < gn_members_known_len(members); i++) {
        const struct gn_member *m = gn_members_record_at(members, i);
        const uint64_t date = m->purge.follows != p->dates.purged ? 0
                              : confirmed                         ? m->purge.confirmed
                                                                  : m->purge.proposed;
        if (gn_members_has_left(m))
            continue;
        earliest = gn_time_min(earliest, date);
        if (date > p->dates.purged)
            continue;
        awaited = awaited && awaited->failures >= m->failures ? awaited : m;
        p->awaited = awaited->id;
        const gn_time_us pause = gn_time_min(gn_time_sub(m->synced_at, p->changed_at), RETRY_MAX); /* It doubles. */
        if (!m->must_sync && gn_os_clock_now() - m->synced_at >= pause)
            gn_members_require_sync(members, m);
    }
    return earliest;
}

struct scope_scan {
    struct gn_replica_purge *purge;
    size_t cost;
};

static bool add_row_to_scope(void *data, const struct gn_space_entry *row)
{
    struct scope_scan *scan = data;
    struct gn_kv_entry e;
    if (gn_kv_entry_decode(&e, row->bytes) == GN_OK)
        gn_kv_purge_scope_add(&scan->purge->scope, &e);
    scan->purge->scanned = row->change;
    scan->cost += row->bytes.len + SCAN_ROW_COST;
    return scan->cost < GN_REPLICA_STEP_BYTES;
}

/* Reads one step of the new entries. Returns true if the scope includes all stored and purged deletions. */
static bool update_scope(struct gn_replica *r)
{
    struct gn_replica_purge *p = gn_replica_purge(r);
    struct scope_scan scan = {.purge = p};
    const enum gn_err err = gn_replica_changes(r, p->scanned, add_row_to_scope, &scan);
    /* The change numbers of a failed batch are reused. */
    p->scanned = gn_time_min(p->scanned, gn_spaces_store_last_durable(gn_replica_store(r)));
    gn_kv_purge_scope_merge(&p->scope, &p->dates.scope);
    if (scan.cost >= GN_REPLICA_STEP_BYTES)
        gn_alarm_within(gn_replica_author(r)->env->tick, GN_SPACES_SOON);
    return !err && scan.cost < GN_REPLICA_STEP_BYTES;
}

void gn_purge_tick(struct gn_replica *r, struct gn_members *members, uint64_t published)
{
    struct gn_replica_purge *p = gn_replica_purge(r);
    const bool is_incomplete = gn_members_is_incomplete(members);
    const bool may_sign = !is_incomplete && is_valid_writer(r, gn_replica_writer(r));
    p->published = published;
    p->awaited = (struct gn_id){{0}};
    /* The dates of a clock that was set back would make every new write look old. */
    if (gn_kv_version_is_ahead(gn_time_max(p->dates.purged, p->dates.confirmed), gn_os_clock_wall_ms()))
        p->dates = (struct gn_kv_purge){0};
    /* A replica that has missed a purge must agree with all members, or the last reader would choose its values. */
    for (size_t i = 0; p->is_unsettled && i < gn_members_known_len(members); i++)
        gn_members_set_purge(members, gn_members_record_at(members, i), (struct gn_member_purge){0});
    p->is_unsettled = false;
    if (p->is_wanted && p->dates.proposed == 0 && gn_os_clock_now() >= p->next_at) {
        p->dates.proposed = gn_replica_next_version(r);
        p->lost = gn_spaces_store_lost(gn_replica_store(r));
        p->changed_at = gn_os_clock_now();
        p->next_at = p->changed_at + gn_members_known_len(members) * PAUSE_PER_MEMBER;
    }
    if (p->dates.confirmed > 0 && gn_repair_is_marked(r)) /* Any member must be able to refill a damaged replica. */
        p->dates.confirmed = p->dates.complete = 0;
    const bool may_confirm = p->dates.proposed > 0 && !(is_incomplete && gn_members_known_len(members) == 0);
    uint64_t date = may_confirm ? collect_dates(p, members, false) : 0;
    if (date > p->dates.purged) {
        confirm_date(r, date);
        date = may_sign ? collect_dates(p, members, true) : 0;
    }
    if (p->dates.complete < p->dates.confirmed && !gn_first_sync_lacks_entries(r, members))
        p->dates.complete = p->dates.confirmed;
    struct gn_kv_purge dates = p->dates;
    if (may_sign && may_confirm && update_scope(r) && date > dates.purged) {
        dates.purged = date;
        dates.scope = p->scope;
    }
    dates.signer = *gn_replica_writer(r);
    if (may_sign && needs_signature(r, dates.purged)) {
        gn_kv_purge_sign(&dates, &gn_replica_ticket(r)->space, gn_replica_crypto(r));
        save_purge_dates(r, dates);
    }
}

/* ---- Syncs ---- */

void gn_purge_receive(struct gn_replica *r, struct gn_purge_sync *sync, const struct gn_kv_session *session)
{
    struct gn_replica_purge *p = gn_replica_purge(r);
    if (sync->peer.purged > 0 || sync->peer.proposed > 0 || gn_replica_conflicts(r)->is_reserved)
        return;
    struct gn_kv_purge dates = sync->peer = gn_kv_session_peer_purge(session);
    dates.proposed = p->dates.proposed;
    dates.confirmed = p->dates.confirmed;
    dates.complete = p->dates.complete;
    if (needs_signature(r, dates.purged) && !gn_kv_version_is_ahead(dates.purged, gn_os_clock_wall_ms()) &&
        is_valid_writer(r, &dates.signer) &&
        gn_kv_purge_verify(&dates, &gn_replica_ticket(r)->space, gn_replica_crypto(r)))
        save_purge_dates(r, dates);
    p->is_wanted |= sync->peer.proposed > 0 && sync->peer.purged == p->dates.purged;
}

/* Returns the date of a purge that the peer has confirmed and this replica has missed, or 0. */
static uint64_t missed_date(const struct gn_replica_purge *p, const struct gn_purge_sync *sync)
{
    const uint64_t date = gn_time_min(sync->peer.purged, p->dates.purged);
    return p->dates.confirmed < date && date <= sync->peer.confirmed ? date : 0;
}

enum gn_err gn_purge_screen(struct gn_replica *r, struct gn_purge_sync *sync, struct gn_slice bytes)
{
    struct gn_replica_purge *p = gn_replica_purge(r);
    const uint64_t date = missed_date(p, sync);
    uint8_t key[GN_KV_ENTRY_KEY_MAX];
    struct gn_kv_entry e;
    if (date == 0 || gn_kv_entry_decode(&e, bytes) || e.version > date || !gn_kv_purge_doubts(&p->dates, &e) ||
        !gn_kv_entry_is_live(&e, gn_os_clock_wall()))
        return GN_OK;
    /* The scope's floor can include the values that this run of the node has written while it was alone. */
    if (e.author == gn_replica_author_id(r) && gn_kv_version_is_ahead(e.version, p->synced_ms))
        return GN_OK;
    sync->has_doubted = true;
    if (sync->peer.complete < date)
        return GN_OK; /* The peer may have had no room for the value, and refuses it for now. */
    p->is_unsettled = true;
    e.key.data = memcpy(key, e.key.data, e.key.len);
    const enum gn_err err = gn_undo_store_keep_withdrawn(r, e.key, &p->dates.signer);
    return err ? err : gn_absence_withdraw(r, e.key);
}

enum gn_err gn_purge_admit(struct gn_replica *r, const struct gn_purge_sync *sync, const struct gn_kv_entry *e)
{
    struct gn_replica_purge *p = gn_replica_purge(r);
    const struct gn_spaces_store *store = gn_replica_store(r);
    const uint64_t purged = p->dates.purged;
    if (purged > 0 && gn_purge_covers(e, purged))
        return GN_E_EXPIRED;
    if (gn_purge_covers(e, p->dates.proposed)) /* A full store confirms this deletion without storing it. */
        gn_kv_purge_scope_add(&p->scope, e);
    if (!gn_kv_purge_doubts(&p->dates, e)) {
        /* A full store may have refused the deletion of this value in a sync on which its confirmation relies. */
        const bool has_refused = gn_spaces_store_is_full(store) && gn_spaces_store_lost(store) != p->lost;
        return has_refused && e->version < p->dates.proposed ? GN_E_NO_SPACE : GN_OK;
    }
    if (!sync)
        return GN_E_NOT_FOUND; /* This error causes a sync. */
    p->is_unsettled |= p->dates.confirmed < purged;
    if (p->dates.confirmed < purged)
        return GN_OK; /* gn_purge_screen examines the value before any replica that has confirmed accepts it. */
    const bool is_screened = sync->own.complete >= purged && sync->own.purged == purged && sync->peer.purged == purged;
    return (sync->peer.confirmed >= purged || is_screened) && is_valid_writer(r, &sync->writer) ? GN_OK
                                                                                                : GN_E_NOT_FOUND;
}

bool gn_purge_synced(struct gn_replica *r, struct gn_members *members, const struct gn_member *member,
                     const struct gn_purge_sync *sync, bool has_overlapped)
{
    struct gn_replica_purge *p = gn_replica_purge(r);
    const uint64_t missed = missed_date(p, sync);
    if (missed > 0 && (sync->has_doubted || has_overlapped))
        return sync->peer.complete >= missed;
    if (missed > 0 && sync->peer.complete >= missed && is_valid_writer(r, &sync->writer))
        confirm_date(r, missed);
    if (p->dates.confirmed >= p->dates.purged)
        p->synced_ms = gn_os_clock_wall_ms();
    /* A replica that has refused entries has the peer's deletions if none of them has found an entry to replace. */
    const bool has_deletions = member->last.refused_here == GN_KV_REFUSALS || sync->replacing == p->replacing;
    if (has_deletions && sync->own.proposed > 0 && sync->own.purged == sync->peer.purged)
        gn_members_set_purge(members, member,
                             (struct gn_member_purge){sync->peer.purged, sync->peer.proposed, sync->peer.confirmed});
    if (sync->peer.proposed > 0)
        gn_alarm_within(gn_replica_author(r)->env->tick, GN_SPACES_SOON);
    return false;
}
