/* rpc/api/forecast.h - the node's observations of its network, as a scenario for the simulator. */
#ifndef GN_RPC_API_FORECAST_H
#define GN_RPC_API_FORECAST_H

#include <stddef.h>
#include <stdint.h>

struct gn_api_scenario_file {
    const char *name;
    const char *text;
};

struct gn_api_scenario {
    uint64_t observed_s; /* How long the node has observed its peers. */
    uint64_t peers;
    uint64_t departures;
    /* Warnings for the user about how the observed peers may differ from the whole network. */
    const char *const *biases;
    size_t biases_len;
    const struct gn_api_scenario_file *files; /* The exported files. The first one is the scenario file. */
    size_t files_len;
};

#endif
