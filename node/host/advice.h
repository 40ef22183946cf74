/* node/host/advice.h - explains to users why a peer may be unreachable. */
#ifndef GN_NODE_HOST_ADVICE_H
#define GN_NODE_HOST_ADVICE_H

#include "node/host/host.h"

/* Returns true if the routing table holds a live peer with a public address. */
bool gn_advice_knows_public_peer(struct gn_host *h);
/* Returns a string literal with advice about a peer that does not respond at `addr`. */
const char *gn_advice_unreachable(struct gn_host *h, const struct gn_addr *addr);

#endif
