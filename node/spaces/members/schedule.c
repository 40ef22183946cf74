/* node/spaces/members/schedule.c - decides when a member is synced next.
 *
 * A node syncs with each of its partners once a minute. While the space does not change, that interval doubles up to
 * 30 minutes. The partners are the gossip neighbours, and the members whose last sync has failed or left a problem.
 * If the node has fewer than three neighbours, all active members are partners. Only active members are synced. In a
 * small space all members are active, and members.h explains how a large space chooses them.
 *
 * An event can request an earlier sync (`behind`), and can set or cancel a delay (`after`). Most delays have jitter.
 *
 *   event                                                delay of the requested sync
 *   The member becomes active or a neighbour.            cancelled
 *   The member responds to pings again, or is polled.    cancelled
 *   This node's network changes.                         cancelled
 *   A waiting write cannot be pushed.                    cancelled, unless the last sync has failed
 *   Gossip cannot carry a local change.                  unchanged
 *   A lost neighbour or a suspect needs a check.         unchanged
 *   A received change must be forwarded to a partner.    700 ms, renewed by changes for 5 s (30 s in an import)
 *   A session reaches a limit.                           200 ms, as after every completed session
 *   A session is postponed.                              1 s
 *   A session fails.                                     1 s, doubling to 12 s (5 minutes after an hour or a refusal)
 *
 * A sync with a full store transfers everything that the store lacks, only to discard it. The interval therefore grows
 * to 30 minutes while either side lacks room, and new entries request no sync with a full member. A deletion, new room
 * or any other news suspends that back-off for one sync.
 *
 * At least once a second, gn_schedule_decide gives each active member the first of these states that applies.
 *
 *   state        condition                                                  next sync
 *   PING_ONLY    The member ignores dials and pings, but others respond.    after a ping response, or 30 minutes
 *   DELAYED      A delay is running.                                        not before `after`
 *   IDLE         No sync is requested, and the interval has not passed.     after a request, or the interval
 *   SPOT_CHECK   No sync is requested, and the member is not a partner.     in its turn
 *   DIAL         No connection is open, and is_urgent returns false.        in its turn
 *   DUE          None of the above applies.                                 now
 *
 * A space has one turn every 90 s, or every 15 s if the node is isolated, so this traffic does not grow with the
 * number of members. A node is isolated if it has the current key, but reaches fewer than three members.
 * The member with the highest claim_to_turn gets the turn. Spot checks find a split gossip topic.
 *
 * node/spaces/sync/sync.c then starts the session. It waits if a session with the member is running, if no session
 * slot is free, or if the replica is catching up with another member.
 */
#include "node/spaces/members/schedule.h"

#include "base/check.h"
#include "base/delay.h"

#define SYNC_INTERVAL GN_SECONDS(60)      /* Interval between syncs with a member that appears to be up to date. */
#define IDLE_SYNC_INTERVAL GN_MINUTES(30) /* The interval grows to this length while the space does not change. */
#define FULL_INTERVAL_FACTOR 4U /* The interval is this multiple of the time for which a store has been full. */
/* If every sync is overdue by this long, the node assumes that it was offline. */
#define OFFLINE_AFTER GN_SECONDS(30)
#define PAUSE GN_MS(200) /* Minimum pause between two syncs with the same member. */
/* Delay before a change from another member is forwarded, because the other members probably receive it directly. */
#define FORWARD_DELAY GN_MS(700)
#define FORWARD_DELAY_MAX GN_SECONDS(5) /* Limit on the total delay while further changes keep arriving. */
/* The same limit during an import. A sync would find a difference in nearly every range, and read the whole replica. */
#define FORWARD_DELAY_BULK_MAX GN_SECONDS(30)
#define BACKOFF_MIN GN_SECONDS(1)
#define BACKOFF_MAX GN_MINUTES(5)
/* For this long after a member becomes unreachable, it is dialled so often that a change of its address is noticed
 * within 30 seconds. */
