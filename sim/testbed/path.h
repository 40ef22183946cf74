/* sim/testbed/path.h - the access link of one node, with burst loss, bandwidth limits and an optional small MTU.
 *
 * A zeroed struct gn_path is an idle link. Burst loss follows the Gilbert-Elliott model, in which the link
 * alternates between good and bad periods of exponentially distributed length. The periods do not depend on the
 * traffic.
 */
#ifndef GN_SIM_TESTBED_PATH_H
#define GN_SIM_TESTBED_PATH_H

#include <stdint.h>

#include "base/time.h"

struct gn_path {
    gn_time_us up_free;   /* Time at which the uplink queue will be empty. */
    gn_time_us down_free; /* Time at which the downlink queue will be empty. */
    gn_time_us turns_at;  /* Time at which the link's next loss burst starts, or its current loss burst ends. */
    /* Number of times that a loss burst has started or ended. The link is in a loss burst if the number is odd. */
    uint32_t turns;
};

/* Returns true if the link is in a loss burst at `now`. `good_us` is the mean time between bursts and `bad_us` the
 * mean length of a burst. Both must be positive. `now` must never decrease between calls. */
bool gn_path_is_bad(struct gn_path *p, uint64_t seed, uint32_t place, uint32_t good_us, uint32_t bad_us,
                    gn_time_us now);

/* Adds a packet to a queue that holds `queue_bytes` and drains at `kbit` kbit/s, which must be positive. *free is
 * the time at which the queue will be empty. Returns the time at which the packet leaves the queue, or GN_TIME_NEVER
 * if the queue is full. With `waits`, the packet is never dropped. */
gn_time_us gn_path_queue(gn_time_us *free, uint32_t kbit, uint32_t queue_bytes, uint32_t bytes, bool waits,
                         gn_time_us now);

/* Returns true if this node's link has the small MTU. `share_ppm` is the fraction of such links. */
bool gn_path_is_narrow(uint64_t seed, uint32_t place, uint32_t share_ppm);

#endif
