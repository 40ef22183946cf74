/* node/spaces/conflicts/purge.c - collects the members' confirmations, and stores the dates of purges. */
#include "node/spaces/conflicts/purge.h"

#include "base/os_clock.h"
#include "node/spaces/conflicts/absence.h"
#include "node/spaces/write/author.h"

#define NOTE_PURGE "purge" /* The note is: format u8 | purged u64 | confirmed_from u64 | confirmed_to u64. */
#define PURGE_FORMAT 1U
#define PURGE_BYTES 25U
#define ROW_OVERHEAD 256U               /* An estimate of the bytes that an entry needs in the indexes. */
#define GAIN_MIN (UINT64_C(128) << 10U) /* Only a full store starts a purge for fewer bytes. */
#define PAUSE_PER_MEMBER GN_SECONDS(1)
#define LEAD_MAX_MS 60000U /* A reader can state any date, and must not push versions to the limit of the clocks. */
#define DOUBT_MAX GN_MINUTES(1) /* A returning writer waits this long for a peer that it believes. */
#define RETRY_MAX GN_MINUTES(5)

/* ---- The dates ---- */

void gn_purge_load(struct gn_replica *r)
{
    struct gn_replica_purge *p = gn_replica_purge(r);
    const gn_wall_s synced_at = gn_replica_absence(r)->synced_at, restored_at = gn_replica_author(r)->env->restored_at;
    struct gn_slice note;
    p->is_restored = synced_at > 0 && restored_at >= synced_at;
    p->left_at = gn_replica_ticket(r)->is_owner ? 0 : synced_at;
    if (gn_replica_note(r, &note, NOTE_PURGE) || note.len != PURGE_BYTES || note.data[0] != PURGE_FORMAT)
        return;
    p->dates.purged = gn_load_u64(note.data + 1);
    p->dates.confirmed_from = gn_load_u64(note.data + 9);
    p->dates.confirmed_to = gn_load_u64(note.data + 17);
    gn_purge_follow(r, gn_purge_dates(r));
}

static bool save_purge_dates(struct gn_replica *r, struct gn_kv_purge dates)
{
    uint8_t note[PURGE_BYTES] = {PURGE_FORMAT};
    gn_store_u64(note + 1, dates.purged);
    gn_store_u64(note + 9, dates.confirmed_from);
    gn_store_u64(note + 17, dates.confirmed_to);
    if (gn_replica_set_urgent_note(r, NOTE_PURGE, gn_slice_of(note, sizeof note)) ||
        gn_spaces_store_commit(gn_replica_store(r)))
        return false;
    gn_replica_purge(r)->dates = dates;
    return true;
}

/* A date from a fast clock is ignored, because it would make every new write look old. */
static uint64_t unless_future(uint64_t date)
{
    return date > 0 && gn_kv_version_is_ahead(date, gn_os_clock_wall_ms()) ? 0 : date;
}

struct gn_kv_purge gn_purge_dates(struct gn_replica *r)
{
    struct gn_kv_purge dates = gn_replica_purge(r)->dates;
    dates.purged = unless_future(dates.purged);
    dates.confirmed_to = unless_future(dates.confirmed_to);
    return dates;
}

bool gn_purge_covers(const struct gn_kv_entry *e, uint64_t date)
{
    return e->version <= date &&
           !gn_kv_entry_is_live(e, gn_time_min(gn_kv_version_ms(date) / 1000U, gn_os_clock_wall()));
}

bool gn_purge_has_missed(struct gn_kv_purge dates, uint64_t purged)
{
    return purged > dates.purged && (purged < dates.confirmed_from || purged > dates.confirmed_to);
}

/* ---- The purges of other members ---- */

void gn_purge_follow(struct gn_replica *r, struct gn_kv_purge peer)
{
    struct gn_replica_purge *p = gn_replica_purge(r);
    const uint64_t date = gn_time_max(peer.purged, peer.proposed);
    if (date <= unless_future(p->latest) || gn_replica_losers(r)->is_reserved)
        return;
    p->latest = date;
    p->needs_pass = true;
    /* A key that is created again should win against its forgotten tombstone. */
    gn_replica_see(r, gn_time_min(date, gn_kv_version_at(gn_os_clock_wall_ms() + LEAD_MAX_MS)));
}

static bool is_returning(const struct gn_replica_purge *p)
{
    return p->back_at == 0 || gn_os_clock_now() - p->back_at < DOUBT_MAX;
}

bool gn_purge_is_just_restored(struct gn_replica *r)
{
    return gn_replica_purge(r)->is_restored && is_returning(gn_replica_purge(r));
}

bool gn_purge_doubts(struct gn_replica *r, const struct gn_kv_entry *e, uint64_t purged)
{
    const struct gn_replica_purge *p = gn_replica_purge(r);
    if (!gn_purge_has_missed(gn_purge_dates(r), purged) || !gn_kv_entry_is_live(e, gn_os_clock_wall()))
        return false;
    if (!gn_replica_ticket(r)->is_owner && !gn_replica_ticket(r)->can_write)
        return true; /* The peer would ignore a reader's value, so the replicas would never become equal. */
    return is_returning(p) && (p->is_restored || gn_absence_may_hide_deletion(e, p->left_at, purged));
}