#define RECENT_OUTAGE GN_MINUTES(60)
#define RECENT_BACKOFF_MAX GN_SECONDS(12)
/* Pause between the dials that take turns. A dial to a departed member is expensive, because it searches the DHT. */
#define TURN_PAUSE GN_SECONDS(90)
/* An isolated node pauses only this long, and not at all in a fresh outage. */
#define ISOLATED_TURN_PAUSE GN_SECONDS(15)
#define FRESH_OUTAGE GN_SECONDS(45)
#define FAILURES_MAX 16U

static bool is_failure(enum gn_member_reach reach)
{
    return reach == GN_MEMBER_UNREACHABLE || reach == GN_MEMBER_REFUSING;
}

void gn_schedule_check(const struct gn_schedule *s)
{
    GN_CHECK((s->failures > 0) == is_failure(s->reach));
    GN_CHECK(s->failures <= FAILURES_MAX);
    /* Only a requested sync can wait for further changes, and that wait is limited. */
    GN_CHECK(s->forward_by == 0 || s->behind);
    GN_CHECK(s->forward_by <= s->forward_since + FORWARD_DELAY_BULK_MAX);
    GN_CHECK(s->full_since <= s->synced_at);
    GN_CHECK(!s->has_held_entries || (s->full_since != 0 && !s->may_progress));
}

/* ---- The decision ---- */

static bool awaits_room(const struct gn_schedule *s)
{
    return s->full_since != 0 && !s->may_progress;
}

bool gn_schedule_is_partner(const struct gn_schedule *s, const struct gn_schedule_facts *facts)
{
    const bool has_problem = s->reach != GN_MEMBER_REACHED || facts->is_unsettled;
    return facts->is_neighbour || has_problem || facts->neighbours < GN_SCHEDULE_PARTNERS_MIN;
}

gn_time_us gn_schedule_interval(const struct gn_schedule *s)
{
    /* The interval is the time for which the space had been idle at the last sync, so it doubles with each sync. */
    const gn_time_us idle = s->failures == 0 && s->synced_at > s->active_at ? s->synced_at - s->active_at : 0;
    const gn_time_us pause = awaits_room(s) ? FULL_INTERVAL_FACTOR * (s->synced_at - s->full_since) : idle;
    return gn_time_min(gn_time_max(pause, SYNC_INTERVAL), IDLE_SYNC_INTERVAL);
}

bool gn_schedule_is_recent(const struct gn_schedule *s, gn_time_us now)
{
    return s->synced_at && now - s->synced_at <= gn_schedule_interval(s) + OFFLINE_AFTER;
}

static bool is_delay_cancelled(const struct gn_schedule *s)
{
    return s->after == 0;
}

static bool may_skip_retry(const struct gn_schedule *s)
{
    return !is_delay_cancelled(s) && !s->must_sync;
}

/* A node that reaches enough members relies on pings, and on a returning member to make contact. */
static bool relies_on_pings(const struct gn_schedule *s, const struct gn_schedule_facts *facts, gn_time_us now)
{
    const bool is_absent = s->reach == GN_MEMBER_UNREACHABLE && s->silent;
    const bool was_dialled_recently = now - s->begun_at < IDLE_SYNC_INTERVAL;
    return is_absent && was_dialled_recently && may_skip_retry(s) && !facts->is_isolated;
}

static bool is_urgent(const struct gn_schedule *s, const struct gn_schedule_facts *facts, gn_time_us now)
{
    if (s->failures == 0)
        return s->behind || s->differs_at || !s->synced_at;
    const bool is_fresh_outage = now - s->lost_at < FRESH_OUTAGE;
    return is_delay_cancelled(s) || (is_fresh_outage && facts->is_isolated);
}

/* Returns the state of a member for which the time to sync has been reached. */
static enum gn_schedule_state classify_sync(const struct gn_schedule *s, const struct gn_schedule_facts *facts,
                                            gn_time_us now)
{
    if (!gn_schedule_is_partner(s, facts))
        return s->behind ? GN_SCHEDULE_DUE : GN_SCHEDULE_SPOT_CHECK;
    return is_urgent(s, facts, now) || facts->is_connected ? GN_SCHEDULE_DUE : GN_SCHEDULE_DIAL;
}

