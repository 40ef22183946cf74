/* node/spaces/push.h - sends new writes to members and receives their acknowledgements in one round trip.
 *
 * Life: gn_pushes_new .. gn_pushes_close .. gn_pushes_free. Threads: the loop's. Purity: none.
 *
 * A push is only a shortcut. A member gets the writes in a session (sync.h) instead if it has not been synced since
 * this node started, if it lacks too many writes, or if the push fails. sync.c receives pushes.
 */
#ifndef GN_NODE_SPACES_PUSH_H
#define GN_NODE_SPACES_PUSH_H

#include <stdint.h>

#include "node/spaces/env.h"
#include "node/spaces/members.h"
#include "node/spaces/store.h"

/* The pushes of one space that are in flight. */
struct gn_pushes;

/* Borrows all arguments. Returns NULL if there is no memory. */
struct gn_pushes *gn_pushes_new(const struct gn_spaces_env *env, struct gn_replica *replica,
                                struct gn_members *members);
/* Aborts the pushes in flight. */
void gn_pushes_close(struct gn_pushes *all);
void gn_pushes_free(struct gn_pushes *all); /* NULL is fine */

/* Delivers this node's writes up to the change `last` to all members. `first` is the oldest change that a caller is
 * waiting for. */
void gn_pushes_deliver(struct gn_pushes *all, uint64_t first, uint64_t last);
/* Aborts pushes that have timed out. */
void gn_pushes_tick(struct gn_pushes *all);

#endif
