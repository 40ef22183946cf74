/* transport/nat/portmap/uv_portmap_natpmp.h - one NAT-PMP request (RFC 6886) through libnatpmp on a libuv loop. */
#ifndef GN_TRANSPORT_NAT_PORTMAP_UV_PORTMAP_NATPMP_H
#define GN_TRANSPORT_NAT_PORTMAP_UV_PORTMAP_NATPMP_H

#include <uv.h>

#include "transport/nat/portmap/portmap.h"

struct gn_uv_natpmp;

/* Starts a request. `*out` is valid until the event loop calls `answered` with the result or a timeout. */
GN_MUST_CHECK enum gn_err gn_uv_natpmp_request(struct gn_uv_natpmp **out, uv_loop_t *loop,
                                               const struct gn_portmap_question *question,
                                               void (*answered)(void *owner, const struct gn_portmap_answer *answer),
                                               void *owner);
/* Cancels the request without calling `answered`. The next loop iteration frees `n`. */
void gn_uv_natpmp_cancel(struct gn_uv_natpmp *n);

#endif
