/* overlay/kad/lookup/growth.c - detects rapid growth of the network from the distance of the closest contacts. */
#include "overlay/kad/lookup/growth.h"

#include "overlay/kad/kad.h"
#include "overlay/kad/publish/publish.h"

void gn_growth_init(struct gn_kad *k)
{
    k->growth = (struct gn_growth){.until_s = gn_time_seconds(k->now) + GN_GROWTH_RECENT_S,
                                   .began_min = (uint16_t)(k->now / GN_MINUTES(1))};
}

/* Estimates the number of nodes, including this node, from the routing table. The result is rougher than that of
 * netsize.h, but is available sooner. */
static uint32_t count_nodes(const struct gn_kad *k)
{
    struct gn_table_filter filter = {.target = &k->table.self, .which = GN_TABLE_LIVE, .now = k->now};
    gn_book_handle near[GN_KAD_K];
    size_t len = gn_table_closest(&k->table, near, GN_KAD_K, &filter);

    if (len < GN_KAD_K) {
        return (uint32_t)len + 1U;
    }
    uint32_t distance = gn_load_u32(gn_book_get(k->book, near[len - 1U])->id.b) ^ gn_load_u32(k->table.self.b);
    uint64_t nodes = ((uint64_t)GN_KAD_K << 32U) / ((uint64_t)distance + 1U);
    return (uint32_t)(nodes < UINT32_MAX ? nodes : UINT32_MAX);
}

uint32_t gn_growth_reach(const struct gn_kad *k, unsigned tenths)
{
    uint32_t nodes = count_nodes(k);
    uint64_t reach = nodes > GN_KAD_K ? (UINT64_C(1) << 32U) / nodes * tenths / 10U : 0;

    return (uint32_t)(reach < UINT32_MAX ? reach : UINT32_MAX);
}

bool gn_growth_check(struct gn_kad *k)
{
    struct gn_growth *g = &k->growth;
    uint32_t now_s = gn_time_seconds(k->now), nodes = count_nodes(k), before = g->nodes;
    bool grown = before != 0 && nodes > GN_KAD_K && nodes / GN_GROWTH_TIMES >= before;

    if (grown) {
        g->until_s = now_s + GN_GROWTH_RECENT_S;
        gn_publish_grown(k->publish, before <= GN_KAD_K, k->now);
    }
    if (grown || before == 0 || now_s - g->at_s >= GN_GROWTH_WITHIN_S) {
        g->nodes = nodes;
        g->at_s = now_s;
    }
    return grown;
}

void gn_growth_outgrow_size(struct gn_kad *k)
{
    uint16_t began = k->growth.began_min;

    if ((uint16_t)(k->now / GN_MINUTES(1) - began) <= GN_NETSIZE_AGE_MAX_MIN && k->size.len > 0) {
        gn_netsize_drop_small(&k->size, count_nodes(k) / 2U, began, (uint16_t)(began + GN_GROWTH_EARLY_MIN));
    }
}

void gn_growth_note_departure(struct gn_kad *k)
{
    const uint32_t nodes = count_nodes(k), estimate = gn_netsize_estimate(&k->size);

    if (nodes < estimate / 2U || (nodes <= GN_KAD_K && estimate > nodes)) {
        k->size = (struct gn_netsize){0};
    }
}

bool gn_growth_is_recent(const struct gn_kad *k)
{
    return gn_time_seconds(k->now) < k->growth.until_s;
}
