/* node/peer/spaces.h - converts the `space` argument of a library function to a space id. */
#ifndef GN_NODE_PEER_SPACES_H
#define GN_NODE_PEER_SPACES_H

#include "node/peer/op.h"

/* Each of these functions converts `op->args.space` to an id. On an error, it fails the operation and returns false.
 * They must be called on the event loop's thread. */

/* NULL gives the all-zero id, which selects a public topic, and is no space. An unset variable therefore neither gives
 * the default space away nor deletes it. */
bool gn_peer_resolve_space(struct gn_peer_op *op, struct gn_id *out);
/* NULL selects the default space. If `stores` is true, that space is created unless it exists. */
bool gn_peer_resolve_key_space(struct gn_peer_op *op, struct gn_id *out, bool stores);

#endif
