/* sim/scenario/churn.h - churn models, which decide when nodes leave and return.
 *
 * Every result depends only on the random seed, the node slot and the session number (`life`), and not on other
 * events in the run.
 */
#ifndef GN_SIM_SCENARIO_CHURN_H
#define GN_SIM_SCENARIO_CHURN_H

#include <stddef.h>
#include <stdint.h>

#include "sim/scenario/distribution.h"

struct gn_churn {
    struct gn_distribution session; /* How long a node stays online. */
    struct gn_distribution offline; /* How long a node stays offline before it returns or is replaced. */
    unsigned core_percent;          /* Percentage of nodes that never leave through churn. */
    unsigned graceful_percent;      /* Percentage of departures that are clean shutdowns instead of crashes. */
    unsigned fresh_percent;         /* Percentage of returning nodes that have a new identity and an empty disk. */
    unsigned day_percent; /* How strongly the return rate varies with the local time of day. 0 means not at all. */
};

/* A named churn model. "kad" follows Steiner, En-Najjary and Biersack (2007), "files" follows Stutzbach and Rejaie
 * (2006), and "bamboo" follows Rhea (2004). In "ipfs", half of the new nodes leave within two hours and a core
 * stays. In "opendht", 85% of the nodes are replaced every ten minutes. */
struct gn_churn_preset {
    const char *name;
    struct gn_churn churn;
};
extern const struct gn_churn_preset gn_churn_presets[]; /* The named churn models. The last row has a NULL name. */

bool gn_churn_is_core(const struct gn_churn *c, uint64_t seed, uint32_t place);
/* Returns the length of session number `life` (starting at 1), or GN_TIME_NEVER if the node never leaves. */
gn_time_us gn_churn_session(const struct gn_churn *c, uint64_t seed, uint32_t place, uint32_t life);
/* Returns how long a node stays offline after its session number `life`, which ended at the virtual time `now`. */
gn_time_us gn_churn_offline(const struct gn_churn *c, uint64_t seed, uint32_t place, uint32_t life, gn_time_us now);
bool gn_churn_is_graceful(const struct gn_churn *c, uint64_t seed, uint32_t place, uint32_t life);
/* Returns true if the node returns with a new identity after its session number `life`. */
bool gn_churn_is_fresh(const struct gn_churn *c, uint64_t seed, uint32_t place, uint32_t life);

/* The state of one node after churn has reached its steady state. */
struct gn_churn_turn {
    bool up;
    gn_time_us left; /* Remaining time of the current session or offline period, or GN_TIME_NEVER. */
};
void gn_churn_steady(struct gn_churn_turn *out, const struct gn_churn *c, uint64_t seed, uint32_t place);
/* Returns how long churn must run before the metrics are stable: half of a session plus half of an offline period,
 * at most six hours. Returns 0 if nodes never leave or never return. */
gn_time_us gn_churn_warm_up(const struct gn_churn *c);

#endif
