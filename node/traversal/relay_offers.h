/* node/traversal/relay_offers.h - lists the peers at which this node can request a reservation.
 *
 * A relay sets a flag in its DHT replies. A node therefore finds a relay for a spare reservation, or a relay that it
 * knows by a private address, without sending anything in a network that has no relay.
 */
#ifndef GN_NODE_TRAVERSAL_RELAY_OFFERS_H
#define GN_NODE_TRAVERSAL_RELAY_OFFERS_H

#include "node/host/host.h"

#define GN_RELAY_OFFERS_MAX 64U /* A further relay replaces the oldest one. */

struct gn_relay_offers {
    struct gn_host *host;
    struct gn_host_observer observer;
    struct gn_id ids[GN_RELAY_OFFERS_MAX]; /* The peers whose latest reply had the flag, oldest first. */
    size_t len;
};

/* Borrows `host` until gn_relay_offers_fini. */
void gn_relay_offers_init(struct gn_relay_offers *o, struct gn_host *host);
void gn_relay_offers_fini(struct gn_relay_offers *o);
/* Sets the flag in this node's replies if the node relays and has a public address. */
void gn_relay_offers_advertise(const struct gn_relay_offers *o, bool is_relaying);
/* Fills `out` with live peers that have set the flag, and returns their number. Unless `is_spare` is set, the list also
 * has all live peers at public addresses, because a relay can omit its flag. */
size_t gn_relay_offers_list(const struct gn_relay_offers *o, struct gn_contact *out, size_t cap, bool is_spare);

#endif
