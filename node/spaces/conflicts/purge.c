/* node/spaces/conflicts/purge.c - agrees on the date of a purge, and applies that date to syncs. */
#include "node/spaces/conflicts/purge.h"

#include <string.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "node/spaces/conflicts/absence.h"
#include "node/spaces/conflicts/undo_store.h"
#include "node/spaces/replica/repair.h"
#include "node/spaces/sync/first_sync.h"
#include "node/spaces/write/author.h"

/* The note is: format u8 | the body of a PURGE frame. */
#define NOTE_PURGE "purge"
#define PURGE_FORMAT 2U
#define ROW_OVERHEAD 256U /* An estimate of the bytes that an entry needs in the indexes. */
#define GAIN_DIVISOR 32U  /* Only a full store requests a purge that frees less than this part of its capacity. */
#define PAUSE_PER_MEMBER GN_MS(250)
#define SCAN_ROW_COST (GN_REPLICA_STEP_BYTES / 4096U) /* This limits the number of small rows in one step. */
#define RETRY_MAX GN_MINUTES(5)
#define BLOCKED_AFTER GN_SECONDS(2)

struct gn_purge {
    struct gn_kv_purge dates;
    struct gn_kv_purge_scope scope; /* The scope of the next purge that this node signs. */
    uint64_t scanned;               /* That scope includes the entries up to this change number. */
    uint64_t last_change;           /* An entry with a higher change number waits for the next purge. */
    uint64_t published;             /* See gn_purge_tick. */
    uint64_t lost;                  /* The value of gn_spaces_store_lost at the time of the proposal. */
    uint64_t synced_ms;             /* The wall-clock time of this run's last sync without a missed purge, or 0. */
    gn_time_us changed_at, next_at; /* When `dates` last changed, and the earliest time of the next proposal. */
    struct gn_id awaited;           /* A member that delays the purge, or zero. */
    uint64_t gain;                  /* The bytes that a purge would free, as far as the current pass has counted. */
    uint64_t replacing; /* Counts the received deletions up to the proposal that have found an older entry. */
    bool is_unsettled;  /* True if the values from before a missed purge have changed since the last tick. */
    bool is_wanted;     /* True if this replica or a member has requested the next purge. */
    bool is_blocked, needs_pass;
};

/* A purge passes through these phases in order. A newly signed date ends any phase. */
enum purge_phase {
    PURGE_IDLE,
    PURGE_REQUESTED, /* A store needs room. The proposal follows after a pause. */
    PURGE_PROPOSED,  /* This replica syncs with every member, and collects their proposals. */
    PURGE_CONFIRMED, /* This replica has all deletions up to its confirmed date, and waits for a writer's signature. */
};

/* The phase follows from the dates, so a restart resumes the purge. */
static enum purge_phase purge_phase_of(const struct gn_purge *p)
{
    if (p->dates.proposed == 0)
        return p->is_wanted ? PURGE_REQUESTED : PURGE_IDLE;
    return p->dates.confirmed > p->dates.purged ? PURGE_CONFIRMED : PURGE_PROPOSED;
}

/* ---- The dates ---- */

static struct gn_purge *purge_of(const struct gn_replica *r)
{
    return gn_replica_state(r, GN_REPLICA_PURGE);
}

enum gn_err gn_purge_open(struct gn_replica *r)
{
    struct gn_slice note;
    struct gn_reader in;
    if (gn_replica_open_state(r, GN_REPLICA_PURGE, sizeof(struct gn_purge)))
        return GN_E_NO_MEMORY;
    struct gn_purge *p = purge_of(r);
    if (gn_replica_note(r, &note, NOTE_PURGE))
        return GN_OK;
    gn_reader_init(&in, note);
    if (gn_reader_u8(&in) == PURGE_FORMAT)
        gn_kv_purge_read(&p->dates, &in);
    gn_replica_see(r, gn_time_max(p->dates.purged, p->dates.confirmed));
    return GN_OK;
}

void gn_purge_close(struct gn_replica *r)
{
    gn_replica_close_state(r, GN_REPLICA_PURGE);
}

const struct gn_kv_purge *gn_purge_dates(const struct gn_replica *r)
{
    return &purge_of(r)->dates;
}

