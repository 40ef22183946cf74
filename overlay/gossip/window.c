/* overlay/gossip/window.c - the window, the floor, and the change between a quiet and a busy feed.
 *
 * This file asserts these invariants:
 *
 * 1. A feed's limit is at most a window beyond its end.
 * 2. While a neighbour holds a feed back, a time is set at which the floor raises that neighbour's limit.
 */
#include "overlay/gossip/window.h"

#include "base/check.h"
#include "base/minmax.h"
#include "overlay/gossip/notes.h"

#define WINDOW_PARTS 8U                   /* All windows together are one of this many parts of the budget. */
#define WINDOW_MIN (2U * GN_GOSSIP_ROUND) /* A neighbour that has every frame may not have noted the last round. */
#define PUBLIC_FLOOR_PARTS 32U            /* The floors are one of this many parts of the budget per second. */
#define MEMBER_FLOOR_PARTS 512U
#define RAISE_PARTS 1024U                  /* The floor raises a limit in steps of this part of the budget. */
#define BUSY_WITHIN GN_SECONDS(1)          /* A feed becomes busy if it completes a round in this time. */
#define QUIET_AFTER GN_SECONDS(2)          /* It becomes quiet if it completes none in this time. */
#define BACKLOG_MIN (4U * GN_GOSSIP_ROUND) /* A feed in which a neighbour lacks more is always busy. */
/* A neighbour may have a much smaller window than this node, and must not wait long for its notes. */
#define URGENT_AFTER_MAX (16U * GN_GOSSIP_ROUND)
#define ROUND_DELAY GN_MS(50)

gn_time_us gn_gossip_window_floor_time(const struct gn_gossip_core *core, enum gn_gossip_floor floor, uint64_t bytes)
{
    const uint64_t parts = floor == GN_GOSSIP_FLOOR_PUBLIC ? PUBLIC_FLOOR_PARTS : MEMBER_FLOOR_PARTS;
    return GN_SECONDS(bytes * parts) / gn_max(core->budget, 1);
}

/* The topics have equal shares, so that the many feeds of one topic cannot narrow the windows of another. */
static uint64_t window_of(const struct gn_gossip_feed *f)
{
    const struct gn_gossip_feeds *fs = f->feeds;
    const size_t topics = fs->core->busy_topics + (fs->busy_len == 0);
    const size_t feeds = fs->busy_len + !f->flow.is_busy;
    GN_CHECK(topics > 0 && feeds > 0); /* A busy feed is counted in its topic, and a busy topic in the node. */
    return gn_max(fs->core->budget / WINDOW_PARTS / (topics * feeds), WINDOW_MIN);
}

static uint64_t backlog_of(const struct gn_gossip_feed *f, unsigned link)
{
    return f->end - gn_gossip_feed_offset(f, gn_gossip_reader_position(&f->readers[link]));
}

/* ---- Limits ---- */

/* If no neighbour keeps up, waiting delays no other node, so the lower floor applies. */
static bool has_lower_floor(const struct gn_gossip_feed *f, unsigned link)
{
    return f->feeds->links[link].is_member || f->flow.is_unread;
}

/* Returns the time at which the floor raises a neighbour's limit by `step`. The feeds of all topics take turns, so a
 * feed that has nothing to send leaves its share to the others. The slow neighbours of one feed share a turn. */
static gn_time_us take_floor_turn(const struct gn_gossip_feed *f, unsigned link, uint64_t step)
{
    struct gn_gossip_core *c = f->feeds->core;
    const bool is_lower = has_lower_floor(f, link);
    GN_GOSSIP_EACH_LINK (i, f->feeds) {
        const gn_time_us raise_at = f->readers[i].raise_at;
        if (raise_at > c->now && raise_at != GN_TIME_NEVER && f->readers[i].has_lower_floor == is_lower)
            return raise_at;
    }
    const gn_time_us span =
        gn_gossip_window_floor_time(c, is_lower ? GN_GOSSIP_FLOOR_MEMBER : GN_GOSSIP_FLOOR_PUBLIC, step);
    return gn_time_max(gn_gossip_core_take_turn(c, &c->floor_ends[is_lower], span), c->now + 1U);
}

