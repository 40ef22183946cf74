/* node/host/best_addr.h - chooses among the addresses in a provider record. */
#ifndef GN_NODE_HOST_BEST_ADDR_H
#define GN_NODE_HOST_BEST_ADDR_H

#include "node/host/host.h"
#include "overlay/msg/record.h"

/* Returns the address that is most likely to be reachable, or NULL if none is usable. An address in one of this node's
 * networks is preferred, then a public address, then any other. */
const struct gn_addr *gn_host_best_addr(struct gn_host *host, const struct gn_record *r);

#endif
