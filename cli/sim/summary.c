/* cli/sim/summary.c - prints the tables of a study, and writes its CSV files and plots. */
#include "cli/sim/summary.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/minmax.h"
#include "base/os_file.h"
#include "cli/sim/answer.h"
#include "cli/sim/study_page.h"

#define CELL_MAX 64U
#define LABEL_WIDTH 20U
#define METRICS_PER_TABLE 3U

/* ---- Tables on the terminal ---- */

/* Prints text from a result file in a column, without its control characters. */
static void print_text(const char *text, size_t width)
{
    size_t len = strlen(text);

    for (size_t i = 0; i < len || i < width; i++) {
        (void)putchar(i >= len ? ' ' : (uint8_t)text[i] < ' ' ? '?' : text[i]);
    }
}

static void print_number(bool is_measured, double value, int width, int decimals)
{
    (void)(is_measured ? printf(" %*.*f", width, decimals, value) : printf(" %*s", width, "-"));
}

void gn_summary_print_head(void)
{
    (void)printf("%8s  %-20s %-16s %9s %5s %9s %8s %6s %8s\n", "seed", "outcome", "trace hash", "events", "up",
                 "correct %", "p95 ms", "lost", "wall s");
}

void gn_summary_print_row(const struct gn_cli_sim_result *r)
{
    (void)printf("%8" PRIu64 "  ", r->seed);
    print_text(r->outcome, gn_cli_sim_is_complete(r) ? 20 : 0);
    if (gn_cli_sim_is_complete(r)) {
        (void)putchar(' ');
        print_text(r->trace_hash, 16);
        (void)printf(" %9.0f %5.0f", r->events, r->up);
        const size_t share = r->has[GN_CLI_SIM_OK] ? GN_CLI_SIM_OK : GN_CLI_SIM_CORRECT;
        const size_t p95 = r->has[GN_CLI_SIM_OK] ? GN_CLI_SIM_OK_P95 : GN_CLI_SIM_P95;
        print_number(r->has[share], r->values[share], 9, 2);
        print_number(r->has[p95], r->values[p95], 8, 0);
        print_number(r->has[GN_CLI_SIM_LOST], r->lost, 6, 0);
        (void)printf(" %8.2f", r->wall_s);
    }
    (void)putchar('\n');
}

static int by_number(const void *a, const void *b)
{
    double x = *(const double *)a, y = *(const double *)b;

    return (x > y) - (x < y);
}

/* Returns the width that the names of the groups and of the counters add to a label. */
static int width_of_names(const struct gn_study *s)
{
    char label[GN_PLOT_NAME_MAX];
    size_t width = 0;

    for (size_t i = 0; i < s->groups_len; i++) {
        width = strlen(s->groups[i]) + 2U > width ? strlen(s->groups[i]) + 2U : width;
    }
    for (size_t i = 0; i < s->counters_len; i++) {
        const size_t len = strlen(gn_plot_label(label, s, GN_STUDY_FIRST_COUNTER + i));
        width = len > LABEL_WIDTH + width ? len - LABEL_WIDTH : width;
    }
    return (int)width;
}

/* Returns the metric after `metric`. The counters follow the last group, and GN_STUDY_METRICS_MAX follows them. */
static size_t next_metric(const struct gn_study *s, size_t metric)
{
    const size_t next = metric + 1U == gn_study_metrics(s) ? GN_STUDY_FIRST_COUNTER : metric + 1U;

    return next == GN_STUDY_FIRST_COUNTER + s->counters_len ? GN_STUDY_METRICS_MAX : next;
}

void gn_summary_print_ranges(const struct gn_study *s, const struct gn_study_point *p)
{
    double *values = calloc(p->len + 1U, sizeof *values);
    const int width = (int)LABEL_WIDTH + width_of_names(s);
    char label[GN_PLOT_NAME_MAX];

    (void)printf("%-*s %10s %10s %10s  over %zu seeds\n", width, "", "min", "median", "max",
                 gn_study_count(p, 1).complete);
    for (size_t m = 0; values && m < GN_STUDY_METRICS_MAX; m = next_metric(s, m)) {
        size_t len = 0;
        for (size_t i = 0; i < p->len; i++) {
            len += gn_study_get(&p->runs[i], &values[len], m);
        }
        qsort(values, len, sizeof *values, by_number);
        if (len > 0) {
            (void)printf("%-*s %10.2f %10.2f %10.2f  %s\n", width, gn_plot_label(label, s, m), values[0],
                         (values[(len - 1U) / 2U] + values[len / 2U]) / 2.0, values[len - 1U],
                         gn_study_figure(m)->unit);
        }
    }
    free(values);
}

