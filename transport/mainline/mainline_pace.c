/* transport/mainline/mainline_pace.c - the rate limits of Mainline queries. */
#include "transport/mainline/mainline_pace.h"

#define BUCKETS (GN_MAINLINE_RATE * GN_MAINLINE_BURST + 1)

/* Returns the index of the client's bucket, or else of the bucket that has been full the longest. */
static size_t bucket_of(const struct gn_mainline_pace *p, uint64_t client)
{
    size_t oldest = 0;
    for (size_t i = 0; i < BUCKETS; i++) {
        if (p->buckets[i].client == client)
            return i;
        if (p->buckets[i].full_at < p->buckets[oldest].full_at)
            oldest = i;
    }
    return oldest;
}

gn_time_us gn_mainline_pace_ready(const struct gn_mainline_pace *p, const struct gn_addr *to)
{
    const gn_time_us full_at = p->buckets[bucket_of(p, gn_addr_client(to))].full_at;
    return gn_time_max(p->free_at[p->next], gn_time_sub(full_at, GN_SECONDS(GN_MAINLINE_BURST - 1)));
}

void gn_mainline_pace_sent(struct gn_mainline_pace *p, const struct gn_addr *to, gn_time_us now)
{
    const uint64_t client = gn_addr_client(to);
    struct gn_mainline_bucket *bucket = &p->buckets[bucket_of(p, client)];
    bucket->client = client;
    bucket->full_at = gn_time_max(bucket->full_at, now) + GN_SECONDS(1);
    p->free_at[p->next] = now + GN_SECONDS(1);
    p->next = (p->next + 1) % GN_MAINLINE_RATE;
}

void gn_mainline_pace_measure(struct gn_mainline_pace *p, gn_time_us rtt)
{
    if (p->rtt == 0) {
        p->rtt = rtt;
        p->rtt_variation = rtt / 2;
        return;
    }
    p->rtt_variation = (3 * p->rtt_variation + (rtt > p->rtt ? rtt - p->rtt : p->rtt - rtt)) / 4;
    p->rtt = (7 * p->rtt + rtt) / 8;
}

gn_time_us gn_mainline_pace_patience(const struct gn_mainline_pace *p)
{
    /* Each node has a round-trip time of its own, so a margin remains even if the recent samples were all equal. */
    const gn_time_us patience = p->rtt + gn_time_max(4 * p->rtt_variation, GN_MS(200));
    return gn_time_min(gn_time_max(patience, GN_MS(500)), GN_SECONDS(3));
}
