/* node/spaces/absence.c - tracks the last sync of a replica, and withholds the entries that may have been deleted. */
#include "node/spaces/absence.h"

#include "base/check.h"
#include "base/os_clock.h"

/* The note is: format u8 | synced_at u64 | away_since u64 | back_at u64 | forgotten u64. */
#define NOTE_ABSENCE "absence"
#define NOTE_GRACE "grace" /* The note is: grace_ends u64. */
#define GRACE_S (UINT64_C(7) * 86400U)
#define ABSENCE_FORMAT 1U
#define ABSENCE_BYTES 33U
#define SAVE_INTERVAL_S 60U
/* The margin covers the clocks' differences, and the entries that gossip has carried since the last sync. */
#define MARGIN_S 600U
#define LONG_ABSENCE_S (GN_KV_MARK_S / 2U)
#define RENEWAL_INTERVAL_S 86400U
#define SILENCE_MAX_S (UINT64_C(365) * 86400U) /* No tombstone is renewed for a member that is silent for longer. */
#define SHARED_RENEWALS_MAX 100000U

static gn_wall_s date_of(uint64_t version)
{
    return gn_kv_version_ms(version) / 1000U;
}

static bool note_received_entry(void *replica, const struct gn_space_entry *row)
{
    struct gn_replica_absence *a = gn_replica_absence(replica);
    struct gn_kv_entry e;
    if (gn_kv_entry_decode(&e, row->bytes) == GN_OK && !gn_id_eq(&e.writer, gn_replica_writer(replica)))
        a->synced_at = gn_time_max(a->synced_at, date_of(e.version));
    return true;
}

/* Release 0.2.0 wrote no note. The stored contacts and the entries of other writers show when the replica synced. */
static void estimate_last_sync(struct gn_replica *r, const struct gn_members *members)
{
    struct gn_replica_absence *a = gn_replica_absence(r);
    if (gn_members_known_len(members) == 0 || gn_members_is_incomplete(members) || gn_replica_losers(r)->is_reserved)
        return;
    for (size_t i = 0; i < gn_members_known_len(members); i++)
        a->synced_at = gn_time_max(a->synced_at, gn_members_record_at(members, i)->last_ms / 1000U);
    (void)!gn_replica_changes(r, 0, note_received_entry, r); /* After an error, the estimate is only earlier. */
    a->synced_at = gn_time_min(a->synced_at, gn_os_clock_wall());
}

void gn_absence_load(struct gn_replica *r, const struct gn_members *members)
{
    struct gn_replica_absence *a = gn_replica_absence(r);
    struct gn_slice note;
    if (gn_replica_note(r, &note, NOTE_GRACE) == GN_OK && note.len == 8U)
        a->grace_ends = gn_load_u64(note.data);
    if (gn_replica_note(r, &note, NOTE_ABSENCE) || note.len != ABSENCE_BYTES || note.data[0] != ABSENCE_FORMAT) {
        estimate_last_sync(r, members);
        return;
    }
    a->synced_at = gn_load_u64(note.data + 1);
    a->away_since = gn_load_u64(note.data + 9);
    a->back_at = gn_load_u64(note.data + 17);
    a->forgotten = gn_load_u64(note.data + 25);
    a->saved_at = a->synced_at;
}

static struct gn_slice encode_absence(uint8_t out[ABSENCE_BYTES], const struct gn_replica_absence *a)
{
    out[0] = ABSENCE_FORMAT;
    gn_store_u64(out + 1, a->synced_at);
    gn_store_u64(out + 9, a->away_since);
    gn_store_u64(out + 17, a->back_at);
    gn_store_u64(out + 25, a->forgotten);
    return gn_slice_of(out, ABSENCE_BYTES);
}

/* An absence still counts for a while after the return, because the first members may have been away too. */
static gn_wall_s informed_until(const struct gn_replica_absence *a)
{
    return a->back_at > 0 && a->synced_at < a->back_at + GN_KV_MARK_S ? a->away_since : a->synced_at;
}

/* No peer can have forgotten a recent deletion, so a false claim removes nothing from a replica that was not away. */
static gn_wall_s limit_claim(struct gn_replica *r, gn_wall_s forgotten)
{
    return gn_time_min(forgotten, gn_time_sub(gn_host_wall(gn_replica_author(r)->env->host), GN_KV_MARK_S));
}

/* Returns the earliest date at which the entry's key is known to have existed. */
static gn_wall_s first_date_of(const struct gn_kv_entry *e)
{
    uint64_t version = e->version;
    for (size_t i = 0; i < e->seen_len; i++)
        version = e->seen[i].version < version ? e->seen[i].version : version;
    return date_of(version);
}

