/* transport/traversal/hole_punch.c - exchanges candidates with the peer and runs hole punching attempts. */
#include "transport/traversal/hole_punch.h"

#include <sodium.h>
#include <string.h>

#include "base/check.h"
#include "base/list.h"
#include "base/ratelimit.h"
#include "transport/nat/candidates.h"
#include "transport/nat/punch_attempt.h"
#include "transport/traversal/io.h"

#define ATTEMPTS_MAX 128U
#define VERSION 1U
#define REQUEST_HEADER (1U + GN_PUNCH_SECRET)
#define MESSAGE_MAX (REQUEST_HEADER + GN_NAT_CANDIDATES_BYTES_MAX)
/* The responder starts before the initiator, and therefore responds to probes for this much longer. */
#define RESPONDER_LINGERS GN_SECONDS(2)
/* Interval between attempts to migrate the connection. An attempt fails if QUIC has no spare connection id yet. */
#define MIGRATE_RETRY GN_MS(100)
/* A peer can name any host as an address that the relay does not see. After a burst, a node therefore probes only one
 * such address in this number of seconds. */
#define UNCONFIRMED_EVERY_S 4U
#define UNCONFIRMED_BURST 16U

/* Timeout for exchanging addresses with the peer. A round trip through a relay can take 5 s. */
#define EXCHANGE_TIMEOUT GN_SECONDS(12)
#define CLOSING_TICK GN_MS(100) /* The event loop reports the end of an aborted stream within this time. */

/* Delays between hole punching attempts. The third delay is longer than the 30 s for which a router remembers the
 * failed probes. The delays start again when either node moves. */
static const gn_time_us pauses[] = {GN_SECONDS(2),  GN_SECONDS(10), GN_SECONDS(35), GN_SECONDS(60),
                                    GN_SECONDS(60), GN_MINUTES(2),  GN_MINUTES(10), GN_MINUTES(60)};

enum state { EXCHANGING, PROBING, RESTING };

struct attempt {
    struct gn_list_node node;
    struct gn_traversal_hole_punch *hole_punch;
    struct gn_id peer;
    struct gn_addr name; /* The virtual address of the relay circuit that the connection uses. */
    struct gn_addr seen; /* The peer's address as the relay sees it. */
    struct gn_addr own;  /* This node's address as its newest relay saw it before the latest attempt. */
    enum state state;
    bool initiator;
    bool was_direct;     /* True if the connection has been direct since the last attempt. */
    bool may_be_blocked; /* True if the direct path or the previous exchange has failed; see open_early. */
    bool search;         /* True if this side offers a port search. */
    enum gn_nat_candidates_port own_port, peer_port; /* The mapping behaviour of both NATs. */
    unsigned tries, searches;
    /* The timeout while EXCHANGING, the next migration while PROBING, and the next attempt while RESTING. */
    gn_time_us next_at;
    struct gn_traversal_stream *stream;
    uint8_t secret[GN_PUNCH_SECRET];
    uint8_t message[MESSAGE_MAX]; /* The message in which the peer sent its candidate addresses. */
    size_t message_len;
    struct gn_punch_attempt schedule;
};

struct gn_traversal_hole_punch {
    struct gn_traversal_hole_punch_config config;
    struct gn_list attempts;
    size_t attempts_len;
    struct gn_ratelimit unconfirmed;
};

static void remove_attempt(struct attempt *a)
{
    struct gn_traversal_hole_punch *d = a->hole_punch;

    gn_punch_attempt_end(&a->schedule);
    gn_list_remove(&a->node);
    d->attempts_len--;
    sodium_memzero(a, sizeof *a);
    gn_alloc_free(d->config.env->alloc, a);
}

static struct attempt *find_attempt(const struct gn_traversal_hole_punch *d, const struct gn_id *peer, bool initiator)
{
    GN_LIST_FOR (n, &d->attempts) {
        struct attempt *a = GN_CONTAINER_OF(n, struct attempt, node);
        if (a->initiator == initiator && gn_id_eq(&a->peer, peer))
            return a;
    }
    return NULL;
}

static struct attempt *add_path_attempt(struct gn_traversal_hole_punch *d, const struct gn_id *peer,
                                        const struct gn_addr *name, bool initiator)
{
    const struct gn_circuit *circuit = gn_circuits_get(d->config.env->circuits, name);
    struct attempt *a =
        circuit && d->attempts_len < ATTEMPTS_MAX ? gn_alloc_zeroed(d->config.env->alloc, 1, sizeof *a) : NULL;

    if (!a)
        return NULL;
    a->hole_punch = d;
    a->peer = *peer;
    a->name = *name;
    a->seen = circuit->seen;
    a->initiator = initiator;
    a->state = initiator ? RESTING : EXCHANGING;
    gn_list_push_back(&d->attempts, &a->node);
    d->attempts_len++;
    return a;
}

