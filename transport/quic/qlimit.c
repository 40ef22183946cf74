#include "transport/quic/qlimit.h"

#include "transport/quic/state.h"

/* Percentage of a relay's rate limit that the sender uses. The rest is left for the peer's acknowledgements, which
 * count towards the same limit. */
#define USABLE_PERCENT 95U
/* Minimum rate limit in bytes per second. With a lower limit, the pause after one burst could be long enough for the
 * connection to time out. */
#define RATE_MIN 8192U

void gn_qlimit_init(struct gn_qlimit *l, uint32_t rate, uint32_t burst, uint32_t spent, gn_time_us now)
{
    *l = (struct gn_qlimit){0};
    if (rate > 0) {
        l->rate = (uint64_t)(rate < RATE_MIN ? RATE_MIN : rate) * USABLE_PERCENT / 100U;
        l->tolerance = (uint64_t)burst * USABLE_PERCENT / 100U * GN_SECONDS(1) / l->rate;
        l->full_at = gn_time_add(now, gn_time_min(l->tolerance, spent * GN_SECONDS(1) / l->rate));
    }
}

void gn_qlimit_sent(struct gn_qlimit *l, uint64_t bytes, gn_time_us now)
{
    if (l->rate > 0) {
        l->full_at = gn_time_add(gn_time_max(l->full_at, now), bytes * GN_SECONDS(1) / l->rate);
    }
}

gn_time_us gn_qlimit_send_at(const struct gn_qlimit *l)
{
    return gn_time_sub(l->full_at, l->tolerance);
}

void gn_qlimit_set_lookup(struct gn_qengine *q, gn_qlimit_lookup_fn lookup, void *owner)
{
    q->lookup_limit = lookup;
    q->lookup_limit_owner = owner;
}
