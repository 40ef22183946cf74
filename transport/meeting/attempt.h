/* transport/meeting/attempt.h - one side of a hole punching attempt that was arranged through a mailbox.
 *
 * The caller first opens its own NAT with probes that do not reach the host. The host starts to probe when it has read
 * the request. The caller sends ordinary probes only after that time, because some routers change their port after an
 * unsolicited packet.
 */
#ifndef GN_TRANSPORT_MEETING_ATTEMPT_H
#define GN_TRANSPORT_MEETING_ATTEMPT_H

#include "transport/meeting/env.h"

/* The owner sets the first four fields before gn_meeting_attempt_begin. A zeroed attempt is inactive. */
struct gn_meeting_attempt {
    struct gn_meeting_env *env;
    struct gn_id peer;
    struct gn_meeting_endpoint endpoint; /* The peer's addresses. */
    bool is_trusted;                     /* The peer is named or knows a code, so a port search is allowed. */
    bool is_open;                        /* A path has been reported to the node. The flag outlasts the attempt. */
    uint64_t probes;                     /* Number of probes that were sent. The owner may reset it. */
    struct gn_punch_attempt schedule;    /* The owner ticks and ends the schedule, and passes probes to it. */
};

/* Ends the previous attempt, and starts to open this node's NAT. */
void gn_meeting_attempt_begin(struct gn_meeting_attempt *a, const uint8_t secret[GN_PUNCH_SECRET], bool is_caller);
/* Schedules the ordinary probes after `delay`. The attempt ends by itself at most 25 s later. */
void gn_meeting_attempt_probe_after(struct gn_meeting_attempt *a, gn_time_us delay);
/* Returns a string literal that explains why no probe can pass between two endpoints, or NULL if one may pass. */
const char *gn_meeting_attempt_obstacle(const struct gn_meeting_endpoint *own, const struct gn_meeting_endpoint *peer);
/* Returns true if another attempt with the same peer would need a port search, which this node cannot start yet. */
bool gn_meeting_attempt_must_wait(const struct gn_meeting_attempt *a);
/* Returns a string literal that explains why the attempt has found no path. */
const char *gn_meeting_attempt_failure(const struct gn_meeting_attempt *a);

#endif
