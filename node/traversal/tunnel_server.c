/* node/traversal/tunnel_server.c - accepts tunnels, forwards their datagrams and enforces their limits. */
#include "node/traversal/tunnel_server.h"

#include <string.h>

#include "base/check.h"
#include "base/fair_pool.h"
#include "base/list.h"
#include "base/os_clock.h"
#include "base/os_random.h"
#include "node/loop/loop.h"
#include "transport/http/server/uv_http_base.h"
#include "transport/nat/relay/tunnel_proof.h"
#include "transport/tls/tls_cred.h"
#include "transport/ws/uv_ws.h"
#include <ghostnet/tls.h>

/* Maximum number of bytes that are queued for a slow client. Further datagrams are dropped, which QUIC treats as
 * packet loss. */
#define QUEUE_MAX ((size_t)512 * 1024)
/* A firewall that blocks UDP may also block ICMP, without which TCP stalls on a narrow path. This segment size fits an
 * MTU of 1,280 bytes. */
#define SEGMENT_MAX 1220
#define DRAIN GN_MS(500)
#define PROOF_TIMEOUT_MS 10000U
/* The limit on all clients. Even a full server has room for clients that have not proved their membership yet. */
#define CLIENTS_MAX (GN_TUNNEL_SERVER_MAX + 64U)
#define IDLE_TIMEOUT GN_SECONDS(10) /* How long a TCP connection may stay open without a request. */

struct client {
    struct gn_list_node node; /* Linked into the server's `clients` list until the client is dismissed. */
    struct gn_tunnel_server *parent;
    struct gn_uv_ws *ws;
    /* The client's UDP socket. NULL until the client has proved its membership, and after it is dismissed. */
    struct gn_uv_udp *udp;
    struct gn_tunnel filter;
    struct gn_ratelimit bytes;
    uint64_t group, source; /* gn_addr_limit_group and gn_addr_client of the TCP connection's address. */
    /* The translated address at which the client has contacted this node, and the same IP address with the port of
     * `udp`. The family is GN_ADDR_NONE until then. */
    struct gn_addr host_addr, own_addr;
    uint64_t opened_ms;
    uint8_t challenge[GN_TUNNEL_PROOF_BYTES];
    bool has_proved_key; /* The client has responded to `challenge`, so the limits per address do not count it. */
    bool dismissed;
};

struct gn_tunnel_server {
    struct gn_tunnel_server_config config;
    struct gn_uv_http_server *server;
    struct gn_list clients;
    struct gn_group group;
    struct gn_alarm proof_timer;
};

static bool may_carry(struct client *g, size_t len, gn_time_us now)
{
    const struct gn_tunnel_server_config *c = &g->parent->config;

    return (c->rate == 0 || gn_ratelimit_take(&g->bytes, len, now)) && gn_relay_spend(c->relay, len, now);
}

/* Forwards a datagram from the client's UDP socket into its tunnel. */
static void on_packet(void *owner, const struct gn_udp_packet *packet)
{
    struct client *g = owner;
    uint8_t message[GN_TUNNEL_MESSAGE_MAX];
    const struct gn_slice datagram = gn_slice_of(packet->data, packet->len);
    const gn_time_us now = gn_os_clock_boot();

    if (!g->ws || !gn_tunnel_in(&g->filter, &packet->remote, datagram, now) || !may_carry(g, packet->len, now))
        return;
    const size_t header = gn_tunnel_header(message, &packet->remote);

    memcpy(message + header, packet->data, packet->len);
    if (gn_uv_ws_send(g->ws, false, gn_slice_of(message, header + packet->len), true, true))
        return; /* The queue is full, so the packet is dropped as on a congested link. */
}

