/* overlay/kad/reach/public_address.h - detects that the public address of this node's NAT router has changed.
 *
 * Every reply reports the address at which the peer sees this node. A node behind a NAT pings a peer when it has
 * received no reply for a while. If one peer reports a new address, the node pings several other peers and counts
 * the votes again (observed.h).
 */
#ifndef GN_OVERLAY_KAD_REACH_PUBLIC_ADDRESS_H
#define GN_OVERLAY_KAD_REACH_PUBLIC_ADDRESS_H

#include <stdint.h>

#include "base/addr.h"
#include "overlay/kad/reach/observed.h"

#define GN_PUBLIC_ADDRESS_SILENCE_S 25U

struct gn_kad;

/* Records that a reply from `voter` reported `addr` as this node's address. */
void gn_public_address_heard(struct gn_kad *k, struct gn_observed *o, uint64_t voter, const struct gn_addr *addr);
/* Pings a peer if this node is behind a NAT and has had no recent reply. Must be called about every 15 seconds. */
void gn_public_address_check(struct gn_kad *k, const struct gn_observed *o);

#endif
