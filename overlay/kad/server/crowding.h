/* overlay/kad/server/crowding.h - counts how many of a key's provider records belong to each address group.
 *
 * An IPv6 attacker can easily obtain many /48 prefixes. A /48 is therefore charged with at least half of the records
 * of its /40, and a quarter of the records of its /32.
 */
#ifndef GN_OVERLAY_KAD_SERVER_CROWDING_H
#define GN_OVERLAY_KAD_SERVER_CROWDING_H

#include <stddef.h>
#include <stdint.h>

#include "overlay/io.h"

#define GN_CROWDING_MAX 512U

struct gn_crowding {
    /* The writer's subnet (/24 or /48) of each unexpired provider record, in sorted order. */
    uint64_t groups[GN_CROWDING_MAX];
    size_t len;
};

/* Initialises the counts from the provider records of one key. `len` must not exceed GN_CROWDING_MAX. */
void gn_crowding_init(struct gn_crowding *c, const struct gn_store_entry *entries, size_t len, gn_wall_s wall);
/* Returns the number of provider records that count against the subnet `group`. An IPv6 subnet may also be charged
 * for nearby subnets. */
size_t gn_crowding_of(const struct gn_crowding *c, uint64_t group);
/* Returns the record to evict for a new provider from the subnet `group`. That is the oldest record of the subnet
 * with the most records. Returns NULL if no subnet has more records than `group` would have. */
const struct gn_store_entry *gn_crowding_victim(const struct gn_crowding *c, const struct gn_store_entry *entries,
                                                size_t len, uint64_t group, gn_wall_s wall);

#endif