static enum gn_err screen_entry(void *replica, struct gn_slice bytes, gn_wall_s forgotten)
{
    struct gn_replica *r = replica;
    const gn_wall_s informed = informed_until(gn_replica_absence(r));
    struct gn_kv_entry e;
    uint8_t place[GN_KV_PLACE];
    if (informed == 0 || informed > forgotten + MARGIN_S || gn_kv_entry_decode(&e, bytes))
        return GN_OK;
    /* The entry would have won against the deletion, or its key was created while no member could see it. */
    if (date_of(e.version) > forgotten || first_date_of(&e) > informed + MARGIN_S)
        return GN_OK;
    /* One of the clocks is wrong. Sending the entry could revive its key, and removing it would trust the peer. */
    if (forgotten > limit_claim(r, forgotten) + MARGIN_S)
        return GN_E_AGAIN;
    /* An old tombstone is harmless, but the other entries of its group would be sent with it. */
    if (!gn_kv_entry_is_live(&e, gn_os_clock_wall()))
        return e.expires <= forgotten ? GN_E_STALE : GN_OK;
    gn_kv_entry_place(place, &gn_replica_ticket(r)->space, e.key, gn_replica_crypto(r));
    const enum gn_err err = gn_spaces_store_fail_on(gn_replica_store(r), gn_replica_retract(r, place));
    gn_replica_absence(r)->withdrawn += err == GN_OK;
    return err ? err : GN_E_STALE;
}

/* A replica that is away itself has not received the entries that were written meanwhile. */
gn_wall_s gn_absence_claim(struct gn_replica *r)
{
    const struct gn_replica_absence *a = gn_replica_absence(r);
    return gn_time_min(a->forgotten, a->synced_at + MARGIN_S);
}

bool gn_absence_has_missed(struct gn_replica *r, const struct gn_kv_session *session)
{
    const gn_wall_s informed = informed_until(gn_replica_absence(r));
    return informed > 0 && informed <= gn_kv_session_peer_history(session).forgotten + MARGIN_S;
}

void gn_absence_configure(struct gn_kv_session_config *config, struct gn_replica *r)
{
    const struct gn_replica_absence *a = gn_replica_absence(r);
    if (gn_replica_losers(r)->is_reserved)
        return;
    config->history = (struct gn_kv_history){.forgotten = gn_absence_claim(r), .informed = informed_until(a)};
    config->screen = screen_entry;
    config->screen_data = r;
}

bool gn_absence_is_in_grace(struct gn_replica *r)
{
    const gn_wall_s left = gn_time_sub(gn_replica_absence(r)->grace_ends, gn_os_clock_wall());
    return left > 0 && left <= GRACE_S + MARGIN_S;
}

static void set_grace_end(struct gn_replica *r, gn_wall_s ends)
{
    uint8_t note[8];
    gn_replica_absence(r)->grace_ends = ends;
    gn_store_u64(note, ends);
    (void)!gn_replica_set_urgent_note(r, NOTE_GRACE, gn_slice_of(note, sizeof note)); /* An error loses no write. */
}

/* Each absence has only one grace period, so that a space whose other members never return still discards tombstones.
 */
static void start_grace_if_away(struct gn_replica *r)
{
    const struct gn_replica_absence *a = gn_replica_absence(r);
    const gn_wall_s now = gn_os_clock_wall(), away_from = a->synced_at + LONG_ABSENCE_S;
    if (a->grace_ends > now + GRACE_S + MARGIN_S) /* A wrong clock has started that period. */
        set_grace_end(r, 0);
    if (a->synced_at > 0 && now > away_from && a->grace_ends <= away_from && !gn_replica_losers(r)->is_reserved)
        set_grace_end(r, now + GRACE_S);
}

void gn_absence_synced(struct gn_replica *r, const struct gn_kv_session *session, const struct gn_members *members)
{
    struct gn_replica_absence *a = gn_replica_absence(r);
    const struct gn_kv_history peer = gn_kv_session_peer_history(session);
    const gn_wall_s now = gn_kv_session_time(session), forgotten = limit_claim(r, peer.forgotten);
    uint8_t note[ABSENCE_BYTES];
    GN_CHECK(gn_kv_session_is_over(session));
    gn_absence_tick(r, members);
    if (gn_members_is_incomplete(members) && a->synced_at == 0) /* A new replica is as outdated as its source. */
        a->synced_at = gn_time_min(peer.informed, now);
    start_grace_if_away(r);
    if (gn_absence_is_in_grace(r) && forgotten + GN_KV_MARK_S > informed_until(a) + MARGIN_S)
        set_grace_end(r, 0); /* The peer has discarded tombstones during the absence. */
    if (a->synced_at > 0 && now > a->synced_at + LONG_ABSENCE_S) {
        a->away_since = informed_until(a);
        a->back_at = now;
    }
    a->synced_at = gn_time_max(a->synced_at, now);
    if (forgotten > 0 && !gn_kv_session_is_peer_incomplete(session)) {
        a->away_since = gn_time_max(a->away_since, forgotten + MARGIN_S + 1U);
        a->saved_at = forgotten > a->forgotten ? 0 : a->saved_at;
        a->forgotten = gn_time_max(a->forgotten, forgotten);
    }
    if (a->synced_at < a->saved_at + SAVE_INTERVAL_S)
        return;
    a->saved_at = a->synced_at;
    (void)!gn_replica_set_urgent_note(r, NOTE_ABSENCE, encode_absence(note, a)); /* A later sync saves it again. */
}

