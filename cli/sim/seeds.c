/* cli/sim/seeds.c - extracts the outcome and the metrics from a JSON result, and estimates means over many seeds. */
#include "cli/sim/seeds.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"

#define METRIC_MAX 1e15 /* No run produces a larger or a negative value. */

const struct gn_cli_sim_figure gn_cli_sim_figures[GN_CLI_SIM_FIGURES] = {
    [GN_CLI_SIM_CORRECT] = {"lookups right", "correct lookups", "lookups", "succeeded", "judged", "%", GN_CLI_SIM_MORE,
                            "lookups_right"},
    {"lookup, median", "lookup latency p50", "lookups", "p50_ms", NULL, "ms", GN_CLI_SIM_LESS, "lookup_p50"},
    [GN_CLI_SIM_P95] = {"lookup, 95 of 100", "lookup latency p95", "lookups", "p95_ms", NULL, "ms", GN_CLI_SIM_LESS,
                        "lookup_p95"},
    {"hops of a lookup", "hops per lookup", "lookups", "mean_hops", NULL, "", GN_CLI_SIM_LESS, NULL},
    {"traffic of a node", "traffic per node", NULL, "traffic_bytes_per_node_s", NULL, "B/s", GN_CLI_SIM_LESS,
     "traffic"},
    [GN_CLI_SIM_FOUND] = {"reads that found", "successful reads", "values", "reads_found", "reads", "%",
                          GN_CLI_SIM_MORE, "reads_found"},
    [GN_CLI_SIM_READ_P50] = {"read, median", "read latency p50", "values", "read_p50_ms", NULL, "ms", GN_CLI_SIM_LESS,
                             NULL},
    [GN_CLI_SIM_LOST] = {"values lost", "values lost", "values", "gone", "acknowledged", "%", GN_CLI_SIM_LESS,
                         "values_kept"},
    {"stale reads", "stale reads", "keys", "stale", "reads", "%", GN_CLI_SIM_LESS, NULL},
    {"members in time", "delivered in time", NULL, "reach_mean", NULL, "%", GN_CLI_SIM_MORE, NULL},
    {"last member has it", "time to last member", NULL, "last_mean_ms", NULL, "ms", GN_CLI_SIM_LESS, NULL},
    {"superfluous copies", "redundant copies", NULL, "rmr", NULL, "%", GN_CLI_SIM_LESS, NULL},
    {"writes acknowledged", "writes acknowledged", "values", "acknowledged", "writes", "%", GN_CLI_SIM_MORE, NULL},
    {"files served", "files served", NULL, "served", "fetches", "%", GN_CLI_SIM_MORE, NULL},
    {"first byte, median", "first byte p50", NULL, "first_p50_ms", NULL, "ms", GN_CLI_SIM_LESS, NULL},
    [GN_CLI_SIM_OK] = {"operations ok", "operations ok", "workload", "ok", "count", "%", GN_CLI_SIM_MORE,
                       "operations_ok"},
    {"operation p50", "operation p50", "workload", "p50_ms", NULL, "ms", GN_CLI_SIM_LESS, NULL},
    [GN_CLI_SIM_OK_P95] = {"operation p95", "operation p95", "workload", "p95_ms", NULL, "ms", GN_CLI_SIM_LESS,
                           "operation_p95"},
    {"memory of a node", "memory per node", NULL, "bytes_per_node", NULL, "B", GN_CLI_SIM_LESS, NULL},
    [GN_CLI_SIM_VIOLATED] = {"invariants violated", "invariants violated", "invariants", "violated", NULL, "",
                             GN_CLI_SIM_NONE, NULL},
    {"nodes at the end", "nodes at the end", "churn", "up", NULL, "", GN_CLI_SIM_NONE, NULL},
    [GN_CLI_SIM_READ_P95] = {"read p95", "read latency p95", "values", "read_p95_ms", NULL, "ms", GN_CLI_SIM_LESS,
                             "read_p95"},
    {"put p95", "put latency p95", "values", "put_p95_ms", NULL, "ms", GN_CLI_SIM_LESS, "put_p95"},
    {"puts ok", "acknowledged puts", "values", "acknowledged", "puts", "%", GN_CLI_SIM_MORE, "puts_ok"},
    {"busiest relay", "busiest relay", "relays", "max_bytes", NULL, "B", GN_CLI_SIM_LESS, NULL},
};

static bool get_number(const json_t *at, const char *name, double *out)
{
    const json_t *value = json_object_get(at, name);

    *out = json_number_value(value);
    return json_is_number(value);
}

/* Gets the total number of lost values: those that reads could not find, plus those that were stored only on nodes
 * that crashed. */
