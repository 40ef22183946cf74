/* node/spaces/replica/repair.h - brings the replicas back after their store has found damage
 * (storage/spaces/lmdb_repair.h).
 *
 * A replica that may have lost rows stays usable, but counts as damaged until a sync has refilled it or the user has
 * accepted the loss. A replica that has lost its ticket or its grants is locked. The node does not load it, and thus
 * does not serve it, until the user joins the space again. A locked replica without entries is lost, because nothing
 * identifies its space. The node reports that loss until the user deletes "damaged.mdb".
 */
#ifndef GN_NODE_SPACES_REPLICA_REPAIR_H
#define GN_NODE_SPACES_REPLICA_REPAIR_H

#include "node/spaces/members/members.h"
#include "node/spaces/replica/store.h"

#define GN_REPAIR_DAMAGED "damage on this node's disk may have removed keys, and no member has refilled the replica yet"

/* The state of repair.c for one replica. */
struct gn_repair {
    struct gn_replica *replica;
    struct gn_members *members;
    enum { GN_REPAIR_INTACT, GN_REPAIR_REGROUPING, GN_REPAIR_REFILLING } phase;
    bool is_rewound;  /* True if only the end of the log was lost. */
    gn_time_us since; /* The time of the last attempt to regroup. */
};

/* Repairs the store if a read has found damage and `*retry_at` has passed. Returns true if it did. */
bool gn_repair_store(struct gn_spaces_store *store, gn_time_us *retry_at, const struct gn_spaces_env *env);

/* Reads the replica's state, and starts the refill if it is damaged. Call this again after gn_repair_store. Borrows
 * `replica` and `members`. */
void gn_repair_load(struct gn_repair *r, struct gn_replica *replica, struct gn_members *members);
void gn_repair_tick(struct gn_repair *r);
bool gn_repair_is_damaged(const struct gn_repair *r);
/* Returns true if a damaged replica may be used as it is, because it has an intact earlier state of the space, and
 * knows no member that could have a later state. */
bool gn_repair_is_usable(const struct gn_repair *r);
/* Works like gn_repair_is_damaged, but reads the stored state. */
bool gn_repair_is_marked(const struct gn_replica *replica);
/* Records on disk that the replica no longer waits for a refill. Does nothing if it does not wait. */
GN_MUST_CHECK enum gn_err gn_repair_accept(struct gn_repair *r);

size_t gn_repair_count_locked(struct gn_spaces_store *store); /* Does not count lost replicas. */
bool gn_repair_has_lost_space(struct gn_spaces_store *store);
/* Returns the number of the locked replica of `space`, or 0 if there is none. */
uint32_t gn_repair_find_locked(struct gn_spaces_store *store, const struct gn_id *space);

#endif