static void note_attempt_step(const struct attempt *a, enum gn_traversal_what what, const struct gn_addr *addr,
                              const char *why)
{
    const struct gn_contact via = {.id = a->peer, .addr = addr ? *addr : (struct gn_addr){.family = GN_ADDR_NONE}};

    gn_traversal_trace_tell(a->hole_punch->config.env->trace, gn_traversal_io_now(a->hole_punch->config.env->io), what,
                            &a->peer, &via, why);
}

/* ---- Callbacks of the schedule ---- */

static void send_probe(void *owner, const struct gn_punch_packet *p)
{
    const struct attempt *a = owner;

    gn_traversal_io_send(a->hole_punch->config.env->io, p);
}

static bool request_extra_ports(void *owner, const struct gn_punch_request *request)
{
    const struct attempt *a = owner;

    return gn_traversal_io_ports(a->hole_punch->config.env->io, request);
}

static void move_to_found_path(struct attempt *a, gn_time_us now)
{
    gn_traversal_io_way(a->hole_punch->config.env->io, &a->peer, &a->schedule.punch.found);
    a->next_at = gn_time_add(now, MIGRATE_RETRY);
}

static void on_open(struct attempt *a, const struct gn_addr *addr)
{
    const struct gn_traversal_env *env = a->hole_punch->config.env;
    const gn_time_us now = gn_traversal_io_now(env->io);
    struct gn_traversal_link link;

    GN_LOG(env->log, GN_LOG_DEBUG, "reach.direct", GN_F_ID("peer", &a->peer), GN_F_ADDR("addr", addr),
           GN_F_U64("took_us", gn_time_sub(now, a->schedule.punch.began_at)));
    if (gn_traversal_io_link(env->io, &link, &a->peer) && gn_addr_is_relayed(&link.addr))
        gn_traversal_trace_took(env->trace, GN_TRAVERSAL_DIRECT, gn_time_sub(now, link.path_since));
    gn_traversal_trace_tried(env->trace, a->own_port, a->peer_port, true);
    if (a->initiator)
        move_to_found_path(a, now);
}

/* Continues without the peer's response, because an authentic probe has shown the peer's address. */
static void skip_exchange(struct attempt *a)
{
    a->state = PROBING;
    a->next_at = GN_TIME_NEVER;
    if (a->stream)
        gn_traversal_stream_abort(a->stream, GN_LINK_DONE);
    gn_traversal_io_wake(a->hole_punch->config.env->io);
}

static void on_punch_event(void *owner, enum gn_punch_event event, const struct gn_addr *addr)
{
    static const enum gn_traversal_what steps[] = {[GN_PUNCH_PROBED] = GN_TRAVERSAL_PROBED,
                                                   [GN_PUNCH_SEARCHING] = GN_TRAVERSAL_SEARCH,
                                                   [GN_PUNCH_HEARD] = GN_TRAVERSAL_HEARD,
                                                   [GN_PUNCH_FOUND] = GN_TRAVERSAL_OPEN};
    struct attempt *a = owner;

    GN_CHECK(a->state != RESTING);
    if (a->state == EXCHANGING)
        skip_exchange(a);
    note_attempt_step(a, steps[event], addr, NULL);
    if (event == GN_PUNCH_SEARCHING)
        GN_LOG(a->hole_punch->config.env->log, GN_LOG_DEBUG, "reach.direct.search", GN_F_ID("peer", &a->peer),
               GN_F_BOOL("holds", a->schedule.plan.fallback == GN_PUNCH_HOLD));
    if (event == GN_PUNCH_FOUND)
        on_open(a, addr);
}

/* Returns a plan that probes only the address at which the relay sees the peer. */
static struct gn_punch_plan basic_plan(struct attempt *a)
{
    static const struct gn_punch_calls calls = {
        .send = send_probe, .ports = request_extra_ports, .notify = on_punch_event};

    return (struct gn_punch_plan){.calls = &calls,
                                  .owner = a,
                                  .rng = a->hole_punch->config.env->rng,
                                  .is_initiator = a->initiator,
                                  .targets = {a->seen},
                                  .targets_len = 1};
}

