/* node/spaces/announce.h - tells others of what has changed in the spaces: members by gossip, strangers by the DHT, and
 * watches at this node.
 *
 * Life: gn_announce_new .. gn_announce_close, gn_announce_free when the alarms are closed. Borrows env and store.
 * Threads: the loop's. Purity: none.
 */
#ifndef GN_NODE_SPACES_ANNOUNCE_H
#define GN_NODE_SPACES_ANNOUNCE_H

#include <stdbool.h>

#include "node/spaces/env.h"
#include "node/spaces/members.h"
#include "node/spaces/store.h"
#include "rpc/api/api.h"
#include "rpc/api/spaces.h"

struct gn_announce;
struct gn_announce_space; /* what it knows of one space */

/* NULL: no memory. */
struct gn_announce *gn_announce_new(const struct gn_spaces_env *env, struct gn_spaces_store *store);
/* Ends watches and puts, leaves the topics. */
void gn_announce_close(struct gn_announce *a);
void gn_announce_free(struct gn_announce *a); /* NULL is fine */
/* Something has changed on the disk, and no batch is open. */
void gn_announce_committed(struct gn_announce *a);
/* Puts into the DHT what is due again. */
void gn_announce_tick(struct gn_announce *a);

/* Joins its topic. Borrows both. NULL: no memory. */
struct gn_announce_space *gn_announce_add(struct gn_announce *a, struct gn_replica *replica,
                                          struct gn_members *members);
/* Ends its watches and leaves its topic: this node leaves the space. */
void gn_announce_leave(struct gn_announce_space *sp);
/* Does a put still use it? */
bool gn_announce_is_busy(const struct gn_announce_space *sp);
void gn_announce_remove(struct gn_announce_space *sp); /* when it is not busy */

/* This node's user wrote: members hear of it when it is on the disk. */
void gn_announce_wrote(struct gn_announce_space *sp);
/* Its entries lie in the DHT, too, from now on, put there by its owner's node. Into the open batch. */
GN_MUST_CHECK enum gn_err gn_announce_make_public(struct gn_announce_space *sp);
bool gn_announce_is_public(const struct gn_announce_space *sp);
/* An entry that is about to be removed ends there, too, if this node placed it. AGAIN: too many end just now. */
GN_MUST_CHECK enum gn_err gn_announce_end_entry(struct gn_announce_space *sp, const struct gn_kv_entry *e);

/* Takes the call. sp NULL: the node's own space. */
void gn_announce_watch(struct gn_announce *a, struct gn_announce_space *sp, struct gn_api_call *call,
                       const struct gn_api_kv_watch *req);
/* As gn_spaces_tell_own. */
void gn_announce_own(struct gn_announce *a, const struct gn_api_kv_change *change);

#endif
