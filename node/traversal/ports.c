/* node/traversal/ports.c - opens the sockets for a port search and the spare ports, and keeps those that a peer has
 * reached. */
#include "node/traversal/ports.h"

#include <string.h>

#include "transport/udp/demux.h"

#define UNUSED_FOR GN_SECONDS(60)
#define SILENT_AFTER GN_SECONDS(3)

struct port {
    struct gn_list_node node;
    struct gn_traversal_ports *ports;
    /* The allocator. It is stored here because the port is freed asynchronously, possibly after `ports` has been
     * freed. */
    const struct gn_alloc *alloc;
    struct gn_uv_udp *udp;
    /* The peer that uses this port. The family is GN_ADDR_NONE until a peer's probe has arrived. */
    struct gn_addr remote;
    gn_time_us used_at, heard_at;
    uint16_t spare; /* The number of a spare port, or 0 for a port of a search. */
};

static bool is_search_port(const struct port *port)
{
    return port->remote.family == GN_ADDR_NONE && port->spare == 0;
}

static bool is_silent_port(const struct port *port)
{
    const struct gn_links *links = port->ports->config.links;

    return gn_time_sub(gn_links_now(links), port->heard_at) >= SILENT_AFTER &&
           !gn_links_hears_addr(links, &port->remote);
}

static void free_port(void *data)
{
    struct port *port = data;

    gn_alloc_free(port->alloc, port);
}

static void close_port(struct port *port)
{
    if (is_search_port(port))
        port->ports->probing--;
    else if (port->remote.family != GN_ADDR_NONE)
        port->ports->connected--;
    gn_list_remove(&port->node);
    gn_uv_udp_close(port->udp, free_port, port);
}

static bool has_working_port(const struct gn_traversal_ports *p, const struct gn_addr *remote)
{
    GN_LIST_FOR (n, &p->ports) {
        const struct port *port = GN_CONTAINER_OF(n, struct port, node);
        if (gn_addr_eq(&port->remote, remote) && !is_silent_port(port))
            return true;
    }
    return false;
}

/* Handles the first probe on a port, and assigns the port to the probe's sender if the probe is valid. The
 * assignment is made before the callback, so that the callback's response leaves from this port. */
static void on_hit(struct port *port, const struct gn_udp_packet *packet)
{
    struct gn_traversal_ports *p = port->ports;

    /* If two peers call each other, the second search must not take the port away from their connection. */
    if (has_working_port(p, &packet->remote)) {
        (void)p->config.probe(p->config.owner, packet);
        return;
    }
    if (p->connected == GN_TRAVERSAL_PORTS_KEPT)
        return;
    port->remote = packet->remote;
    port->heard_at = gn_links_now(p->config.links);
    gn_list_remove(&port->node);
    gn_list_push_front(&p->ports, &port->node); /* An earlier port may still be assigned to the same sender. */
    if (!p->config.probe(p->config.owner, packet)) {
        port->remote = (struct gn_addr){.family = GN_ADDR_NONE};
        return;
    }
    port->used_at = gn_links_now(p->config.links);
    p->probing -= port->spare == 0;
    p->connected++;
    GN_LIST_FOR_SAFE (n, after, &p->ports) {
        struct port *earlier = GN_CONTAINER_OF(n, struct port, node);
        if (earlier != port && gn_addr_eq(&earlier->remote, &port->remote))
            close_port(earlier);
    }
}

static void on_packet(void *owner, const struct gn_udp_packet *packet)
{
    struct port *port = owner;

    if (port->remote.family != GN_ADDR_NONE) {
        if (!gn_addr_eq(&packet->remote, &port->remote))
            return;
        port->heard_at = gn_links_now(port->ports->config.links);
        gn_uv_udp_deliver(port->ports->config.udp, packet);
    } else if (gn_demux_classify(NULL, packet->data, packet->len) == GN_DEMUX_PROBE) {
        on_hit(port, packet);
    }
}

/* Opens a spare port, or a port for a search if `spare` is 0. Returns NULL on failure. */
static struct port *open_port(struct gn_traversal_ports *p, uint8_t family, uint16_t spare)
{
    struct port *port = gn_alloc_zeroed(p->config.alloc, 1, sizeof *port);
    const struct gn_uv_udp_config config = {
        .pool = p->config.pool, .alloc = p->config.alloc, .receive = on_packet, .owner = port, .no_gro = true};
    const struct gn_addr any = {.family = family, .port = spare};

