/* node/traversal/traversal.c - connects the traversal engine (transport/traversal) to the host, the DHT and the
 * event loop, and owns the tunnels and the extra ports. */
#include "node/traversal/traversal.h"

#include <string.h>

#include "base/os_clock.h"
#include "base/os_random.h"
#include "node/host/journal.h"
#include "node/loop/loop.h"
#include "node/traversal/dual_stack.h"
#include "node/traversal/ports.h"
#include "node/traversal/relay_offers.h"
#include "node/traversal/tunnel.h"
#include "node/traversal/tunnel_server.h"
#include "overlay/msg/record.h"

#define TICK GN_SECONDS(1)
/* Rate limit of each tunnel in bytes per second, in a network that has no network key. It applies after the first
 * TUNNEL_BURST bytes. */
#define TUNNEL_RATE ((uint64_t)256 * 1024)
#define TUNNEL_BURST ((uint64_t)4 * 1024 * 1024)
#define RECORD_BYTES 1024U
#define RECORD_COPIES_MIN 3U
#define RECORD_REPEATS_MAX 6U

struct gn_traversal {
    struct gn_traversal_config config;
    struct gn_links *links;
    struct gn_traversal_engine *engine;
    /* The server for peers whose UDP is blocked, or NULL if `relay-listen` is not set. */
    struct gn_tunnel_server *exits;
    struct gn_traversal_tunnel *tunnel;
    struct gn_traversal_ports ports;
    struct gn_dual_stack dual_stack;
    struct gn_relay_offers offers;
    struct gn_host_paths paths;
    const struct gn_traversal_meeting_calls *meeting; /* NULL unless the node uses Mainline. */
    struct gn_group group; /* The owner, each closing tunnel component and each DHT operation hold the group. */
    struct gn_alarm timer;
    gn_time_us ticked_at;
    uint64_t seq; /* The sequence number of the last published address record. */
    /* `copies` counts the copies of this node's address record that other nodes can reach (see count_copy).
     * `repeats` counts how often the record was published again because there were too few copies. */
    unsigned copies, relay_copies, repeats;
};

/* ---- Timer ---- */

static void arm_timer(struct gn_traversal *r, gn_time_us at)
{
    uv_update_time(r->config.loop);
    gn_alarm_within(&r->timer, gn_time_sub(at, gn_links_now(r->links)));
}

static void advertise_relay(struct gn_traversal *r, gn_time_us now)
{
    struct gn_traversal_status status;

    gn_traversal_engine_status(r->engine, &status);
    gn_relay_offers_advertise(&r->offers, status.relaying);
    gn_dual_stack_tick(&r->dual_stack, r->config.relay != GN_TRAVERSAL_RELAY_OFF, status.relays_len > 0, now);
}

static void on_timer(void *data)
{
    struct gn_traversal *r = data;
    const gn_time_us now = gn_links_now(r->links);

    if (gn_time_sub(now, r->ticked_at) >= TICK) {
        r->ticked_at = now;
        gn_traversal_tunnel_tick(r->tunnel);
        gn_traversal_ports_tick(&r->ports, now);
        advertise_relay(r, now);
    }
    const gn_time_us due = gn_traversal_engine_tick(r->engine); /* The engine is due at least once a second. */

    /* Wait at least 1 ms. libuv before 1.45 reruns a timer with a timeout of 0 without polling for I/O, which
     * starves the loop. */
    arm_timer(r, gn_time_max(due, gn_time_add(gn_links_now(r->links), GN_MS(1))));
}

static void wake_engine(void *ctx)
{
    arm_timer(ctx, 0);
}

/* ---- Address records in the DHT ---- */

struct lookup {
    struct gn_traversal *reach;
    struct gn_id peer;
};

static void on_record(void *data, const struct gn_op_event *ev)
{
    struct lookup *l = data;
    struct gn_traversal *r = l->reach;
    struct gn_record record;

    if (ev->type == GN_OPEV_RECORD && !gn_group_is_closing(&r->group) &&
        !gn_record_decode(&record, ev->record, r->config.crypto))
        gn_traversal_engine_record(r->engine, &l->peer, record.value);
    if (ev->type != GN_OPEV_DONE)
        return;
    if (!gn_group_is_closing(&r->group))
        gn_traversal_engine_record_over(r->engine, &l->peer);
    gn_alloc_free(r->config.alloc, l);
    gn_group_release(&r->group);
}

