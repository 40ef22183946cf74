/* node/spaces/write/push.h - sends new writes to members and receives their acknowledgements in one round trip.
 *
 * A push is only a shortcut. A member receives the writes in a sync session (sync.h) instead if it has not been
 * synced since this node started, or if the push fails. Each push starts where the previous push has ended, so its
 * acknowledgement counts only after those of all earlier pushes, and a failure fails the later pushes too.
 * The receiving side is in sync.c. All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_SPACES_WRITE_PUSH_H
#define GN_NODE_SPACES_WRITE_PUSH_H

#include <stdint.h>

#include "node/spaces/env.h"
#include "node/spaces/members/members.h"
#include "node/spaces/replica/store.h"

/* As an item of a push or as a gossip message, this says that the sender will not return. It is too short for an
 * entry. */
#define GN_PUSHES_DEPARTURE "\x01"
/* An item of such a push that starts with this byte has a losing entry. */
#define GN_PUSHES_CONFLICT 0xffU

/* The pushes of one space that are in flight. */
struct gn_pushes;

/* Creates an empty set of pushes that borrows all arguments. The alarm `progress` is set when a member has acknowledged
 * a push, and when gn_pushes_tick has work. Returns NULL if there is no memory. */
struct gn_pushes *gn_pushes_new(const struct gn_spaces_env *env, struct gn_replica *replica, struct gn_members *members,
                                struct gn_alarm *progress);
/* Aborts the pushes in flight, and forgets which parts the members have received. Later pushes are still possible. */
void gn_pushes_close(struct gn_pushes *all);
void gn_pushes_free(struct gn_pushes *all); /* `all` may be NULL. */

/* Returns true if the member table is complete and every member in it currently accepts pushes. */
bool gn_pushes_reach_all(const struct gn_pushes *all);
/* Delivers this node's writes up to the change `last` to all members. `first` is the oldest change that a caller is
 * waiting for. */
void gn_pushes_deliver(struct gn_pushes *all, uint64_t first, uint64_t last);
/* Sends the pushes and counts the acknowledgements that have waited for the local disk. */
void gn_pushes_committed(struct gn_pushes *all);
/* Pushes GN_PUSHES_DEPARTURE to the members that seem to be running, 128 at a time. Returns true if all of
 * them have replied. Call it repeatedly, after the last sync has ended. */
bool gn_pushes_announce_departure(struct gn_pushes *all);
/* The notices also carry up to 1 MB of the conflicts that have this node's writer key. Returns the number of conflicts
 * that no member has accepted. */
uint64_t gn_pushes_unsent_conflicts(const struct gn_pushes *all);
bool gn_pushes_are_handing_over(const struct gn_pushes *all); /* True if the notices have such conflicts. */
bool gn_pushes_are_idle(const struct gn_pushes *all);         /* True if no push is in flight. */
/* Returns true if a push has unsent bytes, or if further writes wait for their push. */
bool gn_pushes_are_sending(const struct gn_pushes *all);
/* Aborts pushes that have timed out. Returns true if a member is ready for writes that had to wait for an earlier push.
 * The caller must then call gn_pushes_deliver again. */
bool gn_pushes_tick(struct gn_pushes *all);

#endif