/* ---- Candidate exchange ---- */

static bool may_search(const struct attempt *a)
{
    struct gn_traversal_io *io = a->hole_punch->config.env->io;

    return gn_traversal_io_ports(
        io, &(struct gn_punch_request){.action = GN_PUNCH_MAY_SEARCH, .now = gn_traversal_io_now(io)});
}

static void collect_candidates(const struct attempt *a, struct gn_nat_candidates *out)
{
    const struct gn_traversal_hole_punch_config *c = &a->hole_punch->config;
    struct gn_addr addrs[GN_NAT_CANDIDATES_ADDRS_MAX];
    const size_t len = gn_traversal_io_addrs(c->env->io, addrs);

    memset(out, 0, sizeof *out);
    for (size_t i = 0; i < len; i++)
        if (!gn_addr_is_loopback(&addrs[i]))
            out->addrs[out->addrs_len++] = addrs[i];
    out->seen_len = c->seen(c->owner, out->seen);
    out->search = a->search;
    out->turn = (uint8_t)(1U + a->searches % 2U);
}

static enum gn_err send_candidates(const struct attempt *a)
{
    uint8_t bytes[MESSAGE_MAX];
    struct gn_nat_candidates candidates;
    size_t at = 1;

    collect_candidates(a, &candidates);
    bytes[0] = VERSION;
    if (a->initiator) {
        memcpy(bytes + at, a->secret, sizeof a->secret);
        at += sizeof a->secret;
    }
    at += gn_nat_candidates_encode(bytes + at, &candidates);
    return gn_traversal_stream_write(a->stream, gn_slice_of(bytes, at), true);
}

/* A node in the LAN of its only relay has that relay's public address, but an unknown port. */
static enum gn_nat_candidates_variation rank_nat(const struct gn_nat_candidates *side, bool is_beside_relay)
{
    const enum gn_nat_candidates_variation variation = gn_nat_candidates_variation(side);

    return variation == GN_NAT_CANDIDATES_UNSEEN && is_beside_relay ? GN_NAT_CANDIDATES_MAY_VARY : variation;
}

/* Records the mapping behaviour of both NATs, and returns the fallback that suits them. In a port search, the side
 * whose ports are more likely to vary holds the ports. If the evidence is equal, the sides take turns. */
static enum gn_punch_fallback choose_fallback(struct attempt *a, const struct gn_nat_candidates *peer,
                                              const struct gn_addr *target, bool shares_router)
{
    struct gn_nat_candidates own;
    int step = 0;

    collect_candidates(a, &own);
    a->own_port = gn_nat_candidates_port(&own, &step);
    a->peer_port = gn_nat_candidates_port(peer, &step);
    if (!gn_traversal_io_searches(a->hole_punch->config.env->io) || target->family != GN_ADDR_V4 ||
        gn_addr_is_private(target) || shares_router)
        return GN_PUNCH_NO_FALLBACK;
    const struct gn_circuit *circuit = gn_circuits_get(a->hole_punch->config.env->circuits, &a->name);
    const enum gn_nat_candidates_variation here = rank_nat(&own, circuit && gn_addr_is_private(&circuit->relay.addr)),
                                           there = rank_nat(peer, gn_addr_is_private(&a->seen));
    const bool can_search = a->search && peer->search && peer->turn > 0 && here != GN_NAT_CANDIDATES_UNSEEN &&
                            there != GN_NAT_CANDIDATES_UNSEEN;

    if (can_search && here != there)
        return here > there ? GN_PUNCH_HOLD : GN_PUNCH_GUESS;
    if (can_search && here == GN_NAT_CANDIDATES_MAY_VARY)
        return (a->initiator ? own.turn == 1 : peer->turn != 1) ? GN_PUNCH_HOLD : GN_PUNCH_GUESS;
    return here == GN_NAT_CANDIDATES_VARIES || there == GN_NAT_CANDIDATES_VARIES ? GN_PUNCH_NO_FALLBACK
                                                                                 : GN_PUNCH_SPARE;
}

/* A relay reports a new address sooner than the DHT's vote does, which may never end in a small network. */
static struct gn_addr own_public_addr(const struct attempt *a, const struct gn_addr *target)
{
    const struct gn_traversal_hole_punch_config *c = &a->hole_punch->config;
    const struct gn_addr observed = gn_traversal_io_observed(c->env->io);
    struct gn_addr seen[GN_NAT_CANDIDATES_SEEN_MAX];

