/* cli/sim/vary.c - runs `ghostnet sim sweep` for several values of one setting, and writes the results as CSV. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "cli/sim/cli_sim.h"

#define CHANGE_MAX 400U

struct vary {
    struct gn_cli *cli;
    size_t option; /* Index in cli->given of the --set option with several values, or SIZE_MAX if there is none. */
    struct gn_cli_sim_series series;
    char changes[GN_CLI_SIM_POINTS_MAX][CHANGE_MAX]; /* One NAME=VALUE argument of --set for each value in the list. */
    char name[CHANGE_MAX];
};

/* ---- Options ---- */

/* Returns true if option `i` is a --set with a comma-separated list of values. The setting regions.places is
 * excluded, because a single value of it contains commas. */
static bool is_list(const struct gn_cli *cli, size_t i)
{
    const char *equals = strcmp(cli->given[i].option->name, "set") == 0 ? strchr(cli->given[i].value, '=') : NULL;

    return equals && strchr(equals, ',') && strncmp(cli->given[i].value, "regions.places", 14) != 0;
}

static bool is_varied(const struct gn_cli *cli)
{
    bool found = gn_cli_value(cli, "csv") || gn_cli_value(cli, "report");

    for (size_t i = 0; i < cli->given_len; i++) {
        found = found || is_list(cli, i);
    }
    return found;
}

static int split_values(struct vary *v, const char *list)
{
    struct gn_slice name = {0}, value, rest = gn_slice_str(list);

    (void)gn_text_piece(&name, &rest, '=');
    (void)snprintf(v->name, sizeof v->name, "%.*s", (int)name.len, (const char *)name.data);
    v->series.name = v->name;
    for (v->series.len = 0; gn_text_piece(&value, &rest, ','); v->series.len++) {
        if (v->series.len == GN_CLI_SIM_POINTS_MAX) {
            return gn_cli_fail(GN_EXIT_USAGE, "invalid --set %.40s: expected at most %u values", v->name,
                               GN_CLI_SIM_POINTS_MAX);
        }
        if (name.len + 1U + value.len >= CHANGE_MAX) {
            return gn_cli_fail(GN_EXIT_USAGE,
                               "invalid --set %.40s: expected at most %u bytes for each NAME=VALUE, got %zu", v->name,
                               CHANGE_MAX - 1U, name.len + 1U + value.len);
        }
        char *change = v->changes[v->series.len];
        (void)snprintf(change, CHANGE_MAX, "%.*s=%.*s", (int)name.len, (const char *)name.data, (int)value.len,
                       (const char *)value.data);
        v->series.points[v->series.len].value = change + name.len + 1U;
    }
    return -1;
}

static int find_list(struct vary *v)
{
    v->option = SIZE_MAX;
    v->series = (struct gn_cli_sim_series){.name = "scenario", .points = {{.value = v->cli->args[0]}}, .len = 1};
    for (size_t i = 0; i < v->cli->given_len; i++) {
        if (is_list(v->cli, i) && v->option != SIZE_MAX) {
            return gn_cli_fail(GN_EXIT_USAGE, "only one --set option can have several values");
        }
        v->option = is_list(v->cli, i) ? i : v->option;
    }
    return v->option == SIZE_MAX ? -1 : split_values(v, v->cli->given[v->option].value);
}

static void select_point(struct vary *v, size_t point)
{
    if (v->option != SIZE_MAX) {
        v->cli->given[v->option].value = v->changes[point];
    }
}

/* Validates every value of the varied setting before the first simulation starts, so that a typo in the last value
 * is reported immediately. */
static int check_points(struct vary *v)
{
    const char *name = v->cli->args[0];
    int code = -1;

    for (size_t i = 0; code < 0 && i < v->series.len; i++) {
        select_point(v, i);
        if (!gn_cli_sim_is_standalone(name)) {
            struct gn_cli_sim_input in;
            struct gn_cli quiet = *v->cli;
            quiet.quiet = true; /* The sweep of each value prints the warnings. */
            code = gn_cli_sim_load_scenario(&quiet, &in, name);
            gn_cli_sim_free_input(&in);
        }
    }
    return code;
}

/* ---- Output ---- */

static void write_cell(FILE *file, const char *text)
{
    (void)fputc('"', file);
    for (const char *c = text ? text : ""; *c; c++) {
        (void)fprintf(file, *c == '"' ? "\"%c" : "%c", *c);
    }
    (void)fputc('"', file);
}

static void write_csv_row(FILE *file, const char *value, const json_t *doc, const bool used[GN_CLI_SIM_FIGURES])
{
    write_cell(file, value);
    (void)fprintf(file, ",%" JSON_INTEGER_FORMAT ",", json_integer_value(json_object_get(doc, "seed")));
    write_cell(file, json_string_value(json_object_get(doc, "outcome")));
    for (size_t i = 0; i < GN_CLI_SIM_FIGURES; i++) {
        double x = 0;
        if (used[i] && gn_cli_sim_figure_of(doc, &gn_cli_sim_figures[i], &x)) {
            (void)fprintf(file, ",%.10g", x);
        } else if (used[i]) {
            (void)fputc(',', file);
        }
    }
    (void)fputc('\n', file);
}

