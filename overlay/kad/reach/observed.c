/* overlay/kad/reach/observed.c - determines this node's public address by a majority of recent reports. */
#include "overlay/kad/reach/observed.h"

#include <string.h>

void gn_observed_init(struct gn_observed *o, gn_time_us now)
{
    memset(o, 0, sizeof *o);
    o->since = now;
}

/* Returns the address that has at least GN_OBSERVED_MIN votes and more than half of all votes, or NULL. */
static const struct gn_addr *majority_address(const struct gn_observed *o)
{
    for (unsigned i = 0; i < o->len; i++) {
        unsigned equal = 0;

        for (unsigned j = 0; j < o->len; j++) {
            equal += gn_addr_eq(&o->votes[i].addr, &o->votes[j].addr);
        }
        if (equal >= GN_OBSERVED_MIN && equal * 2U > o->len) {
            return &o->votes[i].addr;
        }
    }
    return NULL;
}

void gn_observed_vote(struct gn_observed *o, uint64_t voter, const struct gn_addr *addr, gn_time_us now)
{
    unsigned at = 0;

    if (!gn_addr_is_usable(addr)) {
        return;
    }
    while (at < o->len && o->votes[at].voter != voter) {
        at++;
    }
    if (at == o->len && o->len < GN_OBSERVED_VOTES) {
        o->len++;
    } else if (at == o->len) {
        at = o->next;
        o->next = (uint8_t)((o->next + 1U) % GN_OBSERVED_VOTES);
    }
    bool same = o->votes[at].voter != 0 && gn_addr_eq(&o->votes[at].addr, addr);
    o->votes[at].voter = voter;
    if (same) { /* The votes are unchanged, so the majority is unchanged. */
        return;
    }
    o->votes[at].addr = *addr;
    const struct gn_addr *winner = majority_address(o);
    if (winner && !gn_addr_eq(winner, &o->majority)) {
        /* Without a new majority, the previous address remains in effect. */
        o->majority = *winner;
        /* The public address did change, so the peer that reported the change may trigger a new vote again. */
        o->recounted_for = 0;
        o->since = now;
    }
}

bool gn_observed_differs(const struct gn_observed *o, const struct gn_addr *addr)
{
    return gn_addr_is_usable(addr) && o->majority.family == addr->family && !gn_addr_same_ip(&o->majority, addr) &&
           /* Private addresses are ignored, because peers on the LAN see the internal address. */
           !gn_addr_is_private(&o->majority) && !gn_addr_is_private(addr);
}

bool gn_observed_recount(struct gn_observed *o, uint64_t voter, gn_time_us next, gn_time_us now)
{
    if (now < o->recount_at || voter == o->recounted_for) {
        return false;
    }
    o->recount_at = next;
    o->recounted_for = voter;
    o->len = 0;
    o->next = 0;
    memset(o->votes, 0, sizeof o->votes);
    return true;
}
