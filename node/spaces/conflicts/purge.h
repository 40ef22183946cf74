/* node/spaces/conflicts/purge.h - lets the members forget tombstones and expired values early when a store needs room.
 *
 * A member confirms a date when it has received the deletions up to that date from every recorded member. When all have
 * confirmed, a writer signs the date, and every replica discards those deletions.
 *
 * A replica that learns a signed date which it has not confirmed has missed the purge, for example because it was
 * restored or forgotten. Its values that a peer lacks become conflicts if they are in the signed scope, which has only
 * the versions that the deletions can have replaced. The space of a synced folder has no conflicts, and is never
 * purged. See docs/protocol/spaces.md, "Purges".
 *
 * While a purge is pending, a store that needs room discards the expired entries that hide no older value. The other
 * expired entries stay. If a member blocks the purge, their authors strip their values (gn_replica_strip).
 */
#ifndef GN_NODE_SPACES_CONFLICTS_PURGE_H
#define GN_NODE_SPACES_CONFLICTS_PURGE_H

#include "node/spaces/members/members.h"
#include "node/spaces/replica/store.h"

/* Loads the replica's dates. This must precede all other calls. Returns GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_purge_open(struct gn_replica *r);
void gn_purge_close(struct gn_replica *r); /* Does nothing unless gn_purge_open has succeeded. */
/* Starts or continues a purge. The entries after the change number `published` are kept. */
void gn_purge_tick(struct gn_replica *r, struct gn_members *members, uint64_t published, gn_time_us now);
const struct gn_kv_purge *gn_purge_dates(const struct gn_replica *r);
/* Returns a member for which the pending purge waits, or NULL. */
const struct gn_id *gn_purge_awaited(const struct gn_replica *r);
/* Returns true if that member is unreachable, or has delayed the purge for seconds. */
bool gn_purge_is_blocked(const struct gn_replica *r);

/* ---- Passes over the stored entries (expiry.h) ---- */

enum gn_purge_action { GN_PURGE_KEEP, GN_PURGE_STRIP, GN_PURGE_DISCARD };

/* Returns true if a date has been signed since the last gn_purge_begin_pass. */
bool gn_purge_needs_pass(const struct gn_replica *r);
void gn_purge_begin_pass(struct gn_replica *r);
/* Chooses the action for `e`, which is decoded from `row`. Requests a purge if one would help. */
enum gn_purge_action gn_purge_examine(struct gn_replica *r, const struct gn_kv_entry *e,
                                      const struct gn_space_entry *row, gn_wall_s wall);

/* ---- Syncs ---- */

/* The state of one sync. The caller zeroes the struct, and sets `writer`. */
struct gn_purge_sync {
    struct gn_kv_purge own, peer; /* The dates that the two sides state. gn_purge_receive sets `peer`. */
    struct gn_id writer;          /* The key that the peer has proved, or zero. */
    uint64_t replacing;           /* The number of deletions that had found an older entry at the start. */
    bool has_doubted;             /* True if the peer lacks a value that may have been deleted. */
};

/* Sets sync->own to the dates that the new session must state. */
void gn_purge_begin_sync(const struct gn_replica *r, struct gn_purge_sync *sync);
/* Adopts the peer's signed date, and joins its proposal. Call this after each read from the session. */
void gn_purge_receive(struct gn_replica *r, struct gn_purge_sync *sync, const struct gn_kv_session *session);
/* Examines an entry that the peer lacks. Returns GN_E_STALE if the entry has become a conflict. */
GN_MUST_CHECK enum gn_err gn_purge_screen(struct gn_replica *r, struct gn_purge_sync *sync, struct gn_slice bytes);
/* Returns GN_OK if `e`, whose key this replica lacks, may be stored. `sync` is NULL for a push and for gossip. */
GN_MUST_CHECK enum gn_err gn_purge_admit(struct gn_replica *r, const struct gn_purge_sync *sync,
                                         const struct gn_kv_entry *e);
/* Records that `e` has arrived for the occupied `slot`, and was judged with `result`. Sets slot->is_seen. */
void gn_purge_note_arrival(struct gn_replica *r, struct gn_replica_slot *slot, const struct gn_kv_entry *e,
                           enum gn_err result);
/* Records that entries were refused without an examination, so that the open syncs confirm no date. */
void gn_purge_note_unexamined(struct gn_replica *r);
/* Records a completed sync. `has_overlapped` is true if another sync has delivered entries meanwhile. Returns true if
 * the sync must be repeated. */
bool gn_purge_synced(struct gn_replica *r, struct gn_members *members, const struct gn_member *member,
                     const struct gn_purge_sync *sync, bool has_overlapped);

#endif
