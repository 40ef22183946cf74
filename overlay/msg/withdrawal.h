/* overlay/msg/withdrawal.h - the provider record with which a node withdraws its announcement.
 *
 * A withdrawal lists the address [::1]:9 twice, which no announcement does. An empty list cannot serve as the mark,
 * because a node that does not know its addresses yet signs such a record, and anyone could replay it.
 */
#ifndef GN_OVERLAY_MSG_WITHDRAWAL_H
#define GN_OVERLAY_MSG_WITHDRAWAL_H

#include "overlay/msg/record.h"

#define GN_WITHDRAWAL_TTL_S UINT64_C(120)
#define GN_WITHDRAWAL_ADDR ((struct gn_addr){.ip = {[15] = 1}, .port = 9, .family = GN_ADDR_V6})

/* Turns a provider record that is not signed yet into a withdrawal. */
static inline void gn_withdrawal_mark(struct gn_record *r)
{
    r->addrs[0] = r->addrs[1] = GN_WITHDRAWAL_ADDR;
    r->addrs_len = 2;
}

static inline bool gn_withdrawal_is(const struct gn_record *r)
{
    return r->kind == GN_RECORD_PROVIDER && r->addrs_len == 2 && gn_addr_eq(&r->addrs[0], &GN_WITHDRAWAL_ADDR) &&
           gn_addr_eq(&r->addrs[1], &GN_WITHDRAWAL_ADDR);
}

/* Returns true if an announcement of the longest lifetime was signed in an earlier second than the withdrawal. */
static inline bool gn_withdrawal_covers(gn_wall_s withdrawal_expiry, gn_wall_s announcement_expiry)
{
    return announcement_expiry + GN_WITHDRAWAL_TTL_S < withdrawal_expiry + GN_RECORD_TTL_PROVIDER;
}

#endif
