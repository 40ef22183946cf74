/* node/spaces/members/pings.h - checks whether unreachable members have returned.
 *
 * Dialling an offline member occupies one of the few session slots for ten seconds, so dials back off. Between dials,
 * a cheap ping datagram checks whether the member is back. This lets members sync soon after a partition has healed.
 * All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_SPACES_MEMBERS_PINGS_H
#define GN_NODE_SPACES_MEMBERS_PINGS_H

#include "node/spaces/env.h"
#include "node/spaces/members/members.h"

/* Receives the result of a ping from the event loop. The arguments are those of gn_members_ponged. */
typedef void (*gn_pings_result_fn)(void *owner, const struct gn_contact *member, bool answered, bool was_cut);

struct gn_pings {
    const struct gn_spaces_env *env;
    struct gn_list list;
    size_t len;
    gn_pings_result_fn on_result;
    void *owner;
};

void gn_pings_init(struct gn_pings *s, const struct gn_spaces_env *env, gn_pings_result_fn on_result, void *owner);
/* Detaches the pings in flight, so that their results are ignored and `s` may be freed. */
void gn_pings_close(struct gn_pings *s);
/* Returns false if too many pings are in flight, or if a ping could prevent a connection to the member. */
bool gn_pings_may_send(const struct gn_pings *s, const struct gn_member *m);
/* Pings the member. No result is reported if the ping cannot be sent. */
void gn_pings_send(struct gn_pings *s, const struct gn_member *m);

#endif
