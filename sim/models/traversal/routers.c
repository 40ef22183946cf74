/* sim/models/traversal/routers.c - the NAT behaviour of each kind of simulated router. */
#include "sim/models/traversal/routers.h"

#include <string.h>

#include "base/check.h"

#define TIMEOUT .timeout_us = 30000000U

static const struct gn_sim_router routers[] = {
    {"none", GN_NAT_OPEN, {TIMEOUT}, true},
    {"fw", GN_NAT_PORT_BOTH, {TIMEOUT, .preserve = true}, true},
    {"fullcone", GN_NAT_FULL_CONE, {TIMEOUT, .preserve = true}, false},
    {"restricted", GN_NAT_ADDRESS, {TIMEOUT, .preserve = true}, false},
    {"portres", GN_NAT_PORT_BOTH, {TIMEOUT, .preserve = true}, false},
    {"portrand", GN_NAT_PORT_BOTH, {TIMEOUT}, false},
    {"clash", GN_NAT_PORT_BOTH, {TIMEOUT, .preserve = true, .clashes = true}, false},
    {"adm", GN_NAT_SYMMETRIC, {TIMEOUT, .maps_by_address = true}, false},
    {"symmetric", GN_NAT_SYMMETRIC, {TIMEOUT}, false},
    {"symseq", GN_NAT_SYMMETRIC, {TIMEOUT, .sequential = true}, false},
    {"cgnat", GN_NAT_SYMMETRIC, {TIMEOUT}, false},
    {"cgneim", GN_NAT_PORT_BOTH, {TIMEOUT, .preserve = true}, false},
    {"noudp", GN_NAT_BLOCKED, {TIMEOUT}, false},
};

const struct gn_sim_router *gn_sim_router_find(const char *name)
{
    for (size_t i = 0; i < GN_ARRAY_LEN(routers); i++) {
        if (strcmp(routers[i].name, name) == 0) {
            return &routers[i];
        }
    }
    return NULL;
}