bool gn_purge_settle(struct gn_replica *r, uint64_t date)
{
    struct gn_kv_purge dates = gn_purge_dates(r);
    if (!gn_purge_has_missed(dates, date))
        return true;
    if (dates.confirmed_to <= dates.purged || date < dates.confirmed_from)
        dates.confirmed_from = date;
    dates.confirmed_to = gn_time_max(dates.confirmed_to, date);
    return save_purge_dates(r, dates);
}

bool gn_purge_confirm(struct gn_replica *r, struct gn_kv_purge peer)
{
    if (peer.proposed == 0 || gn_replica_losers(r)->is_reserved || gn_purge_has_missed(gn_purge_dates(r), peer.purged))
        return false;
    return !peer.is_final || gn_purge_settle(r, peer.proposed);
}

bool gn_purge_adopt(struct gn_replica *r, uint64_t purged)
{
    struct gn_kv_purge dates = gn_purge_dates(r);
    if (purged <= dates.purged)
        return true;
    dates.purged = purged;
    return save_purge_dates(r, dates);
}

/* ---- The purge of this replica ---- */

bool gn_purge_examine(struct gn_replica *r, const struct gn_kv_entry *e, uint64_t change, gn_wall_s wall)
{
    struct gn_replica_purge *p = gn_replica_purge(r);
    const struct gn_spaces_store *store = gn_replica_store(r);
    /* A check may be about to remove the tombstone of a revoked writer, and to restore the value. */
    if (gn_kv_entry_is_live(e, wall) || gn_replica_losers(r)->is_reserved || gn_replica_is_checking(r))
        return false;
    if (change <= p->finished_change && gn_purge_covers(e, p->finished))
        return true;
    p->gain += e->bytes.len + ROW_OVERHEAD;
    p->needs_room |= gn_spaces_store_is_full(store) || (p->gain >= GAIN_MIN && gn_spaces_store_needs_room(store));
    p->must_follow |= gn_purge_covers(e, unless_future(p->latest));
    return false;
}

static void start_round(struct gn_replica_purge *p, bool is_final)
{
    p->dates.is_final = is_final;
    p->round++;
    p->round_at = gn_os_clock_now();
}

/* Requests the missing confirmations. Returns the most suspect of those members, or NULL if all have confirmed. */
static const struct gn_member *ask_members(struct gn_replica *r, struct gn_members *members)
{
    const struct gn_replica_purge *p = gn_replica_purge(r);
    const gn_time_us now = gn_os_clock_now();
    const struct gn_member *awaited = NULL;
    for (size_t i = 0; i < gn_members_known_len(members); i++) {
        struct gn_member *m = gn_members_record_at(members, i);
        if (m->purge_round == p->round || (m->flags & (GN_ROSTER_REMOVED | GN_ROSTER_FORGOTTEN)))
            continue;
        awaited = awaited && awaited->failures >= m->failures ? awaited : m;
        /* The pause doubles with each sync that ends without a confirmation. */
        if (!m->must_sync && now - m->synced_at >= gn_time_min(gn_time_sub(m->synced_at, p->round_at), RETRY_MAX))
            gn_members_require_sync(members, m);
    }
    return awaited;
}

void gn_purge_tick(struct gn_replica *r, struct gn_members *members, uint64_t change_max)
{
    struct gn_replica_purge *p = gn_replica_purge(r);
    p->dates.proposed = unless_future(p->dates.proposed);
    p->must_follow &= unless_future(p->latest) > 0;
    p->awaited = (struct gn_id){{0}};
    if (p->dates.proposed == 0) {
        if (!(p->needs_room || p->must_follow) || gn_os_clock_now() < p->next_at)
            return;
        /* A peer's date can be in the future, where it would cover the writes that follow the purge. */
        const uint64_t version = gn_replica_next_version(r);
        p->latest = p->needs_room ? version : p->latest;
        p->dates.proposed = gn_time_min(version, p->latest);
        p->change = gn_spaces_store_last_durable(gn_replica_store(r));
        start_round(p, false);
    }
    const struct gn_member *awaited = ask_members(r, members);
    if (!awaited && !p->dates.is_final) {
        start_round(p, true);
        awaited = ask_members(r, members);
    }
    if (awaited)
        p->awaited = awaited->id;
    const bool lacks_members = gn_members_is_incomplete(members) && gn_members_known_len(members) == 0;
    if (awaited || lacks_members || !gn_purge_adopt(r, p->dates.proposed))
        return;
    p->finished = p->dates.proposed;
    p->finished_change = gn_time_min(p->change, change_max);
    p->dates.proposed = p->gain = 0;
    p->needs_room = p->must_follow = false;
    p->needs_pass = true;
    p->next_at = gn_os_clock_now() + gn_members_known_len(members) * PAUSE_PER_MEMBER;
}
