/* node/traversal/lan.h - finds nodes of our network in the same LAN, and lets them find us: no seed is needed there.
 *
 * Life: gn_traversal_local_new .. gn_traversal_local_close, before the host closes. Threads: the loop's. Purity: none.
 *
 * Multicast DNS on each interface that we listen on (transport/mdns/mdns.h). Nothing is sent, and no group is joined,
 * by a node that listens on loopback only, nor on interfaces with a public IPv4 address: there the neighbours are
 * strangers. A node that is found gets one sealed query, at an address of that LAN and no other.
 */
#ifndef GN_NODE_TRAVERSAL_LAN_H
#define GN_NODE_TRAVERSAL_LAN_H

#include <stdbool.h>
#include <stddef.h>

#include "base/alloc.h"
#include "base/log.h"
#include "node/host/host.h"

#define GN_TRAVERSAL_NEIGHBOURS_MAX 32U

struct gn_traversal_lan;

struct gn_traversal_lan_config {
    uv_loop_t *loop;
    struct gn_host *host; /* borrowed until closed */
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    uint8_t net_id[16];
    bool own_network; /* it has a key: only members can read what we say */
};

/* Without any interface to listen on it waits for one. */
GN_MUST_CHECK enum gn_err gn_traversal_lan_new(struct gn_traversal_lan **out,
                                               const struct gn_traversal_lan_config *config);
/* Other addresses or interfaces. */
void gn_traversal_lan_network_changed(struct gn_traversal_lan *l);
/* The nodes in the LAN that have answered. Returns how many. */
size_t gn_traversal_lan_neighbours(const struct gn_traversal_lan *l,
                                   struct gn_contact out[GN_TRAVERSAL_NEIGHBOURS_MAX]);
/* Says goodbye. NULL is fine. */
void gn_traversal_lan_close(struct gn_traversal_lan *l);

#endif
