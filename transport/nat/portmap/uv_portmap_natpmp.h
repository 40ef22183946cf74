/* transport/nat/portmap/uv_portmap_natpmp.h - one question by NAT-PMP (RFC 6886), through libnatpmp, on a libuv loop.
 *
 * Life: gn_uv_natpmp_request, then `answered` or gn_uv_natpmp_cancel. Threads: the loop's. Purity: system.
 */
#ifndef GN_TRANSPORT_NAT_PORTMAP_UV_PORTMAP_NATPMP_H
#define GN_TRANSPORT_NAT_PORTMAP_UV_PORTMAP_NATPMP_H

#include <uv.h>

#include "transport/nat/portmap/portmap.h"

struct gn_uv_natpmp;

/* Gives out, which lives until `answered` is called, from the loop, after two seconds at the latest. */
GN_MUST_CHECK enum gn_err gn_uv_natpmp_request(struct gn_uv_natpmp **out, uv_loop_t *loop,
                                               const struct gn_portmap_question *question,
                                               void (*answered)(void *owner, const struct gn_portmap_answer *answer),
                                               void *owner);
/* Takes n; `answered` does not come. The loop needs one more turn. */
void gn_uv_natpmp_cancel(struct gn_uv_natpmp *n);

#endif
