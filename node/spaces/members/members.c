/* node/spaces/members/members.c - the table of a space's other members, and the only code that changes their records.
 *
 * Other modules get constant pointers. This file asserts these invariants, which no input or stored data can break:
 *
 * 1. A record is at records[index]. It is a candidate exactly if that index is not below known_len.
 * 2. A candidate has no flags, and no sync with it has succeeded.
 * 3. A member has failures exactly if it is unreachable or refusing. Only set_reach changes `reach`.
 * 4. A record is in `active` exactly if is_active is set, and such a member is not dormant.
 * 5. Only an active member that is not a candidate has a probe.
 */
#include "node/spaces/members/members.h"

#include <string.h>

#include "base/array.h"
#include "base/check.h"
#include "base/delay.h"
#include "base/os_clock.h"
#include "overlay/spaces/version.h"

#define SYNC_INTERVAL GN_SECONDS(60)      /* Interval between syncs with a member that appears to be up to date. */
#define IDLE_SYNC_INTERVAL GN_MINUTES(30) /* The interval grows to this length while the space does not change. */
/* If every sync is overdue by this long, the node assumes that it was offline. */
#define OFFLINE_AFTER GN_SECONDS(30)
#define PAUSE GN_MS(200) /* Minimum pause between two syncs with the same member. */
/* Delay before a change from another member is forwarded, because the other members probably receive it directly. */
#define FORWARD_DELAY GN_MS(700)
#define FORWARD_DELAY_MAX GN_SECONDS(5) /* Limit on the total delay while further changes keep arriving. */
/* The same limit during an import. A sync would find a difference in nearly every range, and read the whole replica. */
#define FORWARD_DELAY_BULK_MAX GN_SECONDS(30)
#define BACKOFF_MAX GN_MINUTES(5)
/* For this long after a member becomes unreachable, it is dialled so often that a change of its address is noticed
 * within 30 seconds. */
#define RECENT_OUTAGE GN_MINUTES(60)
#define RECENT_BACKOFF_MAX GN_SECONDS(12)
/* Pause between the dials that take turns. A dial to a departed member is expensive, because it searches the DHT. */
#define TURN_PAUSE GN_SECONDS(90)
/* A node that reaches fewer than GN_MEMBERS_MIN members pauses only this long, and not at all in a fresh outage. */
#define ISOLATED_TURN_PAUSE GN_SECONDS(15)
#define LONG_OUTAGE GN_MINUTES(30)
#define FRESH_OUTAGE GN_SECONDS(45)
#define LINGER GN_SECONDS(30)            /* A member stays active for this long after it was needed. */
#define OWNER_SYNC_INTERVAL GN_HOURS(12) /* These syncs keep a running member in the full table of an owner. */
#define JOIN_REPORT_DELAY GN_SECONDS(2)
#define LAG_MAX GN_MINUTES(3) /* A longer lag is checked before `doctor` or an alert would report it. */
#define LEFT_AFTER GN_SECONDS(60)
#define DEPARTED_MS UINT64_C(86400000)
#define FAILURES_MAX 16U
#define ATTEMPTS_MAX 16U
#define SAVE_AFTER_MS 60000U        /* The last contact with a lost member is saved if it is newer by this much. */
#define SAVE_ANY_AFTER_MS 86400000U /* The same threshold for a reachable member. */
#define PING_MIN GN_SECONDS(1)
/* A long outage raises the interval between pings to this length, so that members sync within 30 s after its end. */
#define PING_MAX GN_SECONDS(15)
/* Average pause between the pings to different members. An unanswered ping costs up to 900 bytes. */
#define PING_SPACING GN_MS(1500)
#define NO_PUSH GN_MINUTES(10)
#define NO_PUSH_SLOW GN_SECONDS(10)  /* Pause after a large push has timed out, for example on a slow connection. */
#define PING_DIVISOR 32U             /* The ping interval is the length of the outage divided by this number. */
#define CLOCK_MS_MAX (INT64_MAX / 4) /* Reported clock offsets are clamped to this value to prevent overflow. */

struct gn_members {
    const struct gn_spaces_env *env;
    const struct gn_kv_writers *writers;
    struct gn_member **records;
    size_t records_len, records_cap, known_len;
    struct gn_member *active[GN_MEMBERS_MAX];
    size_t len;            /* Number of active members. */
    gn_time_us wide_until; /* See gn_members_widen. */
    gn_time_us turn_at;    /* When the last of the dials that take turns began, or 0. */
    gn_time_us owner_sync_at;
    size_t scan_left;    /* Number of records that the current pass of the ticks has not visited yet. */
    size_t hurried_left; /* The ticks follow each other quickly until they have visited this many records. */
    size_t neighbours;   /* Number of gossip neighbours that were reachable at the last tick. */
    bool is_large, is_left_out, is_owner;
    void (*probe_free)(struct gn_probe *probe);
    bool unsaved, writers_unsaved;
    bool is_incomplete, has_completed;
    gn_time_us complete_since; /* When `is_incomplete` was last cleared, or 0. */
    gn_members_observer_fn observer;
    void *observer_data;
};

struct gn_members *gn_members_new(const struct gn_spaces_env *env, const struct gn_kv_writers *writers)
{
    struct gn_members *ms = gn_alloc_zeroed(env->alloc, 1, sizeof *ms);
    if (ms)
        *ms =
            (struct gn_members){.env = env,
                                .writers = writers,
                                .owner_sync_at = gn_os_clock_now() + gn_rng_jitter(env->rng, OWNER_SYNC_INTERVAL, 50)};
    return ms;
}

void gn_members_free(struct gn_members *ms)
{
    if (!ms)
        return;
    for (size_t i = 0; i < ms->records_len; i++)
        gn_alloc_free(ms->env->alloc, ms->records[i]);
    gn_alloc_free(ms->env->alloc, ms->records);
    gn_alloc_free(ms->env->alloc, ms);
}

void gn_members_observe(struct gn_members *ms, gn_members_observer_fn observer, void *data)
{
    ms->observer = observer;
    ms->observer_data = data;
}

void gn_members_set_probe_free(struct gn_members *ms, void (*probe_free)(struct gn_probe *probe))
{
    ms->probe_free = probe_free;
}

static void notify_observer(const struct gn_members *ms, const struct gn_member *m, const struct gn_id *old_writer)
{
    if (ms->observer && !m->candidate)
        ms->observer(ms->observer_data, m, old_writer);
}

/* ---- All records ---- */

size_t gn_members_records_len(const struct gn_members *ms)
{
    return ms->records_len;
}

size_t gn_members_known_len(const struct gn_members *ms)
{
    return ms->known_len;
}

const struct gn_member *gn_members_record_at(const struct gn_members *ms, size_t i)
{
    GN_CHECK(i < ms->records_len);
    return ms->records[i];
}

/* Returns the index of `id` in `list`, or `len`. */
static size_t index_in(struct gn_member *const *list, size_t len, const struct gn_id *id)
{
    size_t i = 0;
    while (i < len && !gn_id_eq(&list[i]->id, id))
        i++;
    return i;
}

static struct gn_member *find_record(const struct gn_members *ms, const struct gn_id *id)
{
    size_t i = index_in(ms->active, ms->len, id); /* Nearly all lookups are for active members. */
    if (i < ms->len)
        return ms->active[i];
    i = index_in(ms->records, ms->records_len, id);
    return i < ms->records_len ? ms->records[i] : NULL;
}

const struct gn_member *gn_members_record(const struct gn_members *ms, const struct gn_id *id)
{
    return find_record(ms, id);
}

static bool is_failure(enum gn_member_reach reach)
{
    return reach == GN_MEMBER_UNREACHABLE || reach == GN_MEMBER_REFUSING;
}

