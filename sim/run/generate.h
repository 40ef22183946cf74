/* sim/run/generate.h - where the entries of a plan come from: which nodes start and leave, what fails, what users do.
 *
 * Life: constants. Threads: any. Purity: pure: an entry follows from the scenario, the seed and its own number alone.
 */
#ifndef GN_SIM_RUN_GENERATE_H
#define GN_SIM_RUN_GENERATE_H

#include <stdbool.h>
#include <stddef.h>

#include "sim/run/plan.h"
#include "sim/scenario/churn.h"
#include "sim/scenario/scenario.h"

struct gn_generator_view {
    struct gn_plan_head head;
    const struct gn_scenario *scenario;
    const struct gn_churn_trace *trace; /* NULL: there is none */
};

/* Gives entry `number` of a place. `e` comes with the place and, in e->at, the time of the entry before; it leaves with
 * everything set. False: there is no such entry. */
struct gn_generator {
    bool worldwide; /* asked for place 0 only; it may name another place */
    bool (*next)(const struct gn_generator_view *v, struct gn_plan_entry *e, uint32_t number);
};

#define GN_GENERATORS 19U
extern const struct gn_generator
    gn_generators[GN_GENERATORS]; /* of entries for one time and place, the first row comes first */

/* How long it takes until all nodes have begun. */
gn_time_us gn_generator_join_span(uint32_t nodes, bool warm);
/* How long nodes come and go before the measured part begins. */
gn_time_us gn_generator_warm_up(const struct gn_scenario *s);
/* Do nodes ever come back to a disk of their own? */
bool gn_generator_keeps_tables(const struct gn_scenario *s);

#endif
