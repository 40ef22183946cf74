/* sim/models/traversal/sim_nat.h - a router between a home and the network: the 13 kinds of tests/nat, as RFC 4787
 * tells them apart.
 *
 * Life: gn_sim_nat_init .. gn_sim_nat_fini. Threads: one owner. Purity: pure.
 */
#ifndef GN_SIM_MODELS_TRAVERSAL_SIM_NAT_H
#define GN_SIM_MODELS_TRAVERSAL_SIM_NAT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/alloc.h"
#include "base/err.h"
#include "base/rng.h"
#include "base/time.h"

#define GN_SIM_NAT_PORT 4747U          /* of each node, inside */
#define GN_SIM_NAT_LIFE GN_SECONDS(30) /* of a mapping that nothing uses */

/* What a mapping, or the right to answer, depends on. */
enum gn_sim_nat_by { GN_SIM_NAT_BY_NONE, GN_SIM_NAT_BY_ADDRESS, GN_SIM_NAT_BY_PORT };

struct gn_sim_nat_kind {
    const char *name;
    enum gn_sim_nat_by maps, lets_in;
    enum { GN_SIM_NAT_KEEPS, GN_SIM_NAT_RANDOM, GN_SIM_NAT_SEQUENCE } port;
    bool public;  /* the node has the address itself */
    bool clashes; /* a node that sends something unasked is never answered from the usual port */
    bool blocked; /* no UDP */
};

/* none, fw, fullcone, ...; NULL: there is no such kind. */
const struct gn_sim_nat_kind *gn_sim_nat_kind(const char *name);

struct gn_sim_nat_mapping {
    struct gn_addr remote;
    uint16_t port; /* outside */
    bool odd;      /* another one than the node's usual port: a stranger's packet came first */
    gn_time_us used;
};

struct gn_sim_nat {
    const struct gn_sim_nat_kind *kind;
    const struct gn_alloc *alloc;
    struct gn_rng *rng; /* borrowed */
    struct gn_sim_nat_mapping *mappings;
    size_t len, cap;
    uint16_t last_port;
};

void gn_sim_nat_init(struct gn_sim_nat *b, const struct gn_sim_nat_kind *kind, const struct gn_alloc *alloc,
                     struct gn_rng *rng);
void gn_sim_nat_fini(struct gn_sim_nat *b);
/* The node sends something: fills the port that the remote sees. False: it does not get out. */
bool gn_sim_nat_out(struct gn_sim_nat *b, uint16_t *port, const struct gn_addr *to, gn_time_us now);
/* Something comes to this port: does it get in? */
bool gn_sim_nat_in(struct gn_sim_nat *b, const struct gn_addr *from, uint16_t port, gn_time_us now);

#endif
