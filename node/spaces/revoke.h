/* node/spaces/revoke.h - revokes a writer without losing the entries that members have already accepted.
 *
 * Life: gn_revocations_new .. gn_revocations_close .. gn_revocations_free. Threads: the loop's. Purity: reads the
 * clocks and writes to the store.
 *
 * A revocation runs on the owner's node that was asked for it, in four steps:
 *   1. The node syncs with all members. If it reaches none, it refuses the request and nothing has changed.
 *   2. It freezes the writer's grant. A member that learns of this keeps the writer's entries and accepts no more.
 *   3. It syncs again with each member that it knew at step 2, and adopts the writer's entries that it lacks. The call
 *      finishes when the reachable members are done. The other members stay pending, also across restarts. The writer's
 *      own node does not stay pending, because it could backdate entries.
 *   4. When no member is pending, or after 30 days, it ends the grant.
 */
#ifndef GN_NODE_SPACES_REVOKE_H
#define GN_NODE_SPACES_REVOKE_H

#include <stdbool.h>

#include "node/spaces/env.h"
#include "node/spaces/members.h"
#include "node/spaces/store.h"
#include "rpc/api/api.h"

/* The unfinished revocations of one space, at most one for each writer. */
struct gn_revocations;

/* Borrows all arguments. Returns NULL if there is no memory. */
struct gn_revocations *gn_revocations_new(const struct gn_spaces_env *env, struct gn_spaces_store *store,
                                          struct gn_replica *replica, struct gn_members *members);
/* Resumes the revocations that were unfinished when the node stopped. NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_revocations_load(struct gn_revocations *all);
/* Fails the waiting calls with CLOSED. */
void gn_revocations_close(struct gn_revocations *all);
void gn_revocations_free(struct gn_revocations *all); /* NULL is fine */

/* Takes the call and finishes it with a struct gn_api_space_revoked. This node must be an owner, and the writer must be
 * known. With `force`, step 1 never refuses. If the call is cancelled during step 1, the writer is not revoked. */
void gn_revocations_start(struct gn_revocations *all, struct gn_api_call *call, const struct gn_id *writer, bool force);
void gn_revocations_tick(struct gn_revocations *all);

/* May this member still deliver entries of this frozen writer? */
bool gn_revocations_collects(const struct gn_revocations *all, const struct gn_id *writer, const struct gn_id *member);
/* A session with the member was completed, and the entries that it delivered are on the disk. */
void gn_revocations_synced(struct gn_revocations *all, const struct gn_id *member, const struct gn_member_sync *sync);

#endif
