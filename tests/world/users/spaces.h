/* tests/world/users/spaces.h - the members of the spaces, for other users of the same spaces. */
#ifndef GN_TESTS_WORLD_USERS_SPACES_H
#define GN_TESTS_WORLD_USERS_SPACES_H

#include "tests/world/users/history.h"

/* clang-format off */
#define SPACE_PARAMETER {"space", SPACES_MAX - 1, NULL}
/* clang-format on */

/* Lets the histories record the purges. Call this function before the first node starts. */
void spaces_observe_purges(void);
/* Returns the id of the space, which is empty until the space has been created. */
const char *spaces_id(unsigned space);
/* Returns the number of nodes that have created the space or have requested a ticket. */
unsigned spaces_count_invited(unsigned space);
/* Returns the time at which the node last joined with a ticket that can read, or 0 if the node may not be a member. */
gn_time_us spaces_joined_at(unsigned space, unsigned node);
/* Joins again with the node's first ticket, if it has one. */
void spaces_join_again(unsigned space, unsigned node);
/* Returns true if the node has joined as a writer, and the owner has not tried to revoke it. */
bool spaces_may_write(unsigned space, unsigned node);
const struct revocation *spaces_revocation(unsigned space, unsigned node);

#endif
