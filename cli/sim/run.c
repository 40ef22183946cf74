/* cli/sim/run.c - runs a simulation with a progress line, writes its output files, and reports its outcome. */
#include <inttypes.h>
#include <jansson.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/os_clock.h"
#include "cli/sim/cli_sim.h"
#include "cli/sim/report.h"
#include "node/system/os_process.h"

#define NODE_BYTES 14000U     /* Approximate memory per node. */
#define SLICE GN_MS(250)      /* Virtual time between two checks for progress output and interrupts. */
#define SHOW_EVERY GN_MS(200) /* Real time between two updates of the progress line. */

/* ---- Main loop ---- */

struct progress {
    struct gn_cli_sim_outcome *out;
    bool is_shown;
    gn_time_us end;          /* The virtual time at which the run ends. */
    gn_time_us began, shown; /* Both are real times. */
};

static bool is_progress_due(const struct progress *p)
{
    return p->is_shown && !p->out->is_debugged && gn_os_clock_now() - p->shown >= SHOW_EVERY;
}

static void show_progress(struct progress *p, const struct gn_sim_report *r)
{
    p->shown = gn_os_clock_now();
    double seconds = (double)(p->shown - p->began + 1U) / 1e6;
    (void)fprintf(stderr, "\r\033[K%s: %.0f of %.0f s, %.0f x real time, %.0f events/s, %u nodes up", r->scenario,
                  (double)r->virtual_us / 1e6, (double)p->end / 1e6, (double)r->virtual_us / 1e6 / seconds,
                  (double)r->events / seconds, r->nodes_up);
    (void)fflush(stderr);
}

static bool on_whole_tick(void *ctx, const struct gn_sim_report *r)
{
    struct progress *p = ctx;

    if (is_progress_due(p)) {
        show_progress(p, r);
    }
    p->out->interrupted = gn_cli_sim_is_interrupted();
    return !p->out->interrupted;
}

static struct gn_cli_sim_pace measure_pace(struct gn_sim *s)
{
    struct timespec cpu = {0};

    (void)clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &cpu);
    return (struct gn_cli_sim_pace){.virtual_us = gn_sim_now(s),
                                    .took_us = gn_os_clock_now(),
                                    .cpu_us = GN_SECONDS((uint64_t)cpu.tv_sec) + (uint64_t)cpu.tv_nsec / 1000U,
                                    .events = gn_sim_events(s)};
}

/* Returns the time and events that have accumulated since the snapshot `from`. */
static struct gn_cli_sim_pace pace_since(struct gn_sim *s, const struct gn_cli_sim_pace *from)
{
    struct gn_cli_sim_pace now = measure_pace(s);

    return (struct gn_cli_sim_pace){.virtual_us = now.virtual_us - from->virtual_us,
                                    .took_us = now.took_us - from->took_us,
                                    .cpu_us = now.cpu_us - from->cpu_us,
                                    .events = now.events - from->events};
}

static enum gn_err run_until_over(struct gn_sim *s, struct progress *p)
{
    struct gn_cli_sim_outcome *out = p->out;
    struct gn_cli_sim_pace joined = {0};
    enum gn_err err = GN_OK;

    p->began = gn_os_clock_now();
    gn_cli_sim_hold_interrupts();
    while (err == GN_OK && !gn_sim_is_over(s) && !out->interrupted) {
        err = gn_sim_run(s, gn_sim_now(s) + SLICE);
        out->interrupted = gn_cli_sim_is_interrupted();
        if (joined.virtual_us == 0 && gn_sim_now(s) >= gn_sim_begins(s)) {
            joined = measure_pace(s);
        }
        if (is_progress_due(p)) {
            gn_sim_report(s, &out->report);
            show_progress(p, &out->report);
        }
    }
    out->took = gn_os_clock_now() - p->began + 1U;
    if (joined.virtual_us > 0) {
        out->measured = pace_since(s, &joined);
    }
    return err;
}

/* ---- Setup and output ---- */

