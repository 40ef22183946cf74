/* overlay/kad/recent_sends.h - remembers recent destinations, whose packets a NAT in front of this node would admit.
 *
 * There is one Bloom filter for the current period and one for the previous period. Each destination sets one bit
 * for its IP address and one for its IP address and port. False positives are possible, but a destination from the
 * last period is always found. A zeroed structure is empty.
 */
#ifndef GN_OVERLAY_KAD_RECENT_SENDS_H
#define GN_OVERLAY_KAD_RECENT_SENDS_H

#include <stdint.h>

#include "base/addr.h"
#include "base/time.h"

/* Destinations are remembered for at least this long, because NAT mappings last from 30 seconds to 5 minutes. */
#define GN_RECENT_SENDS_PERIOD_US GN_MINUTES(5)
#define GN_RECENT_SENDS_WORDS 32U

struct gn_recent_sends {
    uint64_t bits[2][GN_RECENT_SENDS_WORDS];
    uint64_t period; /* Number of the current period, whose filter is bits[period % 2]. */
};

void gn_recent_sends_note(struct gn_recent_sends *s, const struct gn_addr *addr, gn_time_us now);
/* Returns true if a packet was recently sent to any port of this IP address. */
bool gn_recent_sends_lately(struct gn_recent_sends *s, const struct gn_addr *addr, gn_time_us now);
/* Returns true if a packet was recently sent to this IP address and port. */
bool gn_recent_sends_lately_port(struct gn_recent_sends *s, const struct gn_addr *addr, gn_time_us now);

#endif
