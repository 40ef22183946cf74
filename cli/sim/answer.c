/* cli/sim/answer.c - counts the seeds that meet each criterion of a study, and formats those counts. */
#include "cli/sim/answer.h"

#include <string.h>

#include "base/minmax.h"

#define NAMED_MAX 8U /* The sentence names at most this many combinations. */

const struct gn_answer_row gn_answer_head = {
    .cells = {"seeds passed", "criterion", "required", "worst seed", "seeds that meet it"}};

bool gn_answer_has_criteria(const struct gn_study *s)
{
    bool found = false;

    for (size_t i = 0; i < s->len; i++) {
        found |= s->points[i].criteria != NULL;
    }
    return found;
}

/* Returns the number of seeds with which each point should have run. Absent seeds count if they belong to a shard or to
 * the end of an interrupted sweep, but not if they are a gap between merged sweeps. */
static size_t count_seeds(const struct gn_study *s)
{
    size_t most = 0;

    for (size_t i = 0; i < s->len; i++) {
        const struct gn_study_point *p = &s->points[i];
        const bool has_no_gap = p->len > 0 && p->runs[p->len - 1U].seed - p->first_seed + 1U == p->len;
        most = (size_t)gn_max(most, p->is_sharded || has_no_gap ? p->last_seed - p->first_seed + 1U : p->len);
    }
    return most;
}

static size_t count_passed(const struct gn_study_point *p)
{
    const struct gn_study_counts c = gn_study_count(p, 1);

    return c.runs - c.failed - c.missing;
}

/* ---- The table ---- */

static void set_cell(struct gn_answer_row *row, size_t cell, const char *text)
{
    (void)snprintf(row->cells[cell], GN_ANSWER_CELL_MAX, "%s", text);
}

/* These functions fill the cells that describe a criterion, and return the number of runs that meet the criterion. */

static size_t describe_criterion(struct gn_answer_row *out, const struct gn_study_point *p, size_t index)
{
    const json_t *criterion = json_array_get(p->criteria, index), *minimum = json_object_get(criterion, "at_least");
    const double limit = json_number_value(minimum ? minimum : json_object_get(criterion, "at_most"));
    const char *unit = gn_cli_sim_text_at(criterion, "unit"), *space = strcmp(unit, "%") == 0 ? "" : " ";
    struct gn_cli_sim_samples values = {0};
    bool is_measured = true;
    size_t met = 0;

    for (const struct gn_cli_sim_result *r = p->runs; r < p->runs + p->len; r++) {
        if (index < r->criteria_len) {
            gn_cli_sim_add_sample(&values, r->criteria[index].value);
            is_measured &= r->criteria[index].is_measured;
            met += r->criteria[index].is_met;
        }
    }
    const double worst = minimum ? values.least : values.most;
    const int decimals = gn_cli_sim_decimals(worst, limit, minimum != NULL, space[0] ? 0 : 2);
    set_cell(out, GN_ANSWER_CRITERION, gn_cli_sim_text_at(criterion, "figure"));
    (void)snprintf(out->cells[GN_ANSWER_REQUIRED], GN_ANSWER_CELL_MAX, "at %s %.10g%s%.8s%s",
                   minimum ? "least" : "most", limit, space, unit,
                   json_is_true(json_object_get(criterion, "implied")) ? " (implied)" : "");
    (void)snprintf(out->cells[GN_ANSWER_WORST], GN_ANSWER_CELL_MAX, "%.*f%s%.8s", decimals, worst, space, unit);
    if (!is_measured || values.len == 0) {
        set_cell(out, GN_ANSWER_WORST, "not measured");
    }
    return met;
}

static size_t describe_invariants(struct gn_answer_row *out, const struct gn_study_point *p)
{
    const struct gn_cli_sim_samples violations = gn_study_samples(p, GN_CLI_SIM_VIOLATED);
    size_t met = 0;

    for (const struct gn_cli_sim_result *r = p->runs; r < p->runs + p->len; r++) {
        met += gn_cli_sim_is_complete(r) && r->values[GN_CLI_SIM_VIOLATED] <= 0;
    }
    set_cell(out, GN_ANSWER_CRITERION, "invariants");
    set_cell(out, GN_ANSWER_REQUIRED, "0 violated");
    (void)snprintf(out->cells[GN_ANSWER_WORST], GN_ANSWER_CELL_MAX, "%.0f violated", violations.most);
    return met;
}

