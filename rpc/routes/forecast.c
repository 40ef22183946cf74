/* rpc/routes/forecast.c - the route that exports the observed network as a simulator scenario. */
#include "rpc/api/forecast.h"
#include "rpc/routes/common.h"

static GN_JSON_TABLE(scenario_file_json, struct gn_api_scenario_file, NULL, GN_FIELD(name), GN_FIELD(text));

static GN_JSON_TABLE(scenario_json, struct gn_api_scenario, NULL, GN_FIELD(observed_s), GN_FIELD(peers),
                     GN_FIELD(departures), GN_FIELD_VALUES("biases", biases, biases_len),
                     GN_FIELD_LIST("files", files, files_len, scenario_file_json));

const struct gn_rpc_route gn_rpc_forecast_routes[] = {
    {GN_HTTP_GET, "/v1/network/scenario", "exportScenario",
     "Export the observed network as a scenario for the simulator",
     GN_RPC_PLAIN(network_scenario, gn_json_none, scenario_json)},
    {.pattern = NULL},
};
