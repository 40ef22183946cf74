/* node/spaces/members.c - the table of a space's other members. */
#include "node/spaces/members.h"

#include <string.h>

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
#define FAILURES_MAX 16U
#define PING_MIN GN_SECONDS(1)
/* Longest interval between pings, so that members sync within 30 s after a partition has healed. */
#define PING_MAX GN_SECONDS(15)
#define NO_PUSH GN_MINUTES(10)
#define NO_PUSH_SLOW GN_SECONDS(10)  /* Pause after a large push has timed out, for example on a slow connection. */
#define PING_DIVISOR 32U             /* The ping interval is the length of the outage divided by this number. */
#define CLOCK_MS_MAX (INT64_MAX / 4) /* Reported clock offsets are clamped to this value to prevent overflow. */

struct gn_members {
    const struct gn_spaces_env *env;
    const struct gn_kv_writers *writers;
    struct gn_member items[GN_MEMBERS_MAX];
    size_t len;
    bool unsaved, writers_unsaved;
    bool is_incomplete, has_completed;
    gn_members_observer_fn observer;
    void *observer_data;
};

struct gn_members *gn_members_new(const struct gn_spaces_env *env, const struct gn_kv_writers *writers)
{
    struct gn_members *ms = gn_alloc_zeroed(env->alloc, 1, sizeof *ms);
    if (ms)
        *ms = (struct gn_members){.env = env, .writers = writers};
    return ms;
}

void gn_members_free(struct gn_members *ms)
{
    if (ms)
        gn_alloc_free(ms->env->alloc, ms);
}

void gn_members_observe(struct gn_members *ms, gn_members_observer_fn observer, void *data)
{
    ms->observer = observer;
    ms->observer_data = data;
}

static void notify_observer(const struct gn_members *ms, const struct gn_member *news)
{
    if (ms->observer)
        ms->observer(ms->observer_data, news);
}

/* ---- The list of members ---- */

size_t gn_members_len(const struct gn_members *ms)
{
    return ms->len;
}

const struct gn_member *gn_members_at(const struct gn_members *ms, size_t i)
{
    GN_CHECK(i < ms->len);
    return &ms->items[i];
}

const struct gn_member *gn_members_find(const struct gn_members *ms, const struct gn_id *id)
{
    for (size_t i = 0; i < ms->len; i++)
        if (gn_id_eq(&ms->items[i].id, id))
            return &ms->items[i];
    return NULL;
}

static struct gn_member *find_member(struct gn_members *ms, const struct gn_id *id)
{
    const struct gn_member *m = gn_members_find(ms, id);
    return m ? &ms->items[m - ms->items] : NULL;
}

static bool is_worse(const struct gn_member *a, const struct gn_member *b)
{
    return a->candidate != b->candidate ? a->candidate : a->failures > b->failures;
}

/* Returns a table entry for a new member. If the table is full, it evicts a peer whose membership is unproven, or
 * otherwise the member that has failed most often. Returns NULL if no member may be evicted. */
static struct gn_member *find_member_slot(struct gn_members *ms, bool for_candidate)
{
    struct gn_member *worst = NULL;
    if (ms->len < GN_MEMBERS_MAX)
        return &ms->items[ms->len++];
    for (size_t i = 0; i < ms->len; i++) {
        struct gn_member *m = &ms->items[i];
        if ((!worst || is_worse(m, worst)) && !m->meeting)
            worst = m;
    }
    if (!worst)
        return NULL;
    const bool evictable =
        for_candidate ? worst->candidate && worst->failures > 0 : worst->candidate || worst->failures > 0;
    return evictable ? worst : NULL;
}

