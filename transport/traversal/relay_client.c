/* transport/traversal/relay_client.c - chooses relays, and requests and renews reservations. */
#include "transport/traversal/relay_client.h"

#include <string.h>

#include "base/delay.h"
#include "transport/nat/relay/relay.h"
#include "transport/nat/relay/relay_wire.h"
#include "transport/traversal/io.h"
#include "transport/traversal/relay_limit.h"

#define REFUSED_MAX 64U
/* Time limit for obtaining a reservation. The probe, the QUIC handshake and the request together take up to five
 * round trips. */
#define RESERVE_TIMEOUT GN_SECONDS(15)
/* Keep-alive interval for the connection to a relay. It is shorter than the 30 s after which home routers drop an
 * idle NAT mapping. */
#define KEEP_ALIVE GN_SECONDS(17)
/* Delays before a relay is contacted again. AGAIN_SILENT_MAX is the longest for a relay that does not respond.
 * AGAIN_REFUSED is the longest for a relay that refused. AGAIN_LOST applies if a working
 * reservation was lost. */
#define AGAIN_SILENT_MAX GN_SECONDS(600)
#define AGAIN_REFUSED GN_SECONDS(15)
#define AGAIN_LOST GN_SECONDS(5)
/* Delay after the last remaining reservation was lost. It is short because the node is unreachable without a relay. */
#define AGAIN_LOST_LAST GN_SECONDS(1)
/* The reserved relays count as failed when none of them has responded for this long. */
#define UNRESPONSIVE_AFTER GN_SECONDS(3)
/* The delay between requests for a spare or a better relay doubles up to AGAIN_SILENT_MAX. The delay starts again after
 * the end of a reservation that has lasted this long. */
#define STABLE_AFTER GN_MINUTES(1)
/* The delay between probes to the IPv4 address of a relay that is connected over IPv6 doubles within these bounds. */
#define IPV4_PROBE_FIRST GN_SECONDS(1)
#define IPV4_PROBE_LAST GN_MINUTES(2)

/* The first slot is used only if no other slot has a relay with both IPv4 and IPv6. Without such a relay, peers of one
 * address family may be unable to reach this node. The slot is first because peers try a record's relays in order. */
#define DUAL_STACK_SLOT 0U
/* One further slot holds a better relay until the worst relay is released. */
#define SLOTS (2U + GN_TRAVERSAL_RELAYS)
static_assert(SLOTS <= GN_NAT_CANDIDATES_RELAYS_MAX, "the record must have space for every relay");
static_assert(SLOTS <= GN_NAT_CANDIDATES_SEEN_MAX, "an offer must have space for the address that each relay sees");
/* Each relay has an equal share of the circuits, and one share remains for the circuits that this node requests. */
#define CIRCUITS_PER_RELAY (GN_CIRCUITS_MAX / (SLOTS + 1U))
static_assert(CIRCUITS_PER_RELAY >= GN_RELAY_PER_TARGET_MAX, "an honest relay must not exceed its share");

enum state { FREE, RESERVING, UP };

/* The preference for a relay, in ascending order. A neighbour fails together with this node's router. Bootstrap nodes
 * rank highest only in a network with a key, because a public network must spread its load. */
enum rank { RANK_NONE, RANK_NEIGHBOUR, RANK_REMOTE, RANK_BOOTSTRAP };

struct slot {
    struct gn_traversal_relay_client *client;
    enum state state;
    struct gn_contact relay;
    struct gn_traversal_stream *stream;
    struct gn_relay_reader reader;
    bool refused;
    gn_time_us since;
    gn_time_us renew_at;
    struct gn_addr seen;        /* This node's address as the relay sees it. */
    struct gn_addr public_addr; /* The address that the relay has sent. */
    uint64_t cookie;            /* Identifies the latest probe to `public_addr`. */
    unsigned probes;
    gn_time_us probe_at;
};