    if (!port)
        return NULL;
    port->ports = p;
    port->spare = spare;
    port->alloc = p->config.alloc;
    if (gn_uv_udp_new(&port->udp, &config)) {
        gn_alloc_free(p->config.alloc, port);
        return NULL;
    }
    gn_list_push_back(&p->ports, &port->node);
    p->probing += spare == 0;
    if (gn_uv_udp_open(port->udp, &any) == GN_OK)
        return port;
    close_port(port);
    return NULL;
}

void gn_traversal_ports_init(struct gn_traversal_ports *p, const struct gn_traversal_ports_config *config)
{
    memset(p, 0, sizeof *p);
    p->config = *config;
    gn_list_init(&p->ports);
}

static void send_from_all(struct gn_traversal_ports *p, const struct gn_punch_packet *packet)
{
    while (p->probing < GN_PUNCH_PORTS && open_port(p, packet->to.family, 0))
        ;
    GN_LIST_FOR (n, &p->ports) {
        const struct port *port = GN_CONTAINER_OF(n, struct port, node);
        if (is_search_port(port))
            gn_uv_udp_send_now(port->udp, &packet->to, packet->ttl, packet->bytes, sizeof packet->bytes);
    }
}

static void close_search_ports(struct gn_traversal_ports *p)
{
    GN_LIST_FOR_SAFE (n, after, &p->ports) {
        struct port *port = GN_CONTAINER_OF(n, struct port, node);
        if (is_search_port(port))
            close_port(port);
    }
}

static struct port *find_spare(const struct gn_traversal_ports *p, uint16_t spare)
{
    GN_LIST_FOR (n, &p->ports) {
        struct port *port = GN_CONTAINER_OF(n, struct port, node);
        if (port->spare == spare && port->remote.family == GN_ADDR_NONE)
            return port;
    }
    return NULL;
}

static void send_from_spare(struct gn_traversal_ports *p, uint16_t spare, const struct gn_punch_packet *packet)
{
    const struct port *port = find_spare(p, spare);

    port = port ? port : open_port(p, packet->to.family, spare);
    if (port)
        gn_uv_udp_send_now(port->udp, &packet->to, packet->ttl, packet->bytes, sizeof packet->bytes);
}

static void close_spare(struct gn_traversal_ports *p, uint16_t spare)
{
    struct port *port = find_spare(p, spare);

    if (port)
        close_port(port);
}

bool gn_traversal_ports_request(struct gn_traversal_ports *p, const struct gn_punch_request *request)
{
    if (request->action == GN_PUNCH_SEND_FROM_ALL)
        send_from_all(p, &request->packet);
    else if (request->action == GN_PUNCH_END_SEARCH)
        close_search_ports(p);
    else if (request->action == GN_PUNCH_SEND_FROM_SPARE)
        send_from_spare(p, request->spare, &request->packet);
    else if (request->action == GN_PUNCH_CLOSE_SPARE)
        close_spare(p, request->spare);
    return gn_punch_attempt_admit(&p->limit, request);
}

bool gn_traversal_ports_send(struct gn_traversal_ports *p, const struct gn_udp_packet *packet)
{
    GN_LIST_FOR (n, &p->ports) {
        const struct port *port = GN_CONTAINER_OF(n, struct port, node);
        if (!gn_addr_eq(&port->remote, &packet->remote))
            continue;
        /* The port may have become useless, for example after a move. A new attempt therefore uses the main port. */
        if (is_silent_port(port) && gn_demux_classify(NULL, packet->data, packet->len) == GN_DEMUX_PROBE)
            return false;
        gn_uv_udp_send_now(port->udp, &packet->remote, 0, packet->data, packet->len);
        return true;
    }
    return false;
}

void gn_traversal_ports_supersede(struct gn_traversal_ports *p, const struct gn_addr *remote)
{
    GN_LIST_FOR_SAFE (n, after, &p->ports) {
        struct port *port = GN_CONTAINER_OF(n, struct port, node);
        if (gn_addr_eq(&port->remote, remote) && is_silent_port(port))
            close_port(port);
    }
}

void gn_traversal_ports_tick(struct gn_traversal_ports *p, gn_time_us now)
{
    GN_LIST_FOR_SAFE (n, after, &p->ports) {
        struct port *port = GN_CONTAINER_OF(n, struct port, node);
        if (port->remote.family == GN_ADDR_NONE)
            continue;
        if (gn_links_uses(p->config.links, &port->remote))
            port->used_at = now;
        else if (gn_time_sub(now, port->used_at) > UNUSED_FOR)
            close_port(port);
    }
}

void gn_traversal_ports_close(struct gn_traversal_ports *p)
{
    GN_LIST_FOR_SAFE (n, after, &p->ports)
        close_port(GN_CONTAINER_OF(n, struct port, node));
}
