/* node/codes/lobby.c - opens or finds a lobby, and forwards datagrams between the lobby and the temporary node. */
#include "node/codes/lobby.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "node/config/addr_defaults.h"
#include "node/traversal/resolve.h"
#include "transport/link/link_paths.h"
#include "transport/pake/lobby.h"

#define REQUEST_EVERY GN_SECONDS(1)

struct lobby_server {
    struct gn_lobby_proxy *proxy;
    struct gn_resolve *resolve; /* The running lookup, or NULL. */
    struct gn_addr addrs[2];    /* The first two addresses, which are of different families if possible. */
};

struct gn_lobby_proxy {
    struct gn_node *node;
    struct gn_rendezvous *rendezvous;
    struct gn_group group;
    struct gn_alarm alarm;
    struct gn_uv_udp *udp;
    struct lobby_server servers[GN_LOBBY_SERVERS_MAX];
    struct gn_addr server; /* The address of the public node that carries the data. */
    struct gn_addr local;  /* The address of the temporary node. */
    uint8_t net_id[16];
    bool is_host, is_open;
    uint8_t buffer[GN_LOBBY_PACKET_MAX];
};

static void send_to_lobby(struct gn_lobby_proxy *p, const struct gn_addr *to, enum gn_lobby_type type,
                          struct gn_slice data)
{
    struct gn_lobby_packet packet = {.type = type,
                                     .channel = gn_rendezvous_status(p->rendezvous)->code.channel,
                                     .time = gn_os_clock_wall(),
                                     .data = data};
    if (p->is_host)
        packet.host = *gn_host_id(p->node->host);
    const size_t len = gn_lobby_encode(p->buffer, &packet, p->net_id);
    if (len > 0 && to->family != GN_ADDR_NONE)
        gn_uv_udp_send_now(p->udp, to, 0, p->buffer, len);
}

static void request_lobby(void *data)
{
    struct gn_lobby_proxy *p = data;
    if (!p->is_host && gn_rendezvous_status(p->rendezvous)->state != GN_RENDEZVOUS_SEARCHING)
        return;
    for (size_t i = 0; i < 2U * GN_ARRAY_LEN(p->servers); i++)
        send_to_lobby(p, &p->servers[i / 2U].addrs[i % 2U], p->is_host ? GN_LOBBY_OPEN : GN_LOBBY_FIND,
                      gn_slice_of(NULL, 0));
}

static bool is_lobby_server(const struct gn_lobby_proxy *p, const struct gn_addr *addr)
{
    for (size_t i = 0; i < 2U * GN_ARRAY_LEN(p->servers); i++)
        if (gn_addr_eq(&p->servers[i / 2U].addrs[i % 2U], addr))
            return true;
    return false;
}

/* Makes the guest's node dial the host at the proxy's port. */
static void dial_through_proxy(const struct gn_lobby_proxy *p, const struct gn_id *host)
{
    struct gn_addr bound, proxy = p->local;
    if (gn_uv_udp_bound(p->udp, &bound, proxy.family))
        return;
    proxy.port = bound.port;
    gn_rendezvous_add_host(p->rendezvous, host);
    gn_links_way(gn_host_links(p->node->host), host, &proxy);
}

static void on_proxy_packet(void *owner, const struct gn_udp_packet *datagram)
{
    struct gn_lobby_proxy *p = owner;
    const struct gn_slice bytes = gn_slice_of(datagram->data, datagram->len);
    struct gn_lobby_packet packet;
    if (gn_group_is_closing(&p->group))
        return;
    if (gn_addr_eq(&datagram->remote, &p->local))
        send_to_lobby(p, &p->server, GN_LOBBY_DATA, bytes);
    if (!is_lobby_server(p, &datagram->remote) || gn_lobby_decode(&packet, bytes, p->net_id))
        return;
    if (packet.type == GN_LOBBY_DATA || (!p->is_open && !p->is_host))
        p->server = datagram->remote;
    if (packet.type == GN_LOBBY_DATA)
        gn_uv_udp_send_now(p->udp, &p->local, 0, packet.data.data, packet.data.len);
    p->is_open = true;
    if (packet.type == GN_LOBBY_HOST && !p->is_host)
        dial_through_proxy(p, &packet.host);
}

