/* overlay/kad/table/merge.c - detects that silent peers have returned together, and then has the updates republished.
 */
#include "overlay/kad/table/merge.h"

#include "overlay/kad/kad.h"
#include "overlay/kad/publish/publish.h"
#include "overlay/kad/publish/region.h"
#include "overlay/kad/table/failed_peers.h"

#define SILENT_MAX 32U
#define GROUP_MIN 3U /* A read compares three copies, so fewer outdated holders cannot mislead it. */
/* A partition may have begun this long before a peer first timed out. */
#define UNNOTICED_US GN_MINUTES(1)
#define LOST_TOGETHER_US GN_MINUTES(2)
#define RETURN_TOGETHER_US GN_SECONDS(20)
#define PROBE_MIN_US GN_SECONDS(5)
#define PROBE_MAX_US GN_MINUTES(1)
#define PROBE_FOR_US GN_HOURS(1) /* After this long, only rejoin.h looks for the other side. */
#define SAMPLE_PINGS 2U
#define SAMPLE_EVERY_US GN_SECONDS(30)
#define SURVEY_EVERY_US GN_MINUTES(1)
#define IDLE_S 2U
#define PASS_DELAY_US GN_SECONDS(2)
#define PASS_GAP_MIN_US GN_SECONDS(20)
#define PASS_LASTS_US GN_MINUTES(1)
#define PASSES_LONG 3U
#define LONG_PARTITION_US GN_SECONDS(20) /* By this time, peers have removed each other from their routing tables. */

struct silent_peer {
    gn_book_handle contact; /* The list holds a reference. */
    gn_time_us since;
};

struct gn_merge {
    struct gn_timer timer;
    struct silent_peer silent[SILENT_MAX];
    unsigned silent_len;
    gn_time_us updated_at;                     /* Time of the latest update. */
    gn_time_us probe_at, sample_at, survey_at; /* The earliest times of the next pings of each kind. */
    /* The peers that have returned since `returned_at`: their number, and the time of their earliest timeout. */
    unsigned returned;
    gn_time_us returned_at, returned_since;
    /* A pass republishes the records that were updated after `updates_since`. */
    unsigned passes_left;
    gn_time_us pass_at, pass_began, updates_since;
};

/* ---- Silent peers ---- */

static bool may_lack_updates(const struct gn_merge *m, const struct silent_peer *p)
{
    return gn_time_add(m->updated_at, UNNOTICED_US) >= p->since;
}

/* Writes the indexes of the peers that are worth a ping to `out`, and returns their number. */
static unsigned list_awaited(const struct gn_kad *k, uint8_t out[SILENT_MAX])
{
    const struct gn_merge *m = k->merge;
    unsigned len = 0;

    for (unsigned i = 0; i < m->silent_len; i++) {
        if (may_lack_updates(m, &m->silent[i]) && gn_time_sub(k->now, m->silent[i].since) < PROBE_FOR_US) {
            out[len++] = (uint8_t)i;
        }
    }
    return len;
}

static void arm_merge_timer(struct gn_kad *k)
{
    struct gn_merge *m = k->merge;
    uint8_t awaited[SILENT_MAX];
    const gn_time_us probe_at = list_awaited(k, awaited) >= GROUP_MIN ? m->probe_at : GN_TIME_NEVER;
    const gn_time_us due = gn_time_min(probe_at, m->pass_at);

    if (due == GN_TIME_NEVER) {
        gn_timer_cancel(&k->timers, &m->timer);
    } else {
        gn_timer_set(&k->timers, &m->timer, due);
    }
}

static unsigned find_silent(const struct gn_kad *k, const struct gn_id *id)
{
    const struct gn_merge *m = k->merge;
    unsigned at = 0;

    while (at < m->silent_len && !gn_id_eq(&gn_book_get(k->book, m->silent[at].contact)->id, id)) {
        at++;
    }
    return at;
}

