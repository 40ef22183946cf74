/* transport/nat/os_route.h - asks the kernel which route a packet would take, including policy routing rules.
 *
 * No packet is sent.
 */
#ifndef GN_NAT_OS_ROUTE_H
#define GN_NAT_OS_ROUTE_H

#include "base/addr.h"

struct gn_os_route {
    struct gn_addr source; /* The source address that the kernel would choose, with port 0. */
    /* The next-hop router, with port 0. The family is GN_ADDR_NONE if the destination is directly reachable or the
     * interface is a tunnel. */
    struct gn_addr gateway;
    unsigned interface; /* Index of the outgoing interface. */
};

/* Fills `out` and returns true if there is a route to `to`. Otherwise `out` is zeroed. */
bool gn_os_route_to(struct gn_os_route *out, const struct gn_addr *to);
/* Like gn_os_route_to, for a typical internet address of this family. */
bool gn_os_route_to_internet(struct gn_os_route *out, uint8_t family);
/* Returns the interface through which a packet from `source` to the internet would leave, or 0 if there is none. */
unsigned gn_os_route_interface_from(const struct gn_addr *source);
bool gn_os_route_eq(const struct gn_os_route *a, const struct gn_os_route *b);

#endif
