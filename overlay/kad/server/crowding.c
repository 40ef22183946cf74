/* overlay/kad/server/crowding.c - counts providers per address group in a sorted array, where related groups are
 * adjacent. */
#include "overlay/kad/server/crowding.h"

#include <stdlib.h>

#include "base/addr.h"
#include "base/check.h"

static int compare_groups(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

    return (x > y) - (x < y);
}

void gn_crowding_init(struct gn_crowding *c, const struct gn_store_entry *entries, size_t len, gn_wall_s wall)
{
    GN_CHECK(len <= GN_CROWDING_MAX);
    c->len = 0;
    for (size_t i = 0; i < len; i++) {
        if (entries[i].expires_at > wall) {
            c->groups[c->len++] = entries[i].group;
        }
    }
    qsort(c->groups, c->len, sizeof c->groups[0], compare_groups);
}

/* Returns the number of entries in the sorted array of subnets that are less than `end`. */
static size_t count_below(const struct gn_crowding *c, uint64_t end)
{
    size_t from = 0, to = c->len;

    while (from < to) {
        size_t middle = (from + to) / 2U;

        if (c->groups[middle] < end) {
            from = middle + 1U;
        } else {
            to = middle;
        }
    }
    return from;
}

size_t gn_crowding_of(const struct gn_crowding *c, uint64_t group)
{
    size_t most = 0;

    for (unsigned level = 0; level == 0 || group != 0; level++) {
        unsigned bits = 8U * level;
        size_t places = count_below(c, (group + 1U) << bits) - count_below(c, group << bits);

        most = places >> level > most ? places >> level : most;
        group = gn_addr_group_wider(group);
    }
    return most;
}

const struct gn_store_entry *gn_crowding_victim(const struct gn_crowding *c, const struct gn_store_entry *entries,
                                                size_t len, uint64_t group, gn_wall_s wall)
{
    const struct gn_store_entry *victim = NULL;
    size_t most = gn_crowding_of(c, group) + 1U;

    for (size_t i = 0; i < len; i++) {
        size_t places = gn_crowding_of(c, entries[i].group);

        if (entries[i].owned || entries[i].expires_at <= wall || places < most) {
            continue;
        }
        if (places > most || (victim && entries[i].stored_at < victim->stored_at)) {
            victim = &entries[i];
            most = places;
        }
    }
    return victim;
}