/* Commits new dates, and sends them to the members. After an error, a later tick or sync tries again. */
static void save_purge_dates(struct gn_replica *r, struct gn_kv_purge dates)
{
    struct gn_purge *p = purge_of(r);
    const bool is_new_purge = dates.purged > p->dates.purged;
    uint8_t note[1U + GN_KV_PURGE_MAX] = {PURGE_FORMAT};
    struct gn_writer out;
    GN_CHECK(dates.purged >= p->dates.purged && dates.confirmed >= p->dates.confirmed);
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
    p->is_wanted = p->is_blocked = false;
    p->needs_pass = true;
    gn_replica_see(r, dates.purged); /* A key that is created again must win against its discarded tombstone. */
    GN_CHECK(purge_phase_of(p) == PURGE_IDLE);
    GN_LOG(gn_replica_env(r)->log, GN_LOG_INFO, "spaces.purged", GN_F_ID("space", &gn_replica_ticket(r)->space),
           GN_F_U64("date_ms", gn_kv_version_ms(dates.purged)), GN_F_ID("signer", &dates.signer),
           GN_F_BOOL("missed", dates.confirmed < dates.purged));
}

static void confirm_date(struct gn_replica *r, uint64_t date)
{
    struct gn_kv_purge dates = purge_of(r)->dates;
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
    const struct gn_kv_purge *own = &purge_of(r)->dates;
    return date > own->purged || (date > 0 && date == own->purged && !is_valid_writer(r, &own->signer));
}

/* Returns true if `e` was deleted or had expired at the version `date`. */
static bool is_dead_at(const struct gn_kv_entry *e, uint64_t date)
{
    if (e->version > date)
        return false;
    /* A renewal keeps an old version, so only the expiry shows the date of a stripped renewal. */
    struct gn_kv_entry unstripped = *e;
    unstripped.flags = 0;
    return !gn_kv_entry_is_live(gn_kv_conflict_may_be_renewal(&unstripped) ? &unstripped : e,
                                gn_time_min(gn_kv_version_ms(date) / 1000U, gn_os_clock_wall()));
}

/* ---- Passes over the stored entries ---- */

bool gn_purge_needs_pass(const struct gn_replica *r)
{
    return purge_of(r)->needs_pass;
}

void gn_purge_begin_pass(struct gn_replica *r)
{
    purge_of(r)->gain = 0;
    purge_of(r)->needs_pass = false;
}

/* An entry of format 1 does not state whether it has replaced a value. */
static bool may_hide_value(const struct gn_kv_entry *e)
{
    return (e->flags & GN_KV_TOMBSTONE) || !e->is_grouped || e->seen_len > 0;
}

/* A replica discards entries on its own only while it waits for a purge, which makes the replicas equal again. */
static bool discards_early(const struct gn_replica *r)
{
    const struct gn_spaces_store *store = gn_replica_store(r);
    return gn_spaces_store_needs_room(store) &&
           (purge_phase_of(purge_of(r)) != PURGE_IDLE || gn_spaces_store_is_full(store));
}

static bool can_strip(struct gn_replica *r, const struct gn_kv_entry *e)
{
    return e->value.len >= ROW_OVERHEAD && e->is_grouped && gn_replica_writes_groups(r) &&
           gn_id_eq(&e->writer, gn_replica_writer(r)) && is_valid_writer(r, &e->writer) &&
           gn_replica_key_state(r) == GN_REPLICA_KEY_CURRENT && gn_undo_store_is_own(r, e);
}

enum gn_purge_action gn_purge_examine(struct gn_replica *r, const struct gn_kv_entry *e,
                                      const struct gn_space_entry *row, gn_wall_s wall)
{
    struct gn_purge *p = purge_of(r);
    const struct gn_spaces_store *store = gn_replica_store(r);
    if (gn_kv_entry_is_live(e, wall))
        return GN_PURGE_KEEP;
    const bool hides_value = may_hide_value(e) || gn_conflict_store_exist(gn_replica_conflicts(r), row->key);
    if (!hides_value && discards_early(r))
        return GN_PURGE_DISCARD;
    /* A check may be about to remove the tombstone of a revoked writer, and to restore the value. */
    if (gn_replica_conflicts(r)->is_reserved || gn_replica_is_checking(r) || row->change > p->published)
        return GN_PURGE_KEEP;
    const bool is_covered = is_dead_at(e, p->dates.purged);
    if (is_covered && row->change <= p->last_change)
        return GN_PURGE_DISCARD;
    p->gain += e->bytes.len + ROW_OVERHEAD;
    p->is_wanted |= is_covered || gn_spaces_store_is_full(store) ||
                    (gn_spaces_store_needs_room(store) && p->gain >= gn_spaces_store_capacity(store) / GAIN_DIVISOR);
    return hides_value && p->is_blocked && can_strip(r, e) ? GN_PURGE_STRIP : GN_PURGE_KEEP;
}

