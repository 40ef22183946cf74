/* sim/report/invariants.h - the results of a run's invariant checks. A zeroed struct gn_sim_claims is empty. */
#ifndef GN_SIM_REPORT_INVARIANTS_H
#define GN_SIM_REPORT_INVARIANTS_H

#include <stddef.h>
#include <stdint.h>

#include "base/time.h"

#define GN_SIM_FAILURES 8U /* Number of violations that are stored with their messages. */
#define GN_SIM_FAILURE_TEXT 240U

struct gn_sim_failure {
    char invariant[32];
    gn_time_us at; /* Virtual time since the start of the run. */
    char text[GN_SIM_FAILURE_TEXT];
};

struct gn_sim_claims {
    uint64_t checked, violated;
    size_t failures_len;
    struct gn_sim_failure failures[GN_SIM_FAILURES]; /* The earliest violations. */
};

/* Records one invariant check at the time `now`. `text` is the violation message, and is read only if `holds` is
 * false. */
void gn_sim_claims_add(struct gn_sim_claims *c, gn_time_us now, bool holds, const char *invariant, const char *text);

#endif