/* Returns true for a metric of reads if the DHT simulator has stored values. Such a column exists even without reads.
 */
static bool is_fixed_column(const struct gn_study *s, size_t metric)
{
    const size_t figure = metric % GN_CLI_SIM_FIGURES;
    bool has_values = false;

    if (figure != GN_CLI_SIM_FOUND && figure != GN_CLI_SIM_READ_P50 && figure != GN_CLI_SIM_READ_P95) {
        return false;
    }
    for (const struct gn_study_point *p = s->points; p < s->points + s->len; p++) {
        for (size_t i = 0; i < p->len; i++) {
            has_values |= p->runs[i].has[GN_CLI_SIM_LOST] && !p->runs[i].is_whole;
        }
    }
    return has_values;
}

/* Writes the indexes of the metrics that any run has measured, and returns their number. The order, and the columns
 * that `for_runs` adds, keep the positions of the released CSV columns, on which scripts rely. */
static size_t list_metrics(size_t out[GN_STUDY_METRICS_MAX], const struct gn_study *s, bool for_runs)
{
    size_t len = 0;

    for (int pass = 0; pass < 4; pass++) {
        for (size_t m = 0; m < gn_study_metrics(s); m++) {
            const size_t figure = m % GN_CLI_SIM_FIGURES;
            if ((figure >= GN_CLI_SIM_FIRST_COLUMNS) + (figure >= GN_CLI_SIM_SECOND_COLUMNS) +
                        (figure >= GN_CLI_SIM_THIRD_COLUMNS) ==
                    pass &&
                (gn_study_has(s, m) || (for_runs && is_fixed_column(s, m)))) {
                out[len++] = m;
            }
        }
    }
    for (size_t i = 0; i < s->counters_len; i++) {
        out[len++] = GN_STUDY_FIRST_COUNTER + i;
    }
    return len;
}

/* Prints the varied values of a point in columns, or the names of the settings if `p` is NULL. With `is_blank`, prints
 * only the space of those columns. */
static void print_varied(const struct gn_study *s, const struct gn_study_point *p, bool is_blank)
{
    char name[GN_STUDY_LABEL_MAX];

    for (size_t v = 0; v < s->varied_len; v++) {
        gn_study_name(s, name, v);
        size_t width = strlen(name);
        for (size_t i = 0; i < s->len; i++) {
            size_t len = strlen(gn_study_value(s, &s->points[i], v));
            width = len > width ? len : width;
        }
        print_text(is_blank ? "" : p ? gn_study_value(s, p, v) : name, width + 2U);
    }
}

static void print_answer_row(const struct gn_answer_row *row, const size_t widths[GN_ANSWER_CELLS])
{
    for (size_t c = 0; c < GN_ANSWER_CELLS; c++) {
        print_text(row->cells[c], c + 1U < GN_ANSWER_CELLS ? widths[c] + 2U : 0);
    }
    (void)putchar('\n');
}

void gn_summary_print_answer(const struct gn_study *s)
{
    json_t *sentence = gn_answer_sentence(s);
    size_t widths[GN_ANSWER_CELLS] = {0};
    struct gn_answer_row row;

    print_text(sentence ? json_string_value(sentence) : "", 0);
    json_decref(sentence);
    (void)puts("\n");
    for (size_t i = 0; i < s->len; i++) {
        for (size_t n = 0; gn_answer_get_row(&row, s, i, n); n++) {
            for (size_t c = 0; c < GN_ANSWER_CELLS; c++) {
                widths[c] = (size_t)gn_max(widths[c], gn_max(strlen(row.cells[c]), strlen(gn_answer_head.cells[c])));
            }
        }
    }
    print_varied(s, NULL, false);
    print_answer_row(&gn_answer_head, widths);
    for (size_t i = 0; i < s->len; i++) {
        for (size_t n = 0; gn_answer_get_row(&row, s, i, n); n++) {
            print_varied(s, &s->points[i], n > 0);
            print_answer_row(&row, widths);
        }
    }
    (void)putchar('\n');
}

