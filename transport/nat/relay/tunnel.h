/* transport/nat/relay/tunnel.h - the message format and packet filter of a tunnel for networks that block UDP.
 *
 * Each WebSocket message carries one datagram: address length u8 (6 or 18) | address | datagram. See
 * docs/protocol/connections.md, "Networks without UDP".
 *
 * The exit node gives each tunnel its own UDP port. Only queries and probes may be sent to a peer until that peer
 * responds, and only peers that were contacted may send. The tunnel therefore behaves like a restrictive NAT and
 * cannot be used as an open proxy.
 */
#ifndef GN_TRANSPORT_NAT_RELAY_TUNNEL_H
#define GN_TRANSPORT_NAT_RELAY_TUNNEL_H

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

/* Writes the header that precedes a datagram, and returns the header's length. */
size_t gn_tunnel_header(uint8_t out[GN_TUNNEL_HEADER_MAX], const struct gn_addr *addr);
/* Splits a message into its address and its datagram, which points into `message`. Returns GN_E_MALFORMED on
 * failure. */
GN_MUST_CHECK enum gn_err gn_tunnel_read(struct gn_addr *addr, struct gn_slice *datagram, struct gn_slice message);

struct gn_tunnel_config {
    const struct gn_alloc *alloc;
    uint8_t hash_key[16];
    uint8_t net_id[16];
    struct gn_id self; /* The id of the exit node, which forwards the tunnel's datagrams over UDP. */
    /* True if the network runs in hidden mode, in which only the recipient of a query can check that it comes from a
     * member. */
    bool hidden;
    bool private_peers; /* True if datagrams may be sent to private addresses. */
};

struct gn_tunnel {
    struct gn_map peers; /* Maps an encoded address to the times of the last packets to and from it. */
    struct gn_seal_net net;
    struct gn_id self;
    struct gn_ratelimit unsolicited;
    bool hidden, private_peers;
};

void gn_tunnel_init(struct gn_tunnel *t, const struct gn_tunnel_config *config, gn_time_us now);
void gn_tunnel_fini(struct gn_tunnel *t);
/* Returns true if the datagram is a query that only a member of the network can create. In a hidden network, the
 * query must be addressed to this node and be dated within an hour of `wall`. The caller must not forward anything
 * for a tunnel until one of its datagrams has passed this check. */
bool gn_tunnel_proves_membership(const struct gn_tunnel *t, struct gn_slice datagram, gn_wall_s wall);
/* Returns true if the tunnel's client may send this datagram to `to`. */
bool gn_tunnel_out(struct gn_tunnel *t, const struct gn_addr *to, struct gn_slice datagram, gn_time_us now);
/* Returns true if this datagram may be passed to the tunnel's client. */
bool gn_tunnel_in(struct gn_tunnel *t, const struct gn_addr *from, struct gn_slice datagram, gn_time_us now);

#endif
