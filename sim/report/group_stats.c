/* sim/report/group_stats.c - the counters and the percentiles of each group. */
#include "sim/report/group_stats.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"

void gn_group_stats_init(struct gn_group_stats *s, const struct gn_alloc *alloc, const struct gn_population *population,
                         uint32_t nodes)
{
    *s = (struct gn_group_stats){.alloc = alloc, .population = population, .results.len = population->len};
    for (uint32_t i = 0; i < population->len; i++) {
        struct gn_group_result *g = &s->results.list[i];
        memcpy(g->name, population->names[i], sizeof g->name);
        g->first = population->first[i];
        g->nodes = gn_population_size(population, i, nodes);
    }
}

void gn_group_stats_fini(struct gn_group_stats *s)
{
    for (size_t i = 0; i < s->results.len; i++) {
        for (size_t op = 0; op < GN_GROUP_OPS; op++) {
            gn_alloc_free(s->alloc, s->durations[i][op].list);
        }
    }
}

void gn_group_stats_add_life(struct gn_group_stats *s, uint32_t place, bool begins)
{
    struct gn_group_result *g = &s->results.list[gn_population_find(s->population, place)];

    g->starts += begins;
    g->stops += !begins;
}

bool gn_group_stats_is_off(const struct gn_group_stats *s, uint32_t place)
{
    const struct gn_group_result *g = &s->results.list[gn_population_find(s->population, place)];

    return g->starts == g->stops;
}

void gn_group_stats_add_op(struct gn_group_stats *s, uint32_t place, enum gn_group_op op, bool is_ok)
{
    struct gn_group_metric *m = &s->results.list[gn_population_find(s->population, place)].ops[op];

    m->count++;
    m->ok += is_ok;
}

bool gn_group_stats_add_duration(struct gn_group_stats *s, uint32_t place, enum gn_group_op op, gn_time_us took)
{
    const uint32_t group = gn_population_find(s->population, place);
    struct gn_group_metric *m = &s->results.list[group].ops[op];
    struct gn_group_durations *d = &s->durations[group][op];

    if (s->results.len == 0) {
        return true;
    }
    if (GN_ARRAY_RESERVE(s->alloc, &d->list, &d->cap, (size_t)m->timed + 1U, 64U, UINT32_MAX)) {
        return false;
    }
    d->list[m->timed++] = took;
    m->sum_us += took;
    return true;
}

void gn_group_stats_tick(struct gn_group_stats *s, uint32_t group, uint64_t bytes, bool is_measured)
{
    struct gn_group_result *g = &s->results.list[group];

    if (is_measured) {
        g->measured_bytes += bytes - g->bytes;
        g->node_seconds += g->starts - g->stops;
    }
    g->bytes = bytes;
}

static int compare_durations(const void *a, const void *b)
{
    const gn_time_us x = *(const gn_time_us *)a, y = *(const gn_time_us *)b;

    return (x > y) - (x < y);
}

void gn_group_stats_report(struct gn_group_stats *s, struct gn_group_results *out, bool is_exact)
{
    for (size_t i = 0; i < s->results.len; i++) {
        for (size_t op = 0; op < GN_GROUP_OPS; op++) {
            struct gn_group_metric *m = &s->results.list[i].ops[op];
            struct gn_group_durations *d = &s->durations[i][op];
            if (m->timed > d->sorted + (is_exact ? 0 : d->sorted / 10U)) {
                d->sorted = (size_t)m->timed;
                qsort(d->list, d->sorted, sizeof *d->list, compare_durations);
                m->p50_us = d->list[(m->timed * 50U + 99U) / 100U - 1U];
                m->p95_us = d->list[(m->timed * 95U + 99U) / 100U - 1U];
            }
        }
    }
    *out = s->results;
}