static void check_member(const struct gn_members *ms, const struct gn_member *m)
{
    GN_CHECK(m->index < ms->records_len && ms->records[m->index] == m && m->candidate == (m->index >= ms->known_len));
    GN_CHECK(!m->candidate || (m->flags == 0 && m->schedule.reach != GN_MEMBER_REACHED));
    GN_CHECK((m->schedule.failures > 0) == is_failure(m->schedule.reach));
    GN_CHECK(!m->is_active || m->schedule.reach != GN_MEMBER_DORMANT);
    GN_CHECK(!m->probe || (m->is_active && !m->candidate));
}

/* Returns the record that another module has passed as a constant. */
static struct gn_member *edit_member(struct gn_members *ms, const struct gn_member *member)
{
    check_member(ms, member);
    return ms->records[member->index];
}

static void set_reach(struct gn_member *m, enum gn_member_reach reach)
{
    m->schedule.reach = reach;
    m->schedule.failures = is_failure(reach) ? m->schedule.failures + (m->schedule.failures < FAILURES_MAX) : 0;
}

static bool seems_live(const struct gn_member *m)
{
    return !m->candidate && (m->schedule.reach == GN_MEMBER_REPORTED || m->schedule.reach == GN_MEMBER_REACHED);
}

/* Exchanges the record with the one at `index`. */
static void move_record(struct gn_members *ms, struct gn_member *m, size_t index)
{
    struct gn_member *other = ms->records[index];
    other->index = m->index;
    ms->records[other->index] = other;
    m->index = index;
    ms->records[index] = m;
}

static void free_record(struct gn_members *ms, struct gn_member *m)
{
    GN_CHECK(!m->is_active);
    if (!m->candidate)
        move_record(ms, m, --ms->known_len);
    move_record(ms, m, --ms->records_len);
    gn_alloc_free(ms->env->alloc, m);
}

/* Ranks a record for a full table. A member that has the key is ranked by the time of its last contact. */
static uint64_t worth_of(const struct gn_member *m)
{
    if (m->is_active)
        return UINT64_MAX;
    if (m->first_ms == 0 && m->flags == 0 && !m->invitation.id[0])
        return m->candidate && m->release == GN_KV_RELEASE_CURRENT ? 0 : 1;
    return m->flags & GN_ROSTER_REMOVED ? 2 : 3U + (m->last_ms ? m->last_ms : m->listed_ms);
}

static void drop_least_record(struct gn_members *ms)
{
    struct gn_member *least = ms->records[0];
    for (size_t i = 1; i < ms->records_len; i++)
        least = worth_of(ms->records[i]) < worth_of(least) ? ms->records[i] : least;
    if (worth_of(least) <= gn_time_sub(gn_os_clock_wall_ms(), DEPARTED_MS))
        free_record(ms, least);
}

static struct gn_member *new_record(struct gn_members *ms, const struct gn_id *id)
{
    if (ms->records_len == GN_MEMBERS_KNOWN_MAX)
        drop_least_record(ms);
    if (gn_array_reserve(ms->env->alloc, &ms->records, &ms->records_cap, ms->records_len + 1U,
                         (struct gn_array_shape){sizeof(struct gn_member *), 4U, GN_MEMBERS_KNOWN_MAX}))
        return NULL;
    struct gn_member *m = gn_alloc_zeroed(ms->env->alloc, 1, sizeof *m);
    if (!m)
        return NULL;
    *m =
        (struct gn_member){.id = *id, .index = ms->records_len, .candidate = true, .last.refused_here = GN_KV_REFUSALS};
    ms->records[ms->records_len++] = m;
    return m;
}

static struct gn_member *enrol_peer(struct gn_members *ms, const struct gn_id *id, bool is_member)
{
    struct gn_member *m = find_record(ms, id);
    if (!m && !gn_id_eq(id, gn_host_id(ms->env->host)))
        m = new_record(ms, id);
    if (m && m->candidate && is_member) {
        move_record(ms, m, ms->known_len++);
        m->candidate = false;
        ms->unsaved |= m->is_active;
        notify_observer(ms, m, &(struct gn_id){{0}});
    }
    return m;
}

const struct gn_member *gn_members_enrol(struct gn_members *ms, const struct gn_id *id, bool is_member)
{
    return enrol_peer(ms, id, is_member);
}

void gn_members_add_reported(struct gn_members *ms, const struct gn_contact *contact)
{
    const gn_time_us now = gn_os_clock_now();
    struct gn_member *m = gn_addr_is_usable(&contact->addr) ? enrol_peer(ms, &contact->id, false) : NULL;
    if (!m || seems_live(m))
        return;
    (void)enrol_peer(ms, &contact->id, true); /* The peer has the key, even if this node cannot sync with it. */
    /* The report may be older than this node's failure to reach the member. */
    if (m->is_active || (m->flags & (GN_ROSTER_REMOVED | GN_ROSTER_FORGOTTEN)) ||
        (m->schedule.failures > 0 && now - m->schedule.lost_at < GN_MEMBERS_REPORT_AGE_MAX))
        return;
    m->addr = contact->addr;
    set_reach(m, GN_MEMBER_REPORTED);
    m->listed_at = now;
    gn_alarm_within(ms->env->tick, GN_SPACES_SOON);
}

void gn_members_set_writer(struct gn_members *ms, const struct gn_id *id, const struct gn_id *writer)
{
    struct gn_member *m = find_record(ms, id);
    if (!m || gn_id_eq(&m->writer, writer) || gn_kv_writers_check(ms->writers, writer, 1) == GN_E_NOT_FOUND)
        return;
    const struct gn_id old_writer = m->writer;
    m->writer = *writer;
    ms->writers_unsaved = true;
    notify_observer(ms, m, &old_writer);
    gn_alarm_within(ms->env->tick, GN_SPACES_SOON);
}

size_t gn_members_reached(const struct gn_members *ms, struct gn_contact out[GN_MEMBERS_MAX], const struct gn_id *but)
{
    const gn_time_us now = gn_os_clock_now();
    const struct gn_member *peer = find_record(ms, but);
    const bool is_owner = peer && (peer->flags & GN_ROSTER_OWNER);
    size_t len = 0;
    for (size_t i = ms->known_len; i-- > 0 && len < GN_MEMBERS_MAX;) {
        const struct gn_member *m = ms->records[i];
        const bool is_recent =
            m->schedule.reach == GN_MEMBER_REACHED && now - m->schedule.synced_at < GN_MEMBERS_REPORT_AGE_MAX;
        const bool is_news =
            is_owner && (peer->schedule.synced_at == 0 || m->schedule.synced_at > peer->schedule.synced_at) &&
            (m->flags & (GN_ROSTER_SYNCED | GN_ROSTER_REMOVED | GN_ROSTER_FORGOTTEN)) == GN_ROSTER_SYNCED;
        if ((is_recent || is_news) && gn_addr_is_usable(&m->addr) && m != peer)
            out[len++] = (struct gn_contact){.id = m->id, .addr = m->addr};
    }
    return len;
}

/* ---- The stored facts ---- */

void gn_members_restore(struct gn_members *ms, const struct gn_member *member, const struct gn_member *stored)
{
    struct gn_member *m = edit_member(ms, member);
    m->writer = stored->writer;
    m->flags = stored->flags;
    m->listed_ms = stored->listed_ms;
    m->first_ms = stored->first_ms;
    m->saved_ms = m->last_ms = stored->last_ms;
    m->invitation = stored->invitation;
    m->release = stored->release;
}

