/* overlay/gossip/flow.c - measures the backlogs of a topic, and turns them into waits and rates. */
#include "overlay/gossip/flow.h"

#include "base/check.h"
#include "base/minmax.h"

#define CHECK_EVERY GN_MS(20)
#define IDLE_CHECK_EVERY GN_SECONDS(1) /* A small backlog must only be noticed to have ended. */
/* A limit that is no longer requested doubles this often. At full speed, a publisher would fill the budget before a
 * new request could reach it. */
#define RECOVERY_STEP GN_MS(125)
#define NEW_BURST_AFTER GN_SECONDS(1) /* A post after this pause starts a new burst. */
#define CAUTION_FOR GN_SECONDS(10)

/* ---- Backlogs ---- */

static uint64_t threshold_of(const struct gn_gossip_flow *f)
{
    return f->core->budget / 4U;
}

static void set_backlog(struct gn_gossip_backlogs *all, uint64_t *backlog, uint64_t cost)
{
    GN_CHECK(all->cost >= *backlog && (all->topics > 0 || *backlog == 0));
    all->topics -= *backlog > 0;
    all->topics += cost > 0;
    all->cost = all->cost - *backlog + cost;
    *backlog = cost;
}

/* The earlier topics may still fill the threshold when a further topic starts. Its share comes on top, and is therefore
 * only a quarter of an equal share. */
static bool exceeds_share(const struct gn_gossip_flow *f, const struct gn_gossip_backlogs *all, uint64_t backlog)
{
    return all->cost > threshold_of(f) && backlog * all->topics > threshold_of(f) / 4U;
}

static uint64_t awaited_by(const struct gn_gossip_sender *s)
{
    return s->peer ? gn_gossip_sender_awaited(s) : 0;
}

static uint64_t backlog_from(const struct gn_gossip_flow *f, const struct gn_gossip_kept *m)
{
    return gn_gossip_history_end(f->history) - m->offset;
}

gn_time_us gn_gossip_flow_update(struct gn_gossip_flow *f)
{
    struct gn_gossip_core *c = f->core;
    uint64_t own_end = 0, awaited = 0;
    bool is_blocked = false;
    for (size_t i = 0; i < GN_GOSSIP_LINKS; i++) {
        const struct gn_gossip_sender *s = f->senders[i];
        if (!s->peer)
            continue;
        is_blocked = is_blocked || s->is_blocked;
        own_end = gn_max(own_end, s->own_end);
        awaited = gn_max(awaited, awaited_by(s));
    }
    struct gn_gossip_kept *m = f->first_unsent.next;
    while (m && (m->offset < own_end || !gn_gossip_kept_is_own(m)))
        m = gn_gossip_history_next(f->history, m);
    f->first_unsent.next = m;
    set_backlog(&c->unsent, &f->unsent, m && is_blocked ? backlog_from(f, m) : 0);
    set_backlog(&c->awaited, &f->awaited, awaited);

    if (exceeds_share(f, &c->awaited, awaited) || f->requested_rate != GN_GOSSIP_RATE_ANY)
        f->check_at = gn_time_min(f->check_at, gn_time_add(c->now, CHECK_EVERY));
    else if (awaited > 0)
        f->check_at = gn_time_min(f->check_at, gn_time_add(c->now, IDLE_CHECK_EVERY));
    return f->check_at;
}

/* Beyond these limits, the other topics would keep too few frames to repair their trees. */
bool gn_gossip_flow_spares(const struct gn_gossip_flow *f, const struct gn_gossip_kept *m)
{
    const struct gn_gossip_core *c = f->core;
    const bool is_unsent = backlog_from(f, m) <= f->unsent;
    const bool is_awaited = backlog_from(f, m) <= f->awaited;
    return (is_unsent && c->unsent.cost <= c->budget / 8U * 5U) ||
           (is_awaited && c->awaited.cost <= c->budget / 8U * 7U);
}

/* ---- Requesting a rate ---- */

/* Returns the bytes per second that the neighbour with the largest backlog receives from this node. */
static uint64_t speed_of_last_neighbour(const struct gn_gossip_flow *f)
{
    uint64_t most = 0, speed = 0;
    for (size_t i = 0; i < GN_GOSSIP_LINKS; i++) {
        const struct gn_gossip_sender *s = f->senders[i];
        const uint64_t awaited = awaited_by(s);
        if (awaited > most) {
            most = awaited;
            speed = gn_gossip_peer_speed(s->peer, f->core->now);
        }
    }
    return speed;
}

/* The number of publishers is unknown. The rate therefore starts at twice the topic's share of the neighbour's speed,
 * and halves whenever the backlogs have grown by half the threshold, until they stop growing. */
static uint32_t choose_rate(const struct gn_gossip_flow *f)
{
    const struct gn_gossip_backlogs *all = &f->core->awaited;
    if (!exceeds_share(f, all, f->awaited))
        return GN_GOSSIP_RATE_ANY;
    GN_CHECK(all->topics > 0);
    const uint64_t halvings = (all->cost - threshold_of(f)) / (threshold_of(f) / 2U + 1U);
    const uint64_t wanted = (2U * speed_of_last_neighbour(f) / all->topics) >> gn_min(halvings, 32U);
    uint32_t rate = GN_GOSSIP_RATE_MIN; /* A power of two changes rarely, and each change costs a round of reports. */
    while (rate <= wanted / 2U && rate <= UINT32_MAX / 4U)
        rate *= 2U;
    return rate;
}

