/* cli/sim/fork.c - `ghostnet sim fork`: branches a run at several points in time, with different random numbers.
 *
 * Each branch is a child process, so fork(2) provides a copy-on-write snapshot. A branch is equivalent to the plan
 * with one extra `reseed` entry, so it can be saved and replayed like any other run.
 */
#include <inttypes.h>
#include <jansson.h>
#include <signal.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "base/units.h"
#include "cli/sim/children.h"
#include "cli/sim/cli_sim.h"
#include "sim/run/action.h"

#define MOMENTS_MAX 100U
#define MOMENTS 8U
#define BRANCHES_MAX 100000U
#define BRANCHES 20U
#define SLICE GN_SECONDS(1)   /* Virtual time between two checks for violations. */
#define POLL_EVERY GN_MS(200) /* Interval for checking whether Ctrl-C was pressed. */

/* The results of all runs that were forked from one point in virtual time. */
struct tally {
    uint64_t ended, failed;
    uint64_t first; /* The lowest number among the forked runs that failed, or 0 if none failed. */
    char why[GN_PLAN_NAME_MAX];
    gn_time_us failed_at; /* Time of the invariant violation in the forked run `first`, or 0 if its process crashed. */
};

struct forks {
    const struct gn_cli *cli;
    struct gn_sim_options options;
    struct gn_sim *sim;
    const char *folder; /* Folder for the plans of failed branches, or NULL to not save them. */
    uint64_t branches, jobs;
    gn_time_us moments[MOMENTS_MAX];
    size_t moments_len;
    struct gn_children children;
    uint64_t failed; /* Number of forked runs that failed, summed over all fork points. */
    bool interrupted;
};

/* ---- A branch, in its own process ---- */

static struct gn_plan_entry reseed_entry(gn_time_us at, uint64_t branch)
{
    return (struct gn_plan_entry){.at = at, .act = GN_ACTION_RESEED, .args = {branch}};
}

/* Copies a plan and inserts the entry `more`. It is placed after all entries with the same or an earlier time,
 * because those had been executed before the fork. */
static enum gn_err copy_plan_with(struct gn_plan *out, const struct gn_plan *plan, const struct gn_plan_entry *more)
{
    enum gn_err err = GN_OK;
    size_t i = 0;

    out->head = plan->head;
    for (; err == GN_OK && i < plan->len && plan->entries[i].at <= more->at; i++) {
        err = gn_plan_add(out, &plan->entries[i]);
    }
    err = err == GN_OK ? gn_plan_add(out, more) : err;
    for (; err == GN_OK && i < plan->len; i++) {
        err = gn_plan_add(out, &plan->entries[i]);
    }
    return err;
}

static void branch_path(const struct forks *f, char path[PATH_MAX], gn_time_us at, uint64_t branch)
{
    (void)snprintf(path, PATH_MAX, "%s/fork-%" PRIu64 "ms-%" PRIu64 ".plan", f->folder, at / GN_MS(1), branch);
}

/* Saves the plan of a failed branch. Prints an error and returns false on failure. */
static bool keep_branch(const struct forks *f, const struct gn_plan_entry *reseed)
{
    struct gn_cli_sim_outcome outcome = {0};
    struct gn_sim_options options = f->options;
    struct gn_plan plan;
    char path[PATH_MAX] = "";

    gn_plan_init(&plan, gn_alloc_default());
    options.plan = &plan;
    if (copy_plan_with(&plan, f->options.plan, reseed) == GN_OK) {
        gn_sim_report(f->sim, &outcome.report);
        branch_path(f, path, reseed->at, reseed->args[0]);
        gn_cli_sim_keep_plan(path, &options, &outcome);
    } else {
        (void)gn_cli_fail(GN_EXIT_FAILED, "out of memory: the plan of a branch was not written");
    }
    gn_plan_fini(&plan);
    return path[0] != '\0';
}

/* Runs until `until`, but stops early on an interrupt or after the second in which an invariant is violated. */
static enum gn_err run_while_sound(struct forks *f, gn_time_us until)
{
    enum gn_err err = GN_OK;

    do {
        err = gn_sim_run(f->sim, gn_time_min(gn_sim_now(f->sim) + SLICE, until));
        f->interrupted |= gn_cli_sim_is_interrupted();
    } while (err == GN_OK && gn_sim_now(f->sim) < until && gn_sim_claims(f->sim)->violated == 0 && !f->interrupted);
    return err;
}

/* Runs one branch in the child process, prints its invariant results as JSON, and returns the exit code. */
static int run_branch(void *forks, uint64_t branch)
{
    struct forks *f = forks;
    const struct gn_plan_entry reseed = reseed_entry(gn_sim_now(f->sim), branch);
    enum gn_err err = gn_actions[reseed.act].run(f->sim, &reseed);

    err = err == GN_OK ? run_while_sound(f, gn_sim_end(f->sim)) : err;
    if (err != GN_OK) {
        return gn_cli_fail(GN_EXIT_FAILED, "a branch stopped with an error: %s", gn_err_text(err));
    }
    const struct gn_sim_claims *claims = gn_sim_claims(f->sim);
    json_t *document = gn_cli_sim_invariants_json(claims);
    int code =
        claims->violated > 0 && f->folder && !keep_branch(f, &reseed) ? GN_EXIT_FAILED : gn_cli_sim_put_json(document);
    json_decref(document);
    return code;
}

