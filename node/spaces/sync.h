/* node/spaces/sync.h - keeps replicas equal with those of other members: which to meet, and the conversation, on a QUIC
 * stream of its own.
 *
 * Life: gn_sync_new .. gn_sync_close, gn_sync_free when the alarms are closed. Borrows env and store.
 * Threads: the loop's; signatures of many entries are checked on workers. Purity: none.
 */
#ifndef GN_NODE_SPACES_SYNC_H
#define GN_NODE_SPACES_SYNC_H

#include <stdbool.h>

#include "node/spaces/env.h"
#include "node/spaces/members.h"
#include "node/spaces/revoke.h"
#include "node/spaces/store.h"

struct gn_sync;
struct gn_sync_space; /* what it knows of one space */

/* Answers members from now on. NULL: no memory. */
struct gn_sync *gn_sync_new(const struct gn_spaces_env *env, struct gn_spaces_store *store);
/* Ends all conversations, and begins none any more. */
void gn_sync_close(struct gn_sync *s);
void gn_sync_free(struct gn_sync *s); /* NULL is fine */
/* Meets members that are due, ends conversations that are silent, asks lost members whether they are back. */
void gn_sync_tick(struct gn_sync *s);

/* Borrows all three. NULL: no memory. */
struct gn_sync_space *gn_sync_add(struct gn_sync *s, struct gn_replica *replica, struct gn_members *members,
                                  struct gn_revocations *revocations);
/* Ends its conversations: this node leaves the space. */
void gn_sync_leave(struct gn_sync_space *sp);
/* Does a conversation still use replica and members? */
bool gn_sync_is_busy(const struct gn_sync_space *sp);
void gn_sync_remove(struct gn_sync_space *sp); /* when it is not busy */

/* Some member is being met, and may bring something. */
bool gn_sync_is_hearing(const struct gn_sync_space *sp);
/* The last thing about it that a person should know; "". */
const char *gn_sync_error(const struct gn_sync_space *sp);

#endif
