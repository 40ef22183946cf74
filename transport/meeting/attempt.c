/* transport/meeting/attempt.c - schedules the probes and the port search of one attempt. */
#include "transport/meeting/attempt.h"

#include <sodium.h>
#include <string.h>

#include "base/check.h"

#define OPENER_EVERY GN_MS(700)
#define SEARCH_AFTER GN_MS(1500) /* Time for ordinary probes before the spare port or a port search is tried. */
#define SPARE_FIRST 49152U       /* The spare port is one of the dynamic ports of RFC 6335. */
#define SEARCH_EVERY GN_SECONDS(60)
/* The side that holds ports probes only one port of the peer, and all of its peers need it for their searches. */
#define HOLDING_EVERY GN_SECONDS(20)
#define SEARCH_RETRY GN_MS(500)
#define SEARCH_LEAST GN_SECONDS(10) /* No search starts with less than this time left in its attempt. */
#define HOLD_EVERY GN_SECONDS(3)
/* Time for which an attempt responds to probes. A faulty storing node can delay the other side by several polls. */
#define LASTS GN_SECONDS(14)
#define LASTS_WITH_SEARCH GN_SECONDS(22)
#define LASTS_AFTER_OPEN GN_SECONDS(5)
#define TARGETS_MAX 4U

static bool share_router(const struct gn_meeting_endpoint *a, const struct gn_meeting_endpoint *b)
{
    return a->v4.family != GN_ADDR_NONE && gn_addr_same_ip(&a->v4, &b->v4);
}

static bool share_family(const struct gn_addr *a, const struct gn_addr *b)
{
    return a->family != GN_ADDR_NONE && a->family == b->family;
}

static size_t list_targets(struct gn_addr out[TARGETS_MAX], const struct gn_meeting_attempt *a)
{
    const struct gn_meeting_endpoint *own = &a->env->endpoint, *peer = &a->endpoint;
    size_t len = 0;

    if (peer->v4.family != GN_ADDR_NONE)
        out[len++] = peer->v4;
    if (peer->second.family != GN_ADDR_NONE)
        out[len++] = peer->second;
    if (share_family(&own->v6, &peer->v6))
        out[len++] = peer->v6;
    if (share_router(own, peer) && peer->lan.family != GN_ADDR_NONE)
        out[len++] = peer->lan;
    return len;
}

const char *gn_meeting_attempt_obstacle(const struct gn_meeting_endpoint *own, const struct gn_meeting_endpoint *peer)
{
    if (share_family(&own->v6, &peer->v6) || share_router(own, peer))
        return NULL;
    if (!share_family(&own->v4, &peer->v4))
        return "the two networks have no IP version in common, and no relay is available";
    return own->ports_vary && peer->ports_vary
               ? "both routers use a different port for each destination, and no relay is available"
               : NULL;
}

static bool needs_search(const struct gn_meeting_attempt *a)
{
    const struct gn_meeting_endpoint *own = &a->env->endpoint;

    return share_family(&own->v4, &a->endpoint.v4) && own->ports_vary != a->endpoint.ports_vary;
}

static bool uses_spare_port(const struct gn_meeting_attempt *a)
{
    const struct gn_meeting_endpoint *own = &a->env->endpoint, *peer = &a->endpoint;

    return share_family(&own->v4, &peer->v4) && !share_router(own, peer) && !own->ports_vary && !peer->ports_vary;
}

static uint16_t spare_port(const struct gn_meeting_attempt *a)
{
    return (uint16_t)(SPARE_FIRST | gn_load_u16(a->punch.name));
}

static void close_spare_port(struct gn_meeting_attempt *a)
{
    if (a->has_spare)
        a->env->calls->spare(a->env->ctx, spare_port(a), NULL);
    a->has_spare = false;
}

static bool is_search_enabled(const struct gn_meeting_attempt *a)
{
    return a->env->endpoint.may_search && a->endpoint.may_search;
}

bool gn_meeting_attempt_must_wait(const struct gn_meeting_attempt *a)
{
    return a->is_trusted && needs_search(a) && is_search_enabled(a) &&
           (a->env->searcher || a->env->now < a->env->search_at);
}