/* ---- All branches from one point in time ---- */

static void count_failure(struct tally *t, uint64_t branch, const char *why, gn_time_us at)
{
    t->failed++;
    if (t->first == 0 || branch < t->first) {
        t->first = branch;
        t->failed_at = at;
        (void)snprintf(t->why, sizeof t->why, "%s", why);
    }
}

/* Adds a finished branch to the tally. Returns -1 on success, or prints the child's error and returns the exit code. */
static int count_branch(struct forks *f, struct tally *t, const struct gn_child_end *end)
{
    if (end->killed && (end->code == SIGINT || end->code == SIGTERM)) {
        f->interrupted = true;
        return -1;
    }
    if (!end->killed && end->code != GN_EXIT_DONE) {
        (void)fputs(end->err, stderr);
        return GN_EXIT_FAILED;
    }
    json_t *document = json_loads(end->out, 0, NULL);
    const json_t *failure = json_array_get(json_object_get(document, "failures"), 0);
    const char *invariant = json_string_value(json_object_get(failure, "invariant"));

    t->ended++;
    if (end->killed) { /* An assertion in the branch has failed, or the process crashed. */
        (void)fputs(end->err, stderr);
        count_failure(t, end->number, "crashed", 0);
    } else if (invariant) {
        count_failure(t, end->number, invariant,
                      (gn_time_us)(json_number_value(json_object_get(failure, "at_s")) * 1e6));
    }
    json_decref(document);
    return -1;
}

/* Runs all branches from the current state. Returns -1 on success, or prints an error and returns the exit code. */
static int run_branches(struct forks *f, struct tally *t)
{
    uint64_t started = 0;
    int code = -1;

    while (code < 0 && !f->interrupted && t->ended < f->branches) {
        struct gn_child_end end;
        const bool starts = started < f->branches && f->children.running < f->jobs;
        enum gn_err err = starts ? gn_children_fork(&f->children, ++started, run_branch, f)
                                 : gn_children_wait(&f->children, &end, POLL_EVERY);

        if (err == GN_OK && !starts) {
            code = count_branch(f, t, &end);
        } else if (err != GN_OK && err != GN_E_TIMEOUT) {
            code = gn_cli_fail(GN_EXIT_FAILED, "cannot start a branch: %s. Use fewer --jobs", gn_err_text(err));
        }
        f->interrupted |= gn_cli_sim_is_interrupted();
    }
    return code;
}

/* Prints the tally for one point in time. Returns -1 on success, or prints an error and returns the exit code. */
static int print_moment(const struct forks *f, gn_time_us at, const struct tally *t)
{
    if (f->cli->json) {
        json_t *first = t->first == 0 ? json_null()
                                      : json_pack("{s:I,s:s,s:f}", "branch", (json_int_t)t->first, "invariant", t->why,
                                                  "at_s", (double)t->failed_at / 1e6);
        json_t *line = json_pack("{s:f,s:I,s:I,s:o}", "at_s", (double)at / 1e6, "branches", (json_int_t)t->ended,
                                 "failed", (json_int_t)t->failed, "first", first);
        int code = gn_cli_sim_put_json(line);
        json_decref(line);
        return code == GN_EXIT_DONE ? -1 : code;
    }
    (void)printf("%10.3f %9" PRIu64 " %7" PRIu64 " %6.0f%%", (double)at / 1e6, t->ended, t->failed,
                 100.0 * (double)t->failed / (double)t->ended);
    if (t->first != 0) {
        (void)printf("  branch %" PRIu64 ": %s", t->first, t->why);
    }
    if (t->failed_at != 0) {
        (void)printf(" at %.3f s", (double)t->failed_at / 1e6);
    }
    (void)putchar('\n');
    return -1;
}

/* ---- The parent run ---- */

/* Advances the parent run to `at` and runs the branches from there. Returns -1 on success, or prints an error and
 * returns the exit code. */
static int fork_at(struct forks *f, gn_time_us at)
{
    struct tally t = {0};
    enum gn_err err = run_while_sound(f, at);
    const struct gn_sim_claims *claims = gn_sim_claims(f->sim);

    if (err != GN_OK) {
        return gn_cli_fail(GN_EXIT_FAILED, "the run failed after %.0f virtual seconds: %s",
                           (double)gn_sim_now(f->sim) / 1e6, gn_err_text(err));
    }
    if (claims->violated > 0) {
        return gn_cli_fail(GN_EXIT_FAILED, "cannot fork the run: it violates %s at %.3f s, before the fork at %.3f s",
                           claims->failures[0].invariant, (double)claims->failures[0].at / 1e6, (double)at / 1e6);
    }
    int code = run_branches(f, &t);
    f->failed += t.failed;
    code = code < 0 && !f->interrupted ? print_moment(f, at, &t) : code;
    (void)fflush(stdout); /* Flush now, because the next line may take a while. Write errors are reported at exit. */
    return code;
}

