/* transport/traversal/dial.h - searches for paths to a peer.
 *
 * A search probes the peer's known addresses, looks up its signed record, and requests circuits from the relays in
 * that record and from the bootstrap nodes among this node's own relays, all concurrently. If the user has allowed it,
 * the search also asks for a path through Mainline. Each path that responds is passed to gn_links_way. Until an address
 * has responded, it receives nothing larger than a probe.
 */
#ifndef GN_TRANSPORT_TRAVERSAL_DIAL_H
#define GN_TRANSPORT_TRAVERSAL_DIAL_H

#include "transport/traversal/relay_client.h"

struct gn_traversal_dial;

/* Creates the dialler, which borrows `env` and `client`, and adds its circuits to env->circuits. */
GN_MUST_CHECK enum gn_err gn_traversal_dial_new(struct gn_traversal_dial **out, const struct gn_traversal_env *env,
                                                const struct gn_traversal_relay_client *client);
/* Frees `f`, which may be NULL. Call this function after gn_links_stop. */
void gn_traversal_dial_free(struct gn_traversal_dial *f);

/* Starts a search for the peer, or adds peer->addr to the running search. No callback runs during this call. */
void gn_traversal_dial_peer(struct gn_traversal_dial *f, const struct gn_contact *peer, enum gn_link_kind kind);
/* gn_traversal_dial_record passes the untrusted value of the peer's address record from the DHT to the search for
 * that peer. gn_traversal_dial_record_over reports that the lookup has finished. */
void gn_traversal_dial_record(struct gn_traversal_dial *f, const struct gn_id *peer, struct gn_slice bytes);
void gn_traversal_dial_record_over(struct gn_traversal_dial *f, const struct gn_id *peer);
/* Handles the response to a probe. Returns false if `cookie` belongs to no search. */
bool gn_traversal_dial_answered(struct gn_traversal_dial *f, uint64_t cookie, const struct gn_contact *from);
/* Advances all searches. Returns the time of the next call, or GN_TIME_NEVER if there is nothing to do. */
gn_time_us gn_traversal_dial_tick(struct gn_traversal_dial *f);

#endif
