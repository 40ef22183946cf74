/* cli/sim/sweep.c - `ghostnet sim sweep`: runs a scenario with many seeds and settings, and prints the results. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/os_clock.h"
#include "cli/sim/answer.h"
#include "cli/sim/runner.h"
#include "cli/sim/study_folder.h"
#include "cli/sim/summary.h"

#define LOG_EVERY GN_SECONDS(10) /* The least time between two progress lines if stderr is not a terminal. */

struct sweep {
    const struct gn_cli *cli;
    struct gn_grid grid;
    struct gn_study study;
    struct gn_runner_options runner;
    struct gn_summary_files files;
    size_t reused, finished, failed;
    gn_time_us next_log_at;
    bool stdout_closed; /* True if the sweep was stopped because its only output cannot be written. */
};

static bool shows_progress_line(const struct sweep *w)
{
    return w->study.len > 1U && !w->cli->quiet && !w->cli->json && isatty(STDERR_FILENO);
}

/* Counts the runs on stderr. A terminal shows the counts in one line, and a log gets a new line from time to time. */
static void print_counts(struct sweep *w, const struct gn_cli_sim_result *r)
{
    const size_t runs = (size_t)w->grid.runs;
    const char *scope = w->runner.shards > 1U ? " in this shard" : "";

    w->finished++;
    w->failed += gn_cli_sim_has_failed(r);
    if (shows_progress_line(w)) {
        (void)fprintf(stderr, "\033[K%zu of %zu runs have finished%s, %zu failed\r", w->finished, runs, scope,
                      w->failed);
    } else if (gn_os_clock_now() >= w->next_log_at) {
        w->next_log_at = gn_os_clock_now() + LOG_EVERY;
        gn_cli_say(w->cli, "%zu of %zu runs have finished%s, %zu failed", w->finished, runs, scope, w->failed);
    }
}

/* Prints a row for each run. A sweep with several points starts its output with the answer, so it only shows a count.
 */
static void print_progress(struct sweep *w, const struct gn_study_point *p)
{
    const struct gn_cli_sim_result *r = &p->runs[p->len - 1U];
    const bool quiet = w->cli->quiet, has_rows = w->study.len == 1U;

    if (has_rows && !quiet && p->len == 1U) {
        gn_summary_print_head();
    }
    if (has_rows && (!quiet || gn_cli_sim_has_failed(r) || r->lost > 0)) {
        gn_summary_print_row(r);
    }
    if (!has_rows) {
        print_counts(w, r);
    }
}

/* Prints the answer, and the ranges of the metrics for each point. A shard has too few results for an answer. */
static void print_summary(const struct sweep *w)
{
    const struct gn_study *s = &w->study;
    char label[GN_STUDY_LABEL_MAX];

    if (w->runner.shards <= 1U && (s->len > 1U || gn_answer_has_criteria(s))) {
        (void)fputs(s->len > 1U ? "" : "\n", stdout);
        gn_summary_print_answer(s);
    }
    for (const struct gn_study_point *p = s->points; p < s->points + s->len; p++) {
        if (s->len > 1U && p->len > 0) {
            gn_study_label(s, label, p, 0);
            (void)printf("%s%s\n", p > s->points ? "\n" : "", label);
        }
        if (p->len > (s->len > 1U ? 0U : 2U)) {
            gn_summary_print_ranges(s, p);
        }
    }
}

/* Marks the results of a shard, so that a reader can distinguish a lost shard from seeds that the user has removed. */
static int print_json(const struct sweep *w, const json_t *doc)
{
    json_t *copy = json_deep_copy(doc);
    int code = !copy || (w->runner.shards > 1U && json_object_set_new(copy, "sharded", json_true()) != 0)
                   ? gn_cli_fail(GN_EXIT_FAILED, "out of memory")
                   : gn_cli_sim_put_json(copy);

    json_decref(copy);
    return code;
}

/* Returns false if stdout cannot be written. A closed pipe is not an error of the command. */
static bool flush_output(void)
{
    const bool is_written = fflush(stdout) == 0;

    if (!is_written && errno == EPIPE) {
        clearerr(stdout);
    }
    return is_written;
}

static bool print_result(void *ctx, const struct gn_study_point *point, const json_t *doc)
{
    struct sweep *w = ctx;

    if (!w->cli->json) {
        print_progress(w, point);
    } else if (print_json(w, doc) != GN_EXIT_DONE) {
        return false;
    }
    if (!flush_output()) {
        w->stdout_closed = !w->runner.folder && !gn_summary_is_requested(w->cli);
    }
    return !w->stdout_closed;
}

