/* overlay/msg/withdrawal.h - the provider record with which a node withdraws its announcement.
 *
 * A withdrawal has no addresses, and expires GN_WITHDRAWAL_TTL_S after it was signed. Nodes never send any other
 * provider record without addresses, because it would look like a withdrawal in its last minutes.
 */
#ifndef GN_OVERLAY_MSG_WITHDRAWAL_H
#define GN_OVERLAY_MSG_WITHDRAWAL_H

#include "overlay/msg/record.h"

#define GN_WITHDRAWAL_TTL_S UINT64_C(120)

static inline bool gn_withdrawal_is(const struct gn_record *r, gn_wall_s wall)
{
    return r->kind == GN_RECORD_PROVIDER && r->addrs_len == 0 &&
           r->expiry <= wall + GN_WITHDRAWAL_TTL_S + GN_RECORD_SKEW;
}

/* Returns true if an announcement of the longest lifetime was signed in an earlier second than the withdrawal. */
static inline bool gn_withdrawal_covers(gn_wall_s withdrawal_expiry, gn_wall_s announcement_expiry)
{
    return announcement_expiry + GN_WITHDRAWAL_TTL_S < withdrawal_expiry + GN_RECORD_TTL_PROVIDER;
}

#endif