static void remove_silent(struct gn_kad *k, unsigned at)
{
    struct gn_merge *m = k->merge;

    gn_book_drop(k->book, m->silent[at].contact);
    m->silent[at] = m->silent[--m->silent_len];
}

/* Returns false if the peer is already listed or memory runs out. */
static bool add_silent(struct gn_kad *k, const struct gn_contact *c)
{
    struct gn_merge *m = k->merge;
    gn_book_handle h;

    if (gn_id_is_zero(&c->id) || find_silent(k, &c->id) < m->silent_len || gn_book_take(k->book, &h, c) != GN_OK) {
        return false;
    }
    if (m->silent_len == SILENT_MAX) {
        remove_silent(k, (unsigned)gn_rng_below(k->env->rng, SILENT_MAX));
    }
    m->silent[m->silent_len++] = (struct silent_peer){.contact = h, .since = k->now};
    m->probe_at = gn_time_min(gn_time_max(m->probe_at, k->now), gn_time_add(k->now, PROBE_MIN_US));
    return true;
}

/* Allocates the state. The peers that were lost earlier count as silent, because lookups no longer query them. */
static bool begin_tracking(struct gn_kad *k)
{
    gn_book_handle lost[GN_LOST_PEERS_FAILED];
    const size_t len = gn_lost_peers_list(k, lost, GN_LOST_PEERS_FAILED);

    k->merge = gn_alloc_zeroed(k->env->alloc, 1, sizeof *k->merge);
    if (!k->merge) {
        return false;
    }
    gn_timer_init(&k->merge->timer, GN_KAD_TIMER_MERGE);
    k->merge->pass_at = GN_TIME_NEVER;
    for (size_t i = 0; i < len; i++) {
        const struct gn_contact c = *gn_book_get(k->book, lost[i]);

        if (!gn_lost_peers_is_live(k, &c)) {
            (void)add_silent(k, &c);
        }
    }
    return true;
}

void gn_merge_fini(struct gn_kad *k)
{
    if (!k->merge) {
        return;
    }
    while (k->merge->silent_len > 0) {
        remove_silent(k, 0);
    }
    gn_timer_cancel(&k->timers, &k->merge->timer);
    gn_alloc_free(k->env->alloc, k->merge);
    k->merge = NULL;
}

void gn_merge_note_update(struct gn_kad *k, bool held)
{
    if (!k->merge && !begin_tracking(k)) {
        return; /* Memory ran out. Key transfer and read repair still spread the update. */
    }
    k->merge->updated_at = k->now;
    if (held && k->now >= k->merge->sample_at) {
        k->merge->sample_at = gn_time_add(k->now, SAMPLE_EVERY_US);
        gn_candidates_ping_neighbours(k, SAMPLE_PINGS, IDLE_S);
    }
    arm_merge_timer(k);
}

void gn_merge_note_timeout(struct gn_kad *k, const struct gn_contact *c)
{
    struct gn_merge *m = k->merge;

    if (!m || !add_silent(k, c)) {
        return;
    }
    /* One silent peer may be the first sign of a partition, so the other neighbours are checked as well. */
    if (gn_time_sub(k->now, m->updated_at) < UNNOTICED_US && k->now >= m->survey_at) {
        m->survey_at = gn_time_add(k->now, SURVEY_EVERY_US);
        gn_candidates_ping_neighbours(k, GN_KAD_K, IDLE_S);
    }
    arm_merge_timer(k);
}

/* Pings one silent peer. The interval grows with the time since a peer last fell silent. */
static void probe_silent_peer(struct gn_kad *k)
{
    struct gn_merge *m = k->merge;
    uint8_t awaited[SILENT_MAX];
    const unsigned len = list_awaited(k, awaited);
    gn_time_us latest = 0;

    if (len < GROUP_MIN) {
        return;
    }
    for (unsigned i = 0; i < len; i++) {
        latest = gn_time_max(latest, m->silent[awaited[i]].since);
    }
    m->probe_at = gn_time_add(k->now, gn_time_min(PROBE_MIN_US + gn_time_sub(k->now, latest) / 16U, PROBE_MAX_US));
    (void)gn_candidates_ping(k, m->silent[awaited[gn_rng_below(k->env->rng, len)]].contact, GN_WHY_SUSPECT);
}