static bool start_lookup(struct gn_traversal *r, const struct gn_id *peer, const struct gn_command *command,
                         gn_host_op_fn fn)
{
    struct lookup *l = gn_alloc_zeroed(r->config.alloc, 1, sizeof *l);
    gn_op_id op = 0;

    if (!l)
        return false;
    *l = (struct lookup){.reach = r, .peer = *peer};
    if (gn_host_command(r->config.host, &op, command, fn, l)) {
        gn_alloc_free(r->config.alloc, l);
        return false;
    }
    gn_group_hold(&r->group);
    return true;
}

static bool look_up_candidates(void *ctx, const struct gn_id *peer, bool is_frugal)
{
    struct gn_traversal *r = ctx;
    struct gn_record record = {.kind = GN_RECORD_MUTABLE,
                               .owner = *peer,
                               .salt = gn_slice_of(GN_NAT_CANDIDATES_SALT, sizeof GN_NAT_CANDIDATES_SALT - 1)};
    /* The first copy may be outdated, especially a copy in the local store, so the lookup runs to its end. This adds no
     * delay, because each newer copy is reported as soon as it arrives. */
    struct gn_command command = {.type = GN_CMD_GET,
                                 .flags = is_frugal ? GN_CMDF_NARROW | GN_CMDF_UPKEEP : 0,
                                 .kind = GN_RECORD_MUTABLE,
                                 .replies_min = UINT8_MAX};

    if (is_frugal && r->config.can_spare && r->config.can_spare(r->config.owner, peer))
        return false;
    gn_record_set_target(&record, r->config.crypto);
    command.target = record.target;
    return start_lookup(r, peer, &command, on_record);
}

static void on_node_found(void *data, const struct gn_op_event *ev)
{
    struct lookup *l = data;
    struct gn_traversal *r = l->reach;

    /* Use the peer's address as soon as a step of the DHT lookup reveals it, without waiting for the lookup to end. */
    if (ev->type == GN_OPEV_HOP && !gn_group_is_closing(&r->group) && gn_id_eq(&ev->hop.contact.id, &l->peer))
        gn_links_hint(r->links, &ev->hop.contact);
    if (ev->type != GN_OPEV_DONE)
        return;
    gn_alloc_free(r->config.alloc, l);
    gn_group_release(&r->group);
}

static void find_node(void *ctx, const struct gn_id *peer)
{
    const struct gn_command command = {.type = GN_CMD_FIND, .flags = GN_CMDF_EXPLAIN, .target = *peer};

    (void)start_lookup(ctx, peer, &command, on_node_found);
}

/* Counts a copy of the address record by its value to other nodes. They cannot query a neighbour on this node's LAN,
 * but they can query one of this node's relays. Copies on all relays are therefore enough. */
static void count_copy(struct gn_traversal *r, const struct gn_contact *holder)
{
    struct gn_traversal_status status;

    gn_traversal_engine_status(r->engine, &status);
    r->copies += gn_addr_is_usable(&holder->addr) && !gn_addr_is_private(&holder->addr);
    for (size_t i = 0; i < status.relays_len; i++)
        if (gn_id_eq(&status.relays[i].id, &holder->id))
            r->copies += ++r->relay_copies == status.relays_len ? RECORD_COPIES_MIN : 0U;
}

/* Reports a publication with too few copies as a failure, so that the engine repeats it. */
static enum gn_err publication_result(struct gn_traversal *r, enum gn_err err)
{
    if (err)
        return err;
    if (r->copies < RECORD_COPIES_MIN && r->repeats++ < RECORD_REPEATS_MAX)
        return GN_E_AGAIN;
    r->repeats = 0;
    return GN_OK;
}

static void on_published(void *data, const struct gn_op_event *ev)
{
    struct gn_traversal *r = data;

    if (ev->type == GN_OPEV_STORED && !gn_group_is_closing(&r->group))
        count_copy(r, &ev->stored_by);
    if (ev->type != GN_OPEV_DONE)
        return;
    if (!gn_group_is_closing(&r->group)) {
        const bool has_own_copy = ev->err == GN_E_QUOTA && ev->stored > 0; /* An early retry would be refused too. */
        gn_traversal_engine_published(r->engine, publication_result(r, has_own_copy ? GN_OK : ev->err));
        GN_LOG(r->config.log, GN_LOG_DEBUG, "reach.published", GN_F_ERR("err", ev->err), GN_F_U64("nodes", ev->stored));
        arm_timer(r, gn_links_now(r->links));
    }
    gn_group_release(&r->group);
}

