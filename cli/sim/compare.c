/* cli/sim/compare.c - `ghostnet sim compare`: a paired comparison of two scenarios or builds over the same seeds.
 *
 * Metrics vary from seed to seed, so the comparison uses a paired t-test. A metric is called better or worse only if
 * the 99% confidence interval of the mean difference excludes zero. About one unchanged metric in a hundred is still
 * flagged by chance.
 */
#include <inttypes.h>
#include <string.h>

#include "cli/sim/runner.h"
#include "cli/sim/study_folder.h"

#define PAIRS_LEAST 3U

struct comparison {
    size_t pairs;
    double a, b; /* Mean of the metric in each of the two result sets that are compared. */
    double low, high;
};

/* The runs of two points that have the same seeds. */
struct pairs {
    size_t len, failed_a, failed_b;
    struct {
        struct gn_cli_sim_samples a, b, difference;
        size_t one_sided; /* The number of pairs in which only one run measured the metric. */
    } metrics[GN_CLI_SIM_COMPARED];
};

static void pair_runs(struct pairs *out, const struct gn_study_point *a, const struct gn_study_point *b)
{
    *out = (struct pairs){0};
    for (size_t i = 0, j = 0; i < a->len && j < b->len;) {
        const struct gn_cli_sim_result *x = &a->runs[i], *y = &b->runs[j];
        i += x->seed <= y->seed;
        j += y->seed <= x->seed;
        if (x->seed != y->seed) {
            continue;
        }
        out->len++;
        out->failed_a += gn_cli_sim_has_failed(x);
        out->failed_b += gn_cli_sim_has_failed(y);
        for (size_t m = 0; m < GN_CLI_SIM_COMPARED; m++) {
            out->metrics[m].one_sided += x->has[m] != y->has[m];
            if (x->has[m] && y->has[m]) {
                gn_cli_sim_add_sample(&out->metrics[m].a, x->values[m]);
                gn_cli_sim_add_sample(&out->metrics[m].b, y->values[m]);
                gn_cli_sim_add_sample(&out->metrics[m].difference, y->values[m] - x->values[m]);
            }
        }
    }
}

/* Computes the means and the confidence interval of one metric. Returns false if fewer than PAIRS_LEAST seeds have
 * the metric on both sides. */
static bool compare_figure(struct comparison *c, const struct pairs *p, size_t metric)
{
    const struct gn_cli_sim_samples *d = &p->metrics[metric].difference;

    if (d->len < PAIRS_LEAST) {
        return false;
    }
    double margin = gn_cli_sim_margin(d, GN_CLI_SIM_99);
    *c = (struct comparison){.pairs = d->len,
                             .a = p->metrics[metric].a.mean,
                             .b = p->metrics[metric].b.mean,
                             .low = d->mean - margin,
                             .high = d->mean + margin};
    return true;
}

/* Returns the verdict on B relative to A, such as "better" or "worse". */
static const char *verdict_of(const struct comparison *c, const struct gn_cli_sim_figure *f)
{
    if (f->better == GN_CLI_SIM_NONE && (c->a < c->b || c->a > c->b)) {
        return c->a < c->b ? "worse" : "better";
    }
    if (c->low <= 0 && c->high >= 0) {
        return c->low < c->high ? "within the noise" : "the same";
    }
    return (c->low > 0) == (f->better == GN_CLI_SIM_MORE) ? "better" : "worse";
}

static void print_comparison(const struct comparison *c, const struct gn_cli_sim_figure *f)
{
    (void)printf("%-20s %10.2f %10.2f %-4s %+10.2f  (%+.2f to %+.2f)  %s\n", f->label, c->a, c->b, f->unit, c->b - c->a,
                 c->low, c->high, verdict_of(c, f));
}

static json_t *comparison_json(const struct comparison *c, const struct gn_cli_sim_figure *f)
{
    return json_pack("{s:s,s:s,s:f,s:f,s:f,s:f,s:f,s:I,s:s}", "figure", f->name, "unit", f->unit, "a", c->a, "b", c->b,
                     "difference", c->b - c->a, "low", c->low, "high", c->high, "pairs", (json_int_t)c->pairs,
                     "verdict", verdict_of(c, f));
}

