/* overlay/kad/lookup/holders.h - selects the holders of a value, which are the nodes that should store it.
 *
 * The holders are the 16 closest nodes and all other nodes in the key's region. An attacker who creates 16 closer
 * ids therefore does not control the value (docs/design/dht.md, "Hostile nodes").
 */
#ifndef GN_OVERLAY_KAD_LOOKUP_HOLDERS_H
#define GN_OVERLAY_KAD_LOOKUP_HOLDERS_H

#include <stddef.h>
#include <stdint.h>

#include "overlay/kad/lookup/lookup.h"

#define GN_HOLDERS_MAX 40U /* Maximum number of nodes to which a value is written. */
/* Radius of the region around a key in which every node stores the value. It is given as the expected number of
 * nodes (16) times ten. */
#define GN_HOLDERS_REGION_TENTHS 160U

/* Selects the nodes that should store a value among those that replied to a lookup. Writes their shortlist indexes
 * to `out`, starting with the 16 closest, and returns their number. */
size_t gn_holders_of(const struct gn_kad *k, const struct gn_lookup *l, uint8_t out[GN_HOLDERS_MAX]);

#endif
