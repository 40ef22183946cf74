/* node/codes/lobby.h - connects the temporary nodes of `pair` through a public node that has a network key.
 *
 * The module is a UDP proxy. The temporary node sees the other side at the proxy's port on this machine, and the proxy
 * exchanges the datagrams with the public node's lobby (transport/pake/lobby.h).
 */
#ifndef GN_NODE_CODES_LOBBY_H
#define GN_NODE_CODES_LOBBY_H

#include "node/rendezvous/rendezvous.h"
#include "node/state.h"

#define GN_LOBBY_SERVERS_MAX 3U /* Further public nodes are not used. */

struct gn_lobby_proxy;

/* Starts to use the nodes of the setting `bootstrap` in `servers`. The host passes the id of its private network, and
 * the guest passes NULL. Returns NULL if there is no such node or no socket, in which case only the other paths work.
 */
struct gn_lobby_proxy *gn_lobby_proxy_new(struct gn_node *node, struct gn_rendezvous *rendezvous,
                                          const struct gn_config *servers, const uint8_t *net_id);
/* Returns true if a public node has confirmed that the lobby is open. `p` may be NULL. */
bool gn_lobby_proxy_is_open(const struct gn_lobby_proxy *p);
/* Call this function before gn_rendezvous_close. The event loop frees `p` later. `p` may be NULL. */
void gn_lobby_proxy_close(struct gn_lobby_proxy *p);

#endif
