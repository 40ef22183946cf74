/* sim/models/traversal/sim_nat.h - models the 13 kinds of NAT and firewall in tests/nat, following RFC 4787. */
#ifndef GN_SIM_MODELS_TRAVERSAL_SIM_NAT_H
#define GN_SIM_MODELS_TRAVERSAL_SIM_NAT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/alloc.h"
#include "base/err.h"
#include "base/rng.h"
#include "base/time.h"

#define GN_SIM_NAT_PORT 4747U          /* The private port of every node. */
#define GN_SIM_NAT_LIFE GN_SECONDS(30) /* A mapping expires after being idle for this long. */

/* The part of the remote endpoint that a NAT's mapping or filtering depends on. */
enum gn_sim_nat_by { GN_SIM_NAT_BY_NONE, GN_SIM_NAT_BY_ADDRESS, GN_SIM_NAT_BY_PORT };

struct gn_sim_nat_kind {
    const char *name;
    enum gn_sim_nat_by maps, lets_in;
    enum { GN_SIM_NAT_KEEPS, GN_SIM_NAT_RANDOM, GN_SIM_NAT_SEQUENCE } port;
    bool public;  /* True if the node has a public address, so that at most a firewall applies. */
    bool clashes; /* True if an unsolicited packet makes the NAT use a different port towards its sender. */
    bool blocked; /* True if all UDP traffic is blocked. */
};

/* Returns the NAT kind with this name, such as "fullcone", or NULL if the name is unknown. */
const struct gn_sim_nat_kind *gn_sim_nat_kind(const char *name);

struct gn_sim_nat_mapping {
    struct gn_addr remote;
    uint16_t port; /* The external port of the mapping. */
    bool odd;      /* True if the mapping has an unusual port because an unsolicited packet arrived first. */
    gn_time_us used;
};

struct gn_sim_nat {
    const struct gn_sim_nat_kind *kind;
    const struct gn_alloc *alloc;
    struct gn_rng *rng; /* The caller owns the random generator. */
    struct gn_sim_nat_mapping *mappings;
    size_t len, cap;
    uint16_t last_port;
};

void gn_sim_nat_init(struct gn_sim_nat *b, const struct gn_sim_nat_kind *kind, const struct gn_alloc *alloc,
                     struct gn_rng *rng);
void gn_sim_nat_fini(struct gn_sim_nat *b);
/* Translates an outgoing packet and stores its external source port in *port. Returns false if the packet is
 * blocked. */
bool gn_sim_nat_out(struct gn_sim_nat *b, uint16_t *port, const struct gn_addr *to, gn_time_us now);
/* Returns true if the NAT accepts a packet from `from` that arrives at the external port `port`. */
bool gn_sim_nat_in(struct gn_sim_nat *b, const struct gn_addr *from, uint16_t port, gn_time_us now);

#endif