struct refused {
    struct gn_id id;
    gn_time_us until;
    bool was_silent;     /* True if the relay never responded to the request. */
    struct gn_addr addr; /* The address at which it was silent. The delay does not apply to a new address. */
};

struct gn_traversal_relay_client {
    struct gn_traversal_relay_client_config config;
    struct slot slots[SLOTS];
    struct refused refused[REFUSED_MAX]; /* Ring buffer of relays that must not be contacted yet. */
    size_t refused_next;
    gn_time_us refusal_wait; /* The latest delay after a refusal, or 0 if a reservation has been granted since. */
    gn_time_us failover_at;  /* 0 while a reserved relay responds, and GN_TIME_NEVER after the failover. */
    enum gn_traversal_need need;
    unsigned optional_requests;
    gn_time_us optional_at; /* The earliest time of the next request for a spare or a better relay. */
};

/* ---- Choosing a relay ---- */

static void rest_relay(struct gn_traversal_relay_client *client, const struct gn_id *id, gn_time_us wait)
{
    client->refused[client->refused_next] =
        (struct refused){.id = *id, .until = gn_time_add(gn_traversal_io_now(client->config.env->io), wait)};
    client->refused_next = (client->refused_next + 1) % REFUSED_MAX;
}

/* The delay doubles with each failure. The first failures may be caused by a change of this node's own network or by a
 * restart of the relay, which can be the only one that peers of the other address family can reach. */
static void rest_silent_relay(struct gn_traversal_relay_client *client, const struct gn_contact *relay, bool has_relay)
{
    const struct gn_id *id = &relay->id;
    struct refused *entry = &client->refused[client->refused_next];
    gn_time_us wait = AGAIN_REFUSED;

    for (size_t i = 0; i < REFUSED_MAX; i++)
        if (client->refused[i].was_silent && gn_id_eq(&client->refused[i].id, id))
            wait = gn_delay_next(wait, AGAIN_REFUSED, AGAIN_SILENT_MAX);
    /* If no relay is working, retry soon, because the cause may be an outage of this node's own internet connection. */
    if (has_relay)
        rest_relay(client, id, wait);
    else
        rest_relay(client, id, wait > AGAIN_REFUSED ? AGAIN_REFUSED : AGAIN_LOST_LAST);
    entry->was_silent = true;
    entry->addr = relay->addr;
}

/* A node that has just started refuses until it knows that it is reachable, which takes a few seconds. A node without
 * any relay therefore retries early. */
static void rest_refusing_relay(struct gn_traversal_relay_client *client, const struct gn_id *id, bool has_relay)
{
    client->refusal_wait = gn_delay_next(client->refusal_wait, AGAIN_LOST_LAST, AGAIN_REFUSED);
    rest_relay(client, id, has_relay ? AGAIN_REFUSED : client->refusal_wait);
}

static void forget_silence(struct gn_traversal_relay_client *client, const struct gn_id *id)
{
    for (size_t i = 0; i < REFUSED_MAX; i++)
        if (gn_id_eq(&client->refused[i].id, id))
            client->refused[i] = (struct refused){.until = 0};
}

/* The long delays for silent relays apply only while another relay works. */
static void retry_silent_relays(struct gn_traversal_relay_client *client)
{
    for (size_t i = 0; i < REFUSED_MAX; i++)
        if (client->refused[i].was_silent)
            client->refused[i].until = 0;
}

static bool has_slot(const struct gn_traversal_relay_client *client, const struct gn_id *relay)
{
    for (size_t i = 0; i < SLOTS; i++)
        if (client->slots[i].state != FREE && gn_id_eq(&client->slots[i].relay.id, relay))
            return true;
    return false;
}

static bool may_ask_relay(const struct gn_traversal_relay_client *client, const struct gn_contact *peer, gn_time_us now)
{
    for (const struct refused *r = client->refused; r < client->refused + REFUSED_MAX; r++)
        if (r->until > now && gn_id_eq(&r->id, &peer->id) && (!r->was_silent || gn_addr_eq(&r->addr, &peer->addr)))
            return false;
    return !has_slot(client, &peer->id);
}

