/* sim/models/spaces/trial.c - simulates the members of a space, with their users, disks, syncs and faults. */
#include "sim/models/spaces/trial.h"

#include <string.h>

#include "base/check.h"
#include "sim/engine/draw.h"
#include "sim/engine/meter.h"
#include "sim/engine/wheel.h"
#include "sim/models/spaces/talk.h"

#define WALL_MS UINT64_C(1800000000000) /* Unix time in milliseconds at virtual time 0. */
/* The run ends with this period without writes or faults, so that the replicas can converge. */
#define QUIET GN_SECONDS(60)
#define USER_EVERY GN_MS(400)
#define SYNC_EVERY GN_SECONDS(2)
#define FAULT_EVERY GN_SECONDS(6)
#define COMMIT_WITHIN GN_MS(50)
#define DOWN_FOR GN_SECONDS(5)
/* Maximum clock error in either direction. Any two clocks then differ by less than GN_KV_DRIFT_MS. */
#define SKEW_MS 140000U
#define GRAIN GN_MS(50) /* Users act at multiples of this time, which provokes writes with equal versions. */
#define TALKS_MAX 32U
#define NEWS_MAX 1024U
#define NEWS_LOST_PPM 100000U
#define OPEN_MAX 64U
#define CRASH_PPM 5000U
#define DURATION_MIN GN_MINUTES(2)
#define DURATION_MAX GN_HOURS(24 * 7)

enum what { WHAT_USER = 1, WHAT_COMMIT, WHAT_START_SYNC, WHAT_SYNC, WHAT_NEWS, WHAT_FAULT, WHAT_START };

struct member {
    struct gn_krep replica;
    bool up, committing;
    uint32_t side; /* The member's side of the partition. */
    uint32_t life;
    int64_t skew_ms;
    uint64_t known[GN_KREP_KEYS]; /* The version of each key that the user read last. */
    size_t open[OPEN_MAX]; /* The member's writes that are not yet committed, as indexes into the history of writes. */
    size_t open_len;
};

struct sync_session {
    struct gn_ktalk *talk; /* The running sync session, or NULL if this entry is unused. */
    uint32_t members[2], lives[2];
};

struct news {
    struct gn_krep_row row;
    uint32_t uses;
};

struct gn_ktrial {
    struct gn_meter all;   /* Counts all memory, including the history used for checking. */
    struct gn_meter meter; /* Counts only the memory of the members. */
    struct gn_wheel wheel;
    struct gn_khist history;
    struct member *members;
    uint32_t nodes, seq;
    uint64_t draws;
    gn_time_us now, end;
    struct sync_session talks[TALKS_MAX];
    struct news *news;
    enum gn_err err;
    struct gn_ktrial_report report;
};

static uint64_t draw_kv_trial(struct gn_ktrial *t)
{
    return gn_draw(t->report.seed, 0, GN_DRAW_WORKLOAD, t->draws++);
}

static uint32_t draw_kv_below(struct gn_ktrial *t, uint32_t bound)
{
    return gn_draw_below(draw_kv_trial(t), bound);
}

static uint64_t wall_of(const struct gn_ktrial *t, const struct member *m)
{
    return (uint64_t)((int64_t)(WALL_MS + t->now / 1000U) + m->skew_ms);
}

static void schedule_event(struct gn_ktrial *t, gn_time_us after, uint32_t to, enum what what, uint32_t which)
{
    const struct gn_event e = {.at = t->now + after, .to = to, .seq = t->seq++, .ref = (uint32_t)what << 24U | which};
    if (!t->err)
        t->err = gn_wheel_push(&t->wheel, &e);
}

static bool is_quiet(const struct gn_ktrial *t)
{
    return t->now + QUIET >= t->end;
}

static bool can_sync(const struct member *a, const struct member *b)
{
    return a->up && b->up && a->side == b->side && a != b;
}

/* ---- Writing and reading ---- */

