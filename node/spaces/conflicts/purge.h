/* node/spaces/conflicts/purge.h - lets the members forget tombstones and expired values early when a store needs room.
 *
 * A member confirms a date when it has received the deletions up to that date from every recorded member. When all have
 * confirmed, a writer signs the date, and every replica discards those deletions.
 *
 * A replica that learns a signed date which it has not confirmed has missed the purge, for example because it was
 * restored or forgotten. Its values that a peer lacks become conflicts if they are in the signed scope, which has only
 * the versions that the deletions can have replaced. The space of a synced folder has no conflicts, and is never
 * purged. See docs/protocol/spaces.md, "Purges".
 */
#ifndef GN_NODE_SPACES_CONFLICTS_PURGE_H
#define GN_NODE_SPACES_CONFLICTS_PURGE_H

#include "node/spaces/members/members.h"
#include "node/spaces/replica/store.h"

void gn_purge_load(struct gn_replica *r);
/* Starts or continues a purge. The entries after the change number `published` are kept. */
void gn_purge_tick(struct gn_replica *r, struct gn_members *members, uint64_t published);
/* Returns true if the stored entry may be discarded. Otherwise requests a purge if one would help. */
bool gn_purge_examine(struct gn_replica *r, const struct gn_kv_entry *e, uint64_t change, gn_wall_s wall);
/* Returns true if `e` was deleted or had expired at the version `date`. */
bool gn_purge_covers(const struct gn_kv_entry *e, uint64_t date);

/* The state of one sync, which the caller initializes. */
struct gn_purge_sync {
    struct gn_kv_purge own, peer; /* The dates that the two sides state. gn_purge_receive sets `peer`. */
    struct gn_id writer;          /* The key that the peer has proved, or zero. */
    uint64_t replacing;           /* The value in struct gn_replica_purge when the session was opened. */
    bool has_doubted;             /* True if the peer lacks a value that may have been deleted. */
};

/* Adopts the peer's signed date, and joins its proposal. Call this after each read from the session. */
void gn_purge_receive(struct gn_replica *r, struct gn_purge_sync *sync, const struct gn_kv_session *session);
/* Examines an entry that the peer lacks. Returns GN_E_STALE if the entry has become a conflict. */
GN_MUST_CHECK enum gn_err gn_purge_screen(struct gn_replica *r, struct gn_purge_sync *sync, struct gn_slice bytes);
/* Returns GN_OK if `e`, whose key this replica lacks, may be stored. `sync` is NULL for a push and for gossip. */
GN_MUST_CHECK enum gn_err gn_purge_admit(struct gn_replica *r, const struct gn_purge_sync *sync,
                                         const struct gn_kv_entry *e);
/* Records a completed sync. `has_overlapped` is true if another sync has delivered entries meanwhile. Returns true if
 * the sync must be repeated. */
bool gn_purge_synced(struct gn_replica *r, struct gn_members *members, const struct gn_member *member,
                     const struct gn_purge_sync *sync, bool has_overlapped);

#endif