enum gn_schedule_state gn_schedule_decide(const struct gn_schedule *s, const struct gn_schedule_facts *facts,
                                          gn_time_us now)
{
    gn_schedule_check(s);
    if (relies_on_pings(s, facts, now))
        return GN_SCHEDULE_PING_ONLY;
    if (now < s->after)
        return GN_SCHEDULE_DELAYED;
    if (!s->behind && now - s->synced_at < gn_schedule_interval(s))
        return GN_SCHEDULE_IDLE;
    return classify_sync(s, facts, now);
}

/* ---- Turns ---- */

bool gn_schedule_needs_turn(enum gn_schedule_state state)
{
    return state == GN_SCHEDULE_SPOT_CHECK || state == GN_SCHEDULE_DIAL;
}

bool gn_schedule_is_turn_free(const struct gn_schedule_turns *turns, bool is_isolated, gn_time_us now)
{
    return !turns->taken_at || now - turns->taken_at >= (is_isolated ? ISOLATED_TURN_PAUSE : TURN_PAUSE);
}

/* The claim to the next turn grows with the wait. A member that has failed less often is more likely to respond. */
static gn_time_us claim_to_turn(const struct gn_schedule *s, gn_time_us now)
{
    return (now - gn_time_max(s->begun_at, s->synced_at)) / (s->must_sync ? 1U : s->failures + 1U);
}

bool gn_schedule_precedes(const struct gn_schedule *s, const struct gn_schedule *other, gn_time_us now)
{
    return !s->meeting && claim_to_turn(s, now) > claim_to_turn(other, now);
}

/* ---- Reasons for a sync ---- */

void gn_schedule_request(struct gn_schedule *s, bool cancels_delay)
{
    s->behind = true;
    s->forward_by = 0;
    if (cancels_delay)
        s->after = 0;
}

void gn_schedule_expedite(struct gn_schedule *s)
{
    s->behind = true;
    s->after = 0;
}

void gn_schedule_require(struct gn_schedule *s)
{
    s->must_sync = true;
}

void gn_schedule_poll(struct gn_schedule *s, gn_time_us now)
{
    s->polled_at = now;
}

void gn_schedule_forward(struct gn_schedule *s, struct gn_rng *rng, gn_time_us rtt, gn_time_us now)
{
    if (!s->behind) {
        s->behind = true;
        s->forward_since = now;
        s->forward_by = now + FORWARD_DELAY_MAX;
    }
    if (now < s->forward_by)
        s->after = gn_time_max(s->after, now + gn_rng_jitter(rng, gn_time_max(FORWARD_DELAY, 2U * rtt), 50));
}

void gn_schedule_note_import(struct gn_schedule *s)
{
    if (s->forward_by != 0)
        s->forward_by = s->forward_since + FORWARD_DELAY_BULK_MAX;
}

void gn_schedule_note_activity(struct gn_schedule *s, gn_time_us now)
{
    s->active_at = now;
}

void gn_schedule_note_difference(struct gn_schedule *s, gn_time_us now)
{
    if (!s->differs_at)
        s->differs_at = s->active_at = now;
}

bool gn_schedule_hold_entries(struct gn_schedule *s)
{
    s->has_held_entries = awaits_room(s);
    return s->has_held_entries;
}

void gn_schedule_expect_progress(struct gn_schedule *s)
{
    s->behind |= s->has_held_entries;
    s->has_held_entries = false;
    s->may_progress = true;
}

void gn_schedule_network_changed(struct gn_schedule *s, gn_time_us now)
{
    gn_schedule_request(s, true);
    s->failures = s->failures > 0;
    s->lost_at = now;
}

/* ---- Reachability and sessions ---- */

static void set_reach(struct gn_schedule *s, enum gn_member_reach reach)
{
    s->reach = reach;
    s->failures = is_failure(reach) ? s->failures + (s->failures < FAILURES_MAX) : 0;
}