static void print_mean(struct gn_cli_sim_samples samples, size_t runs, int width)
{
    char cell[CELL_MAX] = "-";

    if (samples.len > 1U) {
        (void)snprintf(cell, sizeof cell, "%.2f +- %.2f", samples.mean, gn_cli_sim_margin(&samples, GN_CLI_SIM_95));
    } else if (samples.len == 1U) {
        (void)snprintf(cell, sizeof cell, "%.2f", samples.mean);
    }
    if (samples.len > 0 && samples.len < runs) {
        (void)snprintf(cell + strlen(cell), sizeof cell - strlen(cell), " (n=%zu)", samples.len);
    }
    (void)printf(" %*s", width, cell);
}

void gn_summary_print_means(const struct gn_study *s)
{
    size_t metrics[GN_STUDY_METRICS_MAX], len = list_metrics(metrics, s, false);
    char title[GN_PLOT_NAME_MAX];
    const int width = 24 + width_of_names(s);

    for (size_t first = 0; first < len; first += METRICS_PER_TABLE) {
        size_t end = first + METRICS_PER_TABLE < len ? first + METRICS_PER_TABLE : len;
        (void)puts(first == 0 ? "Means over the finished runs, with 95% confidence intervals:\n" : "");
        print_varied(s, NULL, false);
        (void)printf("%5s", "runs");
        for (size_t m = first; m < end; m++) {
            (void)printf(" %*s", width, gn_plot_title(title, s, metrics[m]));
        }
        (void)putchar('\n');
        for (size_t i = 0; i < s->len; i++) {
            print_varied(s, &s->points[i], false);
            const size_t runs = gn_study_count(&s->points[i], 1).complete;
            (void)printf("%5zu", runs);
            for (size_t m = first; m < end; m++) {
                print_mean(gn_study_samples(&s->points[i], metrics[m]), runs, width);
            }
            (void)putchar('\n');
        }
    }
}

/* ---- CSV files ---- */

static void write_cell(FILE *file, const char *text)
{
    (void)fputc('"', file);
    for (const char *c = text; *c; c++) {
        (void)fprintf(file, *c == '"' ? "\"%c" : "%c", *c);
    }
    (void)fputc('"', file);
}

static void write_number(FILE *file, bool is_measured, double value)
{
    (void)(is_measured ? fprintf(file, ",%.10g", value) : fputc(',', file));
}

/* Writes the names of the columns that identify a point. */
static void write_point_names(FILE *file, const struct gn_study *s)
{
    char name[GN_STUDY_LABEL_MAX];

    (void)fputs(s->varied_len == 0 ? "scenario," : "", file);
    for (size_t v = 0; v < s->varied_len; v++) {
        gn_study_name(s, name, v);
        (void)fprintf(file, "%.*s,", (int)strcspn(name, ",\"\r\n"), name);
    }
}

static void write_point(FILE *file, const struct gn_study *s, const struct gn_study_point *p, const char *scenario)
{
    if (s->varied_len == 0) {
        write_cell(file, scenario ? scenario : gn_cli_sim_text_at(p->settings, "scenario"));
        (void)fputc(',', file);
    }
    for (size_t v = 0; v < s->varied_len; v++) {
        write_cell(file, gn_study_value(s, p, v));
        (void)fputc(',', file);
    }
}

