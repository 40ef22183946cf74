/* transport/nat/relay/tunnel.h - datagrams of a node whose network lets no UDP out, carried by a relay: what may pass.
 *
 * Life: gn_tunnel_init .. gn_tunnel_fini; the owner has one for each tunnel. Threads: one owner. Purity: pure.
 * Format: docs/reference/protocol.md, "Networks without UDP". A message of the WebSocket is one datagram:
 *   length of the address u8 (6 or 18) | address | datagram
 *
 * The relay gives each tunnel a UDP port of its own. To strangers goes only what any member of the network could send
 * them: queries that know the network, and probes. Everything else goes only to peers that have answered, and only a
 * peer that was written to may answer: for the others the tunnel is a node behind a careful NAT, and never a means to
 * hide an attack.
 */
#ifndef GN_TRANSPORT_NAT_RELAY_TUNNEL_H
#define GN_TRANSPORT_NAT_RELAY_TUNNEL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/alloc.h"
#include "base/err.h"
#include "base/id.h"
#include "base/map.h"
#include "base/ratelimit.h"
#include "base/slice.h"
#include "base/time.h"
#include "transport/seal/seal_keys.h"

#define GN_TUNNEL_HEADER_MAX (1U + GN_ADDR_WIRE_MAX)
#define GN_TUNNEL_DATAGRAM_MAX 1500U
#define GN_TUNNEL_MESSAGE_MAX (GN_TUNNEL_HEADER_MAX + GN_TUNNEL_DATAGRAM_MAX)
#define GN_TUNNEL_PEERS_MAX 4096U

/* Writes the header of a message, the datagram follows. Returns its length. */
size_t gn_tunnel_header(uint8_t out[GN_TUNNEL_HEADER_MAX], const struct gn_addr *addr);
/* Splits a message; datagram borrows it. MALFORMED. */
GN_MUST_CHECK enum gn_err gn_tunnel_read(struct gn_addr *addr, struct gn_slice *datagram, struct gn_slice message);

struct gn_tunnel_config {
    const struct gn_alloc *alloc;
    uint8_t hash_key[16];
    uint8_t net_id[16];
    struct gn_id self;  /* the id of the node that runs the exit */
    bool hidden;        /* the network's queries have tags that only their answerer can check */
    bool private_peers; /* addresses of private networks are peers, too */
};

struct gn_tunnel {
    struct gn_map peers; /* address as on the wire -> when it was written to, and answered */
    struct gn_seal_net net;
    struct gn_id self;
    struct gn_ratelimit strangers;
    bool hidden, private_peers;
};

void gn_tunnel_init(struct gn_tunnel *t, const struct gn_tunnel_config *config, gn_time_us now);
void gn_tunnel_fini(struct gn_tunnel *t);
/* Returns true if the datagram is a query that only a member of the network can create. In a hidden network the query
 * must be addressed to this node, within an hour of `wall`. The owner forwards nothing until this has been true once.
 */
bool gn_tunnel_proves_membership(const struct gn_tunnel *t, struct gn_slice datagram, gn_wall_s wall);
/* May the node behind the tunnel send this there? */
bool gn_tunnel_out(struct gn_tunnel *t, const struct gn_addr *to, struct gn_slice datagram, gn_time_us now);
/* May this come back to it? */
bool gn_tunnel_in(struct gn_tunnel *t, const struct gn_addr *from, struct gn_slice datagram, gn_time_us now);

#endif
