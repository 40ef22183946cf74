/* node/spaces/env.h - what the modules of the spaces have in common: services of the node, timers, and their end.
 *
 * Life: gn_alarms_new .. gn_alarms_close (asynchronous); an alarm lives as long as all of them. Borrows the loop.
 * Threads: the loop's. Purity: none.
 *
 * A module that wants something to be done later, or by a module above, lets an alarm ring. It comes from the loop,
 * when no module is in the middle of anything.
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
#define GN_ALARM_SOON_MS 20U /* what comes meanwhile is done with it */

struct gn_alarm;
struct gn_alarms;

/* All is borrowed, and outlives the modules. */
struct gn_spaces_env {
    uv_loop_t *loop;
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    struct gn_host *host;     /* with links */
    struct gn_topics *topics; /* NULL: none */
    struct gn_rng *rng;
    struct gn_alarms *alarms;
    struct gn_alarm *tick; /* rings every second, and when a module has something to do */
};

/* NULL: no memory. */
struct gn_alarms *gn_alarms_new(const struct gn_alloc *alloc, uv_loop_t *loop);
/* There must be room for it. */
struct gn_alarm *gn_alarms_add(struct gn_alarms *all, void (*fire)(void *owner), void *owner);

/* Rings once, after so long or earlier, if that was wanted before. Not when all are closing. */
void gn_alarm_within(struct gn_alarm *a, uint64_t ms);
void gn_alarm_stop(struct gn_alarm *a);

/* Something is under way that must have come back before the modules end: on another thread, or in the network. */
void gn_alarms_hold(struct gn_alarms *all);
void gn_alarms_release(struct gn_alarms *all);

/* No alarm rings from now on. `closed` comes from the loop when nothing is held any more. */
void gn_alarms_close(struct gn_alarms *all, void (*closed)(void *data), void *data);
bool gn_alarms_are_closing(const struct gn_alarms *all);

#endif
