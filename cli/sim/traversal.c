/* cli/sim/traversal.c - runs the scenario `home-files` and prints its results. */
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/os_clock.h"
#include "base/units.h"
#include "cli/sim/cli_sim.h"
#include "sim/models/traversal/trial.h"

static int parse_options(const struct gn_cli *cli, struct gn_rtrial_options *o)
{
    const char *duration = gn_cli_value(cli, "duration");
    uint64_t nodes = 0;
    if (!gn_cli_sim_has_no_dht_options(cli, GN_RTRIAL_NAME))
        return GN_EXIT_USAGE;
    o->seed = 1;
    if (!gn_cli_sim_parse_number(cli, "nodes", &nodes, GN_SIM_NODES_MIN, GN_RTRIAL_NODES_MAX) ||
        !gn_cli_sim_parse_number(cli, "seed", &o->seed, 0, INT64_MAX) || !gn_cli_sim_parse_limits(cli, &o->memory_max))
        return GN_EXIT_USAGE;
    o->nodes = (uint32_t)nodes;
    if (duration && (gn_units_parse_duration(&o->duration, duration, strlen(duration)) != GN_OK ||
                     o->duration < GN_MINUTES(1) || o->duration > GN_HOURS(168)))
        return gn_cli_fail(GN_EXIT_USAGE, "invalid --duration '%.40s': expected a time from 1m to 168h", duration);
    return -1;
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
    (void)printf("  invariants  %" PRIu64 " checks, %" PRIu64 " violated\n", r->claims.checked, r->claims.violated);
}

/* Prints the result as JSON. It includes the fields that all scenarios share, so the lookup fields are present but
 * zero. */
static int print_json(const struct gn_rtrial_report *r, double wall)
{
    char hash[17];
    (void)snprintf(hash, sizeof hash, "%016" PRIx64, r->trace_hash);
    json_t *doc = json_pack(
        "{s:s,s:I,s:I,s:f,s:f,s:I,s:s,s:I,s:o,s:{s:i,s:i,s:i,s:i,s:i},s:i,s:{s:i,s:i}}", "scenario", GN_RTRIAL_NAME,
        "seed", (json_int_t)r->seed, "nodes", (json_int_t)r->nodes, "virtual_s", (double)r->virtual_us / 1e6, "wall_s",
        wall, "events", (json_int_t)r->events, "trace_hash", hash, "bytes_per_node", (json_int_t)r->bytes_per_node,
        "invariants", gn_cli_sim_invariants_json(&r->claims), "lookups", "started", 0, "succeeded", 0, "p50_ms", 0,
        "p95_ms", 0, "mean_hops", 0, "traffic_bytes_per_node_s", 0, "values", "acknowledged", 0, "lost", 0);
    json_t *more = json_pack(
        "{s:s,s:{s:I},s:I,s:I,s:I,s:I,s:f,s:f,s:f,s:f,s:I,s:I,s:I}", "build", gn_cli_sim_build(), "churn", "up",
        (json_int_t)r->nodes, "homes", (json_int_t)r->homes, "fetches", (json_int_t)r->fetches, "served",
        (json_int_t)r->served, "direct", (json_int_t)r->direct, "first_p50_ms", (double)r->first_p50 / 1e3,
        "first_p95_ms", (double)r->first_p95 / 1e3, "direct_p50_ms", (double)r->direct_p50 / 1e3, "direct_p95_ms",
        (double)r->direct_p95 / 1e3, "reservations_max", (json_int_t)r->reservations_max, "circuits_max",
        (json_int_t)r->circuits_max, "relay_bytes_per_s_max", (json_int_t)r->relay_bytes_per_s_max);
    const bool whole = doc && more && json_object_update(doc, more) == 0;
    int code = gn_cli_sim_put_json(whole ? doc : NULL);
    json_decref(doc);
    json_decref(more);
    return code;
}

static int report_reach_trial(const struct gn_cli *cli, const struct gn_rtrial_report *r, double wall)
{
    int code = GN_EXIT_DONE;
    if (cli->json)
        code = print_json(r, wall);
    else
        print_report(r, wall);
    gn_cli_sim_print_violations(&r->claims);
    if (r->claims.violated > 0)
        return gn_cli_fail(GN_EXIT_FAILED, "%" PRIu64 " invariant checks failed. Repeat the run with --seed %" PRIu64,
                           r->claims.violated, r->seed);
    return code;
}

int gn_cli_sim_reach(struct gn_cli *cli)
{
    struct gn_rtrial_options options = {.nodes = 0};
    struct gn_rtrial_report report;
    struct gn_rtrial *t = NULL;
    int code = parse_options(cli, &options);
    if (code >= 0)
        return code;
    const gn_time_us began = gn_os_clock_now();
    enum gn_err err = gn_rtrial_new(&t, &options);
    gn_cli_sim_hold_interrupts();
    while (!err && !gn_rtrial_is_over(t) && !gn_cli_sim_is_interrupted())
        err = gn_rtrial_run(t);
    if (err) {
        gn_rtrial_free(t);
        return gn_cli_fail(GN_EXIT_FAILED, "the %s run failed: %s. Use fewer --nodes, or raise --memory",
                           GN_RTRIAL_NAME, gn_err_text(err));
    }
    gn_rtrial_report(t, &report);
    code = report_reach_trial(cli, &report, (double)(gn_os_clock_now() - began + 1U) / 1e6);
    if (!code && !gn_rtrial_is_over(t))
        code = GN_EXIT_INTERRUPTED;
    gn_rtrial_free(t);
    return code;
}
