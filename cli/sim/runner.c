/* cli/sim/runner.c - starts the processes of a sweep, saves their results, and delivers the results in order. */
#include "cli/sim/runner.h"

#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "cli/sim/children.h"
#include "cli/sim/study_folder.h"
#include "rpc/json/json.h"

#define POLL_EVERY GN_MS(200)          /* Interval for checking whether Ctrl-C was pressed. */
#define WINDOW 4096U                   /* At most this many runs start before the oldest of them has ended. */
#define ONLY_PLAN (UINT64_C(1) << 63U) /* Marks the number of a child that only writes the plan of its run. */
#define SHARDS_MAX 1000000U
#define ERROR_MAX 400U

struct runner {
    const struct gn_runner_options *o;
    struct gn_children children;
    uint64_t next_start, next_result; /* Both are numbers of runs. */
    json_t *waiting[WINDOW];          /* The results that wait for an earlier run. */
    bool interrupted;
};

int gn_runner_parse(struct gn_runner_options *o, const struct gn_cli *cli)
{
    const char *plans = gn_cli_value(cli, "plans"), *shard = gn_cli_value(cli, "shard");
    struct gn_slice index = {0}, count = gn_slice_str(shard ? shard : "0/1");
    uint64_t memory = 0;

    o->folder = gn_cli_value(cli, "out");
    o->memory = gn_cli_value(cli, "memory");
    if (!gn_cli_sim_parse_limits(cli, &memory) || !gn_cli_sim_parse_jobs(cli, &o->jobs)) {
        return GN_EXIT_USAGE;
    }
    if (!gn_text_piece(&index, &count, '/') || gn_text_decimal(&o->shard, index, 0) != GN_OK ||
        gn_text_decimal(&o->shards, count, 0) != GN_OK || o->shards == 0 || o->shards > SHARDS_MAX ||
        o->shard > o->shards) {
        return gn_cli_fail(GN_EXIT_USAGE,
                           "invalid --shard '%.40s': expected I/N, with N from 1 to %u and I from 0 to N", shard,
                           SHARDS_MAX);
    }
    o->shard %= o->shards; /* Some batch systems count from 0 to N - 1, and others from 1 to N. */
    int len = !plans && o->folder ? snprintf(o->plans, sizeof o->plans, "%s/plans", o->folder)
                                  : snprintf(o->plans, sizeof o->plans, "%s", plans ? plans : ".");
    return (size_t)len < sizeof o->plans
               ? -1
               : gn_cli_fail(GN_EXIT_USAGE, "invalid folder '%.40s': expected a path of at most %zu bytes", o->plans,
                             sizeof o->plans - 1U);
}

/* ---- Starting a run ---- */

static void plan_path(const struct gn_runner_options *o, char out[PATH_MAX], uint64_t run)
{
    const struct gn_grid *g = o->grid;
    char point[24] = "";

    if (g->runs > g->seeds) {
        (void)snprintf(point, sizeof point, "-%zu", gn_grid_point(g, run) + 1U);
    }
    (void)snprintf(out, PATH_MAX, "%s/%.32s%s-%" PRIu64 ".plan", o->plans, g->name, point, gn_grid_seed(g, run));
}

struct arguments {
    const char *list[2U * GN_CLI_GIVEN_MAX + 32U];
    size_t len;
};

/* Appends an option, unless `value` is NULL. If `value` is empty, only the option is appended. */
static void add_option(struct arguments *a, const char *option, const char *value)
{
    GN_CHECK(a->len + 2U < GN_ARRAY_LEN(a->list));
    if (value) {
        a->list[a->len++] = option;
    }
    if (value && value[0] != '\0') {
        a->list[a->len++] = value;
    }
}

