/* node/doctor/relay.h - the checks of `ghostnet doctor` for a node that relays for other nodes. */
#ifndef GN_NODE_DOCTOR_RELAY_H
#define GN_NODE_DOCTOR_RELAY_H

#include "node/system/checks.h"
#include "transport/nat/relay/relay.h"

/* Adds a warning for each limit that refuses or slows relayed traffic, or has done so in the last hour. */
void gn_api_check_relay_limits(const struct gn_relay *relay, struct gn_machine_report *r, gn_time_us now);

#endif
