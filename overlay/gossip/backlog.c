/* overlay/gossip/backlog.c - adds up the backlogs of all topics. */
#include "overlay/gossip/backlog.h"

#include "base/check.h"

void gn_gossip_backlog_set(struct gn_gossip_backlogs *all, uint64_t *backlog, uint64_t cost)
{
    GN_CHECK(all->cost >= *backlog && (all->topics > 0 || *backlog == 0));
    all->topics -= *backlog > 0;
    all->topics += cost > 0;
    all->cost = all->cost - *backlog + cost;
    *backlog = cost;
}

bool gn_gossip_backlog_exceeds_share(const struct gn_gossip_backlogs *all, uint64_t backlog, uint64_t threshold)
{
    /* The earlier topics may still fill the threshold when a further topic starts, so its share comes on top. */
    return all->cost > threshold && backlog * all->topics > threshold / 4U;
}
