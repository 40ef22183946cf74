/* sim/scenario/churn.h - churn models and recorded churn traces, which decide when nodes leave and return.
 *
 * Every result depends only on the random seed, the node slot and the session number (`life`), and not on other
 * events in the run.
 */
#ifndef GN_SIM_SCENARIO_CHURN_H
#define GN_SIM_SCENARIO_CHURN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/slice.h"
#include "sim/scenario/distribution.h"
#include "sim/text/text.h"

struct gn_churn {
    struct gn_distribution session; /* How long a node stays online. */
    struct gn_distribution offline; /* How long a slot stays empty after its node has left. */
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
extern const struct gn_churn_preset gn_churn_presets[]; /* The last row has a NULL name. */

bool gn_churn_is_core(const struct gn_churn *c, uint64_t seed, uint32_t place);
/* Returns the length of session number `life` (starting at 1), or GN_TIME_NEVER if the node never leaves. */
gn_time_us gn_churn_session(const struct gn_churn *c, uint64_t seed, uint32_t place, uint32_t life);
/* Returns how long the slot stays empty after session `life`, which ended at the virtual time `now`. */
gn_time_us gn_churn_offline(const struct gn_churn *c, uint64_t seed, uint32_t place, uint32_t life, gn_time_us now);
bool gn_churn_is_graceful(const struct gn_churn *c, uint64_t seed, uint32_t place, uint32_t life);
/* Returns true if the node that follows session `life` has a new identity. */
bool gn_churn_is_fresh(const struct gn_churn *c, uint64_t seed, uint32_t place, uint32_t life);

/* The state of a node slot after churn has reached its steady state. */
struct gn_churn_turn {
    bool up;
    gn_time_us left; /* Remaining time of the current session or offline period, or GN_TIME_NEVER. */
};
void gn_churn_steady(struct gn_churn_turn *out, const struct gn_churn *c, uint64_t seed, uint32_t place);
/* Returns how long churn must run before the metrics are stable: half of a session plus half of an offline period,
 * at most six hours. Returns 0 if nodes never leave or never return. */
gn_time_us gn_churn_warm_up(const struct gn_churn *c);

/* ---- Churn traces ---- */

enum gn_churn_act { GN_CHURN_UP, GN_CHURN_NEW, GN_CHURN_CRASH, GN_CHURN_LEAVE };

struct gn_churn_step {
    gn_time_us at; /* Time since the start of the measurement. */
    uint32_t place;
    enum gn_churn_act act;
};

struct gn_churn_trace {
    const struct gn_alloc *alloc;
    struct gn_churn_step *steps; /* Steps in chronological order. */
    size_t len;
    uint32_t places; /* The highest node slot in the trace plus 1. */
};

#define GN_CHURN_TRACE_MAX 4000000U /* Maximum number of steps in a trace. */

/* Parses a churn trace. Each line of the table (sim/text/csv.h) has a time in seconds, a node slot, and up, new,
 * crash or leave, as in "12.5 17 crash". A header row is optional, and all nodes start as up. Free the result with
 * gn_churn_trace_free.
 *
 * Returns GN_E_INVALID if a line is malformed, is out of order or contradicts the node's state, GN_E_LIMIT if there
 * are too many lines, or GN_E_NO_MEMORY. After an error, `e` describes the problem and `out` is empty.
 */
GN_MUST_CHECK enum gn_err gn_churn_trace_parse(struct gn_churn_trace *out, struct gn_text_error *e,
                                               const struct gn_alloc *alloc, struct gn_slice text);
void gn_churn_trace_free(struct gn_churn_trace *t);

#endif
