/* node/traversal/dual_stack.h - finds relays that have both IPv4 and IPv6.
 *
 * A server needs such a relay if peers can reach it in only one address family. A client needs one among its relays,
 * because a peer with only the other family cannot reach a single-family relay. Relays with both families announce
 * themselves as providers of a fixed key (docs/protocol/connections.md, "How to reach a node"). The struct must stay
 * valid until the host has closed.
 */
#ifndef GN_NODE_TRAVERSAL_DUAL_STACK_H
#define GN_NODE_TRAVERSAL_DUAL_STACK_H

#include "node/host/host.h"

#define GN_DUAL_STACK_RELAYS_MAX 8U

struct gn_dual_stack {
    struct gn_host *host;
    const struct gn_crypto *crypto;
    struct gn_id key;
    uint8_t family; /* The family in which this node dials a dual-stack relay, or GN_ADDR_NONE if it needs none. */
    bool is_server;
    bool announces; /* True if this node is a relay with both address families. */
    bool running;   /* True while an announcement or a lookup is in progress. */
    gn_time_us next_at, interval;
    struct gn_contact relays[GN_DUAL_STACK_RELAYS_MAX];
    size_t relays_len, relays_next;
};

/* Initializes `d`, which keeps the pointers `host` and `crypto`. */
void gn_dual_stack_init(struct gn_dual_stack *d, struct gn_host *host, const struct gn_crypto *crypto);
/* Announces this node or looks up relays when that is due. Call this about once a second. `relaying` is true if this
 * node may act as a relay, and `has_relay` is true if it has a reservation. */
void gn_dual_stack_tick(struct gn_dual_stack *d, bool relaying, bool has_relay, gn_time_us now);
/* Returns true if this node is a server in only one address family and knows a relay with both. */
bool gn_dual_stack_needs_relay(const struct gn_dual_stack *d);
/* Fills `out` with at most `cap` dual-stack relays, at addresses that this node can dial, and returns their number. */
size_t gn_dual_stack_relays(const struct gn_dual_stack *d, struct gn_contact *out, size_t cap);

#endif
