/* base/addr_zone.h - represents a link-local IPv6 address and its zone (the interface index) in a struct gn_addr.
 *
 * Neither struct gn_addr nor the wire formats have a field for a zone. Inside the node, fe80::ID%ZONE is therefore
 * represented by the unique local alias fd67:6e6c:ZONE:ZONE::ID, and the UDP layer converts between the two forms.
 * Every release treats an alias as a private address. An alias is valid only on the machine that created it.
 */
#ifndef GN_BASE_ADDR_ZONE_H
#define GN_BASE_ADDR_ZONE_H

#include <stdint.h>

#include "base/addr.h"

/* Returns true for an address in fe80::/64. */
bool gn_addr_zone_is_needed(const struct gn_addr *a);
/* Replaces a link-local address in fe80::/64 with a unique local address (its alias) that also encodes `zone`. Does
 * nothing for other addresses, or if `zone` is 0. */
void gn_addr_zone_pack(struct gn_addr *a, uint32_t zone);
/* Reverses gn_addr_zone_pack: restores the link-local address and returns its zone. Returns 0 for any other address. */
uint32_t gn_addr_zone_unpack(struct gn_addr *a);

#endif