/* Sets a neighbour's limit, and raises it at the floor while it holds the feed back. */
static void update_reader_limit(struct gn_gossip_feed *f, unsigned link, uint64_t window, uint64_t backlog)
{
    const struct gn_gossip_core *c = f->feeds->core;
    struct gn_gossip_reader *r = &f->readers[link];
    const uint64_t step = c->budget / RAISE_PARTS + 1U;
    /* The floor leads the feed by this much, because credit takes a round trip to be used. */
    const uint64_t lead = gn_min(gn_max(window / 4U, 2U * step), window - GN_GOSSIP_ROUND);
    if (r->raise_at <= c->now) {
        r->limit += step;
        r->raise_at = GN_TIME_NEVER;
    }
    /* A window that has shrunk leaves no surplus, and a prompt post leaves a debt of at most one frame. */
    r->limit = gn_max(gn_min(r->limit, f->end + lead + step), gn_time_sub(f->end, GN_GOSSIP_LONG_FRAME_MAX));
    r->limit = gn_max(r->limit, f->end - backlog + window);
    if (r->limit >= f->end + lead || r->raise_at != GN_TIME_NEVER)
        return;
    r->raise_at = take_floor_turn(f, link, step);
    r->has_lower_floor = has_lower_floor(f, link);
}

static gn_time_us update_limit(struct gn_gossip_feed *f)
{
    struct gn_gossip_core *c = f->feeds->core;
    const uint64_t window = window_of(f);
    uint64_t backlogs[GN_GOSSIP_FEED_LINKS], least = UINT64_MAX, held = 0;
    gn_time_us due = GN_TIME_NEVER;
    GN_GOSSIP_EACH_LINK (i, f->feeds) {
        backlogs[i] = backlog_of(f, i);
        least = gn_min(least, backlogs[i]);
    }
    f->flow.is_unread = least != UINT64_MAX && least >= window - window / 4U;
    f->flow.limit = f->end + window;
    GN_GOSSIP_EACH_LINK (i, f->feeds) {
        struct gn_gossip_reader *r = &f->readers[i];
        r->is_dropped =
            backlogs[i] >= window && (r->is_dropped || gn_gossip_feed_gap_end(f, gn_gossip_reader_position(r)) > 0);
        if (r->is_dropped)
            continue;
        update_reader_limit(f, i, window, backlogs[i]);
        GN_CHECK(r->limit > f->end || r->raise_at != GN_TIME_NEVER);
        f->flow.limit = gn_min(f->flow.limit, r->limit);
        held = gn_max(held, backlogs[i]);
        due = gn_time_min(due, r->raise_at);
    }
    GN_CHECK(f->flow.limit <= f->end + window);
    c->held = c->held - f->flow.held + held;
    f->flow.held = held;
    return due;
}

/* ---- Rounds ---- */

/* A neighbour for which the feed is quiet notes only whole rounds, and the others note every frame. */
static bool is_awaiting_neighbour(const struct gn_gossip_feed *f)
{
    GN_GOSSIP_EACH_LINK (i, f->feeds)
        if (!f->readers[i].is_dropped && f->readers[i].supply != GN_GOSSIP_SUPPLY_TREE && backlog_of(f, i) > 0)
            return true;
    return f->flow.held >= GN_GOSSIP_ROUND;
}

static bool should_be_busy(const struct gn_gossip_feed *f, bool has_round)
{
    const gn_time_us pause = f->feeds->core->now - f->flow.round_at;
    /* A node on a slow line completes its rounds slowly, and must not be sent each frame by several neighbours. */
    const bool is_catching_up = f->repair.is_lacking || f->early.len > 0;
    if (f->flow.is_busy)
        return has_round || is_catching_up || pause < QUIET_AFTER || is_awaiting_neighbour(f);
    return f->flow.held > BACKLOG_MIN || (has_round && (is_catching_up || pause < BUSY_WITHIN));
}

