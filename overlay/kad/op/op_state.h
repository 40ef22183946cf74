/* overlay/kad/op/op_state.h - the interface between the files of the DHT operations.
 *
 * Each file calls only the files that precede it here, and op.c calls all of them.
 */
#ifndef GN_OVERLAY_KAD_OP_OP_STATE_H
#define GN_OVERLAY_KAD_OP_OP_STATE_H

#include "overlay/kad/kad.h"
#include "overlay/kad/op/op.h"
#include "overlay/msg/msg.h"

/* Upper limit of an operation's timeout on a slow network. It is below the 30 s for which the command line waits for
 * a result. */
#define GN_OP_SLOW_MAX_US GN_SECONDS(28)

/* An operation's assessment of the value in a lookup reply. */
enum gn_op_value {
    GN_OP_VALUE_NONE,
    GN_OP_VALUE_GOOD,
    GN_OP_VALUE_INVALID, /* The reply is malformed or contains an invalid record. */
    GN_OP_VALUE_BIG,     /* The value is too large for a datagram and must be requested on a stream. */
};

/* The behaviour of one type of command. A type reaches only the states whose hooks it defines. */
struct gn_op_hooks {
    enum gn_err (*start)(struct gn_kad *k, struct gn_op *op);
    enum gn_op_value (*value)(struct gn_kad *k, struct gn_op *op, unsigned slot, const struct gn_msg_reply *reply);
    /* Called after the node in `slot` has replied to the lookup. May be NULL. */
    void (*answered)(struct gn_kad *k, struct gn_op *op, unsigned slot);
    /* Returns true if the lookup may finish early. Called after each reply and timeout. May be NULL. */
    bool (*is_enough)(const struct gn_op *op);
    void (*found)(struct gn_kad *k, struct gn_op *op); /* Called when the lookup has finished. */
    void (*local)(struct gn_kad *k, struct gn_op *op, const struct gn_store_answer *answer);
    void (*single)(struct gn_kad *k, struct gn_op *op, const struct gn_call *call, const struct gn_msg_reply *reply);
    /* Returns true if the operation succeeds when it reaches its deadline. */
    bool (*has_result)(const struct gn_op *op);
    bool has_lookup; /* The DONE event lists the closest nodes. */
};

/* ---- op_state.c ---- */

/* Returns true if `copies` is less than half of the number of other nodes that should store a record. That number is
 * derived from the routing table, because a lookup during an outage finds too few nodes. */
bool gn_op_are_too_few(const struct gn_kad *k, size_t copies);
/* Reports to the publisher whether enough nodes store the record. This happens when the caller gets its result,
 * because the node may be stopped right afterwards, and again when the last write has finished. */
void gn_op_report_copies(struct gn_kad *k, struct gn_op *op, bool finished);
/* Sends a request to the local store, and saves its number in op->req. Returns GN_E_FULL or GN_E_NO_MEMORY on
 * failure. */
enum gn_err gn_op_request_store(struct gn_kad *k, struct gn_op *op, struct gn_store_request *request);
bool gn_op_is_write(const struct gn_op *op);
/* Returns NULL if the operation has finished. */
struct gn_op *gn_op_at(const struct gn_kad *k, uint32_t handle);
/* Emits an event for the operation's caller. Does nothing if the operation has no id. */
void gn_op_emit(struct gn_kad *k, const struct gn_op *op, struct gn_op_event *event);
/* Emits the DONE event, at most once. The operation can continue in the background without an id. */
void gn_op_report_done(struct gn_kad *k, struct gn_op *op, enum gn_err err);
void gn_op_free(struct gn_kad *k, struct gn_op *op);
/* Finishes an operation: emits the DONE event if necessary, notifies the publisher, and frees the operation. */
void gn_op_done(struct gn_kad *k, struct gn_op *op, enum gn_err err);
/* Replaces the operation's record with a copy of `record`. On GN_E_NO_MEMORY, the previous record remains. */
enum gn_err gn_op_set_record(struct gn_kad *k, struct gn_op *op, struct gn_slice record);
/* Retries shortly, because this node lacks the resources to send a query. The wait extends a default timeout. */
void gn_op_await_capacity(struct gn_kad *k, struct gn_op *op);

/* ---- op_lookup.c ---- */

/* Returns true if writes may start before the lookup has finished. A compare-and-set or a fixed number of replicas
 * rules this out. */
bool gn_op_may_write_early(const struct gn_kad *k, const struct gn_op *op);
/* Returns the radius within which the lookup queries every node. It is 0 for a FIND, which needs only the closest
 * nodes. */
uint32_t gn_op_lookup_reach(const struct gn_kad *k, const struct gn_op *op);
/* Configures and starts the lookup of op->target. */
void gn_op_lookup_begin(struct gn_kad *k, struct gn_op *op, uint8_t method, bool want_token);
/* Discards the cached nodes of the key's region, which are outdated, and starts a normal lookup for the key. */
void gn_op_lookup_restart(struct gn_kad *k, struct gn_op *op);