const char *gn_meeting_attempt_failure(const struct gn_meeting_attempt *a)
{
    if (!needs_search(a))
        return "the peer has not responded to a request through Mainline. It is probably offline, but the clocks may "
               "differ by more than 15 minutes";
    if (!is_search_enabled(a))
        return "one router uses a different port for each destination, and a node runs with --no-search";
    return "the peer is offline, or its port was not found. A port search needs 'ghostnet name' on both nodes";
}

static void note_step(const struct gn_meeting_attempt *a, enum gn_traversal_what what, const struct gn_addr *addr)
{
    a->env->calls->note(a->env->ctx, what, &a->peer, addr, NULL);
}

static void send_punch_packet(const struct gn_meeting_attempt *a, const struct gn_punch_packet *p)
{
    a->env->calls->send(a->env->ctx, &p->to, p->ttl, gn_slice_of(p->bytes, sizeof p->bytes));
}

static void send_openers(struct gn_meeting_attempt *a)
{
    struct gn_addr targets[TARGETS_MAX];
    struct gn_punch_packet packet;
    const size_t len = list_targets(targets, a);

    for (size_t i = 0; i < len; i++) {
        gn_punch_probe(&a->punch, &packet, &targets[i]);
        packet.ttl = GN_PUNCH_TTL;
        send_punch_packet(a, &packet);
    }
    if (uses_spare_port(a)) {
        gn_punch_probe(&a->punch, &packet, &a->endpoint.v4);
        packet.ttl = GN_PUNCH_TTL;
        a->env->calls->spare(a->env->ctx, spare_port(a), &packet);
        a->has_spare = true;
    }
    a->opener_at = gn_time_add(a->env->now, OPENER_EVERY);
}

static void start_probes(struct gn_meeting_attempt *a)
{
    struct gn_addr targets[TARGETS_MAX];
    const size_t len = list_targets(targets, a);

    a->probe_at = GN_TIME_NEVER;
    a->punch.until = gn_time_add(a->env->now, GN_PUNCH_LASTS);
    for (size_t i = 0; i < len; i++) {
        gn_punch_add_open(&a->punch, &targets[i], a->env->now);
        note_step(a, GN_TRAVERSAL_PROBED, &targets[i]);
    }
}

/* The probes arrive only if the caller's router preserves the number of the spare port. */
static void probe_spare_port(struct gn_meeting_attempt *a)
{
    struct gn_addr spare = a->endpoint.v4;

    spare.port = spare_port(a);
    a->spare_at = GN_TIME_NEVER;
    a->punch.until = gn_time_add(a->env->now, GN_PUNCH_LASTS);
    gn_punch_add_open(&a->punch, &spare, a->env->now);
    note_step(a, GN_TRAVERSAL_PROBED, &spare);
}

/* The node whose ports vary holds many ports open, and the other node probes random ports. */
static void start_search(struct gn_meeting_attempt *a)
{
    struct gn_meeting_env *env = a->env;

    /* The peer may be searching already, so an attempt that has to wait can still succeed. */
    if (env->searcher || env->now < env->search_at) {
        a->search_at = gn_time_add(env->now, SEARCH_RETRY);
        a->search_at = gn_time_add(a->search_at, SEARCH_LEAST) < a->ends_at ? a->search_at : GN_TIME_NEVER;
        return;
    }
    a->search_at = GN_TIME_NEVER;
    env->searcher = a;
    env->search_at = gn_time_add(env->now, env->endpoint.ports_vary ? HOLDING_EVERY : SEARCH_EVERY);
    note_step(a, GN_TRAVERSAL_SEARCH, NULL);
    if (env->endpoint.ports_vary) {
        gn_punch_hold(&a->punch, env->now);
        a->hold_at = env->now;
    } else {
        gn_punch_guess(&a->punch, &a->endpoint.v4, env->now);
    }
}

static void stop_schedule(struct gn_meeting_attempt *a)
{
    a->opener_at = a->probe_at = a->spare_at = a->search_at = a->hold_at = GN_TIME_NEVER;
}

void gn_meeting_attempt_end(struct gn_meeting_attempt *a)
{
    if (a->is_active && a->env->searcher == a) {
        a->env->searcher = NULL;
        a->env->calls->release(a->env->ctx);
    }
    close_spare_port(a);
    a->is_active = false;
    sodium_memzero(&a->punch, sizeof a->punch);
}

