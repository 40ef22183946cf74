/* transport/nat/punch_attempt.c - schedules the probes, the spare port and the port search of one attempt. */
#include "transport/nat/punch_attempt.h"

#include <sodium.h>
#include <string.h>

#include "base/check.h"

#define OPENER_EVERY GN_MS(700)
#define SPARE_FIRST 49152U /* The spare port is one of the dynamic ports of RFC 6335. */
#define GUESSING_EVERY GN_SECONDS(60)
/* The side that holds ports probes only one port of the peer, and all of its peers need it for their searches. */
#define HOLDING_EVERY GN_SECONDS(20)
#define SEARCH_RETRY GN_MS(500)
#define SEARCH_LEAST GN_SECONDS(10) /* No search starts with less than this time left in its attempt. */
#define HOLD_EVERY GN_SECONDS(3)
/* The held ports first use a low TTL, so that the peer's router keeps its port. Later probes also open a distant NAT.
 */
#define LOW_TTL_HOLDS 3U

bool gn_punch_attempt_admit(struct gn_punch_limit *limit, const struct gn_punch_request *request)
{
    const bool may_search = !limit->is_searching && request->now >= limit->search_at;

    switch (request->action) {
    case GN_PUNCH_MAY_SEARCH:
        return may_search;
    case GN_PUNCH_BEGIN_HOLDING:
    case GN_PUNCH_BEGIN_GUESSING:
        if (may_search) {
            limit->is_searching = true;
            limit->search_at =
                gn_time_add(request->now, request->action == GN_PUNCH_BEGIN_HOLDING ? HOLDING_EVERY : GUESSING_EVERY);
        }
        return may_search;
    case GN_PUNCH_END_SEARCH:
        GN_CHECK(limit->is_searching);
        limit->is_searching = false;
        if (request->has_succeeded)
            limit->search_at = 0; /* The pause protects third parties, and this search has reached the peer. */
        break;
    case GN_PUNCH_SEND_FROM_ALL:
        GN_CHECK(limit->is_searching);
        break;
    case GN_PUNCH_SEND_FROM_SPARE:
    case GN_PUNCH_CLOSE_SPARE:
        break;
    }
    return true;
}

bool gn_punch_attempt_searches(const struct gn_punch_plan *plan)
{
    return plan->fallback == GN_PUNCH_HOLD || plan->fallback == GN_PUNCH_GUESS;
}

static uint16_t spare_port(const struct gn_punch_attempt *a)
{
    return (uint16_t)(SPARE_FIRST | gn_load_u16(a->punch.name));
}

static struct gn_addr spare_addr(const struct gn_punch_attempt *a, size_t uplink)
{
    struct gn_addr addr = a->plan.targets[uplink];

    addr.port = spare_port(a); /* The address is right only if the peer's router preserves this number. */
    return addr;
}

static bool request_ports(const struct gn_punch_attempt *a, enum gn_punch_action action, gn_time_us now)
{
    const struct gn_addr *last = &a->plan.targets[a->plan.has_two_uplinks];
    struct gn_punch_request request = {.action = action,
                                       .now = now,
                                       .spare = spare_port(a),
                                       .has_succeeded = gn_addr_same_ip(&a->punch.found, &a->plan.targets[0]) ||
                                                        gn_addr_same_ip(&a->punch.found, last)};

    gn_punch_probe(&a->punch, &request.packet, &a->plan.targets[0]);
    /* The initiator's NAT is already open for the spare port of the other side. */
    const bool is_open = action == GN_PUNCH_SEND_FROM_SPARE && !a->plan.is_initiator;

    request.packet.ttl = a->holds < LOW_TTL_HOLDS && !is_open ? GN_PUNCH_TTL : 0;
    if ((action == GN_PUNCH_SEND_FROM_ALL || action == GN_PUNCH_SEND_FROM_SPARE) && a->plan.has_two_uplinks) {
        (void)a->plan.calls->ports(a->plan.owner, &request);
        if (action == GN_PUNCH_SEND_FROM_SPARE) {
            /* The flow to an unused port makes a router that alternates between two uplinks choose the same uplink for
             * both addresses of the peer. A probe to that uplink then passes, whichever address the peer sends from. */
            request.packet.to.port = request.spare;
            (void)a->plan.calls->ports(a->plan.owner, &request);
        }
        request.packet.to = *last;
    }
    return a->plan.calls->ports(a->plan.owner, &request);
}

