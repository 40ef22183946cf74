/* node/spaces/members/health.c - converts the member table to the form of the control API. */
#include "node/spaces/members/health.h"

#include <string.h>

#include "base/os_clock.h"
#include "base/utf8.h"

_Static_assert(GN_API_MEMBERS_MAX == GN_MEMBERS_MAX && GN_API_MEMBER_NAME_MAX > GN_KV_GRANT_NAME_MAX,
               "every member and every name must fit");

static enum gn_api_member_state state_of(const struct gn_member *m)
{
    if (m->failures == 0)
        return m->reach == GN_MEMBER_REACHED ? GN_API_MEMBER_REACHED : GN_API_MEMBER_CONNECTING;
    return m->reach == GN_MEMBER_REFUSING ? GN_API_MEMBER_REFUSING : GN_API_MEMBER_UNREACHABLE;
}

/* The owner of the space chose the name, which is shown in terminals and metrics. */
static void copy_name(char out[GN_API_MEMBER_NAME_MAX], const struct gn_kv_grant *grant)
{
    if (!grant || !gn_utf8_is_text((const uint8_t *)grant->name, grant->name_len))
        return;
    memcpy(out, grant->name, grant->name_len);
    for (size_t i = 0; i < grant->name_len; i++)
        if ((uint8_t)out[i] < 0x20U || out[i] == 0x7f)
            out[i] = '?';
}

void gn_health_describe_members(struct gn_api_replica *out, const struct gn_members *members,
                                const struct gn_kv_writers *writers)
{
    const gn_time_us now = gn_os_clock_now();
    out->members_len = 0;
    for (size_t i = 0; i < gn_members_len(members); i++) {
        const struct gn_member *m = gn_members_at(members, i);
        if (m->candidate)
            continue;
        struct gn_api_member *member = &out->members[out->members_len++];
        *member = (struct gn_api_member){.id = m->id,
                                         .state = state_of(m),
                                         .lag_us = m->differs_at ? now - m->differs_at : 0,
                                         .contact_ago_us = m->heard_at ? now - m->heard_at : GN_TIME_NEVER};
        copy_name(member->name, gn_kv_writers_find(writers, &m->writer));
    }
}
