/* node/spaces/replica/dates.h - the shared date of a replica, which decides whether an entry is dated in the future.
 *
 * The shared date is the latest of the dates of the received entries, and of the local times at which a member's clock
 * agreed with the local clock or was ahead. Other members may have the entries up to that date, so those entries keep
 * their versions, and members accept them whatever their clocks show. A later entry exists only on its author's node,
 * which can give it a new version. No node has to decide whether the clocks were fast earlier or are slow now.
 *
 * Any writer can advance the shared date, so no permission and no lifetime may depend on it. The agreed date counts
 * only readings of the local clock.
 */
#ifndef GN_NODE_SPACES_REPLICA_DATES_H
#define GN_NODE_SPACES_REPLICA_DATES_H

#include "node/spaces/replica/store.h"

#define GN_DATES_LAG_S 60U /* The shared date lags behind by up to this much, so that it is rarely saved. */

/* Attaches this module's state to the replica, which frees it. Call this first. May return GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_dates_open(struct gn_replica *r);

void gn_dates_load(struct gn_replica *r);
/* Advances the shared date to `date`. Returns true if it has changed, which may commit the open batch. */
bool gn_dates_share(struct gn_replica *r, gn_wall_s date);
/* Advances both dates to `wall`, a local time that a member has confirmed. May commit the open batch. */
void gn_dates_agree(struct gn_replica *r, gn_wall_s wall);
/* Returns the latest of the local time, the shared date and a member's shared date `claimed`, in milliseconds. */
uint64_t gn_dates_latest_ms(struct gn_replica *r, uint64_t wall_ms, gn_wall_s claimed);

/* Returns the shared date, or 0 if there is none. */
gn_wall_s gn_dates_shared(const struct gn_replica *r);
/* Returns the agreed date, or 0 if there is none. */
gn_wall_s gn_dates_agreed(const struct gn_replica *r);

#endif
