/* node/spaces/members/unreached.h - explains to the user why no other member of a space has been reached. */
#ifndef GN_NODE_SPACES_MEMBERS_UNREACHED_H
#define GN_NODE_SPACES_MEMBERS_UNREACHED_H

#include "node/spaces/members/members.h"
#include "node/spaces/replica/store.h"

#define GN_UNREACHED_MAX 160U

/* Returns the reason, which is a constant or is written to `out`. Returns "" if a member has been reached, or if it is
 * too early to know. `opened_at` is the time at which the space was created, joined or loaded from disk. */
const char *gn_unreached_explain(char out[GN_UNREACHED_MAX], const struct gn_spaces_env *env,
                                 const struct gn_replica *replica, const struct gn_members *members,
                                 gn_time_us opened_at);

#endif