/* Opens the client's UDP sockets for IPv4 and IPv6. It is enough if one family is available. */
static enum gn_err open_port(struct client *g)
{
    const struct gn_tunnel_server_config *c = &g->parent->config;
    const struct gn_uv_udp_config config = {
        .pool = c->pool, .alloc = c->alloc, .log = c->log, .receive = on_packet, .owner = g};
    const struct gn_addr any[2] = {{.family = GN_ADDR_V4}, {.family = GN_ADDR_V6}};
    enum gn_err err = gn_uv_udp_new(&g->udp, &config);

    if (err)
        return err;
    const enum gn_err err4 = gn_uv_udp_open(g->udp, &any[0]), err6 = gn_uv_udp_open(g->udp, &any[1]);

    err = err4 && err6 ? err4 : GN_OK;
    if (err) {
        gn_uv_udp_close(g->udp, NULL, NULL);
        g->udp = NULL;
    }
    return err;
}

/* Stops counting the client towards the limits and closes its UDP socket. The WebSocket may stay open until the
 * client has responded to the close frame. */
static void release_slot(struct client *g)
{
    if (g->dismissed)
        return;
    g->dismissed = true;
    gn_list_remove(&g->node);
    gn_uv_udp_close(g->udp, NULL, NULL);
    g->udp = NULL;
}

static void dismiss_client(struct client *g, unsigned code, const char *reason)
{
    release_slot(g);
    gn_uv_ws_close(g->ws, code, reason);
}

static void free_client(struct client *g)
{
    release_slot(g);
    gn_tunnel_fini(&g->filter);
    gn_alloc_free(g->parent->config.alloc, g);
}

static bool is_translated_host_addr(const struct gn_host *host, const struct gn_addr *addr)
{
    struct gn_addr addrs[GN_HOST_ADDRS_MAX];

    for (size_t i = gn_host_addrs(host, addrs); i-- > 0;)
        if (gn_addr_eq(&addrs[i], addr))
            return !gn_host_is_own_ip(host, addr);
    return false;
}

/* Many NATs do not return a packet that is sent to their own public address (RFC 4787 section 6). A client's packets
 * for this node therefore go directly to the host, and gn_tunnel_server_send handles the opposite direction. */
static void send_for_client(struct client *g, const struct gn_addr *to, struct gn_slice datagram)
{
    const struct gn_host *host = g->parent->config.host;
    struct gn_udp_packet packet = {.remote = *to, .data = datagram.data, .len = datagram.len};
    struct gn_addr bound;

    if (!is_translated_host_addr(host, to) || gn_uv_udp_bound(g->udp, &bound, to->family) ||
        gn_uv_udp_bound(gn_host_udp(host), &packet.local, to->family)) {
        (void)gn_uv_udp_send_one(g->udp, to, NULL, datagram.data, datagram.len);
        return;
    }
    packet.remote.port = bound.port;
    g->host_addr = *to;
    g->own_addr = packet.remote;
    gn_uv_udp_deliver(gn_host_udp(host), &packet);
}

bool gn_tunnel_server_send(struct gn_tunnel_server *e, const struct gn_udp_packet *packet)
{
    if (!e)
        return false;
    GN_LIST_FOR (n, &e->clients) {
        struct client *g = GN_CONTAINER_OF(n, struct client, node);
        if (g->own_addr.port == packet->remote.port && gn_addr_eq(&g->own_addr, &packet->remote)) {
            on_packet(g, &(struct gn_udp_packet){.remote = g->host_addr, .data = packet->data, .len = packet->len});
            return true;
        }
    }
    return false;
}

/* Chooses the tunnel that a full server closes for a new tunnel from `group`, or returns NULL if the new one must be
 * refused. A subnet loses its newest tunnel. With a network key, the tunnels without the key's proof count as one
 * subnet, which loses its oldest tunnel, so that a new client has time for its proof. */
static struct client *choose_evicted_tunnel(const struct gn_tunnel_server *e, uint64_t group)
{
    struct gn_fair_place places[GN_TUNNEL_SERVER_MAX + 1U] = {{.holder = group, .size = 1, .rank = UINT64_MAX}};
    size_t len = 1;