void gn_gossip_flow_timer(struct gn_gossip_flow *f)
{
    if (f->core->now < f->check_at)
        return;
    (void)gn_gossip_flow_update(f); /* A neighbour may have stopped making progress since the last change. */
    f->check_at = GN_TIME_NEVER;
    f->requested_rate = choose_rate(f);
}

/* ---- Publishing ---- */

/* Returns true if a further message would endanger the own frames that no neighbour has been sent. */
static bool has_too_many_unsent(struct gn_gossip_flow *f)
{
    const uint64_t end = gn_gossip_history_end(f->history);
    if (!exceeds_share(f, &f->core->unsent, f->unsent)) {
        f->fitting_end = end;
        f->fitting_unsent = f->unsent;
        return false;
    }
    /* The share shrinks when further topics start. A publisher that had to wait until its backlog fits again could wait
     * for too long, so it may add one byte for each byte by which the backlog has shrunk. */
    return end - f->fitting_end >= gn_time_sub(f->fitting_unsent, f->unsent);
}

bool gn_gossip_flow_must_wait(struct gn_gossip_flow *f)
{
    const struct gn_gossip_core *c = f->core;
    unsigned up = 0, behind = 0, holding = 0, ready = 0;
    for (size_t i = 0; i < GN_GOSSIP_LINKS; i++) {
        struct gn_gossip_sender *s = f->senders[i];
        if (!s->peer)
            continue;
        up++;
        behind += gn_gossip_sender_is_behind(s);
        holding += gn_gossip_sender_holds_back(s);
        ready += s->is_eager && !s->is_blocked; /* This neighbour would be sent the message immediately. */
    }
    const bool is_too_far_ahead = (has_too_many_unsent(f) && ready == 0) || (up > 0 && behind == up);
    const bool is_out_of_room = is_too_far_ahead && c->unsent.cost > c->budget / 2U;
    /* A slow line serves each topic only rarely. A trickle keeps the waiting messages from failing meanwhile. */
    const uint32_t rate = is_too_far_ahead ? GN_GOSSIP_RATE_MIN : GN_GOSSIP_RATE_ANY;
    return !gn_gossip_throttle_is_open(&f->trickle, rate, c->now) || is_out_of_room || holding > 0;
}

static uint32_t recovered_limit(const struct gn_gossip_flow *f)
{
    const uint64_t doublings = gn_min(gn_time_sub(f->core->now, f->limit_at) / RECOVERY_STEP, 31U);
    return (uint32_t)gn_min(GN_GOSSIP_RATE_ANY, (uint64_t)f->limit << doublings);
}

uint32_t gn_gossip_flow_limit(const struct gn_gossip_flow *f, uint32_t reported)
{
    return (uint32_t)gn_min(reported, recovered_limit(f));
}

static void set_limit(struct gn_gossip_flow *f, uint32_t limit)
{
    f->limit = limit;
    f->limit_at = f->core->now;
}

/* A congested member may belong to several topics. Each burst that started at full speed would add to its
 * backlog before that burst could be slowed. */
static void start_bursts_cautiously(struct gn_gossip_flow *f, uint32_t reported)
{
    struct gn_gossip_core *c = f->core;
    const bool is_new_burst = gn_time_sub(c->now, f->posts.paid_at) > NEW_BURST_AFTER;
    if (is_new_burst && c->now < c->cautious_until)
        set_limit(f, (uint32_t)gn_min(recovered_limit(f), gn_max(c->budget / 128U, GN_GOSSIP_RATE_MIN)));
    if (reported != GN_GOSSIP_RATE_ANY)
        c->cautious_until = gn_time_add(c->now, CAUTION_FOR);
}

bool gn_gossip_flow_exceeds_limit(struct gn_gossip_flow *f, uint32_t reported)
{
    start_bursts_cautiously(f, reported);
    const uint32_t limit = gn_gossip_flow_limit(f, reported);
    if (reported <= limit)
        set_limit(f, limit);
    return !gn_gossip_throttle_is_open(&f->posts, limit, f->core->now);
}

void gn_gossip_flow_on_published(struct gn_gossip_flow *f, size_t len, bool is_post)
{
    gn_gossip_throttle_charge(&f->trickle, len);
    if (is_post)
        gn_gossip_throttle_charge(&f->posts, len);
}

/* ---- The life cycle ---- */

void gn_gossip_flow_rewind(struct gn_gossip_flow *f, struct gn_gossip_kept *first)
{
    f->first_unsent.next = first;
}

void gn_gossip_flow_init(struct gn_gossip_flow *f)
{
    f->check_at = GN_TIME_NEVER;
    f->requested_rate = f->limit = GN_GOSSIP_RATE_ANY;
    gn_gossip_history_follow(f->history, &f->first_unsent);
}

void gn_gossip_flow_fini(struct gn_gossip_flow *f)
{
    set_backlog(&f->core->unsent, &f->unsent, 0);
    set_backlog(&f->core->awaited, &f->awaited, 0);
    gn_list_remove(&f->first_unsent.node);
}