static void set_busy(struct gn_gossip_feed *f, bool is_busy)
{
    struct gn_gossip_feeds *fs = f->feeds;
    fs->core->busy_topics -= fs->busy_len > 0;
    fs->busy_len = fs->busy_len - f->flow.is_busy + is_busy;
    fs->core->busy_topics += fs->busy_len > 0;
    f->flow.is_busy = is_busy;
}

/* Every neighbour learns of each round and of each change. The notes are urgent if a neighbour may wait for them. */
static void note_round(struct gn_gossip_feed *f, bool has_changed)
{
    const uint64_t urgent_after = gn_min(window_of(f) / 4U, URGENT_AFTER_MAX);
    const bool is_urgent = has_changed || !f->flow.is_busy || f->end - f->flow.urgent_end >= urgent_after;
    gn_gossip_notes_request_all(f, is_urgent ? 0 : ROUND_DELAY);
    f->flow.urgent_end = is_urgent ? f->end : f->flow.urgent_end;
    f->flow.round_end = f->end;
    f->flow.round_at = f->feeds->core->now;
}

gn_time_us gn_gossip_window_update(struct gn_gossip_feed *f)
{
    const gn_time_us now = f->feeds->core->now;
    const gn_time_us due = update_limit(f);
    const bool has_round = f->end - f->flow.round_end >= GN_GOSSIP_ROUND;
    const bool has_changed = should_be_busy(f, has_round) != f->flow.is_busy;
    if (has_changed)
        set_busy(f, !f->flow.is_busy);
    if (has_round || has_changed)
        note_round(f, has_changed);
    gn_gossip_feed_release(f, f->end - f->flow.held);
    if (!f->flow.is_busy) {
        gn_gossip_feed_spare(f);
        return due;
    }
    return gn_time_min(due, (f->flow.round_at + QUIET_AFTER > now ? f->flow.round_at : now) + QUIET_AFTER);
}

/* ---- Credit ---- */

void gn_gossip_window_renew_credit(struct gn_gossip_feed *f)
{
    if (!f->flow.is_busy || f->repair.source == GN_GOSSIP_NO_LINK || f->flow.limit <= f->end)
        return;
    const uint64_t remaining = gn_time_sub(f->credit_end, f->end), allowed = f->flow.limit - f->end;
    if (allowed >= remaining + gn_min(remaining, window_of(f) / 4U))
        gn_gossip_notes_request(f, f->repair.source, 0);
}

bool gn_gossip_window_is_full(const struct gn_gossip_feed *f, size_t unsigned_len)
{
    const struct gn_gossip_core *c = f->feeds->core;
    /* The floor must not evict messages that no other node has. */
    return f->end + unsigned_len >= f->flow.limit || (f->flow.is_unread && c->held > c->budget / 2U);
}

/* A source counts its credit from its oldest frame if it has lost the needed one, and that frame keeps changing. The
 * frames after a gap therefore have a fixed limit. */
bool gn_gossip_window_exceeds_credit(const struct gn_gossip_feed *f, uint32_t number)
{
    if (number > f->next)
        return f->early.cost >= gn_max(f->feeds->core->budget / WINDOW_PARTS, WINDOW_MIN) + GN_GOSSIP_TREE_CREDIT;
    return f->end >= gn_max(f->granted_end, f->flow.limit + GN_GOSSIP_TREE_CREDIT);
}

/* A neighbour need not note an incomplete round soon, so the frame that completes the round decides. */
gn_time_us gn_gossip_window_unnoted_since(const struct gn_gossip_feed *f, unsigned link)
{
    const uint64_t round_end = f->end - backlog_of(f, link) + GN_GOSSIP_ROUND;
    const struct gn_gossip_kept *m = gn_gossip_log_find(&f->log, gn_gossip_reader_position(&f->readers[link]));
    while (m && m->offset + gn_gossip_kept_cost(m) < round_end)
        m = gn_gossip_log_find(&f->log, m->end);
    return m ? m->arrived : GN_TIME_NEVER;
}

bool gn_gossip_window_is_behind(const struct gn_gossip_feed *f, unsigned link)
{
    return f->flow.is_busy && backlog_of(f, link) > gn_max(window_of(f) / 4U, GN_GOSSIP_ROUND);
}