static int run_testbed(const struct gn_cli *cli, struct gn_sim_options recorded, uint32_t nodes, struct progress *p)
{
    struct gn_cli_sim_outcome *out = p->out;
    struct gn_cli_sim_threads *threads;
    struct gn_sim *s = NULL;

    if (gn_cli_value(cli, "keep-folders")) {
        return gn_cli_fail(GN_EXIT_USAGE, "--keep-folders applies only to whole nodes");
    }
    if (sodium_init() < 0) { /* This selects libsodium's fastest implementations for the CPU. */
        return gn_cli_fail(GN_EXIT_FAILED, "cannot initialize libsodium");
    }
    gn_os_expect_memory((size_t)nodes * NODE_BYTES);
    if (!gn_cli_sim_start_threads(cli, &threads, nodes)) {
        return GN_EXIT_USAGE;
    }
    recorded.threads = gn_cli_sim_threads_testbed(threads);
    out->err = gn_sim_new(&s, &recorded);
    if (out->err != GN_OK) {
        gn_cli_sim_threads_free(threads);
        return gn_cli_fail(GN_EXIT_FAILED, "cannot set up the simulation: %s. Use fewer --nodes, or raise --memory",
                           gn_err_text(out->err));
    }
    out->err = run_until_over(s, p);
    gn_sim_record_end(s);
    gn_sim_report(s, &out->report);
    gn_sim_free(s);
    gn_cli_sim_threads_free(threads);
    return -1;
}

/* A run of whole nodes also depends on the user's program and on the system's libraries, so it may differ. */
static bool has_diverged(const struct gn_plan *plan, const struct gn_cli_sim_outcome *out)
{
    const bool must_repeat = plan && plan->result.hash != 0 && strcmp(plan->build, gn_cli_sim_build()) == 0 &&
                             plan->head.net.fidelity != GN_TESTBED_WHOLE;

    return must_repeat && !gn_cli_sim_ended_early(out) && plan->result.hash != out->report.trace_hash;
}

static int set_up_and_run(const struct gn_cli *cli, const struct gn_sim_options *options, const char *settings_hash,
                          struct gn_cli_sim_outcome *out, struct gn_cli_sim_report *report)
{
    struct gn_sim_options recorded = *options;
    struct progress p = {.out = out, .is_shown = !cli->quiet && isatty(STDERR_FILENO)};
    struct gn_plan_head head;

    if (gn_sim_head(&head, options) != GN_OK) {
        return gn_cli_fail(GN_EXIT_USAGE, "the number of nodes or the duration is out of range");
    }
    recorded.recorder = report->recorder;
    p.end = head.end;
    p.began = p.shown = gn_os_clock_now();
    int code = head.net.fidelity == GN_TESTBED_WHOLE ? gn_cli_sim_run_whole(cli, out, &recorded, on_whole_tick, &p)
                                                     : run_testbed(cli, recorded, head.nodes, &p);
    if (p.is_shown) {
        (void)fputs("\r\033[K", stderr);
    }
    if (code >= 0) {
        return code;
    }
    out->has_diverged = has_diverged(options->plan, out);
    json_t *document = gn_cli_sim_figures_json(out);
    (void)json_object_set_new(document, "verdict", gn_cli_sim_verdict_json(out));
    (void)json_object_set(document, "program_hashes", out->program_hashes);
    gn_cli_sim_merge_warnings(document, out->scenario_warnings);
    gn_cli_sim_label_result(document, cli, settings_hash, gn_cli_sim_ended_early(out));
    if (cli->json) {
        code = gn_cli_sim_put_json(document);
    } else {
        gn_cli_sim_print_figures(out);
        gn_cli_sim_print_verdict(json_object_get(document, "verdict"));
    }
    gn_cli_sim_print_violations(&out->report.claims);
    int written = gn_cli_sim_report_write(report, cli, options, out, document);
    json_decref(document);
    return code > 0 ? code : written;
}

static bool has_one_way_churn(const struct gn_scenario *s)
{
    bool found = false;

    for (uint32_t i = 0; i <= s->groups_len; i++) {
        const struct gn_churn *c = i < s->groups_len ? &s->groups[i].churn : &s->churn;
        found |= c->session.kind != GN_DISTRIBUTION_NEVER && c->offline.kind == GN_DISTRIBUTION_NEVER;
    }
    return found && !s->trace_file[0];
}

