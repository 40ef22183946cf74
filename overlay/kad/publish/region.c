/* overlay/kad/publish/region.c - caches the nodes of one region, and decides whether the cache covers a key. */
#include "overlay/kad/publish/region.h"

#include <string.h>

#include "overlay/kad/kad.h"
#include "overlay/kad/server/token.h"

/* Maximum width of a region, in tenths of the mean distance between adjacent nodes. A region therefore contains 16
 * to 32 nodes on average. */
#define PART_TENTHS 320U
#define BEYOND_TENTHS 200U /* The lookup extends 20 nodes beyond the region, to cover the keys at its edge. */

unsigned gn_region_bits(const struct gn_kad *k)
{
    uint32_t most = gn_netsize_reach(&k->size, PART_TENTHS);
    unsigned bits = 0;

    if (most == 0) {
        return 0;
    }
    while (bits < 32U && most >> (31U - bits) == 0) {
        bits++;
    }
    return bits + 1U; /* A prefix that is one bit longer makes the region narrower than the distance `most`. */
}

void gn_region_drop(struct gn_kad *k)
{
    struct gn_region *r = k->region;

    if (r) {
        for (uint32_t i = 0; i < r->len; i++) {
            gn_book_drop(k->book, r->nodes[i]);
        }
        gn_alloc_free(k->env->alloc, r);
        k->region = NULL;
    }
}

uint32_t gn_region_begin(struct gn_kad *k, const struct gn_id *center)
{
    unsigned bits = gn_region_bits(k);
    uint64_t reach = gn_netsize_reach(&k->size, BEYOND_TENTHS);

    gn_region_drop(k);
    k->region = bits > 0 ? gn_alloc_zeroed(k->env->alloc, 1, sizeof *k->region) : NULL;
    if (!k->region) {
        return 0;
    }
    reach += UINT64_C(1) << (32U - bits);
    k->region->center = *center;
    k->region->bits = bits;
    k->region->reach = reach > UINT32_MAX ? UINT32_MAX : (uint32_t)reach;
    k->region->filling = true;
    return k->region->reach;
}

void gn_region_fill(struct gn_kad *k, const struct gn_lookup *l)
{
    uint8_t slots[GN_LOOKUP_NODES_WIDE];
    struct gn_region *r = k->region;
    size_t len = gn_lookup_closest(l, slots, GN_LOOKUP_NODES_WIDE);

    if (!r || !r->filling || !gn_id_eq(&r->center, &l->goal.target)) {
        return;
    }
    GN_CHECK(r->len == 0); /* The node cache of a region is filled only once. */
    for (size_t i = 0; i < len && r->len < GN_REGION_NODES && l->nodes[slots[i]].distance < r->reach; i++) {
        r->has_token[r->len] = l->nodes[slots[i]].has_token && !l->nodes[slots[i]].by_stream;
        if (r->has_token[r->len]) {
            memcpy(r->tokens[r->len], l->tokens[slots[i]], GN_MSG_TOKEN_BYTES);
        }
        r->nodes[r->len++] = gn_book_hold(k->book, l->nodes[slots[i]].contact);
    }
    if (r->len == GN_REGION_NODES) { /* The cache is full, so it is complete only up to its farthest node. */
        r->reach = l->nodes[slots[r->len - 1U]].distance;
    }
    r->filling = false;
    r->until = gn_time_add(k->now, GN_REGION_KEEP_US);
}

static bool is_here(const struct gn_region *r, const struct gn_id *target)
{
    return r && gn_id_common_bits(&r->center, target) >= r->bits;
}

bool gn_region_is_awaited(const struct gn_kad *k, const struct gn_id *target)
{
    return is_here(k->region, target) && k->region->filling;
}

static void hand_tokens(struct gn_kad *k, struct gn_lookup *l, const struct gn_region *r)
{
    if (gn_id_common_bits(&r->center, &l->goal.target) < GN_TOKEN_TARGET_BITS) {
        return;
    }
    for (unsigned i = 0; i < l->len; i++) {
        unsigned slot = l->order[i];

        for (uint32_t j = 0; j < r->len; j++) {
            if (r->has_token[j] && r->nodes[j] == l->nodes[slot].contact) {
                gn_lookup_set_token(k, l, slot, r->tokens[j]);
            }
        }
    }
}

bool gn_region_serve(struct gn_kad *k, struct gn_lookup *l, const struct gn_lookup_goal *goal)
{
    const struct gn_region *r = k->region;
    uint8_t slots[GN_KAD_K];

    if (!is_here(r, &goal->target) || r->filling || k->now >= r->until ||
        !gn_lookup_start_known(k, l, goal, r->nodes, r->len)) {
        return false;
    }
    /* `edge` is an upper bound for the distance between the region's centre and any of the target's 16 closest
     * nodes. */
    uint64_t edge = gn_load_u32(r->center.b) ^ gn_load_u32(goal->target.b);
    if (gn_lookup_closest(l, slots, GN_KAD_K) == GN_KAD_K) {
        edge += l->nodes[slots[GN_KAD_K - 1U]].distance;
        if (edge <= r->reach) {
            hand_tokens(k, l, r);
            return true;
        }
    }
    gn_lookup_end(k, l);
    return false;
}
