/* node/spaces/replica/unsent.h - saves the data that may exist only in this replica, before the node leaves the space.
 *
 * The file has the JSON lines of `kv export`, which docs/reference/spaces.md describes under "Leaving". Confirmations
 * are not stored, so after a restart all of this node's writes count as unsent until a sync has succeeded.
 */
#ifndef GN_NODE_SPACES_REPLICA_UNSENT_H
#define GN_NODE_SPACES_REPLICA_UNSENT_H

#include "node/spaces/members/members.h"
#include "node/spaces/replica/store.h"
#include "rpc/api/replicas.h"

#define GN_UNSENT_WAIT GN_SECONDS(3)

struct gn_unsent;

/* Writes the unconfirmed entries and all conflicts to a new, durable file with mode 0600 in the parent of
 * `store_folder`. Creates no file if there is nothing to save, or after an error. `*pending` starts as NULL.
 * While it is not NULL, the file is unfinished, and the call must be repeated with the same arguments. */
GN_MUST_CHECK enum gn_err gn_unsent_save(struct gn_unsent **pending, struct gn_api_space_left *out,
                                         struct gn_replica *replica, const struct gn_members *members, gn_time_us since,
                                         const char *store_folder);
/* Removes the unfinished file, if there is one. */
void gn_unsent_cancel(struct gn_unsent **pending);
/* Only syncs that began at `since` or later confirm entries. Returns true if a member has confirmed all entries. */
bool gn_unsent_is_confirmed(const struct gn_replica *replica, const struct gn_members *members, gn_time_us since);
/* Returns true while such a sync is worth waiting for. An unreachable member gets GN_UNSENT_WAIT to return. */
bool gn_unsent_awaits_sync(const struct gn_replica *replica, const struct gn_members *members, gn_time_us since);
/* The same for a node that cannot save its entries. A silent, busy or unknown member is awaited without a limit, unless
 * a member that is not leaving had the same entries at its last sync. */
bool gn_unsent_delays_departure(struct gn_replica *replica, const struct gn_members *members, gn_time_us since);

#endif