bool gn_members_change_flags(struct gn_members *ms, const struct gn_member *member, unsigned set, unsigned cleared)
{
    const unsigned before = member->flags;
    edit_member(ms, member)->flags = (before & ~cleared) | set;
    return member->flags != before;
}

void gn_members_set_admission(struct gn_members *ms, const struct gn_member *member, uint64_t listed_ms,
                              struct gn_api_admission invitation)
{
    struct gn_member *m = edit_member(ms, member);
    m->listed_ms = listed_ms;
    m->invitation = invitation;
}

void gn_members_set_release(struct gn_members *ms, const struct gn_member *member, enum gn_kv_release release,
                            gn_wall_s at)
{
    struct gn_member *m = edit_member(ms, member);
    m->release = release;
    m->release_at = at;
}

void gn_members_set_profile(struct gn_members *ms, const struct gn_member *member, const struct gn_kv_profile *profile,
                            const struct gn_addr *addr)
{
    struct gn_member *m = edit_member(ms, member);
    m->profile = *profile;
    m->profile_addr = *addr;
}

/* A date that is too early could give a thief the next key, so this function returns the latest of the local time, the
 * members' time and the network's time. */
static uint64_t latest_time_ms(const struct gn_members *ms)
{
    const int64_t behind_ms = gn_members_clock_off(ms);
    return gn_time_max(gn_os_clock_wall_ms() + (behind_ms > 0 ? (uint64_t)behind_ms : 0),
                       gn_host_wall(ms->env->host) * 1000U);
}

bool gn_members_update_dates(struct gn_members *ms, const struct gn_member *member)
{
    struct gn_member *m = edit_member(ms, member);
    const gn_time_us contact_at = gn_time_max(m->heard_at, m->answered_at);
    /* A member whose writer key is in a table from an earlier release has synced with this node, too. */
    const bool is_first =
        m->first_ms == 0 && (m->heard_at || (m->flags & GN_ROSTER_INFORMED) || !gn_id_is_zero(&m->writer));
    if (m->listed_ms == 0)
        m->listed_ms = latest_time_ms(ms);
    if (is_first)
        m->first_ms = latest_time_ms(ms);
    /* A contact is dated only once, because the monotonic clock stops while the machine is suspended. */
    const uint64_t now_ms = gn_os_clock_wall_ms();
    if (m->first_ms > 0 && contact_at && (contact_at != m->dated_at || m->last_ms > now_ms)) {
        m->dated_at = contact_at;
        m->last_ms =
            gn_time_max(now_ms - (gn_os_clock_now() - contact_at) / GN_MS(1), gn_time_min(m->first_ms, now_ms));
    }
    return is_first || m->last_ms > m->saved_ms + (m->schedule.failures > 0 ? SAVE_AFTER_MS : SAVE_ANY_AFTER_MS);
}

void gn_members_note_saved(struct gn_members *ms, const struct gn_member *member)
{
    edit_member(ms, member)->saved_ms = member->last_ms;
}

/* ---- Queries about rekeys ---- */

void gn_members_want_query(struct gn_members *ms, const struct gn_member *member, bool is_wanted)
{
    edit_member(ms, member)->wants_query = is_wanted;
}

void gn_members_note_asked(struct gn_members *ms, const struct gn_member *member)
{
    struct gn_member *m = edit_member(ms, member);
    m->asked_at = gn_os_clock_now();
    m->attempts += m->attempts < ATTEMPTS_MAX;
    m->wants_query = false;
}

void gn_members_note_answered(struct gn_members *ms, const struct gn_member *member)
{
    edit_member(ms, member)->answered_at = gn_os_clock_now();
    notify_observer(ms, member, &member->writer);
}

void gn_members_reset_attempts(struct gn_members *ms)
{
    for (size_t i = 0; i < ms->known_len; i++)
        ms->records[i]->attempts = 0;
}

/* ---- Purges, and the probes of a folder ---- */

void gn_members_set_purge(struct gn_members *ms, const struct gn_member *member, struct gn_member_purge dates)
{
    edit_member(ms, member)->purge = dates;
}

void gn_members_set_probe(struct gn_members *ms, const struct gn_member *member, struct gn_probe *probe)
{
    struct gn_member *m = edit_member(ms, member);
    if (m->probe)
        ms->probe_free(m->probe);
    m->probe = probe;
}

void gn_members_set_awaited(struct gn_members *ms, const struct gn_member *member, bool is_awaited)
{
    edit_member(ms, member)->is_awaited = is_awaited;
}

/* ---- The active members ---- */

size_t gn_members_len(const struct gn_members *ms)
{
    return ms->len;
}

const struct gn_member *gn_members_at(const struct gn_members *ms, size_t i)
{
    GN_CHECK(i < ms->len);
    return ms->active[i];
}

const struct gn_member *gn_members_find(const struct gn_members *ms, const struct gn_id *id)
{
    const size_t i = index_in(ms->active, ms->len, id);
    return i < ms->len ? ms->active[i] : NULL;
}

static size_t count_active(const struct gn_members *ms, enum gn_member_reach reach)
{
    size_t count = 0;
    for (size_t i = 0; i < ms->len; i++)
        count += !ms->active[i]->candidate && ms->active[i]->schedule.reach == reach;
    return count;
}

static void deactivate(struct gn_members *ms, struct gn_member *m)
{
    const size_t i = index_in(ms->active, ms->len, &m->id);
    GN_CHECK(m->is_active && i < ms->len);
    gn_members_set_probe(ms, m, NULL);
    ms->active[i] = ms->active[--ms->len];
    m->is_active = false;
    ms->unsaved |= !m->candidate;
}

/* Returns true if the last sync with the member has failed, or if its response to the current sync is overdue. */
static bool is_unresponsive(const struct gn_member *m)
{
    return m->schedule.failures > 0 || (m->schedule.meeting && m->heard_at < m->schedule.begun_at &&
                                        gn_os_clock_now() - m->schedule.begun_at >= GN_MEMBERS_OVERDUE);
}

/* Returns true if one attempt to sync is pending. An owner syncs once with every reported member, which then reports
 * its own new members to that owner. */
static bool is_unmet(const struct gn_members *ms, const struct gn_member *m)
{
    return !m->schedule.meeting &&
           (m->schedule.polled_at || (ms->is_owner && ms->is_large && !m->candidate &&
                                      m->schedule.reach == GN_MEMBER_REPORTED && !(m->flags & GN_ROSTER_SYNCED)));
}

/* Returns true if the member may become inactive. */
static bool is_spare(const struct gn_members *ms, const struct gn_member *m)
{
    if (m->is_neighbour || m->schedule.must_sync || is_unmet(ms, m))
        return false;
    if (is_unresponsive(m))
        return !m->is_awaited; /* The probe of an awaited member must time out first. */
    return !m->schedule.meeting && m->pushes == 0 && !m->wants_query &&
           (m->schedule.reach == GN_MEMBER_REPORTED ||
            (!m->schedule.behind && gn_os_clock_now() - m->listed_at >= LINGER));
}

static unsigned count_misses(const struct gn_member *m)
{
    return m->schedule.failures + is_unresponsive(m);
}

/* Activates the member if a slot is free or spare. The spare member with the most misses loses its slot. */
static void activate(struct gn_members *ms, struct gn_member *m)
{
    struct gn_member *worst = NULL;
    if (m->is_active)
        return;
    if (m->schedule.reach == GN_MEMBER_DORMANT)
        set_reach(m, GN_MEMBER_REPORTED);
    for (size_t i = 0; ms->len == GN_MEMBERS_MAX && i < ms->len; i++)
        if (is_spare(ms, ms->active[i]) && (!worst || count_misses(ms->active[i]) > count_misses(worst)))
            worst = ms->active[i];
    if (worst)
        deactivate(ms, worst);
    if (ms->len == GN_MEMBERS_MAX)
        return;
    GN_CHECK(index_in(ms->active, ms->len, &m->id) == ms->len);
    ms->active[ms->len++] = m;
    m->is_active = m->schedule.behind = true;
    m->listed_at = gn_os_clock_now();
    m->schedule.after = 0;
    ms->unsaved |= !m->candidate;
    gn_alarm_within(ms->env->tick, GN_SPACES_SOON);
}

