/* sim/testbed/groups.c - represents a partition as one bitmask per group. */
#include "sim/testbed/groups.h"

#include "base/check.h"

static void make_row(uint8_t *row, enum gn_groups_kind kind, unsigned from, unsigned count)
{
    *row = 0;
    for (unsigned to = 0; to < count; to++) {
        bool near = from + 1U == to || to + 1U == from;
        bool blocked = from != to;
        if (kind == GN_GROUPS_ONE_WAY) {
            blocked = from == 0 && to != 0;
        } else if (kind == GN_GROUPS_CHAIN) {
            blocked = from != to && !near;
        }
        *row |= (uint8_t)(blocked ? 1U << to : 0U);
    }
}

void gn_groups_make(struct gn_groups *g, enum gn_groups_kind kind, unsigned count, uint32_t time_us, gn_time_us now)
{
    bool timed = kind == GN_GROUPS_FLAPPING || kind == GN_GROUPS_CLOGGED;

    GN_CHECK(count >= 2 && count <= GN_GROUPS_MAX && (!timed || time_us > 0));
    *g = (struct gn_groups){.count = (uint8_t)count, .since = now};
    g->flap_us = kind == GN_GROUPS_FLAPPING ? time_us : 0;
    g->clog_us = kind == GN_GROUPS_CLOGGED ? time_us : 0;
    for (unsigned from = 0; from < count; from++) {
        make_row(kind == GN_GROUPS_CLOGGED ? &g->clogged[from] : &g->shut[from], kind, from, count);
    }
}

void gn_groups_sever(struct gn_groups *g, uint32_t one, uint32_t other, gn_time_us now)
{
    /* Use one group per region, plus a last group for the nodes outside all regions. */
    unsigned count = GN_GROUPS_MAX - 1U;

    GN_CHECK(one < count && (other < count || other == GN_GROUPS_ALL));
    *g = (struct gn_groups){.regions = true, .count = (uint8_t)count, .since = now};
    for (unsigned i = 0; i < count; i++) {
        if (i != one && (i == other || other == GN_GROUPS_ALL)) {
            g->shut[one] |= (uint8_t)(1U << i);
            g->shut[i] |= (uint8_t)(1U << one);
        }
    }
}

static bool is_on(const struct gn_groups *g, gn_time_us now)
{
    return g->flap_us == 0 || (gn_time_sub(now, g->since) / g->flap_us) % 2U == 0;
}

bool gn_groups_is_shut(const struct gn_groups *g, unsigned from, unsigned to, gn_time_us now)
{
    GN_CHECK(from < GN_GROUPS_MAX && to < GN_GROUPS_MAX);
    return (g->shut[from] >> to & 1U) != 0 && is_on(g, now);
}

gn_time_us gn_groups_delay(const struct gn_groups *g, unsigned from, unsigned to, gn_time_us now)
{
    GN_CHECK(from < GN_GROUPS_MAX && to < GN_GROUPS_MAX);
    return (g->clogged[from] >> to & 1U) != 0 && is_on(g, now) ? g->clog_us : 0;
}