static void commit_writes(struct gn_ktrial *t, struct member *m)
{
    gn_krep_commit(&m->replica);
    m->committing = false;
    for (size_t i = 0; i < m->open_len; i++)
        gn_khist_acked(&t->history, t->now, m->open[i]);
    t->report.acknowledged += m->open_len;
    m->open_len = 0;
}

static void commit_soon(struct gn_ktrial *t, uint32_t at)
{
    struct member *m = &t->members[at];
    if (!m->committing)
        schedule_event(t, draw_kv_below(t, COMMIT_WITHIN) + 1U, at, WHAT_COMMIT, m->life & 0xffffffU);
    m->committing = true;
}

/* Gossips a new entry to every reachable member, with some random loss. */
static void broadcast_row(struct gn_ktrial *t, uint32_t from, const struct gn_krep_row *row)
{
    uint32_t slot = 0;
    while (slot < NEWS_MAX && t->news[slot].uses > 0)
        slot++;
    if (slot == NEWS_MAX)
        return; /* The broadcast of the entry is dropped. A later sync will deliver the entry. */
    t->news[slot].row = *row;
    for (uint32_t i = 0; i < t->nodes; i++) {
        if (!can_sync(&t->members[from], &t->members[i]) || gn_draw_hit(draw_kv_trial(t), NEWS_LOST_PPM))
            continue;
        t->news[slot].uses++;
        schedule_event(t, GN_MS(5) + draw_kv_below(t, GN_MS(400)), i, WHAT_NEWS, slot);
    }
}

static void write_trial_key(struct gn_ktrial *t, uint32_t at, uint32_t key, const struct gn_kv_change *change)
{
    struct member *m = &t->members[at];
    struct gn_krep_row row;
    enum gn_err err = gn_krep_write(&m->replica, &row, key, (uint32_t)t->history.len, change, wall_of(t, m));
    t->report.outrun += err == GN_E_CONFLICT;
    if (err)
        return;
    const uint64_t named = change->cond == GN_KV_IF_VERSION ? change->version : 0;
    if (!t->err)
        t->err = gn_khist_wrote(&t->history, t->now,
                                &(struct gn_khist_write){.member = at, .key = key, .named = named, .rank = row.rank});
    if (t->err)
        return;
    t->report.writes++;
    t->report.set += named > 0;
    GN_CHECK(m->open_len < OPEN_MAX);
    m->open[m->open_len++] = t->history.len - 1U;
    if (m->open_len == OPEN_MAX)
        commit_writes(t, m);
    else
        commit_soon(t, at);
    broadcast_row(t, at, &row);
}

static void read_trial_key(struct gn_ktrial *t, uint32_t at, uint32_t key)
{
    struct member *m = &t->members[at];
    if (m->committing)
        commit_writes(t, m); /* Commit first, so that a user never reads data that a crash could undo. */
    const struct gn_krep_row *row = gn_krep_find(&m->replica, key);
    m->known[key] = row ? row->rank.version : 0;
    gn_khist_read(&t->history, t->now, at, key, m->known[key]);
    t->report.reads++;
}

static void crash_member(struct gn_ktrial *t, uint32_t at)
{
    struct member *m = &t->members[at];
    if (!m->up)
        return;
    m->up = m->committing = false;
    m->life++;
    m->open_len = 0;
    gn_krep_crash(&m->replica);
    t->report.crashes++;
    schedule_event(t, draw_kv_below(t, DOWN_FOR) + 1U, at, WHAT_START, 0);
}

