/* cli/sim/model.c - parses the options of a model, runs the model, and prints the results that all models share. */
#include "cli/sim/model.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/os_clock.h"
#include "base/units.h"

#define SHOW_EVERY GN_MS(200)

int gn_cli_sim_parse_model(const struct gn_cli *cli, const struct gn_cli_sim_model *m,
                           struct gn_cli_sim_model_options *o)
{
    const char *duration = gn_cli_value(cli, "duration");
    uint64_t nodes = 0;
    o->seed = 1;
    if (!gn_cli_sim_has_no_dht_options(cli, o->name) ||
        !gn_cli_sim_parse_number(cli, "nodes", &nodes, m->nodes_min, m->nodes_max) ||
        !gn_cli_sim_parse_number(cli, "seed", &o->seed, 0, INT64_MAX) || !gn_cli_sim_parse_limits(cli, &o->memory_max))
        return GN_EXIT_USAGE;
    o->nodes = (uint32_t)nodes;
    if (duration && (gn_units_parse_duration(&o->duration, duration, strlen(duration)) != GN_OK ||
                     o->duration < GN_MINUTES(m->minutes_min) || o->duration > GN_HOURS(168)))
        return gn_cli_fail(GN_EXIT_USAGE, "invalid --duration '%.40s': expected a time from %um to 168h", duration,
                           m->minutes_min);
    return m->check ? m->check(o) : -1;
}

/* Prints the result as JSON. It includes the fields that all scenarios share, so the lookup fields are present but
 * zero. "lost" is also zero, because these models report a lost write as an invariant violation. */
static int print_json(const struct gn_cli *cli, const struct gn_cli_sim_model_options *o,
                      const struct gn_cli_sim_model_result *r, double wall, bool is_over)
{
    char hash[17];
    (void)snprintf(hash, sizeof hash, "%016" PRIx64, r->trace_hash);
    json_t *doc = json_pack(
        "{s:s,s:I,s:I,s:f,s:f,s:I,s:s,s:I,s:o,s:{s:i,s:i,s:i,s:i,s:i},s:I,s:{s:I,s:i},s:s,s:{s:I}}", "scenario",
        o->name, "seed", (json_int_t)o->seed, "nodes", (json_int_t)r->nodes, "virtual_s", (double)r->virtual_us / 1e6,
        "wall_s", wall, "events", (json_int_t)r->events, "trace_hash", hash, "bytes_per_node",
        (json_int_t)r->bytes_per_node, "invariants", gn_cli_sim_invariants_json(&r->claims), "lookups", "started", 0,
        "succeeded", 0, "p50_ms", 0, "p95_ms", 0, "mean_hops", 0, "traffic_bytes_per_node_s",
        (json_int_t)r->traffic_bytes_per_node_s, "values", "acknowledged", (json_int_t)r->acknowledged, "lost", 0,
        "build", gn_cli_sim_build(), "churn", "up", (json_int_t)r->nodes_up);
    const bool is_complete = doc && r->fields && json_object_update(doc, r->fields) == 0;
    gn_cli_sim_merge_warnings(doc, o->warnings);
    gn_cli_sim_label_result(doc, cli, o->settings_hash, is_over ? NULL : "interrupted");
    const int code = gn_cli_sim_put_json(is_complete ? doc : NULL);
    json_decref(doc);
    return code;
}

/* Advances the trial until it is over, fails or is interrupted. */
static enum gn_err run_steps(const struct gn_cli *cli, const struct gn_cli_sim_model *m, void *trial, const char *name,
                             bool *is_over)
{
    const bool show = m->progress && !cli->quiet && isatty(STDERR_FILENO);
    gn_time_us shown = gn_os_clock_now(), now, end;
    enum gn_err err = GN_OK;
    gn_cli_sim_hold_interrupts();
    while (!err && !*is_over && !gn_cli_sim_is_interrupted()) {
        err = m->step(trial, is_over);
        if (show && gn_os_clock_now() - shown >= SHOW_EVERY) {
            shown = gn_os_clock_now();
            m->progress(trial, &now, &end);
            (void)fprintf(stderr, "\r\033[K%s: %.0f of %.0f s", name, (double)now / 1e6, (double)end / 1e6);
            (void)fflush(stderr);
        }
    }
    if (show)
        (void)fputs("\r\033[K", stderr);
    return err;
}

/* Runs a scenario, prints its results, and returns the exit code. *has_run is set if there are results. */
static int run_and_print(const struct gn_cli *cli, const struct gn_cli_sim_model *m,
                         const struct gn_cli_sim_model_options *o, bool *has_run)
{
    const gn_time_us began = gn_os_clock_now();
    struct gn_cli_sim_model_result r;
    void *trial = NULL;
    bool is_over = false;
    enum gn_err err = m->start(&trial, o);
    if (!err)
        err = run_steps(cli, m, trial, o->name, &is_over);
    const double wall = (double)(gn_os_clock_now() - began + 1U) / 1e6;
    if (!err)
        m->report(trial, &r, wall, !cli->json);
    m->end(trial);
    if (err)
        return gn_cli_fail(GN_EXIT_FAILED, "the %s run failed: %s. Use fewer --nodes, or raise --memory", o->name,
                           gn_err_text(err));
    *has_run = true;
    const int code = cli->json ? print_json(cli, o, &r, wall, is_over) : GN_EXIT_DONE;
    json_decref(r.fields);
    if (!cli->json)
        (void)printf("  invariants  %" PRIu64 " checks, %" PRIu64 " violated\n", r.claims.checked, r.claims.violated);
    gn_cli_sim_print_violations(&r.claims);
    if (r.claims.violated > 0)
        return gn_cli_fail(GN_EXIT_FAILED, "%" PRIu64 " invariant checks failed. Repeat the run with --seed %" PRIu64,
                           r.claims.violated, o->seed);
    return code == GN_EXIT_DONE && !is_over ? GN_EXIT_INTERRUPTED : code;
}

int gn_cli_sim_run_model(const struct gn_cli *cli, const struct gn_cli_sim_model *model,
                         struct gn_cli_sim_model_options options)
{
    struct gn_cli_sim_raw_data raw = {0};
    bool has_run = false;
    int code = gn_cli_sim_open_raw_data(cli, &raw, false);
    options.observer = raw.observer;
    code = code < 0 ? run_and_print(cli, model, &options, &has_run) : code;
    const int closed = gn_cli_sim_close_raw_data(&raw, has_run, code == GN_EXIT_INTERRUPTED);
    return code == GN_EXIT_DONE && closed > 0 ? closed : code;
}
