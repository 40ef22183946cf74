/* cli/sim/model.h - the driver of `sim run` for the models other than the DHT, and the interface of such a model. */
#ifndef GN_CLI_SIM_MODEL_H
#define GN_CLI_SIM_MODEL_H

#include <jansson.h>

#include "cli/sim/cli_sim.h"

struct gn_cli_sim_model_options {
    const char *name, *settings_hash;
    const json_t *warnings;                 /* The array of the warnings about the scenario, or NULL. */
    const struct gn_gtrial_scenario *topic; /* The scenario of the gossip model. NULL for the other models. */
    uint32_t nodes;                         /* The number of nodes, or 0 for the default. */
    gn_time_us duration;                    /* The virtual duration, or 0 for the default. */
    uint64_t seed, memory_max;
    struct gn_observer observer;
};

/* The results that all models report. */
struct gn_cli_sim_model_result {
    uint32_t nodes, nodes_up;
    gn_time_us virtual_us;
    uint64_t events, trace_hash, bytes_per_node, traffic_bytes_per_node_s, acknowledged;
    struct gn_sim_claims claims;
    json_t *fields; /* The model's own JSON fields, which the driver frees. NULL if there is no memory. */
};

struct gn_cli_sim_model {
    uint32_t nodes_min, nodes_max;
    unsigned minutes_min;
    /* Returns -1 if the options suit the scenario. Otherwise prints an error and returns an exit code. May be NULL. */
    int (*check)(const struct gn_cli_sim_model_options *o);
    enum gn_err (*start)(void **trial, const struct gn_cli_sim_model_options *o);
    /* Advances the run by one virtual second. */
    enum gn_err (*step)(void *trial, bool *is_over);
    /* Reads the current virtual time and the time at which the run ends. If NULL, no progress is shown. */
    void (*progress)(const void *trial, gn_time_us *now, gn_time_us *end);
    /* Fills `out`. If `print` is true, also prints the results as text. `wall` is the real duration in seconds. */
    void (*report)(void *trial, struct gn_cli_sim_model_result *out, double wall, bool print);
    void (*end)(void *trial); /* Frees `trial`, which may be NULL. */
};

extern const struct gn_cli_sim_model gn_cli_sim_gossip, gn_cli_sim_spaces, gn_cli_sim_traversal;

/* Parses and checks the options of a run. The caller sets `name` and `topic` in `o`. Returns -1 on success, or prints
 * an error and returns the exit code. */
int gn_cli_sim_parse_model(const struct gn_cli *cli, const struct gn_cli_sim_model *m,
                           struct gn_cli_sim_model_options *o);
/* Runs a scenario, prints its results, and returns the exit code. */
int gn_cli_sim_run_model(const struct gn_cli *cli, const struct gn_cli_sim_model *model,
                         struct gn_cli_sim_model_options options);

#endif
