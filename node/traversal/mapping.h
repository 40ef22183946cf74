/* node/traversal/mapping.h - asks the router to forward the node's UDP port, and offers the mapped address to the
 * host.
 *
 * A node that listens on loopback or on a public address requests no mapping. transport/nat/portmap/portmap.h
 * describes the protocols and timeouts. All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_TRAVERSAL_MAPPING_H
#define GN_NODE_TRAVERSAL_MAPPING_H

#include "base/alloc.h"
#include "base/log.h"
#include "node/host/host.h"
#include "transport/nat/portmap/portmap.h"

struct gn_traversal_mapping;

struct gn_traversal_mapping_config {
    uv_loop_t *loop;
    struct gn_host *host; /* The host, which must stay open until gn_traversal_mapping_close. */
    const struct gn_alloc *alloc;
    const struct gn_log *log;
};

/* Starts to request a port mapping. Returns GN_E_NO_MEMORY, GN_E_DESCRIPTORS or GN_E_SYSTEM on failure. */
GN_MUST_CHECK enum gn_err gn_traversal_mapping_new(struct gn_traversal_mapping **out,
                                                   const struct gn_traversal_mapping_config *config);
void gn_traversal_mapping_network_changed(struct gn_traversal_mapping *m);
/* Reports a change of the address at which most peers see this node, and renews the port mapping if it no longer
 * matches. Such a change is the only sign that the router has received a new public address. */
void gn_traversal_mapping_seen(struct gn_traversal_mapping *m, const struct gn_addr *seen);
/* Fills `news` with the router's latest response. Returns true if a peer has reached this node at `news->external`. */
bool gn_traversal_mapping_status(const struct gn_traversal_mapping *m, struct gn_portmap_news *news);
/* Frees `m`, which may be NULL. The mapping is removed from the router in the background, within three seconds. */
void gn_traversal_mapping_close(struct gn_traversal_mapping *m);

#endif
