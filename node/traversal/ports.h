/* node/traversal/ports.h - opens many UDP ports for hole punching through a difficult pair of NATs.
 *
 * The technique applies when the local NAT uses a different port for each peer and the remote NAT admits only
 * addresses that it has sent to. The port that the peer's probe reaches carries that peer's traffic from then on.
 * docs/design/transport.md explains why it works. All functions must be called on the event loop's thread, while the
 * UDP pool is open.
 */
#ifndef GN_NODE_TRAVERSAL_PORTS_H
#define GN_NODE_TRAVERSAL_PORTS_H

#include <stddef.h>

#include "base/alloc.h"
#include "base/list.h"
#include "base/log.h"
#include "transport/link/link_paths.h"
#include "transport/nat/punch_attempt.h"
#include "transport/udp/uv_udp.h"

/* Maximum number of peers that can be connected at the same time through the extra ports that hole punching opens. */
#define GN_TRAVERSAL_PORTS_KEPT 32U

struct gn_traversal_ports_config {
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    struct gn_uv_udp_pool *pool;
    struct gn_uv_udp *udp; /* The host's main socket, to which packets from the extra ports are delivered. */
    struct gn_links *links;
    /* Called when a probe arrives on an unassigned port. Returns true if the probe belongs to the current attempt,
     * in which case packets to its sender use that port from then on. */
    bool (*probe)(void *owner, const struct gn_udp_packet *packet);
    void *owner;
};

struct gn_traversal_ports {
    struct gn_traversal_ports_config config;
    struct gn_list ports;
    size_t probing; /* The number of open ports of a search that no peer has reached yet. */
    size_t connected;
    struct gn_punch_limit limit;
};

void gn_traversal_ports_init(struct gn_traversal_ports *p, const struct gn_traversal_ports_config *config);
/* Works like `ports` in struct gn_punch_calls. A port that cannot be opened is skipped. */
bool gn_traversal_ports_request(struct gn_traversal_ports *p, const struct gn_punch_request *request);
/* Sends `packet` from the port that is assigned to its destination. Returns false if there is no such port. */
bool gn_traversal_ports_send(struct gn_traversal_ports *p, const struct gn_udp_packet *packet);
/* Closes the port that is assigned to `remote` if that port receives nothing. Call this when a valid probe from
 * `remote` has arrived, because the probe has then reached the main port. */
void gn_traversal_ports_supersede(struct gn_traversal_ports *p, const struct gn_addr *remote);
/* Closes the ports that no connection has used for a minute. Call this about once a second. */
void gn_traversal_ports_tick(struct gn_traversal_ports *p, gn_time_us now);
void gn_traversal_ports_close(struct gn_traversal_ports *p);

#endif
