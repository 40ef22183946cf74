/* transport/nat/portmap/uv_portmap.h - maintains a port mapping for the node's UDP port on a libuv event loop.
 *
 * Apart from the UPnP multicast search, packets are sent only to the gateway of the kernel's actual route to the
 * internet. When a VPN carries the traffic, the home router is therefore not contacted. A node that listens on
 * loopback or on a public address sends nothing.
 */
#ifndef GN_TRANSPORT_NAT_PORTMAP_UV_PORTMAP_H
#define GN_TRANSPORT_NAT_PORTMAP_UV_PORTMAP_H

#include <uv.h>

#include "transport/nat/portmap/portmap.h"

struct gn_uv_portmap;

struct gn_uv_portmap_config {
    uv_loop_t *loop;       /* The event loop, which must outlive this object. */
    struct gn_rng *rng;    /* Random number generator. It is used only during gn_uv_portmap_new. */
    struct gn_addr listen; /* IPv4 address and port of the node's UDP socket. The address may be 0.0.0.0. */
    /* Called from the event loop when the state, protocol or external address changes. It may call
     * gn_uv_portmap_close. */
    void (*told)(void *owner, const struct gn_portmap_news *news);
    void *owner;
};

/* Starts port mapping with a copy of `config`. Returns GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_uv_portmap_new(struct gn_uv_portmap **out, const struct gn_uv_portmap_config *config);
/* Finds the gateway and requests the mapping again. Call this function after a network change. */
void gn_uv_portmap_again(struct gn_uv_portmap *u);
/* Returns true if the router that holds the mapping is still reachable but no longer carries the node's traffic, for
 * example because a VPN has started. The caller should then close this object, which removes the mapping, and create
 * a new object. */
bool gn_uv_portmap_is_bypassed(const struct gn_uv_portmap *u);
/* Deletes the mapping and frees `u`. The event loop calls `closed` within three seconds, unless it is NULL. `told`
 * is not called again. */
void gn_uv_portmap_close(struct gn_uv_portmap *u, void (*closed)(void *data), void *data);

#endif
