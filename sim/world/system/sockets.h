/* sim/world/system/sockets.h - replaces the socket calls, so that no packet of a node reaches a real network. */
#ifndef GN_SIM_WORLD_SYSTEM_SOCKETS_H
#define GN_SIM_WORLD_SYSTEM_SOCKETS_H

#include "sim/world/system/network.h"

/* Takes `p` and queues it on the machine's socket that is bound to its destination. */
void sockets_deliver(struct machine *m, struct packet *p);

#endif