void gn_meeting_attempt_begin(struct gn_meeting_attempt *a, const uint8_t secret[GN_PUNCH_SECRET], bool is_caller)
{
    gn_meeting_attempt_end(a);
    gn_punch_begin(&a->punch, secret, is_caller, a->env->rng, a->env->now);
    stop_schedule(a);
    a->is_active = true;
    a->is_open = false;
    a->ends_at = GN_TIME_NEVER;
    if (is_caller)
        send_openers(a);
}

void gn_meeting_attempt_probe_after(struct gn_meeting_attempt *a, gn_time_us delay)
{
    const bool searches = a->is_trusted && needs_search(a) && is_search_enabled(a);

    if (a->is_open)
        return;
    a->probe_at = gn_time_add(a->env->now, delay);
    a->spare_at = !a->punch.initiator && uses_spare_port(a) ? gn_time_add(a->probe_at, SEARCH_AFTER) : GN_TIME_NEVER;
    a->search_at = searches ? gn_time_add(a->probe_at, SEARCH_AFTER) : GN_TIME_NEVER;
    a->ends_at = gn_time_add(a->probe_at, searches ? LASTS_WITH_SEARCH : LASTS);
}

gn_time_us gn_meeting_attempt_tick(struct gn_meeting_attempt *a)
{
    struct gn_punch_packet packet;

    if (a->is_active && a->env->now >= a->ends_at)
        gn_meeting_attempt_end(a);
    if (!a->is_active)
        return GN_TIME_NEVER;
    const gn_time_us now = a->env->now;

    if (now >= a->opener_at)
        send_openers(a);
    if (now >= a->probe_at)
        start_probes(a);
    if (now >= a->spare_at)
        probe_spare_port(a);
    if (now >= a->search_at)
        start_search(a);
    if (now >= a->hold_at) {
        gn_punch_probe(&a->punch, &packet, &a->endpoint.v4);
        a->env->calls->hold(a->env->ctx, &packet);
        a->hold_at = gn_time_add(now, HOLD_EVERY);
    }
    while (gn_punch_next(&a->punch, &packet, now))
        send_punch_packet(a, &packet);
    const gn_time_us due[] = {a->opener_at, a->probe_at, a->spare_at, a->search_at, a->hold_at, a->ends_at};
    gn_time_us next = gn_punch_deadline(&a->punch);

    for (size_t i = 0; i < GN_ARRAY_LEN(due); i++)
        next = gn_time_min(next, due[i]);
    return next;
}

static void report_path(struct gn_meeting_attempt *a, const struct gn_addr *addr)
{
    struct gn_meeting_env *env = a->env;

    stop_schedule(a);
    close_spare_port(a); /* Both sides must use the port that the first probe has reached. */
    a->is_open = true;
    a->ends_at = gn_time_add(env->now, LASTS_AFTER_OPEN);
    a->punch.until = a->ends_at;
    a->punch.guess.family = GN_ADDR_NONE;
    if (env->searcher == a)
        env->search_at = 0; /* The limit protects third parties, and this search has reached the peer. */
    note_step(a, GN_TRAVERSAL_OPEN, addr);
    env->calls->path(env->ctx, &(struct gn_contact){.id = a->peer, .addr = *addr}, a->punch.initiator);
}

bool gn_meeting_attempt_receive(struct gn_meeting_attempt *a, const uint8_t probe[GN_PUNCH_BYTES],
                                const struct gn_addr *from)
{
    struct gn_punch_packet answer;

    if (!a->is_active || memcmp(gn_punch_name_of(probe), a->punch.name, sizeof a->punch.name) != 0)
        return false;
    const bool was_found = a->punch.found.family != GN_ADDR_NONE;
    const bool probed = gn_punch_receive(&a->punch, &answer, from, probe, a->env->now);
    const bool found = !was_found && a->punch.found.family != GN_ADDR_NONE;

    if (probed)
        send_punch_packet(a, &answer);
    /* A probe that has arrived has also opened the peer's NAT, so the caller saves a round trip and dials now. */
    if (found || (probed && !a->is_open && a->punch.initiator))
        report_path(a, from);
    return probed || found;
}