/* Takes the grid from the command line, or from the folder if no scenario is given. */
static int load_grid(struct sweep *w)
{
    const struct gn_cli *cli = w->cli;
    const char *option = gn_grid_given_option(cli);

    if (gn_cli_value(cli, "prepare") && !w->runner.folder) {
        return gn_cli_fail(GN_EXIT_USAGE, "--prepare requires --out DIR");
    }
    if (cli->args_len > 0) {
        return gn_grid_make(&w->grid, cli, cli->args[0]);
    }
    if (!w->runner.folder) {
        return gn_cli_fail(GN_EXIT_USAGE, "missing argument: expected a SCENARIO, or --out with the folder of a sweep");
    }
    return option ? gn_cli_fail(GN_EXIT_USAGE, "--%s requires a SCENARIO. Omit the option to continue the sweep in %s",
                                option, w->runner.folder)
                  : gn_study_folder_open(w->runner.folder, &w->grid);
}

static int run_and_report(struct sweep *w)
{
    char advice[PATH_MAX] = ": repeat them with `sim run --seed`";
    w->runner.reused = &w->reused;
    w->runner.hides_unmet = !w->cli->json && !w->cli->quiet && w->runner.shards <= 1U;
    int code = gn_runner_run(&w->runner);
    const bool interrupted = code == GN_EXIT_INTERRUPTED;

    (void)fputs(shows_progress_line(w) ? "\033[K" : "", stderr);
    struct gn_study_counts counts = gn_study_count(w->study.points, w->study.len);
    if (counts.runs > 0 && !w->cli->json && !w->cli->quiet && !w->stdout_closed) {
        print_summary(w);
        (void)flush_output();
    }
    if (code >= 0 && !interrupted) {
        return code;
    }
    w->files.is_partial = interrupted;
    code = counts.runs > 0 ? gn_summary_write(&w->files, &w->study) : -1;
    if (w->runner.shards > 1U && gn_summary_is_requested(w->cli)) {
        gn_cli_say(w->cli, "warning: the output files cover only this shard. For all runs, use `sim %s`",
                   w->runner.folder ? "report" : "merge");
    }
    if (w->reused > 0) {
        gn_cli_say(w->cli, "reused %zu stored %s from %s%s. For new runs, use another folder", w->reused,
                   w->reused == 1U ? "result" : "results", w->runner.folder,
                   w->reused == counts.runs ? ", and ran nothing" : "");
    }
    gn_study_print_warnings(&w->study, "");
    gn_study_warn_of_equal_points(&w->study, w->cli);
    if (w->grid.has_plans) {
        (void)snprintf(advice, sizeof advice, ": their plans are in %s", w->runner.plans);
    }
    if (counts.failed > 0) {
        (void)gn_study_name_failures(&w->study, "", advice);
        return interrupted && w->study.len > 1U ? GN_EXIT_INTERRUPTED : GN_EXIT_FAILED;
    }
    gn_cli_say(w->cli, "%zu %s, none failed%s%s", counts.complete, w->study.len > 1U ? "runs" : "seeds",
               interrupted ? "; the remaining seeds were not run" : "",
               interrupted && w->runner.folder ? ". Repeat the command to continue" : "");
    return code >= 0 ? code : interrupted && !w->stdout_closed ? GN_EXIT_INTERRUPTED : GN_EXIT_DONE;
}

int gn_cli_sim_sweep(struct gn_cli *cli)
{
    struct sweep w = {.cli = cli, .runner = {.grid = &w.grid, .study = &w.study, .on_result = print_result, .ctx = &w}};
    const char *scenario = cli->args_len > 0 ? cli->args[0] : NULL;
    int code = gn_cli_sim_check_outputs(cli, scenario && strchr(scenario, '.') ? scenario : NULL);

    code = code < 0 ? gn_runner_parse(&w.runner, cli) : code;
    code = code < 0 ? load_grid(&w) : code;
    if (code < 0 && !w.runner.folder && w.runner.shards > w.grid.runs) { /* `sim merge` rejects an empty file. */
        code = gn_cli_fail(GN_EXIT_USAGE, "too many shards for a sweep without --out: expected at most %zu, got %zu",
                           (size_t)w.grid.runs, (size_t)w.runner.shards);
    }
    if (code < 0 && w.runner.folder && !gn_study_folder_exists(w.runner.folder)) {
        code = gn_summary_check_unused(w.runner.folder);
    }
    code = code < 0 && scenario && w.runner.folder ? gn_study_folder_create(w.runner.folder, &w.grid) : code;
    if (code < 0 && gn_cli_value(cli, "prepare")) {
        gn_cli_say(cli, "%s is prepared for %zu runs", w.runner.folder, (size_t)w.grid.runs);
        code = GN_EXIT_DONE;
    }
    code = code < 0 && w.runner.folder ? gn_study_folder_check_outputs(w.runner.folder, cli) : code;
    code = code < 0 ? gn_summary_open(&w.files, cli, NULL) : code;
    w.files.scenario = scenario;
    code = code < 0 ? run_and_report(&w) : code;
    gn_summary_close(&w.files);
    gn_study_fini(&w.study);
    gn_grid_fini(&w.grid);
    return code;
}
