/* cli/sim/gossip.c - runs a topic scenario and prints its results. */
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/os_clock.h"
#include "base/units.h"
#include "cli/sim/cli_sim.h"
#include "sim/models/gossip/trial.h"

#define SHOW_EVERY GN_MS(200)

static int parse_options(const struct gn_cli *cli, struct gn_gtrial_options *o)
{
    const char *duration = gn_cli_value(cli, "duration");
    uint64_t nodes = 0;
    if (!gn_cli_sim_has_no_dht_options(cli, o->scenario->name))
        return GN_EXIT_USAGE;
    o->seed = 1;
    if (!gn_cli_sim_parse_number(cli, "nodes", &nodes, GN_SIM_NODES_MIN, GN_GNET_PLACES_MAX) ||
        !gn_cli_sim_parse_number(cli, "seed", &o->seed, 0, INT64_MAX) || !gn_cli_sim_parse_limits(cli, &o->memory_max))
        return GN_EXIT_USAGE;
    o->nodes = (uint32_t)nodes;
    if (duration && (gn_units_parse_duration(&o->duration, duration, strlen(duration)) != GN_OK ||
                     o->duration < GN_SIM_DURATION_MIN || o->duration > GN_HOURS(168)))
        return gn_cli_fail(GN_EXIT_USAGE, "invalid --duration '%.40s': expected a time from 1m to 168h", duration);
    nodes = nodes > 0 ? nodes : o->scenario->nodes;
    if (nodes > GN_GNET_PLACES_MAX || (!duration && o->scenario->duration > GN_HOURS(168)))
        return gn_cli_fail(GN_EXIT_USAGE,
                           "%s is too large: a topic scenario has at most %u nodes and lasts at most 168h",
                           o->scenario->name, GN_GNET_PLACES_MAX);
    if (o->scenario->subscribers > nodes)
        return gn_cli_fail(GN_EXIT_USAGE, "[topic] subscribers is %u, but the run has only %" PRIu64 " nodes",
                           o->scenario->subscribers, nodes);
    return -1;
}

/* ---- Output ---- */

static void print_report(const struct gn_gtrial_report *r, double wall)
{
    double virtual_s = (double)r->virtual_us / 1e6;
    (void)printf("%s: %u members, seed %" PRIu64 "\n", r->scenario, r->nodes, r->seed);
    (void)printf("  time        %.1f s virtual in %.2f s: %.1f x real time\n", virtual_s, wall, virtual_s / wall);
    (void)printf("  events      %" PRIu64 ", %.0f per second; trace hash %016" PRIx64 "\n", r->events,
                 (double)r->events / wall, r->trace_hash);
    (void)printf("  memory      %" PRIu64 " bytes per member at peak\n", r->bytes_per_node);
    (void)printf("  members     %u up, %.2f neighbours each, %u one-sided neighbour relations, %u banned\n",
                 r->nodes_up, (double)r->neighbours_milli / 1e3, r->lopsided, r->banned);
    (void)printf("  messages    %" PRIu64 ", delivered to %.4f%% of members on average, %.4f%% at worst\n", r->messages,
                 (double)r->reach_mean_ppm / 1e4, (double)r->reach_min_ppm / 1e4);
    if (r->incomplete > 0)
        (void)printf("              %" PRIu64 " messages did not reach every subscriber\n", r->incomplete);
    if (r->retransmitted > 0)
        (void)printf("  packets     %" PRIu64 " lost and retransmitted\n", r->retransmitted);
    (void)printf("  delivery    %.1f hops to the last member, after %.0f ms on average, %.0f ms at most\n",
                 (double)r->ldh_mean_milli / 1e3, (double)r->last_mean_us / 1e3, (double)r->last_max_us / 1e3);
    (void)printf("  redundancy  %.4f redundant copies per delivery\n", (double)r->rmr_ppm / 1e6);
    (void)printf("  traffic     %" PRIu64 " bytes per member per second\n", r->traffic_bytes_per_node_s);
    (void)printf("  invariants  %" PRIu64 " checks, %" PRIu64 " violated\n", r->claims.checked, r->claims.violated);
}

/* Prints the result as JSON. It includes the fields that all scenarios share, so the lookup fields are present but
 * zero. */