enum gn_err gn_absence_forget(struct gn_replica *r, const struct gn_space_entry *row)
{
    struct gn_replica_absence *a = gn_replica_absence(r);
    uint8_t note[ABSENCE_BYTES];
    a->forgotten = gn_time_max(a->forgotten, gn_time_max(gn_time_sub(row->ends, GN_KV_MARK_S), date_of(row->version)));
    return gn_lmdb_space_set_info(gn_spaces_store_db(gn_replica_store(r)), gn_replica_groups(r)->number, NOTE_ABSENCE,
                                  encode_absence(note, a));
}

/* Returns the time since which two members have been silent, or UINT64_MAX. Such members may be syncing with each
 * other, and then do not notice that they are away. In a large space, most members are always silent. */
static gn_wall_s find_partition(struct gn_replica *r, const struct gn_members *members)
{
    gn_wall_s first = UINT64_MAX, second = UINT64_MAX;
    if (gn_members_known_len(members) > GN_MEMBERS_MAX || gn_replica_losers(r)->is_reserved)
        return UINT64_MAX;
    for (size_t i = 0; i < gn_members_known_len(members); i++) {
        const struct gn_member *m = gn_members_record_at(members, i);
        const gn_wall_s contact = (m->last_ms ? m->last_ms : m->listed_ms) / 1000U;
        if ((m->flags & (GN_ROSTER_REMOVED | GN_ROSTER_FORGOTTEN)) || contact + SILENCE_MAX_S < gn_os_clock_wall())
            continue;
        second = gn_time_min(second, gn_time_max(first, contact));
        first = gn_time_min(first, contact);
    }
    return second;
}

void gn_absence_tick(struct gn_replica *r, const struct gn_members *members)
{
    struct gn_replica_absence *a = gn_replica_absence(r);
    const gn_wall_s now = gn_os_clock_wall();
    start_grace_if_away(r);
    if (a->withdrawn > 0) {
        GN_LOG(
            gn_replica_author(r)->env->log, GN_LOG_WARN, "spaces.dropped",
            GN_F_ID("space", &gn_replica_ticket(r)->space), GN_F_U64("entries", a->withdrawn),
            GN_F_STR("why", "this node was away for over 30 days, and the other members may have deleted these keys"));
        a->withdrawn = 0;
        gn_replica_request_sync(r); /* A member may have an older entry for one of the keys. */
    }
    const gn_wall_s since = gn_time_min(a->synced_at, find_partition(r, members));
    if (since == 0 || now <= since + LONG_ABSENCE_S || now / RENEWAL_INTERVAL_S == a->renewed_at / RENEWAL_INTERVAL_S)
        return;
    a->renewed_at = now;
    gn_replica_check_again(r);
    gn_replica_recheck(r)->renews_from = gn_time_sub(since, MARGIN_S);
    a->unsent_from = gn_time_sub(a->synced_at, MARGIN_S);
    a->shared = 0;
}

bool gn_absence_must_renew(struct gn_replica *r, const struct gn_kv_entry *e)
{
    const gn_wall_s from = gn_replica_recheck(r)->renews_from;
    struct gn_replica_absence *a = gn_replica_absence(r);
    if (from == 0 || !(e->flags & GN_KV_TOMBSTONE) || e->expires < from)
        return false;
    const bool is_shared = e->expires < a->unsent_from;
    if (is_shared && a->shared++ == SHARED_RENEWALS_MAX)
        GN_LOG(gn_replica_author(r)->env->log, GN_LOG_WARN, "spaces.deletions.limit",
               GN_F_ID("space", &gn_replica_ticket(r)->space), GN_F_U64("limit", SHARED_RENEWALS_MAX),
               GN_F_STR("why", "absent members have missed too many deletions, and may revive some of the keys"));
    if (is_shared &&
        (a->shared > SHARED_RENEWALS_MAX || gn_lmdb_space_is_tight(gn_spaces_store_db(gn_replica_store(r)))))
        return false;
    return e->expires + LONG_ABSENCE_S < gn_os_clock_wall();
}

void gn_absence_renew(struct gn_replica *r, struct gn_kv_entry *e)
{
    if (e->expires < gn_replica_absence(r)->unsent_from)
        e->version++; /* The tombstone must win against its copies on the reachable members. */
    e->expires = gn_os_clock_wall();
}
