/* node/api/periodic.h - a control API call that repeats one DHT command until it is cancelled or the node stops.
 *
 * All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_API_PERIODIC_H
#define GN_NODE_API_PERIODIC_H

#include "node/state.h"

struct gn_api_periodic;

struct gn_api_periodic_type {
    /* The caller's struct starts with a struct gn_api_periodic, and `release` must call gn_api_periodic_release. */
    struct gn_wait_kind kind;
    size_t max;           /* The maximum number of concurrent calls. */
    const char *too_many; /* The error message for a further call. */
    /* Receives the events of the command. On GN_OPEV_DONE, it must set the alarm `next` or end the wait. */
    void (*on_event)(struct gn_api_periodic *p, const struct gn_op_event *event);
};

struct gn_api_periodic {
    struct gn_wait wait;
    struct gn_node *node;
    struct gn_alarm next; /* Runs the command again. */
    /* The remaining fields are private. */
    const struct gn_api_periodic_type *type;
    struct gn_command command;
    gn_op_id running;
};

/* Schedules the first run of `command`, and returns the caller's struct with its other fields zeroed. On an error,
 * fails the call and returns NULL. */
void *gn_api_periodic_start(struct gn_node *n, struct gn_api_call *call, const struct gn_api_periodic_type *type,
                            const struct gn_command *command);
/* Stops the command and its repetition. */
void gn_api_periodic_release(struct gn_wait *w);
/* Counts the running calls of `type` whose command has this target, or any target if `target` is NULL. */
size_t gn_api_periodic_count(const struct gn_node *n, const struct gn_api_periodic_type *type,
                             const struct gn_id *target);

#endif