static int start_child(struct runner *r, uint64_t run, bool only_plan)
{
    const struct gn_grid *g = r->o->grid;
    struct arguments a = {.list = {"ghostnet", "sim", "run", "--json", "-q"}, .len = 5};
    char seed[24], plan[PATH_MAX], resolved[PATH_MAX], options[GN_GRID_OPTIONS][16];

    (void)snprintf(seed, sizeof seed, "%" PRIu64, gn_grid_seed(g, run));
    add_option(&a, "--seed", seed);
    add_option(&a, "--memory", r->o->memory);
    for (size_t i = 0; i < GN_GRID_OPTIONS; i++) {
        (void)snprintf(options[i], sizeof options[i], "--%s", gn_grid_options[i]);
        add_option(&a, options[i], json_string_value(json_object_get(g->options, gn_grid_options[i])));
    }
    if (g->has_plans) {
        plan_path(r->o, plan, run);
        add_option(&a, only_plan ? "--record" : "--failed-plan", plan);
        add_option(&a, "--only-plan", only_plan ? "" : NULL);
        add_option(&a, "--threads", "1"); /* The other CPUs do other runs. */
    }
    if (r->o->folder) {
        gn_study_folder_scenario(r->o->folder, resolved, g, run);
        add_option(&a, "--", g->has_file ? resolved : g->name);
    } else {
        for (size_t i = 0; i < json_array_size(gn_grid_set(g, run)); i++) {
            add_option(&a, "--set", json_string_value(json_array_get(gn_grid_set(g, run), i)));
        }
        add_option(&a, "--", g->scenario);
    }
    enum gn_err err =
        gn_children_start(&r->children, only_plan ? run | ONLY_PLAN : run, (char *const *)(uintptr_t)a.list);
    return err == GN_OK ? -1 : gn_cli_fail(GN_EXIT_FAILED, "cannot start a run: %s", gn_err_text(err));
}

static json_t **waiting_result(struct runner *r, uint64_t run)
{
    return &r->waiting[run / r->o->shards % WINDOW];
}

/* Starts the next run, unless the folder has its complete result. A run that died is repeated, because the cause may
 * have been the machine. */
static int start_next(struct runner *r)
{
    uint64_t run = r->next_start;
    json_t *stored = r->o->folder ? gn_study_folder_read(r->o->folder, r->o->grid, run) : NULL;
    struct gn_cli_sim_result result;

    r->next_start += r->o->shards;
    GN_CHECK(!*waiting_result(r, run));
    gn_cli_sim_read_result(&result, stored);
    if (stored && gn_cli_sim_is_complete(&result)) {
        *waiting_result(r, run) = stored;
        if (r->o->reused) {
            ++*r->o->reused;
        }
        return -1;
    }
    if (stored && result.state == GN_CLI_SIM_DIED) { /* The run writes its plan again if it fails again. */
        char plan[PATH_MAX];
        plan_path(r->o, plan, run);
        (void)unlink(plan);
    }
    json_decref(stored);
    return start_child(r, run, false);
}

/* ---- The end of a run ---- */

static void interrupt_runs(struct runner *r)
{
    if (!r->interrupted) {
        r->interrupted = true;
        gn_children_signal(&r->children, SIGTERM);
    }
}

/* Returns the last non-empty line of a child's stderr, or the run's outcome if there is none. */
static struct gn_slice find_child_error(const struct gn_cli_sim_result *result, const char *text)
{
    struct gn_slice rest = gn_slice_str(text), last = gn_slice_str(result->outcome), line;

    while (gn_text_piece(&line, &rest, '\n')) {
        last = line.len > 0 ? line : last;
    }
    return last;
}

/* Determines the outcome from the child's exit status and from its output `doc`, and records the outcome in `doc`.
 * Returns false if allocation fails. */
static bool add_outcome(json_t *doc, struct gn_cli_sim_result *result, const struct gn_child_end *end)
{
    bool stopped = end->killed ? end->code == SIGINT || end->code == SIGTERM : end->code == GN_EXIT_INTERRUPTED;

    gn_cli_sim_read_result(result, doc);
    if (end->killed || result->trace_hash[0] == '\0' ||
        (end->code != GN_EXIT_DONE && result->state == GN_CLI_SIM_PASSED)) {
        json_t *status = stopped ? json_string("interrupted")
                                 : json_sprintf(end->killed ? "crashed: signal %d" : "exit code %d", end->code);
        if (json_object_set_new(doc, "outcome", status) != 0 ||
            (!json_object_get(doc, "ended_early") && json_object_set(doc, "ended_early", status) != 0)) {
            return false;
        }
        gn_cli_sim_read_result(result, doc);
    }
    return json_object_set_new(doc, "outcome", json_string(result->outcome)) == 0;
}

/* Names the plan of a failed run in its result. If the run has not written the plan, starts a child that does. */
static int keep_plan(struct runner *r, uint64_t run, json_t *doc)
{
    char path[PATH_MAX];

    plan_path(r->o, path, run);
    if (access(path, F_OK) != 0) {
        return r->interrupted ? -1 : start_child(r, run, true);
    }
    (void)json_object_set_new(doc, "plan", gn_json_text(path));
    return -1;
}

