/* tests/world/users/users.h - the users of each service. They act through the control API, keep a record of the
 * responses, and check the service's promises against that record. */
#ifndef GN_TESTS_WORLD_USERS_USERS_H
#define GN_TESTS_WORLD_USERS_USERS_H

#include "sim/world/client.h"
#include "sim/world/nodes.h"
#include "tests/world/plan.h"

#define SPACES_MAX 3U
#define KEYS_MAX 8U
#define TOPICS_MAX 2U
#define FILES_MAX 6U
#define RECORDS_MAX 4U
#define HOLDERS_MAX 4U

extern const struct users space_users, registry_users, conflict_users, file_users, folder_users, topic_users,
    stream_users, record_users, meeting_users, power_users, damage_users, rotation_users, rekeying_users, fleet_users,
    network_users, queue_users, slow_disk_users;

/* Fills `out` and returns false. */
bool unfulfilled(struct problem *out, const char *invariant, const char *format, ...) WORLD_PRINTF(3, 4);

#endif
