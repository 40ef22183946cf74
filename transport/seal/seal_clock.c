/* transport/seal/seal_clock.c - collects the peers' votes on the time and finds the majority. */
#include "transport/seal/seal_clock.h"

#include <string.h>

#include "base/hash.h"
#include "transport/seal/seal_epoch.h"

/* Maximum age in seconds of a peer's current short-lived key. Keys are replaced after at most 66 minutes, and a
 * margin is added. */
#define KEY_AGE_S 4200
#define JUDGE_AGAIN GN_MINUTES(1)

static int64_t steady_s(const struct gn_seal_clock *c, gn_time_us now)
{
    return (int64_t)(gn_time_add(now, c->slept) / GN_SECONDS(1));
}

static bool is_possible(uint64_t wall)
{
    return wall >= GN_SEAL_TIME_SINCE && wall <= GN_SEAL_CLOCK_LATEST;
}

/* Returns the group to which an address belongs when peers vote on the time. Each group has one vote, so that a
 * single host cannot cast many. Public addresses are grouped by gn_addr_limit_group. Each private IP address is its own
 * group, and so is each loopback port. */
static uint64_t group_of(const struct gn_seal_clock *c, const struct gn_addr *from)
{
    struct gn_addr source = *from;

    if (!gn_addr_is_private(from)) {
        return gn_addr_limit_group(from, c->has_network_key);
    }
    if (!gn_addr_is_loopback(from)) {
        source.port = 0;
    }
    uint8_t bytes[sizeof source.ip + 2U];
    memcpy(bytes, source.ip, sizeof source.ip);
    gn_store_u16(bytes + sizeof source.ip, source.port);
    return gn_hash_table(bytes, sizeof bytes);
}

/* Returns the entry that stores the time reported by an address group. A new group gets an unused entry, or replaces
 * the oldest entry if all are in use. */
static struct gn_seal_voice *voice_of(struct gn_seal_clock *c, uint64_t group)
{
    struct gn_seal_voice *oldest = &c->voices[0];

    for (uint32_t i = 0; i < c->len; i++) {
        if (c->voices[i].group == group) {
            return &c->voices[i];
        }
        if (c->voices[i].heard_at < oldest->heard_at) {
            oldest = &c->voices[i];
        }
    }
    if (c->len < GN_SEAL_CLOCK_VOICES) {
        oldest = &c->voices[c->len++];
    }
    *oldest = (struct gn_seal_voice){.group = group};
    return oldest;
}

static void note_voice(struct gn_seal_clock *c, const struct gn_addr *from, gn_time_us now, int64_t first, int64_t last)
{
    bool exact = first == last;

    struct gn_seal_voice *v = voice_of(c, group_of(c, from));
    if (v->exact && !exact) {
        return;
    }
    *v = (struct gn_seal_voice){.group = v->group,
                                .from = first - steady_s(c, now) - GN_SEAL_CLOCK_SLACK_S,
                                .to = last - steady_s(c, now) + GN_SEAL_CLOCK_SLACK_S,
                                .heard_at = now,
                                .exact = exact,
                                .is_private = gn_addr_is_private(from)};
    c->judged = false;
}

void gn_seal_clock_hear(struct gn_seal_clock *c, const struct gn_addr *from, uint64_t told, gn_time_us now)
{
    c->heard_at = now;
    if (c->on && is_possible(told)) {
        note_voice(c, from, now, (int64_t)told, (int64_t)told);
    }
}

void gn_seal_clock_hear_epoch(struct gn_seal_clock *c, const struct gn_addr *from, uint64_t number, bool is_current,
                              gn_time_us now)
{
    if (c->on && is_possible(number)) {
        note_voice(c, from, now, (int64_t)number,
                   (int64_t)number + KEY_AGE_S * (is_current ? 1 : (int64_t)GN_SEAL_EPOCHS_KEPT));
    }
}

bool gn_seal_clock_wants(const struct gn_seal_clock *c, gn_time_us now)
{
    return c->on && (c->verdict.state == GN_SEAL_TIME_UNKNOWN || c->is_outdated || c->len < GN_SEAL_CLOCK_QUORUM ||
                     gn_time_sub(now, c->heard_at) > GN_SEAL_CLOCK_ASK_US);
}

/* ---- Finding the majority ---- */

static void forget_old_voices(struct gn_seal_clock *c, gn_time_us now)
{
    for (uint32_t i = c->len; i-- > 0;) {
        if (gn_time_sub(now, c->voices[i].heard_at) > GN_SEAL_CLOCK_VOICE_US) {
            c->voices[i] = c->voices[--c->len];
        }
    }
}

static bool interval_has(const struct gn_seal_voice *v, int64_t at)
{
    return v->from <= at && at <= v->to;
}

static uint32_t count_at(const struct gn_seal_clock *c, int64_t at)
{
    uint32_t n = 0;

    for (uint32_t i = 0; i < c->len; i++) {
        n += interval_has(&c->voices[i], at) ? 1U : 0U;
    }
    return n;
}

/* Each peer's report gives an interval of possible times. Returns the time that lies within the most intervals,
 * preferring the local clock in a tie. The maximum is always reached at the end of an interval, so only the ends are
 * checked. */
static int64_t most_shared(const struct gn_seal_clock *c)
{
    int64_t best = c->own;
    uint32_t most = count_at(c, best);

    for (uint32_t i = 0; i < c->len; i++) {
        const int64_t ends[] = {c->voices[i].from, c->voices[i].to};
        for (unsigned k = 0; k < 2; k++) {
            uint32_t n = count_at(c, ends[k]);
            if (n > most) {
                most = n;
                best = ends[k];
            }
        }
    }
    return best;
}