/* Returns true if this node already uses a relay in the same IP network as `c`, so that both relays could fail
 * together. */
static bool is_near(const struct gn_traversal_relay_client *client, const struct gn_contact *c)
{
    for (size_t i = 0; i < SLOTS; i++)
        if (client->slots[i].state != FREE &&
            gn_addr_wide_group(&client->slots[i].relay.addr) == gn_addr_wide_group(&c->addr))
            return true;
    return false;
}

static enum rank rank_relay(const struct gn_traversal_relay_client *client, const struct gn_contact *relay)
{
    const struct gn_traversal_env *env = client->config.env;
    bool is_neighbour = gn_addr_is_private(&relay->addr);

    for (const struct slot *p = client->slots; p < client->slots + SLOTS; p++)
        is_neighbour = is_neighbour || (p->state == UP && gn_addr_client(&p->seen) == gn_addr_client(&relay->addr));
    if (is_neighbour)
        return RANK_NEIGHBOUR;
    return env->has_network_key && gn_traversal_io_is_bootstrap(env->io, &relay->id) ? RANK_BOOTSTRAP : RANK_REMOTE;
}

static bool has_failed(const struct gn_traversal_relay_client *client, const struct gn_id *relay)
{
    for (size_t i = 0; i < REFUSED_MAX; i++)
        if (gn_id_eq(&client->refused[i].id, relay))
            return true;
    return false;
}

/* Chooses a relay that ranks higher than `above`. The rank decides first, then an IP network in which this node has no
 * relay yet, and then chance. Returns false if no relay is available, or if `dual_stack` is set and the node already
 * has such a relay. */
static bool choose_relay(struct gn_traversal_relay_client *client, struct gn_contact *out, bool dual_stack,
                         enum rank above)
{
    const struct gn_traversal_env *env = client->config.env;
    struct gn_contact peers[GN_TRAVERSAL_CANDIDATES];
    const gn_time_us now = gn_traversal_io_now(client->config.env->io);
    const size_t len = gn_traversal_io_relays(env->io, peers, dual_stack);
    size_t best = 0;

    for (size_t i = 0; i < len; i++) {
        if (dual_stack && has_slot(client, &peers[i].id))
            return false;
        enum rank rank = may_ask_relay(client, &peers[i], now) ? rank_relay(client, &peers[i]) : RANK_NONE;
        if (rank <= above)
            continue;
        if (rank == RANK_BOOTSTRAP && has_failed(client, &peers[i].id))
            rank = RANK_REMOTE; /* A full or silent bootstrap node must not get every request. */
        const size_t score =
            (size_t)gn_rng_below(env->rng, 1000) + (is_near(client, &peers[i]) ? 0 : 1000) + (size_t)rank * 2000;
        if (score > best) {
            best = score;
            *out = peers[i];
        }
    }
    return best > 0;
}

/* ---- Reservations ---- */

static void send_reserve(struct slot *p)
{
    uint8_t bytes[GN_RELAY_FRAME_MAX];
    const struct gn_relay_frame frame = {.type = GN_RELAY_RESERVE,
                                         .is_spare = p->client->need == GN_TRAVERSAL_NEEDS_SPARE};
    const size_t len = gn_relay_frame_write(bytes, &frame);

    /* If the write fails, only log it, because a timeout will end the reservation. */
    if (gn_traversal_stream_write(p->stream, gn_slice_of(bytes, len), false))
        GN_LOG(p->client->config.env->log, GN_LOG_DEBUG, "reach.relay.full", GN_F_ID("relay", &p->relay.id));
}

