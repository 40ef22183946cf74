/* cli/sim/speculation.h - runs the candidates of gn_shrink in parallel processes.
 *
 * Most candidates pass, so the shrinker assumes that each one does while a child still runs it. When a candidate turns
 * out to fail, the later runs are discarded, and the shrinker starts again with the known verdicts. The result
 * therefore does not depend on the number of processes.
 */
#ifndef GN_CLI_SIM_SPECULATION_H
#define GN_CLI_SIM_SPECULATION_H

#include "sim/replay/shrink.h"

struct gn_speculation {
    /* The original plan runs in this process, so that the oracle can learn the violation. Children run all others. */
    struct gn_shrink_oracle oracle;
    /* Is called at least five times a second with the smallest plan so far. An error stops the shrinking. */
    enum gn_err (*on_progress)(void *ctx, const struct gn_plan *best, gn_time_us at);
    void *ctx;
    uint64_t jobs, runs_max;
    uint64_t runs; /* Counts the runs whose verdicts were used. */
};

/* Works like gn_shrink, but writes the result to the initialized plan `out`. Returns GN_E_CANCELLED after `runs_max`
 * runs, and GN_E_IO if a child has died. */
GN_MUST_CHECK enum gn_err gn_speculation_shrink(struct gn_speculation *options, struct gn_plan *out,
                                                const struct gn_plan *plan);

#endif