static void act_as_user(struct gn_ktrial *t, uint32_t at)
{
    const uint32_t key = draw_kv_below(t, GN_KREP_KEYS), what = draw_kv_below(t, 10);
    if (!is_quiet(t)) {
        const gn_time_us next = gn_draw_exponential(draw_kv_trial(t), USER_EVERY) + GRAIN;
        schedule_event(t, next - (t->now + next) % GRAIN, at, WHAT_USER, 0);
    }
    if (!t->members[at].up)
        return;
    if (what < 3 || what == 9)
        read_trial_key(t, at, key);
    const struct gn_kv_change from_known = {.cond = GN_KV_IF_VERSION, .version = t->members[at].known[key]};
    if (what >= 3 && what < 7)
        write_trial_key(t, at, key, &(struct gn_kv_change){.del = what == 6});
    else if (what >= 7 && from_known.version > 0) /* Simulate two programs that both write based on the same version. */
        for (int i = 0; i < 2; i++)
            write_trial_key(t, at, key, &from_known);
    if (t->members[at].open_len > 0 && gn_draw_hit(draw_kv_trial(t), CRASH_PPM))
        crash_member(t, at); /* Crash before the write is committed. */
}

/* ---- Syncs ---- */

static void end_sync(struct gn_ktrial *t, struct sync_session *c, bool over)
{
    GN_CHECK(c->talk);
    gn_ktalk_free(c->talk);
    c->talk = NULL;
    t->report.talks += over;
    t->report.cut += !over;
}

static void start_sync(struct gn_ktrial *t, uint32_t at)
{
    const uint32_t other = draw_kv_below(t, t->nodes);
    struct member *both[2] = {&t->members[at], &t->members[other]};
    struct gn_krep *const replicas[2] = {&both[0]->replica, &both[1]->replica};
    const uint64_t wall_ms[2] = {wall_of(t, both[0]), wall_of(t, both[1])};
    uint32_t i = 0;
    schedule_event(t, SYNC_EVERY / 2U + draw_kv_below(t, SYNC_EVERY), at, WHAT_START_SYNC, 0);
    while (i < TALKS_MAX && t->talks[i].talk)
        i++;
    if (i == TALKS_MAX || !can_sync(both[0], both[1]) || t->err)
        return;
    struct sync_session *c = &t->talks[i];
    *c = (struct sync_session){.members = {at, other}, .lives = {both[0]->life, both[1]->life}};
    t->err = gn_ktalk_new(&c->talk, &t->meter.alloc, replicas, wall_ms, draw_kv_trial(t));
    schedule_event(t, GN_MS(1), at, WHAT_SYNC, i);
}

static void continue_sync(struct gn_ktrial *t, uint32_t i)
{
    struct sync_session *c = &t->talks[i];
    struct member *both[2] = {&t->members[c->members[0]], &t->members[c->members[1]]};
    bool moved = false;
    if (!can_sync(both[0], both[1]) || both[0]->life != c->lives[0] || both[1]->life != c->lives[1]) {
        end_sync(t, c, false);
        return;
    }
    const uint64_t wall_ms[2] = {wall_of(t, both[0]), wall_of(t, both[1])};
    for (size_t from = 0; from < 2 && !t->err; from++) {
        bool flew = false;
        if (gn_ktalk_must_commit(c->talk, from))
            commit_writes(t, both[from]);
        t->err = gn_ktalk_transfer(c->talk, &flew, from, wall_ms);
        moved |= flew;
        commit_soon(t, c->members[1U - from]);
    }
    GN_CHECK(moved || gn_ktalk_is_over(c->talk));
    if (gn_ktalk_is_over(c->talk))
        end_sync(t, c, true);
    else
        schedule_event(t, GN_MS(5) + draw_kv_below(t, GN_MS(200)), c->members[0], WHAT_SYNC, i);
}

static void receive_gossip(struct gn_ktrial *t, uint32_t at, uint32_t slot)
{
    struct member *m = &t->members[at];
    struct news *n = &t->news[slot];
    GN_CHECK(n->uses > 0);
    n->uses--;
    t->report.news++;
    if (m->up && gn_krep_take(&m->replica, gn_slice_of(n->row.bytes, n->row.len), wall_of(t, m)) == GN_OK)
        commit_soon(t, at);
}

/* ---- Faults ---- */

