/* node/spaces/turns/awaited.h - stores the items of turns, and waits for those that have only a part of a batch.
 *
 * A turn carries the latest entries of its keys, so an item can lack other keys of the same batch. Such an item is not
 * stored. The turn instead waits until gossip or a sync has delivered its entries with the rest of their batches.
 * All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_SPACES_TURNS_AWAITED_H
#define GN_NODE_SPACES_TURNS_AWAITED_H

#include "node/spaces/members/members.h"
#include "node/spaces/replica/store.h"

/* One set awaits at most this many entries, for at most this many requests. */
#define GN_AWAITED_ENTRIES_MAX 262144U
#define GN_AWAITED_REQUESTS_MAX 4096U

struct gn_awaited;

/* Reports that a request awaits no further entry of `peer`. `is_closed` is true if gn_awaited_close has been called. */
typedef void (*gn_awaited_fn)(void *owner, const struct gn_id *peer, uint64_t request, bool is_closed);

/* Borrows the arguments. Returns NULL if there is no memory. */
struct gn_awaited *gn_awaited_new(struct gn_replica *replica, struct gn_members *members, gn_awaited_fn arrived,
                                  void *owner);
void gn_awaited_free(struct gn_awaited *a); /* `a` may be NULL. */

/* Works like gn_intake_store for an item that `peer` has sent for `request`. Returns GN_E_STALE if the item's entries
 * are awaited instead, for at most GN_TURN_LOAN_MAX. Beyond the limits, returns GN_E_NOT_FOUND, which asks for a sync.
 */
enum gn_err gn_awaited_take(struct gn_awaited *a, const struct gn_id *peer, uint64_t request, struct gn_slice item);
/* Returns true if the request awaits an entry of `peer`. */
bool gn_awaited_is_pending(struct gn_awaited *a, const struct gn_id *peer, uint64_t request);
/* Works like gn_awaited_is_pending, and records that the request gets no further item. */
bool gn_awaited_close(struct gn_awaited *a, const struct gn_id *peer, uint64_t request);
/* Returns true if any request awaits an entry of `peer`. */
bool gn_awaited_has_peer(const struct gn_awaited *a, const struct gn_id *peer);
/* Ends the waits of a request of this node, without calling back. */
void gn_awaited_forget(struct gn_awaited *a, uint64_t request);

#endif