static void send_opener(const struct gn_punch_attempt *a, struct gn_addr to)
{
    struct gn_punch_packet packet;

    gn_punch_probe(&a->punch, &packet, &to);
    packet.ttl = GN_PUNCH_TTL;
    a->plan.calls->send(a->plan.owner, &packet);
}

static void send_openers(struct gn_punch_attempt *a, gn_time_us now)
{
    for (size_t i = 0; a->plan.is_initiator && a->plan.opens_early && i < a->plan.targets_len; i++)
        send_opener(a, a->plan.targets[i]);
    if (a->plan.fallback == GN_PUNCH_SPARE) {
        a->has_spare = request_ports(a, GN_PUNCH_SEND_FROM_SPARE, now);
        if (a->plan.is_initiator && a->plan.both_use_spare)
            send_opener(a, spare_addr(a, 0));
    }
    a->opener_at = gn_time_add(now, OPENER_EVERY);
}

static void stop_openers(struct gn_punch_attempt *a)
{
    if (a->has_spare)
        (void)request_ports(a, GN_PUNCH_CLOSE_SPARE, 0);
    a->has_spare = false;
    a->opener_at = GN_TIME_NEVER;
}

static void stop_schedule(struct gn_punch_attempt *a)
{
    stop_openers(a);
    if (a->is_searching)
        (void)request_ports(a, GN_PUNCH_END_SEARCH, 0);
    a->is_searching = false;
    a->probe_at = a->fallback_at = a->hold_at = GN_TIME_NEVER;
}

static void extend_probes(struct gn_punch_attempt *a, gn_time_us now)
{
    a->punch.until = gn_time_max(a->punch.until, gn_time_add(now, GN_PUNCH_LASTS));
}

static void probe_target(struct gn_punch_attempt *a, const struct gn_addr *addr, gn_time_us now)
{
    const size_t known = a->punch.targets_len;

    extend_probes(a, now);
    if (a->plan.opens_early)
        gn_punch_add_open(&a->punch, addr, now);
    else
        gn_punch_add(&a->punch, addr, now);
    if (a->punch.targets_len > known)
        a->plan.calls->notify(a->plan.owner, GN_PUNCH_PROBED, addr);
}

static void start_search(struct gn_punch_attempt *a, gn_time_us now)
{
    const bool holds = a->plan.fallback == GN_PUNCH_HOLD;

    a->is_searching = request_ports(a, holds ? GN_PUNCH_BEGIN_HOLDING : GN_PUNCH_BEGIN_GUESSING, now);
    if (!a->is_searching) {
        /* The peer may be searching already, so an attempt that has to wait can still succeed. */
        if (gn_time_add(now, SEARCH_RETRY + SEARCH_LEAST) < a->ends_at)
            a->fallback_at = gn_time_add(now, SEARCH_RETRY);
        return;
    }
    a->plan.calls->notify(a->plan.owner, GN_PUNCH_SEARCHING, NULL);
    if (holds) {
        gn_punch_hold(&a->punch, now);
        a->hold_at = now;
    } else {
        const struct gn_addr *last = &a->plan.targets[a->plan.has_two_uplinks];

        gn_punch_guess(&a->punch, a->plan.guesses_only_second ? last : &a->plan.targets[0], last, now);
    }
}

static void start_fallback(struct gn_punch_attempt *a, gn_time_us now)
{
    a->fallback_at = GN_TIME_NEVER;
    if (a->plan.fallback == GN_PUNCH_SPARE && !a->plan.is_initiator) {
        for (size_t i = 0; i < 1U + a->plan.has_two_uplinks; i++) {
            const struct gn_addr spare = spare_addr(a, i);

            probe_target(a, &spare, now);
        }
        /* The two spare ports are tried in turn, so that only one path opens. */
        if (a->plan.both_use_spare && !a->has_heard)
            a->opener_at = gn_time_add(now, GN_PUNCH_FALLBACK_AFTER);
    } else if (gn_punch_attempt_searches(&a->plan) && !a->is_searching) {
        start_search(a, now);
    }
}

