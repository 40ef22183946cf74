/* transport/traversal/hole_punch.c - exchanges candidates with the peer and runs hole punching attempts. */
#include "transport/traversal/hole_punch.h"

#include <sodium.h>
#include <string.h>

#include "base/list.h"
#include "base/ratelimit.h"
#include "transport/nat/candidates.h"
#include "transport/nat/punch.h"
#include "transport/traversal/io.h"

#define ATTEMPTS_MAX 128U
#define VERSION 1U
#define REQUEST_HEADER (1U + GN_PUNCH_SECRET)
#define MESSAGE_MAX (REQUEST_HEADER + GN_NAT_CANDIDATES_BYTES_MAX)
#define SEARCH_EVERY GN_SECONDS(60)
/* Time limit for simple hole punching, which normally succeeds within a second. After this time, random ports are
 * probed. */
#define SIMPLE_PUNCH_TIMEOUT GN_MS(1500)
/* Interval at which packets are sent again from the ports that are kept open for the peer's random probes, because
 * some packets are lost. */
#define HOLD_EVERY GN_SECONDS(3)
/* Interval between attempts to migrate the connection. An attempt fails if QUIC has no spare connection id yet. */
#define MIGRATE_RETRY GN_MS(100)
/* A peer can name any host as its address in the other IP family. After a burst, a node therefore probes only one such
 * address in this number of seconds. */
#define OTHER_FAMILY_EVERY_S 4U
#define OTHER_FAMILY_BURST 16U

/* Timeout for exchanging addresses with the peer. A round trip through a relay can take 5 s. */
#define EXCHANGE_TIMEOUT GN_SECONDS(12)

/* Delays between hole punching attempts. The third delay is longer than the 30 s for which a router remembers the
 * failed probes. */
static const gn_time_us pauses[] = {GN_SECONDS(2), GN_SECONDS(10), GN_SECONDS(35), GN_SECONDS(60)};

enum state { EXCHANGING, PROBING, RESTING };

struct attempt {
    struct gn_list_node node;
    struct gn_traversal_hole_punch *hole_punch;
    struct gn_id peer;
    struct gn_addr name; /* The virtual address of the relay circuit that the connection uses. */
    struct gn_addr seen; /* The peer's address as the relay sees it. */
    enum state state;
    bool initiator;
    bool was_direct;      /* True if the connection has been direct since the last attempt. */
    bool heard;           /* True if a probe from the peer has arrived. */
    bool exchange_failed; /* True if the initiator's previous request got no response; see open_early. */
    /* True if this side offers or performs a port search, in which one peer keeps many ports open and the other
     * probes random ports. */
    bool search;
    bool holds; /* True if this side holds many ports open during the port search. */
    enum gn_nat_candidates_port own_port, peer_port; /* The mapping behaviour of both NATs. */
    bool search_next; /* True if the next attempt starts immediately and probes random ports. */
    gn_time_us hold_at;
    gn_time_us opened_at; /* Time at which a direct path was found. */
    unsigned tries;
    /* In the state RESTING, the time at which the next attempt starts. In other states, the time at which the
     * current attempt times out. */
    gn_time_us next_at;
    struct gn_traversal_stream *stream;
    uint8_t secret[GN_PUNCH_SECRET];
    uint8_t message[MESSAGE_MAX]; /* The message in which the peer sent its candidate addresses. */
    size_t message_len;
    struct gn_punch punch;
};

struct gn_traversal_hole_punch {
    struct gn_traversal_hole_punch_config config;
    struct gn_list attempts;
    size_t attempts_len;
    struct attempt *searcher; /* The only attempt that is running a port search, or NULL. */
    gn_time_us search_at;     /* Earliest time for the next port search. */
    struct gn_ratelimit other_family;
};

static void end_port_search(const struct attempt *a)
{
    if (a->hole_punch->searcher != a)
        return;
    a->hole_punch->searcher = NULL;
    gn_traversal_io_release(a->hole_punch->config.env->io);
}