    for (size_t i = c->seen(c->owner, seen); i-- > 0;)
        if (gn_addr_same_ip(&seen[i], target))
            return seen[i];
    return observed;
}

static void plan_probes(struct attempt *a, struct gn_punch_plan *plan, const struct gn_nat_candidates *peer,
                        gn_time_us now)
{
    struct gn_traversal_hole_punch *d = a->hole_punch;
    const struct gn_circuit *circuit = gn_circuits_get(d->config.env->circuits, &a->name);
    struct gn_addr target = circuit ? gn_nat_candidates_outside(peer, &a->seen, &circuit->relay.addr) : a->seen;

    if (!gn_addr_same_ip(&target, &a->seen) && !gn_ratelimit_take(&d->unconfirmed, UNCONFIRMED_EVERY_S, now))
        target = a->seen;
    const struct gn_addr own = own_public_addr(a, &target), *other = gn_nat_candidates_other_family(peer, &target);
    const bool differs = !gn_addr_eq(&target, &a->seen);

    plan->targets_len =
        gn_nat_candidates_targets(plan->targets, GN_PUNCH_TARGETS_MAX - 1U - differs, peer, &target, &own);
    if (differs)
        plan->targets[plan->targets_len++] = a->seen;
    if (other && gn_ratelimit_take(&d->unconfirmed, UNCONFIRMED_EVERY_S, now))
        plan->targets[plan->targets_len++] = *other;
    plan->fallback = choose_fallback(a, peer, &target, gn_addr_same_ip(&own, &target));
}

/* Parses the peer's candidates and starts probing. Returns false if the message is malformed. */
static bool begin_probing(struct attempt *a)
{
    struct gn_traversal_hole_punch *d = a->hole_punch;
    const gn_time_us now = gn_traversal_io_now(d->config.env->io);
    const size_t head = a->initiator ? 1U : REQUEST_HEADER; /* The initiator's message also contains the secret. */
    struct gn_punch_plan plan = basic_plan(a);
    struct gn_nat_candidates candidates;

    if (a->message_len <= head || a->message[0] != VERSION ||
        gn_nat_candidates_decode(&candidates, gn_slice_of(a->message + head, a->message_len - head)))
        return false;
    if (!a->initiator) {
        memcpy(a->secret, a->message + 1, sizeof a->secret);
        a->search = candidates.search && may_search(a);
    }
    plan_probes(a, &plan, &candidates, now);
    const gn_time_us lasts =
        gn_punch_attempt_searches(&plan) ? GN_PUNCH_FALLBACK_AFTER + GN_PUNCH_SEARCH_LASTS : GN_PUNCH_LASTS;

    a->may_be_blocked = false;
    a->state = PROBING;
    a->next_at = GN_TIME_NEVER;
    gn_punch_attempt_begin(&a->schedule, &plan, a->secret, now);
    gn_punch_attempt_probe(&a->schedule, now, a->initiator ? lasts : lasts + RESPONDER_LINGERS);
    gn_traversal_io_wake(d->config.env->io);
    return true;
}

static void rest_attempt(struct attempt *a)
{
    const size_t last = GN_ARRAY_LEN(pauses) - 1;

    gn_punch_attempt_end(&a->schedule);
    if (a->stream) /* The stream stays open for as long as the peer leaves this node's message unread. */
        gn_traversal_stream_abort(a->stream, GN_LINK_DONE);
    a->state = RESTING;
    a->next_at =
        gn_time_add(gn_traversal_io_now(a->hole_punch->config.env->io), pauses[a->tries < last ? a->tries : last]);
    a->tries++;
}

static void on_data(void *user, struct gn_slice data, bool fin)
{
    struct attempt *a = user;

    if (data.len > MESSAGE_MAX - a->message_len) {
        gn_traversal_stream_abort(a->stream, GN_LINK_BAD_REQUEST);
        return;
    }
    if (data.len > 0)
        memcpy(a->message + a->message_len, data.data, data.len);
    a->message_len += data.len;
    if (!fin)
        return;
    if (!begin_probing(a) || (!a->initiator && send_candidates(a)))
        gn_traversal_stream_abort(a->stream, GN_LINK_BAD_REQUEST);
}

static void on_closed(void *user, enum gn_err err)
{
    struct attempt *a = user;

    (void)err;
    a->stream = NULL;
    if (a->state != EXCHANGING)
        return;
    note_attempt_step(a, GN_TRAVERSAL_CLOSED, NULL, "the exchange of addresses with the peer failed");
    a->may_be_blocked = a->initiator;
    if (a->initiator)
        rest_attempt(a);
    else
        remove_attempt(a);
}