    GN_LIST_FOR (n, &e->clients) {
        struct client *g = GN_CONTAINER_OF(n, struct client, node);
        const bool lacks_proof = e->config.has_network_key && !g->has_proved_key;
        if (!g->udp)
            continue;
        GN_CHECK(len < GN_ARRAY_LEN(places));
        places[len] = (struct gn_fair_place){
            .holder = lacks_proof ? 0 : g->group, .size = 1, .rank = lacks_proof ? UINT64_MAX - len : len, .item = g};
        len++;
    }
    return gn_fair_pool_choose(places, len);
}

static bool is_server_full(const struct gn_tunnel_server *e)
{
    return gn_tunnel_server_len(e) == GN_TUNNEL_SERVER_MAX;
}

static void admit_client(struct client *g)
{
    if (is_server_full(g->parent)) {
        struct client *evicted = choose_evicted_tunnel(g->parent, g->group);
        dismiss_client(evicted ? evicted : g, GN_WS_CODE_GOING_AWAY, "too many tunnels");
        if (!evicted)
            return;
    }
    if (open_port(g))
        dismiss_client(g, GN_WS_CODE_GOING_AWAY, "cannot open a UDP port");
    else if (g->parent->config.has_network_key &&
             gn_uv_ws_send(g->ws, false, gn_slice_of(g->challenge, sizeof g->challenge), true, true))
        dismiss_client(g, GN_WS_CODE_GOING_AWAY, "cannot send the challenge");
}

/* Forwards a datagram from the client's tunnel to its destination. */
static void on_message(struct gn_uv_ws *ws, const struct gn_ws_event *message)
{
    struct client *g = gn_uv_ws_app(ws);
    struct gn_slice datagram;
    struct gn_addr to;
    const gn_time_us now = gn_os_clock_boot();

    if (g->dismissed || gn_group_is_closing(&g->parent->group))
        return;
    if (message->text || gn_tunnel_read(&to, &datagram, message->data)) {
        g->has_proved_key = gn_tunnel_proof_verify(g->challenge, g->parent->config.tunnel.net_id, message->data);
        if (!g->has_proved_key)
            dismiss_client(g, GN_WS_CODE_POLICY, "expected one datagram in each binary message");
        return;
    }
    if (!g->udp && gn_tunnel_proves_membership(&g->filter, datagram, gn_host_wall(g->parent->config.host)))
        admit_client(g);
    if (g->udp && gn_tunnel_out(&g->filter, &to, datagram, now) && may_carry(g, datagram.len, now))
        send_for_client(g, &to, datagram);
}

static void on_ws_close(struct gn_uv_ws *ws, unsigned code, struct gn_slice reason)
{
    struct client *g = gn_uv_ws_app(ws);
    const struct gn_tunnel_server *e = g->parent;

    (void)reason;
    free_client(g);
    GN_LOG(e->config.log, GN_LOG_DEBUG, "reach.exit.closed", GN_F_U64("code", code),
           GN_F_U64("left", gn_tunnel_server_len(e)));
}

/* Returns the oldest client that has not proved its membership, or NULL. Unless `group` is NULL, only clients in
 * that subnet are considered. */
static struct client *oldest_unproved(const struct gn_tunnel_server *e, const uint64_t *group)
{
    GN_LIST_FOR (n, &e->clients) {
        struct client *g = GN_CONTAINER_OF(n, struct client, node);
        if (!g->udp && (!group || g->group == *group))
            return g;
    }
    return NULL;
}

static void dismiss_overdue_clients(void *data)
{
    struct gn_tunnel_server *e = data;

    for (struct client *g = oldest_unproved(e, NULL); g; g = oldest_unproved(e, NULL)) {
        const uint64_t age_ms = uv_now(e->config.loop) - g->opened_ms;
        if (age_ms < PROOF_TIMEOUT_MS) {
            gn_alarm_after(&e->proof_timer, GN_MS(PROOF_TIMEOUT_MS - age_ms));
            return;
        }
        dismiss_client(g, GN_WS_CODE_POLICY, "not a member of this network");
    }
}