static bool publish_candidates(void *ctx, struct gn_slice candidates)
{
    struct gn_traversal *r = ctx;
    uint8_t bytes[RECORD_BYTES];
    size_t len = 0;
    gn_op_id op = 0;
    const gn_wall_s wall = gn_os_clock_wall();

    r->seq = r->seq + 1 > wall << 10 ? r->seq + 1 : wall << 10;
    struct gn_record record = {.kind = GN_RECORD_MUTABLE,
                               .owner = *gn_host_id(r->config.host),
                               .salt = gn_slice_of(GN_NAT_CANDIDATES_SALT, sizeof GN_NAT_CANDIDATES_SALT - 1),
                               .seq = r->seq,
                               .expiry = wall + GN_RECORD_TTL_DEFAULT,
                               .value = candidates};

    if (gn_record_sign(&record, bytes, &len, sizeof bytes, r->config.crypto))
        return false;
    gn_record_set_target(&record, r->config.crypto);
    const struct gn_command command = {
        .type = GN_CMD_PUT, .target = record.target, .record = gn_slice_of(bytes, len), .replies_min = 1};

    r->copies = r->relay_copies = 0;
    if (gn_host_command(r->config.host, &op, &command, on_published, r))
        return false;
    gn_group_hold(&r->group);
    return true;
}

/* ---- Callbacks of the traversal engine ---- */

static void probe_contact(void *ctx, uint64_t cookie, const struct gn_contact *to)
{
    const struct gn_traversal *r = ctx;

    gn_host_probe(r->config.host, cookie, to);
}

/* Sends a probe from the second UDP port if possible. A DHT server uses the main port instead, because it needs no
 * hole punching and reserves the second port for testing whether peers are reachable. A tunnel carries only the main
 * port's packets. */
static void probe_aside(void *ctx, uint64_t cookie, const struct gn_contact *to)
{
    const struct gn_traversal *r = ctx;
    /* A node that uses Mainline may be a server only for its own LAN, and then still depends on hole punching. */
    const bool is_server = !r->meeting && gn_overlay_is_server(gn_host_overlay(r->config.host));

    if (is_server || (r->tunnel && gn_traversal_tunnel_url(r->tunnel)))
        gn_host_probe(r->config.host, cookie, to);
    else
        gn_host_probe_aside(r->config.host, cookie, to);
}

static void send_datagram(void *ctx, const struct gn_addr *to, uint8_t ttl, struct gn_slice datagram)
{
    const struct gn_traversal *r = ctx;
    struct gn_uv_udp *udp = gn_host_udp(r->config.host);

    gn_host_note_sent(r->config.host, to);
    if (ttl > 0)
        gn_uv_udp_send_now(udp, to, ttl, datagram.data, datagram.len);
    else
        (void)gn_uv_udp_send_one(udp, to, NULL, datagram.data, datagram.len);
}

static void forward_relayed(void *ctx, const struct gn_addr *to, uint64_t token, const struct gn_udp_packet *packet)
{
    const struct gn_traversal *r = ctx;
    struct gn_uv_udp *udp = gn_host_udp(r->config.host);
    const struct gn_udp_train train = {.remote = *to, .len = packet->len, .segment = packet->len, .ecn = packet->ecn};

    if (packet->len > GN_UV_UDP_TRAIN_MAX)
        return;
    uint8_t *buf = gn_uv_udp_reserve(udp);

    memcpy(buf, packet->data, packet->len);
    gn_store_u64(buf + 1, token);
    (void)gn_uv_udp_commit(udp, &train);
}

static void deliver_to_host(void *ctx, const struct gn_udp_packet *packet)
{
    const struct gn_traversal *r = ctx;

    gn_host_deliver(r->config.host, packet);
}

static enum gn_traversal_need relay_need(void *ctx)
{
    const struct gn_traversal *r = ctx;

    if (!gn_overlay_is_server(gn_host_overlay(r->config.host)) || gn_dual_stack_needs_relay(&r->dual_stack))
        return GN_TRAVERSAL_NEEDS_RELAYS;
    return gn_host_configured_mode(r->config.host) != GN_MODE_SERVER ? GN_TRAVERSAL_NEEDS_SPARE
                                                                     : GN_TRAVERSAL_NEEDS_NOTHING;
}

static size_t list_relay_candidates(void *ctx, struct gn_contact *out, size_t cap)
{
    const struct gn_traversal *r = ctx;

    if (gn_dual_stack_needs_relay(&r->dual_stack))
        return gn_dual_stack_relays(&r->dual_stack, out, cap);
    return gn_relay_offers_list(&r->offers, out, cap, relay_need(ctx) == GN_TRAVERSAL_NEEDS_SPARE);
}

