#include "transport/quic/qgaps.h"

#include <string.h>

#include "base/array.h"

#define FIRST_CAP 8U

/* Returns the index of the first range that ends at or after `offset`. */
static uint32_t first_reaching(const struct gn_qgaps *g, uint64_t offset)
{
    uint32_t low = 0, high = g->len;

    while (low < high) {
        const uint32_t middle = low + (high - low) / 2U;

        if (g->ranges[middle].end < offset) {
            low = middle + 1U;
        } else {
            high = middle;
        }
    }
    return low;
}

bool gn_qgaps_would_grow(const struct gn_qgaps *g, uint64_t complete, struct gn_qgaps_range range)
{
    const uint32_t at = first_reaching(g, range.begin);

    return range.begin > complete && (at == g->len || g->ranges[at].begin > range.end);
}

bool gn_qgaps_add(struct gn_qgaps *g, const struct gn_alloc *alloc, uint64_t complete, struct gn_qgaps_range range)
{
    const bool is_in_order = range.begin <= complete;

    if (is_in_order && g->len == 0) {
        return true;
    }
    if (gn_qgaps_would_grow(g, complete, range) &&
        GN_ARRAY_RESERVE(alloc, &g->ranges, &g->cap, g->len + 1U, FIRST_CAP, GN_QGAPS_MAX)) {
        return false;
    }
    const uint32_t first = is_in_order ? 0 : first_reaching(g, range.begin), kept = is_in_order ? 0U : 1U;
    uint32_t after = first;

    range.end = is_in_order && complete > range.end ? complete : range.end;
    for (; after < g->len && g->ranges[after].begin <= range.end; after++) {
        range.begin = g->ranges[after].begin < range.begin ? g->ranges[after].begin : range.begin;
        range.end = g->ranges[after].end > range.end ? g->ranges[after].end : range.end;
    }
    memmove(g->ranges + first + kept, g->ranges + after, (g->len - after) * sizeof *g->ranges);
    g->len = g->len - (after - first) + kept;
    if (!is_in_order) {
        g->ranges[first] = range;
    }
    if (g->len == 0) {
        gn_qgaps_fini(g, alloc);
    }
    return true;
}

void gn_qgaps_fini(struct gn_qgaps *g, const struct gn_alloc *alloc)
{
    gn_alloc_free(alloc, g->ranges);
    *g = (struct gn_qgaps){0};
}
