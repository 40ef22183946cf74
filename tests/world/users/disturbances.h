/* tests/world/users/disturbances.h - decides whether the faults between two nodes allow their stream to fail.
 *
 * docs/guides/streams.md promises that a stream survives a change of path or an outage of up to 20 s. The promise
 * covers one such disturbance at a time, at either node or at a public node that may be their relay. It does not cover
 * a node that stops, or a node that cannot find the network.
 */
#ifndef GN_TESTS_WORLD_USERS_DISTURBANCES_H
#define GN_TESTS_WORLD_USERS_DISTURBANCES_H

#include "sim/world/nodes.h"

struct disturbances {
    unsigned nodes[2];
    gn_time_us changed_at;    /* The time of the latest change of path that has been counted. */
    gn_time_us disturbed_at;  /* The latest time at which a disturbance was in progress. */
    gn_time_us outage_since;  /* The start of the current outage, or 0 if there is none. */
    gn_time_us excused_until; /* The stream may fail until this time. */
};

void disturbances_init(struct disturbances *d, unsigned a, unsigned b);
/* Samples the state of the machines and their uplinks. Call this several times a second. */
void disturbances_update(struct disturbances *d);
void disturbances_note_restart(struct disturbances *d, unsigned node);
bool disturbances_may_break(const struct disturbances *d);

#endif