static size_t list_dual_stack_relays(void *ctx, struct gn_contact *out, size_t cap)
{
    const struct gn_traversal *r = ctx;

    return gn_dual_stack_relays(&r->dual_stack, out, cap);
}

static bool is_bootstrap_node(void *ctx, const struct gn_id *peer)
{
    const struct gn_traversal *r = ctx;

    return r->config.is_bootstrap && r->config.is_bootstrap(r->config.owner, peer);
}

static size_t list_own_addrs(void *ctx, struct gn_addr out[GN_NAT_CANDIDATES_ADDRS_MAX])
{
    const struct gn_traversal *r = ctx;
    struct gn_addr all[GN_HOST_ADDRS_MAX];
    const size_t all_len = gn_host_addrs(r->config.host, all);
    size_t len = 0;

    for (size_t i = 0; i < all_len && len < GN_NAT_CANDIDATES_ADDRS_MAX; i++)
        if (!gn_addr_is_loopback(&all[i]))
            out[len++] = all[i];
    return len;
}

static struct gn_addr observed_addr(void *ctx)
{
    const struct gn_traversal *r = ctx;

    return gn_overlay_observed(gn_host_overlay(r->config.host));
}

static bool is_dialled(void *ctx)
{
    const struct gn_traversal *r = ctx;

    return gn_overlay_is_server(gn_host_overlay(r->config.host));
}

bool gn_traversal_request_ports(void *traversal, const struct gn_punch_request *request)
{
    struct gn_traversal *r = traversal;

    if (gn_group_is_closing(&r->group))
        return false;
    if (request->action == GN_PUNCH_MAY_SEARCH && gn_traversal_tunnel_url(r->tunnel))
        return false; /* A tunnel carries only the main port's packets, and limits the rate of probes. */
    return gn_traversal_ports_request(&r->ports, request);
}

static enum gn_traversal_meeting meet_through_mainline(void *ctx, const struct gn_id *peer, gn_time_us search)
{
    const struct gn_traversal *r = ctx;

    return r->meeting ? r->meeting->meet(r->meeting->owner, peer, search) : GN_TRAVERSAL_MEETING_NONE;
}

#define CALLS \
    .probe = probe_contact, .probe_aside = probe_aside, .send = send_datagram, .forward = forward_relayed, \
    .deliver = deliver_to_host, .relays = list_relay_candidates, .addrs = list_own_addrs, .observed = observed_addr, \
    .is_dialled = is_dialled, .need = relay_need, .look_up = look_up_candidates, .find_node = find_node, \
    .publish = publish_candidates, .dual_stack_relays = list_dual_stack_relays, .wake = wake_engine, \
    .meet = meet_through_mainline, .is_bootstrap = is_bootstrap_node

static const struct gn_traversal_calls calls = {CALLS};
static const struct gn_traversal_calls calls_with_search = {CALLS, .ports = gn_traversal_request_ports};

/* ---- Callbacks of the host ---- */

static bool on_probe(void *owner, const struct gn_udp_packet *packet)
{
    struct gn_traversal *r = owner;

    return gn_traversal_engine_packet(r->engine, GN_DEMUX_PROBE, packet) ||
           (r->meeting && r->meeting->probe(r->meeting->owner, packet));
}

static void on_packet(void *data, enum gn_demux_kind kind, const struct gn_udp_packet *packet)
{
    struct gn_traversal *r = data;

    if (gn_group_is_closing(&r->group))
        return;
    if (kind != GN_DEMUX_PROBE)
        (void)gn_traversal_engine_packet(r->engine, kind, packet);
    else if (on_probe(r, packet))
        gn_traversal_ports_supersede(&r->ports, &packet->remote);
}

static bool on_probe_answered(void *data, uint64_t cookie, const struct gn_contact *from)
{
    struct gn_traversal *r = data;

    return !gn_group_is_closing(&r->group) &&
           (gn_traversal_engine_answered(r->engine, cookie, from) || gn_traversal_tunnel_answered(r->tunnel, cookie));
}

static bool on_relayed_batch(void *data, struct gn_udp_train *train, uint8_t *buf)
{
    struct gn_traversal *r = data;

    return gn_traversal_engine_train(r->engine, train, buf);
}

