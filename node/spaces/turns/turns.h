/* node/spaces/turns/turns.h - makes the conditional operations of connected members behave as on one server.
 *
 * A member borrows the turn of some keys from the deciders (deciders.h), receives their latest entries, runs its
 * ordinary local writes, and returns the turn with its new entries. The outcome of a write is therefore known, unless
 * this node stands still for seconds in the middle of it (gn_turns_has_lapsed).
 *
 * A caller first tries gn_turns_hold. If that fails, it waits with gn_turns_wait, and tries again in the callback. It
 * must read and write in the same step as a successful gn_turns_hold. The turn returns by itself when the writes have
 * been submitted to the disk. All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_SPACES_TURNS_TURNS_H
#define GN_NODE_SPACES_TURNS_TURNS_H

#include "node/spaces/turns/channel.h"
#include "overlay/spaces/hidden.h"
#include "rpc/api/call.h"
#include "rpc/api/kv_replica.h"
#include "rpc/api/replicas.h"

#define GN_TURNS_WAITS_MAX 16384U /* Further calls of one space fail with GN_E_FULL. */
#define GN_TURNS_TIMEOUT_S 40U

struct gn_turns;

/* The moment at which a request has used a turn. It is zero if the request has needed none. */
struct gn_turn_use {
    uint64_t dated_ms; /* The request's writes must have this date, so that they lose against the next borrower's. */
    uint64_t lapses;
};

struct gn_turns_config {
    struct gn_replica *replica;
    struct gn_members *members;
    struct gn_channel *channel;
    /* Works like gn_writes_hidden. */
    enum gn_err (*write_hidden)(void *owner, const struct gn_kv_hidden_key *key, const struct gn_slice *value);
    void *owner;
};

/* Borrows the modules in `config`, and listens on the channel. Returns NULL if there is no memory. */
struct gn_turns *gn_turns_new(const struct gn_turns_config *config);
/* Fails the waiting calls and all later ones with GN_E_CLOSED, and stops lending. The running turns are returned. */
void gn_turns_stop(struct gn_turns *t);
/* Removes this node from the deciders. Call this once, when the node begins to stop. */
void gn_turns_withdraw(struct gn_turns *t);
void gn_turns_free(struct gn_turns *t); /* `t` may be NULL. No call may be waiting. */

/* Returns true if the caller may use the keys now, because this node has their turn or needs none. */
bool gn_turns_hold(struct gn_turns *t, const struct gn_api_kv_turn *req);
/* Describes the last successful gn_turns_hold. */
struct gn_turn_use gn_turns_last_use(const struct gn_turns *t);
/* Returns true if another member may have got the turn before it has received the writes of `use`. Call this before
 * acknowledging those writes. */
bool gn_turns_has_lapsed(struct gn_turns *t, struct gn_turn_use use);
/* Finishes `call` without a result, from the event loop, while this node has the turn. The call can be cancelled. Fails
 * with GN_E_TIMEOUT after req->timeout_s, which is at most 10 s for a plain write, or with the error that has kept the
 * node from storing a lender's entry. */
void gn_turns_wait(struct gn_turns *t, struct gn_api_call *call, const struct gn_api_kv_turn *req);

/* Call these two functions from the store's callbacks, before the next batch is opened. */
void gn_turns_submitted(struct gn_turns *t);
void gn_turns_committed(struct gn_turns *t);
void gn_turns_tick(struct gn_turns *t); /* Call this every second. */

/* Fills in out->turns, and the facts about turns of out->members. */
void gn_turns_describe(struct gn_turns *t, struct gn_api_replica *out);
bool gn_turns_is_decider(struct gn_turns *t, const struct gn_id *id);

#endif
