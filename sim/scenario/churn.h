/* sim/scenario/churn.h - how long nodes stay and stay offline, how they leave, with which id they come back; and
 * recorded traces of that.
 *
 * Life: plain values; gn_churn_trace_free for a trace. Threads: any. Purity: pure.
 *
 * Every answer is a function of (seed, place, life): it does not depend on what else happens in the world.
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
    struct gn_distribution session; /* how long a node stays */
    struct gn_distribution offline; /* how long until its place is taken again; "fixed 0s": at once */
    unsigned core_percent;          /* of the places are held by nodes that never leave by themselves */
    unsigned graceful_percent;      /* of the departures are shutdowns: the table is saved; else crashes */
    unsigned fresh_percent;         /* of the returns are new nodes with an empty disk; else the same one */
    unsigned day_percent;           /* how much the return to the network depends on the hour of the place; 0 = not */
};

/* "kad": Steiner, En-Najjary, Biersack 2007. "files": Stutzbach, Rejaie 2006. "ipfs": half of the newcomers gone in two
 * hours, and a stable core. "opendht": 85 % replaced in ten minutes. "bamboo": Rhea 2004. "none". */
struct gn_churn_preset {
    const char *name;
    struct gn_churn churn;
};
extern const struct gn_churn_preset gn_churn_presets[]; /* ended by a name of NULL */

bool gn_churn_is_core(const struct gn_churn *c, uint64_t seed, uint32_t place);
/* How long the node in this life (from 1) stays; GN_TIME_NEVER: to the end. */
gn_time_us gn_churn_session(const struct gn_churn *c, uint64_t seed, uint32_t place, uint32_t life);
/* How long the place is empty after this life, which ended at `now` (virtual time; a day has 24 h of it). */
gn_time_us gn_churn_offline(const struct gn_churn *c, uint64_t seed, uint32_t place, uint32_t life, gn_time_us now);
bool gn_churn_is_graceful(const struct gn_churn *c, uint64_t seed, uint32_t place, uint32_t life);
/* Is the node that comes after this life a new one? */
bool gn_churn_is_fresh(const struct gn_churn *c, uint64_t seed, uint32_t place, uint32_t life);

/* What a place is in the middle of, long after its first node came. */
struct gn_churn_turn {
    bool up;
    gn_time_us left; /* of this session or absence; GN_TIME_NEVER: it does not end */
};
void gn_churn_steady(struct gn_churn_turn *out, const struct gn_churn *c, uint64_t seed, uint32_t place);
/* How long nodes must have come and gone until figures no longer change: half of a session and an absence, at most six
 * hours; 0: there is no churn, or no end of it. */
gn_time_us gn_churn_warm_up(const struct gn_churn *c);

/* ---- A recorded trace ---- */

enum gn_churn_act { GN_CHURN_UP, GN_CHURN_NEW, GN_CHURN_CRASH, GN_CHURN_LEAVE };

struct gn_churn_step {
    gn_time_us at; /* since the beginning of the measured part */
    uint32_t place;
    enum gn_churn_act act;
};

struct gn_churn_trace {
    const struct gn_alloc *alloc;
    struct gn_churn_step *steps; /* ordered by time */
    size_t len;
    uint32_t places; /* the largest place, and one */
};

#define GN_CHURN_TRACE_MAX 4000000U /* steps */

/* One step a line of a table (sim/text/csv.h), below names of the columns or not: seconds since the beginning, place,
 * and up, new, crash or leave: "12.5 17 crash". Gives `out`. INVALID: a line is not like that, goes back in time, or
 * does not fit what the place is (every place begins up). LIMIT: too many. NO_MEMORY. On an error `e` tells and out is
 * empty. */
GN_MUST_CHECK enum gn_err gn_churn_trace_parse(struct gn_churn_trace *out, struct gn_text_error *e,
                                               const struct gn_alloc *alloc, struct gn_slice text);
void gn_churn_trace_free(struct gn_churn_trace *t);

#endif