static int print_json(const struct gn_cli *cli, const struct gn_gtrial_report *r, double wall)
{
    char hash[17];
    (void)snprintf(hash, sizeof hash, "%016" PRIx64, r->trace_hash);
    json_t *doc = json_pack(
        "{s:s,s:I,s:I,s:f,s:f,s:I,s:f,s:s,s:I,s:o,s:{s:i,s:i,s:i,s:i,s:i},s:I,s:{s:i,s:i}}", "scenario", r->scenario,
        "seed", (json_int_t)r->seed, "nodes", (json_int_t)r->nodes, "virtual_s", (double)r->virtual_us / 1e6, "wall_s",
        wall, "events", (json_int_t)r->events, "events_per_s", (double)r->events / wall, "trace_hash", hash,
        "bytes_per_node", (json_int_t)r->bytes_per_node, "invariants", gn_cli_sim_invariants_json(&r->claims),
        "lookups", "started", 0, "succeeded", 0, "p50_ms", 0, "p95_ms", 0, "mean_hops", 0, "traffic_bytes_per_node_s",
        (json_int_t)r->traffic_bytes_per_node_s, "values", "acknowledged", 0, "lost", 0);
    json_t *more = json_pack(
        "{s:s,s:{s:I},s:I,s:f,s:f,s:f,s:f,s:f,s:f,s:f,s:I,s:I,s:I,s:I}", "build", gn_cli_sim_build(), "churn", "up",
        (json_int_t)r->nodes_up, "messages", (json_int_t)r->messages, "reach_mean", (double)r->reach_mean_ppm / 1e6,
        "reach_min", (double)r->reach_min_ppm / 1e6, "rmr", (double)r->rmr_ppm / 1e6, "ldh_mean",
        (double)r->ldh_mean_milli / 1e3, "last_mean_ms", (double)r->last_mean_us / 1e3, "last_max_ms",
        (double)r->last_max_us / 1e3, "neighbours", (double)r->neighbours_milli / 1e3, "searches",
        (json_int_t)r->searches, "banned", (json_int_t)r->banned, "incomplete", (json_int_t)r->incomplete,
        "retransmitted", (json_int_t)r->retransmitted);
    const bool whole = doc && more && json_object_update(doc, more) == 0;
    gn_cli_sim_add_changes(doc, cli);
    int code = gn_cli_sim_put_json(whole ? doc : NULL);
    json_decref(doc);
    json_decref(more);
    return code;
}

/* ---- Running ---- */

static enum gn_err run_gossip_trial(struct gn_gtrial *t, const struct gn_gtrial_scenario *s, bool show,
                                    bool *interrupted)
{
    gn_time_us shown = gn_os_clock_now();
    enum gn_err err = GN_OK;
    gn_cli_sim_hold_interrupts();
    while (!err && !gn_gtrial_is_over(t) && !*interrupted) {
        err = gn_gtrial_run(t);
        *interrupted = gn_cli_sim_is_interrupted();
        if (show && gn_os_clock_now() - shown >= SHOW_EVERY) {
            shown = gn_os_clock_now();
            (void)fprintf(stderr, "\r\033[K%s: %.0f of %.0f s", s->name, (double)gn_gtrial_now(t) / 1e6,
                          (double)gn_gtrial_end(t) / 1e6);
            (void)fflush(stderr);
        }
    }
    if (show)
        (void)fputs("\r\033[K", stderr);
    return err;
}

/* Runs a topic scenario, prints its results, and returns the exit code. *has_run is set if there are results. */
static int run_and_print(const struct gn_cli *cli, const struct gn_gtrial_options *options, bool *has_run)
{
    const struct gn_gtrial_scenario *scenario = options->scenario;
    struct gn_gtrial_report report;
    struct gn_gtrial *t = NULL;
    bool interrupted = false;
    int code = -1;
    gn_time_us began = gn_os_clock_now();
    enum gn_err err = gn_gtrial_new(&t, options);
    if (!err)
        err = run_gossip_trial(t, scenario, !cli->quiet && isatty(STDERR_FILENO), &interrupted);
    if (err) {
        gn_gtrial_free(t);
        return gn_cli_fail(GN_EXIT_FAILED, "the %s run failed: %s. Use fewer --nodes, or raise --memory",
                           scenario->name, gn_err_text(err));
    }
    gn_gtrial_report(t, &report);
    gn_gtrial_free(t);
    *has_run = true;
    double wall = (double)(gn_os_clock_now() - began + 1U) / 1e6;
    if (cli->json)
        code = print_json(cli, &report, wall);
    else
        print_report(&report, wall);
    gn_cli_sim_print_violations(&report.claims);
    if (report.claims.violated > 0)
        return gn_cli_fail(GN_EXIT_FAILED, "%" PRIu64 " invariant checks failed. Repeat the run with --seed %" PRIu64,
                           report.claims.violated, report.seed);
    return interrupted ? GN_EXIT_INTERRUPTED : code > 0 ? code : GN_EXIT_DONE;
}

int gn_cli_sim_gossip(struct gn_cli *cli, const struct gn_scenario *scenario)
{
    const struct gn_gtrial_scenario topic = gn_scenario_topic(scenario);
    struct gn_gtrial_options options = {.scenario = &topic};
    struct gn_cli_sim_raw_data raw = {0};
    bool has_run = false;
    int code = parse_options(cli, &options);
    code = code < 0 ? gn_cli_sim_open_raw_data(cli, &raw) : code;
    options.observer = raw.observer;
    code = code < 0 ? run_and_print(cli, &options, &has_run) : code;
    int closed = gn_cli_sim_close_raw_data(&raw, has_run);
    return code == GN_EXIT_DONE && closed > 0 ? closed : code;
}