int gn_cli_sim_execute(const struct gn_cli *cli, const struct gn_sim_options *options, const char *settings_hash,
                       const json_t *warnings, struct gn_cli_sim_outcome *out)
{
    struct gn_sim_options watched = *options;
    struct gn_cli_sim_digest digest;
    struct gn_cli_sim_report report;
    struct gn_cli_sim_raw_data raw = {0};

    memset(out, 0, sizeof *out);
    out->scenario = options->plan ? NULL : options->scenario;
    out->scenario_warnings = warnings;
    out->has_one_way_churn = !options->plan && has_one_way_churn(options->scenario);
    const uint32_t groups = options->plan ? options->plan->head.population.len : options->scenario->groups_len;
    int code = gn_cli_sim_report_open(&report, cli);
    int other = gn_cli_sim_open_digest(cli, &digest);
    code = code < 0 ? other : code;
    code = code < 0 ? gn_cli_sim_open_raw_data(cli, &raw, groups > 0) : code;
    watched.observer = raw.observer;
    watched.watch = digest.to.path ? &digest.digest.watch : NULL;
    if (code < 0) {
        code = set_up_and_run(cli, &watched, settings_hash, out, &report);
    }
    other = gn_cli_sim_close_raw_data(&raw, out->took > 0, out->interrupted);
    code = code < 0 ? other : code;
    digest.to.is_partial = out->interrupted;
    other = gn_cli_sim_close_digest(&digest, out->took > 0 ? &out->report : NULL);
    gn_cli_sim_report_close(&report);
    json_decref(out->timeline);
    json_decref(out->program_hashes);
    out->timeline = out->program_hashes = NULL;
    return code < 0 ? other : code;
}

/* Explains the criterion `first`, and names the later criteria that were not met either. */
static int fail_criteria(const struct gn_cli_sim_demands *all, const struct gn_cli_sim_demand *first)
{
    char value[GN_CLI_SIM_VALUE_MAX], others[GN_CLI_SIM_DEMANDS * (sizeof first->name + 2U)] = "";

    for (const struct gn_cli_sim_demand *d = first + 1; d < all->list + all->len; d++) {
        const size_t len = strlen(others);
        if (!d->met) {
            (void)snprintf(others + len, sizeof others - len, "%s%s", len == 0 ? ". Also not met: " : ", ", d->name);
        }
    }
    if (!first->measured) {
        return gn_cli_fail(GN_EXIT_FAILED,
                           "the [pass] criterion %s was not met, because the run had nothing to measure%s", first->name,
                           others);
    }
    return gn_cli_fail(GN_EXIT_FAILED, "the [pass] criterion %s was not met: got %s, required %s %.10g%s%s",
                       first->name, gn_cli_sim_show_value(value, first), first->at_least ? "at least" : "at most",
                       first->limit, first->is_implied ? GN_CLI_SIM_IMPLIED : "", others);
}

int gn_cli_sim_report_end(const struct gn_cli_sim_outcome *outcome, const char *plan)
{
    const struct gn_sim_report *r = &outcome->report;
    struct gn_cli_sim_demands demands;

    if (outcome->err == GN_E_NO_MEMORY) {
        return gn_cli_fail(
            GN_EXIT_FAILED,
            "out of memory after %.0f virtual seconds, with %u nodes up. Use fewer --nodes, or raise --memory",
            (double)r->virtual_us / 1e6, r->nodes_up);
    }
    if (outcome->err != GN_OK) {
        return gn_cli_fail(GN_EXIT_FAILED, "the run failed after %.0f virtual seconds: %s", (double)r->virtual_us / 1e6,
                           gn_err_text(outcome->err));
    }
    if (r->claims.violated > 0 && plan) {
        return gn_cli_fail(GN_EXIT_FAILED,
                           "%" PRIu64 " invariant checks failed. Repeat the run with `ghostnet sim replay %s`, or "
                           "reduce the plan with `sim shrink`",
                           r->claims.violated, plan);
    }
    if (r->claims.violated > 0) {
        return gn_cli_fail(GN_EXIT_FAILED, "%" PRIu64 " invariant checks failed. Repeat the run with --seed %" PRIu64,
                           r->claims.violated, r->seed);
    }
    if (outcome->interrupted) {
        return GN_EXIT_INTERRUPTED;
    }
    gn_cli_sim_demands(&demands, outcome);
    const struct gn_cli_sim_demand *d = gn_cli_sim_first_unmet(&demands);
    return d ? fail_criteria(&demands, d) : GN_EXIT_DONE;
}
