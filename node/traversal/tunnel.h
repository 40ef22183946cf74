/* node/traversal/tunnel.h - a way out where UDP is blocked: all datagrams go through a node that lets us out (exits.h),
 * or through a TURN server of one's own (turn.h).
 *
 * Life: gn_traversal_tunnel_new .. gn_traversal_tunnel_close, whose `closed` comes when its last handle is gone; it has
 * freed itself. Threads: the loop's. Purity: none.
 *
 * While packets are sent and none comes back, the server and nodes that we know of, on TCP port 443, are tried. Once
 * one has let us out the host goes on as if it had UDP, behind a careful NAT. Now and then UDP itself is tried again.
 * Neighbours in the LAN do not count as proof that UDP works, and packets to them bypass the tunnel. The connection to
 * an exit honors the environment variables https_proxy and no_proxy.
 */
#ifndef GN_NODE_TRAVERSAL_TUNNEL_H
#define GN_NODE_TRAVERSAL_TUNNEL_H

#include <stdbool.h>

#include "base/alloc.h"
#include "base/log.h"
#include "node/host/host.h"

#define GN_TRAVERSAL_TUNNEL_HOSTS_MAX 32U
#define GN_TRAVERSAL_TUNNEL_HOST_TEXT 256U

struct gn_traversal_tunnel;

struct gn_traversal_tunnel_config {
    uv_loop_t *loop;
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    struct gn_host *host; /* borrowed */
    /* Peers of the settings, ID@HOST:PORT or HOST:PORT; at most GN_TRAVERSAL_TUNNEL_HOSTS_MAX, the strings are
     * borrowed. */
    const char *const *peers;
    size_t peers_len;
    struct gn_uv_udp_pool *pool; /* borrowed until closed */
    const char *turn;            /* HOST:PORT of the server; NULL: there is none */
    struct gn_slice turn_user, turn_password;
    void (*changed)(void *owner); /* there is another way out now: as after a change of the network */
    void *owner;
};

/* INVALID, LIMIT: see gn_traversal_turn_new. */
GN_MUST_CHECK enum gn_err gn_traversal_tunnel_new(struct gn_traversal_tunnel **out,
                                                  const struct gn_traversal_tunnel_config *config);
/* For the outlet of the host's port: false when this leaves by UDP. */
bool gn_traversal_tunnel_send(struct gn_traversal_tunnel *t, const struct gn_udp_packet *packet);
/* Every second or so. */
void gn_traversal_tunnel_tick(struct gn_traversal_tunnel *t);
/* A probe was answered. False: it is none of ours. */
bool gn_traversal_tunnel_answered(struct gn_traversal_tunnel *t, uint64_t cookie);
/* The URL of the node or server that lets us out; NULL: UDP gets out, or nothing does. */
const char *gn_traversal_tunnel_url(const struct gn_traversal_tunnel *t);
void gn_traversal_tunnel_close(struct gn_traversal_tunnel *t, void (*closed)(void *data), void *data);

#endif
