/* node/traversal/mapping.h - the home router passes the node's UDP port on, and others are told once they got through.
 *
 * Life: gn_traversal_mapping_new .. gn_traversal_mapping_close, before the host closes. Threads: the loop's (UPnP has
 * one of its own). Purity: none. Protocols and times: transport/nat/portmap/portmap.h.
 *
 * A node that listens on loopback, or under a public address, asks no router.
 */
#ifndef GN_NODE_TRAVERSAL_MAPPING_H
#define GN_NODE_TRAVERSAL_MAPPING_H

#include <stdbool.h>

#include "base/alloc.h"
#include "base/log.h"
#include "node/host/host.h"
#include "transport/nat/portmap/portmap.h"

struct gn_traversal_mapping;

struct gn_traversal_mapping_config {
    uv_loop_t *loop;
    struct gn_host *host; /* borrowed until closed */
    const struct gn_alloc *alloc;
    const struct gn_log *log;
};

/* NO_MEMORY, DESCRIPTORS, SYSTEM. */
GN_MUST_CHECK enum gn_err gn_traversal_mapping_new(struct gn_traversal_mapping **out,
                                                   const struct gn_traversal_mapping_config *config);
void gn_traversal_mapping_network_changed(struct gn_traversal_mapping *m);
/* Most peers see us at another address than before. A provider's new lease changes the router's and nothing on this
 * machine: only this tells it. */
void gn_traversal_mapping_seen(struct gn_traversal_mapping *m, const struct gn_addr *seen);
/* What the router has said. Returns whether other nodes got through to news->external. */
bool gn_traversal_mapping_status(const struct gn_traversal_mapping *m, struct gn_portmap_news *news);
/* Removes the mapping from the router, which goes on for three seconds at most. NULL is fine. */
void gn_traversal_mapping_close(struct gn_traversal_mapping *m);

#endif
