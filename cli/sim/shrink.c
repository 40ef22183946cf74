/* cli/sim/shrink.c - `ghostnet sim shrink`: runs candidate plans within a time budget. */
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/os_clock.h"
#include "base/units.h"
#include "cli/sim/cli_sim.h"
#include "cli/sim/speculation.h"
#include "rpc/json/json.h"
#include "sim/replay/reproduce.h"
#include "sim/replay/shrink.h"

#define BUDGET GN_MINUTES(10)
#define SHOW_EVERY GN_MS(200) /* Real time between two updates of the progress line. */
/* An edit of the program can delay the failure, so a reduced plan runs a quarter longer, or at least this much. */
#define MARGIN GN_SECONDS(30)
#define ENDING ".plan"

struct task {
    struct gn_trial trial;
    struct gn_speculation search;
    gn_time_us began, deadline, shown;
    bool show, interrupted;
    bool is_unrepeatable; /* The reduced plan of whole nodes passed its final run. */
    int broken_code;  /* The exit code if whole nodes could not run and the error has been printed, and otherwise -1. */
    enum gn_err stop; /* The reason for stopping the latest run of whole nodes. */
};

/* Updates the progress line. Returns GN_E_CANCELLED on Ctrl-C, or when the time budget is used up. */
static enum gn_err check_shrink_budget(void *ctx, const struct gn_plan *candidate, gn_time_us at)
{
    struct task *t = ctx;
    gn_time_us now = gn_os_clock_now();

    (void)at;
    t->interrupted |= gn_cli_sim_is_interrupted();
    if (t->interrupted || now >= t->deadline) {
        return GN_E_CANCELLED;
    }
    if (t->show && now - t->shown >= SHOW_EVERY && isatty(STDERR_FILENO)) {
        (void)fprintf(stderr, "\r\033[Krun %" PRIu64 ", %.0f s: %zu nodes, %zu entries, %.0f virtual seconds",
                      t->search.runs, (double)(now - t->began) / 1e6, gn_plan_places(candidate), candidate->len,
                      (double)candidate->head.end / 1e6);
        (void)fflush(stderr);
        t->shown = now;
    }
    return GN_OK;
}

/* ---- Whole nodes ---- */

/* Returns the "FILE:LINE" in the text "machine N: FILE:LINE: ..." of an exception, or an empty slice. */
static struct gn_slice exception_line(const struct gn_sim_failure *f)
{
    const char *start = strncmp(f->invariant, "exception.", 10) == 0 ? strstr(f->text, ": ") : NULL;
    const char *end = start ? strstr(start + 2, ": ") : NULL;

    return end ? gn_slice_of(start, (size_t)(end - start)) : gn_slice_str("");
}

/* The messages of the violations are not compared, because they can contain ids. */
static bool find_violation(struct task *t, const struct gn_sim_claims *c)
{
    struct gn_sim_failure *wanted = &t->trial.wanted;

    for (size_t i = 0; i < c->failures_len; i++) {
        if (!wanted->invariant[0] || (strcmp(wanted->invariant, c->failures[i].invariant) == 0 &&
                                      gn_slice_eq(exception_line(wanted), exception_line(&c->failures[i])))) {
            *wanted = c->failures[i];
            return true;
        }
    }
    return false;
}

static bool on_candidate_tick(void *ctx, const struct gn_sim_report *r)
{
    struct task *t = ctx;

    t->stop = check_shrink_budget(t, t->trial.options.plan, r->virtual_us);
    return t->stop == GN_OK && !find_violation(t, &r->claims);
}

static enum gn_err try_whole_nodes(void *ctx, bool *same, gn_time_us *at, const struct gn_plan *candidate)
{
    struct task *t = ctx;
    struct gn_cli_sim_outcome outcome = {0};

    t->trial.options.plan = candidate;
    t->stop = check_shrink_budget(t, candidate, 0);
    if (t->stop == GN_OK) {
        t->broken_code = gn_cli_sim_run_whole(NULL, &outcome, &t->trial.options, on_candidate_tick, t);
    }
    t->interrupted |= outcome.interrupted;
    *same = find_violation(t, &outcome.report.claims);
    *at = t->trial.wanted.at;
    return t->broken_code >= 0 ? GN_E_IO : t->interrupted ? GN_E_CANCELLED : t->stop;
}

/* ---- The result ---- */