static bool get_lost_values(const json_t *values, double *out)
{
    double orphaned = 0;
    bool known = get_number(values, "lost", out);

    (void)get_number(values, "orphaned", &orphaned);
    *out += orphaned;
    return known;
}

/* Gets the denominator for a metric that is a percentage. Operations whose node stopped are excluded from it. Returns
 * false unless the denominator is positive. */
static bool get_denominator(const json_t *at, const char *name, double *out)
{
    double died = 0;
    bool known = get_number(at, name, out);

    if (strcmp(name, "reads") == 0 || strcmp(name, "puts") == 0) {
        (void)get_number(at, name[0] == 'r' ? "reads_node_died" : "puts_node_died", &died);
    }
    *out -= died;
    return known && *out > 0;
}

/* Zero usually means that the run did not measure a metric. Whole nodes can be idle, and local operations take no time.
 */
static bool is_zero_measured(const json_t *doc, const struct gn_cli_sim_figure *f)
{
    const json_t *workload = json_object_get(doc, "workload");

    if (f->object && strcmp(f->object, "relays") == 0) {
        return true;
    }
    if (f->object) {
        const char *samples = strcmp(f->object, "workload") == 0    ? "ok"
                              : strncmp(f->name_in, "put_", 4) == 0 ? "acknowledged"
                              : strcmp(f->object, "values") == 0    ? "reads_found"
                                                                    : "succeeded";
        return json_integer_value(json_object_get(json_object_get(doc, f->object), samples)) > 0;
    }
    return workload && strcmp(f->unit, "B/s") == 0;
}

static bool get_figure(const json_t *doc, const struct gn_cli_sim_figure *f, double *out)
{
    const json_t *at = f->object ? json_object_get(doc, f->object) : doc;
    double whole = 0;
    bool known = strcmp(f->name_in, "gone") == 0 ? get_lost_values(at, out) : get_number(at, f->name_in, out);

    if (f->whole) {
        known = (get_denominator(at, f->whole, &whole) || get_denominator(doc, f->whole, &whole)) && known;
        *out = known ? 100.0 * *out / whole : 0.0;
    } else if (strcmp(f->unit, "%") == 0) {
        *out *= 100.0;
    } else if (f->better != GN_CLI_SIM_NONE) {
        known = known && (*out > 0 || is_zero_measured(doc, f));
    }
    return known && *out >= 0 && *out <= METRIC_MAX;
}

/* ---- Outcomes ---- */

const char *gn_cli_sim_text_at(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));

    return text ? text : "";
}

/* Returns the name of the first violated invariant, or NULL if the run violated none. */
static const char *find_violation(const json_t *doc)
{
    const json_t *invariants = json_object_get(doc, "invariants");
    const char *name = gn_cli_sim_text_at(json_array_get(json_object_get(invariants, "failures"), 0), "invariant");

    return json_integer_value(json_object_get(invariants, "violated")) <= 0 ? NULL : name[0] ? name : "?";
}

static const char *find_unmet_demand(const json_t *doc)
{
    const json_t *list = json_object_get(doc, "pass");

    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *one = json_array_get(list, i);
        if (json_is_false(json_object_get(one, "met"))) {
            return gn_cli_sim_text_at(one, "figure");
        }
    }
    return NULL;
}

/* Returns the reason why the run stopped before its end, or NULL. Version 0.2.0 gave that reason only in "outcome". */
static const char *find_early_end(const json_t *doc, const char *violation)
{
    const char *outcome = gn_cli_sim_text_at(doc, "outcome");

    /* The outcome can also be the name of a workload's check, such as "crashed-services". */
    if (!(violation && strcmp(outcome, violation) == 0) &&
        (strcmp(outcome, "interrupted") == 0 || strncmp(outcome, "crashed", 7) == 0 ||
         strncmp(outcome, "exit code", 9) == 0)) {
        return outcome;
    }
    return json_string_value(json_object_get(doc, "ended_early"));
}

static void read_outcome(struct gn_cli_sim_result *r, const json_t *doc)
{
    const char *violation = find_violation(doc), *early = find_early_end(doc, violation);
    const char *outcome = violation ? violation : early ? early : find_unmet_demand(doc);

    outcome = outcome ? outcome : json_string_value(json_object_get(doc, "outcome"));
    (void)snprintf(r->outcome, sizeof r->outcome, "%s", outcome ? outcome : "ok");
    if (!early) {
        r->state = !violation && strcmp(r->outcome, "ok") == 0 ? GN_CLI_SIM_PASSED : GN_CLI_SIM_FAILED;
    } else if (!violation && (strcmp(r->outcome, "interrupted") == 0 || strcmp(r->outcome, "missing") == 0)) {
        r->state = GN_CLI_SIM_MISSING;
    } else {
        r->state = GN_CLI_SIM_DIED;
        r->is_aborted = strcmp(gn_cli_sim_text_at(doc, "ended_early"), "aborted") == 0;
    }
}