static void on_reserved(struct slot *p, const struct gn_relay_frame *f)
{
    const gn_time_us now = gn_traversal_io_now(p->client->config.env->io);
    const bool fresh = p->state != UP;

    p->renew_at = gn_time_add(now, GN_SECONDS(f->seconds) / 2U);
    p->state = UP;
    p->seen = f->addr;
    if (!fresh)
        return;
    forget_silence(p->client, &p->relay.id);
    p->client->refusal_wait = 0;
    p->relay.addr = gn_traversal_stream_addr(p->stream);
    gn_traversal_stream_keep_alive(p->stream, KEEP_ALIVE);
    GN_LOG(p->client->config.env->log, GN_LOG_INFO, "reach.relay.reserved", GN_F_ID("relay", &p->relay.id),
           GN_F_ADDR("addr", &p->relay.addr));
    p->client->config.changed(p->client->config.owner);
}

static void on_public_addr(struct slot *p, const struct gn_addr *addr)
{
    if (!gn_addr_is_usable(addr) || gn_addr_is_private(addr) || gn_addr_eq(addr, &p->public_addr))
        return;
    p->public_addr = *addr;
    if (p->state == UP && gn_addr_is_private(&p->relay.addr))
        p->client->config.changed(p->client->config.owner);
}

static size_t count_inbound_circuits(const struct slot *p)
{
    const struct gn_circuit *c = NULL;
    uint32_t cursor = 0;
    size_t len = 0;

    while (gn_circuits_next(p->client->config.env->circuits, &cursor, NULL, &c))
        len += c->inbound && gn_id_eq(&c->relay.id, &p->relay.id);
    return len;
}

static void on_incoming(const struct slot *p, const struct gn_relay_frame *f)
{
    const struct gn_circuit circuit = {
        .relay = p->relay, .token = f->token, .peer = f->id, .seen = f->addr, .inbound = true};
    struct gn_addr name;

    if (gn_circuits_seen(p->client->config.env->circuits, &p->relay.id, f->token, &f->addr))
        return; /* A repeated INCOMING reports the peer's new address. */
    if (count_inbound_circuits(p) >= CIRCUITS_PER_RELAY)
        return;
    const enum gn_err err = gn_circuits_add(p->client->config.env->circuits, &name, &circuit);

    if (err)
        GN_LOG(p->client->config.env->log, GN_LOG_WARN, "reach.circuit.failed", GN_F_ID("peer", &f->id),
               GN_F_ERR("err", err));
}

static void on_frame(struct slot *p, const struct gn_relay_frame *f)
{
    struct gn_addr name;

    if (f->type == GN_RELAY_RESERVED)
        on_reserved(p, f);
    else if (f->type == GN_RELAY_ADDRESS)
        on_public_addr(p, &f->addr);
    else if (f->type == GN_RELAY_INCOMING)
        on_incoming(p, f);
    else if (f->type == GN_RELAY_LIMIT)
        gn_circuits_set_limit(p->client->config.env->circuits, &p->relay.id, f->token, f->rate, f->burst);
    else if (f->type == GN_RELAY_LIMITED)
        gn_traversal_relay_limit_note(p->client->config.env, &f->id, &p->relay, f->reason);
    else if (f->type == GN_RELAY_ENDED &&
             gn_circuits_find(p->client->config.env->circuits, &name, &p->relay.id, f->token))
        gn_circuits_remove(p->client->config.env->circuits, &name);
}

static void on_data(void *user, struct gn_slice data, bool fin)
{
    struct slot *p = user;
    struct gn_relay_frame f;
    struct gn_contact relays[GN_NAT_CANDIDATES_RELAYS_MAX];
    enum gn_err err = GN_OK;

    while ((err = gn_relay_frame_read(&p->reader, &f, &data)) == GN_OK && f.type != GN_RELAY_REFUSED)
        on_frame(p, &f);
    p->refused = err == GN_OK;
    if (p->refused && p->client->need == GN_TRAVERSAL_NEEDS_RELAYS &&
        gn_traversal_relay_client_relays(p->client, relays) == 0)
        gn_traversal_relay_limit_note(p->client->config.env, &p->client->config.env->self, &p->relay, f.reason);
    if (fin || err != GN_E_NOT_FOUND) /* The relay refused, or sent a malformed frame. */
        gn_traversal_stream_abort(p->stream, GN_LINK_DONE);
}

