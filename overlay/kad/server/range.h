/* overlay/kad/server/range.h - scans the stored records of one range of the key space.
 *
 * All keys within some distance of an id share a prefix with that id. The store sorts by kind and then by key, so
 * such keys form one contiguous run for each kind of record.
 */
#ifndef GN_OVERLAY_KAD_SERVER_RANGE_H
#define GN_OVERLAY_KAD_SERVER_RANGE_H

#include <stdint.h>

#include "overlay/io.h"
#include "overlay/msg/msg.h"

struct gn_range {
    uint32_t first, last; /* Inclusive bounds for the first 32 bits of a key. */
};

/* Returns the smallest prefix range that contains all keys within the 32-bit distance `reach` of `center`. A reach
 * of 0 selects all keys. */
struct gn_range gn_range_around(const struct gn_id *center, uint32_t reach);
bool gn_range_has(const struct gn_range *r, const struct gn_id *target);
/* If a scan position is outside the key range, advances it to the next point where the range starts, which may be in
 * the next kind of record. Returns false if there is no such point. */
bool gn_range_enter(const struct gn_range *r, struct gn_msg_place *place);
struct gn_msg_place gn_range_place(const struct gn_store_entry *entry);
/* Returns a store request for up to `limit` records after the position `place`. */
struct gn_store_request gn_range_scan(const struct gn_msg_place *place, uint32_t limit);

#endif
