/* node/spaces/members/unreached.c - derives a message for the user from the member table. */
#include "node/spaces/members/unreached.h"

#include <stdio.h>

#include "base/os_clock.h"

/* Time after which a member that has not responded is reported as unreachable. Waiting for the QUIC timeout would
 * take 10 s. */
#define RESPONSE_WAIT GN_SECONDS(4)
/* For this long after a member has refused a sync, the refusal is shown to the user. This is longer than the maximum
 * back-off between two attempts. */
#define RECENT_REFUSAL GN_MINUTES(6)

static const char *why_no_member_found(const struct gn_spaces_env *env)
{
    return gn_overlay_peers_len(gn_host_overlay(env->host)) == 0
               ? "no other member was found, because this node has no peers yet. Run 'ghostnet doctor'"
               : "no other member was found in the network. Ask a member to start their node, or to send a new ticket";
}

const char *gn_unreached_explain(char out[GN_UNREACHED_MAX], const struct gn_spaces_env *env,
                                 const struct gn_replica *replica, const struct gn_members *members,
                                 gn_time_us opened_at)
{
    const gn_time_us now = gn_os_clock_now();
    size_t len = 0, refused = 0, silent = 0, outdated = 0;
    for (size_t i = 0; i < gn_members_len(members); i++) {
        const struct gn_member *m = gn_members_at(members, i);
        if (m->schedule.reach == GN_MEMBER_REACHED)
            return m->last.is_incomplete && gn_members_is_incomplete(members)
                       ? "only members that are also waiting for their first sync were reached"
                       : "";
        if (m->candidate)
            continue;
        len++;
        outdated += m->schedule.failures > 0 && (m->flags & GN_ROSTER_REFUSED_RELEASE);
        const bool answers = m->refused_at && now - m->refused_at < RECENT_REFUSAL;
        refused += answers;
        silent += !answers &&
                  (m->schedule.failures > 0 || (m->schedule.begun_at && now - m->schedule.begun_at > RESPONSE_WAIT));
    }
    if (len == 0)
        return !gn_replica_ticket(replica)->is_owner && now - opened_at > RESPONSE_WAIT ? why_no_member_found(env) : "";
    if (outdated > 0)
        (void)snprintf(out, GN_UNREACHED_MAX,
                       "%zu of %zu members run a release before 0.8.0, and cannot sync until they are upgraded",
                       outdated, len);
    else if (refused > 0)
        (void)snprintf(out, GN_UNREACHED_MAX,
                       "%zu of %zu members refused to sync. They have left this space, or are busy", refused, len);
    else if (silent == len)
        (void)snprintf(out, GN_UNREACHED_MAX,
                       "none of %zu known members responds. Check that their nodes are running and reachable", silent);
    else
        return "";
    return out;
}
