/* node/api/periodic.h - a control API call that repeats one DHT command until it is cancelled or the node stops.
 *
 * All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_API_PERIODIC_H
#define GN_NODE_API_PERIODIC_H

#include "node/state.h"

struct gn_api_periodic;

struct gn_api_periodic_type {
    size_t size;          /* The size of the caller's struct, which starts with a struct gn_api_periodic. */
    size_t max;           /* The maximum number of concurrent calls. */
    const char *too_many; /* The error message for a further call. */
    /* Receives the events of the command. On GN_OPEV_DONE, it must set the alarm `next` or fail the call. */
    void (*on_event)(struct gn_api_periodic *p, const struct gn_op_event *event);
    void (*fini)(struct gn_api_periodic *p); /* Optional cleanup before the struct is freed. */
};

struct gn_api_periodic {
    struct gn_node *node;
    struct gn_api_call *call;
    struct gn_alarm next; /* Runs the command again. */
    /* The remaining fields are private. */
    const struct gn_api_periodic_type *type;
    struct gn_command command;
    struct gn_node_activity activity;
    struct gn_group group;
    gn_op_id running;
};

/* Schedules the first run of `command`, and returns the caller's struct with its other fields zeroed. On an error,
 * fails the call and returns NULL. */
void *gn_api_periodic_start(struct gn_node *n, struct gn_api_call *call, const struct gn_api_periodic_type *type,
                            const struct gn_command *command);
/* Ends the call with an error. `p` must not be used afterwards. */
void gn_api_periodic_fail(struct gn_api_periodic *p, enum gn_err err, const char *detail);
/* Counts the running calls of `type` whose command has this target, or any target if `target` is NULL. */
size_t gn_api_periodic_count(const struct gn_node *n, const struct gn_api_periodic_type *type,
                             const struct gn_id *target);

#endif