static void add_member(struct gn_members *ms, const struct gn_contact *contact, bool candidate)
{
    struct gn_member *m = find_member(ms, &contact->id);
    const bool has_addr = gn_addr_is_usable(&contact->addr);
    /* A member that is connected through a relay has no address that could be stored. It is dialled by its id. */
    const bool by_id = gn_addr_is_relayed(&contact->addr) || contact->addr.family == GN_ADDR_NONE;
    if (gn_id_eq(&contact->id, gn_host_id(ms->env->host)) || (!has_addr && !by_id))
        return;
    if (!m) {
        m = find_member_slot(ms, candidate);
        if (!m && !candidate)
            notify_observer(ms, &(struct gn_member){.id = contact->id});
        if (!m)
            return;
        *m = (struct gn_member){
            .id = contact->id, .behind = true, .candidate = true, .last.refused_here = GN_KV_REFUSALS};
        gn_alarm_within(ms->env->tick, GN_SPACES_SOON);
    }
    const bool changed = m->candidate || (has_addr && !gn_addr_eq(&m->addr, &contact->addr));
    m->candidate &= candidate;
    ms->unsaved |= changed && !m->candidate;
    if (!has_addr)
        return;
    m->addr = contact->addr;
    gn_links_hint(gn_host_links(ms->env->host), contact);
}

void gn_members_add(struct gn_members *ms, const struct gn_contact *contact)
{
    add_member(ms, contact, false);
}

void gn_members_add_candidate(struct gn_members *ms, const struct gn_contact *contact)
{
    add_member(ms, contact, true);
}

bool gn_members_remove(struct gn_members *ms, const struct gn_id *id)
{
    struct gn_member *m = find_member(ms, id);
    if (!m)
        return false;
    *m = ms->items[--ms->len];
    ms->unsaved = true;
    gn_alarm_soon(ms->env->tick);
    return true;
}

void gn_members_set_writer(struct gn_members *ms, const struct gn_id *id, const struct gn_id *writer)
{
    struct gn_member *m = find_member(ms, id);
    if ((m && gn_id_eq(&m->writer, writer)) || gn_kv_writers_check(ms->writers, writer, 1) == GN_E_NOT_FOUND)
        return;
    if (!m || !m->candidate)
        notify_observer(ms, &(struct gn_member){.id = *id, .writer = *writer});
    if (!m)
        return;
    m->writer = *writer;
    ms->writers_unsaved = true;
    gn_alarm_within(ms->env->tick, GN_SPACES_SOON);
}

size_t gn_members_reached(const struct gn_members *ms, struct gn_contact out[GN_MEMBERS_MAX], const struct gn_id *but)
{
    size_t len = 0;
    for (size_t i = 0; i < ms->len; i++) {
        const struct gn_member *m = &ms->items[i];
        if (m->synced_at && m->failures == 0 && gn_addr_is_usable(&m->addr) && !gn_id_eq(&m->id, but))
            out[len++] = (struct gn_contact){.id = m->id, .addr = m->addr};
    }
    return len;
}

size_t gn_members_save(struct gn_members *ms, char text[GN_MEMBERS_TEXT_MAX])
{
    size_t len = 0;
    for (size_t i = 0; ms->unsaved && i < ms->len; i++) {
        char line[GN_CONTACT_TEXT_MAX];
        if (ms->items[i].candidate)
            continue;
        if (gn_addr_is_usable(&ms->items[i].addr))
            gn_contact_print(line, &(struct gn_contact){.id = ms->items[i].id, .addr = ms->items[i].addr});
        else
            gn_id_print(line, &ms->items[i].id); /* Earlier releases skip a line without an address. */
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
        gn_writer_bytes(&w, ms->items[i].id.b, GN_ID_BYTES);
        gn_writer_bytes(&w, ms->items[i].writer.b, GN_ID_BYTES);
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
        if (find_member(ms, &id))
            gn_members_set_writer(ms, &id, &writer);
    }
    ms->writers_unsaved = false;
}

/* ---- Scheduling syncs ---- */

void gn_members_changed(struct gn_members *ms, const struct gn_id *by)
{
    const gn_time_us now = gn_os_clock_now();
    for (size_t i = 0; i < ms->len; i++) {
        struct gn_member *m = &ms->items[i];
        m->active_at = now;
        if (by && gn_id_eq(&m->id, by))
            continue;
        if (!by || !m->behind) {
            m->forward_by = by ? now + FORWARD_DELAY_MAX : 0;
            m->forward_since = now;
        }
        if (by && (!m->behind || now < m->forward_by))
            m->after =
                gn_time_max(m->after, now + gn_rng_jitter(ms->env->rng, gn_time_max(FORWARD_DELAY, 2U * m->rtt), 50));
        m->behind = true;
    }
    if (!by)
        gn_alarm_within(ms->env->tick, GN_SPACES_SOON);
}

