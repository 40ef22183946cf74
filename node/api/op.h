/* node/api/op.h - a control API call that runs a sequence of overlay commands.
 *
 * gn_api_op_done and gn_api_op_fail finish the call and free the op. All functions must be called on the event
 * loop's thread.
 */
#ifndef GN_NODE_API_OP_H
#define GN_NODE_API_OP_H

#include "node/state.h"

struct gn_api_op;
typedef void (*gn_api_op_fn)(struct gn_api_op *op, const struct gn_op_event *event);

struct gn_api_op {
    struct gn_node *node;
    struct gn_api_call *call;
    gn_op_id running; /* The running overlay command, or 0. */
    gn_api_op_fn fn;
    struct gn_id target;
    struct gn_contact contact;
    void *extra;                          /* State of the specific operation. Freed together with the op. */
    void (*on_end)(struct gn_api_op *op); /* Optional cleanup, called just before the call finishes. */
};

/* Creates the state for running DHT commands on behalf of `call`. If memory runs out, fails the call and returns
 * NULL. */
struct gn_api_op *gn_api_op_new(struct gn_node *n, struct gn_api_call *call);
/* Starts an overlay command and passes its events to `fn`. On GN_OPEV_DONE, `fn` must finish the op or run another
 * command. Fails the op if the command cannot start. If the call is cancelled, the command ends with GN_E_CANCELLED. */
void gn_api_op_run(struct gn_api_op *op, const struct gn_command *command, gn_api_op_fn fn);
void gn_api_op_done(struct gn_api_op *op, const void *result);
void gn_api_op_fail(struct gn_api_op *op, enum gn_err err, const char *detail);

#endif
