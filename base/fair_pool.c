/* base/fair_pool.c - finds the largest holder of a pool by sorting the pool's places. */
#include "base/fair_pool.h"

#include <stdlib.h>

#include "base/check.h"

static int compare_places(const void *left, const void *right)
{
    const struct gn_fair_place *a = left, *b = right;

    if (a->holder != b->holder)
        return a->holder < b->holder ? -1 : 1;
    return a->rank < b->rank ? -1 : a->rank > b->rank;
}

void *gn_fair_pool_choose(struct gn_fair_place *places, size_t len)
{
    const struct gn_fair_place *chosen = places;
    uint64_t total = 0, largest = 0;

    GN_CHECK(len > 0);
    qsort(places, len, sizeof *places, compare_places);
    for (const struct gn_fair_place *p = places; p < places + len; p++) {
        total = (p > places && p->holder == p[-1].holder ? total : 0) + p->size;
        if (total > largest || (total == largest && p->rank > chosen->rank)) {
            largest = total;
            chosen = p;
        }
    }
    return chosen->item;
}
