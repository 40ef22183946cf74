/* node/traversal/nat.h - runs LAN discovery, port mapping and STUN, and reports their findings.
 *
 * All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_TRAVERSAL_NAT_H
#define GN_NODE_TRAVERSAL_NAT_H

#include "node/traversal/lan.h"
#include "node/traversal/mapping.h"

struct gn_traversal_nat;

struct gn_traversal_nat_config {
    uv_loop_t *loop;
    struct gn_host *host; /* The host, which must stay open until gn_traversal_nat_close. */
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    uint8_t net_id[16];
    bool own_network; /* True if the network is protected by a key. */
    bool mdns;        /* Enables the discovery of nodes on the LAN. */
    bool portmap;     /* Enables requests to the router for a port mapping. */
    /* The STUN servers, as HOST:PORT. The strings must stay valid until gn_traversal_nat_close. */
    const char *const *stun;
    size_t stun_len;
};

enum gn_traversal_nat_kind {
    GN_TRAVERSAL_NAT_UNKNOWN,     /* Too few peers in different networks have responded to determine the NAT type. */
    GN_TRAVERSAL_NAT_NONE,        /* There is no NAT, because peers see one of this machine's own addresses. */
    GN_TRAVERSAL_NAT_INDEPENDENT, /* The NAT uses one external port for all peers, so hole punching works. */
    GN_TRAVERSAL_NAT_DEPENDENT,   /* The NAT uses a different port for each peer, so relays are usually needed. */
};

/* The findings about the local network, for status output and for deciding how to reach a peer. */
struct gn_traversal_nat_report {
    enum gn_traversal_nat_kind kind; /* The type of the IPv4 NAT. */
    /* The address at which most peers see this node. The family is GN_ADDR_NONE if too few peers agree. */
    struct gn_addr seen;
    bool mdns, portmap;             /* Whether LAN discovery and port mapping are enabled. */
    struct gn_portmap_news mapping; /* The router's latest response to the port mapping request. */
    bool mapping_reached;           /* True if a peer has reached this node at `mapping.external`. */
    bool needs_second_stun;         /* True if `kind` is unknown because only one STUN server has responded. */
    bool carrier_nat; /* True if the router reports a private external address, which makes a port mapping useless. */
    struct gn_contact neighbours[GN_TRAVERSAL_NEIGHBOURS_MAX]; /* The nodes on the LAN that have responded. */
    size_t neighbours_len;
};

/* Starts the enabled services. Returns GN_E_INVALID if a STUN server is not given as HOST:PORT, and GN_E_LIMIT if
 * there are more than GN_TRAVERSAL_STUN_SERVERS_MAX servers. */
GN_MUST_CHECK enum gn_err gn_traversal_nat_new(struct gn_traversal_nat **out,
                                               const struct gn_traversal_nat_config *config);
/* Repeats discovery, port mapping and STUN after addresses or routes have changed, or after a resume from suspend. */
void gn_traversal_nat_network_changed(struct gn_traversal_nat *n);
/* Updates LAN discovery after an interface change that affects neither the routes to the internet nor the advertised
 * addresses. */
void gn_traversal_nat_interfaces_changed(struct gn_traversal_nat *n);
void gn_traversal_nat_report(const struct gn_traversal_nat *n, struct gn_traversal_nat_report *out);
/* Returns "unknown", "none", "endpoint-independent" or "endpoint-dependent". */
const char *gn_traversal_nat_kind_name(enum gn_traversal_nat_kind kind);
/* Stops all services. The memory is freed later by the event loop. `n` may be NULL. */
void gn_traversal_nat_close(struct gn_traversal_nat *n);

#endif
