/* sim/run/generate.h - generators of plan entries for churn, faults and the workload.
 *
 * An entry depends only on the scenario, the random seed, the node slot and the entry's index.
 */
#ifndef GN_SIM_RUN_GENERATE_H
#define GN_SIM_RUN_GENERATE_H

#include <stddef.h>

#include "sim/run/plan.h"
#include "sim/scenario/churn.h"
#include "sim/scenario/scenario.h"

struct gn_generator_view {
    struct gn_plan_head head;
    const struct gn_scenario *scenario;
    const struct gn_churn_trace *trace; /* Recorded churn trace, or NULL if the scenario has none. */
    uint32_t kept_public;               /* This many of the first nodes have no NAT in spite of their settings. */
    struct gn_scenario_group other;     /* The settings of the nodes outside all groups. */
    const struct gn_scenario_group *groups[GN_POPULATION_MAX]; /* The settings for each result of gn_population_find. */
};

/* The entries of a crash are only candidates, of which sim/run/expand.c keeps a share. */
enum gn_generator_crash {
    GN_GENERATOR_NO_CRASH,
    GN_GENERATOR_MASS_CRASH,
    GN_GENERATOR_GROUP_CRASH,
    GN_GENERATOR_CRASHES
};

/* A source of plan entries. `next` fills `e` with entry `number` of one simulated node, and returns false if there
 * is no such entry. On input, e->place is the node's index and e->at is the time of the previous entry. */
struct gn_generator {
    bool worldwide; /* If true, `next` is called only for node 0, but may return entries for any node. */
    /* If true, the entries stop a node temporarily, and the start is omitted if the node would be off anyway. */
    bool interrupts;
    enum gn_generator_crash crash;
    bool (*next)(const struct gn_generator_view *v, struct gn_plan_entry *e, uint32_t number);
};

#define GN_GENERATORS 28U
extern const struct gn_generator
    /* The plan entry generators. Entries for the same time and node are executed in the order of this table. */
    gn_generators[GN_GENERATORS];

/* Returns a random number for a node. A crash hits the running nodes that have the lowest numbers. */
uint64_t gn_generator_crash_order(const struct gn_generator_view *v, enum gn_generator_crash crash, uint32_t place);
/* Returns true during the outage of the node's group. The node cannot start then. */
bool gn_generator_is_group_gone(const struct gn_generator_view *v, uint32_t place, gn_time_us at);
/* Returns the time needed to start all nodes. */
gn_time_us gn_generator_join_span(uint32_t nodes, bool warm);
/* Returns how long churn runs before the measurement starts. */
gn_time_us gn_generator_warm_up(const struct gn_scenario *s);
/* Returns true if nodes can restart with their old disk, in which case routing tables must be saved. */
bool gn_generator_keeps_tables(const struct gn_scenario *s);

#endif
