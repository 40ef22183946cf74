/* transport/link/link_paths.h - a peer is dialled, not an address: the ways to it that were found are given here.
 *
 * Life: part of struct gn_links. Threads: its owner. Purity: pure.
 */
#ifndef GN_TRANSPORT_LINK_LINK_PATHS_H
#define GN_TRANSPORT_LINK_LINK_PATHS_H

#include "transport/link/links.h"

/* A connection for streams of this kind is wanted, or the one there is has fallen silent. From the loop, never from
 * within, come gn_links_way for each address that has answered, then gn_links_ways_over. With GN_LINK_PUNCH: one stands
 * that goes through a relay, and a direct path would be better. */
typedef void (*gn_links_finder_fn)(void *owner, const struct gn_contact *peer, enum gn_link_kind kind);
/* With a finder only queries dial the address of a contact themselves: it is from the routing table and has answered.
 * NULL: there is none, all do. */
void gn_links_set_finder(struct gn_links *l, gn_links_finder_fn finder, void *owner);

#define GN_LINKS_VERIFIED_MAX 4U

/* Fills `out` with addresses from which the peer has replied to this node, and returns their number. */
typedef size_t (*gn_links_directory_fn)(void *owner, struct gn_addr out[GN_LINKS_VERIFIED_MAX],
                                        const struct gn_id *peer);
/* Sets the source of verified addresses, such as the routing table. NULL removes it. */
void gn_links_set_directory(struct gn_links *l, gn_links_directory_fn directory, void *owner);
/* Calls the directory. Returns 0 if none is set. */
size_t gn_links_verified(const struct gn_links *l, struct gn_addr out[GN_LINKS_VERIFIED_MAX], const struct gn_id *peer);

/* This address leads to the peer, directly or through a relay: it is dialled beside others, and the first that stands
 * takes all streams. A connection of ours that goes through a relay, or has fallen silent, moves there. */
void gn_links_way(struct gn_links *l, const struct gn_id *peer, const struct gn_addr *addr);
/* No more of them will come: streams end as UNREACHABLE when the last dial fails. */
void gn_links_ways_over(struct gn_links *l, const struct gn_id *peer);
/* Asks the finder again where a connection of ours is silent though it waits for something. Every second or so. True:
 * one that a peer made is silent, too: it may be looking for us where we are no more. */
bool gn_links_retry(struct gn_links *l);
/* Does any connection run, or try to, over this address? */
bool gn_links_uses(const struct gn_links *l, const struct gn_addr *addr);
/* Does a connection for all kinds of streams stand, that does not wait for an answer in vain? */
bool gn_links_hears(const struct gn_links *l, const struct gn_id *peer);

#endif