/* Writes one row per run, with a column for each metric that any run has measured. */
static void write_runs(FILE *file, const struct gn_summary_files *f, const struct gn_study *s)
{
    size_t metrics[GN_STUDY_METRICS_MAX], len = list_metrics(metrics, s, true);
    char title[GN_PLOT_NAME_MAX];

    write_point_names(file, s);
    (void)fputs("seed,outcome", file);
    for (size_t m = 0; m < len; m++) {
        (void)fprintf(file, ",%s", gn_plot_title(title, s, metrics[m]));
    }
    (void)fputc('\n', file);
    for (size_t i = 0; i < s->len; i++) {
        for (size_t j = 0; j < s->points[i].len; j++) {
            const struct gn_cli_sim_result *r = &s->points[i].runs[j];
            write_point(file, s, &s->points[i], f->scenario);
            (void)fprintf(file, "%" PRIu64 ",", r->seed);
            write_cell(file, r->outcome);
            for (size_t m = 0; m < len; m++) {
                double value = 0;
                const bool is_measured = gn_study_get(r, &value, metrics[m]);
                write_number(file, is_measured, value);
            }
            (void)fputc('\n', file);
        }
    }
}

/* Writes one row for each point and metric. */
static void write_means(FILE *file, const struct gn_summary_files *f, const struct gn_study *s)
{
    size_t metrics[GN_STUDY_METRICS_MAX], len = list_metrics(metrics, s, false);
    char name[GN_PLOT_NAME_MAX];

    write_point_names(file, s);
    (void)fputs("metric,unit,runs,failed,missing,mean,low,high,min,max\n", file);
    for (size_t i = 0; i < s->len; i++) {
        struct gn_study_counts counts = gn_study_count(&s->points[i], 1);
        for (size_t m = 0; m < len; m++) {
            struct gn_cli_sim_samples x = gn_study_samples(&s->points[i], metrics[m]);
            double margin = x.len > 1U ? gn_cli_sim_margin(&x, GN_CLI_SIM_95) : 0;
            write_point(file, s, &s->points[i], f->scenario);
            (void)fprintf(file, "%s,%s,%zu,%zu,%zu", gn_plot_name(name, s, metrics[m]),
                          gn_study_figure(metrics[m])->unit, x.len, counts.failed, counts.missing);
            write_number(file, x.len > 0, x.mean);
            write_number(file, x.len > 1U, x.mean - margin);
            write_number(file, x.len > 1U, x.mean + margin);
            write_number(file, x.len > 0, x.least);
            write_number(file, x.len > 0, x.most);
            (void)fputc('\n', file);
        }
    }
}

/* ---- Output files ---- */

static void write_page(FILE *file, const struct gn_summary_files *f, const struct gn_study *s)
{
    gn_study_page_write(file, s, f->plots, f->plots_len);
}

static const struct {
    const char *option, *name;
    void (*write)(FILE *file, const struct gn_summary_files *f, const struct gn_study *s);
} outputs[GN_SUMMARY_OUTPUTS] = {
    [GN_SUMMARY_RUNS] = {"csv", "runs.csv", write_runs},
    [GN_SUMMARY_MEANS] = {"summary", "summary.csv", write_means},
    [GN_SUMMARY_PAGE] = {"report", "report.html", write_page},
    [GN_SUMMARY_SVG] = {"svg", "plots", NULL},
};

bool gn_summary_is_requested(const struct gn_cli *cli)
{
    bool found = false;

    for (size_t i = 0; i < GN_SUMMARY_OUTPUTS; i++) {
        found = found || gn_cli_value(cli, outputs[i].option);
    }
    return found;
}

int gn_summary_check_unused(const char *folder)
{
    char path[PATH_MAX];

    for (size_t i = 0; i < GN_SUMMARY_SVG; i++) {
        (void)snprintf(path, sizeof path, "%s/%s", folder, outputs[i].name);
        if (access(path, F_OK) == 0) {
            return gn_cli_fail(
                GN_EXIT_USAGE,
                "the report of this sweep would overwrite %s. Move the file, or choose a new folder for --out", path);
        }
    }
    return -1;
}

