/* node/last_network.h - remembers the network of which this node was last a member.
 *
 * A node that restarts with another network name or key is as new to that network as a node with an empty volume. The
 * store's value `last-network` has the format number 1 in one byte, and then a BLAKE2b hash of the network id in 16.
 * The hash is zero until the node first becomes a member.
 *
 * With the setting `network-generation`, the value `pinned-network` has the format number 1 in one byte, the highest
 * generation so far as a u32, one byte that is 1 for a hidden network, and the network id.
 */
#ifndef GN_NODE_LAST_NETWORK_H
#define GN_NODE_LAST_NETWORK_H

#include "base/why.h"

struct gn_node;

/* Returns true unless the node has been a member of the configured network. Creates the value if it is missing. A node
 * that has a saved routing table, but no such value, was a member under release 0.2.0. */
bool gn_last_network_is_new(const struct gn_node *n);
/* Saves the configured network. A failure is logged. */
void gn_last_network_save(const struct gn_node *n);

/* Keeps a node with `network-generation` in its previous network, unless that number has increased or the node has
 * received its key in a rotation. A node that stays gets its previous n->net_id and n->is_hidden, and
 * n->pinned_generation. Any other node saves the configured network. Returns an error of the store. */
GN_MUST_CHECK enum gn_err gn_last_network_pin(struct gn_node *n, char why[GN_WHY_MAX], bool is_rotated);

#endif