bool gn_members_activate_now(struct gn_members *ms, const struct gn_member *member)
{
    struct gn_member *m = edit_member(ms, member);
    for (size_t i = 0; !m->is_active && ms->len == GN_MEMBERS_MAX && i < ms->len; i++) {
        struct gn_member *other = ms->active[i];
        const bool is_idle = !other->schedule.behind && !other->schedule.meeting && other->pushes == 0;
        if (!other->is_neighbour && !other->schedule.must_sync && !(other->is_awaited && m->is_awaited) &&
            (is_idle || is_unresponsive(other)))
            deactivate(ms, other);
    }
    if (m->is_active || ms->len == GN_MEMBERS_MAX)
        return m->is_active;
    if (m->schedule.failures > 0) /* Earlier failures would cost the member its slot before it is dialled. */
        set_reach(m, GN_MEMBER_REPORTED);
    activate(ms, m);
    return true;
}

void gn_members_require_sync(struct gn_members *ms, const struct gn_member *member)
{
    struct gn_member *m = edit_member(ms, member);
    m->schedule.must_sync = true;
    (void)gn_members_activate_now(ms, m); /* Otherwise a later tick activates the member. */
    gn_members_want(ms, &m->id, false);
}

static struct gn_member *add_member(struct gn_members *ms, const struct gn_contact *contact, bool candidate)
{
    const bool has_addr = gn_addr_is_usable(&contact->addr);
    /* A member that is connected through a relay has no address that could be stored. It is dialled by its id. */
    const bool by_id = gn_addr_is_relayed(&contact->addr) || contact->addr.family == GN_ADDR_NONE;
    struct gn_member *m = has_addr || by_id ? enrol_peer(ms, &contact->id, !candidate) : NULL;
    if (m && has_addr) {
        ms->unsaved |= m->is_active && !m->candidate && !gn_addr_eq(&m->addr, &contact->addr);
        m->addr = contact->addr;
        gn_links_hint(gn_host_links(ms->env->host), contact);
    }
    if (m)
        activate(ms, m);
    return m;
}

void gn_members_add(struct gn_members *ms, const struct gn_contact *contact)
{
    (void)add_member(ms, contact, false);
}

void gn_members_add_inviter(struct gn_members *ms, const struct gn_contact *contact)
{
    struct gn_member *m = add_member(ms, contact, false);
    if (m)
        m->schedule.must_sync |= !m->schedule.synced_at;
}

void gn_members_set_neighbour(struct gn_members *ms, const struct gn_contact *peer, bool is_neighbour)
{
    struct gn_member *m = find_record(ms, &peer->id);
    if (m && (m->flags & GN_ROSTER_FORGOTTEN) && !m->is_active && gn_os_clock_now() - m->listed_at < LINGER)
        return; /* A departing node stays in the topic until it exits. A node that has returned starts a sync itself. */
    if (is_neighbour)
        m = add_member(ms, peer, true);
    if (!m)
        return;
    m->is_neighbour = is_neighbour;
    if (!is_neighbour)
        m->listed_at = m->schedule.active_at = gn_os_clock_now();
    if (is_neighbour || !m->candidate) /* The sync with a lost neighbour shows whether that member has died. */
        gn_members_want(ms, &peer->id, is_neighbour);
}

void gn_members_clear_neighbours(struct gn_members *ms)
{
    for (size_t i = 0; i < ms->records_len; i++) {
        struct gn_member *m = ms->records[i];
        m->listed_at = m->is_neighbour ? gn_os_clock_now() : m->listed_at;
        m->is_neighbour = false;
    }
}

bool gn_members_remove(struct gn_members *ms, const struct gn_id *id)
{
    struct gn_member *m = find_record(ms, id);
    if (!m)
        return false;
    const bool was_active = m->is_active;
    if (was_active) {
        deactivate(ms, m);
        gn_alarm_soon(ms->env->tick);
    }
    set_reach(m, GN_MEMBER_DORMANT);
    m->listed_at = gn_os_clock_now();
    m->schedule.polled_at = 0;
    m->is_neighbour = m->schedule.must_sync = m->is_awaited = false;
    return was_active;
}

void gn_members_forget(struct gn_members *ms, const struct gn_member *member)
{
    struct gn_member *m = edit_member(ms, member);
    (void)gn_members_remove(ms, &m->id);
    m->flags |= GN_ROSTER_FORGOTTEN;
    m->heard_at = 0; /* Only a later contact ends this state. */
}

/* An overdue member is replaced only while an operation needs many members. On an overloaded network, all responses
 * are overdue, and further dials would add to the load. */
static bool is_available(const struct gn_members *ms, const struct gn_member *m)
{
    return seems_live(m) && (gn_os_clock_now() >= ms->wide_until || !is_unresponsive(m));
}

/* Activates the live member with the most recent news. Returns false if that has not added a live active member. */
static bool recruit_member(struct gn_members *ms)
{
    struct gn_member *best = NULL;
    bool has_slot = ms->len < GN_MEMBERS_MAX;
    for (size_t i = 0; i < ms->len; i++)
        has_slot |= is_unresponsive(ms->active[i]) && is_spare(ms, ms->active[i]);
    for (size_t i = 0; has_slot && i < ms->known_len; i++) {
        struct gn_member *m = ms->records[i];
        if (!m->is_active && is_available(ms, m) &&
            (!best || gn_time_max(m->listed_at, m->schedule.synced_at) >=
                          gn_time_max(best->listed_at, best->schedule.synced_at)))
            best = m;
    }
    if (!best)
        return false;
    activate(ms, best);
    GN_CHECK(best->is_active);
    return true;
}

/* Brings the number of live active members as close to `target` as possible. */
static void balance_active(struct gn_members *ms, size_t target)
{
    size_t live = 0;
    for (size_t i = 0; i < ms->len; i++)
        live += is_available(ms, ms->active[i]);
    while (live < target && recruit_member(ms))
        live++;
    for (size_t i = ms->len; i-- > 0;) {
        struct gn_member *m = ms->active[i];
        if ((m->candidate ? m->schedule.failures > 0 : is_available(ms, m) && live > target) && is_spare(ms, m)) {
            live -= is_available(ms, m);
            deactivate(ms, m);
        }
    }
}

void gn_members_widen(struct gn_members *ms)
{
    const gn_time_us now = gn_os_clock_now();
    if (now >= ms->wide_until)
        balance_active(ms, GN_MEMBERS_MAX);
    ms->wide_until = now + LINGER;
}

static void schedule_owner_syncs(struct gn_members *ms, gn_time_us now)
{
    ms->owner_sync_at = now + OWNER_SYNC_INTERVAL;
    for (size_t i = 0; ms->known_len > GN_MEMBERS_MAX && i < ms->known_len; i++) {
        struct gn_member *m = ms->records[i];
        if ((m->flags & (GN_ROSTER_OWNER | GN_ROSTER_REMOVED | GN_ROSTER_FORGOTTEN)) == GN_ROSTER_OWNER)
            gn_members_require_sync(ms, m);
    }
}

