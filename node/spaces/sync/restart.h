/* node/spaces/sync/restart.h - decides how long a restarted member waits for the writes that it has missed.
 *
 * Only the writes that the node has missed during its absence count, so that a long import of older entries or another
 * member's steady writes cause no outage. The functions are pure. first_sync.c collects their facts.
 */
#ifndef GN_NODE_SPACES_SYNC_RESTART_H
#define GN_NODE_SPACES_SYNC_RESTART_H

#include <stdint.h>

#include "base/time.h"

#define GN_RESTART_SILENCE GN_SECONDS(4) /* A member that has sent nothing for this long is not syncing. */
#define GN_RESTART_DRIFT_MS 10000        /* The date of an entry means nothing if two clocks differ by more. */

/* The wall-clock times of the node's absence, in milliseconds. */
struct gn_restart_absence {
    uint64_t from_ms;  /* The last packet from a member before a clean stop, or 0 if that time is unknown. */
    uint64_t until_ms; /* The node's start. */
    bool clocks_differ;
};

enum gn_restart_date { GN_RESTART_EARLIER, GN_RESTART_MISSED, GN_RESTART_LATER };

/* Compares the date of an entry with the absence. The entry counts as missed if the clocks cannot be trusted. */
enum gn_restart_date gn_restart_classify(const struct gn_restart_absence *absence, uint64_t entry_ms, uint64_t now_ms);

/* The facts about a replica that was complete at the node's start. A member is pending until its first sync since the
 * start has finished. The durations are GN_TIME_NEVER if their event has not happened. */
struct gn_restart_facts {
    gn_time_us since_start;
    bool has_completed;      /* True if a sync has delivered all entries of a complete replica. */
    bool has_pending;        /* True if an active member is pending. */
    gn_time_us since_heard;  /* The time since such a member has sent data, unless its last sync has failed. */
    bool has_responder;      /* True if a member that has sent data is pending. */
    gn_time_us since_missed; /* The time since any sync was last delivering missed entries. */
};

struct gn_restart_state {
    bool is_catching_up; /* Missed writes may still arrive. */
    bool is_starting;    /* Requests that depend on the missed writes wait. */
    bool is_receiving;   /* Exports and deletions of a prefix wait or fail. */
};

struct gn_restart_state gn_restart_decide(const struct gn_restart_facts *facts);

#endif
