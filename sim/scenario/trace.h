/* sim/scenario/trace.h - reads recorded churn.
 *
 * A trace is a table (sim/text/csv.h) in one of three formats, which the first row determines:
 *
 *   events     12.5 alice crash     a time, a node, and up, new, crash or leave
 *   sessions   alice 0 12.5         a node, and the start and end of one session
 *   AVT        alice 2 0 12.5 60 90 a node, its number of sessions, and the start and end of each session
 *
 * Times are in seconds. In the last two formats, they count from the earliest start, so Unix times are accepted.
 */
#ifndef GN_SIM_SCENARIO_TRACE_H
#define GN_SIM_SCENARIO_TRACE_H

#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/slice.h"
#include "base/time.h"
#include "sim/text/text.h"

#define GN_CHURN_TRACE_MAX 4000000U          /* Maximum number of starts and stops in a trace. */
#define GN_CHURN_TRACE_NODES_MAX (1U << 20U) /* Maximum number of nodes in a trace. */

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
    uint32_t places; /* The highest index of a simulated node in the trace, plus 1. */
    bool *absent;    /* For each node index below `places`, true if that node is offline when the measurement starts. */
    /* True if the trace identifies nodes by their index in the simulation. If false, the parser has numbered the
     * nodes consecutively. */
    bool numbered;
};

/* Parses a churn trace. Free the result with gn_churn_trace_free.
 *
 * Returns GN_E_INVALID if a line is malformed, is out of order or contradicts the node's state, GN_E_LIMIT if the
 * trace is too large, or GN_E_NO_MEMORY. After an error, `e` describes the problem and `out` is empty.
 */
GN_MUST_CHECK enum gn_err gn_churn_trace_parse(struct gn_churn_trace *out, struct gn_text_error *e,
                                               const struct gn_alloc *alloc, struct gn_slice text);
/* Moves the start of the trace to the time `from`. The steps up to that time become the initial state. */
void gn_churn_trace_skip(struct gn_churn_trace *t, gn_time_us from);
void gn_churn_trace_free(struct gn_churn_trace *t);

#endif