/* Prints why no metric could be compared, and returns the exit code. */
static int report_no_comparison(const struct gn_cli *cli, size_t seeds_a, size_t seeds_b, size_t common)
{
    if (common < PAIRS_LEAST) {
        return gn_cli_fail(GN_EXIT_USAGE,
                           "%s has %zu seeds and %s has %zu, with %zu of them in common, but a comparison needs at "
                           "least %u. Use more --seeds",
                           cli->args[0], seeds_a, cli->args[1], seeds_b, common, PAIRS_LEAST);
    }
    return gn_cli_fail(
        GN_EXIT_USAGE,
        "%s and %s have %zu seeds in common, but no metric in common. Compare runs of the same kind of scenario",
        cli->args[0], cli->args[1], common);
}

/* Warns about the seeds and metrics that the comparison omits because only one side has them. */
static void warn_of_unpaired(const struct gn_cli *cli, const struct pairs *pairs, const struct gn_study_point *a,
                             const struct gn_study_point *b)
{
    (void)fflush(stdout);
    if (pairs->len < a->len || pairs->len < b->len) {
        gn_cli_say(cli, "warning: A has %zu seeds and B has %zu. Only the %zu common seeds are compared", a->len,
                   b->len, pairs->len);
    }
    for (size_t m = 0; m < GN_CLI_SIM_COMPARED; m++) {
        size_t both = pairs->metrics[m].difference.len;
        if (pairs->metrics[m].one_sided > 0) {
            gn_cli_say(cli, "warning: with %zu of %zu seeds, only one side measured '%s', so %s not compared",
                       pairs->metrics[m].one_sided, pairs->len, gn_cli_sim_figures[m].label,
                       both < PAIRS_LEAST ? "the metric is" : "those values are");
        }
    }
}

static int compare_points(const struct gn_cli *cli, const struct gn_study_point *a, const struct gn_study_point *b)
{
    json_t *list = json_array();
    size_t worse = 0, known = 0;
    struct pairs pairs;

    pair_runs(&pairs, a, b);
    for (size_t i = 0; i < GN_CLI_SIM_COMPARED; i++) {
        const struct gn_cli_sim_figure *f = &gn_cli_sim_figures[i];
        struct comparison c;
        if (!compare_figure(&c, &pairs, i)) {
            continue;
        }
        if (known++ == 0 && !cli->json) {
            (void)printf("%-20s %10s %10s %-4s %10s  (99%% confidence)\n", "metric (mean)", "A", "B", "", "B - A");
        }
        worse += strcmp(verdict_of(&c, f), "worse") == 0;
        if (cli->json) {
            (void)json_array_append_new(list, comparison_json(&c, f));
        } else {
            print_comparison(&c, f);
        }
    }
    json_t *doc =
        json_pack("{s:s,s:s,s:f,s:o,s:O,s:O,s:I,s:I,s:o,s:o}", "a", cli->args[0], "b", cli->args[1], "confidence", 0.99,
                  "figures", list, "set_a", a->set, "set_b", b->set, "failed_a", (json_int_t)pairs.failed_a, "failed_b",
                  (json_int_t)pairs.failed_b, "warnings_a", gn_study_warnings(a), "warnings_b", gn_study_warnings(b));
    int code = known == 0  ? report_no_comparison(cli, a->len, b->len, pairs.len)
               : cli->json ? gn_cli_sim_put_json(doc)
                           : GN_EXIT_DONE;
    json_decref(doc);
    if (known > 0) {
        warn_of_unpaired(cli, &pairs, a, b);
    }
    return code == GN_EXIT_DONE && (worse > 0 || pairs.failed_b > pairs.failed_a) ? GN_EXIT_FAILED : code;
}

/* Returns the point of `in` that has the varied values of the point `p` of `from`, or NULL. A study with a single point
 * is the baseline for all points of the other study. */
static const struct gn_study_point *find_partner(const struct gn_study *in, const struct gn_study *from,
                                                 const struct gn_study_point *p)
{
    for (size_t i = 0; i < in->len; i++) {
        size_t equal = 0;
        for (size_t x = 0; x < from->varied_len; x++) {
            for (size_t y = 0; y < in->varied_len; y++) {
                equal += strcmp(gn_study_change(from, p, x), gn_study_change(in, &in->points[i], y)) == 0;
            }
        }
        if (equal == in->varied_len) {
            return &in->points[i];
        }
    }
    return NULL;
}