static void inject_fault(struct gn_ktrial *t)
{
    const uint32_t what = draw_kv_below(t, 4);
    struct member *m = &t->members[draw_kv_below(t, t->nodes)];
    if (is_quiet(t)) {
        for (uint32_t i = 0; i < t->nodes; i++)
            t->members[i].side = 0;
        return;
    }
    schedule_event(t, FAULT_EVERY / 2U + draw_kv_below(t, FAULT_EVERY), 0, WHAT_FAULT, 0);
    if (what == 0)
        crash_member(t, (uint32_t)(m - t->members));
    else if (what == 1)
        m->skew_ms =
            /* The clock is stepped, as by an administrator or NTP. */
            (int64_t)draw_kv_below(t, 2U * SKEW_MS / 1000U) * 1000 - (int64_t)SKEW_MS;
    for (uint32_t i = 0; i < t->nodes && what > 1; i++)
        t->members[i].side = what == 2 ? draw_kv_below(t, 2) : 0;
    t->report.partitions += what == 2;
}

/* ---- Running ---- */

static void handle_trial_event(struct gn_ktrial *t, const struct gn_event *e)
{
    const uint32_t which = e->ref & 0xffffffU;
    t->report.events++;
    t->report.trace_hash = gn_draw_mix(t->report.trace_hash ^ e->at ^ (uint64_t)e->to << 48U ^ (uint64_t)e->ref << 20U);
    switch ((enum what)(e->ref >> 24U)) {
    case WHAT_USER:
        act_as_user(t, e->to);
        return;
    case WHAT_COMMIT:
        if (t->members[e->to].committing && (t->members[e->to].life & 0xffffffU) == which)
            commit_writes(t, &t->members[e->to]);
        return;
    case WHAT_START_SYNC:
        start_sync(t, e->to);
        return;
    case WHAT_SYNC:
        continue_sync(t, which);
        return;
    case WHAT_NEWS:
        receive_gossip(t, e->to, which);
        return;
    case WHAT_FAULT:
        inject_fault(t);
        return;
    case WHAT_START:
        GN_CHECK(!t->members[e->to].up);
        t->members[e->to].up = true;
        return;
    }
}

/* Checks the final state of all replicas, which must have converged during the quiet last minute. */
static void check_end(struct gn_ktrial *t)
{
    for (uint32_t key = 0; key < GN_KREP_KEYS; key++) {
        const struct gn_krep_row *first = gn_krep_find(&t->members[0].replica, key);
        const struct gn_kv_rank *has = first ? &first->rank : NULL;
        gn_khist_end(&t->history, t->now, key, has);
        for (uint32_t i = 1; i < t->nodes; i++) {
            const struct gn_krep_row *row = gn_krep_find(&t->members[i].replica, key);
            gn_khist_compare(&t->history, t->now, i, key, row ? &row->rank : NULL, has);
        }
    }
}

enum gn_err gn_ktrial_run(struct gn_ktrial *t)
{
    const gn_time_us until = gn_time_min(t->now + GN_SECONDS(1), t->end);
    struct gn_event e;
    while (!t->err && gn_wheel_pop(&t->wheel, &e, until, &t->err)) {
        t->now = gn_time_max(t->now, e.at);
        handle_trial_event(t, &e);
    }
    t->now = until;
    if (!t->err && gn_ktrial_is_over(t))
        check_end(t);
    return t->err;
}

bool gn_ktrial_is_over(const struct gn_ktrial *t)
{
    return t->now >= t->end;
}

/* ---- Setup and teardown ---- */

