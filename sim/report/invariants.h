/* sim/report/invariants.h - what a run is held to: how often its invariants were checked, and which did not hold.
 *
 * Life: all zero is empty. Threads: those of the run. Purity: pure.
 */
#ifndef GN_SIM_REPORT_INVARIANTS_H
#define GN_SIM_REPORT_INVARIANTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/time.h"

#define GN_SIM_FAILURES 8U /* so many violations are told in full */
#define GN_SIM_FAILURE_TEXT 240U

struct gn_sim_failure {
    const char *invariant;
    gn_time_us at; /* virtual time since the beginning */
    char text[GN_SIM_FAILURE_TEXT];
};

struct gn_sim_claims {
    uint64_t checked, violated;
    size_t failures_len;
    struct gn_sim_failure failures[GN_SIM_FAILURES]; /* the first ones */
};

/* One was checked at `now`. `text` tells of what did not hold; it is not looked at when all is well. */
void gn_sim_claims_add(struct gn_sim_claims *c, gn_time_us now, bool holds, const char *invariant, const char *text);

#endif
