/* node/traversal/tunnel_server.h - this node lets others out whose network blocks UDP: a WebSocket over TLS, a UDP port
 * for each.
 *
 * Life: gn_traversal_exits_new .. gn_traversal_exits_close, whose `closed` comes when its last handle is gone; it has
 * freed itself. Threads: the loop's. Purity: none. What may pass: transport/nat/relay/tunnel.h.
 *
 * A client gets its UDP port when it has sent a query that proves membership of the network. A client that has not done
 * so after 10 s is disconnected, and its slot is given to a new client earlier if the exit is full.
 */
#ifndef GN_NODE_TRAVERSAL_TUNNEL_SERVER_H
#define GN_NODE_TRAVERSAL_TUNNEL_SERVER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/alloc.h"
#include "base/log.h"
#include "node/host/host.h"
#include "transport/nat/relay/relay.h"
#include "transport/nat/relay/tunnel.h"
#include "transport/udp/uv_udp.h"

#define GN_TUNNEL_SERVER_MAX 256U
#define GN_TUNNEL_SERVER_PER_GROUP 16U              /* of one group of addresses */
#define GN_TUNNEL_SERVER_CONNECTIONS_PER_CLIENT 32U /* TCP connections, including those that are not tunnels yet */
#define GN_TRAVERSAL_TUNNEL_PROTOCOL "ghostnet-datagrams"

struct gn_tunnel_server;

struct gn_tunnel_server_config {
    uv_loop_t *loop;
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    struct gn_host *host; /* borrowed until close */
    struct gn_uv_udp_pool *pool;
    struct gn_relay *relay; /* borrowed, until close: its limits of bytes count here, too */
    uint64_t rate, burst;   /* bytes of one tunnel, both ways together; 0 = no limit */
    struct gn_addr listen;  /* TCP */
    const char *cert, *key; /* PEM files; those that are missing are made, if `own` */
    bool own;
    struct gn_tunnel_config tunnel; /* alloc, hash_key and self are filled in */
};

/* Errors as those of listening and of certificates. */
GN_MUST_CHECK enum gn_err gn_tunnel_server_new(struct gn_tunnel_server **out,
                                               const struct gn_tunnel_server_config *config);
size_t gn_tunnel_server_len(const struct gn_tunnel_server *e);
void gn_tunnel_server_close(struct gn_tunnel_server *e, void (*closed)(void *data), void *data);

#endif