/* ---- Merging ---- */

/* Schedules the passes for a partition that this node first noticed at `since`. */
static void schedule_passes(struct gn_kad *k, gn_time_us since)
{
    struct gn_merge *m = k->merge;
    const unsigned passes = gn_time_sub(k->now, since) >= LONG_PARTITION_US ? PASSES_LONG : 1U;
    const gn_time_us began = gn_time_sub(since, UNNOTICED_US);
    const gn_time_us earliest = m->pass_began != 0 ? gn_time_add(m->pass_began, PASS_GAP_MIN_US) : 0;

    m->updates_since = m->passes_left > 0 ? gn_time_min(m->updates_since, began) : began;
    m->passes_left = passes > m->passes_left ? passes : m->passes_left;
    m->pass_at = gn_time_min(m->pass_at, gn_time_max(gn_time_add(k->now, PASS_DELAY_US), earliest));
}

static void run_pass(struct gn_kad *k)
{
    struct gn_merge *m = k->merge;
    const gn_wall_s ago_s = gn_time_sub(k->now, m->updates_since) / GN_SECONDS(1);

    GN_LOG(k->env->log, GN_LOG_INFO, "kad.merge", GN_F_U64("window_s", ago_s));
    m->pass_began = k->now;
    m->passes_left--;
    m->pass_at = m->passes_left == 0 ? GN_TIME_NEVER : gn_time_add(k->now, GN_SECONDS(m->passes_left > 1U ? 40 : 120));
    /* Both lists describe only this node's side of the partition. */
    gn_failed_peers_fini(k);
    gn_region_drop(k);
    gn_publish_updates(k->publish, gn_time_sub(k->wall, ago_s), k->now, k->wall);
}

void gn_merge_note_heard(struct gn_kad *k, const struct gn_contact *c)
{
    struct gn_merge *m = k->merge;
    const unsigned at = m ? find_silent(k, &c->id) : 0;

    if (!m || at == m->silent_len) {
        return;
    }
    const struct silent_peer back = m->silent[at];
    remove_silent(k, at);
    if (!may_lack_updates(m, &back)) {
        return;
    }
    if (m->returned == 0 || gn_time_sub(k->now, m->returned_at) > RETURN_TOGETHER_US) {
        m->returned = 0;
        m->returned_at = k->now;
        m->returned_since = back.since;
        for (unsigned i = 0; i < m->silent_len; i++) {
            const gn_time_us since = m->silent[i].since;

            if (gn_time_max(since, back.since) - gn_time_min(since, back.since) <= LOST_TOGETHER_US) {
                (void)gn_candidates_ping(k, m->silent[i].contact, GN_WHY_SUSPECT);
            }
        }
    }
    m->returned_since = gn_time_min(m->returned_since, back.since);
    if (++m->returned >= GROUP_MIN) {
        schedule_passes(k, m->returned_since);
    }
    arm_merge_timer(k);
}

void gn_merge_note_rejoined(struct gn_kad *k)
{
    struct gn_merge *m = k->merge;

    if (!m || m->silent_len < GROUP_MIN) {
        return;
    }
    for (unsigned i = 0; i < m->silent_len; i++) {
        if (may_lack_updates(m, &m->silent[i])) {
            schedule_passes(k, m->silent[i].since);
        }
    }
    arm_merge_timer(k);
}

bool gn_merge_is_running(const struct gn_kad *k)
{
    return k->merge && k->merge->pass_began != 0 && gn_time_sub(k->now, k->merge->pass_began) < PASS_LASTS_US;
}

void gn_merge_timer(struct gn_kad *k)
{
    if (k->now >= k->merge->pass_at) {
        run_pass(k);
    }
    if (k->now >= k->merge->probe_at) {
        probe_silent_peer(k);
    }
    arm_merge_timer(k);
}
