/* node/last_network.h - remembers the network to which the stored records belong.
 *
 * A node that restarts with another network name or key is as new to that network as a node with an empty volume. The
 * store's value `last-network` has the format number 1 in one byte, and then a BLAKE2b hash of the network id in 16.
 */
#ifndef GN_NODE_LAST_NETWORK_H
#define GN_NODE_LAST_NETWORK_H

struct gn_node;

enum gn_last_network { GN_LAST_NETWORK_SAME, GN_LAST_NETWORK_OTHER, GN_LAST_NETWORK_UNKNOWN };

/* Compares the saved network with the configured one. */
enum gn_last_network gn_last_network_compare(const struct gn_node *n);
/* Saves the configured network. A failure is logged. */
void gn_last_network_save(const struct gn_node *n);

#endif
