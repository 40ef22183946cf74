/* overlay/kad/table/peer_lifetime.c - estimates peer lifetimes from two sums, which are halved periodically so that old
 * samples decay. */
#include "overlay/kad/table/peer_lifetime.h"

#define GONE_LEAST 4U
#define GONE_MAX 64U
/* The totals of observed time and of departures are both halved when the observed time reaches this limit (about
 * eleven days). */
#define SEEN_MAX_S 1000000U

void gn_lifetime_note(struct gn_lifetime *l, uint32_t silent_s, bool gone)
{
    uint32_t s = silent_s < SEEN_MAX_S ? silent_s : SEEN_MAX_S;

    /* On average, a peer that has left did so halfway through the time since its last reply. */
    l->seen_s += gone ? s / 2U : s;
    l->gone += gone;
    if (l->gone >= GONE_MAX || l->seen_s > SEEN_MAX_S) {
        l->seen_s /= 2U;
        l->gone /= 2U;
    }
}

uint32_t gn_lifetime_mean_s(const struct gn_lifetime *l)
{
    return l->seen_s / (l->gone + 1U);
}

uint32_t gn_lifetime_half_s(const struct gn_lifetime *l)
{
    return l->gone >= GONE_LEAST ? (uint32_t)((uint64_t)l->seen_s * 69U / 100U / l->gone) : UINT32_MAX;
}