/* Removes all inbound circuits through `relay`. */
static void drop_circuits(struct gn_traversal_relay_client *client, const struct gn_id *relay)
{
    struct gn_addr name;
    const struct gn_circuit *c = NULL;
    uint32_t cursor = 0;

    while (gn_circuits_next(client->config.env->circuits, &cursor, &name, &c))
        if (c->inbound && gn_id_eq(&c->relay.id, relay))
            gn_circuits_remove(client->config.env->circuits, &name);
}

static void on_closed(void *user, enum gn_err err)
{
    struct slot *p = user;
    struct gn_traversal_relay_client *client = p->client;
    const bool was_up = p->state == UP;
    struct gn_contact relays[GN_NAT_CANDIDATES_RELAYS_MAX];

    GN_LOG(client->config.env->log, was_up ? GN_LOG_INFO : GN_LOG_DEBUG,
           was_up ? "reach.relay.lost" : "reach.relay.refused", GN_F_ID("relay", &p->relay.id), GN_F_ERR("err", err));
    const size_t relays_len = gn_traversal_relay_client_relays(client, relays);
    /* The count of relays still includes `p`. The shortest delay applies only if the reservation lasted a while, so
     * that a relay that drops each reservation immediately is not contacted every second. */
    const gn_time_us lasted = gn_time_sub(gn_traversal_io_now(client->config.env->io), p->since);
    const bool lost_last = relays_len == 1 && lasted > AGAIN_LOST;

    if (lasted >= STABLE_AFTER) {
        client->optional_requests = 0;
        client->optional_at = 0;
    }
    if (was_up && relays_len == 1)
        retry_silent_relays(client);
    if (was_up)
        rest_relay(client, &p->relay.id, lost_last ? AGAIN_LOST_LAST : AGAIN_LOST);
    else if (p->refused)
        rest_refusing_relay(client, &p->relay.id, relays_len > 0);
    else if (err == GN_E_TIMEOUT && gn_traversal_io_hears(client->config.env->io, &p->relay.id))
        /* The request was sent on a dead connection, but the relay responds on another one, so it is not silent. */
        rest_relay(client, &p->relay.id, AGAIN_LOST_LAST);
    else
        rest_silent_relay(client, &p->relay, relays_len > 0);
    drop_circuits(client, &p->relay.id);
    *p = (struct slot){.client = client};
    if (was_up)
        client->config.changed(client->config.owner);
}

static const struct gn_link_stream_ops ops = {.data = on_data, .closed = on_closed};

static void request_reservation(struct gn_traversal_relay_client *client, struct slot *p, enum rank above)
{
    if (!choose_relay(client, &p->relay, p == &client->slots[DUAL_STACK_SLOT], above))
        return;
    const enum gn_err err = gn_traversal_io_open(client->config.env->io, &p->stream, &p->relay, GN_LINK_RELAY, &ops, p);

    if (err) {
        rest_relay(client, &p->relay.id, AGAIN_LOST);
        return;
    }
    p->state = RESERVING;
    p->since = gn_traversal_io_now(client->config.env->io);
    send_reserve(p);
}

/* The connection to a relay migrates when the relay moves, or when this node loses an address family. The circuits and
 * the published record must follow it. */
static void follow_relay(struct slot *p)
{
    const struct gn_addr addr = gn_traversal_stream_addr(p->stream);

    if (!gn_addr_is_usable(&addr) || gn_addr_is_relayed(&addr) || gn_addr_eq(&addr, &p->relay.addr))
        return;
    p->relay.addr = addr;
    p->renew_at = 0; /* The response reports this node's address on the new path. */
    gn_circuits_move_relay(p->client->config.env->circuits, &p->relay);
    p->client->config.changed(p->client->config.owner);
}

/* Only a connection over IPv4 shows the address that this node's NAT assigns. The connection migrates if the relay
 * responds to the probe. */