void gn_cli_sim_read_result(struct gn_cli_sim_result *out, const json_t *doc)
{
    *out = (struct gn_cli_sim_result){.seed = (uint64_t)json_integer_value(json_object_get(doc, "seed"))};
    read_outcome(out, doc);
    if (!gn_cli_sim_is_complete(out)) {
        return;
    }
    (void)snprintf(out->trace_hash, sizeof out->trace_hash, "%s", gn_cli_sim_text_at(doc, "trace_hash"));
    out->is_whole = json_object_get(doc, "workload") != NULL;
    (void)get_number(doc, "events", &out->events);
    (void)get_number(doc, "wall_s", &out->wall_s);
    (void)get_number(json_object_get(doc, "churn"), "up", &out->up);
    (void)get_lost_values(json_object_get(doc, "values"), &out->lost);
    for (size_t i = 0; i < GN_CLI_SIM_FIGURES; i++) {
        out->has[i] = get_figure(doc, &gn_cli_sim_figures[i], &out->values[i]);
    }
}

void gn_cli_sim_read_group(struct gn_cli_sim_group_metrics *out, const json_t *group)
{
    for (size_t i = 0; i < GN_CLI_SIM_FIGURES; i++) {
        out->has[i] = get_figure(group, &gn_cli_sim_figures[i], &out->values[i]);
    }
}

void gn_cli_sim_read_criterion(struct gn_cli_sim_criterion *out, const json_t *criterion)
{
    const bool has_no_items = strncmp(gn_cli_sim_text_at(criterion, "counts"), "0 of the 0 ", 11) == 0;

    out->is_met = json_is_true(json_object_get(criterion, "met"));
    out->is_measured =
        get_number(criterion, "value", &out->value) && out->value < GN_CLI_SIM_NOT_MEASURED && !has_no_items;
}

/* ---- Means ---- */

void gn_cli_sim_add_sample(struct gn_cli_sim_samples *s, double x)
{
    double step = x - s->mean; /* Welford's method avoids the difference of two large sums. */

    s->least = s->len == 0 || x < s->least ? x : s->least;
    s->most = s->len == 0 || x > s->most ? x : s->most;
    s->sum += x;
    s->mean = s->least < s->most ? s->sum / (double)(s->len + 1U) : x;
    s->len++;
    s->squares += step * (x - s->mean);
}

/* Returns the two-sided critical value of Student's t-distribution. */
static double critical_value(size_t freedom, enum gn_cli_sim_confidence level)
{
    static const double tables[][30] = {
        [GN_CLI_SIM_95] = {12.706, 4.303, 3.182, 2.776, 2.571, 2.447, 2.365, 2.306, 2.262, 2.228,
                           2.201,  2.179, 2.160, 2.145, 2.131, 2.120, 2.110, 2.101, 2.093, 2.086,
                           2.080,  2.074, 2.069, 2.064, 2.060, 2.056, 2.052, 2.048, 2.045, 2.042},
        [GN_CLI_SIM_99] = {63.66, 9.925, 5.841, 4.604, 4.032, 3.707, 3.499, 3.355, 3.250, 3.169,
                           3.106, 3.055, 3.012, 2.977, 2.947, 2.921, 2.898, 2.878, 2.861, 2.845,
                           2.831, 2.819, 2.807, 2.797, 2.787, 2.779, 2.771, 2.763, 2.756, 2.750}};

    if (freedom <= GN_ARRAY_LEN(tables[0])) {
        return tables[level][freedom - 1U];
    }
    /* Beyond the tables, these approximations are slightly conservative. */
    return level == GN_CLI_SIM_95 ? 1.96 + 2.5 / (double)freedom : 2.576 + 5.3 / (double)freedom;
}

static double root_of(double x)
{
    double r = x > 1.0 ? x : 1.0;

    for (unsigned i = 0; x > 0 && i < 100U; i++) {
        r = (r + x / r) / 2.0; /* One step of Newton's method for the square root. */
    }
    return x > 0 ? r : 0.0;
}

double gn_cli_sim_margin(const struct gn_cli_sim_samples *s, enum gn_cli_sim_confidence level)
{
    double n = (double)s->len;

    GN_CHECK(s->len >= 2U);
    return critical_value(s->len - 1U, level) * root_of(s->squares / (n - 1.0) / n);
}