static int finish_run(struct runner *r, const struct gn_child_end *end)
{
    const struct gn_grid *g = r->o->grid;
    const uint64_t run = end->number;
    json_t *printed = json_loads(end->out, 0, NULL), *doc = printed ? printed : json_object();
    struct gn_cli_sim_result result;

    *waiting_result(r, run) = doc;
    if (printed && !gn_grid_matches(g, run, doc)) {
        return gn_cli_fail(GN_EXIT_FAILED,
                           "%s: the scenario or one of its input files has changed since the sweep started",
                           r->o->folder ? r->o->folder : g->scenario);
    }
    if (json_object_update_missing_new(doc, gn_grid_identify(g, run)) != 0 || !add_outcome(doc, &result, end)) {
        return gn_cli_fail(GN_EXIT_FAILED, "out of memory");
    }
    gn_cli_sim_merge_warnings(doc, gn_grid_warnings(g, run));
    if (result.state == GN_CLI_SIM_MISSING) {
        interrupt_runs(r);
        return -1;
    }
    int code = -1;
    if (gn_cli_sim_has_failed(&result)) {
        const struct gn_slice error = find_child_error(&result, end->err);
        if (!r->o->hides_unmet || result.state == GN_CLI_SIM_DIED || result.values[GN_CLI_SIM_VIOLATED] > 0) {
            (void)fprintf(stderr, "seed %" PRIu64 ": %.*s\n", result.seed, (int)error.len, (const char *)error.data);
        }
        if (!printed && !end->killed) { /* The message is all that a run without a result leaves for the report. */
            char text[ERROR_MAX];
            (void)snprintf(text, sizeof text, "%.*s", (int)error.len, (const char *)error.data);
            (void)json_object_set_new(doc, "error", gn_json_text(text));
        }
        code = g->has_plans ? keep_plan(r, run, doc) : -1;
    }
    return code < 0 && r->o->folder ? gn_study_folder_write(r->o->folder, g, run, doc) : code;
}

static int deliver_next(struct runner *r)
{
    const struct gn_runner_options *o = r->o;
    json_t **doc = waiting_result(r, r->next_result);
    size_t point = gn_grid_point(o->grid, r->next_result);
    int code = gn_study_add(o->study, point, *doc);

    r->next_result += o->shards;
    if (code < 0 && o->on_result && !o->on_result(o->ctx, &o->study->points[point], *doc)) {
        interrupt_runs(r);
    }
    json_decref(*doc);
    *doc = NULL;
    return code;
}

/* ---- Main loop ---- */

static int wait_for_child(struct runner *r)
{
    struct gn_child_end end;
    enum gn_err err = gn_children_wait(&r->children, &end, POLL_EVERY);

    if (err != GN_OK && err != GN_E_TIMEOUT) {
        return gn_cli_fail(GN_EXIT_FAILED, "cannot wait for a run: %s", gn_err_text(err));
    }
    return err == GN_OK && (end.number & ONLY_PLAN) == 0 ? finish_run(r, &end) : -1;
}

static bool can_start(const struct runner *r)
{
    return !r->interrupted && r->next_start < r->o->grid->runs && r->children.running < r->o->jobs &&
           (r->next_start - r->next_result) / r->o->shards < WINDOW;
}

static int run_all(struct runner *r)
{
    int code = -1;

    while (code < 0) {
        if (gn_cli_sim_is_interrupted()) {
            interrupt_runs(r);
        }
        if (*waiting_result(r, r->next_result)) {
            code = deliver_next(r);
        } else if (can_start(r)) {
            code = start_next(r);
        } else if (r->children.running > 0) {
            code = wait_for_child(r);
        } else {
            GN_CHECK(r->next_result == r->next_start);
            return r->interrupted ? GN_EXIT_INTERRUPTED : -1;
        }
    }
    return code;
}

int gn_runner_run(const struct gn_runner_options *o)
{
    int code = o->folder ? gn_study_folder_check_writable(o->folder, o->grid) : -1;

    code = code < 0 ? gn_cli_sim_make_plan_folder(o->plans) : code;
    code = code < 0 ? gn_grid_add_points(o->grid, o->study) : code;
    if (code >= 0) {
        return code;
    }
    struct runner *r = calloc(1, sizeof *r);
    if (!r) {
        return gn_cli_fail(GN_EXIT_FAILED, "out of memory");
    }
    r->o = o;
    r->next_start = r->next_result = o->shard;
    gn_cli_sim_hold_interrupts();
    gn_children_init(&r->children);
    code = run_all(r);
    gn_children_end(&r->children);
    for (size_t i = 0; i < WINDOW; i++) {
        json_decref(r->waiting[i]);
    }
    free(r);
    return code;
}
