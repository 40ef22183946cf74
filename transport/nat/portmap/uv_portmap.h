/* transport/nat/portmap/uv_portmap.h - has the home router pass our UDP port on, for as long as it is wanted.
 *
 * Life: gn_uv_portmap_new .. gn_uv_portmap_close (asynchronous). Threads: the loop's; UPnP, whose library waits for
 * answers, has one of its own. Purity: system.
 *
 * Apart from the UPnP multicast search, packets are sent only to the gateway of the kernel's actual route to the
 * internet. When a VPN carries the traffic, the home router is therefore not contacted. A node that listens
 * on loopback, or under a public address, has nothing to ask: no packet leaves the machine.
 */
#ifndef GN_TRANSPORT_NAT_PORTMAP_UV_PORTMAP_H
#define GN_TRANSPORT_NAT_PORTMAP_UV_PORTMAP_H

#include <uv.h>

#include "transport/nat/portmap/portmap.h"

struct gn_uv_portmap;

struct gn_uv_portmap_config {
    uv_loop_t *loop;       /* borrowed */
    struct gn_rng *rng;    /* borrowed for gn_uv_portmap_new */
    struct gn_addr listen; /* IPv4 address and port of the node's UDP socket; the address may be 0.0.0.0 */
    /* Called from the loop when state, way or external address are others than before. It may call gn_uv_portmap_close.
     */
    void (*told)(void *owner, const struct gn_portmap_news *news);
    void *owner;
};

/* Copies config. Gives out. DESCRIPTORS, NO_MEMORY: nothing was begun. */
GN_MUST_CHECK enum gn_err gn_uv_portmap_new(struct gn_uv_portmap **out, const struct gn_uv_portmap_config *config);
/* After a change of the network: looks for the gateway and asks it again. */
void gn_uv_portmap_again(struct gn_uv_portmap *u);
/* Returns true if the router that was asked is still reachable but no longer carries the traffic, for example because a
 * VPN has started. Close this object then, which removes the mapping, and create a new one. */
bool gn_uv_portmap_is_bypassed(const struct gn_uv_portmap *u);
/* Removes the mapping, frees everything and calls `closed` (may be NULL) from the loop, after three seconds at the
 * latest. Takes u; told is not called any more. */
void gn_uv_portmap_close(struct gn_uv_portmap *u, void (*closed)(void *data), void *data);

#endif