/* Writes one row per run, with a column for each metric that any run has measured. */
static void write_csv(FILE *file, const struct gn_cli_sim_series *s)
{
    bool used[GN_CLI_SIM_FIGURES];

    (void)fprintf(file, "%s,seed,outcome", s->name);
    for (size_t i = 0; i < GN_CLI_SIM_FIGURES; i++) {
        const struct gn_cli_sim_figure *f = &gn_cli_sim_figures[i];
        used[i] = gn_cli_sim_series_has(s, f);
        if (used[i]) {
            (void)fprintf(file, f->unit[0] ? ",%s (%s)" : ",%s%s", f->label, f->unit);
        }
    }
    (void)fputc('\n', file);
    for (size_t i = 0; i < s->len; i++) {
        for (size_t j = 0; j < json_array_size(s->points[i].docs); j++) {
            write_csv_row(file, s->points[i].value, json_array_get(s->points[i].docs, j), used);
        }
    }
}

static void print_point(const struct vary *v, size_t i)
{
    const struct gn_cli_sim_point *p = &v->series.points[i];

    for (size_t j = 0; v->cli->json && j < json_array_size(p->docs); j++) {
        (void)gn_cli_sim_put_json(json_array_get(p->docs, j));
    }
    if (!v->cli->json && !v->cli->quiet && json_array_size(p->docs) > 0) {
        (void)printf("%s%s = %s\n", i > 0 ? "\n" : "", v->series.name, p->value);
        gn_cli_sim_print_ranges(p->docs);
    }
    (void)fflush(stdout);
}

static int finish_file(struct gn_cli_sim_output *o, int code)
{
    enum gn_err err = gn_cli_sim_close_output(o, ferror(o->file) ? gn_err_from_errno(errno) : GN_OK);

    return err == GN_OK ? code : gn_cli_fail(GN_EXIT_FAILED, "cannot write %s: %s", o->path, gn_err_text(err));
}

/* ---- Running ---- */

/* Runs the simulation with all random seeds for each value of the varied setting. A failed run does not stop the
 * remaining runs. Returns the exit code. */
static int run_points(struct vary *v)
{
    int code = GN_EXIT_DONE;

    for (size_t i = 0; i < v->series.len && (code == GN_EXIT_DONE || code == GN_EXIT_FAILED); i++) {
        v->series.points[i].docs = json_array();
        select_point(v, i);
        int result =
            gn_cli_sim_sweep_point(v->cli, v->option == SIZE_MAX ? 0 : (unsigned)i + 1U, v->series.points[i].docs);
        code = result != GN_EXIT_DONE ? result : code;
        print_point(v, i);
    }
    return code;
}

static int run_and_write(struct vary *v, struct gn_cli_sim_output *csv, struct gn_cli_sim_output *page)
{
    const char *list = v->option != SIZE_MAX ? v->cli->given[v->option].value : NULL;
    int code = check_points(v);

    code = code < 0 ? run_points(v) : code;
    if (list) {
        v->cli->given[v->option].value = list;
    }
    if (json_array_size(v->series.points[0].docs) == 0) {
        return code;
    }
    if (csv->file) {
        write_csv(csv->file, &v->series);
        code = finish_file(csv, code);
    }
    if (page->file) {
        gn_cli_sim_write_plot(page->file, v->cli, &v->series);
        code = finish_file(page, code);
    }
    return code;
}

static int vary_setting(struct gn_cli *cli)
{
    const char *csv_path = gn_cli_value(cli, "csv"), *page_path = gn_cli_value(cli, "report");
    const char *extension = page_path ? strrchr(page_path, '.') : ".html";
    struct gn_cli_sim_output csv = {0}, page = {0};

    if (!extension || (strcmp(extension, ".html") != 0 && strcmp(extension, ".htm") != 0)) {
        return gn_cli_fail(GN_EXIT_USAGE, "invalid --report '%.200s': expected a file name that ends in .html",
                           page_path);
    }
    struct vary *v = calloc(1, sizeof *v);
    if (!v) {
        return gn_cli_fail(GN_EXIT_FAILED, "out of memory");
    }
    v->cli = cli;
    int code = find_list(v);
    code = code < 0 && csv_path ? gn_cli_sim_open_output(&csv, csv_path) : code;
    code = code < 0 && page_path ? gn_cli_sim_open_output(&page, page_path) : code;
    code = code < 0 ? run_and_write(v, &csv, &page) : code;
    (void)gn_cli_sim_close_output(&csv, GN_E_CANCELLED); /* Discard the files if they were not written. */
    (void)gn_cli_sim_close_output(&page, GN_E_CANCELLED);
    for (size_t i = 0; i < v->series.len; i++) {
        json_decref(v->series.points[i].docs);
    }
    free(v);
    return code;
}

int gn_cli_sim_sweep(struct gn_cli *cli)
{
    if (gn_cli_sim_check_outputs(cli, NULL) >= 0) {
        return GN_EXIT_USAGE;
    }
    return is_varied(cli) ? vary_setting(cli) : gn_cli_sim_sweep_seeds(cli);
}
