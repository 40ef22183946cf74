/* overlay/sync/set.h - the interface through which reconciliation reads a set.
 *
 * Each item has a place, which is a hash of the item's name and consists of 32 hexadecimal digits. A place holds at
 * most one item. A range consists of all places that start with a given prefix of digits.
 *
 * The owner of the set provides the callbacks in struct gn_sync_set. They are synchronous and must not change the
 * set.
 */
#ifndef GN_OVERLAY_SYNC_SET_H
#define GN_OVERLAY_SYNC_SET_H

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
    /* The key hash prefix that defines the range. All hex digits after the first `depth` are 0. */
    uint8_t place[GN_SYNC_PLACE];
    /* Length of the prefix in hex digits, from 0 (the entire set) to GN_SYNC_DIGITS (a single key hash). */
    uint8_t depth;
};

struct gn_sync_item {
    uint8_t place[GN_SYNC_PLACE];
    /* If two items have the same key hash, the higher version wins. The maximum is GN_SYNC_VERSION_MAX. */
    uint64_t version;
    struct gn_id hash;
};

struct gn_sync_set {
    /* Fills `out` with the checksums of the 16 subranges of `range`, whose depth must be less than GN_SYNC_DIGITS. */
    enum gn_err (*sums)(void *ctx, struct gn_set_sum out[16], const struct gn_sync_range *range);
    /* Fills `out` with up to `cap` items from the start of `range`, sorted by key hash. */
    enum gn_err (*items)(void *ctx, struct gn_sync_item *out, size_t *len, size_t cap,
                         const struct gn_sync_range *range);
    void *ctx;
};

/* Returns the subrange whose prefix is the prefix of `range` followed by `digit`. */
static inline struct gn_sync_range gn_sync_child(struct gn_sync_range range, unsigned digit)
{
    GN_CHECK(range.depth < GN_SYNC_DIGITS && digit < 16U);
    range.place[range.depth / 2U] |= (uint8_t)(range.depth % 2U ? digit : digit << 4U);
    range.depth++;
    return range;
}

/* Increments the key hash `place` by one. Returns false if it had the highest possible value and has wrapped around. */
static inline bool gn_sync_next_place(uint8_t place[GN_SYNC_PLACE])
{
    for (size_t i = GN_SYNC_PLACE; i-- > 0;)
        if (++place[i] != 0)
            return true;
    return false;
}

#endif
