/* node/traversal/tunnel_server.h - forwards datagrams for nodes whose network blocks UDP.
 *
 * Each client connects with a WebSocket over TLS, and gets its own UDP port once it has sent a query that proves its
 * membership of the network. A client without that proof is disconnected after 10 seconds, or earlier if a new
 * client needs its slot. On a full server, the subnet with the most tunnels loses one.
 * transport/nat/relay/tunnel.h defines which packets are forwarded.
 *
 * All functions must be called on the event loop's thread. gn_tunnel_server_close frees the server asynchronously
 * and then calls `closed`.
 */
#ifndef GN_NODE_TRAVERSAL_TUNNEL_SERVER_H
#define GN_NODE_TRAVERSAL_TUNNEL_SERVER_H

#include <stdint.h>

#include "base/addr.h"
#include "base/alloc.h"
#include "base/log.h"
#include "node/host/host.h"
#include "transport/nat/relay/relay.h"
#include "transport/nat/relay/tunnel.h"
#include "transport/udp/uv_udp.h"

#define GN_TUNNEL_SERVER_MAX 256U
#define GN_TUNNEL_SERVER_PER_GROUP \
    16U /* Maximum number of tunnels from one subnet (/24 or /48, see gn_addr_group). \
         */
/* The most TCP connections per client, including those that are not tunnels yet. */
#define GN_TUNNEL_SERVER_CONNECTIONS_PER_CLIENT 32U
#define GN_TRAVERSAL_TUNNEL_PROTOCOL "ghostnet-datagrams"

struct gn_tunnel_server;

struct gn_tunnel_server_config {
    uv_loop_t *loop;
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    struct gn_host *host; /* The host, which must stay open until gn_tunnel_server_close. */
    struct gn_uv_udp_pool *pool;
    struct gn_relay *relay; /* The node's relay, whose traffic limits also apply to tunnels. */
    /* The rate limit of each tunnel in bytes per second and its burst size in bytes, for both directions together. A
     * rate of 0 means unlimited. */
    uint64_t rate, burst;
    struct gn_addr listen;  /* The TCP address to listen on. */
    const char *cert, *key; /* The PEM files of the certificate. If `own` is set, missing files are created. */
    bool own;
    bool has_network_key; /* A client that responds to its challenge (tunnel_proof.h) has no limit per address. */
    /* The packet filter's settings. The server fills in `alloc`, `hash_key` and `self`. */
    struct gn_tunnel_config tunnel;
};

/* Loads the certificate and starts to listen. Returns the error of whichever step fails. */
GN_MUST_CHECK enum gn_err gn_tunnel_server_new(struct gn_tunnel_server **out,
                                               const struct gn_tunnel_server_config *config);
/* Offers a packet that the host sends. Returns true if the packet was for a tunnel at this node's translated address,
 * and has been handled. `e` may be NULL. */
bool gn_tunnel_server_send(struct gn_tunnel_server *e, const struct gn_udp_packet *packet);
size_t gn_tunnel_server_len(const struct gn_tunnel_server *e);
void gn_tunnel_server_close(struct gn_tunnel_server *e, void (*closed)(void *data), void *data);

#endif
