/* node/spaces/locks/locks.h - the calls that use the locks of a space, and change or describe its voters.
 *
 * node/spaces/spaces.h states the rules for calls. All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_SPACES_LOCKS_LOCKS_H
#define GN_NODE_SPACES_LOCKS_LOCKS_H

#include "node/spaces/locks/lock_driver.h"
#include "rpc/api/replicas.h"

struct gn_locks;

struct gn_locks *gn_locks_new(const struct gn_lock_parts *parts); /* Returns NULL if there is no memory. */
/* Fails all calls with GN_E_CLOSED, and calls gn_lock_driver_close. The held locks then lapse. */
void gn_locks_close(struct gn_locks *l, bool is_leaving);
void gn_locks_free(struct gn_locks *l); /* `l` may be NULL. */
void gn_locks_tick(struct gn_locks *l);

/* Reports a struct gn_api_lock_held when the lock is acquired or renewed, and succeeds after gn_locks_release. If the
 * call is cancelled or fails after such a report, the lock stays taken until the last reported time. The errors are:
 * - GN_E_UNSUPPORTED: the space has no voters.
 * - GN_E_EXISTS or GN_E_CONFLICT: with req->once, the key marks a started job, or has another value.
 * - GN_E_EXPIRED: the lock was lost.
 * - GN_E_TIMEOUT, GN_E_REFUSED, GN_E_INVALID, GN_E_LIMIT, and the errors of a write. */
void gn_locks_acquire(struct gn_locks *l, struct gn_api_call *call, const struct gn_api_lock_request *req);
/* Finishes `call` before it returns. Fails with GN_E_NOT_FOUND if this node does not have that lock and secret. */
void gn_locks_release(struct gn_locks *l, struct gn_api_call *call, const struct gn_api_lock_release *req);

/* Makes the nodes in `request` the voters, and finishes `call` without a result. Ignores request->owner. The change
 * continues if the call is cancelled, because locks are unavailable while a change is unfinished. */
void gn_locks_set_voters(struct gn_locks *l, struct gn_api_call *call, const struct gn_voter_change_request *request);

bool gn_locks_has_voters(struct gn_locks *l);
/* Sets list->voters from the voters' last replies, with the names that the members in `list` have. Asks the voters
 * again. list->pending counts the missing replies only if some call has set `is_awaited` for that query, so that a
 * client's polling ends. */
void gn_locks_list_voters(struct gn_locks *l, struct gn_api_members *list, bool is_awaited);
/* Sets list->voters for a caller that repeats this call and never waits. A voter gets the replies to the previous
 * query, and asks again. Any other node gets unknown states, so that a large fleet does not load its voters. */
void gn_locks_sample_voters(struct gn_locks *l, struct gn_api_members *list);
/* Sets list->voters from the replies that have ended a change. Call this when gn_locks_set_voters reports success. */
void gn_locks_list_new_voters(struct gn_locks *l, struct gn_api_members *list);

struct gn_locks_listing {
    struct gn_api_lock items[GN_API_LOCKS_LISTED_MAX];
    char names[GN_API_LOCKS_LISTED_MAX][GN_KV_ENTRY_KEY_MAX + 1U];
};
/* Works like gn_locks_list_voters, and also sets list->locks, which then borrows `held`. */
void gn_locks_describe(struct gn_locks *l, struct gn_api_members *list, struct gn_locks_listing *held, bool is_awaited);

#endif
