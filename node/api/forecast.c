/* node/api/forecast.c - exports the peer history as a scenario for the simulator. */
#include "rpc/api/forecast.h"
#include "node/api/api.h"
#include "node/observe/export.h"
#include "node/observe/sample.h"

static void finish_export(struct gn_api_call *call, const struct gn_peer_history *h,
                          const struct gn_buffer texts[GN_EXPORT_FILES])
{
    struct gn_api_scenario_file files[GN_EXPORT_FILES];
    struct gn_api_scenario result = {.observed_s = h->now_s,
                                     .peers = h->peers_len,
                                     .departures = h->departures,
                                     .biases = gn_export_biases,
                                     .files = files,
                                     .files_len = GN_EXPORT_FILES};

    while (gn_export_biases[result.biases_len])
        result.biases_len++;
    for (size_t i = 0; i < GN_EXPORT_FILES; i++)
        files[i] = (struct gn_api_scenario_file){gn_export_names[i], (const char *)gn_buffer_slice(&texts[i]).data};
    gn_api_done(call, &result);
}

static void network_scenario(void *node, struct gn_api_call *call)
{
    struct gn_node *n = node;
    struct gn_buffer texts[GN_EXPORT_FILES] = {0};

    gn_peer_history_observe(n->peer_history, n->host);
    const uint32_t size = gn_overlay_network_size(gn_host_overlay(n->host), NULL);
    const enum gn_err err = gn_peer_history_export(texts, n->alloc, n->peer_history, size);
    if (err == GN_E_NOT_FOUND)
        gn_api_fail(call, err, "there is nothing to export, because this node has not reached any peer directly");
    else if (err)
        gn_api_fail(call, err, NULL);
    else
        finish_export(call, n->peer_history, texts);
    for (size_t i = 0; i < GN_EXPORT_FILES; i++)
        gn_buffer_fini(&texts[i], n->alloc);
}

const struct gn_api_ops gn_api_forecast_ops = {.network_scenario = network_scenario};