static int fork_at_all(struct forks *f)
{
    int code = -1;

    if (sodium_init() < 0) { /* This selects libsodium's fastest implementations for the CPU. */
        return gn_cli_fail(GN_EXIT_FAILED, "cannot initialize libsodium");
    }
    /* The run uses no threads, because fork(2) would not copy them. */
    enum gn_err err = gn_sim_new(&f->sim, &f->options);
    if (err != GN_OK) {
        return gn_cli_fail(GN_EXIT_FAILED, "cannot set up the simulation: %s. Raise --memory", gn_err_text(err));
    }
    if (!f->cli->json) {
        (void)printf("%10s %9s %7s %7s  %s\n", "from s", "branches", "failed", "", "first failure");
    }
    gn_cli_sim_hold_interrupts();
    gn_children_init(&f->children);
    for (size_t i = 0; code < 0 && !f->interrupted && i < f->moments_len; i++) {
        code = fork_at(f, f->moments[i]);
    }
    gn_children_end(&f->children);
    gn_sim_free(f->sim);
    if (code >= 0 || f->interrupted) {
        return code >= 0 ? code : GN_EXIT_INTERRUPTED;
    }
    return f->failed == 0 ? GN_EXIT_DONE
                          : gn_cli_fail(GN_EXIT_FAILED, "%" PRIu64 " branches failed: %s%s", f->failed,
                                        f->folder ? "their plans are in " : "use --plans FOLDER to save their plans",
                                        f->folder ? f->folder : "");
}

/* ---- Options ---- */

/* Parses a list of times such as "90s,2m,10m". Prints an error and returns false if the list is invalid. */
static bool parse_moments(struct forks *f, const char *text)
{
    for (const char *at = text;; at++) {
        const size_t len = strcspn(at, ",");
        gn_time_us moment = 0;

        if (f->moments_len == MOMENTS_MAX || gn_units_parse_duration(&moment, at, len) != GN_OK ||
            moment >= f->options.plan->head.end || (f->moments_len > 0 && moment <= f->moments[f->moments_len - 1U])) {
            (void)gn_cli_fail(GN_EXIT_USAGE,
                              "invalid --at '%.40s': expected up to %u increasing times before the plan ends at %.0f "
                              "s, like 0s,90s,2m",
                              text, MOMENTS_MAX, (double)f->options.plan->head.end / 1e6);
            return false;
        }
        f->moments[f->moments_len++] = moment;
        at += len;
        if (*at == '\0') {
            return true;
        }
    }
}

/* Chooses evenly spaced branch times from the start of the plan to just before its failure, or towards its end if it
 * does not fail. */
static void spread_moments(struct forks *f)
{
    const struct gn_plan *p = f->options.plan;
    const bool fails = p->result.violated > 0 && p->result.failed_at <= p->head.end;
    const uint64_t span_ms = gn_time_sub(fails ? p->result.failed_at : p->head.end, 1) / GN_MS(1);

    for (uint64_t i = 0; i < MOMENTS; i++) {
        const gn_time_us at = GN_MS(span_ms * i / (fails ? MOMENTS - 1U : MOMENTS));

        if (i == 0 || at > f->moments[f->moments_len - 1U]) {
            f->moments[f->moments_len++] = at;
        }
    }
}

/* Parses the options of `sim fork`. Returns -1 on success, or prints an error and returns the exit code. */
static int parse_fork_options(struct forks *f)
{
    const char *moments = gn_cli_value(f->cli, "at");

    f->branches = BRANCHES;
    f->folder = gn_cli_value(f->cli, "plans");
    if (!gn_cli_sim_parse_limits(f->cli, &f->options.memory_max) || !gn_cli_sim_parse_jobs(f->cli, &f->jobs) ||
        !gn_cli_sim_parse_number(f->cli, "branches", &f->branches, 1, BRANCHES_MAX) ||
        (moments && !parse_moments(f, moments))) {
        return GN_EXIT_USAGE;
    }
    if (!moments) {
        spread_moments(f);
    }
    return f->folder ? gn_cli_sim_make_plan_folder(f->folder) : -1;
}

int gn_cli_sim_fork(struct gn_cli *cli)
{
    struct gn_latency_matrix matrix = {0};
    struct gn_plan plan;
    struct forks *f = gn_alloc_zeroed(gn_alloc_default(), 1, sizeof *f);

    if (!f) {
        return gn_cli_fail(GN_EXIT_FAILED, "out of memory");
    }
    f->cli = cli;
    f->options.plan = &plan;
    int code = gn_cli_sim_load_plan(cli, &plan, cli->args[0]);
    code = code < 0 ? parse_fork_options(f) : code;
    code = code < 0 ? gn_cli_sim_load_plan_matrix(cli, &f->options, &matrix, cli->args[0]) : code;
    code = code < 0 ? fork_at_all(f) : code;
    gn_latency_matrix_free(&matrix);
    gn_plan_fini(&plan);
    gn_alloc_free(gn_alloc_default(), f);
    return code;
}
