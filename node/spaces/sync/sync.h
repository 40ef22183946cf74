/* node/spaces/sync/sync.h - runs sync sessions with other members, each on its own QUIC stream.
 *
 * All functions must be called on the event loop's thread. Signatures are verified in batches on worker threads. To
 * shut down, call gn_sync_close, and call gn_sync_free after the alarms have been closed.
 */
#ifndef GN_NODE_SPACES_SYNC_SYNC_H
#define GN_NODE_SPACES_SYNC_SYNC_H

#include "node/spaces/env.h"
#include "node/spaces/members/forgetting.h"
#include "node/spaces/members/members.h"
#include "node/spaces/rekey/rekey.h"
#include "node/spaces/rekey/revoke.h"
#include "node/spaces/replica/store.h"

struct gn_first_sync;
struct gn_sync;
struct gn_sync_space; /* The sync state of one space. */

/* Creates the service and starts accepting sessions. Borrows `env` and `store`. Returns NULL if there is no memory. */
struct gn_sync *gn_sync_new(const struct gn_spaces_env *env, struct gn_spaces_store *store);
/* Ends all sessions and stops accepting new sessions. */
void gn_sync_close(struct gn_sync *s);
void gn_sync_free(struct gn_sync *s); /* `s` may be NULL. */
/* Closes idle sessions, starts the sessions that are due, and pings unreachable members. */
void gn_sync_tick(struct gn_sync *s);

struct gn_sync_parts {
    struct gn_replica *replica;
    struct gn_members *members;
    struct gn_first_sync *first_sync;
    struct gn_revocations *revocations;
    struct gn_rekeying *rekeying;
    struct gn_forgetting *forgetting;
};

/* Adds a space. Borrows the modules in `parts`. Returns NULL if there is no memory. */
struct gn_sync_space *gn_sync_add(struct gn_sync *s, const struct gn_sync_parts *parts);
/* Ends the sessions of the space. Call this when the node leaves the space. */
void gn_sync_leave(struct gn_sync_space *sp);
/* Ends the running sessions of the space. Call this when the read key has changed. */
void gn_sync_interrupt(struct gn_sync_space *sp);
/* Returns true if a session still uses the space's replica and member table. */
bool gn_sync_is_busy(const struct gn_sync_space *sp);
void gn_sync_remove(struct gn_sync_space *sp); /* Frees `sp`, for which gn_sync_is_busy must be false. */

/* Returns true if a session of the space is running and has not stalled, so that entries may still arrive. */
bool gn_sync_is_hearing(const struct gn_sync_space *sp);
/* Returns a message for the user about the space's latest sync problem, or "" if there is no problem. */
const char *gn_sync_error(const struct gn_sync_space *sp);
/* Returns why this node last failed to store received entries, or "" if it never has. */
const char *gn_sync_store_error(const struct gn_sync_space *sp);
/* Continues the sessions that have paused because the store was congested. */
void gn_sync_resume(struct gn_sync *s);

#endif
