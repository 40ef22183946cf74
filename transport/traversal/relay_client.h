/* transport/traversal/relay_client.h - keeps reservations at relays, and accepts circuits. */
#ifndef GN_TRANSPORT_TRAVERSAL_RELAY_CLIENT_H
#define GN_TRANSPORT_TRAVERSAL_RELAY_CLIENT_H

#include <stddef.h>

#include "transport/traversal/env.h"

/* Number of relays at which a node keeps a reservation, so that it stays reachable if one relay fails. The node
 * adds one more if it knows a relay with both IPv4 and IPv6, and uses no such relay yet. */
#define GN_TRAVERSAL_RELAYS 2U

struct gn_traversal_relay_client;

struct gn_traversal_relay_client_config {
    /* The shared traversal state, which the caller owns. Inbound circuits are added to env->circuits. */
    const struct gn_traversal_env *env;
    void (*changed)(void *owner); /* Called from the event loop when the set of relays changes. */
    void *owner;
};

GN_MUST_CHECK enum gn_err gn_traversal_relay_client_new(struct gn_traversal_relay_client **out,
                                                        const struct gn_traversal_relay_client_config *config);
/* Frees `client`, which may be NULL. Call this function after gn_links_stop. */
void gn_traversal_relay_client_free(struct gn_traversal_relay_client *client);
/* Requests, renews and ends reservations. Call about once per second. */
void gn_traversal_relay_client_tick(struct gn_traversal_relay_client *client, enum gn_traversal_need need);
/* Handles the response to a probe. Returns false if `cookie` is unknown. */
bool gn_traversal_relay_client_answered(struct gn_traversal_relay_client *client, uint64_t cookie,
                                        const struct gn_contact *from);
/* Fills `out` with this node's addresses as its relays see them, newest last, and returns their number. */
size_t gn_traversal_relay_client_seen(const struct gn_traversal_relay_client *client,
                                      struct gn_addr out[GN_NAT_CANDIDATES_SEEN_MAX]);
/* Renews all reservations immediately, so that the relays learn of a changed address. */
void gn_traversal_relay_client_renew(struct gn_traversal_relay_client *client);
/* Fills `out` with the relays at which this node has a reservation, at their public addresses, and returns their
 * number. */
size_t gn_traversal_relay_client_relays(const struct gn_traversal_relay_client *client,
                                        struct gn_contact out[GN_NAT_CANDIDATES_RELAYS_MAX]);

#endif
