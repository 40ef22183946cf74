/* cli/sim/scenario_run.h - turns a command line into the checked settings of one run. */
#ifndef GN_CLI_SIM_SCENARIO_RUN_H
#define GN_CLI_SIM_SCENARIO_RUN_H

#include "cli/sim/cli_sim.h"
#include "cli/sim/model.h"
#include "sim/scenario/parse.h"

/* The struct points into itself, so it must not be moved. */
struct gn_cli_sim_setup {
    struct gn_cli_sim_input input;
    const struct gn_cli_sim_model *model; /* NULL for a DHT scenario. */
    struct gn_sim_options dht;
    struct gn_cli_sim_model_options other; /* The options of `model`. */
    struct gn_gtrial_scenario topic;
    /* A scenario file with all options and changes applied. It names its input files by their contents, so this text,
     * the seed and the build determine the run. */
    char settings[GN_SCENARIO_TEXT_MAX];
    char hash[GN_CLI_SIM_HASH_MAX]; /* The hash of `settings`. */
};

/* Loads the scenario `name`, and applies the options of `sim run`. Returns -1 on success, or prints an error and
 * returns the exit code. Call gn_cli_sim_free_input on `out->input` in either case. */
int gn_cli_sim_set_up(const struct gn_cli *cli, struct gn_cli_sim_setup *out, const char *name);
/* Returns the name of the given option that overrides the --set argument `change`, such as "nodes", or NULL. */
const char *gn_cli_sim_overriding_option(const struct gn_cli *cli, const char *change);

#endif
