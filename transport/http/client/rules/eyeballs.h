/* transport/http/client/rules/eyeballs.h - Happy Eyeballs: decides in which order and when a host's addresses are
 * tried (RFC 8305).
 *
 * An address that worked before is tried first. After that, IPv6 and IPv4 alternate, starting with the resolver's
 * preference. The next address is tried when an attempt fails or GN_EYEBALLS_DELAY passes. The first connection to
 * succeed is used.
 */
#ifndef GN_TRANSPORT_HTTP_CLIENT_RULES_EYEBALLS_H
#define GN_TRANSPORT_HTTP_CLIENT_RULES_EYEBALLS_H

#include <stddef.h>

#include "base/addr.h"
#include "base/time.h"

#define GN_EYEBALLS_MAX 16U /* Maximum number of addresses. Further addresses are ignored. */
/* Delay between connection attempts to different addresses (RFC 8305 section 5). */
#define GN_EYEBALLS_DELAY GN_MS(250)

struct gn_eyeballs {
    struct gn_addr addrs[GN_EYEBALLS_MAX];
    size_t len;
    size_t tried;
    size_t failed;
    gn_time_us next_at;
};

/* Puts the addresses in the order in which they are tried. `first` is the address that worked last time. If there is
 * no such address, its family is GN_ADDR_NONE. */
void gn_eyeballs_init(struct gn_eyeballs *e, const struct gn_addr *addrs, size_t len, const struct gn_addr *first);
/* Returns the address to try now, or NULL if no attempt is due. */
const struct gn_addr *gn_eyeballs_next(struct gn_eyeballs *e, gn_time_us now);
/* Reports a failed attempt, which makes the next address due immediately. */
void gn_eyeballs_fail(struct gn_eyeballs *e, gn_time_us now);
/* Returns the time of the next attempt, or GN_TIME_NEVER if all addresses were tried. */
gn_time_us gn_eyeballs_deadline(const struct gn_eyeballs *e);
/* Returns true if every address has failed. */
bool gn_eyeballs_is_over(const struct gn_eyeballs *e);

#endif
