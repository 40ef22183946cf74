/* node/spaces/write/announce.h - distributes the changes of a space to members by gossip, to non-members through the
 * DHT, and to local watches.
 *
 * All functions must be called on the event loop's thread. To shut down, call gn_announce_close, and call
 * gn_announce_free after the alarms have been closed.
 */
#ifndef GN_NODE_SPACES_WRITE_ANNOUNCE_H
#define GN_NODE_SPACES_WRITE_ANNOUNCE_H

#include "node/spaces/env.h"
#include "node/spaces/members/members.h"
#include "node/spaces/replica/store.h"
#include "node/spaces/sync/first_sync.h"
#include "rpc/api/api.h"
#include "rpc/api/kv_watch.h"

struct gn_announce;
struct gn_rekeying;
struct gn_announce_space; /* The announcer's state for one space. */

/* Creates the announcer, which borrows `env` and `store`. Returns NULL if there is no memory. */
struct gn_announce *gn_announce_new(const struct gn_spaces_env *env, struct gn_spaces_store *store);
/* Ends all watches, cancels all DHT puts and leaves all topics. */
void gn_announce_close(struct gn_announce *a);
void gn_announce_free(struct gn_announce *a); /* `a` may be NULL. */
/* Distributes the changes that have been committed to disk. */
void gn_announce_committed(struct gn_announce *a);
/* Prepares the gossip for the changes that the next gn_announce_committed covers. No batch may be open. */
void gn_announce_submitted(struct gn_announce *a);
/* Saves the progress of DHT publishing, and starts the DHT puts that are due. */
void gn_announce_tick(struct gn_announce *a);

/* Adds a space and joins its gossip topic, unless the replica is unshared. Borrows all arguments. Returns NULL if there
 * is no memory. */
struct gn_announce_space *gn_announce_add(struct gn_announce *a, struct gn_replica *replica, struct gn_members *members,
                                          const struct gn_first_sync *first_sync, struct gn_rekeying *rekeying);
/* Publishes that this node has deleted its replica, so that no purge waits for the node. */
void gn_announce_left(struct gn_announce_space *sp);
/* Publishes that this node will not return. The members that receive the message forget the node. */
void gn_announce_departure(struct gn_announce_space *sp);
/* Ends the space's watches and leaves its topic. Call this when the node leaves the space. */
void gn_announce_leave(struct gn_announce_space *sp);
/* Returns true if a DHT put for the space is still in progress. */
bool gn_announce_is_busy(const struct gn_announce_space *sp);
void gn_announce_remove(struct gn_announce_space *sp); /* Frees `sp`, for which gn_announce_is_busy must be false. */

/* Moves to the gossip topic of the replica's current read key, after a rekey or after the replica has become shared. */
void gn_announce_rejoin(struct gn_announce_space *sp);
const struct gn_id *gn_announce_topic(const struct gn_announce_space *sp); /* Returns the id of the gossip topic. */
/* Records a local write, which is sent to the members after it has been committed. */
void gn_announce_wrote(struct gn_announce_space *sp, uint64_t first_change);
/* Excludes the writes of the open batch from gossip. The caller must deliver all of them to the members. */
void gn_announce_skip_gossip(struct gn_announce_space *sp);
/* Returns the last change of the latest commit whose batches were too large for gossip, or 0. The caller must deliver
 * the writes up to that change to the members. */
uint64_t gn_announce_left_to_pushes(const struct gn_announce_space *sp);
/* Marks the space as public, as part of the store's open write batch. From then on, the owner's node also publishes
 * the entries in the DHT. */
GN_MUST_CHECK enum gn_err gn_announce_make_public(struct gn_announce_space *sp);
bool gn_announce_is_public(const struct gn_announce_space *sp);
/* Publishes a DHT tombstone for an entry that is about to be removed, if this node owns the space and the space is
 * public. Returns GN_E_AGAIN if too many puts are in progress. */
GN_MUST_CHECK enum gn_err gn_announce_end_entry(struct gn_announce_space *sp, const struct gn_kv_entry *e);

/* Starts a watch as gn_watches_add does. If `sp` is NULL, the watch is on the node's own space. */
void gn_announce_watch(struct gn_announce *a, struct gn_announce_space *sp, struct gn_api_call *call,
                       const struct gn_api_kv_watch_request *req);
/* Starts a watch on the default space before that space exists. gn_announce_adopt_watches moves such watches to `sp`,
 * which must have no entries yet. */
void gn_announce_watch_early(struct gn_announce *a, struct gn_api_call *call,
                             const struct gn_api_kv_watch_request *req);
void gn_announce_adopt_watches(struct gn_announce_space *sp);
/* Reports a change in the node's own space to its watches. See gn_spaces_tell_own. */
void gn_announce_own(struct gn_announce *a, const struct gn_api_kv_change *change);

/* Returns the last change that has reached both the DHT and the watches, or UINT64_MAX if neither needs the changes. */
uint64_t gn_announce_published(const struct gn_announce_space *sp);

#endif