/* Parses "METRIC" or "GROUP.METRIC". The group is looked up later, when the results are known. */
static int parse_metric(size_t *out, struct gn_slice *group, struct gn_slice text, const char *argument)
{
    char name[GN_PLOT_NAME_MAX], all[GN_CLI_SIM_FIGURES * GN_PLOT_NAME_MAX] = "";
    const struct gn_study no_groups = {0};

    if (memchr(text.data, '.', text.len)) {
        (void)gn_text_piece(group, &text, '.');
    }
    for (*out = 0; *out < GN_CLI_SIM_FIGURES; ++*out) {
        if (gn_text_is(text, gn_plot_name(name, &no_groups, *out))) {
            return -1;
        }
        (void)snprintf(all + strlen(all), sizeof all - strlen(all), "%s%s", *out > 0 ? ", " : "", name);
    }
    return gn_cli_fail(GN_EXIT_USAGE, "invalid --plot '%.60s': expected Y:X with two of the metrics %s", argument, all);
}

static int parse_plot(struct gn_summary_files *f, const char *argument)
{
    const char *colon = strchr(argument, ':');

    if (f->paths[GN_SUMMARY_PAGE][0] == '\0' && f->paths[GN_SUMMARY_SVG][0] == '\0') {
        return gn_cli_fail(GN_EXIT_USAGE, "--plot requires --report FILE or --svg FOLDER");
    }
    if (f->plots_len == GN_SUMMARY_PLOTS_MAX) {
        return gn_cli_fail(GN_EXIT_USAGE, "expected at most %u --plot options", GN_SUMMARY_PLOTS_MAX);
    }
    struct gn_slice *groups = f->plot_groups[f->plots_len];
    struct gn_plot *plot = &f->plots[f->plots_len++];
    int code = parse_metric(&plot->y, &groups[0], gn_slice_of(argument, strcspn(argument, ":")), argument);
    return code < 0 ? parse_metric(&plot->x, &groups[1], gn_slice_str(colon ? colon + 1 : ""), argument) : code;
}

/* Opens one output at `path`, or under its default name in `folder` if `path` is NULL. */
static int open_path(struct gn_summary_files *f, size_t output, const char *path, const char *folder)
{
    char *to = f->paths[output];
    int len = path ? snprintf(to, sizeof f->paths[0], "%s", path)
                   : snprintf(to, sizeof f->paths[0], "%s/%s", folder, outputs[output].name);
    enum gn_err err = (size_t)len >= sizeof f->paths[0] ? GN_E_LIMIT
                      : output == GN_SUMMARY_SVG        ? gn_os_file_mkdirs(to, 0777)
                                                        : GN_OK;

    if (err != GN_OK) {
        return gn_cli_fail(GN_EXIT_FAILED, "cannot write %s: %s", to, gn_err_text(err));
    }
    return output == GN_SUMMARY_SVG ? -1 : gn_cli_sim_open_output(&f->outputs[output], to);
}

int gn_summary_open(struct gn_summary_files *f, const struct gn_cli *cli, const char *folder)
{
    const char *page = gn_cli_value(cli, "report"), *extension = page ? strrchr(page, '.') : ".html";
    int code = -1;

    memset(f, 0, sizeof *f);
    f->in_study_folder = folder && !gn_summary_is_requested(cli);
    if (!extension || (strcmp(extension, ".html") != 0 && strcmp(extension, ".htm") != 0)) {
        return gn_cli_fail(GN_EXIT_USAGE, "invalid --report '%.200s': expected a file name that ends in .html", page);
    }
    for (size_t i = 0; code < 0 && i < GN_SUMMARY_OUTPUTS; i++) {
        const char *path = gn_cli_value(cli, outputs[i].option);
        code = path || f->in_study_folder ? open_path(f, i, path, folder) : -1;
    }
    for (size_t i = 0; code < 0 && i < cli->given_len; i++) {
        code = strcmp(cli->given[i].option->name, "plot") == 0 ? parse_plot(f, cli->given[i].value) : -1;
    }
    return code;
}

static int finish_file(const struct gn_summary_files *f, struct gn_cli_sim_output *o)
{
    o->is_partial = f->is_partial;
    enum gn_err err = gn_cli_sim_close_output(o, ferror(o->file) ? gn_err_from_errno(errno) : GN_OK);

    return err == GN_OK ? -1 : gn_cli_fail(GN_EXIT_FAILED, "cannot write %s: %s", o->path, gn_err_text(err));
}

