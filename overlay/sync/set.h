/* overlay/sync/set.h - a set as reconciliation sees it: items at places, and the sums of ranges of places.
 *
 * Life: struct gn_sync_set is filled by the owner of the set, and borrowed. Threads: one owner. Purity: reading answers
 * at once and changes nothing.
 *
 * A place is 32 hexadecimal digits, spread evenly (a hash of the item's name), and holds one item at most. A range is
 * all places that begin with the same digits.
 */
#ifndef GN_OVERLAY_SYNC_SET_H
#define GN_OVERLAY_SYNC_SET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/check.h"
#include "base/err.h"
#include "base/id.h"
#include "base/set_sum.h"

#define GN_SYNC_PLACE 16U
#define GN_SYNC_DIGITS 32U
#define GN_SYNC_VERSION_MAX ((UINT64_C(1) << 56U) - 1U)

struct gn_sync_range {
    uint8_t place[GN_SYNC_PLACE]; /* digits behind `depth` are 0 */
    uint8_t depth;                /* digits, 0 (everything) to GN_SYNC_DIGITS (one place) */
};

struct gn_sync_item {
    uint8_t place[GN_SYNC_PLACE];
    uint64_t version; /* the newer one of two items at a place wins; at most GN_SYNC_VERSION_MAX */
    struct gn_id hash;
};

struct gn_sync_set {
    /* The sums of the 16 ranges that are one digit longer; range->depth < GN_SYNC_DIGITS. */
    enum gn_err (*sums)(void *ctx, struct gn_set_sum out[16], const struct gn_sync_range *range);
    /* The first items of a range in order, `cap` at most. */
    enum gn_err (*items)(void *ctx, struct gn_sync_item *out, size_t *len, size_t cap,
                         const struct gn_sync_range *range);
    void *ctx;
};

/* The range one digit longer. */
static inline struct gn_sync_range gn_sync_child(struct gn_sync_range range, unsigned digit)
{
    GN_CHECK(range.depth < GN_SYNC_DIGITS && digit < 16U);
    range.place[range.depth / 2U] |= (uint8_t)(range.depth % 2U ? digit : digit << 4U);
    range.depth++;
    return range;
}

/* Makes `place` the one behind it. False: it was the last. */
static inline bool gn_sync_next_place(uint8_t place[GN_SYNC_PLACE])
{
    for (size_t i = GN_SYNC_PLACE; i-- > 0;)
        if (++place[i] != 0)
            return true;
    return false;
}

#endif
