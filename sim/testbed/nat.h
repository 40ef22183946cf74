/* sim/testbed/nat.h - a simulated NAT or firewall in front of one node.
 *
 * The model follows RFC 4787. It covers how external ports are mapped, which remote endpoints may send packets in,
 * how long an idle mapping lasts, and whether the port is preserved. A node has one socket, so a NAT that is not
 * symmetric has a single mapping and a bounded set of permitted remote endpoints.
 */
#ifndef GN_SIM_TESTBED_NAT_H
#define GN_SIM_TESTBED_NAT_H

#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/time.h"

/* Maximum number of remote endpoints that one NAT tracks. Beyond this number, old entries are evicted. */
#define GN_NAT_REMOTES_MAX 1024U
#define GN_NAT_SHARED 16U           /* Number of nodes that share one address of a carrier-grade NAT. */
#define GN_NAT_DIAL_BACK_PORT 4748U /* The second port of a node, from which it sends dial-backs. */
#define GN_NAT_PORT 4747U /* The node's own port, which is also the external port if the NAT preserves ports. */
#define GN_NAT_FIRST_PORT 1024U
/* Number of ports assigned to each node behind a carrier-grade NAT (RFC 7422). */
#define GN_NAT_BLOCK ((65536U - GN_NAT_FIRST_PORT) / GN_NAT_SHARED)

enum gn_nat_kind {
    GN_NAT_NONE,
    GN_NAT_FULL_CONE, /* Accepts packets from any remote endpoint while the mapping exists. */
    GN_NAT_ADDRESS,   /* Accepts packets only from addresses that the node has sent to. */
    GN_NAT_PORT_BOTH, /* Accepts packets only from addresses and ports that the node has sent to. */
    GN_NAT_SYMMETRIC, /* Uses a separate external port for each destination, which only that destination can reach. */
    GN_NAT_CARRIER,   /* Filters like GN_NAT_PORT_BOTH, and 16 nodes share one external address. */
    GN_NAT_BLOCKED,   /* Blocks all UDP traffic. */
    GN_NAT_OPEN,      /* There is no NAT, but the node must discover that for itself. */
    GN_NAT_KINDS,
};

/* Returns true if this kind of NAT blocks unsolicited packets. */
bool gn_nat_hides(enum gn_nat_kind kind);

struct gn_nat_rules {
    uint32_t timeout_us; /* Mappings and filter entries expire this long after the last outgoing packet. */
    uint32_t rebind_us;  /* Interval at which the NAT drops all its mappings, or 0 for never. */
    /* If true, the external port equals the node's port. Symmetric and carrier-grade NATs ignore this. */
    bool preserve;
    bool sequential;      /* New mappings get consecutive ports instead of random ports. */
    bool maps_by_address; /* A symmetric NAT uses one external port for all ports of a remote address. */
    /* An unsolicited packet occupies the usual port for its sender, so that later packets to that sender leave from
     * another port. Linux does this if its firewall admits packets to the router itself. */
    bool clashes;
};

/* An address and port outside the NAT. */
struct gn_nat_remote {
    uint32_t ip;
    uint16_t port;
};

struct gn_nat;

/* Creates the NAT for a simulated node. `kind` must not be GN_NAT_NONE. May return GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_nat_new(struct gn_nat **out, const struct gn_alloc *alloc, enum gn_nat_kind kind,
                                     uint64_t seed, uint32_t place);
void gn_nat_free(struct gn_nat *n);
enum gn_nat_kind gn_nat_kind(const struct gn_nat *n);
/* Translates an outgoing packet and stores its external source port in *port. Returns GN_E_NOT_FOUND if the NAT
 * blocks all traffic. The only other error is GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_nat_out(struct gn_nat *n, uint16_t *port, struct gn_nat_remote to,
                                     const struct gn_nat_rules *rules, gn_time_us now);
/* Returns true if the NAT accepts a packet from `from` that arrives at the external port `port`. */
bool gn_nat_in(struct gn_nat *n, struct gn_nat_remote from, uint16_t port, const struct gn_nat_rules *rules,
               gn_time_us now);
/* Drops all mappings, as if the NAT had restarted. */
void gn_nat_reset(struct gn_nat *n);
/* Returns the number of remote endpoints in the table, including expired entries. */
uint32_t gn_nat_remotes(const struct gn_nat *n);

#endif