/* ---- Agreeing on a date ---- */

const struct gn_id *gn_purge_awaited(const struct gn_replica *r)
{
    const struct gn_id *awaited = &purge_of(r)->awaited;
    return gn_id_is_zero(awaited) ? NULL : awaited;
}

bool gn_purge_is_blocked(const struct gn_replica *r)
{
    return purge_of(r)->is_blocked;
}

/* Returns the earliest date that this replica and the members have stated for `phase`. Syncs with each member that has
 * stated no such date since the last purge. */
static uint64_t collect_dates(struct gn_purge *p, struct gn_members *members, enum purge_phase phase, gn_time_us now)
{
    const bool confirmed = phase == PURGE_CONFIRMED;
    GN_CHECK(phase >= PURGE_PROPOSED && purge_phase_of(p) >= phase);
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
        awaited = awaited && awaited->schedule.failures >= m->schedule.failures ? awaited : m;
        p->awaited = awaited->id;
        p->is_blocked |= m->schedule.failures > 0 || now >= p->changed_at + BLOCKED_AFTER;
        const gn_time_us pause =
            gn_time_min(gn_time_sub(m->schedule.synced_at, p->changed_at), RETRY_MAX); /* It doubles. */
        if (!m->schedule.must_sync && now >= m->schedule.synced_at + pause)
            gn_members_require_sync(members, m);
    }
    return earliest;
}

struct scope_scan {
    struct gn_purge *purge;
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
    struct gn_purge *p = purge_of(r);
    struct scope_scan scan = {.purge = p};
    const enum gn_err err = gn_replica_changes(r, p->scanned, add_row_to_scope, &scan);
    /* The change numbers of a failed batch are reused. */
    p->scanned = gn_time_min(p->scanned, gn_spaces_store_last_durable(gn_replica_store(r)));
    gn_kv_purge_scope_merge(&p->scope, &p->dates.scope);
    if (scan.cost >= GN_REPLICA_STEP_BYTES)
        gn_alarm_within(gn_replica_env(r)->tick, GN_SPACES_SOON);
    return !err && scan.cost < GN_REPLICA_STEP_BYTES;
}

/* Only this function moves a purge back to an earlier phase. */
static void drop_invalid_dates(struct gn_replica *r, struct gn_members *members)
{
    struct gn_purge *p = purge_of(r);
    /* The dates of a clock that was set back would make every new write look old. */
    if (gn_kv_version_is_ahead(gn_time_max(p->dates.purged, p->dates.confirmed), gn_os_clock_wall_ms()))
        p->dates = (struct gn_kv_purge){0};
    /* A replica that has missed a purge must agree with all members, or the last reader would choose its values. */
    for (size_t i = 0; p->is_unsettled && i < gn_members_known_len(members); i++)
        gn_members_set_purge(members, gn_members_record_at(members, i), (struct gn_member_purge){0});
    p->is_unsettled = false;
    if (p->dates.confirmed > 0 && gn_repair_is_marked(r)) /* Any member must be able to refill a damaged replica. */
        p->dates.confirmed = p->dates.complete = 0;
}

static void propose_date(struct gn_replica *r, const struct gn_members *members, gn_time_us now)
{
    struct gn_purge *p = purge_of(r);
    GN_CHECK(purge_phase_of(p) == PURGE_REQUESTED);
    p->dates.proposed = gn_replica_next_version(r);
    p->lost = gn_spaces_store_lost(gn_replica_store(r));
    p->changed_at = now;
    p->next_at = now + gn_members_known_len(members) * PAUSE_PER_MEMBER;
}

/* Returns true if all members have proposed a date, and this replica has confirmed a date. */
static bool confirm_proposals(struct gn_replica *r, struct gn_members *members, gn_time_us now)
{
    struct gn_purge *p = purge_of(r);
    const uint64_t date = collect_dates(p, members, PURGE_PROPOSED, now);
    if (date <= p->dates.purged || (gn_members_is_incomplete(members) && gn_members_known_len(members) == 0))
        return false;
    confirm_date(r, date);
    return purge_phase_of(p) == PURGE_CONFIRMED;
}

