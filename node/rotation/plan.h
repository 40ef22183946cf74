/* node/rotation/plan.h - checks whether a rotation of the network key would leave members behind. */
#ifndef GN_NODE_ROTATION_PLAN_H
#define GN_NODE_ROTATION_PLAN_H

#include "rpc/api/network.h"

#define GN_ROTATION_STRANDS "a member that would get no key may still sync with a removed device"

/* Returns true if an exposed member would not get the key. */
bool gn_rotation_plan_strands(const struct gn_api_rotation_member *members, size_t len);
/* Returns the reason why the rotation needs the user's consent, or NULL. */
const char *gn_rotation_plan_obstacle(const struct gn_api_rotation_member *members, size_t len);

#endif
