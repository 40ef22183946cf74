/* sim/world/system/interfaces.h - shows a machine's addresses and routes through getifaddrs, netlink and /proc. */
#ifndef GN_SIM_WORLD_SYSTEM_INTERFACES_H
#define GN_SIM_WORLD_SYSTEM_INTERFACES_H

#include "sim/world/system/descriptors.h"

/* Sends an address notification to the machine's netlink sockets. */
void interfaces_notify(struct machine *m);
/* Queues the response to an RTM_GETROUTE request on the netlink socket `d`. */
void interfaces_serve_netlink(struct descriptor *d, struct gn_slice request);

#endif
