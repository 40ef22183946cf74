/* transport/traversal/relay_limit.c - records and finds the limits that relays have reported. */
#include "transport/traversal/relay_limit.h"

#include "transport/nat/relay/relay_wire.h"
#include "transport/traversal/io.h"

/* A report outlasts the timeouts of the connection and the command that it explains. */
#define REPORT_LASTS GN_SECONDS(90)

const char *gn_traversal_relay_limit(const struct gn_traversal_trace *trace, const struct gn_id *peer, gn_time_us now)
{
    struct gn_traversal_step step;
    const char *why = NULL;

    for (uint64_t next = 0; trace && gn_traversal_trace_next(trace, &step, &next, peer);)
        if (step.what == GN_TRAVERSAL_RELAY_LIMITED && gn_time_sub(now, step.at) < REPORT_LASTS)
            why = step.why;
    return why;
}

void gn_traversal_relay_limit_note(const struct gn_traversal_env *env, const struct gn_id *peer,
                                   const struct gn_contact *relay, unsigned reason)
{
    const gn_time_us now = gn_traversal_io_now(env->io);
    const char *why = gn_relay_reason_text(reason);

    if (reason == GN_RELAY_NO_RELAY || reason == GN_RELAY_UNKNOWN)
        return;
    if (gn_traversal_relay_limit(env->trace, NULL, now) != why)
        GN_LOG(env->log, GN_LOG_WARN, "reach.relay.limited", GN_F_STR("reason", why), GN_F_ADDR("addr", &relay->addr),
               GN_F_ID("peer", peer));
    gn_traversal_trace_tell(env->trace, now, GN_TRAVERSAL_RELAY_LIMITED, peer, relay, why);
}
