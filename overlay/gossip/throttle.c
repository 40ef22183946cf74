/* overlay/gossip/throttle.c - a leaky bucket whose rate can change at any time. */
#include "overlay/gossip/throttle.h"

#include "base/check.h"
#include "base/minmax.h"

#define BURST GN_MS(50) /* A waiting publisher tries again only every 20 ms, and must still reach the rate. */
/* The messages that never wait, such as the further parts of a long message, delay the next message at most this long.
 */
#define DEBT_MAX GN_SECONDS(8)

bool gn_gossip_throttle_is_open(struct gn_gossip_throttle *t, uint32_t rate, gn_time_us now)
{
    GN_CHECK(rate >= GN_GOSSIP_RATE_MIN);
    const gn_time_us elapsed = gn_time_min(gn_time_sub(now, t->paid_at), DEBT_MAX);
    const uint64_t debt = gn_min(t->debt, rate * DEBT_MAX);
    t->debt = rate == GN_GOSSIP_RATE_ANY ? 0 : debt - gn_min(debt, rate * elapsed);
    t->paid_at = now;
    return t->debt <= rate * BURST;
}

void gn_gossip_throttle_charge(struct gn_gossip_throttle *t, size_t len)
{
    t->debt += (len + 2U) * GN_SECONDS(1); /* An empty message also has a length field in its batch. */
}