static int compare_studies(const struct gn_cli *cli, const struct gn_study *a, const struct gn_study *b)
{
    const struct gn_study *larger = a->len > b->len ? a : b;
    char label[GN_STUDY_LABEL_MAX];
    int code = GN_EXIT_DONE;

    /* A user may extract two points from a sweep to compare them. Any other comparison needs all points. */
    for (size_t side = 0; side < 2U; side++) {
        const struct gn_study *s = side == 0 ? a : b;
        if (larger->len > 1U && s->len < s->planned_len) {
            return gn_cli_fail(GN_EXIT_FAILED, "cannot compare %s: expected %zu combinations of settings, got %zu",
                               cli->args[side], s->planned_len, s->len);
        }
    }
    for (size_t i = 0; i < larger->len && code != GN_EXIT_USAGE; i++) {
        const struct gn_study_point *p = &larger->points[i], *partner = find_partner(larger == a ? b : a, larger, p);
        gn_study_label(larger, label, p, 0);
        if (!partner) {
            return gn_cli_fail(GN_EXIT_USAGE, "%s has no runs with %s: expected the same values in both sweeps",
                               cli->args[larger == a], label);
        }
        if (larger->len > 1U && !cli->json) {
            (void)printf("%s%s\n", i > 0 ? "\n" : "", label);
        }
        int result = larger == a ? compare_points(cli, p, partner) : compare_points(cli, partner, p);
        code = result != GN_EXIT_DONE ? result : code;
    }
    return code;
}

static int run_side(const struct gn_cli *cli, struct gn_study *study, const char *scenario)
{
    struct gn_grid grid = {0};
    struct gn_runner_options options = {.grid = &grid, .study = study};
    int code = gn_runner_parse(&options, cli);

    code = code < 0 ? gn_grid_make(&grid, cli, scenario) : code;
    code = code < 0 ? gn_runner_run(&options) : code;
    gn_grid_fini(&grid);
    return code;
}

/* Gets one of the two result sets, by running a scenario or by reading a folder or a file. */
static int load_side(const struct gn_cli *cli, struct gn_study *study, const char *name)
{
    size_t len = strlen(name);
    bool is_scenario = gn_cli_sim_is_standalone(name) || gn_gtrial_find(name) || gn_scenario_find(name) ||
                       strcmp(name, GN_SCENARIO_TEAM) == 0 || (len > 4U && strcmp(name + len - 4U, ".ini") == 0);
    const bool is_folder = gn_study_folder_exists(name);
    const char *option = gn_grid_given_option(cli);
    int code = is_folder     ? gn_study_folder_load(study, name)
               : is_scenario ? run_side(cli, study, name)
                             : gn_study_load(study, name);

    code = code < 0 ? gn_study_sort(study, name) : code;
    if (code >= 0) {
        return code;
    }
    if (option && (is_folder || !is_scenario)) {
        gn_cli_say(cli, "warning: --%s has no effect on the stored results in %s", option, name);
    }
    gn_study_warn_of_gaps(study, cli, name);
    struct gn_study_counts counts = gn_study_count(study->points, study->len);
    uint64_t planned = counts.runs;
    for (size_t i = 0; i < study->len; i++) { /* The output of a killed sweep ends before its last seed. */
        const struct gn_study_point *p = &study->points[i];
        planned += p->is_sharded ? 0 : p->last_seed - p->runs[p->len - 1U].seed;
    }
    (void)gn_study_name_failures(study, name, "");
    /* The runs that finished are a biased sample, because the other runs may have been the slow or the large ones. */
    return counts.complete == planned
               ? -1
               : gn_cli_fail(GN_EXIT_FAILED, "cannot compare %s: only %zu of its %" PRIu64 " runs finished", name,
                             counts.complete, planned);
}

int gn_cli_sim_compare(struct gn_cli *cli)
{
    struct gn_study a = {0}, b = {0};
    int code = load_side(cli, &a, cli->args[0]);

    code = code < 0 ? load_side(cli, &b, cli->args[1]) : code;
    code = code < 0 ? compare_studies(cli, &a, &b) : code;
    if (code != GN_EXIT_USAGE) {
        gn_study_print_warnings(&a, cli->args[0]);
        gn_study_print_warnings(&b, cli->args[1]);
    }
    gn_study_fini(&a);
    gn_study_fini(&b);
    return code;
}
