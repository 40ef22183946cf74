/* transport/traversal/dial.h - a peer is wanted: which ways lead to it? Its addresses are tried with small packets, its
 * signed record is looked up, and relays that it names are asked for a circuit, all at once.
 *
 * Life: gn_traversal_find_new .. gn_traversal_find_free, after the links have stopped. Threads: one owner. Purity:
 * pure.
 *
 * What answers is given to the links (gn_links_way), which dial it. No packet larger than a probe goes to an address
 * that another node has named before a probe was answered from there.
 */
#ifndef GN_TRANSPORT_TRAVERSAL_DIAL_H
#define GN_TRANSPORT_TRAVERSAL_DIAL_H

#include <stdbool.h>

#include "transport/traversal/env.h"

struct gn_traversal_find;

/* Borrows env; circuits that we ask for are added there. */
GN_MUST_CHECK enum gn_err gn_traversal_find_new(struct gn_traversal_find **out, const struct gn_traversal_env *env);
void gn_traversal_find_free(struct gn_traversal_find *f); /* NULL is fine */

/* Begins a search, if none goes on for this peer. Nothing is called from within. */
void gn_traversal_find_peer(struct gn_traversal_find *f, const struct gn_contact *peer, enum gn_link_kind kind);
/* What the peer's record says, or nonsense; then that no more comes. */
void gn_traversal_find_record(struct gn_traversal_find *f, const struct gn_id *peer, struct gn_slice bytes);
void gn_traversal_find_record_over(struct gn_traversal_find *f, const struct gn_id *peer);
/* A probe was answered. False: it is none of ours. */
bool gn_traversal_find_answered(struct gn_traversal_find *f, uint64_t cookie, const struct gn_contact *from);
/* Often while a search goes on: when to be called next, GN_TIME_NEVER: when one begins. */
gn_time_us gn_traversal_find_tick(struct gn_traversal_find *f);

#endif