static int print_result(const struct gn_cli *cli, const struct gn_plan *was, const struct gn_plan *p,
                        const struct task *t, const char *path)
{
    double took = (double)(gn_os_clock_now() - t->began) / 1e6;

    if (!cli->json) {
        (void)printf("%s: %zu nodes, %zu entries, %.6g s, after %" PRIu64
                     " runs in %.1f s; reduced from %zu nodes, %zu entries, %.6g s\n",
                     path, gn_plan_places(p), p->len, (double)p->head.end / 1e6, t->search.runs, took,
                     gn_plan_places(was), was->len, (double)was->head.end / 1e6);
        (void)printf("violated: %s: %s\n", t->trial.wanted.invariant, t->trial.wanted.text);
        return GN_EXIT_DONE;
    }
    json_t *doc = json_pack(
        "{s:s,s:I,s:I,s:f,s:s,s:s,s:I,s:f,s:{s:I,s:I,s:f}}", "plan", path, "nodes", (json_int_t)gn_plan_places(p),
        "entries", (json_int_t)p->len, "virtual_s", (double)p->head.end / 1e6, "invariant", t->trial.wanted.invariant,
        "text", t->trial.wanted.text, "runs", (json_int_t)t->search.runs, "wall_s", took, "was", "nodes",
        (json_int_t)gn_plan_places(was), "entries", (json_int_t)was->len, "virtual_s", (double)was->head.end / 1e6);
    char *text = doc ? json_dumps(doc, GN_JSON_PRINTED) : NULL;
    json_decref(doc);
    if (!text) {
        return gn_cli_fail(GN_EXIT_FAILED, "out of memory: the result was not printed");
    }
    (void)puts(text);
    free(text);
    return GN_EXIT_DONE;
}

/* Runs the reduced plan once more and writes it, so that the file has that run's trace hash and violation. Also
 * updates t->trial.wanted to that violation. */
static enum gn_err write_small(FILE *file, const struct gn_plan *p, struct task *t)
{
    struct gn_cli_sim_outcome outcome = {.took = 1};
    struct gn_sim_options options = {
        .plan = p, .memory_max = t->trial.options.memory_max, .matrix = t->trial.options.matrix};
    struct gn_sim *s = NULL;

    if (p->head.net.fidelity == GN_TESTBED_WHOLE) {
        bool has_run =
            !t->interrupted && gn_cli_sim_run_whole(NULL, &outcome, &options, NULL, NULL) < 0 && !outcome.interrupted;
        t->is_unrepeatable = has_run && !find_violation(t, &outcome.report.claims);
        return gn_cli_sim_write_plan(file, &options, has_run ? &outcome : NULL);
    }
    enum gn_err err = gn_sim_new(&s, &options);
    if (err != GN_OK) {
        return err;
    }
    outcome.err = gn_sim_run(s, gn_sim_end(s));
    gn_sim_report(s, &outcome.report);
    gn_sim_free(s);
    const struct gn_sim_failure *small = gn_trial_find(&t->trial, &outcome.report.claims);
    t->trial.wanted = small ? *small : t->trial.wanted;
    return gn_cli_sim_write_plan(file, &options, &outcome);
}

/* Opens the output file before shrinking starts, so that a bad path is reported immediately. */
static int open_output(const struct gn_cli *cli, struct gn_cli_sim_output *to, char path[PATH_MAX])
{
    const char *output = gn_cli_value(cli, "output"), *plan = cli->args[0];
    size_t len = strlen(plan), cut = strlen(ENDING);
    int n;

    if (output) {
        n = snprintf(path, PATH_MAX, "%s", output);
    } else {
        len -= len > cut && strcmp(plan + len - cut, ENDING) == 0 ? cut : 0;
        n = snprintf(path, PATH_MAX, "%.*s.small" ENDING, (int)len, plan);
    }
    if (n < 0 || n >= PATH_MAX) {
        return gn_cli_fail(GN_EXIT_FAILED, "%s: the output file name is too long. Choose a shorter name with -o", plan);
    }
    if (!output && access(path, F_OK) == 0) { /* Never overwrite a file that the user did not name. */
        return gn_cli_fail(GN_EXIT_FAILED, "%s already exists. Choose a different file with -o", path);
    }
    return gn_cli_sim_open_output(to, path);
}

static int report_shrink_end(const struct task *t, enum gn_err err, const char *plan)
{
    if (t->interrupted) {
        return GN_EXIT_INTERRUPTED;
    }
    if (t->is_unrepeatable) {
        return gn_cli_fail(GN_EXIT_FAILED, "the reduced plan did not fail again, so the program is not deterministic");
    }
    if (err == GN_E_CANCELLED) {
        (void)fprintf(
            stderr, "ghostnet: the time or run limit was reached. To continue, run `sim shrink` on the reduced plan\n");
    } else if (err != GN_OK) {
        return gn_cli_fail(GN_EXIT_FAILED, "shrinking %s stopped: %s. The smallest plan so far was saved", plan,
                           gn_err_text(err));
    }
    return GN_EXIT_DONE;
}

