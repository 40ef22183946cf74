/* node/peer/fork.h - closes the file descriptors of embedded nodes in a child that was created by fork().
 *
 * Otherwise, a child that outlives its parent would keep the data folder locked and the ports bound.
 */
#ifndef GN_NODE_PEER_FORK_H
#define GN_NODE_PEER_FORK_H

#include <uv.h>

#include "base/err.h"

/* Makes every child that is forked from now on close its copies of the node's files in `data_dir`, and of the
 * sockets that are currently open in `loop`. This stays in effect until the caller closes the descriptor that is
 * returned in `*guard`. The loop must not be running during the call. */
GN_MUST_CHECK enum gn_err gn_peer_fork_guard_open(int *guard, uv_loop_t *loop, const char *data_dir);
/* Makes every child that is forked from now on close its copy of `fd`, which is one end of a Unix socket pair. */
void gn_peer_fork_guard_socket(int fd);

#endif
