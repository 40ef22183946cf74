/* node/spaces/service.h - the functions of spaces.c that connect the spaces to the rest of the node.
 *
 * The rules at the top of spaces.h apply to these functions too.
 */
#ifndef GN_NODE_SPACES_SERVICE_H
#define GN_NODE_SPACES_SERVICE_H

#include "node/spaces/rekey/rekey_plan.h"
#include "node/spaces/spaces.h"
#include "rpc/api/kv_conflicts.h"
#include "rpc/api/kv_replica.h"
#include "rpc/api/kv_watch.h"
#include "rpc/api/rekey.h"
#include "rpc/api/replicas.h"

/* Borrows the named and the removed peers. Call this before the event loop runs. */
void gn_spaces_set_names(struct gn_spaces *s, struct gn_names *names);
/* Borrows the meter for the commits of spaces and folders. Call this before the event loop runs. */
void gn_spaces_set_meter(struct gn_spaces *s, struct gn_commit_meter *meter);
struct gn_commit_meter *gn_spaces_meter(const struct gn_spaces *s);
/* Lets syncs be compressed. Borrows `budget`, which may be NULL. Call this before the event loop runs. */
void gn_spaces_allow_compression(struct gn_spaces *s, const struct gn_budget *budget);
/* Treats concurrent writes of equal values as conflicts. Call this before the event loop runs. */
void gn_spaces_list_equal_writes(struct gn_spaces *s);

/* Returns the id of the default space, or gn_api_absent_space. Reads, listings, waits and watches accept both ids. */
struct gn_id gn_spaces_default(const struct gn_spaces *s);
bool gn_spaces_is_default(const struct gn_spaces *s, const struct gn_id *space);
/* Creates the default space and commits it, unless it exists. Returns the errors of gn_spaces_create, and fills `why`.
 */
GN_MUST_CHECK enum gn_err gn_spaces_create_default(struct gn_spaces *s, char why[GN_API_DETAIL_MAX]);

/* Returns the state of the replica, without touching the store. All fields are zero if this node is not a member. */
struct gn_api_replica_state gn_spaces_state(const struct gn_spaces *s, const struct gn_id *space);
/* Returns the module of first_sync.h for a space or folder, which is valid until the node leaves the space, or NULL. */
struct gn_first_sync *gn_spaces_first_sync(const struct gn_spaces *s, const struct gn_id *space);
/* Makes the marker (marker.h) show from now on whether the store has been opened. */
void gn_spaces_keep_marker(struct gn_spaces *s);
/* Waits for the replica's first sync, as gn_first_sync_wait does. */
void gn_spaces_await_first_sync(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_space_wait *req);
/* Returns a peer that has recently presented a read key that no replica of this node has, or NULL. */
const struct gn_id *gn_spaces_unmatched_peer(const struct gn_spaces *s);
/* Allows an incomplete or damaged replica to be used as it is, and finishes `call` without a result. */
void gn_spaces_allow_offline(struct gn_spaces *s, struct gn_api_call *call, const struct gn_id *space);

/* Works like gn_spaces_leave, and finishes `call` with a struct gn_api_space_left. If the unsent data cannot be saved
 * (unsent.h), the call fails and the node remains a member. */
void gn_spaces_leave_with(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_space_leave *req);

struct gn_spaces_storage {
    enum gn_err failure;  /* See gn_spaces_store_failure. */
    size_t locked;        /* The number of locked replicas (repair.h). */
    bool has_lost_space;  /* True if damage may have destroyed a whole replica (repair.h). */
    struct gn_id damaged; /* The first space or folder that waits for a refill, or zero. */
};
struct gn_spaces_storage gn_spaces_storage(const struct gn_spaces *s);
/* Starts to free the room of deleted and expired keys early. See gn_spaces_store_reclaim. */
void gn_spaces_reclaim(struct gn_spaces *s);

/* Describes the replicas of all spaces that are not reserved, without local names. Returns an array of `*len` items
 * that the caller frees, or NULL if there is no memory. */