static size_t list_verified_addrs(void *owner, struct gn_addr out[GN_LINKS_VERIFIED_MAX], const struct gn_id *peer)
{
    const struct gn_traversal *r = owner;
    size_t len = r->config.find_neighbour && r->config.find_neighbour(r->config.owner, out, peer) ? 1 : 0;

    len += r->meeting && r->meeting->find_hole(r->meeting->owner, &out[len], peer);
    return gn_host_table_addr(r->config.host, &out[len], peer) ? len + 1 : len;
}

/* Sends an outgoing packet through an extra port or a tunnel if necessary. Returns false if the packet should use
 * the host's main socket. */
static bool divert_packet(void *owner, const struct gn_udp_packet *packet)
{
    struct gn_traversal *r = owner;

    return gn_traversal_ports_send(&r->ports, packet) || gn_tunnel_server_send(r->exits, packet) ||
           gn_traversal_tunnel_send(r->tunnel, packet);
}

/* ---- Accessors ---- */

void gn_traversal_status(const struct gn_traversal *r, struct gn_traversal_status *out)
{
    gn_traversal_engine_status(r->engine, out);
    out->exits = gn_tunnel_server_len(r->exits);
    out->tunnel = r->tunnel ? gn_traversal_tunnel_url(r->tunnel) : NULL;
    out->tunnel_failure = r->tunnel ? gn_traversal_tunnel_failure(r->tunnel) : NULL;
}

struct gn_relay *gn_traversal_relay_book(const struct gn_traversal *r)
{
    return gn_traversal_engine_book(r->engine);
}

const struct gn_traversal_trace *gn_traversal_trace(const struct gn_traversal *r)
{
    return gn_traversal_engine_trace(r->engine);
}

bool gn_traversal_relay_of(const struct gn_traversal *r, struct gn_contact *relay, struct gn_addr *seen,
                           const struct gn_addr *name)
{
    const struct gn_circuit *circuit = gn_traversal_engine_circuit(r->engine, name);

    if (!circuit)
        return false;
    *relay = circuit->relay;
    *seen = circuit->seen;
    return true;
}

void gn_traversal_hint(struct gn_traversal *r, const struct gn_contact *peer)
{
    gn_traversal_engine_hint(r->engine, peer);
}

/* ---- Support for node/mainline ---- */

void gn_traversal_set_meeting(struct gn_traversal *r, const struct gn_traversal_meeting_calls *meeting)
{
    r->meeting = meeting;
}

void gn_traversal_send(struct gn_traversal *r, const struct gn_addr *to, uint8_t ttl, struct gn_slice datagram)
{
    send_datagram(r, to, ttl, datagram);
}

void gn_traversal_add_record(struct gn_traversal *r, const struct gn_id *peer, struct gn_slice candidates)
{
    gn_traversal_engine_record(r->engine, peer, candidates);
    wake_engine(r);
}

void gn_traversal_add_step(struct gn_traversal *r, const struct gn_traversal_step *step)
{
    gn_traversal_engine_add_step(r->engine, step);
}

/* ---- Startup and shutdown ---- */

static void put_record(void *owner, struct gn_slice piece)
{
    const struct gn_traversal *r = owner;
    const struct gn_journal_item item = {.kind = GN_JOURNAL_REACH, .u.reach = piece};

    gn_host_journal_item(r->config.journal, &item);
}

static enum gn_err open_engine(struct gn_traversal *r)
{
    const struct gn_traversal_config *c = &r->config;
    struct gn_traversal_engine_config config = {.alloc = c->alloc,
                                                .log = c->log,
                                                .links = r->links,
                                                .self = *gn_host_id(c->host),
                                                .calls = c->search ? &calls_with_search : &calls,
                                                .ctx = r,
                                                .relay = c->relay,
                                                .relay_rate = c->relay_rate,
                                                .relay_month = c->relay_month,
                                                .own_network = c->own_network,
                                                .sink = {.put = c->journal ? put_record : NULL, .owner = r}};
    const enum gn_err err = gn_os_random_fill(config.rng_seed, sizeof config.rng_seed);

    return err ? err : gn_traversal_engine_new(&r->engine, &config);
}

static enum gn_err open_tunnel_server(struct gn_traversal *r)
{
    const struct gn_traversal_config *c = &r->config;
    const struct gn_tunnel_server_config config = {.loop = c->loop,
                                                   .alloc = c->alloc,
                                                   .log = c->log,
                                                   .host = c->host,
                                                   .pool = c->pool,
                                                   .relay = gn_traversal_engine_book(r->engine),
                                                   .rate = c->own_network ? 0 : TUNNEL_RATE,
                                                   .burst = TUNNEL_BURST,
                                                   .listen = c->exits,
                                                   .cert = c->cert,
                                                   .key = c->key,
                                                   .own = c->own_cert,
                                                   .has_network_key = c->own_network,
                                                   .tunnel = c->tunnel};