/* Signs a date that all members have confirmed, or signs the last date again. */
static void sign_date(struct gn_replica *r, uint64_t date)
{
    const struct gn_purge *p = purge_of(r);
    struct gn_kv_purge dates = p->dates;
    if (date != dates.purged) {
        GN_CHECK(purge_phase_of(p) == PURGE_CONFIRMED && date <= dates.confirmed && !gn_purge_awaited(r));
        dates.purged = date;
        dates.scope = p->scope;
    }
    dates.signer = *gn_replica_writer(r);
    gn_kv_purge_sign(&dates, &gn_replica_ticket(r)->space, gn_replica_crypto(r));
    save_purge_dates(r, dates);
}

void gn_purge_tick(struct gn_replica *r, struct gn_members *members, uint64_t published, gn_time_us now)
{
    struct gn_purge *p = purge_of(r);
    p->published = published;
    p->awaited = (struct gn_id){{0}};
    p->is_blocked = false;
    drop_invalid_dates(r, members);
    if (purge_phase_of(p) == PURGE_REQUESTED && now >= p->next_at)
        propose_date(r, members, now);
    const bool is_proposed = purge_phase_of(p) >= PURGE_PROPOSED;
    const bool is_confirmed = is_proposed && confirm_proposals(r, members, now);
    if (p->dates.complete < p->dates.confirmed && !gn_first_sync_lacks_entries(r, members))
        p->dates.complete = p->dates.confirmed;
    if (gn_members_is_incomplete(members) || !is_valid_writer(r, gn_replica_writer(r)))
        return;
    const uint64_t agreed = is_confirmed ? collect_dates(p, members, PURGE_CONFIRMED, now) : 0;
    const uint64_t date = is_proposed && update_scope(r) ? gn_time_max(agreed, p->dates.purged) : p->dates.purged;
    if (needs_signature(r, date))
        sign_date(r, date);
}

/* ---- Syncs ---- */

void gn_purge_begin_sync(const struct gn_replica *r, struct gn_purge_sync *sync)
{
    sync->own = purge_of(r)->dates;
    sync->replacing = purge_of(r)->replacing;
}

void gn_purge_receive(struct gn_replica *r, struct gn_purge_sync *sync, const struct gn_kv_session *session)
{
    struct gn_purge *p = purge_of(r);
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
static uint64_t missed_date(const struct gn_purge *p, const struct gn_purge_sync *sync)
{
    const uint64_t date = gn_time_min(sync->peer.purged, p->dates.purged);
    return p->dates.confirmed < date && date <= sync->peer.confirmed ? date : 0;
}

enum gn_err gn_purge_screen(struct gn_replica *r, struct gn_purge_sync *sync, struct gn_slice bytes)
{
    struct gn_purge *p = purge_of(r);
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
    struct gn_purge *p = purge_of(r);
    const struct gn_spaces_store *store = gn_replica_store(r);
    const uint64_t purged = p->dates.purged;
    if (purged > 0 && is_dead_at(e, purged))
        return GN_E_EXPIRED;
    /* A fast local clock must not make this replica acknowledge a valid value without storing it. */
    if (!may_hide_value(e) && discards_early(r) && !gn_kv_entry_is_live(e, gn_host_wall_past(gn_replica_env(r)->host)))
        return GN_E_EXPIRED;
    if (is_dead_at(e, p->dates.proposed)) /* A full store confirms this deletion without storing it. */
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

void gn_purge_note_arrival(struct gn_replica *r, struct gn_replica_slot *slot, const struct gn_kv_entry *e,
                           enum gn_err result)
{
    struct gn_purge *p = purge_of(r);
    GN_CHECK(slot->found);
    p->replacing += result != GN_E_STALE && is_dead_at(e, p->dates.proposed);
    /* A writer that has purged a tombstone cannot name it when it creates the key again. */
    slot->is_seen = is_dead_at(result ? e : &slot->entry, p->dates.confirmed);
}

void gn_purge_note_unexamined(struct gn_replica *r)
{
    purge_of(r)->replacing++;
}

bool gn_purge_synced(struct gn_replica *r, struct gn_members *members, const struct gn_member *member,
                     const struct gn_purge_sync *sync, bool has_overlapped)
{
    struct gn_purge *p = purge_of(r);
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
        gn_alarm_within(gn_replica_env(r)->tick, GN_SPACES_SOON);
    return false;
}
