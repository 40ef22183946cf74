/* transport/traversal/obstacle.c - scans the trace for a failure that no later success has made obsolete. */
#include "transport/traversal/obstacle.h"

#include "transport/traversal/relay_limit.h"

#define FAILURE_LASTS GN_SECONDS(60) /* Every new search repeats a failure that still holds. */

const char *gn_traversal_obstacle(const struct gn_traversal_trace *trace, const struct gn_id *peer, gn_time_us now)
{
    const char *limit = gn_traversal_relay_limit(trace, peer, now), *why = NULL;
    struct gn_traversal_step step;

    for (uint64_t next = 0; trace && gn_traversal_trace_next(trace, &step, &next, peer);) {
        if (step.what == GN_TRAVERSAL_MAINLINE_FAILED && gn_time_sub(now, step.at) < FAILURE_LASTS)
            why = step.why;
        if (step.what == GN_TRAVERSAL_MAINLINE_ASKED && !why && gn_time_sub(now, step.at) < FAILURE_LASTS)
            why = "the search through Mainline has not succeeded yet";
        if (step.what == GN_TRAVERSAL_ANSWERED || step.what == GN_TRAVERSAL_RELAY_READY ||
            step.what == GN_TRAVERSAL_OPEN)
            why = NULL;
    }
    return limit ? limit : why;
}
