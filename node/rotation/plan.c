/* node/rotation/plan.c - checks whether a rotation of the network key would leave members behind. */
#include "node/rotation/plan.h"

static bool is_left_behind(const struct gn_api_rotation_member *m)
{
    return m->state != GN_API_ROTATION_READY && m->state != GN_API_ROTATION_REMOVED;
}

bool gn_rotation_plan_strands(const struct gn_api_rotation_member *members, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if (members[i].would_strand || (members[i].is_exposed && is_left_behind(&members[i])))
            return true;
    return false;
}

const char *gn_rotation_plan_obstacle(const struct gn_api_rotation_member *members, size_t len)
{
    size_t counts[GN_API_ROTATION_UNCONFIRMED + 1] = {0}, left_behind = 0;
    if (gn_rotation_plan_strands(members, len))
        return GN_ROTATION_STRANDS;
    for (size_t i = 0; i < len; i++) {
        if (members[i].is_server && is_left_behind(&members[i]))
            return "a bootstrap peer or relay would not get the key";
        counts[members[i].state]++;
        left_behind += is_left_behind(&members[i]);
    }
    if (counts[GN_API_ROTATION_UNTRUSTED] > 0)
        return "a running member does not accept a key from this node";
    if (left_behind > counts[GN_API_ROTATION_OFFLINE])
        return "a running member would not get the key";
    return left_behind > 0 && counts[GN_API_ROTATION_READY] == 0 ? "no other member would get the key" : NULL;
}
