/* node/spaces/rekey/revoke.h - revokes a writer without losing the entries that members have already accepted.
 *
 * A revocation runs on the owner's node that received the request, in four steps:
 *   1. The node syncs with all members. If it reaches none, it refuses the request and nothing has changed.
 *   2. It freezes the writer's grant. A member that learns of this keeps the writer's earlier entries, turns
 *      those with later dates into conflicts, and accepts no more.
 *   3. It syncs again with each member that it knew at step 2, and adopts the writer's entries that it lacks. The call
 *      finishes when the reachable members are done. The other members stay pending, also across restarts. The writer's
 *      own node does not stay pending, because it could backdate entries.
 *   4. When no member is pending, or after 30 days, it ends the grant. A member that has left is not pending.
 *
 * The owner may not know every member. A member whose peer refuses entries of a frozen writer therefore offers them to
 * the owners. It turns the entries into conflicts if no owner that it knows accepts them.
 *
 * All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_SPACES_REKEY_REVOKE_H
#define GN_NODE_SPACES_REKEY_REVOKE_H

#include "node/spaces/env.h"
#include "node/spaces/members/members.h"
#include "node/spaces/replica/store.h"
#include "rpc/api/api.h"

/* The unfinished revocations of one space, at most one for each writer. */
struct gn_revocations;

/* Creates an empty set of revocations that borrows all arguments. Returns NULL if there is no memory. */
struct gn_revocations *gn_revocations_new(const struct gn_spaces_env *env, struct gn_spaces_store *store,
                                          struct gn_replica *replica, struct gn_members *members);
/* Resumes the revocations that were unfinished when the node stopped. May return GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_revocations_load(struct gn_revocations *all);
/* Fails all waiting calls with GN_E_CLOSED. */
void gn_revocations_close(struct gn_revocations *all);
void gn_revocations_free(struct gn_revocations *all); /* `all` may be NULL. */

/* Starts revoking `writer`, and later finishes `call` with a struct gn_api_space_revoked. This node must be an
 * owner, and the writer must have a grant. With `force`, the initial sync never causes a refusal. If the call is
 * cancelled during the initial sync, the writer is not revoked. */
void gn_revocations_start(struct gn_revocations *all, struct gn_api_call *call, const struct gn_id *writer, bool force);
/* Starts a forced revocation for which no call waits. Does nothing if one is running, or if there is no memory. */
void gn_revocations_force(struct gn_revocations *all, const struct gn_id *writer);
void gn_revocations_tick(struct gn_revocations *all);

/* Returns the time of the revocation if this node still accepts entries of `writer` from `member`, and otherwise 0.
 * The frozen grant can end later, because it covers the writer's stored entries, whose dates the writer has chosen. */
gn_wall_s gn_revocations_collects_until(const struct gn_revocations *all, const struct gn_id *writer,
                                        const struct gn_id *member);
/* Returns true if this node has entries of a revoked writer that a reachable member lacks. */
bool gn_revocations_has_uncollected(const struct gn_revocations *all);
/* Reports that a session with `member` was completed and that the entries received in it are on disk. */
void gn_revocations_synced(struct gn_revocations *all, const struct gn_id *member, const struct gn_member_sync *sync);

#endif