static void remove_attempt(struct attempt *a)
{
    struct gn_traversal_hole_punch *d = a->hole_punch;

    end_port_search(a);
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

/* ---- Candidate exchange ---- */

/* Returns true if random ports may be probed now. Such a port search costs thousands of packets, so it is
 * rate-limited and is used only after simple hole punching has failed. */
static bool may_search(const struct attempt *a)
{
    const struct gn_traversal_hole_punch *d = a->hole_punch;

    return gn_traversal_io_searches(d->config.env->io) && !d->searcher &&
           gn_traversal_io_now(d->config.env->io) >= d->search_at && (!a->initiator || a->tries > 0);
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

/* Starts a port search if exactly one NAT has an endpoint-dependent mapping. The node behind that NAT holds many
 * ports open, and the other node probes random ports. */
static void begin_search(struct attempt *a, const struct gn_nat_candidates *peer, gn_time_us now)
{
    struct gn_traversal_hole_punch *d = a->hole_punch;
    struct gn_nat_candidates own;
    int step = 0;

    collect_candidates(a, &own);
    const enum gn_nat_candidates_port ours = gn_nat_candidates_port(&own, &step),
                                      theirs = gn_nat_candidates_port(peer, &step);

    a->own_port = ours;
    a->peer_port = theirs;
    const bool sensible =
        ours != theirs && ours != GN_NAT_CANDIDATES_PORT_UNKNOWN && theirs != GN_NAT_CANDIDATES_PORT_UNKNOWN;

    a->search = a->search && peer->search && sensible;
    a->search_next = sensible && a->tries == 0 && gn_traversal_io_searches(d->config.env->io);
    if (a->search_next)
        a->next_at = gn_time_add(now, SIMPLE_PUNCH_TIMEOUT);
    if (!a->search)
        return;
    GN_LOG(d->config.env->log, GN_LOG_DEBUG, "reach.direct.search", GN_F_ID("peer", &a->peer),
           GN_F_BOOL("holds", ours == GN_NAT_CANDIDATES_PORT_CHANGES));
    note_attempt_step(a, GN_TRAVERSAL_SEARCH, NULL, NULL);
    d->searcher = a;
    d->search_at = gn_time_add(now, SEARCH_EVERY);
    a->holds = ours == GN_NAT_CANDIDATES_PORT_CHANGES;
    a->hold_at = now;
    if (a->holds)
        gn_punch_hold(&a->punch, now);
    else
        gn_punch_guess(&a->punch, &a->seen, now);
    a->next_at = gn_time_add(now, GN_PUNCH_SEARCH_LASTS);
}

/* A relay reports a new address sooner than the DHT's vote does, which may never end in a small network. */
static struct gn_addr own_public_addr(const struct attempt *a)
{
    const struct gn_traversal_hole_punch_config *c = &a->hole_punch->config;
    const struct gn_addr observed = gn_traversal_io_observed(c->env->io);
    struct gn_addr seen[GN_NAT_CANDIDATES_SEEN_MAX];

    for (size_t i = c->seen(c->owner, seen); i-- > 0;)
        if (gn_addr_same_ip(&seen[i], &a->seen))
            return seen[i];
    return observed;
}

/* Parses the peer's candidates and starts probing. Returns false if the message is malformed. */
static bool begin_probing(struct attempt *a)
{
    struct gn_traversal_hole_punch *d = a->hole_punch;
    const gn_time_us now = gn_traversal_io_now(d->config.env->io);
    const size_t head = a->initiator ? 1U : REQUEST_HEADER; /* The initiator's message also contains the secret. */
    struct gn_addr targets[GN_PUNCH_TARGETS_MAX];
    struct gn_nat_candidates candidates;

    if (a->message_len <= head || a->message[0] != VERSION ||
        gn_nat_candidates_decode(&candidates, gn_slice_of(a->message + head, a->message_len - head)))
        return false;
    if (!a->initiator)
        memcpy(a->secret, a->message + 1, sizeof a->secret);
    gn_punch_begin(&a->punch, a->secret, a->initiator, d->config.env->rng, now);
    const struct gn_addr own = own_public_addr(a);
    const size_t targets_len = gn_nat_candidates_targets(targets, GN_PUNCH_TARGETS_MAX, &candidates, &a->seen, &own);

    for (size_t i = 0; i < targets_len; i++)
        gn_punch_add(&a->punch, &targets[i], now);
    const struct gn_addr *other = gn_nat_candidates_other_family(&candidates, &a->seen);

    if (other && gn_ratelimit_take(&d->other_family, OTHER_FAMILY_EVERY_S, now))
        gn_punch_add(&a->punch, other, now);
    for (size_t i = 0; i < a->punch.targets_len; i++)
        note_attempt_step(a, GN_TRAVERSAL_PROBED, &a->punch.targets[i].addr, NULL);
    a->heard = a->exchange_failed = false;
    a->state = PROBING;
    a->next_at = gn_time_add(now, GN_PUNCH_LASTS);
    if (!a->initiator)
        a->search = candidates.search && may_search(a);
    begin_search(a, &candidates, now);
    gn_traversal_io_wake(d->config.env->io);
    return true;
}

static void rest_attempt(struct attempt *a)
{
    const size_t last = GN_ARRAY_LEN(pauses) - 1;

    end_port_search(a);
    a->state = RESTING;
    a->next_at = gn_time_add(gn_traversal_io_now(a->hole_punch->config.env->io),
                             a->search_next ? MIGRATE_RETRY : pauses[a->tries < last ? a->tries : last]);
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
    a->exchange_failed = a->initiator;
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

static void send_probe(const struct gn_traversal_hole_punch *d, const struct gn_punch_packet *p)
{
    const struct gn_traversal_env *env = d->config.env;

    gn_traversal_io_send(env->io, p);
}

/* Opens this node's NAT before the peer has responded, so that the peer's probes can replace its response.
 *
 * QUIC sends retransmissions before new data. After a fast direct path has failed, the response can therefore wait
 * behind megabytes that a relay forwards slowly. */
static void open_early(struct attempt *a, gn_time_us now)
{
    struct gn_punch_packet opener;

    gn_punch_begin(&a->punch, a->secret, true, a->hole_punch->config.env->rng, now);
    gn_punch_probe(&a->punch, &opener, &a->seen);
    opener.ttl = GN_PUNCH_TTL;
    send_probe(a->hole_punch, &opener);
}

static void propose_attempt(struct attempt *a)
{
    struct gn_traversal_hole_punch *d = a->hole_punch;
    const struct gn_contact peer = {.id = a->peer, .addr = a->name};

    a->message_len = 0;
    a->search = may_search(a);
    gn_rng_bytes(d->config.env->rng, a->secret, sizeof a->secret);
    if (gn_traversal_io_open(d->config.env->io, &a->stream, &peer, GN_LINK_PUNCH, &ops, a)) {
        rest_attempt(a);
        return;
    }
    const gn_time_us now = gn_traversal_io_now(d->config.env->io);

    a->state = EXCHANGING;
    a->next_at = gn_time_add(now, EXCHANGE_TIMEOUT);
    if (a->exchange_failed)
        open_early(a, now);
    if (send_candidates(a))
        gn_traversal_stream_abort(a->stream, GN_LINK_DONE);
}

/* ---- Probes ---- */

static void move_to_found_path(struct attempt *a, gn_time_us now)
{
    gn_traversal_io_way(a->hole_punch->config.env->io, &a->peer, &a->punch.found);
    a->next_at = gn_time_add(now, MIGRATE_RETRY);
}

static void note_path_open(const struct attempt *a, gn_time_us now)
{
    struct gn_traversal_link link;

    note_attempt_step(a, GN_TRAVERSAL_OPEN, &a->punch.found, NULL);
    if (gn_traversal_io_link(a->hole_punch->config.env->io, &link, &a->peer) && gn_addr_is_relayed(&link.addr))
        gn_traversal_trace_took(a->hole_punch->config.env->trace, GN_TRAVERSAL_DIRECT,
                                gn_time_sub(now, link.path_since));
}

static void on_open(struct attempt *a, gn_time_us now)
{
    GN_LOG(a->hole_punch->config.env->log, GN_LOG_DEBUG, "reach.direct", GN_F_ID("peer", &a->peer),
           GN_F_ADDR("addr", &a->punch.found), GN_F_U64("took_us", gn_time_sub(now, a->punch.began_at)));
    note_path_open(a, now);
    gn_traversal_trace_tried(a->hole_punch->config.env->trace, a->own_port, a->peer_port, true);
    a->opened_at = now;
    end_port_search(a);
    if (a->initiator)
        move_to_found_path(a, now);
}

/* Starts probing without the peer's response, because an authentic probe has shown the peer's address. */
static void skip_exchange(struct attempt *a, gn_time_us now)
{
    a->state = PROBING;
    a->heard = a->search_next = false;
    a->next_at = a->punch.until = gn_time_add(now, GN_PUNCH_LASTS);
    if (a->stream)
        gn_traversal_stream_abort(a->stream, GN_LINK_DONE);
    gn_traversal_io_wake(a->hole_punch->config.env->io);
}

/* Handles a probe or its response. Returns false if the packet is invalid or has no effect. */
static bool handle_probe(struct attempt *a, const struct gn_udp_packet *packet, gn_time_us now)
{
    const bool found = a->punch.found.family != GN_ADDR_NONE;
    struct gn_punch_packet answer;
    const bool probed = gn_punch_receive(&a->punch, &answer, &packet->remote, packet->data, now);
    const bool opened = !found && a->punch.found.family != GN_ADDR_NONE;

    if (a->state == EXCHANGING && (probed || opened))
        skip_exchange(a, now);
    if (probed) {
        send_probe(a->hole_punch, &answer);
        if (!a->heard && !found)
            note_attempt_step(a, GN_TRAVERSAL_HEARD, &packet->remote, NULL);
        a->heard = true;
    }
    if (opened)
        on_open(a, now);
    return probed || opened;
}

bool gn_traversal_hole_punch_packet(struct gn_traversal_hole_punch *d, const struct gn_udp_packet *packet)
{
    GN_LIST_FOR (n, &d->attempts) {
        struct attempt *a = GN_CONTAINER_OF(n, struct attempt, node);
        if ((a->state != EXCHANGING || a->exchange_failed) &&
            memcmp(gn_punch_name_of(packet->data), a->punch.name, sizeof a->punch.name) == 0)
            return handle_probe(a, packet, gn_traversal_io_now(d->config.env->io));
    }
    return false;
}

/* ---- Timers ---- */

static void end_probing(struct attempt *a)
{
    if (a->punch.found.family == GN_ADDR_NONE && !a->search_next) {
        /* Do not count this attempt as a failure if an attempt with random ports follows immediately. */
        gn_traversal_trace_tried(a->hole_punch->config.env->trace, a->own_port, a->peer_port, false);
        note_attempt_step(a, GN_TRAVERSAL_CLOSED, NULL,
                          a->heard ? "the peer's probes arrived, but it did not respond to this node's probes"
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
    gn_punch_add(&a->punch, &a->seen, now);
    note_attempt_step(a, GN_TRAVERSAL_PROBED, &a->seen, NULL);
}

static gn_time_us probe_peer(struct attempt *a, gn_time_us now)
{
    struct gn_punch_packet packet;

    follow_moved_peer(a, now);
    while (gn_punch_next(&a->punch, &packet, now))
        send_probe(a->hole_punch, &packet);
    if (a->hole_punch->searcher == a && a->holds && now >= a->hold_at) {
        gn_punch_probe(&a->punch, &packet, &a->seen);
        gn_traversal_io_hold(a->hole_punch->config.env->io, &packet);
        a->hold_at = gn_time_add(now, HOLD_EVERY);
    }
    if (now >= a->next_at) {
        if (a->punch.found.family != GN_ADDR_NONE && a->initiator && gn_time_sub(now, a->opened_at) < GN_PUNCH_LASTS)
            move_to_found_path(a, now);
        else
            end_probing(a);
    }
    return gn_time_min(gn_punch_deadline(&a->punch), a->next_at);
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
        return gn_time_add(now, GN_MS(100)); /* The event loop reports the end of the stream later. */
    }
    if (a->initiator && relayed && a->was_direct) { /* The direct path has failed, so reset the back-off. */
        a->was_direct = false;
        a->tries = 0;
        a->next_at = now;
    }
    a->was_direct = a->was_direct || (a->initiator && !relayed);
    if (now < a->next_at)
        return a->next_at;
    if (a->initiator && relayed) {
        propose_attempt(a);
        return a->next_at;
    }
    if (!a->stream)
        remove_attempt(a); /* The connection is now direct, or has ended. */
    return GN_TIME_NEVER;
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
        if (a && a->state == RESTING) { /* The connection may have moved to another relay. */
            a->name = name;
            a->seen = circuit->seen;
        }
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
    gn_ratelimit_init(&d->other_family, 1, OTHER_FAMILY_BURST * OTHER_FAMILY_EVERY_S,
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