    return c->exits.family == GN_ADDR_NONE ? GN_OK : gn_tunnel_server_new(&r->exits, &config);
}

static enum gn_err open_tunnel(struct gn_traversal *r)
{
    const struct gn_traversal_config *c = &r->config;
    const struct gn_traversal_tunnel_config config = {.loop = c->loop,
                                                      .alloc = c->alloc,
                                                      .log = c->log,
                                                      .host = c->host,
                                                      .net_id = c->tunnel.net_id,
                                                      .peers = c->peers,
                                                      .peers_len = c->peers_len,
                                                      .pool = c->pool,
                                                      .turn = c->turn,
                                                      .turn_user = c->turn_user,
                                                      .turn_password = c->turn_password,
                                                      .changed = c->network_changed,
                                                      .owner = c->owner};

    return gn_traversal_tunnel_new(&r->tunnel, &config);
}

static void free_traversal(void *data)
{
    struct gn_traversal *r = data;

    gn_traversal_engine_free(r->engine);
    gn_alloc_free(r->config.alloc, r);
}

/* Starts to close the tunnel client and the tunnel server. Each holds the group until its handles are
 * closed. */
static void close_tunnels(struct gn_traversal *r)
{
    if (r->tunnel) {
        gn_group_hold(&r->group);
        gn_traversal_tunnel_close(r->tunnel, gn_group_release, &r->group);
    }
    if (r->exits) {
        gn_group_hold(&r->group);
        gn_tunnel_server_close(r->exits, gn_group_release, &r->group);
    }
    r->tunnel = NULL;
    r->exits = NULL;
}

static void start_traversal(struct gn_traversal *r)
{
    r->paths = (struct gn_host_paths){
        .receive = on_packet, .answered = on_probe_answered, .relay = on_relayed_batch, .data = r};
    gn_host_set_paths(r->config.host, &r->paths);
    gn_relay_offers_init(&r->offers, r->config.host);
    gn_links_set_directory(r->links, list_verified_addrs, r);
    gn_uv_udp_set_outlet(gn_host_udp(r->config.host), divert_packet, r);
    arm_timer(r, 0);
}

enum gn_err gn_traversal_new(struct gn_traversal **out, const struct gn_traversal_config *config)
{
    struct gn_traversal *r = gn_alloc_zeroed(config->alloc, 1, sizeof *r);

    *out = NULL;
    if (!r)
        return GN_E_NO_MEMORY;
    r->config = *config;
    r->links = gn_host_links(config->host);
    gn_group_init(&r->group, config->loop, NULL, free_traversal, r);
    gn_group_hold(&r->group);
    gn_alarm_init(&r->timer, &r->group, on_timer, r);
    const struct gn_traversal_ports_config ports = {.alloc = config->alloc,
                                                    .log = config->log,
                                                    .pool = config->pool,
                                                    .udp = gn_host_udp(config->host),
                                                    .links = r->links,
                                                    .probe = on_probe,
                                                    .owner = r};
    gn_traversal_ports_init(&r->ports, &ports);
    gn_dual_stack_init(&r->dual_stack, config->host, config->crypto);
    enum gn_err err = open_engine(r);
    if (!err)
        err = open_tunnel(r);
    if (!err)
        err = open_tunnel_server(r);
    if (err) {
        if (r->engine)
            gn_traversal_engine_stop(r->engine);
        gn_group_close(&r->group, NULL, NULL);
        close_tunnels(r);
        gn_group_release(&r->group);
        return err;
    }
    start_traversal(r);
    *out = r;
    return GN_OK;
}

void gn_traversal_close(struct gn_traversal *r)
{
    if (!r || gn_group_is_closing(&r->group))
        return;
    gn_group_close(&r->group, NULL, NULL);
    gn_traversal_engine_stop(r->engine);
    gn_links_set_directory(r->links, NULL, NULL);
    gn_uv_udp_set_outlet(gn_host_udp(r->config.host), NULL, NULL);
    gn_relay_offers_fini(&r->offers);
    gn_traversal_ports_close(&r->ports);
    close_tunnels(r);
}

void gn_traversal_free(struct gn_traversal *r)
{
    if (r)
        gn_group_release(&r->group);
}