/* Returns the most TCP connections that the client at `peer` may have. Tunnels that have proved the key do not count.
 */
static size_t connection_limit(void *app, const struct gn_addr *peer)
{
    const struct gn_tunnel_server *e = app;
    size_t limit = GN_TUNNEL_SERVER_CONNECTIONS_PER_CLIENT;

    GN_LIST_FOR (n, &e->clients) {
        const struct client *g = GN_CONTAINER_OF(n, struct client, node);
        limit += g->has_proved_key && g->source == gn_addr_client(peer);
    }
    return limit;
}

/* Makes space for a new client from the subnet `group` if necessary, by disconnecting a client that has not proved
 * its membership. Returns false if the subnet is at its limit, or if admit_client would refuse the client. */
static bool make_room(struct gn_tunnel_server *e, uint64_t group)
{
    size_t all = 0, in_group = 0;

    GN_LIST_FOR (n, &e->clients) {
        const struct client *g = GN_CONTAINER_OF(n, struct client, node);
        all++;
        in_group += g->group == group && !g->has_proved_key;
    }
    if (is_server_full(e) && !choose_evicted_tunnel(e, group))
        return false;
    if (all < CLIENTS_MAX && in_group < GN_TUNNEL_SERVER_PER_GROUP)
        return true;
    struct client *unproved = oldest_unproved(e, in_group < GN_TUNNEL_SERVER_PER_GROUP ? NULL : &group);

    if (unproved)
        dismiss_client(unproved, GN_WS_CODE_GOING_AWAY, "too many tunnels");
    return unproved != NULL;
}

static struct client *add_client(struct gn_tunnel_server *e, uint64_t group)
{
    struct gn_tunnel_config tunnel = e->config.tunnel;
    struct client *g = gn_alloc_zeroed(e->config.alloc, 1, sizeof *g);
    const gn_time_us now = gn_os_clock_boot();

    if (!g)
        return NULL;
    g->parent = e;
    g->group = group;
    g->opened_ms = uv_now(e->config.loop);
    tunnel.alloc = e->config.alloc;
    tunnel.self = *gn_host_id(e->config.host);
    if (gn_os_random_fill(tunnel.hash_key, sizeof tunnel.hash_key) ||
        gn_os_random_fill(g->challenge + 1, sizeof g->challenge - 1U)) {
        gn_alloc_free(e->config.alloc, g);
        return NULL;
    }
    gn_tunnel_init(&g->filter, &tunnel, now);
    gn_ratelimit_init(&g->bytes, e->config.rate, e->config.burst, now);
    gn_list_push_back(&e->clients, &g->node);
    if (!gn_alarm_is_set(&e->proof_timer))
        gn_alarm_after(&e->proof_timer, GN_MS(PROOF_TIMEOUT_MS));
    return g;
}

static void on_request(struct gn_exchange *x)
{
    static const struct gn_exchange_handler refuse = {.on_close = NULL};
    static const struct gn_uv_ws_handler handler = {.on_message = on_message, .on_close = on_ws_close};
    static const char *const protocols[] = {GN_TRAVERSAL_TUNNEL_PROTOCOL, NULL};
    struct gn_tunnel_server *e = x->server_app;
    const uint64_t group = gn_addr_limit_group(&x->request.peer, e->config.has_network_key);
    const struct gn_uv_ws_config config = {.alloc = e->config.alloc,
                                           .loop = e->config.loop,
                                           .terms = {.protocols = protocols},
                                           .message_max = GN_TUNNEL_MESSAGE_MAX,
                                           .out_max = QUEUE_MAX};

    x->handler = &refuse;
    struct client *g = !gn_group_is_closing(&e->group) && make_room(e, group) ? add_client(e, group) : NULL;

    if (!g) {
        gn_exchange_refuse(x, 503, "this node has too many tunnels, in total or from your network. Try another node");
        return;
    }
    g->source = gn_addr_client(&x->request.peer);
    const enum gn_err err = gn_uv_ws_accept(&g->ws, x, &config, &handler, g);

    if (!err) {
        GN_LOG(e->config.log, GN_LOG_DEBUG, "reach.exit", GN_F_ADDR("peer", &x->request.peer));
        return;
    }
    free_client(g);
    gn_uv_ws_refuse(x, err);
}

