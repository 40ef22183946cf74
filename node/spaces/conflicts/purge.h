/* node/spaces/conflicts/purge.h - lets a store that needs room forget tombstones and expired values early.
 *
 * A purge has a date, which is a version. The replica syncs twice with every recorded member, and each member confirms
 * that it keeps no entry which those deletions replace. The second round is needed because a full member confirms
 * without storing every tombstone, and may then receive a deleted value from a member whose turn has not come. The
 * other members start purges with the same date, so that the replicas become equal again.
 *
 * A replica that was restored, forgotten or unknown has missed the purge, and may have deleted values. Nothing proves
 * a peer's date, so such a value becomes a conflict only if the replica has its own reason to doubt the value, and
 * believes the peer. Otherwise the key returns. The space of a synced folder has no conflicts, and is never purged.
 */
#ifndef GN_NODE_SPACES_CONFLICTS_PURGE_H
#define GN_NODE_SPACES_CONFLICTS_PURGE_H

#include "node/spaces/members/members.h"
#include "node/spaces/replica/store.h"

void gn_purge_load(struct gn_replica *r); /* Call this after gn_absence_load. */
/* Starts or continues a purge. The entries after the change number `change_max` are kept. */
void gn_purge_tick(struct gn_replica *r, struct gn_members *members, uint64_t change_max);
/* Returns true if the stored entry may be discarded. Otherwise requests a purge if one would help. */
bool gn_purge_examine(struct gn_replica *r, const struct gn_kv_entry *e, uint64_t change, gn_wall_s wall);

/* Returns true if `e` was deleted or had expired at the version `date`. */
bool gn_purge_covers(const struct gn_kv_entry *e, uint64_t date);
/* Returns the dates that this replica states in a sync. */
struct gn_kv_purge gn_purge_dates(struct gn_replica *r);
/* Returns true if a replica with these `dates` has missed the purge with the date `purged`. */
bool gn_purge_has_missed(struct gn_kv_purge dates, uint64_t purged);

/* Records that a peer has purged its replica, or wants to do so. */
void gn_purge_follow(struct gn_replica *r, struct gn_kv_purge peer);
/* Commits this replica's confirmation of the peer's purge. Returns false if the confirmation must not be sent. */
bool gn_purge_confirm(struct gn_replica *r, struct gn_kv_purge peer);
/* Returns true from a restore until a minute after the first sync. */
bool gn_purge_is_just_restored(struct gn_replica *r);
/* Returns true if the value `e`, which a peer lacks after the purge `purged`, must not be sent to any such peer yet. */
bool gn_purge_doubts(struct gn_replica *r, const struct gn_kv_entry *e, uint64_t purged);
/* Commits that the purge `date` does not count as missed. Returns false after an error. */
bool gn_purge_settle(struct gn_replica *r, uint64_t date);
/* Commits that this replica has no value which was deleted before the date `purged`. Returns false after an error. */
bool gn_purge_adopt(struct gn_replica *r, uint64_t purged);

#endif