/* Creates the members. The first member owns the space and grants write access to all other members. */
static enum gn_err make_members(struct gn_ktrial *t)
{
    struct gn_id ids[GN_KTRIAL_NODES_MAX];
    enum gn_err err = GN_OK;
    for (uint32_t i = 0; i < t->nodes; i++)
        for (size_t part = 0; part < 4; part++)
            gn_store_u64(ids[i].b + 8U * part, gn_draw(t->report.seed, i, GN_DRAW_IDENTITY, part));
    for (uint32_t i = 0; i < t->nodes; i++) {
        struct member *m = &t->members[i];
        gn_krep_init(&m->replica, &ids[i], &ids[0], t->report.seed);
        m->up = true;
        m->skew_ms = (int64_t)draw_kv_below(t, 2U * SKEW_MS / 1000U) * 1000 - (int64_t)SKEW_MS;
        schedule_event(t, GRAIN, i, WHAT_USER, 0);
        schedule_event(t, draw_kv_below(t, SYNC_EVERY) + 1U, i, WHAT_START_SYNC, 0);
    }
    for (uint32_t i = 1; i < t->nodes && !err; i++) {
        struct gn_kv_grant g = {.writer = ids[i], .seq = 1, .until = GN_KV_VERSION_MAX, .name_len = 1, .name = "m"};
        err = gn_kv_grant_sign(&g, &ids[0], &t->members[0].replica.crypto);
        for (uint32_t m = 0; m < t->nodes && !err; m++)
            err = gn_kv_writers_take(&t->members[m].replica.writers, &g, &t->members[m].replica.crypto);
    }
    schedule_event(t, FAULT_EVERY, 0, WHAT_FAULT, 0);
    return err ? err : t->err;
}

enum gn_err gn_ktrial_new(struct gn_ktrial **out, const struct gn_ktrial_options *o)
{
    const uint32_t nodes = o->nodes ? o->nodes : GN_KTRIAL_NODES;
    const gn_time_us duration = o->duration ? o->duration : GN_KTRIAL_DURATION;
    *out = NULL;
    if (nodes < 2 || nodes > GN_KTRIAL_NODES_MAX || duration < DURATION_MIN || duration > DURATION_MAX)
        return GN_E_INVALID;
    struct gn_ktrial *t = gn_alloc_zeroed(gn_alloc_default(), 1, sizeof *t);
    if (!t)
        return GN_E_NO_MEMORY;
    gn_meter_init(&t->all, o->memory_max);
    gn_meter_init(&t->meter, 0);
    t->meter.whole = &t->all;
    gn_wheel_init(&t->wheel, &t->meter.alloc);
    t->nodes = nodes;
    t->end = duration;
    t->report = (struct gn_ktrial_report){.seed = o->seed, .nodes = nodes};
    t->members = gn_alloc_zeroed(&t->meter.alloc, nodes, sizeof *t->members);
    t->news = gn_alloc_zeroed(&t->meter.alloc, NEWS_MAX, sizeof *t->news);
    enum gn_err err = gn_khist_init(&t->history, &t->all.alloc, nodes, GN_KREP_KEYS);
    if (!err)
        err = t->members && t->news ? make_members(t) : GN_E_NO_MEMORY;
    if (err)
        gn_ktrial_free(t);
    else
        *out = t;
    return err;
}

void gn_ktrial_free(struct gn_ktrial *t)
{
    if (!t)
        return;
    for (size_t i = 0; i < TALKS_MAX; i++)
        gn_ktalk_free(t->talks[i].talk);
    for (uint32_t i = 0; i < t->nodes && t->members; i++)
        gn_krep_fini(&t->members[i].replica);
    gn_alloc_free(&t->meter.alloc, t->members);
    gn_alloc_free(&t->meter.alloc, t->news);
    gn_khist_fini(&t->history);
    gn_wheel_fini(&t->wheel);
    gn_alloc_free(gn_alloc_default(), t);
}

void gn_ktrial_report(const struct gn_ktrial *t, struct gn_ktrial_report *out)
{
    *out = t->report;
    out->virtual_us = t->now;
    out->bytes = t->meter.bytes_most;
    out->claims = t->history.claims;
    for (uint32_t i = 0; i < t->nodes; i++) {
        out->ties += t->members[i].replica.ties;
        out->nodes_up += t->members[i].up;
    }
}