static void probe_ipv4(struct slot *p, gn_time_us now)
{
    const struct gn_traversal_env *env = p->client->config.env;

    if (p->relay.addr.family != GN_ADDR_V6 || p->public_addr.family != GN_ADDR_V4 || now < p->probe_at)
        return;
    p->probe_at = gn_time_add(now, gn_delay_doubled(IPV4_PROBE_FIRST, p->probes++, IPV4_PROBE_LAST));
    p->cookie = gn_rng_u64(env->rng);
    gn_traversal_io_probe(env->io, p->cookie, &(struct gn_contact){.id = p->relay.id, .addr = p->public_addr}, false);
}

bool gn_traversal_relay_client_answered(struct gn_traversal_relay_client *client, uint64_t cookie,
                                        const struct gn_contact *from)
{
    for (const struct slot *p = client->slots; p < client->slots + SLOTS; p++)
        if (p->probes > 0 && p->cookie == cookie) {
            gn_traversal_io_way(client->config.env->io, &from->id, &from->addr);
            return true;
        }
    return false;
}

/* The reservation at a crashed relay lasts until QUIC's idle timeout. The delays of the silent relays end earlier. */
static void watch_reserved_relays(struct gn_traversal_relay_client *client, gn_time_us now)
{
    bool has_relay = false, responds = false;

    for (const struct slot *p = client->slots; p < client->slots + SLOTS && !responds; p++) {
        if (p->state != UP)
            continue;
        has_relay = true;
        responds = gn_traversal_io_hears(client->config.env->io, &p->relay.id);
    }
    if (!has_relay || responds) {
        client->failover_at = 0;
    } else if (client->failover_at == 0) {
        client->failover_at = gn_time_add(now, UNRESPONSIVE_AFTER);
    } else if (now >= client->failover_at) {
        client->failover_at = GN_TIME_NEVER;
        retry_silent_relays(client);
    }
}

static bool carries_connection(const struct slot *p)
{
    const struct gn_traversal_env *env = p->client->config.env;
    const struct gn_circuit *c = NULL;
    struct gn_addr name;

    for (uint32_t cursor = 0; gn_circuits_next(env->circuits, &cursor, &name, &c);)
        if (c->inbound && gn_id_eq(&c->relay.id, &p->relay.id) && gn_traversal_io_uses(env->io, &name))
            return true;
    return false;
}

/* Requests missing reservations, or one at a relay that outranks all present relays. If there are too many
 * reservations, the worst one is released as soon as no connection uses it. */
static void balance_reservations(struct gn_traversal_relay_client *client, gn_time_us now)
{
    const bool is_spare = client->need == GN_TRAVERSAL_NEEDS_SPARE;
    const size_t wanted = is_spare ? 1U : GN_TRAVERSAL_RELAYS;
    const enum rank top = client->config.env->has_network_key ? RANK_BOOTSTRAP : RANK_REMOTE;
    struct slot *const dual_stack = &client->slots[DUAL_STACK_SLOT], *worst = NULL;
    enum rank highest = RANK_NONE, lowest = top;
    size_t used = 0, up = 0;

    for (struct slot *p = client->slots; p < client->slots + SLOTS; p++) {
        const enum rank rank = p->state == UP ? rank_relay(client, &p->relay) : RANK_NONE;
        highest = rank > highest ? rank : highest;
        if (p == dual_stack && !is_spare)
            continue;
        used += p->state != FREE;
        up += p->state == UP;
        if (p->state == UP && rank <= lowest) {
            lowest = rank;
            worst = p;
        }
    }
    if (worst && up > wanted && !carries_connection(worst))
        gn_traversal_stream_abort(worst->stream, GN_LINK_DONE);
    for (struct slot *p = dual_stack + 1; p < client->slots + SLOTS; p++) {
        const bool is_optional = is_spare || used >= wanted;
        if (p->state != FREE || (is_optional && (used > up || highest == top || now < client->optional_at)))
            continue;
        request_reservation(client, p, is_optional ? highest : RANK_NONE);
        if (p->state == FREE)
            break;
        used++;
        if (is_optional)
            client->optional_at =
                gn_time_add(now, gn_delay_doubled(AGAIN_LOST_LAST, client->optional_requests++, AGAIN_SILENT_MAX));
    }
    if (!is_spare && dual_stack->state == FREE)
        request_reservation(client, dual_stack, RANK_NONE);
}

