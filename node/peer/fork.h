/* node/peer/fork.h - closes the descriptors of embedded peers in a child that was created by fork().
 *
 * Without this, a child that outlives its parent would keep the data folder locked and the ports bound. The functions
 * are thread-safe.
 */
#ifndef GN_NODE_PEER_FORK_H
#define GN_NODE_PEER_FORK_H

#include <uv.h>

struct gn_peer_fork_guard;

/* Makes every future child close its copies of the node's files in `data_dir`, and of the sockets that are now open in
 * `loop`. The loop must not be running. Returns NULL if memory has run out. */
struct gn_peer_fork_guard *gn_peer_fork_guard_new(uv_loop_t *loop, const char *data_dir);
/* Unregisters and frees `guard`, which may be NULL. */
void gn_peer_fork_guard_free(struct gn_peer_fork_guard *guard);

#endif
