/* node/spaces/turns/deciders.h - chooses the members from which this node borrows turns.
 *
 * About five writers list themselves in hidden entries. The deciders are the two responding members with the oldest
 * entries. One failure leaves one decider that all requesters have in common, so nothing is elected or handed over.
 * A decider that is not a voter of locks moves to the end of the list while a voter could take its place.
 *
 * All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_SPACES_TURNS_DECIDERS_H
#define GN_NODE_SPACES_TURNS_DECIDERS_H

#include "node/spaces/turns/channel.h"
#include "node/spaces/turns/skips.h"
#include "overlay/spaces/hidden.h"
#include "overlay/turns/requester.h"

#define GN_DECIDERS_LISTED_MAX 64U /* Only this many of the oldest entries count. */

struct gn_deciders;

struct gn_deciders_config {
    struct gn_replica *replica;
    struct gn_members *members;
    struct gn_skips *skips;
    /* Works like gn_writes_hidden. */
    enum gn_err (*write)(void *owner, const struct gn_kv_hidden_key *key, const struct gn_slice *value);
    void *owner;
};

/* Copies `config`, and borrows its modules. Returns NULL if there is no memory. */
struct gn_deciders *gn_deciders_new(const struct gn_deciders_config *config);
void gn_deciders_free(struct gn_deciders *d); /* `d` may be NULL. */

/* Adds, renews or withdraws this node's entry, and deletes stale entries. Call this every second. */
void gn_deciders_tick(struct gn_deciders *d);
/* Moves this node to the end of the list if it has just started or was suspended. Call this before lending. */
void gn_deciders_note_running(struct gn_deciders *d);
/* Deletes this node's entry, because the node is stopping. */
void gn_deciders_withdraw(struct gn_deciders *d);

/* Fills `out` with the deciders alone, which may include this node. */
void gn_deciders_list(struct gn_deciders *d, struct gn_turn_lenders *out);
/* Returns true if the member has an entry in the list. */
bool gn_deciders_is_listed(struct gn_deciders *d, const struct gn_id *id);
/* Fills `out` with all members that must grant a request that the members in `declined` have declined. */
void gn_deciders_choose(struct gn_deciders *d, struct gn_turn_lenders *out, const struct gn_turn_lenders *declined);
/* Returns true if `lenders`, which gn_deciders_choose has returned, may be the result of a short outage of this node.
 * The other members would then have no lender in common with this node. */
bool gn_deciders_suspect_outage(struct gn_deciders *d, const struct gn_turn_lenders *lenders);
/* Probes the members that would replace a silent decider, so that a member that is cut off waits only once. */
void gn_deciders_probe_candidates(struct gn_deciders *d);
/* Returns true if another member is known to write, whether or not it responds. */
bool gn_deciders_have_rivals(struct gn_deciders *d);
/* Returns the skipped member with the oldest entry if that member would be a decider, and otherwise NULL. */
const struct gn_id *gn_deciders_first_skipped(struct gn_deciders *d);

/* Returns a fingerprint of the list. */
uint64_t gn_deciders_mark(struct gn_deciders *d);
/* Sets `*place` to that of the entry number `index`, which may be a tombstone. Returns false after the last entry. */
bool gn_deciders_place_at(struct gn_deciders *d, struct gn_turn_place *place, size_t index);

#endif
