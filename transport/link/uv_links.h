/* transport/link/uv_links.h - runs the links on a libuv event loop and a UDP port.
 *
 * The loop, the port and the log are borrowed. All functions must be called on the event loop's thread.
 */
#ifndef GN_LINK_UV_LINKS_H
#define GN_LINK_UV_LINKS_H

#include <uv.h>

#include "base/err.h"
#include "transport/link/links.h"
#include "transport/udp/uv_udp.h"

struct gn_uv_links;

struct gn_uv_links_config {
    uv_loop_t *loop;
    /* The UDP port. The caller passes the QUIC datagrams that arrive on it to gn_uv_links_receive. */
    struct gn_uv_udp *udp;
    struct gn_qengine_config quic; /* Configuration of the QUIC endpoint. It is copied. */
    /* Wraps packets for a relay (see struct gn_uv_quic_config). NULL if relays are not used. */
    bool (*relay)(void *relay_owner, struct gn_udp_train *train, uint8_t *buf);
    void *relay_owner;
};

GN_MUST_CHECK enum gn_err gn_uv_links_new(struct gn_uv_links **out, const struct gn_uv_links_config *config);
/* Returns the connection manager, which is valid until gn_uv_links_close. */
struct gn_links *gn_uv_links_links(const struct gn_uv_links *u);
/* Processes one QUIC datagram. The caller must also call gn_links_pump from the port's `received` and `writable`
 * callbacks. */
void gn_uv_links_receive(struct gn_uv_links *u, const struct gn_udp_packet *packet);
/* Closes all connections, ends all streams and frees `u`. The event loop calls `closed` when the shutdown is
 * complete. */
void gn_uv_links_close(struct gn_uv_links *u, void (*closed)(void *data), void *data);

#endif