void gn_members_tick(struct gn_members *ms, bool is_owner)
{
    const gn_time_us now = gn_os_clock_now();
    size_t live = 0;
    if (now >= ms->owner_sync_at)
        schedule_owner_syncs(ms, now);
    for (size_t i = 0; i < ms->known_len && live <= GN_MEMBERS_MAX; i++)
        live += seems_live(ms->records[i]);
    ms->is_large = live > GN_MEMBERS_MAX;
    ms->is_owner = is_owner;
    ms->neighbours = 0;
    for (size_t i = 0; i < ms->len; i++)
        ms->neighbours += ms->active[i]->is_neighbour && ms->active[i]->schedule.reach == GN_MEMBER_REACHED;
    if (ms->scan_left == 0 || ms->scan_left > ms->records_len)
        ms->scan_left = ms->records_len;
    for (unsigned i = 0; i < GN_MEMBERS_SCAN_MAX && ms->scan_left > 0; i++) {
        struct gn_member *m = ms->records[--ms->scan_left];
        check_member(ms, m);
        ms->hurried_left -= ms->hurried_left > 0;
        if (m->schedule.polled_at && !m->schedule.meeting) {
            m->schedule.behind = true;
            m->schedule.after = 0;
            ms->hurried_left = ms->records_len;
        }
        if (m->is_neighbour || m->schedule.must_sync)
            activate(ms, m);
        else if (is_unmet(ms, m))
            (void)gn_members_activate_now(ms, m); /* Otherwise the next pass tries again. */
        else if (m->candidate && !m->is_active && !m->release_at)
            free_record(ms, m);
    }
    if (ms->hurried_left > 0)
        gn_alarm_within(ms->env->tick, GN_SPACES_SOON);
    balance_active(ms, !ms->is_large || now < ms->wide_until ? GN_MEMBERS_MAX : GN_MEMBERS_MIN);
}

bool gn_members_is_large(const struct gn_members *ms)
{
    return ms->is_large;
}

bool gn_members_needs(const struct gn_members *ms, const struct gn_id *id)
{
    const struct gn_member *m = find_record(ms, id);
    const bool needs_all = !ms->is_large || ms->is_owner || gn_os_clock_now() < ms->wide_until;
    return m && (needs_all || m->schedule.must_sync || m->schedule.polled_at || m->is_awaited);
}

size_t gn_members_save(struct gn_members *ms, char text[GN_MEMBERS_TEXT_MAX])
{
    size_t len = 0;
    for (size_t i = 0; ms->unsaved && i < ms->len; i++) {
        char line[GN_CONTACT_TEXT_MAX];
        if (ms->active[i]->candidate)
            continue;
        if (gn_addr_is_usable(&ms->active[i]->addr))
            gn_contact_print(line, &(struct gn_contact){.id = ms->active[i]->id, .addr = ms->active[i]->addr});
        else
            gn_id_print(line, &ms->active[i]->id); /* Earlier releases skip a line without an address. */
        const size_t line_len = strlen(line);
        GN_CHECK(len + line_len < GN_MEMBERS_TEXT_MAX);
        memcpy(text + len, line, line_len);
        len += line_len;
        text[len++] = '\n';
    }
    if (ms->unsaved && len == 0) /* An empty line replaces the saved list after the last member was removed. */
        text[len++] = '\n';
    ms->unsaved = false;
    return len;
}

void gn_members_load(struct gn_members *ms, struct gn_slice text)
{
    while (text.len > 0) {
        const uint8_t *end = memchr(text.data, '\n', text.len);
        const size_t len = end ? (size_t)(end - text.data) : text.len;
        struct gn_contact c = {.addr.family = GN_ADDR_NONE};
        if (gn_id_parse(&c.id, (const char *)text.data, len) == GN_OK ||
            gn_contact_parse(&c, (const char *)text.data, len) == GN_OK)
            gn_members_add(ms, &c);
        text = gn_slice_of(text.data + len + (end ? 1 : 0), text.len - len - (end ? 1 : 0));
    }
    ms->unsaved = false;
}

size_t gn_members_save_writers(struct gn_members *ms, uint8_t out[GN_MEMBERS_WRITERS_MAX])
{
    struct gn_writer w;
    gn_writer_init(&w, out, GN_MEMBERS_WRITERS_MAX);
    for (size_t i = 0; ms->writers_unsaved && i < ms->len; i++) {
        gn_writer_bytes(&w, ms->active[i]->id.b, GN_ID_BYTES);
        gn_writer_bytes(&w, ms->active[i]->writer.b, GN_ID_BYTES);
    }
    ms->writers_unsaved = false;
    return w.len;
}

void gn_members_load_writers(struct gn_members *ms, struct gn_slice bytes)
{
    struct gn_reader r;
    gn_reader_init(&r, bytes);
    while (gn_reader_left(&r) >= 2U * sizeof(struct gn_id)) {
        struct gn_id id, writer;
        gn_reader_copy(&r, id.b, GN_ID_BYTES);
        gn_reader_copy(&r, writer.b, GN_ID_BYTES);
        const struct gn_member *m = gn_members_find(ms, &id);
        if (m && gn_id_is_zero(&m->writer))
            gn_members_set_writer(ms, &id, &writer);
    }
    ms->writers_unsaved = false;
}

/* ---- Scheduling syncs ---- */

bool gn_members_is_partner(const struct gn_members *ms, const struct gn_member *m)
{
    const bool has_problem =
        m->schedule.reach != GN_MEMBER_REACHED || m->equal_at != m->schedule.synced_at || m->last.is_incomplete;
    return m->is_neighbour || has_problem || ms->neighbours < GN_MEMBERS_MIN;
}

void gn_members_changed(struct gn_members *ms, const struct gn_id *by)
{
    const gn_time_us now = gn_os_clock_now();
    for (size_t i = 0; i < ms->len; i++) {
        struct gn_member *m = ms->active[i];
        m->schedule.active_at = now;
        if (by && (gn_id_eq(&m->id, by) || !gn_members_is_partner(ms, m)))
            continue;
        if (!by || !m->schedule.behind) {
            m->schedule.forward_by = by ? now + FORWARD_DELAY_MAX : 0;
            m->schedule.forward_since = now;
        }
        if (by && (!m->schedule.behind || now < m->schedule.forward_by))
            m->schedule.after = gn_time_max(
                m->schedule.after, now + gn_rng_jitter(ms->env->rng, gn_time_max(FORWARD_DELAY, 2U * m->rtt), 50));
        m->schedule.behind = true;
    }
    if (!by)
        gn_alarm_within(ms->env->tick, GN_SPACES_SOON);
}

void gn_members_changed_in_bulk(struct gn_members *ms, const struct gn_id *by)
{
    for (size_t i = 0; i < ms->len; i++)
        if (ms->active[i]->schedule.forward_by != 0)
            ms->active[i]->schedule.forward_by = ms->active[i]->schedule.forward_since + FORWARD_DELAY_BULK_MAX;
    gn_members_changed(ms, by);
}

void gn_members_note_mark(struct gn_members *ms, uint64_t mark)
{
    const gn_time_us now = gn_os_clock_now();
    for (size_t i = 0; i < ms->known_len; i++) {
        struct gn_member *m = ms->records[i];
        if (m->schedule.differs_at || (m->equal_at ? m->mark == mark : !m->is_active))
            continue;
        m->schedule.differs_at = m->schedule.active_at =
            now; /* A partner is then synced within the shortest interval. */
    }
}

void gn_members_check_lagging(struct gn_members *ms)
{
    for (size_t i = 0; i < ms->len; i++) {
        const struct gn_member *m = ms->active[i];
        if (m->schedule.differs_at && gn_os_clock_now() - m->schedule.differs_at >= LAG_MAX && !m->schedule.meeting &&
            !gn_members_is_partner(ms, m))
            gn_members_want(ms, &m->id, false);
    }
}

