/* cli/sim/spaces.c - runs the scenario `kv-history` and prints its results. */
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/os_clock.h"
#include "base/units.h"
#include "cli/sim/cli_sim.h"
#include "sim/models/spaces/trial.h"

static int parse_options(const struct gn_cli *cli, struct gn_ktrial_options *o)
{
    const char *duration = gn_cli_value(cli, "duration");
    uint64_t nodes = 0;
    if (!gn_cli_sim_has_no_dht_options(cli, GN_KTRIAL_NAME))
        return GN_EXIT_USAGE;
    o->seed = 1;
    if (!gn_cli_sim_parse_number(cli, "nodes", &nodes, 2, GN_KTRIAL_NODES_MAX) ||
        !gn_cli_sim_parse_number(cli, "seed", &o->seed, 0, INT64_MAX) || !gn_cli_sim_parse_limits(cli, &o->memory_max))
        return GN_EXIT_USAGE;
    o->nodes = (uint32_t)nodes;
    if (duration && (gn_units_parse_duration(&o->duration, duration, strlen(duration)) != GN_OK ||
                     o->duration < GN_MINUTES(2) || o->duration > GN_HOURS(168)))
        return gn_cli_fail(GN_EXIT_USAGE, "invalid --duration '%.40s': expected a time from 2m to 168h", duration);
    return -1;
}

/* ---- Output ---- */

static void print_report(const struct gn_ktrial_report *r, double wall)
{
    (void)printf("%s: %u members, seed %" PRIu64 "\n", GN_KTRIAL_NAME, r->nodes, r->seed);
    (void)printf("  time        %.1f s virtual in %.2f s\n", (double)r->virtual_us / 1e6, wall);
    (void)printf("  events      %" PRIu64 "; trace hash %016" PRIx64 "\n", r->events, r->trace_hash);
    (void)printf("  writes      %" PRIu64 ", %" PRIu64 " acknowledged; %" PRIu64 " reads\n", r->writes, r->acknowledged,
                 r->reads);
    (void)printf("  conditions  %" PRIu64 " conditional writes succeeded, %" PRIu64 " failed with a version mismatch\n",
                 r->set, r->outrun);
    (void)printf("  ties        %" PRIu64 " entries had the same version as another writer's entry\n", r->ties);
    (void)printf("  syncs       %" PRIu64 " completed, %" PRIu64 " interrupted; %" PRIu64
                 " entries arrived by gossip\n",
                 r->talks, r->cut, r->news);
    (void)printf("  faults      %" PRIu64 " crashes, %" PRIu64 " partitions\n", r->crashes, r->partitions);
    (void)printf("  invariants  %" PRIu64 " checks, %" PRIu64 " violated\n", r->claims.checked, r->claims.violated);
}

/* Prints the result as JSON. It includes the fields that all scenarios share, so the lookup fields are present but
 * zero. "lost" is also zero, because this scenario reports a lost write as an invariant violation. */
static int print_json(const struct gn_ktrial_report *r, double wall)
{
    char hash[17];
    (void)snprintf(hash, sizeof hash, "%016" PRIx64, r->trace_hash);
    json_t *doc = json_pack("{s:s,s:I,s:I,s:f,s:f,s:I,s:s,s:I,s:o,s:{s:i,s:i,s:i,s:i,s:i},s:i,s:{s:I,s:i}}", "scenario",
                            GN_KTRIAL_NAME, "seed", (json_int_t)r->seed, "nodes", (json_int_t)r->nodes, "virtual_s",
                            (double)r->virtual_us / 1e6, "wall_s", wall, "events", (json_int_t)r->events, "trace_hash",
                            hash, "bytes_per_node", (json_int_t)(r->bytes / r->nodes), "invariants",
                            gn_cli_sim_invariants_json(&r->claims), "lookups", "started", 0, "succeeded", 0, "p50_ms",
                            0, "p95_ms", 0, "mean_hops", 0, "traffic_bytes_per_node_s", 0, "values", "acknowledged",
                            (json_int_t)r->acknowledged, "lost", 0);
    json_t *more =
        json_pack("{s:s,s:{s:I},s:I,s:I,s:I,s:I,s:I,s:I,s:I,s:I,s:I,s:I}", "build", gn_cli_sim_build(), "churn", "up",
                  (json_int_t)r->nodes_up, "writes", (json_int_t)r->writes, "reads", (json_int_t)r->reads, "set",
                  (json_int_t)r->set, "outrun", (json_int_t)r->outrun, "ties", (json_int_t)r->ties, "talks",
                  (json_int_t)r->talks, "cut", (json_int_t)r->cut, "news", (json_int_t)r->news, "crashes",
                  (json_int_t)r->crashes, "partitions", (json_int_t)r->partitions);
    const bool whole = doc && more && json_object_update(doc, more) == 0;
    int code = gn_cli_sim_put_json(whole ? doc : NULL);
    json_decref(doc);
    json_decref(more);
    return code;
}

static int report_kv_trial(const struct gn_cli *cli, const struct gn_ktrial_report *r, double wall)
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

int gn_cli_sim_kv(struct gn_cli *cli)
{
    struct gn_ktrial_options options = {.nodes = 0};
    struct gn_ktrial_report report;
    struct gn_ktrial *t = NULL;
    int code = parse_options(cli, &options);
    if (code >= 0)
        return code;
    const gn_time_us began = gn_os_clock_now();
    enum gn_err err = gn_ktrial_new(&t, &options);
    gn_cli_sim_hold_interrupts();
    while (!err && !gn_ktrial_is_over(t) && !gn_cli_sim_is_interrupted())
        err = gn_ktrial_run(t);
    if (err) {
        gn_ktrial_free(t);
        return gn_cli_fail(GN_EXIT_FAILED, "the %s run failed: %s. Use fewer --nodes, or raise --memory",
                           GN_KTRIAL_NAME, gn_err_text(err));
    }
    gn_ktrial_report(t, &report);
    code = report_kv_trial(cli, &report, (double)(gn_os_clock_now() - began + 1U) / 1e6);
    if (!code && !gn_ktrial_is_over(t))
        code = GN_EXIT_INTERRUPTED;
    gn_ktrial_free(t);
    return code;
}