static int save_plot(const struct gn_summary_files *f, const struct gn_study *s, struct gn_plot plot,
                     bool only_existing)
{
    char path[PATH_MAX], y[GN_PLOT_NAME_MAX], x[GN_PLOT_NAME_MAX];
    const bool has_x = plot.x != GN_PLOT_SETTING;
    struct gn_cli_sim_output to;

    (void)snprintf(path, sizeof path, "%s/%.71s%s%.71s.svg", f->paths[GN_SUMMARY_SVG], gn_plot_name(y, s, plot.y),
                   has_x           ? "-vs-"
                   : plot.by_group ? "-by-group"
                                   : "",
                   has_x ? gn_plot_name(x, s, plot.x) : "");
    if (only_existing && access(path, F_OK) != 0) {
        return -1;
    }
    int code = gn_cli_sim_open_output(&to, path);
    if (code < 0) {
        gn_plot_write_svg(to.file, s, plot, GN_PLOT_WIDE);
        code = finish_file(f, &to);
    }
    return code;
}

/* In the folder of a sweep, also rewrites the plots of earlier reports, which would otherwise keep showing old results.
 */
static int save_plots(const struct gn_summary_files *f, const struct gn_study *s)
{
    int code = -1;

    for (size_t y = 0; code < 0 && y < gn_study_metrics(s); y++) {
        size_t lines[GN_PLOT_LINES_MAX];
        const bool has_metric = gn_study_has(s, y);
        const bool has_groups =
            y < GN_CLI_SIM_FIGURES && gn_plot_list_lines(lines, s, y) > 0 && lines[0] >= GN_CLI_SIM_FIGURES;
        if (has_metric || f->in_study_folder) {
            code = save_plot(f, s, (struct gn_plot){.y = y, .x = GN_PLOT_SETTING}, !has_metric);
        }
        if (code < 0 && y < GN_CLI_SIM_FIGURES && (has_groups || f->in_study_folder)) {
            code = save_plot(f, s, (struct gn_plot){.y = y, .x = GN_PLOT_SETTING, .by_group = true}, !has_groups);
        }
        for (size_t x = 0; code < 0 && f->in_study_folder && x < gn_study_metrics(s); x++) {
            code = save_plot(f, s, (struct gn_plot){.y = y, .x = x}, true);
        }
    }
    for (size_t i = 0; code < 0 && i < f->plots_len; i++) {
        code = save_plot(f, s, f->plots[i], false);
    }
    return code;
}

/* Turns a metric of the whole network into that of the group `name`, unless the name is empty. */
static int select_group(size_t *metric, const struct gn_study *s, struct gn_slice name)
{
    const size_t group = gn_study_find_group(s, name);

    if (name.len > 0 && group == s->groups_len) {
        return gn_cli_fail(GN_EXIT_USAGE, "invalid --plot: no result has the group '%.*s'", (int)name.len,
                           (const char *)name.data);
    }
    *metric += name.len > 0 ? (group + 1U) * GN_CLI_SIM_FIGURES : 0;
    return -1;
}

static int write_outputs(struct gn_summary_files *f, const struct gn_study *s)
{
    int code = -1;

    for (size_t i = 0; i < GN_SUMMARY_SVG; i++) {
        if (f->outputs[i].file) {
            outputs[i].write(f->outputs[i].file, f, s);
            code = finish_file(f, &f->outputs[i]) < 0 ? code : GN_EXIT_FAILED;
        }
    }
    return code < 0 && f->paths[GN_SUMMARY_SVG][0] != '\0' ? save_plots(f, s) : code;
}

int gn_summary_write(struct gn_summary_files *f, const struct gn_study *s)
{
    int code = -1;

    for (size_t i = 0; code < 0 && i < f->plots_len; i++) {
        code = select_group(&f->plots[i].y, s, f->plot_groups[i][0]);
        code = code < 0 ? select_group(&f->plots[i].x, s, f->plot_groups[i][1]) : code;
    }
    return code < 0 ? write_outputs(f, s) : code;
}

void gn_summary_close(struct gn_summary_files *f)
{
    for (size_t i = 0; i < GN_SUMMARY_SVG; i++) {
        (void)gn_cli_sim_close_output(&f->outputs[i], GN_E_CANCELLED);
    }
}
