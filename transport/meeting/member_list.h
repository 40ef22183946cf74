/* transport/meeting/member_list.h - lists this node in the member list of a private network, and reports the other
 * members.
 *
 * Every member adds itself hourly. A node that has no publicly reachable peer also polls the member list, and asks for
 * connections to the members at growing intervals of up to 15 minutes.
 */
#ifndef GN_TRANSPORT_MEETING_MEMBER_LIST_H
#define GN_TRANSPORT_MEETING_MEMBER_LIST_H

#include "transport/meeting/env.h"

struct gn_meeting_members;

struct gn_meeting_members *gn_meeting_member_list_new(struct gn_meeting_env *env); /* Returns NULL without memory. */
void gn_meeting_member_list_free(struct gn_meeting_members *m);                    /* `m` may be NULL. */
/* Starts the operations that are due. Call this function at least once a second. */
void gn_meeting_member_list_tick(struct gn_meeting_members *m);
/* Returns to the shortest interval, because this node's address has changed. */
void gn_meeting_member_list_restart(struct gn_meeting_members *m);
/* Returns the number of other members that have added themselves recently. */
size_t gn_meeting_member_list_len(const struct gn_meeting_members *m);

#endif
