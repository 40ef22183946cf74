/* overlay/kad/recent_sends.h - have we sent something to this address lately? Then it is no stranger to a box before
 * us.
 *
 * Life: plain value; zeroed memory has sent nothing. Threads: one owner. Purity: pure.
 *
 * Two sets of hashes (Bloom, one bit for the IP and one for IP and port): the one of this period and the one of the
 * period before. "Yes" may be wrong, "no" is not: an address that something went to within the last period is in one of
 * them.
 */
#ifndef GN_OVERLAY_KAD_RECENT_SENDS_H
#define GN_OVERLAY_KAD_RECENT_SENDS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/time.h"

#define GN_RECENT_SENDS_PERIOD_US GN_MINUTES(5) /* NATs let answers in for 30 s to 5 min */
#define GN_RECENT_SENDS_WORDS 32U

struct gn_recent_sends {
    uint64_t bits[2][GN_RECENT_SENDS_WORDS];
    uint64_t period; /* that bits[period % 2] belongs to */
};

void gn_recent_sends_note(struct gn_recent_sends *s, const struct gn_addr *addr, gn_time_us now);
/* To any port of this IP: some NATs let in all of them then. */
bool gn_recent_sends_lately(struct gn_recent_sends *s, const struct gn_addr *addr, gn_time_us now);
/* To this very port. */
bool gn_recent_sends_lately_port(struct gn_recent_sends *s, const struct gn_addr *addr, gn_time_us now);

#endif
