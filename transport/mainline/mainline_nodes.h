/* transport/mainline/mainline_nodes.h - the Mainline nodes that have responded, which are the starting points of
 * lookups.
 *
 * A read-only client does no routing, so it needs no k-buckets. A silent node is marked and not removed, because the
 * silence may be caused by this machine's network. The caller owns the struct and zeroes it initially.
 *
 * The saved form (format 1) is the bytes "GNML", the format number and the number of nodes. Each node follows as its
 * id, the length of its address (6 or 18) and the address in the compact form of BEP 5.
 */
#ifndef GN_TRANSPORT_MAINLINE_MAINLINE_NODES_H
#define GN_TRANSPORT_MAINLINE_MAINLINE_NODES_H

#include "transport/mainline/mainline_id.h"

/* Maximum number of nodes, with at most one in each /24 or /48. When the table is full, a new node replaces a silent
 * node, or else the node of the larger family that responded longest ago. */
#define GN_MAINLINE_NODES_MAX 200U

struct gn_mainline_node {
    struct gn_mainline_contact contact;
    bool silent; /* True if the node's last query timed out. */
};

struct gn_mainline_nodes {
    struct gn_mainline_node nodes[GN_MAINLINE_NODES_MAX]; /* The node that responded last is at the end. */
    size_t len;
};

void gn_mainline_nodes_responded(struct gn_mainline_nodes *n, const struct gn_mainline_contact *c);
void gn_mainline_nodes_timed_out(struct gn_mainline_nodes *n, const struct gn_addr *addr);
/* Returns the number of nodes in `family` that are not silent. */
unsigned gn_mainline_nodes_count(const struct gn_mainline_nodes *n, enum gn_addr_family family);
/* These two functions implement gn_mainline_save and gn_mainline_load. */
size_t gn_mainline_nodes_save(const struct gn_mainline_nodes *n, uint8_t out[GN_MAINLINE_SAVED_MAX]);
GN_MUST_CHECK enum gn_err gn_mainline_nodes_load(struct gn_mainline_nodes *n, struct gn_slice saved);

#endif
