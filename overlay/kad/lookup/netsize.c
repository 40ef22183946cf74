/* overlay/kad/lookup/netsize.c - estimates the network size from lookup results, and detects improbably dense regions.
 */
#include "overlay/kad/lookup/netsize.h"

#include "base/check.h"

#include <string.h>

#define SPACE (UINT64_C(1) << 32U)
/* The distances between nodes have a skewed distribution, so their interquartile mean overestimates the network size
 * by 1.5%. This is corrected once there are this many samples. */
#define MIDDLE_SAMPLES 4U
#define MIDDLE_NUMERATOR 63U
#define MIDDLE_DENOMINATOR 64U
#define NODES_MIN (GN_NETSIZE_RANK + 1U) /* In a network with fewer nodes than this, every lookup finds all nodes. */

static unsigned region_of(const struct gn_id *target)
{
    return (unsigned)target->b[0] << 8U | target->b[1];
}

static void remove_sample(struct gn_netsize *s, unsigned i)
{
    s->len--;
    memmove(&s->samples[i], &s->samples[i + 1U], (s->len - i) * sizeof s->samples[0]);
}

/* Removes expired samples and any sample of the same region. If the array is still full, removes the oldest sample. */
static void make_sample_room(struct gn_netsize *s, unsigned region, uint16_t at_min)
{
    for (unsigned i = s->len; i-- > 0;) {
        if (s->samples[i].region == region ||
            (uint16_t)(at_min - s->samples[i].at_min) > (uint16_t)GN_NETSIZE_AGE_MAX_MIN) {
            remove_sample(s, i);
        }
    }
    if (s->len == GN_NETSIZE_SAMPLES) {
        remove_sample(s, 0);
    }
}

static uint32_t interquartile_mean(const struct gn_netsize *s)
{
    uint32_t sorted[GN_NETSIZE_SAMPLES];
    unsigned cut = s->len / 4U;
    uint64_t sum = 0;

    for (unsigned i = 0; i < s->len; i++) {
        unsigned at = i;
        for (; at > 0 && sorted[at - 1U] > s->samples[i].gap; at--) {
            sorted[at] = sorted[at - 1U];
        }
        sorted[at] = s->samples[i].gap;
    }
    for (unsigned i = cut; i < s->len - cut; i++) {
        sum += sorted[i];
    }
    return (uint32_t)(sum / (s->len - 2U * cut));
}

void gn_netsize_add(struct gn_netsize *s, const struct gn_netsize_found *found, gn_time_us now)
{
    uint16_t at_min = (uint16_t)(now / GN_MINUTES(1));
    unsigned region = region_of(found->target);
    uint64_t gap = 0;

    if (found->answered >= GN_NETSIZE_RANK) {
        gap = found->distance / (GN_NETSIZE_RANK + (found->self_inside ? 1U : 0U));
    } else {
        gap = SPACE / (found->answered + 1U); /* The network consists of the nodes that replied and this node. */
    }
    make_sample_room(s, region, at_min);
    GN_CHECK(s->len < GN_NETSIZE_SAMPLES);
    gap = gap < 1U ? 1U : gap;
    gap = gap > UINT32_MAX ? UINT32_MAX : gap;
    s->samples[s->len++] =
        (struct gn_netsize_sample){.gap = (uint32_t)gap, .region = (uint16_t)region, .at_min = at_min};
    s->gap = interquartile_mean(s);
}

void gn_netsize_drop_small(struct gn_netsize *s, uint32_t nodes, uint16_t from, uint16_t until)
{
    unsigned before = s->len;

    for (unsigned i = s->len; i-- > 0;) {
        if ((uint16_t)(s->samples[i].at_min - from) <= (uint16_t)(until - from) && SPACE / s->samples[i].gap < nodes) {
            remove_sample(s, i);
        }
    }
    if (s->len != before) {
        s->gap = s->len > 0 ? interquartile_mean(s) : 0;
    }
}

uint32_t gn_netsize_estimate(const struct gn_netsize *s)
{
    uint64_t nodes;

    if (s->gap == 0) {
        return 0;
    }
    nodes = (SPACE + s->gap / 2U) / s->gap;
    if (s->len >= MIDDLE_SAMPLES && nodes > GN_NETSIZE_RANK) {
        nodes = nodes * MIDDLE_NUMERATOR / MIDDLE_DENOMINATOR;
    }
    return nodes > UINT32_MAX ? UINT32_MAX : (uint32_t)nodes;
}

bool gn_netsize_is_trusted(const struct gn_netsize *s)
{
    return s->len >= GN_NETSIZE_TRUSTED && gn_netsize_estimate(s) >= NODES_MIN;
}

uint32_t gn_netsize_reach(const struct gn_netsize *s, unsigned tenths)
{
    uint64_t reach;

    if (!gn_netsize_is_trusted(s)) {
        return 0;
    }
    reach = SPACE / gn_netsize_estimate(s) * tenths / 10U;
    return reach > UINT32_MAX ? UINT32_MAX : (uint32_t)reach;
}

bool gn_netsize_is_crowded(const struct gn_netsize *s, const uint32_t *distance, size_t len)
{
    /* Thresholds for detecting a Sybil cluster. Each row has a rank n and a distance in tenths of the mean distance
     * between nodes. With random ids, the n-th closest node is within that distance in only one of 10^4 to 10^5
     * lookups. The limits are quantiles of the Poisson distribution, less 20% for the error of the size estimate. */
    static const struct {
        unsigned rank, tenths;
    } limits[] = {{8, 11}, {12, 26}, {16, 45}, {20, 64}, {24, 85}, {32, 132}, {40, 182}};

    for (unsigned i = 0; i < sizeof limits / sizeof limits[0]; i++) {
        if (limits[i].rank <= len && distance[limits[i].rank - 1U] < gn_netsize_reach(s, limits[i].tenths)) {
            return true;
        }
    }
    return false;
}
