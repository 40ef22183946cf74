/* node/spaces/absence.h - keeps deletions in force when a member is away for longer than tombstones are kept.
 *
 * In each sync, a member states the date of the latest deletion that it has forgotten. A replica that has been away
 * since before that date cannot know whether the member has deleted an old entry or has never received it. The replica
 * therefore turns such an entry into a conflict instead of sending it. Conversely, a node renews the tombstones of its
 * own deletions while it is away, or while two members are. The space of a synced folder has no list of conflicts, and
 * withholds nothing.
 */
#ifndef GN_NODE_SPACES_ABSENCE_H
#define GN_NODE_SPACES_ABSENCE_H

#include "node/spaces/members.h"
#include "node/spaces/store.h"

void gn_absence_load(struct gn_replica *r, const struct gn_members *members);
/* Sets the fields `history` and `screen`. */
void gn_absence_configure(struct gn_kv_session_config *config, struct gn_replica *r);
/* Returns the date of the latest forgotten deletion that a new session would state. */
gn_wall_s gn_absence_claim(struct gn_replica *r);
/* Returns true if the session's peer has forgotten deletions that this replica may have missed. */
bool gn_absence_has_missed(struct gn_replica *r, const struct gn_kv_session *session);
/* Records a session that has made both replicas equal. */
void gn_absence_synced(struct gn_replica *r, const struct gn_kv_session *session, const struct gn_members *members);
/* Records that the tombstone or expired entry `row` is being discarded. Writes to the caller's open transaction. */
GN_MUST_CHECK enum gn_err gn_absence_forget(struct gn_replica *r, const struct gn_space_entry *row);
/* Returns true during the grace period after a long absence, in which old tombstones are kept and accepted. If all
 * members were away, they thus still exchange their deletions, and no entry is in doubt. */
bool gn_absence_is_in_grace(struct gn_replica *r);
/* Call this regularly while the space has other members. Starts the check of all entries that renews tombstones. */
void gn_absence_tick(struct gn_replica *r, const struct gn_members *members);
/* Returns true if that check must renew `e`, which is an entry of this node. */
bool gn_absence_must_renew(struct gn_replica *r, const struct gn_kv_entry *e);
/* Updates the fields of that tombstone, which the caller then signs. */
void gn_absence_renew(struct gn_replica *r, struct gn_kv_entry *e);

#endif
