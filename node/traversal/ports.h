/* node/traversal/ports.h - many ports held open at once, for a path between a NAT with another port for each peer and
 * one that lets in only peers that it has written to. The port that is hit carries that peer from then on.
 *
 * Life: gn_traversal_ports_init .. gn_traversal_ports_close, while the pool of the host's port stands. Threads: the
 * loop's. Purity: none. Why it works: docs/design/transport.md.
 */
#ifndef GN_NODE_TRAVERSAL_PORTS_H
#define GN_NODE_TRAVERSAL_PORTS_H

#include <stdbool.h>
#include <stddef.h>

#include "base/alloc.h"
#include "base/list.h"
#include "base/log.h"
#include "transport/link/link_paths.h"
#include "transport/nat/punch.h"
#include "transport/udp/uv_udp.h"

#define GN_TRAVERSAL_PORTS_KEPT 32U /* peers that are reached so, at once */

struct gn_traversal_ports_config {
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    struct gn_uv_udp_pool *pool;
    struct gn_uv_udp *udp; /* the host's port, which gets what comes on others */
    struct gn_links *links;
    /* A probe has come on a port that is held open. True: it is of the attempt under way; what is sent to its sender
     * from now on leaves by that port. */
    bool (*probe)(void *owner, const struct gn_udp_packet *packet);
    void *owner;
};

struct gn_traversal_ports {
    struct gn_traversal_ports_config config;
    struct gn_list ports;
    size_t probing; /* that no peer has hit yet */
    size_t connected;
};

void gn_traversal_ports_init(struct gn_traversal_ports *p, const struct gn_traversal_ports_config *config);
/* Opens them, if they are not open yet, and sends this from each. False: not one could be opened. */
bool gn_traversal_ports_send_all(struct gn_traversal_ports *p, const struct gn_punch_packet *packet);
/* Closes those that were not hit. */
void gn_traversal_ports_end(struct gn_traversal_ports *p);
/* For the outlet of the host's port: true when this goes to a peer that has hit one. */
bool gn_traversal_ports_send(struct gn_traversal_ports *p, const struct gn_udp_packet *packet);
/* Every second or so: ports whose peer is not written to any more are closed. */
void gn_traversal_ports_tick(struct gn_traversal_ports *p, gn_time_us now);
void gn_traversal_ports_close(struct gn_traversal_ports *p);

#endif