void gn_members_note_activity(struct gn_members *ms)
{
    const gn_time_us now = gn_os_clock_now();
    for (size_t i = 0; i < ms->len; i++)
        ms->active[i]->schedule.active_at = now;
}

void gn_members_want(struct gn_members *ms, const struct gn_id *id, bool at_once)
{
    struct gn_member *m = find_record(ms, id);
    if (!m)
        return;
    m->schedule.behind = true;
    m->schedule.forward_by = 0;
    if (at_once)
        m->schedule.after = 0;
    gn_alarm_within(ms->env->tick, GN_SPACES_SOON);
}

void gn_members_retry(struct gn_members *ms)
{
    for (size_t i = 0; i < ms->len; i++) {
        struct gn_member *m = ms->active[i];
        m->schedule.behind = true;
        m->schedule.after = m->ping_at = m->schedule.forward_by = 0;
        m->schedule.failures = m->schedule.failures > 0;
        m->schedule.lost_at = gn_os_clock_now();
    }
    gn_alarm_within(ms->env->tick, GN_SPACES_SOON);
}

void gn_members_hurry(struct gn_members *ms, const struct gn_id *id, uint64_t change)
{
    struct gn_member *m = find_record(ms, id);
    if (!m || m->has >= change)
        return;
    m->schedule.behind = true;
    m->schedule.forward_by = 0;
    if (m->schedule.failures == 0)
        m->schedule.after = 0;
    gn_alarm_within(ms->env->tick, GN_SPACES_SOON);
}

void gn_members_pushing(struct gn_members *ms, const struct gn_id *id)
{
    struct gn_member *m = find_record(ms, id);
    GN_CHECK(m != NULL);
    m->pushes++;
}

void gn_members_pushed(struct gn_members *ms, const struct gn_id *id, uint64_t change, enum gn_err err)
{
    struct gn_member *m = find_record(ms, id);
    if (!m)
        return;
    m->pushes -= m->pushes > 0;
    if (!err) {
        gn_members_note_has(ms, id, change);
        return;
    }
    m->push_after = gn_os_clock_now() + (err == GN_E_REFUSED ? NO_PUSH : err == GN_E_LIMIT ? NO_PUSH_SLOW : PAUSE);
    gn_members_hurry(ms, id, change);
}

void gn_members_set_pushed_part(struct gn_members *ms, const struct gn_member *member, uint64_t change)
{
    edit_member(ms, member)->pushed_part = change;
}

void gn_members_note_departure_sent(struct gn_members *ms, const struct gn_member *member)
{
    edit_member(ms, member)->knows_departure = true;
}

size_t gn_members_have(const struct gn_members *ms, uint64_t change)
{
    size_t have = 0;
    for (size_t i = 0; i < ms->len; i++)
        have +=
            ms->active[i]->has >= change && ms->active[i]->schedule.reach != GN_MEMBER_REFUSING; /* It may have left. */
    return have;
}

gn_time_us gn_members_sync_interval(const struct gn_member *m)
{
    /* The interval is the time for which the space had been idle at the last sync, so it doubles with each sync. */
    const gn_time_us idle = m->schedule.failures == 0 && m->schedule.synced_at > m->schedule.active_at
                                ? m->schedule.synced_at - m->schedule.active_at
                                : 0;
    return gn_time_min(gn_time_max(idle, SYNC_INTERVAL), IDLE_SYNC_INTERVAL);
}

bool gn_members_were_offline(const struct gn_members *ms)
{
    const gn_time_us now = gn_os_clock_now();
    for (size_t i = 0; i < ms->len; i++) {
        const struct gn_member *m = ms->active[i];
        if (m->schedule.synced_at && now - m->schedule.synced_at <= gn_members_sync_interval(m) + OFFLINE_AFTER)
            return false;
    }
    return true;
}

void gn_members_set_left_out(struct gn_members *ms, bool is_left_out)
{
    ms->is_left_out = is_left_out;
}

static bool is_isolated(const struct gn_members *ms)
{
    return !ms->is_left_out && count_active(ms, GN_MEMBER_REACHED) < GN_MEMBERS_MIN;
}

static bool is_sync_wanted(const struct gn_members *ms, const struct gn_member *m, gn_time_us now)
{
    /* A node that reaches enough members relies on pings, and on a returning member to make contact. */
    if (m->schedule.reach == GN_MEMBER_UNREACHABLE && m->schedule.after != 0 && !m->schedule.must_sync &&
        now - m->schedule.begun_at < IDLE_SYNC_INTERVAL && m->schedule.silent && !is_isolated(ms))
        return false;
    return now >= m->schedule.after &&
           (m->schedule.behind || now - m->schedule.synced_at >= gn_members_sync_interval(m));
}

/* Returns true if the next sync with the member is a spot check, or is not urgent and needs a new connection. */
static bool needs_turn(const struct gn_members *ms, const struct gn_member *m, gn_time_us now)
{
    if (!gn_members_is_partner(ms, m))
        return !m->schedule.behind;
    const bool is_urgent =
        m->schedule.failures == 0
            ? m->schedule.behind || m->schedule.differs_at || !m->schedule.synced_at
            : m->schedule.after == 0 || (now - m->schedule.lost_at < FRESH_OUTAGE && is_isolated(ms));
    return !is_urgent && !gn_links_connected(gn_host_links(ms->env->host), &m->id);
}

/* The claim to the next turn grows with the wait. A member that has failed less often is more likely to respond. */
static gn_time_us claim_to_turn(const struct gn_member *m, gn_time_us now)
{
    return (now - gn_time_max(m->schedule.begun_at, m->schedule.synced_at)) /
           (m->schedule.must_sync ? 1U : m->schedule.failures + 1U);
}

bool gn_members_is_due(const struct gn_members *ms, const struct gn_member *m)
{
    const gn_time_us now = gn_os_clock_now();
    if (!is_sync_wanted(ms, m, now))
        return false;
    if (!needs_turn(ms, m, now))
        return true;
    if (ms->turn_at && now - ms->turn_at < (is_isolated(ms) ? ISOLATED_TURN_PAUSE : TURN_PAUSE))
        return false;
    for (size_t i = 0; i < ms->len; i++) {
        const struct gn_member *other = ms->active[i];
        if (!other->schedule.meeting && claim_to_turn(other, now) > claim_to_turn(m, now) &&
            is_sync_wanted(ms, other, now) && needs_turn(ms, other, now))
            return false;
    }
    return true;
}

void gn_members_begin(struct gn_members *ms, const struct gn_id *id)
{
    struct gn_member *m = find_record(ms, id);
    GN_CHECK(m && m->is_active);
    if (needs_turn(ms, m, gn_os_clock_now()))
        ms->turn_at = gn_os_clock_now();
    m->schedule.behind = false;
    m->schedule.forward_by = 0;
    m->schedule.meeting = true;
    m->schedule.begun_at = gn_os_clock_now();
}

void gn_members_set_meeting(struct gn_members *ms, const struct gn_id *id, bool meeting)
{
    struct gn_member *m = find_record(ms, id);
    if (m)
        m->schedule.meeting = meeting;
}

void gn_members_heard(struct gn_members *ms, const struct gn_id *id, gn_time_us rtt)
{
    struct gn_member *m = find_record(ms, id);
    if (!m)
        return;
    m->heard_at = gn_os_clock_now();
    m->rtt = rtt;
    notify_observer(ms, m, &m->writer);
}