void gn_members_changed_in_bulk(struct gn_members *ms, const struct gn_id *by)
{
    for (size_t i = 0; i < ms->len; i++)
        if (ms->items[i].forward_by != 0)
            ms->items[i].forward_by = ms->items[i].forward_since + FORWARD_DELAY_BULK_MAX;
    gn_members_changed(ms, by);
}

void gn_members_note_mark(struct gn_members *ms, uint64_t mark)
{
    const gn_time_us now = gn_os_clock_now();
    for (size_t i = 0; i < ms->len; i++) {
        struct gn_member *m = &ms->items[i];
        if (m->differs_at || (m->equal_at && m->mark == mark))
            continue;
        m->differs_at = m->active_at = now; /* A sync then follows within the shortest interval, and ends the lag. */
    }
}

void gn_members_note_activity(struct gn_members *ms, const struct gn_id *id)
{
    const gn_time_us now = gn_os_clock_now();
    for (size_t i = 0; i < ms->len; i++)
        if (!id || gn_id_eq(&ms->items[i].id, id))
            ms->items[i].active_at = now;
}

void gn_members_want(struct gn_members *ms, const struct gn_id *id, bool at_once)
{
    struct gn_member *m = find_member(ms, id);
    if (!m)
        return;
    m->behind = true;
    m->forward_by = 0;
    if (at_once)
        m->after = 0;
    gn_alarm_within(ms->env->tick, GN_SPACES_SOON);
}

void gn_members_retry(struct gn_members *ms)
{
    for (size_t i = 0; i < ms->len; i++) {
        struct gn_member *m = &ms->items[i];
        m->behind = true;
        m->after = m->ping_at = m->forward_by = 0;
        m->failures = m->failures > 0;
        m->lost_at = gn_os_clock_now();
    }
    gn_alarm_within(ms->env->tick, GN_SPACES_SOON);
}

void gn_members_hurry(struct gn_members *ms, const struct gn_id *id, uint64_t change)
{
    struct gn_member *m = find_member(ms, id);
    if (!m || m->has >= change)
        return;
    m->behind = true;
    m->forward_by = 0;
    if (m->failures == 0)
        m->after = 0;
    gn_alarm_within(ms->env->tick, GN_SPACES_SOON);
}

void gn_members_pushing(struct gn_members *ms, const struct gn_id *id)
{
    struct gn_member *m = find_member(ms, id);
    GN_CHECK(m != NULL);
    m->pushes++;
}

