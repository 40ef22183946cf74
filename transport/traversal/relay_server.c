/* transport/traversal/relay_server.c - handles reservation and circuit requests from relay clients. */
#include "transport/traversal/relay_server.h"

#include <string.h>

#include "base/list.h"
#include "base/slice.h"
#include "transport/nat/relay/relay_wire.h"
#include "transport/traversal/io.h"

/* A node that has stopped relaying ends its reservations after this time, because its clients would otherwise publish a
 * relay that peers cannot reach. A server with a new address needs a few seconds to prove that it is reachable. */
#define UNWILLING_FOR GN_SECONDS(10)
/* A circuit from the monthly reserve is granted this late, because a caller uses the first circuit that it gets. */
#define RATIONED_AFTER GN_SECONDS(1)

/* A client's stream to this relay, for one reservation or one circuit. */
struct client {
    struct gn_list_node node;
    struct gn_traversal_relay_server *server;
    struct gn_traversal_stream *stream;
    struct gn_relay_reader reader;
    gn_time_us until;      /* Expiry time of the reservation, or 0 if there is none. */
    struct gn_addr addr;   /* The client's address in the last RESERVED. */
    uint64_t token;        /* The token of the initiator's end of the circuit. */
    gn_time_us notice_at;  /* The earliest time at which this client learns of another refused circuit. */
    gn_time_us connect_at; /* The time at which a delayed request for a circuit to `target` is handled, or 0. */
    struct gn_id target;
    bool has_circuit;
    bool is_spare;     /* The client seems reachable without its reservation. */
    bool write_failed; /* True if a write failed, usually because the client is not reading. */
};

struct gn_traversal_relay_server {
    struct gn_traversal_relay_server_config config;
    struct gn_relay *relay;
    struct gn_list clients;
    gn_time_us willing_at; /* The last time at which this node was willing to keep its reservations. */
};

static void send_client_frame(struct client *v, const struct gn_relay_frame *frame)
{
    uint8_t bytes[GN_RELAY_FRAME_MAX];
    const size_t len = gn_relay_frame_write(bytes, frame);

    if (gn_traversal_stream_write(v->stream, gn_slice_of(bytes, len), false))
        v->write_failed = true;
}

static void refuse_client(struct client *v, enum gn_relay_reason reason)
{
    send_client_frame(v, &(struct gn_relay_frame){.type = GN_RELAY_REFUSED, .reason = (uint8_t)reason});
}

static void notify_limit(struct client *v, const struct gn_id *peer, enum gn_relay_reason reason)
{
    if (v)
        send_client_frame(v,
                          &(struct gn_relay_frame){.type = GN_RELAY_LIMITED, .id = *peer, .reason = (uint8_t)reason});
}

/* Refuses a circuit because of a limit. The target is notified too, because its user may be waiting for the peer. */
static void refuse_circuit(struct client *v, const struct gn_id *target, enum gn_relay_reason reason)
{
    struct gn_traversal_relay_server *s = v->server;
    struct client *other = gn_relay_user_of(s->relay, target);
    const gn_time_us now = gn_traversal_io_now(s->config.env->io);

    gn_relay_note_limit(s->relay, reason, now);
    refuse_client(v, reason);
    if (other && now >= other->notice_at) {
        other->notice_at = gn_time_add(now, GN_RELAY_NOTICE_EVERY);
        notify_limit(other, gn_traversal_stream_peer(v->stream), reason);
    }
}

/* Returns false if the relay is full. A client that needs its reservation displaces a spare one. */
static bool add_reservation(struct client *v, const struct gn_contact *peer)
{
    struct gn_relay *relay = v->server->relay;

    while (gn_relay_reserve(relay, peer, v)) {
        if (v->is_spare)
            return false;
        struct client *displaced = gn_relay_displace_spare(relay, peer);
        if (!displaced) {
            gn_relay_note_limit(relay, GN_RELAY_FULL, gn_traversal_io_now(v->server->config.env->io));
            return false;
        }
        displaced->until = 0;
        refuse_client(displaced, GN_RELAY_FULL);
    }
    if (v->is_spare)
        gn_relay_mark_spare(relay, &peer->id);
    return true;
}