void gn_traversal_relay_client_tick(struct gn_traversal_relay_client *client, enum gn_traversal_need need)
{
    const gn_time_us now = gn_traversal_io_now(client->config.env->io);
    const bool has_changed = need != client->need;
    bool is_releasing = false;

    client->need = need;
    watch_reserved_relays(client, now);
    for (struct slot *p = client->slots; p < client->slots + SLOTS; p++) {
        /* A relay that has sent no address cannot displace a spare. */
        const bool wanted = need == GN_TRAVERSAL_NEEDS_RELAYS ||
                            (need == GN_TRAVERSAL_NEEDS_SPARE && p->public_addr.family != GN_ADDR_NONE);
        if (p->state == UP) {
            follow_relay(p);
            probe_ipv4(p, now);
        }
        if (p->state == RESERVING && gn_time_sub(now, p->since) > RESERVE_TIMEOUT) {
            gn_traversal_stream_abort(p->stream, GN_LINK_DONE);
        } else if (p->state == UP && !wanted) {
            gn_traversal_stream_abort(p->stream, GN_LINK_DONE);
            is_releasing = true;
        } else if ((p->state == UP && now >= p->renew_at) || (p->state != FREE && has_changed)) {
            p->renew_at = gn_time_add(now, GN_SECONDS(60));
            send_reserve(p);
        }
    }
    if (need != GN_TRAVERSAL_NEEDS_NOTHING && !is_releasing)
        balance_reservations(client, now);
}

size_t gn_traversal_relay_client_seen(const struct gn_traversal_relay_client *client,
                                      struct gn_addr out[GN_NAT_CANDIDATES_SEEN_MAX])
{
    gn_time_us since[SLOTS];
    size_t len = 0;

    for (const struct slot *p = client->slots; p < client->slots + SLOTS; p++) {
        if (p->state != UP)
            continue;
        size_t at = len++;

        for (; at > 0 && since[at - 1] > p->since; at--) {
            since[at] = since[at - 1];
            out[at] = out[at - 1];
        }
        since[at] = p->since;
        out[at] = p->seen;
    }
    return len;
}

void gn_traversal_relay_client_renew(struct gn_traversal_relay_client *client)
{
    for (size_t i = 0; i < SLOTS; i++)
        if (client->slots[i].state == UP)
            send_reserve(&client->slots[i]);
}

size_t gn_traversal_relay_client_relays(const struct gn_traversal_relay_client *client,
                                        struct gn_contact out[GN_NAT_CANDIDATES_RELAYS_MAX])
{
    size_t len = 0;

    for (const struct slot *p = client->slots; p < client->slots + SLOTS; p++) {
        if (p->state != UP)
            continue;
        out[len] = p->relay;
        if (gn_addr_is_private(&p->relay.addr) && p->public_addr.family != GN_ADDR_NONE)
            out[len].addr = p->public_addr;
        len++;
    }
    return len;
}

enum gn_err gn_traversal_relay_client_new(struct gn_traversal_relay_client **out,
                                          const struct gn_traversal_relay_client_config *config)
{
    struct gn_traversal_relay_client *client = gn_alloc_zeroed(config->env->alloc, 1, sizeof *client);

    *out = client;
    if (!client)
        return GN_E_NO_MEMORY;
    client->config = *config;
    for (size_t i = 0; i < SLOTS; i++)
        client->slots[i].client = client;
    return GN_OK;
}

void gn_traversal_relay_client_free(struct gn_traversal_relay_client *client)
{
    if (client)
        gn_alloc_free(client->config.env->alloc, client);
}