void gn_schedule_reported(struct gn_schedule *s)
{
    set_reach(s, GN_MEMBER_REPORTED);
}

void gn_schedule_removed(struct gn_schedule *s)
{
    set_reach(s, GN_MEMBER_DORMANT);
    s->polled_at = 0;
    s->must_sync = false;
}

void gn_schedule_note_ping(struct gn_schedule *s, bool has_responded)
{
    s->silent = !has_responded;
}

void gn_schedule_begin(struct gn_schedule *s, struct gn_schedule_turns *turns, const struct gn_schedule_facts *facts,
                       gn_time_us now)
{
    if (gn_schedule_needs_turn(classify_sync(s, facts, now)))
        turns->taken_at = now;
    s->behind = false;
    s->forward_by = 0;
    gn_schedule_note_session(s, true);
    s->begun_at = now;
}

void gn_schedule_note_session(struct gn_schedule *s, bool is_running)
{
    if (is_running && !s->meeting)
        s->may_progress = false; /* The new session makes that progress. Later news can be too late for it. */
    s->meeting = is_running;
}

void gn_schedule_synced(struct gn_schedule *s, const struct gn_schedule_outcome *outcome, gn_time_us now)
{
    const bool had_problem = s->reach != GN_MEMBER_REACHED || outcome->equal_at != now;
    if (had_problem)
        s->active_at = now;
    if (outcome->is_equal)
        s->differs_at = 0;
    else if (outcome->refused_there && !s->differs_at)
        s->differs_at = now; /* The refused entry may have been written while the previous sync was ending. */
    if (!outcome->lacks_room) {
        gn_schedule_expect_progress(s);
        s->full_since = 0;
    } else if (s->full_since == 0) {
        s->full_since = now;
    }
    set_reach(s, GN_MEMBER_REACHED);
    s->behind |= outcome->must_repeat;
    s->silent = s->must_sync = false;
    s->polled_at = 0;
    s->synced_at = now;
    s->after = now + PAUSE;
}

void gn_schedule_postponed(struct gn_schedule *s, struct gn_rng *rng, gn_time_us rtt, gn_time_us now)
{
    if (is_failure(s->reach))
        set_reach(s, GN_MEMBER_REPORTED);
    s->behind = true;
    s->silent = false;
    s->polled_at = 0;
    s->after = now + gn_rng_jitter(rng, gn_time_max(BACKOFF_MIN, rtt), 25);
}

static void start_backoff(struct gn_schedule *s, struct gn_schedule_backoff backoff, gn_time_us now)
{
    GN_CHECK(s->failures > 0);
    const bool is_recent =
        s->reach == GN_MEMBER_UNREACHABLE && !backoff.is_candidate && now - s->lost_at < RECENT_OUTAGE;
    const gn_time_us first = gn_time_max(BACKOFF_MIN, backoff.rtt);
    const gn_time_us pause = gn_delay_doubled(first, s->failures - 1U, is_recent ? RECENT_BACKOFF_MAX : BACKOFF_MAX);
    s->after = now + gn_rng_jitter(backoff.rng, pause, 25);
}

void gn_schedule_failed(struct gn_schedule *s, struct gn_schedule_backoff backoff, bool was_refused, gn_time_us now)
{
    s->behind = true;
    if (s->begun_at >= s->polled_at) /* The member may have returned since an earlier attempt began. */
        s->polled_at = 0;
    if (s->failures == 0)
        s->lost_at = now;
    set_reach(s, was_refused ? GN_MEMBER_REFUSING : GN_MEMBER_UNREACHABLE);
    start_backoff(s, backoff, now);
}

void gn_schedule_share_failure(struct gn_schedule *s, struct gn_schedule_backoff backoff,
                               const struct gn_schedule *other, gn_time_us now)
{
    GN_CHECK(s->reach == GN_MEMBER_UNREACHABLE);
    if (!may_skip_retry(s))
        return;
    s->begun_at = gn_time_max(s->begun_at, other->begun_at);
    s->failures = s->failures > other->failures ? s->failures : other->failures;
    start_backoff(s, backoff, now);
}
