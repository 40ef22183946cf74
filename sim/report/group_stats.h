/* sim/report/group_stats.h - counts the results of each group of nodes, for both the testbed and whole nodes.
 *
 * A run without groups has no results, and allocates no memory.
 */
#ifndef GN_SIM_REPORT_GROUP_STATS_H
#define GN_SIM_REPORT_GROUP_STATS_H

#include "base/alloc.h"
#include "sim/testbed/testbed.h"

/* GN_GROUP_MEASURED covers the operations of whole nodes that [workload] measure selects. */
enum gn_group_op { GN_GROUP_LOOKUP, GN_GROUP_GET, GN_GROUP_MEASURED, GN_GROUP_PUT, GN_GROUP_OPS };

struct gn_group_metric {
    uint64_t count, ok; /* Operations that have finished, and those that have succeeded. */
    uint64_t timed;     /* The number of durations that the remaining fields cover. */
    gn_time_us sum_us, p50_us, p95_us;
};

struct gn_group_result {
    char name[GN_POPULATION_NAME_MAX];
    uint32_t first, nodes;
    uint64_t starts, stops, bytes;
    uint64_t measured_bytes, node_seconds; /* The traffic and the total uptime during the measurement. */
    struct gn_group_metric ops[GN_GROUP_OPS];
};

struct gn_group_results {
    uint64_t len;
    struct gn_group_result list[GN_POPULATION_MAX];
};

struct gn_group_stats {
    const struct gn_alloc *alloc;
    const struct gn_population *population;
    struct gn_group_results results;
    struct gn_group_durations {
        gn_time_us *list;
        size_t cap, sorted;
    } durations[GN_POPULATION_MAX][GN_GROUP_OPS];
};

/* Borrows `alloc` and `population` until gn_group_stats_fini, which also accepts a zeroed struct. */
void gn_group_stats_init(struct gn_group_stats *s, const struct gn_alloc *alloc, const struct gn_population *population,
                         uint32_t nodes);
void gn_group_stats_fini(struct gn_group_stats *s);
/* Records that a node has started or stopped. */
void gn_group_stats_add_life(struct gn_group_stats *s, uint32_t place, bool begins);
/* Returns true if no node of the group of `place` is running. */
bool gn_group_stats_is_off(const struct gn_group_stats *s, uint32_t place);
void gn_group_stats_add_op(struct gn_group_stats *s, uint32_t place, enum gn_group_op op, bool is_ok);
/* Keeps a duration for the percentiles. Returns false if allocation fails. */
GN_MUST_CHECK bool gn_group_stats_add_duration(struct gn_group_stats *s, uint32_t place, enum gn_group_op op,
                                               gn_time_us took);
/* Ends a virtual second for one group, which has sent `bytes` since the start of the run. */
void gn_group_stats_tick(struct gn_group_stats *s, uint32_t group, uint64_t bytes, bool is_measured);
/* Fills `out`. Unless `is_exact` is true, the percentiles can omit the latest 10% of the durations. */
void gn_group_stats_report(struct gn_group_stats *s, struct gn_group_results *out, bool is_exact);

/* Returns the bytes that a running node of the group has sent per second during the measurement. */
static inline uint64_t gn_group_stats_traffic(const struct gn_group_result *g)
{
    return g->node_seconds > 0 ? g->measured_bytes / g->node_seconds : 0;
}

#endif
