/* transport/mainline/mainline_votes.h - derives this node's public address in one family from the `ip` field of
 * responses (BEP 42). Each /16 (IPv6: /32) network has one vote. The caller zeroes the struct initially. */
#ifndef GN_TRANSPORT_MAINLINE_MAINLINE_VOTES_H
#define GN_TRANSPORT_MAINLINE_MAINLINE_VOTES_H

#include "transport/mainline/mainline.h"

#define GN_MAINLINE_QUORUM 4U
#define GN_MAINLINE_VOTES_MAX 64U    /* The oldest vote is dropped when another network votes. */
#define GN_MAINLINE_VOTES_RECENT 16U /* Older votes count only for a second uplink, which may be rarely used. */

struct gn_mainline_vote {
    struct gn_addr by, addr;
    bool is_corrected; /* The node has reported the local port with swapped bytes, and `addr` has the local port. */
};

struct gn_mainline_votes {
    struct gn_mainline_address agreed;
    struct gn_mainline_vote votes[GN_MAINLINE_VOTES_MAX]; /* The newest vote is first. */
    size_t len;
    /* A network that starts to contradict `agreed` raises a doubt. This is the number of confirming votes that are
     * still needed to dispel the doubt. */
    unsigned doubt;
};

static inline size_t gn_mainline_votes_recent(const struct gn_mainline_votes *v)
{
    return v->len < GN_MAINLINE_VOTES_RECENT ? v->len : GN_MAINLINE_VOTES_RECENT;
}

/* Some programs swap the two bytes of the port in the `ip` field. */
static inline uint16_t gn_mainline_votes_swap(uint16_t port)
{
    return (uint16_t)((unsigned)port << 8U | (unsigned)port >> 8U);
}

/* Returns true if `addr` matches one of the agreed addresses. */
bool gn_mainline_votes_confirm(const struct gn_mainline_address *agreed, const struct gn_addr *addr);
/* Returns `agreed`, but undoes the correction of the port if the router has really chosen the swapped number. */
struct gn_mainline_address gn_mainline_votes_result(const struct gn_mainline_votes *v);
/* Records that the node at vote->by sees this node at vote->addr. Returns true if the result has changed. */
bool gn_mainline_votes_add(struct gn_mainline_votes *v, const struct gn_mainline_vote *vote);

#endif
