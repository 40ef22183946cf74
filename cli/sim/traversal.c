/* cli/sim/traversal.c - connects the scenario `home-files` to the driver in model.c, and formats the results. */
#include <inttypes.h>
#include <stdio.h>

#include "cli/sim/model.h"
#include "sim/models/traversal/trial.h"

static enum gn_err start_traversal(void **trial, const struct gn_cli_sim_model_options *o)
{
    const struct gn_rtrial_options options = {
        .nodes = o->nodes, .duration = o->duration, .seed = o->seed, .memory_max = o->memory_max};
    struct gn_rtrial *t = NULL;
    const enum gn_err err = gn_rtrial_new(&t, &options);
    *trial = t;
    return err;
}

static enum gn_err step_traversal(void *trial, bool *is_over)
{
    const enum gn_err err = gn_rtrial_run(trial);
    *is_over = gn_rtrial_is_over(trial);
    return err;
}

static void end_traversal(void *trial)
{
    gn_rtrial_free(trial);
}

static void print_report(const struct gn_rtrial_report *r, double wall)
{
    (void)printf("%s: %u nodes, %u of them behind a NAT or firewall, seed %" PRIu64 "\n", GN_RTRIAL_NAME, r->nodes,
                 r->homes, r->seed);
    (void)printf("  time        %.1f s virtual in %.2f s\n", (double)r->virtual_us / 1e6, wall);
    (void)printf("  events      %" PRIu64 "; trace hash %016" PRIx64 "\n", r->events, r->trace_hash);
    (void)printf("  memory      %" PRIu64 " bytes per node at peak\n", r->bytes_per_node);
    (void)printf("  fetches     %u started (4 MiB each), %u completed, %u over a direct path\n", r->fetches, r->served,
                 r->direct);
    (void)printf("  first byte  p50 %.0f ms, p95 %.0f ms; over a direct path p50 %.0f ms, p95 %.0f ms\n",
                 (double)r->first_p50 / 1e3, (double)r->first_p95 / 1e3, (double)r->direct_p50 / 1e3,
                 (double)r->direct_p95 / 1e3);
    (void)printf("  relays      peak per relay: %zu reservations, %zu circuits, %" PRIu64 " bytes per second\n",
                 r->reservations_max, r->circuits_max, r->relay_bytes_per_s_max);
}

static void report_traversal(void *trial, struct gn_cli_sim_model_result *out, double wall, bool print)
{
    struct gn_rtrial_report r;
    gn_rtrial_report(trial, &r);
    if (print)
        print_report(&r, wall);
    *out = (struct gn_cli_sim_model_result){.nodes = r.nodes,
                                            .nodes_up = r.nodes,
                                            .bytes_per_node = r.bytes_per_node,
                                            .virtual_us = r.virtual_us,
                                            .events = r.events,
                                            .trace_hash = r.trace_hash,
                                            .claims = r.claims};
    out->fields = json_pack("{s:I,s:I,s:I,s:I,s:f,s:f,s:f,s:f,s:I,s:I,s:I}", "homes", (json_int_t)r.homes, "fetches",
                            (json_int_t)r.fetches, "served", (json_int_t)r.served, "direct", (json_int_t)r.direct,
                            "first_p50_ms", (double)r.first_p50 / 1e3, "first_p95_ms", (double)r.first_p95 / 1e3,
                            "direct_p50_ms", (double)r.direct_p50 / 1e3, "direct_p95_ms", (double)r.direct_p95 / 1e3,
                            "reservations_max", (json_int_t)r.reservations_max, "circuits_max",
                            (json_int_t)r.circuits_max, "relay_bytes_per_s_max", (json_int_t)r.relay_bytes_per_s_max);
}

const struct gn_cli_sim_model gn_cli_sim_traversal = {.nodes_min = GN_SIM_NODES_MIN,
                                                      .nodes_max = GN_RTRIAL_NODES_MAX,
                                                      .minutes_min = 1,
                                                      .start = start_traversal,
                                                      .step = step_traversal,
                                                      .report = report_traversal,
                                                      .end = end_traversal};
