/* overlay/kad/server/range.c - scans the stored records of one range of the key space. */
#include "overlay/kad/server/range.h"

#include <string.h>

#include "base/slice.h"
#include "overlay/msg/record.h"

struct gn_range gn_range_around(const struct gn_id *center, uint32_t reach)
{
    uint32_t free_bits = reach == 0 ? UINT32_MAX : reach, head = gn_load_u32(center->b);

    for (unsigned i = 1; i < 32U; i *= 2U) { /* Set all bits below the highest set bit. */
        free_bits |= free_bits >> i;
    }
    return (struct gn_range){.first = head & ~free_bits, .last = head | free_bits};
}

bool gn_range_has(const struct gn_range *r, const struct gn_id *target)
{
    uint32_t head = gn_load_u32(target->b);

    return head >= r->first && head <= r->last;
}

bool gn_range_enter(const struct gn_range *r, struct gn_msg_place *place)
{
    if (place->kind == 0 || gn_load_u32(place->target.b) > r->last) {
        *place = (struct gn_msg_place){.kind = (uint8_t)(place->kind + 1U)};
    }
    if (gn_load_u32(place->target.b) < r->first) {
        memset(&place->target, 0, sizeof place->target);
        memset(&place->sub, 0, sizeof place->sub);
        gn_store_u32(place->target.b, r->first);
    }
    return place->kind <= GN_RECORD_PROVIDER;
}

struct gn_msg_place gn_range_place(const struct gn_store_entry *entry)
{
    return (struct gn_msg_place){.kind = entry->kind, .target = entry->target, .sub = entry->sub};
}

struct gn_store_request gn_range_scan(const struct gn_msg_place *place, uint32_t limit)
{
    struct gn_store_request request = {.op = GN_STORE_SCAN, .limit = limit};

    request.entry.kind = place->kind;
    request.entry.target = place->target;
    request.entry.sub = place->sub;
    return request;
}
