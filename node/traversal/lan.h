/* node/traversal/lan.h - discovers nodes of the same network on the LAN with mDNS, so that they need no bootstrap
 * node.
 *
 * The service runs mDNS (transport/mdns/mdns.h) on each interface that the host listens on. It skips loopback, and
 * it skips interfaces with a public IPv4 address, where the neighbours are untrusted. A discovered node is queried
 * only at an address on that LAN.
 *
 * A host firewall admits multicast DNS, but forgets an idle neighbour. A node therefore repeats its announcement when a
 * query to the LAN gets no reply, and each neighbour responds with one byte, which opens that neighbour's firewall.
 *
 * All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_TRAVERSAL_LAN_H
#define GN_NODE_TRAVERSAL_LAN_H

#include <stddef.h>

#include "base/alloc.h"
#include "base/log.h"
#include "node/host/host.h"

#define GN_TRAVERSAL_NEIGHBOURS_MAX 32U

struct gn_traversal_lan;

struct gn_traversal_lan_config {
    uv_loop_t *loop;
    struct gn_host *host; /* The host, which must stay open until gn_traversal_lan_close. */
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    uint8_t net_id[16];
    bool own_network; /* True if the network has a key. Only members can then read the announcements. */
};

/* Starts LAN discovery. If no interface is suitable yet, discovery starts after a later network change. */
GN_MUST_CHECK enum gn_err gn_traversal_lan_new(struct gn_traversal_lan **out,
                                               const struct gn_traversal_lan_config *config);
/* Reads the interfaces again, and starts or stops mDNS on those that have changed. */
void gn_traversal_lan_network_changed(struct gn_traversal_lan *l);
/* Fills `out` with the LAN neighbours that have responded, and returns their number. */
size_t gn_traversal_lan_neighbours(const struct gn_traversal_lan *l,
                                   struct gn_contact out[GN_TRAVERSAL_NEIGHBOURS_MAX]);
/* Sends mDNS goodbye packets and stops discovery. Call this before the host is closed. `l` may be NULL. */
void gn_traversal_lan_close(struct gn_traversal_lan *l);

#endif
