/* node/spaces/rekey/epochs.h - stores the rekeys of one replica, and gives the replica the keys that follow from them.
 *
 * All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_SPACES_REKEY_EPOCHS_H
#define GN_NODE_SPACES_REKEY_EPOCHS_H

#include "node/spaces/replica/store.h"
#include "overlay/spaces/epoch.h"

struct gn_epochs;

/* Called when records were added, or with `fresh` NULL when the read key was suspended or resumed. `fresh` holds the
 * added records, and `is_new_key` is false if this node had joined with the resulting read key already. */
typedef void (*gn_epochs_changed_fn)(void *owner, const struct gn_kv_epochs *fresh, bool is_new_key);

/* Loads the records of `replica`, which must outlive the result. Returns NULL if there is no memory. */
struct gn_epochs *gn_epochs_new(const struct gn_spaces_env *env, struct gn_replica *replica,
                                gn_epochs_changed_fn changed, void *owner);
void gn_epochs_free(struct gn_epochs *ep); /* `ep` may be NULL. */

const struct gn_kv_epochs *gn_epochs_records(const struct gn_epochs *ep);
/* Returns true if this node has joined a rekeyed space, and has not received the records yet. */
bool gn_epochs_are_missing(const struct gn_epochs *ep);

/* Commits verified records with their secrets, switches the replica to the new keys, and calls `changed`. Takes the
 * records and empties `fresh`, also after an error. Returns GN_E_STALE if the records are known or would weaken the key
 * of this node's ticket. Other errors are GN_E_LIMIT and those of the store. After an error, nothing has changed. */
GN_MUST_CHECK enum gn_err gn_epochs_commit(struct gn_epochs *ep, struct gn_kv_epochs *fresh);
/* Works like gn_epochs_commit for records from a member. If they cannot be stored, the old read key is suspended. */
GN_MUST_CHECK enum gn_err gn_epochs_adopt(struct gn_epochs *ep, struct gn_kv_epochs *fresh);
/* Frees the bytes of the records in `set`, and empties it. */
void gn_epochs_discard(struct gn_kv_epochs *set, const struct gn_alloc *alloc);

/* Records that a member has withheld the record `id`. The read key is suspended until this node has that record. */
void gn_epochs_note_withheld(struct gn_epochs *ep, const struct gn_id *id);
/* Returns true if a record is withheld, unless this node is just presenting a new ticket. */
bool gn_epochs_is_removed(const struct gn_epochs *ep);
/* Returns true if the records say that the node `remover` refuses `device` beyond the space. `set` may be NULL. */
bool gn_epochs_is_removed_by(const struct gn_kv_epochs *set, const struct gn_id *device, const struct gn_id *remover);

/* Call this before the permissions of another ticket are added to the replica. A newer read key in the ticket does not
 * replace the current key, but entitles this node to the records. Returns the errors of the store. */
GN_MUST_CHECK enum gn_err gn_epochs_offer(struct gn_epochs *ep, const struct gn_kv_ticket *ticket);
const uint8_t *gn_epochs_offered_key(const struct gn_epochs *ep); /* Returns that key, or NULL. */

/* Commits the hashes of the read keys that rekeys have replaced. They outlast the replica, and suspend the key of a
 * later join with an old ticket. Call this before leaving the space. Returns the errors of the store. */
GN_MUST_CHECK enum gn_err gn_epochs_save_replaced_keys(struct gn_epochs *ep);

/* Returns the key that has replaced the retired key `writer`, or else `writer` itself. */
struct gn_id gn_epochs_current_writer(const struct gn_epochs *ep, const struct gn_id *writer);
bool gn_epochs_is_successor(const struct gn_kv_epochs *set, const struct gn_id *writer); /* `set` may be NULL. */

#endif