void gn_members_pushed(struct gn_members *ms, const struct gn_id *id, uint64_t change, enum gn_err err)
{
    struct gn_member *m = find_member(ms, id);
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

size_t gn_members_have(const struct gn_members *ms, uint64_t change)
{
    size_t have = 0;
    for (size_t i = 0; i < ms->len; i++)
        have += ms->items[i].has >= change;
    return have;
}

gn_time_us gn_members_sync_interval(const struct gn_member *m)
{
    /* The interval is the time for which the space had been idle at the last sync, so it doubles with each sync. */
    const gn_time_us idle = m->failures == 0 && m->synced_at > m->active_at ? m->synced_at - m->active_at : 0;
    return gn_time_min(gn_time_max(idle, SYNC_INTERVAL), IDLE_SYNC_INTERVAL);
}

bool gn_members_were_offline(const struct gn_members *ms)
{
    const gn_time_us now = gn_os_clock_now();
    for (size_t i = 0; i < ms->len; i++) {
        const struct gn_member *m = &ms->items[i];
        if (m->synced_at && now - m->synced_at <= gn_members_sync_interval(m) + OFFLINE_AFTER)
            return false;
    }
    return true;
}

bool gn_members_is_due(const struct gn_member *m)
{
    const gn_time_us now = gn_os_clock_now();
    return now >= m->after && (m->behind || now - m->synced_at >= gn_members_sync_interval(m));
}

void gn_members_begin(struct gn_members *ms, const struct gn_id *id)
{
    struct gn_member *m = find_member(ms, id);
    GN_CHECK(m != NULL);
    m->behind = false;
    m->forward_by = 0;
    m->meeting = true;
    m->begun_at = gn_os_clock_now();
}

void gn_members_set_meeting(struct gn_members *ms, const struct gn_id *id, bool meeting)
{
    struct gn_member *m = find_member(ms, id);
    if (m)
        m->meeting = meeting;
}

void gn_members_heard(struct gn_members *ms, const struct gn_id *id, gn_time_us rtt)
{
    struct gn_member *m = find_member(ms, id);
    if (!m) {
        notify_observer(ms, &(struct gn_member){.id = *id, .heard_at = gn_os_clock_now()});
        return;
    }
    m->heard_at = gn_os_clock_now();
    m->rtt = rtt;
}

void gn_members_synced(struct gn_members *ms, const struct gn_id *id, const struct gn_member_sync *sync)
{
    const gn_time_us now = gn_os_clock_now();
    struct gn_member *m = find_member(ms, id);
    if (!ms->has_completed && !sync->cut && !sync->is_incomplete && sync->refused_here == GN_KV_REFUSALS) {
        ms->has_completed = true;
        gn_alarm_soon(ms->env->tick); /* Requests may be waiting for the first sync. */
    }
    if (!m) {
        notify_observer(ms, &(struct gn_member){.id = *id, .synced_at = now});
        return;
    }
    const bool was_settled = m->synced_at && m->failures == 0;
    m->behind |= sync->cut;
    m->failures = 0;
    m->silent = false;
    m->last = *sync;
    m->synced_at = now;
    if (!sync->cut && !sync->refused_there && sync->refused_here == GN_KV_REFUSALS) {
        m->equal_at = now;
        m->mark = sync->mark;
        m->differs_at = 0;
    } else if (sync->refused_there && !m->differs_at) {
        m->differs_at = now; /* The refused entry may have been written while the previous sync was ending. */
    }
    if (m->equal_at != now || !was_settled)
        m->active_at = now;
    m->after = now + PAUSE;
    if (m->behind)
        gn_alarm_within(ms->env->tick, GN_SPACES_SOON);
}

void gn_members_failed(struct gn_members *ms, const struct gn_id *id, enum gn_err err)
{
    const gn_time_us now = gn_os_clock_now();
    struct gn_member *m = find_member(ms, id);
    if (!m)
        return;
    m->behind = true;
    m->refused_at = err == GN_E_REFUSED ? now : m->refused_at;
    m->is_refusing = err == GN_E_REFUSED;
    if (m->failures == 0) {
        m->lost_at = now;
        /* Allow writes to be pushed to this member again, because it may come back with a newer release that
         * supports that. */
        m->push_after = 0;
    }
    m->failures += m->failures < FAILURES_MAX;
    const bool is_recent = err != GN_E_REFUSED && !m->candidate && now - m->lost_at < RECENT_OUTAGE;
    const gn_time_us first = gn_time_max(GN_SECONDS(1), m->rtt);
    const gn_time_us pause = gn_delay_doubled(first, m->failures - 1U, is_recent ? RECENT_BACKOFF_MAX : BACKOFF_MAX);
    m->after = now + gn_rng_jitter(ms->env->rng, pause, 25);
    GN_CHECK(m->failures > 0 && m->lost_at > 0);
}

enum gn_kv_refusal gn_members_why_incomplete(const struct gn_members *ms)
{
    gn_time_us equal_at = 0;
    for (size_t i = 0; i < ms->len; i++)
        equal_at = gn_time_max(equal_at, ms->items[i].equal_at);
    for (size_t i = 0; i < ms->len; i++) {
        const struct gn_member *m = &ms->items[i];
        /* Ignore an unreachable member's last sync if a later sync with any member found the replicas equal. */
        if (m->last.refused_here != GN_KV_REFUSALS && (m->failures == 0 || m->synced_at > equal_at))
            return m->last.refused_here;
    }
    return GN_KV_REFUSALS;
}

void gn_members_note_has(struct gn_members *ms, const struct gn_id *id, uint64_t change)
{
    struct gn_member *m = find_member(ms, id);
    if (!m || change <= m->has)
        return;
    m->has = change;
    gn_alarm_soon(ms->env->tick); /* A write may be waiting for this acknowledgement. */
}

/* ---- The first sync ---- */

void gn_members_set_incomplete(struct gn_members *ms, bool incomplete)
{
    ms->is_incomplete = incomplete;
    for (size_t i = 0; i < ms->len && !incomplete; i++)
        if (ms->items[i].last.is_incomplete)
            gn_members_want(ms, &ms->items[i].id, false);
}

bool gn_members_is_incomplete(const struct gn_members *ms)
{
    return ms->is_incomplete;
}

bool gn_members_have_completed(const struct gn_members *ms)
{
    return ms->has_completed;
}

/* ---- Unreachable members ---- */

bool gn_members_is_lost(const struct gn_member *m, bool silent)
{
    return gn_os_clock_now() >= m->ping_at && (m->failures > 0 || silent);
}

void gn_members_pinged(struct gn_members *ms, const struct gn_id *id)
{
    const gn_time_us now = gn_os_clock_now();
    struct gn_member *m = find_member(ms, id);
    GN_CHECK(m != NULL);
    const gn_time_us lost_for = m->failures > 0 ? now - m->lost_at : 0;
    const gn_time_us every = gn_time_min(gn_time_max(lost_for / PING_DIVISOR, PING_MIN), PING_MAX);
    m->ping_at = now + gn_rng_jitter(ms->env->rng, every, 25);
}

/* A ping response triggers a sync only if the member had not responded before. A member that responds to pings but
 * refuses to sync is retried with the normal back-off. */
void gn_members_ponged(struct gn_members *ms, const struct gn_contact *member, bool answered, bool was_cut)
{
    struct gn_member *m = find_member(ms, &member->id);
    if (!m)
        return;
    if (answered && (was_cut || m->silent)) {
        add_member(ms, member, m->candidate); /* Remember the address that responded. */
        gn_members_want(ms, &member->id, true);
    }
    m->silent = !answered;
}

/* ---- Clock comparison ---- */

int64_t gn_members_clock_ms(void)
{
    return (int64_t)gn_os_clock_wall_ms() - (int64_t)(gn_os_clock_boot() / GN_MS(1));
}

/* Returns how many milliseconds the member's clock is ahead of the local clock. A correction of the local clock
 * takes effect immediately. */
static int64_t ahead_ms(const struct gn_member *m)
{
    return m->clock_ms - gn_members_clock_ms();
}

bool gn_members_note_clock(struct gn_members *ms, const struct gn_id *id, const struct gn_kv_event *event)
{
    struct gn_member *m = find_member(ms, id);
    const int64_t before = gn_members_clock_off(ms);
    if (!m || (event->type != GN_KV_EVENT_CLOCK && !gn_kv_clock_agrees(event->clock_ms)))
        /* A member's time that differs from the local clock is accepted only if a writer has signed it in a CLOCK
         * frame. */
        return false;
    m->clock_known = true;
    const int64_t ms_ahead = event->clock_ms < CLOCK_MS_MAX ? event->clock_ms : CLOCK_MS_MAX;
    m->clock_ms = (ms_ahead > -CLOCK_MS_MAX ? ms_ahead : -CLOCK_MS_MAX) + gn_members_clock_ms();
    m->clock_by = event->writer;
    return before == 0 && gn_members_clock_off(ms) != 0;
}

/* Returns true if the member has a vote on whether the local clock is wrong. A clock that agrees always counts. A
 * clock that disagrees counts only for a reachable writer, so that a read-only or offline member cannot block local
 * writes. */
static bool counts_for_clock(const struct gn_members *ms, const struct gn_member *m)
{
    return m->clock_known && (gn_kv_clock_agrees(ahead_ms(m)) ||
                              (m->failures == 0 && !gn_kv_writers_check(ms->writers, &m->clock_by,
                                                                        gn_kv_version_at(gn_os_clock_wall_ms()))));
}

int64_t gn_members_clock_off(const struct gn_members *ms)
{
    size_t known = 0, ahead = 0, behind = 0;
    int64_t one_ahead = 0, one_behind = 0;
    for (size_t i = 0; i < ms->len; i++) {
        const struct gn_member *m = &ms->items[i];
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
    if (ahead * 2U > known)
        return one_ahead;
    return behind * 2U > known ? one_behind : 0;
}