static size_t describe_completion(struct gn_answer_row *out, const struct gn_study_point *p)
{
    set_cell(out, GN_ANSWER_CRITERION, "complete run");
    set_cell(out, GN_ANSWER_WORST, "missing");
    for (const struct gn_cli_sim_result *r = p->runs; r < p->runs + p->len; r++) {
        if (r->state == GN_CLI_SIM_DIED) {
            set_cell(out, GN_ANSWER_WORST, r->outcome);
        }
    }
    return gn_study_count(p, 1).complete;
}

/* The criteria are followed by the invariants, if those are violated or the only criterion, and then by a row for the
 * incomplete runs, if there are any. */
bool gn_answer_get_row(struct gn_answer_row *out, const struct gn_study *s, size_t point, size_t row)
{
    const struct gn_study_point *p = &s->points[point];
    const size_t seeds = count_seeds(s), passed = count_passed(p), complete = gn_study_count(p, 1).complete;
    const size_t criteria = json_array_size(p->criteria);
    const size_t judged =
        criteria + (complete > 0 && (criteria == 0 || gn_study_samples(p, GN_CLI_SIM_VIOLATED).most > 0));

    if (row >= judged + (complete < seeds)) {
        return false;
    }
    *out = (struct gn_answer_row){.has_passed = passed == seeds};
    const size_t met = row < criteria ? describe_criterion(out, p, row)
                       : row < judged ? describe_invariants(out, p)
                                      : describe_completion(out, p);
    out->is_met = met == seeds;
    (void)snprintf(out->cells[GN_ANSWER_MET], GN_ANSWER_CELL_MAX, "%zu of %zu", met, seeds);
    if (row == 0) {
        (void)snprintf(out->cells[GN_ANSWER_PASSED], GN_ANSWER_CELL_MAX, "%zu of %zu", passed, seeds);
    }
    return true;
}

bool gn_answer_get_limit(struct gn_answer_limit *out, const struct gn_study *s, size_t point, size_t metric)
{
    const struct gn_study_point *p = &s->points[point];
    const size_t group = gn_study_group_of(metric);
    const char *setting = gn_study_figure(metric)->criterion;
    char name[GN_ANSWER_CELL_MAX];

    (void)snprintf(name, sizeof name, "%.31s%s%s", group > 0 ? s->groups[group - 1U] : "", group > 0 ? "." : "",
                   setting ? setting : "");
    for (size_t i = 0; setting && i < json_array_size(p->criteria); i++) {
        const json_t *criterion = json_array_get(p->criteria, i), *minimum = json_object_get(criterion, "at_least");
        if (strcmp(gn_cli_sim_text_at(criterion, "figure"), name) != 0) {
            continue;
        }
        const double limit = json_number_value(minimum ? minimum : json_object_get(criterion, "at_most"));
        const bool is_complement = metric == GN_CLI_SIM_LOST; /* The criterion counts the values that are kept. */
        *out = (struct gn_answer_limit){.value = is_complement ? 100 - limit : limit,
                                        .is_minimum = minimum && !is_complement};
        for (const struct gn_cli_sim_result *r = p->runs; r < p->runs + p->len; r++) {
            out->is_missed |= i < r->criteria_len && !r->criteria[i].is_met;
        }
        return out->value >= 0 && out->value < GN_CLI_SIM_NOT_MEASURED;
    }
    return false;
}

/* ---- The sentence ---- */

/* Replaces the JSON string `text` with that string followed by `a` and `b`. NULL stays NULL. */
static json_t *append_text(json_t *text, const char *a, const char *b)
{
    json_t *longer = text ? json_sprintf("%s%s%s", json_string_value(text), a, b) : NULL;

    json_decref(text);
    return longer;
}

