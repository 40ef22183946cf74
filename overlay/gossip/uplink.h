/* overlay/gossip/uplink.h - recognizes a full uplink, and gives the first copy of each frame priority on that uplink.
 *
 * The driver reports its traffic. While the uplink is full, further copies of a frame use only the capacity that first
 * copies leave. docs/protocol/topics.md shows the states. A zeroed struct describes an uplink with room.
 */
#ifndef GN_OVERLAY_GOSSIP_UPLINK_H
#define GN_OVERLAY_GOSSIP_UPLINK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/time.h"

enum gn_gossip_uplink_state { GN_GOSSIP_UPLINK_FREE, GN_GOSSIP_UPLINK_SUSPECTED, GN_GOSSIP_UPLINK_FULL };

/* Only uplink.c accesses the fields. */
struct gn_gossip_uplink {
    enum gn_gossip_uplink_state state;
    uint64_t rate;         /* The measured capacity in bytes per second, unless the uplink is free. */
    uint64_t fastest;      /* The part of `rate` that the fastest stream had without priorities. */
    gn_time_us full_until; /* The time by which one stream must show that it gains from the priority. */
    gn_time_us paused_until;
    gn_time_us busy_until; /* The time at which the uplink will have sent the counted frames. */
};

/* The traffic of all gossip streams during a few round trips. */
struct gn_gossip_uplink_sample {
    uint64_t rate, fastest; /* The bytes per second of all streams, and of the fastest stream. */
    size_t waiting;         /* The bytes that are queued in the streams. */
    unsigned congested;     /* The streams that were full, and whose round-trip time shows a queue in the network. */
    unsigned clear;         /* The streams that were full without such a queue. */
    bool is_cpu_bound;
};

struct gn_gossip;
/* Returns the uplink of an engine. gossip.c implements this function. */
struct gn_gossip_uplink *gn_gossip_uplink(struct gn_gossip *g);

/* Updates the state. Returns true if a further sample must follow, even if no stream is full. */
bool gn_gossip_uplink_report(struct gn_gossip_uplink *u, const struct gn_gossip_uplink_sample *sample, gn_time_us now);
/* Treats the uplink as free until the time `until`. */
void gn_gossip_uplink_pause(struct gn_gossip_uplink *u, gn_time_us until);
/* Counts a frame of `len` bytes that is being sent. */
void gn_gossip_uplink_count(struct gn_gossip_uplink *u, size_t len, gn_time_us now);
/* Returns the time from which the uplink has capacity for a further copy, which is 0 unless the uplink is full. */
gn_time_us gn_gossip_uplink_spare_at(const struct gn_gossip_uplink *u);

#endif
