/* node/peer/spaces.h - converts the `space` argument of a library function to a space id. */
#ifndef GN_NODE_PEER_SPACES_H
#define GN_NODE_PEER_SPACES_H

#include "node/peer/op.h"

/* Converts `op->args.space` to an id. NULL gives the all-zero id, which selects the node's own keys. If the argument is
 * invalid, fails the operation and returns false. Must be called on the event loop's thread. */
bool gn_peer_resolve_space(struct gn_peer_op *op, struct gn_id *out);

#endif
