/* node/last_network.h - remembers the network of which this node was last a member.
 *
 * A node that restarts with another network name or key is as new to that network as a node with an empty volume. The
 * store's value `last-network` has the format number 1 in one byte, and then a BLAKE2b hash of the network id in 16.
 * The hash is zero until the node first becomes a member.
 */
#ifndef GN_NODE_LAST_NETWORK_H
#define GN_NODE_LAST_NETWORK_H

#include <stdbool.h>

struct gn_node;

/* Returns true unless the node has been a member of the configured network. Creates the value if it is missing. A node
 * that has a saved routing table, but no such value, was a member under release 0.2.0. */
bool gn_last_network_is_new(const struct gn_node *n);
/* Saves the configured network. A failure is logged. */
void gn_last_network_save(const struct gn_node *n);

#endif
