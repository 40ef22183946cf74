/* sim/models/traversal/routers.h - the 13 kinds of router in tests/nat, as settings of the NAT model. */
#ifndef GN_SIM_MODELS_TRAVERSAL_ROUTERS_H
#define GN_SIM_MODELS_TRAVERSAL_ROUTERS_H

#include "sim/testbed/nat.h"

struct gn_sim_router {
    const char *name;
    enum gn_nat_kind kind;
    struct gn_nat_rules rules;
    /* True if the node behind this router has a public address, so that no address translation takes place. */
    bool public;
};

/* Returns the router with this name, such as "fullcone", or NULL if there is none. */
const struct gn_sim_router *gn_sim_router_find(const char *name);

#endif