struct gn_api_replica *gn_spaces_replicas(const struct gn_spaces *s, size_t *len);
/* Works like gn_forgetting_add, and finishes `call` without a result. */
void gn_spaces_forget_member(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_space_member *req);
/* Returns when this node last learned that an owner has forgotten a member, or 0. */
gn_time_us gn_spaces_scaled_down_at(const struct gn_spaces *s);

/* These two functions accept the id of a space or of a folder, and finish `call` with a struct gn_api_rekey_report, as
 * gn_rekeying_start and gn_rekeying_report do. */
void gn_spaces_rekey(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_rekey *req);
void gn_spaces_rekey_state(struct gn_spaces *s, struct gn_api_call *call, const struct gn_id *space);
/* Returns the space's module of rekey.h, which is valid until the node leaves the space, or NULL. */
struct gn_rekeying *gn_spaces_rekeying(const struct gn_spaces *s, const struct gn_id *space);

/* Returns true if gn_rekeying_owner_has_removed is true for any space or folder. */
bool gn_spaces_owner_has_removed(const struct gn_spaces *s, const struct gn_id *owner, const struct gn_id *device);
/* Returns true if gn_rekeying_exposes_member is true for any space or folder. */
bool gn_spaces_expose_member(const struct gn_spaces *s, const struct gn_id *peer, const struct gn_id *lost, size_t len);

/* Returns the space's module of space_topics.h. If this node cannot read the space, fails `call` and returns NULL. */
struct gn_space_topics *gn_spaces_need_topics(struct gn_spaces *s, struct gn_api_call *call, const struct gn_id *space);

/* These two functions work as gn_conflicts_list and gn_conflicts_dismiss do. */
void gn_spaces_list_conflicts(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_kv_conflict_list *req);
void gn_spaces_dismiss_conflicts(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_kv_dismiss *req);

/* Works like gn_spaces_write_key for a held key. The write is accepted however many writes are pending, because each
 * held key has at most one, and thousands of keys can be due or released at the same moment. */
void gn_spaces_write_held(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_kv_write_request *req,
                          bool del);

/* Sends the local writes to the members that can be reached, and calls `done` when they have confirmed them, or after
 * 1.5 seconds. Call this once, before gn_spaces_close. `s` may be NULL, and `done` may be called before this returns.
 */
void gn_spaces_flush(struct gn_spaces *s, void (*done)(void *data), void *data);

/* Replaces gn_spaces_flush for a node that will not return. Syncs each replica with a member that stays, asks the
 * members to forget this node, and calls `done` by `until`. That function must call gn_spaces_close. */
void gn_spaces_depart(struct gn_spaces *s, gn_time_us until, void (*done)(void *data), void *data);

/* Returns true if this node has a large space, and none of its spaces needs `peer` in particular. */
bool gn_spaces_can_spare(const struct gn_spaces *s, const struct gn_id *peer);

/* Writes nothing, and finishes `call` like a write when `req->wait` replicas have stored all writes that this node has
 * acknowledged. */
void gn_spaces_confirm_writes(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_kv_write_request *req);

/* Works like gn_spaces_get_key, but finishes `call` later instead of blocking if the key's state is not on disk yet. */
void gn_spaces_read(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_kv_get_request *req);
/* These two functions serve struct gn_api_peek_ops. */
bool gn_spaces_peek(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_kv_get_request *req);
void gn_spaces_await_disk(struct gn_spaces *s, struct gn_api_call *call);
/* Serves the operation `kv_revision`. */
GN_MUST_CHECK enum gn_err gn_spaces_revision(struct gn_spaces *s, uint64_t *out,
                                             const struct gn_api_kv_get_request *key);

/* These two functions serve the requests of rpc/api/kv_replica.h. */
void gn_spaces_count_replicas(struct gn_spaces *s, struct gn_api_call *call,
                              const struct gn_api_kv_count_replicas *req);
void gn_spaces_scan(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_kv_scan *req);

#endif