/* Sends this relay's first public IPv4 address, or else its first public IPv6 address. */
static void send_public_addr(struct client *v)
{
    struct gn_addr addrs[GN_NAT_CANDIDATES_ADDRS_MAX];
    struct gn_relay_frame frame = {.type = GN_RELAY_ADDRESS};

    for (size_t i = gn_traversal_io_addrs(v->server->config.env->io, addrs); i-- > 0;)
        if (!gn_addr_is_private(&addrs[i]) && (addrs[i].family == GN_ADDR_V4 || frame.addr.family != GN_ADDR_V4))
            frame.addr = addrs[i];
    if (frame.addr.family != GN_ADDR_NONE)
        send_client_frame(v, &frame);
}

static void on_reserve(struct client *v)
{
    struct gn_traversal_relay_server *s = v->server;
    const struct gn_contact peer = {.id = *gn_traversal_stream_peer(v->stream),
                                    .addr = gn_traversal_stream_addr(v->stream)};

    if (!s->config.willing(s->config.owner)) {
        refuse_client(v, GN_RELAY_NO_RELAY);
        return;
    }
    if (gn_addr_is_relayed(&peer.addr) || !add_reservation(v, &peer)) { /* Relays cannot be chained. */
        refuse_client(v, GN_RELAY_FULL);
        return;
    }
    v->until = gn_time_add(gn_traversal_io_now(s->config.env->io), GN_TRAVERSAL_RESERVATION);
    v->addr = peer.addr;
    send_public_addr(v);
    send_client_frame(v, &(struct gn_relay_frame){.type = GN_RELAY_RESERVED,
                                                  .seconds = (uint32_t)(GN_TRAVERSAL_RESERVATION / GN_SECONDS(1)),
                                                  .rate = (uint32_t)s->config.relay.circuit_rate,
                                                  .addr = peer.addr});
}

static void announce_limit(const struct gn_traversal_relay_server *s, const struct gn_relay_end *end)
{
    const struct gn_relay_config *c = &s->config.relay;

    if (c->circuit_rate > 0)
        send_client_frame(end->user, &(struct gn_relay_frame){.type = GN_RELAY_LIMIT,
                                                              .token = end->token,
                                                              .rate = (uint32_t)c->circuit_rate,
                                                              .burst = (uint32_t)c->circuit_burst});
}

static void open_circuit(struct client *v, const struct gn_id *target)
{
    struct gn_traversal_relay_server *s = v->server;
    const struct gn_contact initiator = {.id = *gn_traversal_stream_peer(v->stream),
                                         .addr = gn_traversal_stream_addr(v->stream)};
    struct gn_relay_end ends[2];

    v->connect_at = 0;
    if (v->has_circuit || gn_addr_is_relayed(&initiator.addr)) {
        refuse_client(v, GN_RELAY_BUSY);
        return;
    }
    const enum gn_err err =
        gn_relay_connect(s->relay, ends, &initiator, v, target, gn_traversal_io_now(s->config.env->io));

    if (err == GN_E_NOT_FOUND) {
        refuse_client(v, GN_RELAY_UNKNOWN);
        return;
    }
    if (err) {
        refuse_circuit(v, target, err == GN_E_LIMIT ? GN_RELAY_MONTH : GN_RELAY_BUSY);
        return;
    }
    v->has_circuit = true;
    v->token = ends[0].token;
    ends[1].peer.addr =
        /* Use the target's current address, which may have changed since it made the reservation. */
        gn_traversal_stream_addr(((const struct client *)ends[1].user)->stream);
    gn_relay_moved(s->relay, ends[1].token, &ends[1].peer.addr);
    /* Notify the target first, so that it knows the circuit when the first packet arrives. */
    send_client_frame(ends[1].user, &(struct gn_relay_frame){.type = GN_RELAY_INCOMING,
                                                             .token = ends[1].token,
                                                             .id = initiator.id,
                                                             .addr = initiator.addr});
    send_client_frame(
        v, &(struct gn_relay_frame){.type = GN_RELAY_CONNECTED, .token = ends[0].token, .addr = ends[1].peer.addr});
    announce_limit(s, &ends[0]);
    announce_limit(s, &ends[1]);
}