static enum gn_err set_cert(struct gn_tunnel_server *e)
{
    static const char *const names[] = {"localhost"};
    const struct gn_tunnel_server_config *c = &e->config;
    struct gn_tls_cert cert;
    struct gn_tls_cred *cred = NULL;
    enum gn_err err = c->own ? gn_os_cert_keep(&cert, c->alloc, c->cert, c->key, names, 1)
                             : gn_os_cert_read(&cert, c->alloc, c->cert, c->key);

    if (err)
        return err;
    const struct gn_tls_cred_config config = {.alloc = c->alloc, .server = true, .certs = &cert, .certs_len = 1};
    err = gn_tls_cred_new(&cred, &config);
    gn_tls_cert_fini(&cert);
    if (err)
        return err;
    gn_uv_http_server_set_tls(e->server, cred);
    gn_tls_cred_free(cred);
    return GN_OK;
}

static void free_tunnel_server(void *data)
{
    struct gn_tunnel_server *e = data;

    gn_uv_http_server_free(e->server);
    gn_alloc_free(e->config.alloc, e);
}

enum gn_err gn_tunnel_server_new(struct gn_tunnel_server **out, const struct gn_tunnel_server_config *config)
{
    struct gn_tunnel_server *e = gn_alloc_zeroed(config->alloc, 1, sizeof *e);
    struct gn_addr bound;

    *out = NULL;
    if (!e)
        return GN_E_NO_MEMORY;
    e->config = *config;
    gn_list_init(&e->clients);
    const struct gn_uv_http_server_config server = {.alloc = config->alloc,
                                                    .log = config->log,
                                                    .loop = config->loop,
                                                    .connections_max = (size_t)2 * GN_TUNNEL_SERVER_MAX,
                                                    .idle_timeout_us = IDLE_TIMEOUT,
                                                    .on_request = on_request,
                                                    .app = e};
    enum gn_err err = gn_uv_http_server_new(&e->server, &server);
    if (!err)
        err = set_cert(e);
    if (!err)
        err = gn_uv_http_server_listen_tls(e->server, &bound, &config->listen);
    if (err) {
        free_tunnel_server(e);
        return err;
    }
    gn_uv_http_server_limit_clients(e->server, connection_limit);
    gn_uv_http_server_limit_segments(e->server, SEGMENT_MAX);
    gn_group_init(&e->group, config->loop, NULL, free_tunnel_server, e);
    gn_alarm_init(&e->proof_timer, &e->group, dismiss_overdue_clients, e);
    GN_LOG(config->log, GN_LOG_INFO, "reach.exits", GN_F_ADDR("addr", &bound));
    *out = e;
    return GN_OK;
}

size_t gn_tunnel_server_len(const struct gn_tunnel_server *e)
{
    size_t len = 0;

    if (!e)
        return 0;
    GN_LIST_FOR (n, &e->clients)
        len += GN_CONTAINER_OF(n, struct client, node)->udp != NULL;
    return len;
}

void gn_tunnel_server_close(struct gn_tunnel_server *e, void (*closed)(void *data), void *data)
{
    gn_group_hold(&e->group);
    gn_group_close(&e->group, closed, data);
    GN_LIST_FOR (n, &e->clients) {
        /* Close the UDP sockets now, because the pool may be closed before the WebSockets. */
        struct client *g = GN_CONTAINER_OF(n, struct client, node);
        gn_uv_udp_close(g->udp, NULL, NULL);
        g->udp = NULL;
    }
    gn_uv_http_server_drain(e->server, DRAIN, gn_group_release, &e->group);
}
