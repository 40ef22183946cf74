/* node/spaces/rekey/rekey.h - the rekeys of one space: the owner's request, and the steps with which every member
 * follows.
 *
 * This module combines epochs.h, roster.h, epoch_exchange.h and rekey_plan.h. docs/design/access.md explains the
 * design. All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_SPACES_REKEY_REKEY_H
#define GN_NODE_SPACES_REKEY_REKEY_H

#include "node/spaces/rekey/epoch_exchange.h"
#include "node/spaces/rekey/rekey_plan.h"
#include "rpc/api/call.h"
#include "rpc/api/rekey.h"

#define GN_REKEYING_REMOVED \
    "the space was rekeyed without this node. Ask the owner for 'rekey --with', or join with a new ticket. " \
    "A removed device can use a new ticket only after 'restore --new-identity'"

struct gn_rekeying;

/* Loads the rekeys of `replica`, and borrows all arguments. `rekeyed` is called when the read key changes or is
 * suspended, and must end everything that the old key has admitted. Returns NULL if there is no memory. */
struct gn_rekeying *gn_rekeying_new(struct gn_epoch_server *server, struct gn_replica *replica,
                                    struct gn_members *members, void (*rekeyed)(void *owner), void *owner);
/* Completes a rekey that a crash has interrupted. Call this once, after the member table has been loaded. */
void gn_rekeying_resume(struct gn_rekeying *r);
/* Sets a second callback of the same kind, or removes it if `rekeyed` is NULL. */
void gn_rekeying_listen(struct gn_rekeying *r, void (*rekeyed)(void *owner), void *owner);
/* Fails the waiting calls with GN_E_CLOSED, and ends all streams. */
void gn_rekeying_close(struct gn_rekeying *r);
void gn_rekeying_free(struct gn_rekeying *r); /* `r` may be NULL. */
void gn_rekeying_tick(struct gn_rekeying *r, bool is_public);

/* Syncs with the members for a few seconds, and then plans or performs the rekey. After a rekey, waits a few seconds
 * for the members to learn of it. Finishes `call` with a struct gn_api_rekey_report. Fails with GN_E_REFUSED if this
 * node cannot rekey, GN_E_IN_USE if 8 calls are waiting, or an error of gn_rekey_plan_make. Calls run in turn. */
void gn_rekeying_start(struct gn_rekeying *r, struct gn_api_call *call, const struct gn_api_rekey *req, bool is_public);
/* Finishes `call` with a struct gn_api_rekey_report of the current state, before it returns. */
void gn_rekeying_report(struct gn_rekeying *r, struct gn_api_call *call, bool is_public);

bool gn_rekeying_is_removed(const struct gn_rekeying *r);
/* Works like gn_replica_refuses. */
bool gn_rekeying_refuses(const struct gn_rekeying *r, const struct gn_id *peer);
/* Returns true while the check of all entries should wait for the first sync after a rekey. That sync replaces old
 * entries that the check would otherwise remove, so that watchers see no deletion in between. */
bool gn_rekeying_delays_check(const struct gn_rekeying *r);
struct gn_roster *gn_rekeying_roster(const struct gn_rekeying *r);
/* Sets or clears the flag GN_ROSTER_LEFT of a member. */
void gn_rekeying_set_left(struct gn_rekeying *r, const struct gn_id *member, bool has_left);
/* Works like gn_roster_forget. */
bool gn_rekeying_forget(struct gn_rekeying *r, const struct gn_id *member);
/* Works like gn_roster_note_invited. */
void gn_rekeying_note_invited(struct gn_rekeying *r, const struct gn_id *member,
                              const struct gn_api_admission *invitation, bool is_single_use);
/* These two functions work like those of epochs.h. */
GN_MUST_CHECK enum gn_err gn_rekeying_save_replaced_keys(struct gn_rekeying *r);
GN_MUST_CHECK enum gn_err gn_rekeying_offer(struct gn_rekeying *r, const struct gn_kv_ticket *ticket);
/* Works like gn_epochs_current_writer. `writer` may also be the id of a member that has proved a writer key. */
struct gn_id gn_rekeying_current_writer(const struct gn_rekeying *r, const struct gn_id *writer);
/* Returns true if `owner` has proved the owner's key, and has removed `device` with `access remove`. */
bool gn_rekeying_owner_has_removed(const struct gn_rekeying *r, const struct gn_id *owner, const struct gn_id *device);
/* Returns true if an unreachable member may still sync with one of the `len` devices `lost`, and `peer` cannot know
 * that, because it is not a member. */
bool gn_rekeying_exposes_member(const struct gn_rekeying *r, const struct gn_id *peer, const struct gn_id *lost,
                                size_t len);
/* Returns true if a rekey has created the key only in case an absent member needs it, and no member is using it. */
bool gn_rekeying_is_unused_successor(const struct gn_rekeying *r, const struct gn_id *writer);
/* Works like gn_replica_erase, and also erases all predecessors and successors of `writer`. */
GN_MUST_CHECK enum gn_err gn_rekeying_erase(struct gn_rekeying *r, const struct gn_id *writer);

#endif
