/* transport/meeting/attempt.c - derives a hole punching plan from two endpoints, and explains failures. */
#include "transport/meeting/attempt.h"

/* Time for which an attempt responds to probes. A faulty storing node can delay the other side by several polls. */
#define LASTS GN_SECONDS(14)
#define LASTS_WITH_SEARCH GN_SECONDS(22)

static bool share_router(const struct gn_meeting_endpoint *a, const struct gn_meeting_endpoint *b)
{
    return a->v4.family != GN_ADDR_NONE && gn_addr_same_ip(&a->v4, &b->v4);
}

static bool share_family(const struct gn_addr *a, const struct gn_addr *b)
{
    return a->family != GN_ADDR_NONE && a->family == b->family;
}

static size_t list_targets(struct gn_addr out[GN_PUNCH_TARGETS_MAX], const struct gn_meeting_attempt *a)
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

/* In a port search, the side with the higher rank holds ports open, and the other side guesses them. */
static unsigned rank_of(const struct gn_meeting_endpoint *e)
{
    return e->ports_vary ? 2U : e->is_mixed ? 1U : 0U;
}

static bool needs_search(const struct gn_meeting_attempt *a)
{
    const struct gn_meeting_endpoint *own = &a->env->endpoint;

    return share_family(&own->v4, &a->endpoint.v4) && (rank_of(own) != rank_of(&a->endpoint) || own->is_mixed);
}

static bool uses_spare_port(const struct gn_meeting_attempt *a)
{
    const struct gn_meeting_endpoint *own = &a->env->endpoint, *peer = &a->endpoint;

    return share_family(&own->v4, &peer->v4) && !share_router(own, peer) && !own->ports_vary && !peer->ports_vary;
}

static bool is_search_enabled(const struct gn_meeting_attempt *a)
{
    return a->env->endpoint.may_search && a->endpoint.may_search;
}

bool gn_meeting_attempt_must_wait(const struct gn_meeting_attempt *a)
{
    const struct gn_punch_request request = {.action = GN_PUNCH_MAY_SEARCH, .now = a->env->now};

    return gn_punch_attempt_searches(&a->schedule.plan) && !a->env->calls->ports(a->env->ctx, &request);
}

const char *gn_meeting_attempt_failure(const struct gn_meeting_attempt *a)
{
    if (share_family(&a->env->endpoint.second, &a->endpoint.second))
        return "the peer is offline, or a relay is needed, because both routers have two uplinks and can choose them "
               "so "
               "that no two addresses match";
    if (needs_search(a) && rank_of(&a->env->endpoint) > 0 && rank_of(&a->endpoint) > 0)
        return "the peer is offline, or a relay is needed, because both routers have an uplink that uses a different "
               "port for each destination";
    if (!needs_search(a))
        return "the peer has not responded to a request through Mainline. It is probably offline or busy, but the "
               "clocks may "
               "differ by more than 15 minutes";
    if (!is_search_enabled(a))
        return "one router uses a different port for each destination, and a node runs with --no-search";
    return "the peer is offline, or its port was not found. Try again in a minute. Between two running nodes, a port "
           "search needs 'ghostnet peers name' on both";
}

static void send_punch_packet(void *owner, const struct gn_punch_packet *p)
{
    struct gn_meeting_attempt *a = owner;

    a->probes++;
    a->env->calls->send(a->env->ctx, &p->to, p->ttl, gn_slice_of(p->bytes, sizeof p->bytes));
}

static bool request_meeting_ports(void *owner, const struct gn_punch_request *request)
{
    struct gn_meeting_attempt *a = owner;

    a->probes +=
        request->action == GN_PUNCH_SEND_FROM_ALL ? GN_PUNCH_PORTS : request->action == GN_PUNCH_SEND_FROM_SPARE;
    return a->env->calls->ports(a->env->ctx, request);
}

static void on_meeting_punch_event(void *owner, enum gn_punch_event event, const struct gn_addr *addr)
{
    struct gn_meeting_attempt *a = owner;
    const struct gn_meeting_env *env = a->env;
    const bool is_caller = a->schedule.plan.is_initiator;

    if (event == GN_PUNCH_PROBED || event == GN_PUNCH_SEARCHING) {
        env->calls->note(env->ctx, event == GN_PUNCH_PROBED ? GN_TRAVERSAL_PROBED : GN_TRAVERSAL_SEARCH, &a->peer, addr,
                         NULL);
    } else if (event == GN_PUNCH_FOUND || is_caller) {
        /* A probe that has arrived has also opened the peer's NAT, so the caller saves a round trip and dials now. */
        a->is_open = true;
        env->calls->note(env->ctx, GN_TRAVERSAL_OPEN, &a->peer, addr, NULL);
        env->calls->path(env->ctx, &(struct gn_contact){.id = a->peer, .addr = *addr}, is_caller);
    }
}

void gn_meeting_attempt_begin(struct gn_meeting_attempt *a, const uint8_t secret[GN_PUNCH_SECRET], bool is_caller)
{
    static const struct gn_punch_calls calls = {
        .send = send_punch_packet, .ports = request_meeting_ports, .notify = on_meeting_punch_event};
    struct gn_punch_plan plan = {
        .calls = &calls, .owner = a, .rng = a->env->rng, .is_initiator = is_caller, .opens_early = true};

    plan.targets_len = list_targets(plan.targets, a);
    plan.has_two_uplinks = share_family(&a->endpoint.v4, &a->endpoint.second);
    plan.guesses_only_second = a->endpoint.is_mixed;
    /* A further flow would change the uplinks that a router with two of them chooses. */
    plan.both_use_spare = !plan.has_two_uplinks && a->env->endpoint.second.family == GN_ADDR_NONE;
    if (a->is_trusted && needs_search(a) && is_search_enabled(a))
        plan.fallback = rank_of(&a->env->endpoint) + is_caller > rank_of(&a->endpoint) ? GN_PUNCH_HOLD : GN_PUNCH_GUESS;
    else if (uses_spare_port(a))
        plan.fallback = GN_PUNCH_SPARE;
    a->is_open = false;
    gn_punch_attempt_begin(&a->schedule, &plan, secret, a->env->now);
}

void gn_meeting_attempt_probe_after(struct gn_meeting_attempt *a, gn_time_us delay)
{
    gn_time_us lasts = gn_punch_attempt_searches(&a->schedule.plan) ? LASTS_WITH_SEARCH : LASTS;

    /* A peer with both IP versions reads the IPv6 copy of its mailbox only in every fourth poll. */
    if (a->env->endpoint.v4.family == GN_ADDR_NONE && a->endpoint.v4.family != GN_ADDR_NONE)
        lasts += 4U * delay;
    gn_punch_attempt_probe(&a->schedule, gn_time_add(a->env->now, delay), lasts);
}
