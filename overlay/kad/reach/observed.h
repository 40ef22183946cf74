/* overlay/kad/reach/observed.h - determines this node's public address by a vote among peers, because any one peer may
 * lie. */
#ifndef GN_OVERLAY_KAD_REACH_OBSERVED_H
#define GN_OVERLAY_KAD_REACH_OBSERVED_H

#include <stdint.h>

#include "base/addr.h"
#include "base/time.h"

#define GN_OBSERVED_VOTES 8U
#define GN_OBSERVED_MIN 3U

struct gn_observed {
    struct {
        struct gn_addr addr;
        uint64_t voter;
    } votes[GN_OBSERVED_VOTES]; /* The most recent votes, at most one per voter. */
    uint8_t len;
    uint8_t next;
    /* The public address that most peers report for this node. Its family is GN_ADDR_NONE until there is a majority. */
    struct gn_addr majority;
    gn_time_us since; /* Time at which `majority` last changed. */
    /* Earliest time at which the votes on this node's public address may be discarded and collected again. */
    gn_time_us recount_at;
    uint64_t recounted_for; /* The voter whose report of a new address last caused all votes to be discarded. */
};

void gn_observed_init(struct gn_observed *o, gn_time_us now);
/* Records a peer's report of this node's public address as a vote. A voter is normally a /16 or /32 network, so that
 * one network has one vote. Unusable addresses are ignored. */
void gn_observed_vote(struct gn_observed *o, uint64_t voter, const struct gn_addr *addr, gn_time_us now);
/* Returns true if `addr` and the majority address are different public IP addresses of the same family. */
bool gn_observed_differs(const struct gn_observed *o, const struct gn_addr *addr);
/* Discards all votes because `voter` reports a new address. The current majority stays until a new one forms, and no
 * further recount starts before `next`. Returns false if it is too early, or if this voter's last report was not
 * confirmed. */
bool gn_observed_recount(struct gn_observed *o, uint64_t voter, gn_time_us next, gn_time_us now);

#endif