static void on_server_resolved(void *owner, enum gn_err err, const struct gn_addr *addrs, size_t len)
{
    struct lobby_server *s = owner;
    (void)err; /* The temporary node reports a name that cannot be resolved. */
    s->resolve = NULL;
    for (size_t i = 0; i < len && i < 2U; i++)
        s->addrs[i] = addrs[i];
    request_lobby(s->proxy);
}

static void resolve_servers(struct gn_lobby_proxy *p, const struct gn_config *servers)
{
    char text[GN_ID_TEXT_LEN + 1U + GN_RESOLVE_TEXT_MAX];
    for (size_t i = 0; i < gn_config_len(servers, GN_CONF_BOOTSTRAP) && i < GN_LOBBY_SERVERS_MAX; i++) {
        struct lobby_server *s = &p->servers[i];
        s->proxy = p;
        if (gn_typed_peer(text, sizeof text, gn_config_text_at(servers, GN_CONF_BOOTSTRAP, i)))
            continue;
        const char *host_port = strchr(text, '@') ? strchr(text, '@') + 1 : text;
        if (gn_addr_parse(&s->addrs[0], host_port, strlen(host_port)) != GN_OK)
            (void)!gn_resolve_begin(&s->resolve, &p->node->loop, gn_alloc_default(), host_port, on_server_resolved, s);
    }
}

/* Loopback is the last choice, because QUIC assumes that a path on loopback carries very large packets. */
static bool open_proxy_sockets(struct gn_lobby_proxy *p)
{
    struct gn_addr addrs[GN_HOST_ADDRS_MAX], bound[2];
    for (size_t i = gn_host_addrs(p->node->host, addrs); i-- > 0;)
        if (gn_host_is_own_ip(p->node->host, &addrs[i]))
            p->local = addrs[i];
    bool is_usable = false;
    for (size_t i = gn_host_listen(p->node->host, bound); i-- > 0;) {
        const bool is_local_family = bound[i].family == p->local.family;
        p->local.port = is_local_family ? bound[i].port : p->local.port;
        bound[i].port = 0;
        is_usable = (gn_uv_udp_open(p->udp, &bound[i]) == GN_OK && is_local_family) || is_usable;
    }
    return is_usable;
}

struct gn_lobby_proxy *gn_lobby_proxy_new(struct gn_node *node, struct gn_rendezvous *rendezvous,
                                          const struct gn_config *servers, const uint8_t *net_id)
{
    struct gn_lobby_proxy *p = gn_config_len(servers, GN_CONF_BOOTSTRAP) > 0 ? calloc(1, sizeof *p) : NULL;
    const struct gn_uv_udp_config udp = {
        .pool = node->pool, .alloc = gn_alloc_default(), .receive = on_proxy_packet, .owner = p, .no_gro = true};
    if (!p || gn_uv_udp_new(&p->udp, &udp)) {
        free(p);
        return NULL;
    }
    p->node = node;
    p->rendezvous = rendezvous;
    p->is_host = net_id != NULL;
    if (net_id)
        memcpy(p->net_id, net_id, sizeof p->net_id);
    gn_group_init(&p->group, &node->loop, NULL, free, p);
    if (!open_proxy_sockets(p)) {
        gn_lobby_proxy_close(p);
        return NULL;
    }
    resolve_servers(p, servers);
    gn_alarm_init(&p->alarm, &p->group, request_lobby, p);
    gn_alarm_repeat(&p->alarm, 0, REQUEST_EVERY);
    return p;
}

bool gn_lobby_proxy_is_open(const struct gn_lobby_proxy *p)
{
    return p && p->is_open;
}

void gn_lobby_proxy_close(struct gn_lobby_proxy *p)
{
    if (!p)
        return;
    for (size_t i = 0; i < GN_LOBBY_SERVERS_MAX; i++)
        gn_resolve_cancel(p->servers[i].resolve);
    sodium_memzero(p->net_id, sizeof p->net_id);
    gn_group_hold(&p->group);
    gn_uv_udp_close(p->udp, gn_group_release, &p->group);
    gn_group_close(&p->group, NULL, NULL);
}