/* Lists the `len` values of the only varied setting that pass in all seeds, as in "4, 8 or 16". */
static json_t *append_passing_values(json_t *text, const struct gn_study *s, size_t seeds, size_t len)
{
    for (size_t i = 0, listed = 0; i < s->len; i++) {
        if (count_passed(&s->points[i]) == seeds) {
            listed++;
            text = append_text(text,
                               listed == 1U   ? " = "
                               : listed < len ? ", "
                                              : " or ",
                               gn_study_value(s, &s->points[i], 0));
        }
    }
    return text;
}

/* Names the `len` combinations that pass in all seeds, as in ": a = 1, b = 2; a = 2, b = 2". */
static json_t *append_passing_points(json_t *text, const struct gn_study *s, size_t seeds, size_t len)
{
    char label[GN_STUDY_LABEL_MAX];

    for (size_t i = 0, listed = 0; i < s->len && listed < NAMED_MAX; i++) {
        if (count_passed(&s->points[i]) == seeds) {
            gn_study_label(s, label, &s->points[i], 0);
            text = append_text(text, listed++ == 0 ? ": " : "; ", label);
        }
    }
    return append_text(text, len > NAMED_MAX ? "; and the others that the table shows" : "", "");
}

/* Returns true if a run has failed. A run that the machine has ended, or has never started, says nothing about its
 * settings. */
static bool has_failed_run(const struct gn_study_point *p)
{
    const struct gn_study_counts c = gn_study_count(p, 1);

    return c.aborted > 0 || c.complete > count_passed(p);
}

/* Returns why the first run that has died did so, or NULL. Skips the points that have failed, unless no run is
 * complete. */
static const char *find_cause(const struct gn_study *s, bool has_complete_run)
{
    for (const struct gn_study_point *p = s->points; p < s->points + s->len; p++) {
        if (p->cause && !(has_complete_run && has_failed_run(p))) {
            return json_string_value(p->cause);
        }
    }
    return NULL;
}

json_t *gn_answer_sentence(const struct gn_study *s)
{
    const size_t seeds = count_seeds(s), points = (size_t)gn_max(s->len, s->planned_len);
    const struct gn_study_counts counts = gn_study_count(s->points, s->len);
    char name[GN_STUDY_LABEL_MAX], all[48] = "the only seed";
    const char *cause = find_cause(s, counts.complete > 0);
    size_t passing = 0, failing = 0;
    json_t *text;

    for (size_t i = 0; i < s->len; i++) {
        passing += count_passed(&s->points[i]) == seeds;
        failing += has_failed_run(&s->points[i]);
    }
    if (counts.complete == 0 || (points > 1U && passing == 0 && failing < points)) {
        return json_sprintf("The sweep has no answer, because %zu of its %zu runs did not finish%s%s.",
                            seeds * points - counts.complete, seeds * points, cause ? ": " : "", cause ? cause : "");
    }
    if (seeds != 1U) {
        (void)snprintf(all, sizeof all, "all %zu seeds", seeds);
    }
    if (points == 1U) {
        text = json_sprintf("The scenario passes in %zu of %zu seeds", count_passed(&s->points[0]), seeds);
    } else if (s->varied_len != 1U) {
        text =
            json_sprintf("%zu of %zu combinations %s in %s", passing, points, passing == 1U ? "passes" : "pass", all);
        text = passing < points && s->varied_len > 0 ? append_passing_points(text, s, seeds, passing) : text;
    } else {
        gn_study_name(s, name, 0);
        text = passing == 0 ? json_sprintf("No value of %s passes in %s", name, all)
                            : append_passing_values(json_sprintf("The scenario passes in %s with %s", all, name), s,
                                                    seeds, passing);
    }
    const bool is_partial = counts.runs - counts.missing < seeds * points;
    const bool has_only_invariants = counts.complete > 0 && !gn_answer_has_criteria(s);
    text = append_text(text, ".", is_partial ? " Some runs are missing." : "");
    if (cause) {
        text = append_text(append_text(text, " Some runs did not finish: ", cause), ".", "");
    }
    return append_text(text, has_only_invariants ? " Without [pass] criteria, only the invariants are checked." : "",
                       "");
}
