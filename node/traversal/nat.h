/* node/traversal/nat.h - what a node does about the network around it, and what it has found there.
 *
 * Life: gn_traversal_nat_new .. gn_traversal_nat_close, before the host closes. Threads: the loop's. Purity: none.
 */
#ifndef GN_NODE_TRAVERSAL_NAT_H
#define GN_NODE_TRAVERSAL_NAT_H

#include "node/traversal/lan.h"
#include "node/traversal/mapping.h"

struct gn_traversal_nat;

struct gn_traversal_nat_config {
    uv_loop_t *loop;
    struct gn_host *host; /* borrowed until closed */
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    uint8_t net_id[16];
    bool own_network;        /* it has a key */
    bool mdns;               /* look for nodes in the LAN */
    bool portmap;            /* ask the router for a port mapping */
    const char *const *stun; /* HOST:PORT of servers of the owner's; the strings are borrowed until closed */
    size_t stun_len;
};

enum gn_traversal_nat_kind {
    GN_TRAVERSAL_NAT_UNKNOWN,     /* not enough peers in different networks have answered */
    GN_TRAVERSAL_NAT_NONE,        /* peers see an address of this machine */
    GN_TRAVERSAL_NAT_INDEPENDENT, /* one port outside for all: others can open a way to it */
    GN_TRAVERSAL_NAT_DEPENDENT,   /* another one for each of them: mostly relays are needed */
};

/* All that was found out, for people and for the code that decides how to reach a peer. */
struct gn_traversal_nat_report {
    enum gn_traversal_nat_kind kind; /* over IPv4 */
    struct gn_addr seen;             /* where most peers see us; family NONE: they do not agree, or are too few */
    bool mdns, portmap;              /* both as configured */
    struct gn_portmap_news mapping;  /* what the router said */
    bool mapping_reached;            /* others got through to mapping.external */
    bool needs_second_stun;          /* only one STUN server has answered, so `kind` is unknown */
    bool carrier_nat;                /* there is another NAT behind the router: no mapping helps */
    struct gn_contact neighbours[GN_TRAVERSAL_NEIGHBOURS_MAX]; /* nodes in the LAN that have answered */
    size_t neighbours_len;
};

/* INVALID: `stun` has something else than HOST:PORT. LIMIT: it has more than GN_TRAVERSAL_STUN_SERVERS_MAX. */
GN_MUST_CHECK enum gn_err gn_traversal_nat_new(struct gn_traversal_nat **out,
                                               const struct gn_traversal_nat_config *config);
/* Other addresses, routes or interfaces, or a resume. */
void gn_traversal_nat_network_changed(struct gn_traversal_nat *n);
/* An interface may have changed, but the routes to the internet and the advertised addresses have not. */
void gn_traversal_nat_interfaces_changed(struct gn_traversal_nat *n);
void gn_traversal_nat_report(const struct gn_traversal_nat *n, struct gn_traversal_nat_report *out);
/* "unknown", "none", "endpoint-independent", "endpoint-dependent". */
const char *gn_traversal_nat_kind_name(enum gn_traversal_nat_kind kind);
/* NULL is fine. */
void gn_traversal_nat_close(struct gn_traversal_nat *n);

#endif
