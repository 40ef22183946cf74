/* node/peer/fork.h - closes the descriptors of embedded peers in a child that was created by fork().
 *
 * Without this, a child that outlives its parent would keep the data folder locked and the ports bound.
 */
#ifndef GN_NODE_PEER_FORK_H
#define GN_NODE_PEER_FORK_H

#include <uv.h>

#include "base/err.h"

/* Returns a descriptor in `*guard`, which the caller closes. While it is open, every forked child closes its copies of
 * the node's files in `data_dir` and of the sockets that are now open in `loop`. The loop must not be running. */
GN_MUST_CHECK enum gn_err gn_peer_fork_guard_open(int *guard, uv_loop_t *loop, const char *data_dir);

#endif