void gn_members_synced(struct gn_members *ms, const struct gn_id *id, const struct gn_member_sync *sync)
{
    const gn_time_us now = gn_os_clock_now();
    struct gn_member *m = enrol_peer(ms, id, true);
    if (!ms->has_completed && !sync->cut && !sync->is_incomplete && sync->refused_here == GN_KV_REFUSALS) {
        ms->has_completed = true;
        gn_alarm_soon(ms->env->tick); /* Requests may be waiting for the first sync. */
    }
    if (!m)
        return;
    /* A ticket need not lead to an owner. Unless an owner learns of the new member, a rekey would lock it out. */
    if (sync->is_incomplete && !m->schedule.synced_at)
        ms->owner_sync_at = gn_time_min(ms->owner_sync_at, now + JOIN_REPORT_DELAY);
    const bool was_settled = m->schedule.reach == GN_MEMBER_REACHED;
    m->returned_at = m->schedule.failures > 0 ? now : m->returned_at;
    /* A session that began while this replica was incomplete cannot have completed the member's replica. */
    m->schedule.behind |= sync->cut || (sync->is_incomplete && sync->began_at < ms->complete_since);
    set_reach(m, GN_MEMBER_REACHED);
    m->schedule.silent = m->schedule.must_sync = false;
    m->schedule.polled_at = 0;
    if (sync->refused_here != m->last.refused_here)
        gn_alarm_soon(ms->env->tick); /* The tick saves the refusal, which a crash would otherwise erase. */
    m->last = *sync;
    m->schedule.synced_at = now;
    if (!sync->cut && !sync->refused_there && sync->refused_here == GN_KV_REFUSALS) {
        m->equal_at = now;
        m->mark = sync->mark;
        m->schedule.differs_at = 0;
    } else if (sync->refused_there && !m->schedule.differs_at) {
        m->schedule.differs_at = now; /* The refused entry may have been written while the previous sync was ending. */
    }
    if (m->equal_at != now || !was_settled)
        m->schedule.active_at = now;
    m->schedule.after = now + PAUSE;
    notify_observer(ms, m, &m->writer);
    if (m->schedule.behind)
        gn_alarm_within(ms->env->tick, GN_SPACES_SOON);
}

void gn_members_postponed(struct gn_members *ms, const struct gn_id *id)
{
    struct gn_member *m = find_record(ms, id);
    if (!m || m->candidate) {
        gn_members_failed(ms, id, GN_E_REFUSED);
        return;
    }
    if (is_failure(m->schedule.reach))
        set_reach(m, GN_MEMBER_REPORTED);
    m->schedule.behind = true;
    m->schedule.silent = false;
    m->schedule.polled_at = 0;
    m->schedule.after = gn_os_clock_now() + gn_rng_jitter(ms->env->rng, gn_time_max(GN_SECONDS(1), m->rtt), 25);
}

static void schedule_retry(const struct gn_members *ms, struct gn_member *m, gn_time_us now)
{
    const bool is_recent =
        m->schedule.reach == GN_MEMBER_UNREACHABLE && !m->candidate && now - m->schedule.lost_at < RECENT_OUTAGE;
    const gn_time_us first = gn_time_max(GN_SECONDS(1), m->rtt);
    const gn_time_us pause =
        gn_delay_doubled(first, m->schedule.failures - 1U, is_recent ? RECENT_BACKOFF_MAX : BACKOFF_MAX);
    m->schedule.after = now + gn_rng_jitter(ms->env->rng, pause, 25);
}

void gn_members_failed(struct gn_members *ms, const struct gn_id *id, enum gn_err err)
{
    const gn_time_us now = gn_os_clock_now();
    struct gn_member *m = find_record(ms, id);
    if (!m)
        return;
    m->schedule.behind = true;
    if (m->schedule.begun_at >=
        m->schedule.polled_at) /* The member may have returned since an earlier attempt began. */
        m->schedule.polled_at = 0;
    m->refusing_since = m->schedule.reach == GN_MEMBER_REFUSING ? m->refusing_since : now;
    m->refused_at = err == GN_E_REFUSED ? now : m->refused_at;
    if (m->schedule.failures == 0) {
        m->schedule.lost_at = now;
        /* Allow writes to be pushed to this member again, because it may come back with a newer release that
         * supports that. */
        m->push_after = 0;
    }
    set_reach(m, err == GN_E_REFUSED ? GN_MEMBER_REFUSING : GN_MEMBER_UNREACHABLE);
    schedule_retry(ms, m, now);
    notify_observer(ms, m, &m->writer);
}

void gn_members_share_attempt(struct gn_members *ms, const struct gn_member *other)
{
    struct gn_member *m = find_record(ms, &other->id);
    if (!m || m == other || m->schedule.reach != GN_MEMBER_UNREACHABLE || m->schedule.meeting)
        return;
    if (other->schedule.failures == 0) {
        gn_members_want(ms, &m->id, true);
    } else if (m->schedule.after != 0 && !m->schedule.must_sync) {
        m->schedule.begun_at = gn_time_max(m->schedule.begun_at, other->schedule.begun_at);
        m->schedule.failures =
            m->schedule.failures > other->schedule.failures ? m->schedule.failures : other->schedule.failures;
        schedule_retry(ms, m, gn_os_clock_now());
    }
}

enum gn_kv_refusal gn_members_why_incomplete(const struct gn_members *ms)
{
    enum gn_kv_refusal why = GN_KV_REFUSALS;
    gn_time_us equal_at = 0;
    for (size_t i = 0; i < ms->len; i++)
        if (!ms->active[i]->last.is_incomplete)
            equal_at = gn_time_max(equal_at, ms->active[i]->equal_at);
    for (size_t i = 0; i < ms->len; i++) {
        const struct gn_member *m = ms->active[i];
        /* Ignore an unreachable member's last sync if a later sync with a complete member found the replicas equal. */
        if (m->last.refused_here != GN_KV_REFUSALS && (m->schedule.failures == 0 || m->schedule.synced_at > equal_at))
            why = why == GN_KV_REFUSALS || why == GN_KV_REFUSED_WRITER ? m->last.refused_here : why;
    }
    return why;
}

void gn_members_note_has(struct gn_members *ms, const struct gn_id *id, uint64_t change)
{
    struct gn_member *m = find_record(ms, id);
    if (!m || change <= m->has)
        return;
    m->has = change;
    gn_alarm_soon(ms->env->tick); /* A write may be waiting for this acknowledgement. */
}

/* ---- The first sync ---- */

void gn_members_set_incomplete(struct gn_members *ms, bool incomplete)
{
    if (ms->is_incomplete && !incomplete)
        ms->complete_since = gn_os_clock_now();
    ms->is_incomplete = incomplete;
    for (size_t i = 0; i < ms->len && !incomplete; i++)
        if (ms->active[i]->last.is_incomplete)
            gn_members_want(ms, &ms->active[i]->id, false);
}

bool gn_members_is_incomplete(const struct gn_members *ms)
{
    return ms->is_incomplete;
}

bool gn_members_have_completed(const struct gn_members *ms)
{
    return ms->has_completed;
}

size_t gn_members_mark_founders(struct gn_members *ms)
{
    size_t count = 0;
    for (size_t i = 0; i < ms->known_len; i++) {
        ms->records[i]->is_founder = ms->records[i]->schedule.reach == GN_MEMBER_REACHED;
        count += ms->records[i]->is_founder;
    }
    return count;
}

/* ---- Unreachable members ---- */

bool gn_members_is_listed(const struct gn_member *m)
{
    return m->is_active || !(m->flags & (GN_ROSTER_REMOVED | GN_ROSTER_FORGOTTEN));
}

size_t gn_members_count_listed(const struct gn_members *ms)
{
    size_t count = 0;
    for (size_t i = 0; i < ms->known_len; i++)
        count += gn_members_is_listed(ms->records[i]);
    return count;
}

