/* sim/scenario/group.c - converts between groups and scenarios, and computes the sizes and the order of the groups. */
#include "sim/scenario/group.h"

#include <inttypes.h>
#include <string.h>

#include "base/check.h"
#include "base/minmax.h"

#define RANK_EMPTY 4U

uint32_t gn_group_find(const struct gn_scenario *s, struct gn_slice name)
{
    uint32_t i = 0;

    while (i < s->groups_len && !gn_text_is_keyword(name, s->groups[i].name)) {
        i++;
    }
    return i;
}

void gn_group_copy_settings(struct gn_scenario_group *g, const struct gn_scenario *s)
{
    g->lookup_every = s->lookup_every;
    g->put_every = s->put_every;
    g->get_every = s->get_every;
    g->value_bytes = s->value_bytes;
    g->own = s->own;
    g->churn = s->churn;
    g->net = s->net;
    g->pass = s->pass;
    memcpy(g->nat_percent, s->nat_percent, sizeof g->nat_percent);
}

void gn_group_as_scenario(struct gn_scenario *out, const struct gn_scenario *s, const struct gn_scenario_group *g)
{
    *out = *s;
    out->groups_len = 0;
    out->lookup_every = g->lookup_every;
    out->put_every = g->put_every;
    out->get_every = g->get_every;
    out->value_bytes = g->value_bytes;
    out->own = g->own;
    out->churn = g->churn;
    out->net = g->net;
    out->pass = g->pass;
    memcpy(out->nat_percent, g->nat_percent, sizeof out->nat_percent);
}

bool gn_group_has_nats(const struct gn_scenario_group *g)
{
    static const uint32_t none[GN_NAT_KINDS] = {0};

    return memcmp(g->nat_percent, none, sizeof none) != 0;
}

bool gn_group_keeps_public(const struct gn_scenario *s, const struct gn_population *population)
{
    const uint32_t first = gn_group_find(s, gn_slice_str(population->names[0]));
    struct gn_scenario_group other;

    gn_group_copy_settings(&other, s);
    bool keeps = gn_group_has_nats(first < s->groups_len ? &s->groups[first] : &other);
    for (uint32_t i = 0; i < s->groups_len && s->net.fidelity != GN_TESTBED_WHOLE; i++) {
        keeps &= gn_group_has_nats(&s->groups[i]);
    }
    return keeps;
}

void gn_group_union(struct gn_scenario *out, const struct gn_scenario *s)
{
    *out = *s;
    for (const struct gn_scenario_group *g = s->groups; g < s->groups + s->groups_len; g++) {
        out->lookup_every = gn_time_max(out->lookup_every, g->lookup_every);
        out->put_every = gn_time_max(out->put_every, g->put_every);
        out->get_every = gn_time_max(out->get_every, g->get_every);
        if (g->churn.session.kind != GN_DISTRIBUTION_NEVER) {
            out->churn = g->churn;
        }
        if (gn_group_has_nats(g)) {
            memcpy(out->nat_percent, g->nat_percent, sizeof out->nat_percent);
        }
    }
}

/* Returns the sum of the stated sizes of the first `len` groups. The shares are added before they are rounded, so that
 * shares of 100% in total leave no node over. */
static uint32_t count_stated(const struct gn_scenario *s, uint32_t len, uint32_t nodes)
{
    uint64_t fixed = 0, ppm = 0;

    for (uint32_t i = 0; i < len; i++) {
        fixed += s->groups[i].nodes;
        ppm += s->groups[i].nodes_ppm;
    }
    return (uint32_t)(fixed + (ppm * nodes + 500000U) / 1000000U);
}

/* Returns the number of nodes in the first `len` groups. */
static uint32_t count_members(const struct gn_scenario *s, uint32_t len, uint32_t nodes)
{
    const uint32_t rest = nodes - (uint32_t)gn_min(count_stated(s, s->groups_len, nodes), nodes);
    bool has_rest = false;

    for (uint32_t i = 0; i < len; i++) {
        has_rest |= s->groups[i].is_rest;
    }
    return count_stated(s, len, nodes) + (has_rest ? rest : 0);
}

bool gn_group_find_excess(const struct gn_scenario *s, struct gn_text_error *e, uint32_t nodes)
{
    for (uint32_t i = 0; i < s->groups_len; i++) {
        if (count_members(s, i + 1U, nodes) > nodes) {
            (void)gn_text_fail(e, GN_E_INVALID, s->groups[i].line,
                               "[group %s] does not fit: the groups need %" PRIu32 " nodes, but the run has %" PRIu32,
                               s->groups[i].name, count_members(s, s->groups_len, nodes), nodes);
            return true;
        }
    }
    return false;
}

static unsigned rank_of_group(const struct gn_scenario_group *g, uint32_t size)
{
    return size == 0 ? RANK_EMPTY : 2U * gn_group_has_nats(g) + (g->churn.session.kind != GN_DISTRIBUTION_NEVER);
}

void gn_group_populate(struct gn_population *out, const struct gn_scenario *s, uint32_t nodes)
{
    struct gn_scenario_group other = {.name = GN_SCENARIO_OTHER};
    uint32_t first = 0;

    GN_CHECK(count_members(s, s->groups_len, nodes) <= nodes);
    memset(out, 0, sizeof *out);
    gn_group_copy_settings(&other, s);
    for (unsigned rank = 0; s->groups_len > 0 && rank <= RANK_EMPTY; rank++) {
        for (uint32_t i = 0; i <= s->groups_len; i++) {
            const bool is_named = i < s->groups_len;
            const struct gn_scenario_group *g = is_named ? &s->groups[i] : &other;
            const uint32_t size = (is_named ? count_members(s, i + 1U, nodes) : nodes) - count_members(s, i, nodes);
            if (rank_of_group(g, size) == rank && (is_named || size > 0)) {
                memcpy(out->names[out->len], g->name, sizeof g->name);
                out->nets[out->len] = g->net;
                out->locations[out->len] = g->own.location;
                out->first[out->len++] = first;
                first += size;
            }
        }
    }
}