static const struct gn_link_stream_ops ops = {.data = on_data, .closed = on_closed};

static void *accept_attempt(void *owner, struct gn_traversal_stream *stream, const struct gn_contact *peer,
                            const struct gn_link_stream_ops **out)
{
    struct gn_traversal_hole_punch *d = owner;
    const struct gn_addr name = gn_traversal_stream_addr(stream);
    struct attempt *a = find_attempt(d, &peer->id, false);

    if (a && a->stream)
        return NULL; /* Only one address exchange per peer is allowed at a time. */
    if (a)
        remove_attempt(a);
    a = add_path_attempt(d, &peer->id, &name, false);
    if (!a)
        return NULL; /* The stream is not relayed, or there are too many attempts. */
    a->stream = stream;
    *out = &ops;
    return a;
}

/* Opens this node's NAT before the peer has responded, so that the peer's probes can replace its response.
 *
 * QUIC sends retransmissions before new data. After a fast direct path has failed, the response can therefore wait
 * behind megabytes that a relay forwards slowly. */
static void open_early(struct attempt *a, gn_time_us now)
{
    struct gn_punch_plan plan = basic_plan(a);

    plan.opens_early = true;
    gn_punch_attempt_begin(&a->schedule, &plan, a->secret, now);
}

static void propose_attempt(struct attempt *a)
{
    struct gn_traversal_hole_punch *d = a->hole_punch;
    const struct gn_contact peer = {.id = a->peer, .addr = a->name};
    const gn_time_us now = gn_traversal_io_now(d->config.env->io);

    a->message_len = 0;
    a->search = may_search(a);
    gn_rng_bytes(d->config.env->rng, a->secret, sizeof a->secret);
    if (gn_traversal_io_open(d->config.env->io, &a->stream, &peer, GN_LINK_PUNCH, &ops, a)) {
        rest_attempt(a);
        return;
    }
    a->state = EXCHANGING;
    a->next_at = gn_time_add(now, EXCHANGE_TIMEOUT);
    if (a->may_be_blocked)
        open_early(a, now);
    if (send_candidates(a))
        gn_traversal_stream_abort(a->stream, GN_LINK_DONE);
}

bool gn_traversal_hole_punch_packet(struct gn_traversal_hole_punch *d, const struct gn_udp_packet *packet)
{
    GN_LIST_FOR (n, &d->attempts) {
        struct attempt *a = GN_CONTAINER_OF(n, struct attempt, node);
        if (gn_punch_attempt_receive(&a->schedule, packet->data, &packet->remote,
                                     gn_traversal_io_now(d->config.env->io)))
            return true;
    }
    return false;
}

/* ---- Timers ---- */

static void end_probing(struct attempt *a)
{
    if (a->schedule.punch.found.family == GN_ADDR_NONE) {
        a->searches += gn_punch_attempt_searches(&a->schedule.plan);
        gn_traversal_trace_tried(a->hole_punch->config.env->trace, a->own_port, a->peer_port, false);
        note_attempt_step(a, GN_TRAVERSAL_CLOSED, NULL,
                          a->schedule.has_heard
                              ? "the peer's probes arrived, but it did not respond to this node's probes"
                              : "none of the peer's probes arrived");
    }
    rest_attempt(a);
}

/* Handles a change of the peer's address during an attempt. A relay reports a new address with a delay, so the
 * report can arrive after probing has begun. */
static void follow_moved_peer(struct attempt *a, gn_time_us now)
{
    const struct gn_circuit *circuit = gn_circuits_get(a->hole_punch->config.env->circuits, &a->name);

    if (!circuit || gn_addr_eq(&circuit->seen, &a->seen))
        return;
    a->seen = circuit->seen;
    gn_punch_add(&a->schedule.punch, &a->seen, now);
    note_attempt_step(a, GN_TRAVERSAL_PROBED, &a->seen, NULL);
}

static gn_time_us probe_peer(struct attempt *a, gn_time_us now)
{
    follow_moved_peer(a, now);
    const gn_time_us next = gn_punch_attempt_tick(&a->schedule, now);

    if (!a->schedule.is_active)
        end_probing(a);
    else if (now >= a->next_at)
        move_to_found_path(a, now);
    return gn_time_min(next, a->next_at);
}