bool gn_members_has_left(const struct gn_member *m)
{
    return (m->flags & (GN_ROSTER_REMOVED | GN_ROSTER_FORGOTTEN | GN_ROSTER_LEFT)) ||
           (m->schedule.reach == GN_MEMBER_REFUSING &&
            m->refused_at >= gn_time_max(m->refusing_since, m->heard_at) + LEFT_AFTER);
}

bool gn_members_is_sought(const struct gn_member *m)
{
    const gn_time_us now = gn_os_clock_now();
    if (m->schedule.reach == GN_MEMBER_UNREACHABLE)
        return now - m->schedule.lost_at < LONG_OUTAGE;
    return m->schedule.failures > 0 || m->schedule.silent ||
           (m->returned_at && !m->is_neighbour && now - m->returned_at < LINGER);
}

void gn_members_poll(struct gn_members *ms)
{
    const gn_time_us now = gn_os_clock_now();
    for (size_t i = 0; i < ms->known_len; i++) {
        struct gn_member *m = ms->records[i];
        if (gn_members_is_listed(m))
            m->schedule.polled_at = m->ping_at = now;
    }
    ms->hurried_left = ms->known_len > 0 ? ms->records_len : 0;
    gn_alarm_soon(ms->env->tick);
}

/* In a large space, hardly any recipient of a notice would be tracking the member. */
const struct gn_member *gn_members_take_suspect(struct gn_members *ms)
{
    for (size_t i = 0; !ms->is_large && i < ms->len; i++) {
        struct gn_member *m = ms->active[i];
        if (m->schedule.silent && m->suspected_at < m->schedule.synced_at) {
            m->suspected_at = gn_os_clock_now();
            return m;
        }
    }
    return NULL;
}

void gn_members_suspect(struct gn_members *ms, const struct gn_id *id)
{
    const gn_time_us now = gn_os_clock_now();
    struct gn_member *m = find_record(ms, id);
    if (!m || !m->is_active || (m->suspected_at && now - m->suspected_at < SYNC_INTERVAL))
        return;
    m->suspected_at = now;
    gn_members_want(ms, id, false);
}

bool gn_members_is_lost(const struct gn_member *m, bool silent)
{
    return gn_os_clock_now() >= m->ping_at && (m->schedule.failures > 0 || silent);
}

void gn_members_pinged(struct gn_members *ms, const struct gn_id *id)
{
    const gn_time_us now = gn_os_clock_now();
    struct gn_member *m = find_record(ms, id);
    GN_CHECK(m != NULL);
    const gn_time_us lost_for = m->schedule.failures > 0 ? now - m->schedule.lost_at : 0;
    const size_t lost = count_active(ms, GN_MEMBER_UNREACHABLE) + count_active(ms, GN_MEMBER_REFUSING);
    const gn_time_us least = lost > 1 ? (lost - 1U) * PING_SPACING : PING_MIN;
    const gn_time_us every = gn_time_max(gn_time_min(lost_for / PING_DIVISOR, PING_MAX), least);
    m->ping_at = now + gn_rng_jitter(ms->env->rng, every, 25);
}

/* A ping response triggers a sync only if the member had not responded before. A member that responds to pings but
 * refuses to sync is retried with the normal back-off. */
void gn_members_ponged(struct gn_members *ms, const struct gn_contact *member, bool answered, bool was_cut)
{
    struct gn_member *m = find_record(ms, &member->id);
    if (!m || !m->is_active)
        return;
    if (answered && (was_cut || m->schedule.silent)) {
        (void)add_member(ms, member, m->candidate); /* Remember the address that responded. */
        gn_members_want(ms, &member->id, true);
    }
    m->schedule.silent = !answered;
}

/* ---- Clock comparison ---- */

/* Returns how many milliseconds the member's clock is ahead of the local clock. A correction of the local clock
 * takes effect immediately. */
static int64_t ahead_ms(const struct gn_member *m)
{
    return m->clock_ms - gn_os_clock_booted_ms();
}

bool gn_members_note_clock(struct gn_members *ms, const struct gn_id *id, const struct gn_kv_event *event)
{
    struct gn_member *m = find_record(ms, id);
    const int64_t before = gn_members_clock_off(ms);
    if (!m || (event->type != GN_KV_EVENT_CLOCK && !gn_kv_clock_agrees(event->clock_ms)))
        /* A member's time that differs from the local clock is accepted only if a writer has signed it in a CLOCK
         * frame. */
        return false;
    m->clock_known = true;
    const int64_t ms_ahead = event->clock_ms < CLOCK_MS_MAX ? event->clock_ms : CLOCK_MS_MAX;
    m->clock_ms = (ms_ahead > -CLOCK_MS_MAX ? ms_ahead : -CLOCK_MS_MAX) + gn_os_clock_booted_ms();
    m->clock_by = event->writer;
    return before == 0 && gn_members_clock_off(ms) != 0;
}

/* Returns true if the member has a vote on whether the local clock is wrong. A clock that agrees always counts. A
 * clock that disagrees counts only for a reachable writer, so that a read-only or offline member cannot block local
 * writes. */
static bool counts_for_clock(const struct gn_members *ms, const struct gn_member *m)
{
    return m->clock_known &&
           (gn_kv_clock_agrees(ahead_ms(m)) ||
            (m->schedule.failures == 0 &&
             !gn_kv_writers_check(ms->writers, &m->clock_by, gn_kv_version_at(gn_os_clock_wall_ms()))));
}

int64_t gn_members_clock_off(const struct gn_members *ms)
{
    size_t known = 0, ahead = 0, behind = 0;
    int64_t one_ahead = 0, one_behind = 0;
    for (size_t i = 0; i < ms->len; i++) {
        const struct gn_member *m = ms->active[i];
        if (!counts_for_clock(ms, m))
            continue;
        const int64_t off_ms = ahead_ms(m);
        known++;
        if (gn_kv_clock_agrees(off_ms))
            continue;
        if (off_ms < 0) { /* The local clock is ahead of the member's clock. */
            ahead++;
            one_ahead = off_ms;
        } else {
            behind++;
            one_behind = off_ms;
        }
    }
    /* The local clock has a vote unless the network's time contradicts it, so one slow member blocks no writes. */
    if (ahead > 0 && ahead * 2U > known + (gn_host_wall(ms->env->host) + GN_KV_DRIFT_MS / 1000U > gn_os_clock_wall()))
        return one_ahead;
    return behind * 2U > known ? one_behind : 0;
}

int gn_members_vote_ahead(const struct gn_members *ms, int64_t ms_ahead)
{
    const int64_t limit = gn_os_clock_booted_ms() + ms_ahead;
    const uint64_t now = gn_kv_version_at(gn_os_clock_wall_ms());
    int votes = 0;
    for (size_t i = 0; i < ms->len; i++) {
        const struct gn_member *m = ms->active[i];
        if (m->clock_known && m->schedule.failures == 0 && gn_kv_writers_check(ms->writers, &m->clock_by, now) == GN_OK)
            votes += m->clock_ms > limit ? 1 : -1;
    }
    return votes;
}

bool gn_members_share_clock(const struct gn_members *ms, const struct gn_id *writer)
{
    for (size_t i = 0; i < ms->len; i++) {
        const struct gn_member *m = ms->active[i];
        if (m->clock_known && gn_kv_clock_agrees(ahead_ms(m)) && gn_id_eq(&m->writer, writer))
            return gn_kv_writers_check(ms->writers, writer, gn_kv_version_at(gn_os_clock_wall_ms())) == GN_OK;
    }
    return false;
}
