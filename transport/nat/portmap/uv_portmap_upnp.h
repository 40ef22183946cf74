/* transport/nat/portmap/uv_portmap_upnp.h - UPnP IGD port mapping on a worker thread, because its calls block. */
#ifndef GN_TRANSPORT_NAT_PORTMAP_UV_PORTMAP_UPNP_H
#define GN_TRANSPORT_NAT_PORTMAP_UV_PORTMAP_UPNP_H

#include <uv.h>

#include "transport/nat/portmap/portmap.h"

struct gn_uv_upnp;

GN_MUST_CHECK enum gn_err gn_uv_upnp_new(struct gn_uv_upnp **out, uv_loop_t *loop,
                                         void (*answered)(void *owner, const struct gn_portmap_answer *answer),
                                         void *owner);
/* Searches for the gateway's service in advance, so that a later request completes quickly. `answered` is not
 * called. */
void gn_uv_upnp_prepare(struct gn_uv_upnp *u, const struct gn_portmap_question *question);
/* Starts a request. The previous request must have been answered. */
void gn_uv_upnp_request(struct gn_uv_upnp *u, const struct gn_portmap_question *question);
/* Frees `u` in the next loop iteration. A running request continues, but its result is discarded. */
void gn_uv_upnp_close(struct gn_uv_upnp *u);

#endif