static gn_time_us tick_attempt(struct attempt *a, gn_time_us now)
{
    const bool relayed = gn_traversal_io_uses(a->hole_punch->config.env->io, &a->name);

    if (a->state == PROBING)
        return probe_peer(a, now);
    if (a->state == EXCHANGING) {
        if (now < a->next_at)
            return a->next_at;
        if (a->stream)
            gn_traversal_stream_abort(a->stream, GN_LINK_DONE);
        return gn_time_add(now, CLOSING_TICK);
    }
    if (a->initiator && relayed && a->was_direct) { /* The direct path has failed, so reset the back-off. */
        a->was_direct = false;
        a->may_be_blocked = true;
        a->tries = 0;
        a->next_at = now;
    }
    a->was_direct = a->was_direct || (a->initiator && !relayed);
    if (!relayed) /* A long pause must not keep the slot of an ended connection occupied. */
        a->next_at = gn_time_min(a->next_at, gn_time_add(now, GN_SECONDS(60)));
    if (now < a->next_at)
        return a->next_at;
    if (a->stream)
        return gn_time_add(now, CLOSING_TICK);
    if (a->initiator && relayed) {
        propose_attempt(a);
        return a->next_at;
    }
    remove_attempt(a); /* The connection is now direct, or has ended. */
    return GN_TIME_NEVER;
}

/* Updates a resting attempt, because the connection may have moved to another relay or another address. */
static void follow_circuit(struct attempt *a, const struct gn_addr *name, const struct gn_circuit *circuit)
{
    const struct gn_traversal_hole_punch_config *c = &a->hole_punch->config;
    struct gn_addr seen[GN_NAT_CANDIDATES_SEEN_MAX];
    const size_t len = c->seen(c->owner, seen);
    const struct gn_addr own = len > 0 ? seen[len - 1] : a->own;

    if (!gn_addr_eq(&own, &a->own) || !gn_addr_eq(&circuit->seen, &a->seen)) {
        a->tries = 0;
        a->next_at = gn_time_min(a->next_at, gn_time_add(gn_traversal_io_now(c->env->io), pauses[0]));
    }
    a->name = *name;
    a->seen = circuit->seen;
    a->own = own;
}

/* Creates an attempt for each outbound connection that uses a circuit. */
static void begin_attempts(struct gn_traversal_hole_punch *d)
{
    const struct gn_circuit *circuit = NULL;
    struct gn_addr name;
    uint32_t cursor = 0;

    while (gn_circuits_next(d->config.env->circuits, &cursor, &name, &circuit)) {
        if (circuit->inbound || !gn_traversal_io_connected(d->config.env->io, &circuit->peer) ||
            !gn_traversal_io_uses(d->config.env->io, &name))
            continue;
        struct attempt *a = find_attempt(d, &circuit->peer, true);
        if (!a)
            a = add_path_attempt(d, &circuit->peer, &name, true);
        if (a && a->state == RESTING)
            follow_circuit(a, &name, circuit);
    }
}

gn_time_us gn_traversal_hole_punch_tick(struct gn_traversal_hole_punch *d)
{
    const gn_time_us now = gn_traversal_io_now(d->config.env->io);
    gn_time_us next = GN_TIME_NEVER;

    begin_attempts(d);
    GN_LIST_FOR_SAFE (n, after, &d->attempts)
        next = gn_time_min(next, tick_attempt(GN_CONTAINER_OF(n, struct attempt, node), now));
    return next;
}

/* ---- Creation and destruction ---- */

enum gn_err gn_traversal_hole_punch_new(struct gn_traversal_hole_punch **out,
                                        const struct gn_traversal_hole_punch_config *config)
{
    struct gn_traversal_hole_punch *d = gn_alloc_zeroed(config->env->alloc, 1, sizeof *d);

    *out = d;
    if (!d)
        return GN_E_NO_MEMORY;
    d->config = *config;
    gn_list_init(&d->attempts);
    gn_ratelimit_init(&d->unconfirmed, 1, (uint64_t)UNCONFIRMED_BURST * UNCONFIRMED_EVERY_S,
                      gn_traversal_io_now(config->env->io));
    gn_traversal_io_serve(config->env->io, GN_LINK_PUNCH, accept_attempt, d);
    return GN_OK;
}

void gn_traversal_hole_punch_free(struct gn_traversal_hole_punch *d)
{
    if (!d)
        return;
    for (struct gn_list_node *n; (n = gn_list_first(&d->attempts));)
        remove_attempt(GN_CONTAINER_OF(n, struct attempt, node));
    gn_alloc_free(d->config.env->alloc, d);
}