/* Estimates the time from the peers whose intervals of possible times contain `at`. The result is the median of the
 * times that these peers reported. If none reported a time, only the creation times of their keys are known. The
 * result is then the local time if it fits every interval, and otherwise the latest creation time. */
static int64_t time_at(const struct gn_seal_clock *c, int64_t at)
{
    int64_t told[GN_SEAL_CLOCK_VOICES];
    uint32_t len = 0;
    int64_t from = INT64_MIN;
    int64_t to = INT64_MAX;

    for (uint32_t i = 0; i < c->len; i++) {
        const struct gn_seal_voice *v = &c->voices[i];
        if (!interval_has(v, at)) {
            continue;
        }
        from = v->from > from ? v->from : from;
        to = v->to < to ? v->to : to;
        if (v->exact) {
            uint32_t place = len++;
            for (; place > 0 && told[place - 1U] > v->from + GN_SEAL_CLOCK_SLACK_S; place--) {
                told[place] = told[place - 1U];
            }
            told[place] = v->from + GN_SEAL_CLOCK_SLACK_S;
        }
    }
    if (len > 0) {
        return told[len / 2U];
    }
    return c->own < from || c->own > to ? from + GN_SEAL_CLOCK_SLACK_S : c->own;
}

static uint32_t clock_quorum(const struct gn_seal_clock *c, bool own_is_possible)
{
    for (uint32_t i = 0; i < c->len; i++) {
        if (!c->voices[i].is_private) {
            return GN_SEAL_CLOCK_QUORUM;
        }
    }
    return own_is_possible ? GN_SEAL_CLOCK_QUORUM_PRIVATE : 1U;
}

static void judge_clock(struct gn_seal_clock *c, bool own_is_possible)
{
    int64_t at = most_shared(c);
    uint32_t peers = count_at(c, at);
    /* The local clock agrees with the peers if it is within GN_SEAL_CLOCK_AGREE_S of their time. */
    int64_t time = peers > 0 ? time_at(c, at) : c->own;
    int64_t ahead = c->own - time;
    bool own_agrees = own_is_possible && ahead <= GN_SEAL_CLOCK_AGREE_S && ahead >= -GN_SEAL_CLOCK_AGREE_S;
    uint32_t all = c->len + (own_is_possible ? 1U : 0U);
    bool most = 2U * (peers + (own_agrees ? 1U : 0U)) > all;

    c->agreed = time;
    c->verdict = (struct gn_seal_time){.peers = peers, .heard = c->len, .ahead_s = own_agrees ? 0 : ahead};
    c->verdict.state = !most || peers < clock_quorum(c, own_is_possible) ? GN_SEAL_TIME_UNKNOWN
                       : own_agrees                                      ? GN_SEAL_TIME_RIGHT
                                                                         : GN_SEAL_TIME_WRONG;
    uint32_t recent = 0;
    for (uint32_t i = 0; i < c->len; i++) {
        recent += c->voices[i].heard_at >= c->jumped_at && interval_has(&c->voices[i], at) ? 1U : 0U;
    }
    c->is_outdated = c->verdict.state == GN_SEAL_TIME_WRONG && recent < clock_quorum(c, own_is_possible);
}

static bool is_new_verdict(const struct gn_seal_time *verdict, const struct gn_seal_time *told)
{
    int64_t by = verdict->ahead_s - told->ahead_s;

    return verdict->state != told->state ||
           (verdict->state == GN_SEAL_TIME_WRONG && (by > GN_SEAL_CLOCK_AGREE_S || by < -GN_SEAL_CLOCK_AGREE_S));
}

const struct gn_seal_time *gn_seal_clock_judge(struct gn_seal_clock *c, gn_time_us now, gn_wall_s wall)
{
    bool possible = is_possible(wall);
    int64_t own = (int64_t)(wall <= GN_SEAL_CLOCK_LATEST ? wall : GN_SEAL_CLOCK_LATEST) - steady_s(c, now);
    bool same = own - c->own <= 1 && c->own - own <= 1; /* Allow one second for rounding. */

    if (!c->judged || !same || gn_time_sub(now, c->judged_at) > JUDGE_AGAIN) {
        forget_old_voices(c, now);
        if (c->own != 0 && (own - c->own > GN_SEAL_CLOCK_AGREE_S || c->own - own > GN_SEAL_CLOCK_AGREE_S)) {
            c->jumped_at = now;
        }
        c->own = own;
        c->judged = true;
        c->judged_at = now;
        judge_clock(c, possible);
        c->turned = c->turned || is_new_verdict(&c->verdict, &c->told);
    }
    return &c->verdict;
}

gn_wall_s gn_seal_clock_wall(struct gn_seal_clock *c, gn_time_us now, gn_wall_s wall)
{
    if (!c->on || gn_seal_clock_judge(c, now, wall)->state != GN_SEAL_TIME_WRONG) {
        return wall;
    }
    return (gn_wall_s)(c->agreed + steady_s(c, now));
}

bool gn_seal_clock_accepts(struct gn_seal_clock *c, uint64_t number, gn_time_us now, gn_wall_s wall)
{
    return gn_seal_epoch_is_fresh(number, gn_seal_clock_wall(c, now, wall)) ||
           (c->on && c->verdict.state == GN_SEAL_TIME_UNKNOWN) ||
           (c->is_outdated && gn_seal_epoch_is_fresh(number, wall));
}

bool gn_seal_clock_is_older(struct gn_seal_clock *c, uint64_t number, uint64_t known, gn_time_us now, gn_wall_s wall)
{
    if (number >= known) {
        return false;
    }
    gn_wall_s time = gn_seal_clock_wall(c, now, wall);
    return !c->on || (gn_seal_epoch_is_fresh(known, time) && known <= time + (gn_wall_s)GN_SEAL_CLOCK_AGREE_S);
}
