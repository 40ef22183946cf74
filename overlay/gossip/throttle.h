/* overlay/gossip/throttle.h - limits the rate at which this node publishes in one topic.
 *
 * A throttle passes a message whenever the earlier messages have been paid for, so a long message waits no longer than
 * a short one. A zeroed struct is ready. This header is internal to overlay/gossip.
 */
#ifndef GN_OVERLAY_GOSSIP_THROTTLE_H
#define GN_OVERLAY_GOSSIP_THROTTLE_H

#include <stddef.h>
#include <stdint.h>

#include "base/time.h"

/* Rates are bytes per second. At the least rate, the longest message takes 8 s, and a message fails only after 18 s. */
#define GN_GOSSIP_RATE_MIN 2048U
#define GN_GOSSIP_RATE_ANY UINT32_MAX

struct gn_gossip_throttle {
    uint64_t debt; /* The bytes that have not been paid for, in millionths. */
    gn_time_us paid_at;
};

/* Pays for the earlier messages at `rate`. Returns true if a further message may be published now. */
bool gn_gossip_throttle_is_open(struct gn_gossip_throttle *t, uint32_t rate, gn_time_us now);
/* Records a published message. */
void gn_gossip_throttle_charge(struct gn_gossip_throttle *t, size_t len);

#endif
