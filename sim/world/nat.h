/* sim/world/nat.h - the NAT between a node and the network: address translation of six kinds, or none.
 *
 * Life: gn_nat_new .. gn_nat_free. Threads: one owner. Purity: pure.
 *
 * After RFC 4787: how external ports are mapped (by source alone, or by destination), what is let in (any remote, known
 * addresses, known addresses and ports), how long a mapping lives without outbound packets, whether it keeps the port.
 * A node has one socket, so a NAT with mappings by source has one of them, and a bounded set of those that may answer.
 */
#ifndef GN_SIM_WORLD_NAT_H
#define GN_SIM_WORLD_NAT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/time.h"

#define GN_NAT_REMOTES_MAX 1024U    /* of 16 bytes each; one more takes the place of the oldest of its set */
#define GN_NAT_SHARED 16U           /* nodes behind one address of a carrier */
#define GN_NAT_DIAL_BACK_PORT 4748U /* a node's second port, for dial-backs */
#define GN_NAT_PORT 4747U           /* of the node itself, on both sides where the port is preserved */
#define GN_NAT_FIRST_PORT 1024U
#define GN_NAT_BLOCK ((65536U - GN_NAT_FIRST_PORT) / GN_NAT_SHARED) /* ports of one node of a carrier (RFC 7422) */

enum gn_nat_kind {
    GN_NAT_NONE,
    GN_NAT_FULL_CONE, /* any remote that knows the mapping reaches the node */
    GN_NAT_ADDRESS,   /* ... whose address the node has sent something to */
    GN_NAT_PORT_BOTH, /* ... whose address and port it has sent something to */
    GN_NAT_SYMMETRIC, /* each destination sees another port, and only it may answer */
    GN_NAT_CARRIER,   /* as PORT_BOTH, and 16 nodes share one address */
    GN_NAT_BLOCKED,   /* no UDP at all */
    GN_NAT_OPEN,      /* no NAT, but the node does not know it: it has to find out */
    GN_NAT_KINDS,
};

/* Does a NAT of this kind keep strangers out? */
bool gn_nat_hides(enum gn_nat_kind kind);

struct gn_nat_rules {
    uint32_t timeout_us; /* of a mapping, and of the right to answer, since the last packet out */
    uint32_t rebind_us;  /* so often the NAT forgets everything and takes another port; 0 = never */
    bool preserve;       /* the external port is the node's own (not SYMMETRIC, not CARRIER) */
};

/* An address and port on the other side of the NAT. */
struct gn_nat_remote {
    uint32_t ip;
    uint16_t port;
};

struct gn_nat;

/* A NAT for the node of a place. kind is not NONE. NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_nat_new(struct gn_nat **out, const struct gn_alloc *alloc, enum gn_nat_kind kind,
                                     uint64_t seed, uint32_t place);
void gn_nat_free(struct gn_nat *n);
enum gn_nat_kind gn_nat_kind(const struct gn_nat *n);
/* The node sends something: *port is where the remote sees it come from. NOT_FOUND: the NAT lets nothing out.
 * NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_nat_out(struct gn_nat *n, uint16_t *port, struct gn_nat_remote to,
                                     const struct gn_nat_rules *rules, gn_time_us now);
/* Something arrives from the remote at this external port: does it get in? */
bool gn_nat_in(struct gn_nat *n, struct gn_nat_remote from, uint16_t port, const struct gn_nat_rules *rules,
               gn_time_us now);
/* The NAT restarts: everything is forgotten. */
void gn_nat_reset(struct gn_nat *n);
/* Remotes it remembers, stale ones included. */
uint32_t gn_nat_remotes(const struct gn_nat *n);

#endif
