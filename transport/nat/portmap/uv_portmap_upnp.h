/* transport/nat/portmap/uv_portmap_upnp.h - port mappings by UPnP IGD, on a thread, because miniupnpc waits for each
 * answer.
 *
 * Life: gn_uv_upnp_new .. gn_uv_upnp_close (asynchronous). Threads: the loop's; one thread for as long as a question
 * runs. Purity: system.
 */
#ifndef GN_TRANSPORT_NAT_PORTMAP_UV_PORTMAP_UPNP_H
#define GN_TRANSPORT_NAT_PORTMAP_UV_PORTMAP_UPNP_H

#include <uv.h>

#include "transport/nat/portmap/portmap.h"

struct gn_uv_upnp;

GN_MUST_CHECK enum gn_err gn_uv_upnp_new(struct gn_uv_upnp **out, uv_loop_t *loop,
                                         void (*answered)(void *owner, const struct gn_portmap_answer *answer),
                                         void *owner);
/* Looks for the gateway's service, two seconds long, so that a later question is answered quickly. Not answered itself.
 */
void gn_uv_upnp_prepare(struct gn_uv_upnp *u, const struct gn_portmap_question *question);
/* One at a time: the next after `answered`. */
void gn_uv_upnp_request(struct gn_uv_upnp *u, const struct gn_portmap_question *question);
/* Takes u; a question that runs is left alone, and its answer is dropped. The loop needs one more turn. */
void gn_uv_upnp_close(struct gn_uv_upnp *u);

#endif
