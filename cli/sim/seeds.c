/* cli/sim/seeds.c - extracts metrics from the JSON results of many runs, and prints their ranges. */
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/sim/cli_sim.h"

const struct gn_cli_sim_figure gn_cli_sim_figures[GN_CLI_SIM_FIGURES] = {
    {"lookups right", "correct lookups", "lookups", "succeeded", "judged", "%", GN_CLI_SIM_MORE},
    {"lookup, median", "lookup latency p50", "lookups", "p50_ms", NULL, "ms", GN_CLI_SIM_LESS},
    {"lookup, 95 of 100", "lookup latency p95", "lookups", "p95_ms", NULL, "ms", GN_CLI_SIM_LESS},
    {"hops of a lookup", "hops per lookup", "lookups", "mean_hops", NULL, "", GN_CLI_SIM_LESS},
    {"traffic of a node", "traffic per node", NULL, "traffic_bytes_per_node_s", NULL, "B/s", GN_CLI_SIM_LESS},
    {"reads that found", "successful reads", "values", "reads_found", "reads", "%", GN_CLI_SIM_MORE},
    {"read, median", "read latency p50", "values", "read_p50_ms", NULL, "ms", GN_CLI_SIM_LESS},
    {"values lost", "values lost", "values", "gone", "acknowledged", "%", GN_CLI_SIM_LESS},
    {"stale reads", "stale reads", "keys", "stale", "reads", "%", GN_CLI_SIM_LESS},
    {"members in time", "delivered in time", NULL, "reach_mean", NULL, "%", GN_CLI_SIM_MORE},
    {"last member has it", "time to last member", NULL, "last_mean_ms", NULL, "ms", GN_CLI_SIM_LESS},
    {"superfluous copies", "redundant copies", NULL, "rmr", NULL, "%", GN_CLI_SIM_LESS},
    {"writes acknowledged", "writes acknowledged", "values", "acknowledged", "writes", "%", GN_CLI_SIM_MORE},
    {"files served", "files served", NULL, "served", "fetches", "%", GN_CLI_SIM_MORE},
    {"first byte, median", "first byte p50", NULL, "first_p50_ms", NULL, "ms", GN_CLI_SIM_LESS},
    {"memory of a node", "memory per node", NULL, "bytes_per_node", NULL, "B", GN_CLI_SIM_LESS},
    {"invariants violated", "invariants violated", "invariants", "violated", NULL, "", GN_CLI_SIM_NONE},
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

/* Gets the denominator for a metric that is a percentage. Reads whose node stopped are excluded from it. Returns
 * false unless the denominator is positive. */
static bool get_denominator(const json_t *at, const char *name, double *out)
{
    double died = 0;
    bool known = get_number(at, name, out);

    if (strcmp(name, "reads") == 0) {
        (void)get_number(at, "reads_node_died", &died);
    }
    *out -= died;
    return known && *out > 0;
}

bool gn_cli_sim_figure_of(const json_t *doc, const struct gn_cli_sim_figure *f, double *out)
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
        known = known && *out > 0; /* Zero means that the run did not measure this metric. */
    }
    return known;
}

static int by_number(const void *a, const void *b)
{
    double x = *(const double *)a, y = *(const double *)b;

    return (x > y) - (x < y);
}

/* Writes the sorted values of one metric over all results to `out`, and returns their number. */
static size_t sort_figure(double *out, const json_t *docs, const struct gn_cli_sim_figure *f)
{
    size_t len = 0;

    for (size_t i = 0; i < json_array_size(docs); i++) {
        len += gn_cli_sim_figure_of(json_array_get(docs, i), f, &out[len]);
    }
    qsort(out, len, sizeof *out, by_number);
    return len;
}

static double median_of(const double *sorted, size_t len)
{
    return len % 2U == 1U ? sorted[len / 2U] : (sorted[len / 2U - 1U] + sorted[len / 2U]) / 2.0;
}

void gn_cli_sim_print_ranges(const json_t *docs)
{
    double *values = calloc(json_array_size(docs) + 1U, sizeof *values);

    if (!values) {
        return; /* Skip the summary. The individual results have already been printed. */
    }
    (void)printf("%-20s %10s %10s %10s  over %zu seeds\n", "", "min", "median", "max", json_array_size(docs));
    for (size_t i = 0; i < GN_CLI_SIM_FIGURES; i++) {
        const struct gn_cli_sim_figure *f = &gn_cli_sim_figures[i];
        size_t len = sort_figure(values, docs, f);
        if (len > 0) {
            (void)printf("%-20s %10.2f %10.2f %10.2f  %s\n", f->label, values[0], median_of(values, len),
                         values[len - 1U], f->unit);
        }
    }
    free(values);
}

/* ---- Result files ---- */

static int add_line(json_t *docs, char *line, const char *path, size_t number)
{
    json_error_t error;
    json_t *doc = json_loads(line, 0, &error);

    if (!json_is_object(doc) || !json_is_integer(json_object_get(doc, "seed")) || !json_object_get(doc, "scenario")) {
        json_decref(doc);
        return gn_cli_fail(
            GN_EXIT_FAILED,
            "%s:%zu: not a simulation result: expected the output of `sim sweep --json` or `sim run --json`", path,
            number);
    }
    return json_array_append_new(docs, doc) == 0 ? -1 : gn_cli_fail(GN_EXIT_FAILED, "out of memory");
}

int gn_cli_sim_load_results(json_t *docs, const char *path)
{
    FILE *file = fopen(path, "r");
    char *line = NULL;
    size_t cap = 0, number = 0, before = json_array_size(docs);
    int code = -1;

    if (!file) {
        return gn_cli_fail(GN_EXIT_NOT_FOUND, "cannot read %s: expected a file with the output of `sim sweep --json`",
                           path);
    }
    while (code < 0 && getline(&line, &cap, file) >= 0) {
        number++;
        if (line[strspn(line, " \t\r\n")] != '\0') {
            code = add_line(docs, line, path, number);
        }
    }
    free(line);
    (void)fclose(file);
    return code < 0 && json_array_size(docs) == before ? gn_cli_fail(GN_EXIT_FAILED, "%s has no results", path) : code;
}