/* ---- op_write.c ---- */

/* Decides whether the write phase is complete, and then reports or finishes the operation. */
void gn_op_write_settle(struct gn_kad *k, struct gn_op *op);
/* Counts all pending writes as missed, and then works like gn_op_write_settle. */
void gn_op_write_give_up(struct gn_kad *k, struct gn_op *op);
/* Handles a write that could not be sent. After a shortage of this node's own resources, the write stays pending. */
void gn_op_write_unsent(struct gn_kad *k, struct gn_op *op, struct gn_lookup_node *n, enum gn_err err);
/* Returns true if other nodes have refused a caller's put for their quota, and none has stored it. The local copy is no
 * success then, because a reader gives up after the replies of the other holders. */
bool gn_op_write_is_over_quota(const struct gn_op *op);
/* Returns true if a caller's put must wait for slow nodes, because the `copies` on other nodes are too few for the
 * network or for the caller. An isolated node does not wait. */
bool gn_op_write_needs_copies(const struct gn_kad *k, const struct gn_op *op, size_t copies);
/* Starts the write to the node in `slot` of the lookup. */
void gn_op_write_to(struct gn_kad *k, struct gn_op *op, unsigned slot);
/* Sends a few of the deferred writes. Each reply releases more, so the rate follows the capacity that becomes free. */
void gn_op_write_resume(struct gn_kad *k, struct gn_op *op);
/* Handles the write status in a lookup reply, if the query carried the record. `reply` is NULL if it was invalid. */
void gn_op_write_lookup_replied(struct gn_kad *k, struct gn_op *op, unsigned slot, const struct gn_msg_reply *reply);
/* `reply` is NULL if the reply was invalid. */
void gn_op_write_replied(struct gn_kad *k, struct gn_op *op, unsigned slot, const struct gn_msg_reply *reply);
void gn_op_write_stalled(struct gn_kad *k, struct gn_op *op, unsigned slot, const struct gn_call *call);
/* Sends a request to read or write the operation's record in the local store. */
enum gn_err gn_op_write_request_local(struct gn_kad *k, struct gn_op *op, enum gn_store_op what);
void gn_op_write_local_replied(struct gn_kad *k, struct gn_op *op, const struct gn_store_answer *answer);
/* Starts a write to each node that should store the record and has not been sent it yet. */
void gn_op_write_begin(struct gn_kad *k, struct gn_op *op);
/* Writes the record to a node that has just replied to the running lookup, if the node is very likely to be among
 * those that store it. */
void gn_op_write_early(struct gn_kad *k, struct gn_op *op, unsigned slot);
/* Starts the read repair, which writes the best record to those of the k closest nodes that have an older record or
 * none. */
void gn_op_write_repair(struct gn_kad *k, struct gn_op *op);

/* ---- op_advance.c ---- */

/* Extends an unsuccessful read to more distant nodes, once, if the network has grown recently (growth.h). Returns
 * false if the lookup is not extended. */
bool gn_op_advance_widen(struct gn_kad *k, struct gn_op *op);
/* Sends the next queries of the lookup, or finishes the lookup. */
void gn_op_advance(struct gn_kad *k, struct gn_op *op);
void gn_op_advance_replied(struct gn_kad *k, struct gn_op *op, const struct gn_call *call,
                           const struct gn_msg_reply *reply);

/* ---- op_find.c ---- */

extern const struct gn_op_hooks gn_op_find_hooks;
extern const struct gn_op_hooks gn_op_ping_hooks;
extern const struct gn_op_hooks gn_op_bootstrap_hooks;

/* ---- op_get.c ---- */

extern const struct gn_op_hooks gn_op_get_hooks;
/* Records a read error of the local store, so that it is not reported as "not found". `answer` is NULL if the store
 * was too slow. */
void gn_op_get_note_local(struct gn_op *op, const struct gn_store_answer *answer);
/* Returns the error for a read that found nothing. The result is GN_E_NOT_FOUND only if the local store and the
 * closest nodes were able to check. */
enum gn_err gn_op_get_missing_error(const struct gn_op *op);
/* Reads the local store, and passes the response to the hook `local`, or NULL if the store is slow. */
void gn_op_get_read_local(struct gn_kad *k, struct gn_op *op, enum gn_store_op what, uint32_t limit);

/* ---- op_providers.c ---- */

extern const struct gn_op_hooks gn_op_providers_hooks;
extern const struct gn_op_hooks gn_op_providers_page_hooks; /* These hooks serve GN_CMDF_NEXT_PAGES. */

/* ---- op_put.c ---- */

extern const struct gn_op_hooks gn_op_republish_hooks;
/* Validates the record of a PUT and copies it into the operation. With GN_CMDF_KEEP, it may also be passed to the
 * publisher. */
enum gn_err gn_op_put_prepare(struct gn_kad *k, struct gn_op *op, struct gn_slice record);
extern const struct gn_op_hooks gn_op_put_hooks;

#endif
