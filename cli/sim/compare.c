/* cli/sim/compare.c - `ghostnet sim compare`: a paired comparison of two scenarios or builds over the same seeds.
 *
 * Metrics vary from seed to seed, so the comparison uses a paired t-test. A metric is called better or worse only if
 * the 99% confidence interval of the mean difference excludes zero. About one unchanged metric in a hundred is still
 * flagged by chance.
 */
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/sim/cli_sim.h"

#define PAIRS_LEAST 3U

struct comparison {
    size_t pairs;
    double a, b; /* Mean of the metric in each of the two result sets that are compared. */
    double low, high;
};

/* Returns the critical value of Student's t-distribution for a two-sided 99% interval. */
static double student_99(size_t freedom)
{
    static const double table[] = {0,     63.66, 9.925, 5.841, 4.604, 4.032, 3.707, 3.499, 3.355, 3.250, 3.169,
                                   3.106, 3.055, 3.012, 2.977, 2.947, 2.921, 2.898, 2.878, 2.861, 2.845, 2.831,
                                   2.819, 2.807, 2.797, 2.787, 2.779, 2.771, 2.763, 2.756, 2.750};
    size_t last = sizeof table / sizeof table[0] - 1U;

    /* Beyond the table, this approximation is slightly conservative. */
    return freedom <= last ? table[freedom] : 2.576 + 5.3 / (double)freedom;
}

static double root_of(double x)
{
    double r = x > 1.0 ? x : 1.0;

    for (unsigned i = 0; x > 0 && i < 100U; i++) {
        r = (r + x / r) / 2.0; /* One step of Newton's method for the square root. */
    }
    return x > 0 ? r : 0.0;
}

static const json_t *find_seed(const json_t *docs, const json_t *seed)
{
    for (size_t i = 0; i < json_array_size(docs); i++) {
        const json_t *doc = json_array_get(docs, i);
        if (json_equal(json_object_get(doc, "seed"), seed)) {
            return doc;
        }
    }
    return NULL;
}

/* Computes the means and the confidence interval of one metric. Returns false if fewer than PAIRS_LEAST seeds have
 * the metric on both sides. */
static bool compare_figure(struct comparison *c, const json_t *a, const json_t *b, const struct gn_cli_sim_figure *f)
{
    double x, y, sum = 0, squares = 0;

    *c = (struct comparison){0};
    for (size_t i = 0; i < json_array_size(a); i++) {
        const json_t *one = json_array_get(a, i), *other = find_seed(b, json_object_get(one, "seed"));
        if (other && gn_cli_sim_figure_of(one, f, &x) && gn_cli_sim_figure_of(other, f, &y)) {
            c->pairs++;
            c->a += x;
            c->b += y;
            sum += y - x;
            squares += (y - x) * (y - x);
        }
    }
    if (c->pairs < PAIRS_LEAST) {
        return false;
    }
    double n = (double)c->pairs, mean = sum / n, spread = squares / n - mean * mean;
    double half = student_99(c->pairs - 1U) * root_of(spread / (n - 1.0));
    c->a /= n;
    c->b /= n;
    c->low = mean - half;
    c->high = mean + half;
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
static int report_no_comparison(const struct gn_cli *cli, const json_t *a, const json_t *b)
{
    size_t common = 0;

    for (size_t i = 0; i < json_array_size(a); i++) {
        common += find_seed(b, json_object_get(json_array_get(a, i), "seed")) != NULL;
    }
    if (common < PAIRS_LEAST) {
        return gn_cli_fail(GN_EXIT_USAGE,
                           "%s has %zu seeds and %s has %zu, with %zu of them in common, but a comparison needs at "
                           "least %u. Use more --seeds",
                           cli->args[0], json_array_size(a), cli->args[1], json_array_size(b), common, PAIRS_LEAST);
    }
    return gn_cli_fail(
        GN_EXIT_USAGE,
        "%s and %s have %zu seeds in common, but no metric in common. Compare runs of the same kind of scenario",
        cli->args[0], cli->args[1], common);
}

static int report_comparison(const struct gn_cli *cli, const json_t *a, const json_t *b)
{
    json_t *list = json_array();
    size_t worse = 0, known = 0;

    for (size_t i = 0; i < GN_CLI_SIM_FIGURES; i++) {
        const struct gn_cli_sim_figure *f = &gn_cli_sim_figures[i];
        struct comparison c;
        if (!compare_figure(&c, a, b, f)) {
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
        json_pack("{s:s,s:s,s:f,s:o}", "a", cli->args[0], "b", cli->args[1], "confidence", 0.99, "figures", list);
    int code = known == 0 ? report_no_comparison(cli, a, b) : cli->json ? gn_cli_sim_put_json(doc) : GN_EXIT_DONE;
    json_decref(doc);
    return code == GN_EXIT_DONE && worse > 0 ? GN_EXIT_FAILED : code;
}

/* Rejects results that contain a seed twice, which would make the confidence intervals too narrow. Returns -1 on
 * success, or prints an error and returns the exit code. */
static int refuse_repeated_seeds(const json_t *docs, const char *name)
{
    for (size_t i = 0; i < json_array_size(docs); i++) {
        const json_t *doc = json_array_get(docs, i), *seed = json_object_get(doc, "seed");
        if (find_seed(docs, seed) != doc) {
            return gn_cli_fail(GN_EXIT_USAGE,
                               "%s contains seed %" JSON_INTEGER_FORMAT
                               " twice. To combine the files of one sweep, use `sim merge --json`",
                               name, json_integer_value(seed));
        }
    }
    return -1;
}

/* Gets one of the two result sets. If `name` is a scenario, runs it for each seed. Otherwise loads `name` as a file
 * of results. */
static int load_side(struct gn_cli *cli, json_t *docs, const char *name)
{
    size_t len = strlen(name);
    bool is_scenario = gn_cli_sim_is_standalone(name) || gn_gtrial_find(name) || gn_scenario_find(name) ||
                       (len > 4U && strcmp(name + len - 4U, ".ini") == 0);

    int code = is_scenario ? gn_cli_sim_collect(cli, name, docs) : gn_cli_sim_load_results(docs, name);

    return code < 0 ? refuse_repeated_seeds(docs, name) : code;
}

int gn_cli_sim_compare(struct gn_cli *cli)
{
    json_t *a = json_array(), *b = json_array();
    int code = load_side(cli, a, cli->args[0]);

    code = code < 0 ? load_side(cli, b, cli->args[1]) : code;
    code = code < 0 ? report_comparison(cli, a, b) : code;
    json_decref(a);
    json_decref(b);
    return code;
}
