/* node/spaces/sync/restart.h - decides how long a restarted member delays or refuses conditional writes.
 *
 * The functions are pure. first_sync.c collects their facts, for a replica that was complete at the node's start.
 */
#ifndef GN_NODE_SPACES_SYNC_RESTART_H
#define GN_NODE_SPACES_SYNC_RESTART_H

#include <stdbool.h>

#include "base/time.h"

#define GN_RESTART_SILENCE GN_SECONDS(4) /* A member that has sent nothing for this long is not syncing. */

/* A member is pending until its first sync since the start has finished. The durations are GN_TIME_NEVER if their event
 * has not happened. */
struct gn_restart_facts {
    gn_time_us since_start;
    bool has_completed;     /* True if a sync has delivered all entries of a complete replica. */
    bool has_pending;       /* True if an active member is pending. */
    gn_time_us since_heard; /* The time since such a member has sent data, unless its last sync has failed. */
    bool is_delivering;     /* True if a pending member is delivering entries. */
};

struct gn_restart_state {
    bool is_catching_up; /* Missed writes may still arrive. */
    bool is_starting;    /* Requests that depend on the missed writes wait. */
    bool is_receiving;   /* Conditional writes fail, unless they wait. */
};

struct gn_restart_state gn_restart_decide(const struct gn_restart_facts *facts);

#endif
