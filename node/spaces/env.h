/* node/spaces/env.h - the node services and timers that the modules in node/spaces share.
 *
 * An alarm is a one-shot timer. A module sets an alarm to defer work, or to notify a higher module. Alarms fire from
 * the event loop, so a callback never interrupts another module. All alarms of a group live until gn_alarms_close
 * has completed. All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_SPACES_ENV_H
#define GN_NODE_SPACES_ENV_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/rng.h"
#include "node/host/host.h"
#include "node/topics/topics.h"

#define GN_ALARMS_MAX 8U
#define GN_ALARM_SOON_MS 20U /* A short delay, so that nearly simultaneous events are handled together. */

struct gn_alarm;
struct gn_alarms;

/* Services for the modules of node/spaces. Every pointer is borrowed and must outlive those modules. */
struct gn_spaces_env {
    uv_loop_t *loop;
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    struct gn_host *host;     /* The host, which must have QUIC enabled. */
    struct gn_topics *topics; /* The gossip service, or NULL if there is none. */
    struct gn_rng *rng;
    struct gn_alarms *alarms;
    struct gn_alarm *tick; /* Runs the periodic work. It fires every second, or earlier if a module requests it. */
};

/* Creates an empty group of alarms that borrows `loop`. Returns NULL if there is no memory. */
struct gn_alarms *gn_alarms_new(const struct gn_alloc *alloc, uv_loop_t *loop);
/* Adds an alarm that calls `fire` with `owner`. The group must have fewer than GN_ALARMS_MAX alarms. */
struct gn_alarm *gn_alarms_add(struct gn_alarms *all, void (*fire)(void *owner), void *owner);

/* Makes the alarm fire once within `ms` milliseconds. An earlier deadline is kept. Does nothing if the group is
 * closing. */
void gn_alarm_within(struct gn_alarm *a, uint64_t ms);
void gn_alarm_stop(struct gn_alarm *a);

/* Delays the completion of gn_alarms_close until the matching gn_alarms_release. Use this for work that is in
 * progress on another thread or in the network. */
void gn_alarms_hold(struct gn_alarms *all);
void gn_alarms_release(struct gn_alarms *all);

/* Stops all alarms. When every hold has been released, frees the group and calls `closed` from the event loop. */
void gn_alarms_close(struct gn_alarms *all, void (*closed)(void *data), void *data);
bool gn_alarms_are_closing(const struct gn_alarms *all);

#endif
