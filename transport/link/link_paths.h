/* transport/link/link_paths.h - the interface between the connections and the finder, which searches for paths to a
 * peer. */
#ifndef GN_TRANSPORT_LINK_LINK_PATHS_H
#define GN_TRANSPORT_LINK_LINK_PATHS_H

#include "transport/link/links.h"

/* Requests a search that looks up the peer's address record only once, or adds an address to a running search without
 * extending that search. The value is free because DHT queries never start a search. */
#define GN_LINK_BRIEF_SEARCH GN_LINK_QUERY

/* While `has_many` is true, all searches for topics and spaces are brief, because another member will do. */
void gn_links_set_many_members(struct gn_links *l, bool has_many);
/* Turns a running brief search for `peer` into a full one, because a user is waiting for that peer. */
void gn_links_search_fully(struct gn_links *l, const struct gn_id *peer);

/* Starts a search for paths to `peer`, because a stream of type `kind` needs a connection or the existing connection
 * has stopped responding. The finder calls gn_links_way for each address that responds, and then gn_links_ways_over.
 * It makes these calls from the event loop, never from inside this callback. GN_LINK_PUNCH requests a direct path
 * for a connection that is established through a relay. */
typedef void (*gn_links_finder_fn)(void *owner, const struct gn_contact *peer, enum gn_link_kind kind);
/* Sets the finder, the callback that searches for paths to a peer. With a finder, only DHT queries dial a contact's
 * address directly, because their address comes from the routing table and has responded before. If `finder` is
 * NULL, all streams dial directly. */
void gn_links_set_finder(struct gn_links *l, gn_links_finder_fn finder, void *owner);

#define GN_LINKS_VERIFIED_MAX 4U

/* Fills `out` with addresses from which the peer has replied to this node, and returns their number. */
typedef size_t (*gn_links_directory_fn)(void *owner, struct gn_addr out[GN_LINKS_VERIFIED_MAX],
                                        const struct gn_id *peer);
/* Sets the source of verified addresses, such as the routing table. NULL removes it. */
void gn_links_set_directory(struct gn_links *l, gn_links_directory_fn directory, void *owner);
/* Fills `out` with the peer's verified addresses from the callback that gn_links_set_directory has set, and returns
 * their number. Returns 0 if no callback is set. */
size_t gn_links_verified(const struct gn_links *l, struct gn_addr out[GN_LINKS_VERIFIED_MAX], const struct gn_id *peer);

/* Reports a direct or relayed address that reaches `peer`. The address is dialled concurrently with the others, and
 * the first established connection adopts all waiting streams. An outbound connection migrates to the address if the
 * connection has stopped responding, or if the address replaces a relayed path with a direct path. A connection to a
 * relay also migrates from IPv6 to IPv4. */
void gn_links_way(struct gn_links *l, const struct gn_id *peer, const struct gn_addr *addr);
/* Reports that the search for paths to `peer` has ended. If all connection attempts fail, the waiting streams end
 * with GN_E_UNREACHABLE. */
void gn_links_ways_over(struct gn_links *l, const struct gn_id *peer);
/* Starts a new search for each connection that has stopped responding. Call this function about once per second.
 * Returns true if an inbound connection has stopped responding, which suggests that its peer has an outdated address
 * for this node. */
bool gn_links_retry(struct gn_links *l);
/* Returns true if any connection uses `addr` or is being dialled at `addr`. */
bool gn_links_uses(const struct gn_links *l, const struct gn_addr *addr);
/* Returns true if a general (not query-only) connection to `peer` is established and still responds. */
bool gn_links_hears(const struct gn_links *l, const struct gn_id *peer);
/* Returns true if a stream to `peer` serves a command, a download or a forwarded connection. */
bool gn_links_has_user_stream(const struct gn_links *l, const struct gn_id *peer);
/* Works like gn_links_hears, but for a connection to an address. */
bool gn_links_hears_addr(const struct gn_links *l, const struct gn_addr *addr);

#endif