static void on_connect(struct client *v, const struct gn_id *target)
{
    const struct gn_traversal_relay_server *s = v->server;

    if (gn_relay_is_month_used_up(s->relay) && gn_relay_user_of(s->relay, target)) {
        notify_limit(v, target, GN_RELAY_MONTH);
        v->target = *target;
        v->connect_at = gn_time_add(gn_traversal_io_now(s->config.env->io), RATIONED_AFTER);
    } else {
        open_circuit(v, target);
    }
}

static void on_data(void *user, struct gn_slice data, bool fin)
{
    struct client *v = user;
    struct gn_relay_frame frame;
    enum gn_err err = GN_OK;

    while (v->stream && !v->write_failed && (err = gn_relay_frame_read(&v->reader, &frame, &data)) == GN_OK) {
        if (frame.type == GN_RELAY_RESERVE) {
            v->is_spare = frame.is_spare;
            on_reserve(v);
        } else if (frame.type == GN_RELAY_CONNECT) {
            on_connect(v, &frame.id);
        }
    }
    if (v->stream && (fin || v->write_failed || err == GN_E_MALFORMED))
        gn_traversal_stream_abort(v->stream, fin || v->write_failed ? GN_LINK_DONE : GN_LINK_BAD_REQUEST);
}

static void notify_circuit_ended(const struct gn_relay_end *end)
{
    struct client *v = end->user;

    if (v)
        send_client_frame(v, &(struct gn_relay_frame){.type = GN_RELAY_ENDED, .token = end->token});
}

static void on_closed(void *user, enum gn_err err)
{
    struct client *v = user;
    struct gn_traversal_relay_server *s = v->server;
    struct gn_relay_end other;

    (void)err;
    v->stream = NULL;
    gn_list_remove(&v->node);
    gn_relay_forget(s->relay, v);
    if (v->has_circuit && gn_relay_disconnect(s->relay, &other, v->token))
        notify_circuit_ended(&other);
    gn_alloc_free(s->config.env->alloc, v);
}

static const struct gn_link_stream_ops ops = {.data = on_data, .closed = on_closed};

static void *accept_client(void *owner, struct gn_traversal_stream *stream, const struct gn_contact *peer,
                           const struct gn_link_stream_ops **out)
{
    struct gn_traversal_relay_server *s = owner;
    struct client *v = gn_alloc_zeroed(s->config.env->alloc, 1, sizeof *v);

    (void)peer;
    if (!v)
        return NULL;
    v->server = s;
    v->stream = stream;
    gn_list_push_back(&s->clients, &v->node);
    *out = &ops;
    return v;
}

/* ---- Packets ---- */

bool gn_traversal_relay_server_packet(struct gn_traversal_relay_server *s, const struct gn_udp_packet *packet)
{
    const uint64_t token = gn_load_u64(packet->data + 1);
    const gn_time_us now = gn_traversal_io_now(s->config.env->io);
    struct gn_relay_end to;
    enum gn_err err = gn_relay_pass(s->relay, &to, token, &packet->remote, packet->len, now);

    if (err == GN_E_CHANGED) { /* Accept a new source address only if QUIC has validated it for that client. */
        const struct client *v = to.user;
        const struct gn_addr at = v ? gn_traversal_stream_addr(v->stream) : (struct gn_addr){.family = GN_ADDR_NONE};
        if (!gn_addr_eq(&at, &packet->remote))
            return true;
        gn_relay_moved(s->relay, token, &at);
        err = gn_relay_pass(s->relay, &to, token, &packet->remote, packet->len, now);
    }
    if (!err)
        gn_traversal_io_forward(s->config.env->io, &to.peer.addr, to.token, packet);
    return err != GN_E_NOT_FOUND;
}