static int shrink_plan(const struct gn_cli *cli, const struct gn_plan *was, struct task *t,
                       struct gn_cli_sim_output *to)
{
    struct gn_plan small, *p = &small;

    gn_plan_init(p, gn_alloc_default());
    t->search.oracle = was->head.net.fidelity == GN_TESTBED_WHOLE
                           ? (struct gn_shrink_oracle){.ctx = t, .fails = try_whole_nodes}
                           : (struct gn_shrink_oracle){.ctx = &t->trial, .fails = gn_trial_fails};
    enum gn_err err = gn_speculation_shrink(&t->search, p, was);
    if (p->head.workload.program[0]) {
        p->head.end = gn_time_min(p->head.end + gn_time_max(p->head.end / 4U, MARGIN),
                                  p->head.work_end + p->head.workload.settle);
    }
    if (t->show) {
        (void)fputs("\r\033[K", stderr);
    }
    int code = -1;
    if (err == GN_E_NOT_FOUND) {
        code =
            gn_cli_fail(GN_EXIT_FAILED,
                        "%s does not fail, so there is nothing to shrink. The [pass] criteria do not apply to a plan",
                        cli->args[0]);
    } else if (err == GN_E_NO_MEMORY && t->search.runs == 0) {
        code = gn_cli_fail(GN_EXIT_FAILED, "out of memory: the plan is too large");
    } else if (!t->trial.wanted.invariant[0]) {
        code = t->interrupted ? GN_EXIT_INTERRUPTED
               : t->broken_code >= 0
                   ? t->broken_code
                   : gn_cli_fail(GN_EXIT_FAILED, "%s did not fail before the time limit. Raise --budget", cli->args[0]);
    } else {
        enum gn_err written = gn_cli_sim_close_output(to, write_small(to->file, p, t));
        if (written != GN_OK) {
            code = gn_cli_fail(GN_EXIT_FAILED, "cannot write %s: %s", to->path, gn_err_text(written));
        }
    }
    if (code < 0) {
        code = print_result(cli, was, p, t, to->path);
        int end = report_shrink_end(t, err, cli->args[0]);
        code = code == GN_EXIT_DONE ? end : code;
    }
    gn_plan_fini(p);
    return code;
}

static int shrink_into(const struct gn_cli *cli, struct gn_plan *p, struct task *t)
{
    char path[PATH_MAX];
    struct gn_cli_sim_output to = {0};
    int code = open_output(cli, &to, path);

    if (code < 0) {
        code = shrink_plan(cli, p, t, &to);
    }
    (void)gn_cli_sim_close_output(&to, GN_E_CANCELLED); /* Discard the file if no reduced plan was written. */
    return code;
}

int gn_cli_sim_shrink(struct gn_cli *cli)
{
    const char *budget = gn_cli_value(cli, "budget");
    struct task t = {.broken_code = -1, .began = gn_os_clock_now(), .show = !cli->quiet && isatty(STDERR_FILENO)};
    gn_time_us within = BUDGET;
    struct gn_latency_matrix matrix = {0};
    struct gn_plan p;

    t.search = (struct gn_speculation){.on_progress = check_shrink_budget, .ctx = &t, .runs_max = UINT64_MAX};
    if (!gn_cli_sim_parse_limits(cli, &t.trial.options.memory_max) ||
        !gn_cli_sim_parse_number(cli, "runs", &t.search.runs_max, 1, INT64_MAX) ||
        !gn_cli_sim_parse_jobs(cli, &t.search.jobs)) {
        return GN_EXIT_USAGE;
    }
    if (budget && (gn_units_parse_duration(&within, budget, strlen(budget)) != GN_OK || within == 0)) {
        return gn_cli_fail(GN_EXIT_USAGE, "invalid --budget '%.40s': expected a time like 30s or 10m", budget);
    }
    t.trial.go_on = check_shrink_budget;
    t.trial.ctx = &t;
    t.deadline = gn_time_add(t.began, within);
    int code = gn_cli_sim_load_plan(cli, &p, cli->args[0]);
    if (code >= 0) {
        return code;
    }
    t.trial.options.plan = &p;
    code = gn_cli_sim_load_plan_matrix(cli, &t.trial.options, &matrix, cli->args[0]);
    if (code < 0) {
        gn_cli_sim_hold_interrupts();
        code = shrink_into(cli, &p, &t);
    }
    gn_latency_matrix_free(&matrix);
    gn_plan_fini(&p);
    return code;
}
