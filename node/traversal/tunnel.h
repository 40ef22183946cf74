/* node/traversal/tunnel.h - tunnels the host's datagrams when the network blocks UDP.
 *
 * If packets are sent and none arrives, the service tries the configured TURN server (turn.h), and tries known nodes
 * on TCP port 443 (tunnel_server.h). To the host, an open tunnel looks like UDP behind a restrictive NAT. Direct UDP
 * is probed periodically, and the tunnel is closed when UDP works again. A tunnel that forwards nothing is replaced.
 *
 * Packets to LAN neighbours bypass the tunnel, and their responses do not count as proof that UDP works. Connections
 * to a tunnel server honor the environment variables https_proxy and no_proxy. All functions must be called on the
 * event loop's thread. gn_traversal_tunnel_close frees the service asynchronously and then calls `closed`.
 */
#ifndef GN_NODE_TRAVERSAL_TUNNEL_H
#define GN_NODE_TRAVERSAL_TUNNEL_H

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
    struct gn_host *host;  /* Must stay open until gn_traversal_tunnel_close. */
    const uint8_t *net_id; /* The 16 bytes must stay valid until gn_traversal_tunnel_close. */
    /* The bootstrap nodes, as ID@HOST:PORT or HOST:PORT. At most GN_TRAVERSAL_TUNNEL_HOSTS_MAX are used. The strings
     * must stay valid until gn_traversal_tunnel_close. */
    const char *const *peers;
    size_t peers_len;
    struct gn_uv_udp_pool *pool; /* Must stay open until gn_traversal_tunnel_close. */
    const char *turn;            /* The HOST:PORT of the TURN server, or NULL if there is none. */
    struct gn_slice turn_user, turn_password;
    /* Called when a tunnel opens or closes. The owner should treat this as a network change. */
    void (*changed)(void *owner);
    void *owner;
};

/* Starts to watch the host's traffic. Returns GN_E_INVALID or GN_E_LIMIT if gn_traversal_turn_new rejects the TURN
 * settings. */
GN_MUST_CHECK enum gn_err gn_traversal_tunnel_new(struct gn_traversal_tunnel **out,
                                                  const struct gn_traversal_tunnel_config *config);
/* Offers an outgoing packet to the tunnel. Returns false if the caller should send the packet directly over UDP. */
bool gn_traversal_tunnel_send(struct gn_traversal_tunnel *t, const struct gn_udp_packet *packet);
/* Checks whether UDP is blocked, and starts connections and probes that are due. Call this about once a second. */
void gn_traversal_tunnel_tick(struct gn_traversal_tunnel *t);
/* Handles the reply to a probe. Returns false if `cookie` does not belong to this service's latest probe. */
bool gn_traversal_tunnel_answered(struct gn_traversal_tunnel *t, uint64_t cookie);
/* Returns the URL of the tunnel server or TURN server in use, or NULL if no tunnel is open. */
const char *gn_traversal_tunnel_url(const struct gn_traversal_tunnel *t);
/* Returns the URL and the error of the latest failed attempt, or NULL unless the node still needs a tunnel. */
const char *gn_traversal_tunnel_failure(const struct gn_traversal_tunnel *t);
void gn_traversal_tunnel_close(struct gn_traversal_tunnel *t, void (*closed)(void *data), void *data);

#endif
