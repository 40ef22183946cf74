/* overlay/gossip/uplink.c - estimates the capacity of a full uplink, and accounts for its use. */
#include "overlay/gossip/uplink.h"

#define RATE_MAX 3125000U   /* An uplink of more than 25 Mbit/s never counts as full. */
#define RATE_MIN 16000U     /* A lower rate indicates stalled connections. */
#define TRIAL GN_SECONDS(4) /* Congestion control needs this long to double the rate of a connection. */
#define PAUSE GN_MINUTES(1)
/* Further copies fill the uplink only up to this share, so that the connection with the first copies can speed up. */
#define USED_PERCENT 80U
#define CREDIT_MAX GN_MS(100)
#define DEBT_MAX GN_MS(400)

void gn_gossip_uplink_pause(struct gn_gossip_uplink *u, gn_time_us until)
{
    *u = (struct gn_gossip_uplink){.paused_until = until};
}

/* If no stream takes over the capacity that the other streams yield, the receivers' lines are the limit. */
static void check_gain(struct gn_gossip_uplink *u, const struct gn_gossip_uplink_sample *sample, gn_time_us now)
{
    if (sample->fastest > u->fastest + (u->rate - u->fastest) / 4U)
        u->full_until = gn_time_add(now, TRIAL);
    else if (now >= u->full_until)
        gn_gossip_uplink_pause(u, gn_time_add(now, PAUSE));
}

bool gn_gossip_uplink_report(struct gn_gossip_uplink *u, const struct gn_gossip_uplink_sample *sample, gn_time_us now)
{
    const bool is_slow = !sample->is_cpu_bound && sample->rate >= RATE_MIN && sample->rate <= RATE_MAX;
    const bool is_congested = is_slow && sample->congested >= sample->clear + 2U && now >= u->paused_until;
    const bool is_steady = is_slow && sample->rate <= u->rate + u->rate / 3U;
    if (u->state == GN_GOSSIP_UPLINK_FULL && is_steady && sample->rate >= u->rate / 8U) {
        check_gain(u, sample, now);
    } else if (u->state == GN_GOSSIP_UPLINK_SUSPECTED && is_congested && is_steady) {
        u->state = GN_GOSSIP_UPLINK_FULL;
        u->rate = (u->rate + sample->rate) / 2U;
        u->fastest = (u->fastest + sample->fastest) / 2U;
        u->full_until = gn_time_add(now, TRIAL);
        u->busy_until = now;
        gn_gossip_uplink_count(u, sample->waiting / 2U, now); /* The other half keeps the line busy. */
    } else {
        u->state = is_congested ? GN_GOSSIP_UPLINK_SUSPECTED : GN_GOSSIP_UPLINK_FREE;
        u->rate = sample->rate;
        u->fastest = sample->fastest;
    }
    return u->state != GN_GOSSIP_UPLINK_FREE;
}

void gn_gossip_uplink_count(struct gn_gossip_uplink *u, size_t len, gn_time_us now)
{
    if (u->state != GN_GOSSIP_UPLINK_FULL)
        return;
    const gn_time_us start = gn_time_max(u->busy_until, gn_time_sub(now, CREDIT_MAX));
    const gn_time_us span = GN_SECONDS(len) * 100U / (u->rate * USED_PERCENT);
    u->busy_until = gn_time_min(gn_time_add(start, span), gn_time_add(now, DEBT_MAX));
}

gn_time_us gn_gossip_uplink_spare_at(const struct gn_gossip_uplink *u)
{
    return u->state == GN_GOSSIP_UPLINK_FULL ? u->busy_until : 0;
}
