/* node/host/commands.h - queues a host's DHT commands until the overlay has capacity, and routes their events. */
#ifndef GN_NODE_HOST_COMMANDS_H
#define GN_NODE_HOST_COMMANDS_H

#include "base/alloc.h"
#include "overlay/overlay.h"

/* Maximum number of unfinished commands with GN_CMDF_UPKEEP. A further one is refused, so these commands never form a
 * queue, and leave the overlay's capacity to the operations of users. */
#define GN_UPKEEP_MAX 8U

struct gn_host_commands;

/* The callbacks must not call this module. */
struct gn_host_commands_config {
    const struct gn_alloc *alloc;
    /* Passes a command to the overlay. If the result is GN_E_FULL, the command stays in the queue. */
    enum gn_err (*step)(void *owner, struct gn_input *in);
    /* Called before the first attempt to start a command. Returns true to receive an event for every hop. */
    bool (*on_command)(void *owner, const struct gn_command *command);
    /* Receives each event before the operation's own callback does. */
    void (*on_event)(void *owner, enum gn_command_type type, const struct gn_op_event *event);
    void *owner;
};

/* Creates an empty queue. Returns GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_host_commands_new(struct gn_host_commands **out,
                                               const struct gn_host_commands_config *config);
/* Frees `c`, which may be NULL, without calling any callback. */
void gn_host_commands_free(struct gn_host_commands *c);

/* Queues a copy of `command`, and stores the operation's id in *op. `fn` may be NULL. Returns GN_E_FULL beyond 4,096
 * operations or GN_UPKEEP_MAX background lookups, or GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_host_commands_add(struct gn_host_commands *c, gn_op_id *op,
                                               const struct gn_command *command,
                                               void (*fn)(void *data, const struct gn_op_event *event), void *data);
/* If the command is still queued, makes the next gn_host_commands_run end it with GN_E_CANCELLED. */
void gn_host_commands_cancel(struct gn_host_commands *c, gn_op_id op);
/* Passes no further event to the callback of the operation. */
void gn_host_commands_detach(struct gn_host_commands *c, gn_op_id op);
/* Ends all operations with GN_E_CANCELLED, so that no caller waits forever. */
void gn_host_commands_cancel_all(struct gn_host_commands *c);

/* Returns the time at which gn_host_commands_run is due, or GN_TIME_NEVER if the queue is empty. */
gn_time_us gn_host_commands_deadline(const struct gn_host_commands *c);
/* Returns true if that deadline has been reached. */
bool gn_host_commands_is_due(const struct gn_host_commands *c);
/* Passes the queued commands to the overlay, in order. If the overlay runs too many operations, the remaining commands
 * stay in the queue until they are cancelled or time out. */
void gn_host_commands_run(struct gn_host_commands *c);
/* Passes an event to `on_event` and to the operation's callback. The operation is removed at GN_OPEV_DONE. */
void gn_host_commands_notify(struct gn_host_commands *c, const struct gn_op_event *event);

#endif