/* ---- Timers, creation and destruction ---- */

/* Reports a client's new address to the other end of its circuit, which needs the address for hole punching. */
static void notify_moved_peers(struct gn_traversal_relay_server *s)
{
    struct gn_relay_end to, moved;
    bool to_initiator = false;

    while (gn_relay_news(s->relay, &to, &moved, &to_initiator))
        if (to.user)
            send_client_frame(to.user,
                              &(struct gn_relay_frame){.type = to_initiator ? GN_RELAY_CONNECTED : GN_RELAY_INCOMING,
                                                       .token = to.token,
                                                       .id = moved.peer.id,
                                                       .addr = moved.peer.addr});
}

/* A client renews its reservation as soon as it has moved, which can be before the connection has its new path. The
 * connection of a restarted client's previous process can also take the reservation, and then end. */
static void follow_client(struct client *v)
{
    const struct gn_addr addr = gn_traversal_stream_addr(v->stream);
    const bool is_reserved = gn_relay_user_of(v->server->relay, gn_traversal_stream_peer(v->stream)) != NULL;

    if (gn_addr_is_usable(&addr) && !gn_addr_is_relayed(&addr) && (!is_reserved || !gn_addr_eq(&addr, &v->addr)))
        on_reserve(v);
}

void gn_traversal_relay_server_tick(struct gn_traversal_relay_server *s)
{
    const gn_time_us now = gn_traversal_io_now(s->config.env->io);
    struct gn_relay_end ends[2];
    enum gn_relay_reason reason = GN_RELAY_RATE;

    notify_moved_peers(s);
    while (gn_relay_next_limited(s->relay, ends, &reason, now)) {
        notify_limit(ends[0].user, &ends[1].peer.id, reason);
        notify_limit(ends[1].user, &ends[0].peer.id, reason);
    }
    while (gn_relay_ended(s->relay, ends, now)) {
        notify_circuit_ended(&ends[0]);
        notify_circuit_ended(&ends[1]);
    }
    if (gn_relay_reservations(s->relay) == 0 || s->config.willing(s->config.owner))
        s->willing_at = now;
    const bool has_retired = gn_time_sub(now, s->willing_at) >= UNWILLING_FOR;

    GN_LIST_FOR_SAFE (n, after, &s->clients) {
        struct client *v = GN_CONTAINER_OF(n, struct client, node);
        if (v->write_failed || (v->until > 0 && (v->until < now || has_retired)))
            gn_traversal_stream_abort(v->stream, GN_LINK_DONE);
        else if (v->connect_at > 0 && now >= v->connect_at)
            open_circuit(v, &v->target);
        else if (v->until > 0 && s->willing_at == now)
            follow_client(v);
    }
}

struct gn_relay *gn_traversal_relay_server_tables(const struct gn_traversal_relay_server *s)
{
    return s->relay;
}

enum gn_err gn_traversal_relay_server_new(struct gn_traversal_relay_server **out,
                                          const struct gn_traversal_relay_server_config *config)
{
    const struct gn_traversal_env *env = config->env;
    struct gn_traversal_relay_server *s = gn_alloc_zeroed(env->alloc, 1, sizeof *s);

    *out = NULL;
    if (!s)
        return GN_E_NO_MEMORY;
    s->config = *config;
    s->config.relay.alloc = env->alloc;
    gn_rng_bytes(env->rng, s->config.relay.rng_seed, sizeof s->config.relay.rng_seed);
    gn_list_init(&s->clients);
    const enum gn_err err = gn_relay_new(&s->relay, &s->config.relay, gn_traversal_io_now(env->io));

    if (err) {
        gn_alloc_free(env->alloc, s);
        return err;
    }
    gn_traversal_io_serve(env->io, GN_LINK_RELAY, accept_client, s);
    *out = s;
    return GN_OK;
}

void gn_traversal_relay_server_free(struct gn_traversal_relay_server *s)
{
    if (!s)
        return;
    gn_relay_free(s->relay);
    gn_alloc_free(s->config.env->alloc, s);
}