void gn_punch_attempt_end(struct gn_punch_attempt *a)
{
    stop_schedule(a);
    a->is_active = false;
    sodium_memzero(a->punch.secret, sizeof a->punch.secret);
}

void gn_punch_attempt_begin(struct gn_punch_attempt *a, const struct gn_punch_plan *plan,
                            const uint8_t secret[GN_PUNCH_SECRET], gn_time_us now)
{
    GN_CHECK(plan->targets_len <= GN_PUNCH_TARGETS_MAX &&
             (plan->targets_len > 0 || plan->fallback == GN_PUNCH_NO_FALLBACK));
    gn_punch_attempt_end(a);
    gn_punch_begin(&a->punch, secret, plan->is_initiator, plan->rng, now);
    a->plan = *plan;
    a->is_active = true;
    a->has_heard = false;
    a->holds = 0;
    a->ends_at = GN_TIME_NEVER;
    if (plan->is_initiator)
        send_openers(a, now);
}

void gn_punch_attempt_probe(struct gn_punch_attempt *a, gn_time_us at, gn_time_us lasts)
{
    if (a->punch.found.family != GN_ADDR_NONE)
        return;
    a->probe_at = at;
    a->fallback_at = gn_time_add(at, GN_PUNCH_FALLBACK_AFTER);
    a->ends_at = gn_time_add(at, lasts);
}

gn_time_us gn_punch_attempt_tick(struct gn_punch_attempt *a, gn_time_us now)
{
    struct gn_punch_packet packet;

    if (a->is_active && now >= a->ends_at)
        gn_punch_attempt_end(a);
    if (!a->is_active)
        return GN_TIME_NEVER;
    if (now >= a->opener_at)
        send_openers(a, now);
    if (now >= a->probe_at) {
        a->probe_at = GN_TIME_NEVER;
        for (size_t i = 0; i < a->plan.targets_len; i++)
            probe_target(a, &a->plan.targets[i], now);
    }
    if (now >= a->fallback_at)
        start_fallback(a, now);
    if (now >= a->hold_at) {
        (void)request_ports(a, GN_PUNCH_SEND_FROM_ALL, now);
        a->holds++;
        a->hold_at = gn_time_add(now, HOLD_EVERY);
    }
    while (gn_punch_next(&a->punch, &packet, now))
        a->plan.calls->send(a->plan.owner, &packet);
    const gn_time_us due[] = {a->opener_at, a->probe_at, a->fallback_at, a->hold_at, a->ends_at};
    gn_time_us next = gn_punch_deadline(&a->punch);

    for (size_t i = 0; i < GN_ARRAY_LEN(due); i++)
        next = gn_time_min(next, due[i]);
    return next;
}

bool gn_punch_attempt_receive(struct gn_punch_attempt *a, const uint8_t probe[GN_PUNCH_BYTES],
                              const struct gn_addr *from, gn_time_us now)
{
    struct gn_punch_packet answer;

    if (!a->is_active || memcmp(gn_punch_name_of(probe), a->punch.name, sizeof a->punch.name) != 0)
        return false;
    const bool was_found = a->punch.found.family != GN_ADDR_NONE;
    const bool probed = gn_punch_receive(&a->punch, &answer, from, probe, now);
    const bool found = !was_found && a->punch.found.family != GN_ADDR_NONE;

    if (probed)
        a->plan.calls->send(a->plan.owner, &answer);
    if (found) {
        stop_schedule(a);
        a->ends_at = gn_time_add(now, GN_PUNCH_LASTS); /* The peer still needs responses. */
        a->plan.calls->notify(a->plan.owner, GN_PUNCH_FOUND, from);
    } else if (probed && !was_found && !a->has_heard) {
        stop_openers(a); /* Both sides must use the port that the first probe has reached. */
        extend_probes(a, now);
        a->has_heard = true;
        if (a->ends_at == GN_TIME_NEVER || a->ends_at < a->punch.until)
            a->ends_at = a->punch.until;
        a->plan.calls->notify(a->plan.owner, GN_PUNCH_HEARD, from);
    }
    return probed || found;
}
