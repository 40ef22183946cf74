/* cli/sim/runner.h - does the runs of a grid in parallel, with one `sim run` process for each run. */
#ifndef GN_CLI_SIM_RUNNER_H
#define GN_CLI_SIM_RUNNER_H

#include "cli/sim/grid.h"

struct gn_runner_options {
    const struct gn_grid *grid;
    struct gn_study *study; /* An empty study, which receives the points and the results. */
    /* Is called after a result was added to `point`, in the order of the grid. Returns false to interrupt the sweep.
     * May be NULL. */
    bool (*on_result)(void *ctx, const struct gn_study_point *point, const json_t *doc);
    void *ctx;
    bool hides_unmet; /* A run that only misses a [pass] criterion prints no error, because the caller reports that. */
    size_t *reused;   /* Counts the stored results that were used instead of new runs. May be NULL. */
    /* gn_runner_parse sets the remaining fields. */
    const char *folder; /* The folder of --out, or NULL. Its complete results are used instead of new runs. */
    const char *memory;
    char plans[PATH_MAX - 128];
    uint64_t jobs;
    uint64_t shard, shards; /* Selects the runs whose number leaves the remainder `shard` when divided by `shards`. */
};

/* Parses the options that do not change the results. Returns -1 on success, or prints an error and returns the exit
 * code. */
int gn_runner_parse(struct gn_runner_options *o, const struct gn_cli *cli);
/* Returns -1 once all runs have ended, even if some failed, and GN_EXIT_INTERRUPTED after an interrupt. Otherwise
 * prints an error and returns the exit code. */
int gn_runner_run(const struct gn_runner_options *o);

#endif
