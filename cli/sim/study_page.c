/* cli/sim/study_page.c - writes the HTML report of a study with the style sheet of a run's report. */
#include "cli/sim/study_page.h"

#include "cli/sim/answer.h"
#include "cli/sim/report.h"

#define TABLE_START(name) \
    "<div class=\"scroll\" tabindex=\"0\" role=\"group\" aria-label=\"" name "\"><table><thead><tr>"
#define TABLE_END "</table></div>"

static void put_between(FILE *file, const char *before, const char *text, const char *after)
{
    (void)fputs(before, file);
    gn_plot_put_escaped(file, text);
    (void)fputs(after, file);
}

static void put_row_start(FILE *file, const struct gn_study *s, size_t point)
{
    char label[GN_STUDY_LABEL_MAX];

    gn_study_label(s, label, &s->points[point], 0);
    put_between(file, "\n<tr><th>", label[0] ? label : gn_cli_sim_text_at(s->points[point].settings, "scenario"), "");
}

/* ---- The answer ---- */

static void put_header(FILE *file, const struct gn_study *s)
{
    const char *scenario = gn_cli_sim_text_at(s->points[0].settings, "scenario");
    json_t *sentence = gn_answer_sentence(s);

    put_between(
        file,
        "<!doctype html>\n<html lang=\"en\"><head><meta charset=\"utf-8\">\n"
        "<meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; style-src 'unsafe-inline'\">\n"
        "<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n<title>",
        scenario, " - ghostnet sim sweep</title><style>\n");
    (void)fwrite(gn_cli_sim_report_style.data, gn_cli_sim_report_style.len, 1, file);
    put_between(file, "</style></head><body>\n<header><p class=\"kicker\">ghostnet sim sweep</p><h1>",
                scenario[0] ? scenario : "Sweep", "</h1>\n");
    put_between(file, "<p class=\"answer\">", sentence ? json_string_value(sentence) : "", "</p>\n");
    json_decref(sentence);
    (void)fputs("</header>\n", file);
}

static void put_answer_row(FILE *file, const struct gn_answer_row *row)
{
    for (size_t c = 0; c < GN_ANSWER_CELLS; c++) {
        const bool is_count = c == GN_ANSWER_PASSED || c == GN_ANSWER_MET;
        const bool is_good = c == GN_ANSWER_PASSED ? row->has_passed : row->is_met;
        /* A narrow screen has no header row, and shows the label beside the value. */
        put_between(file, "<td data-label=\"", gn_answer_head.cells[c], "\">");
        if (is_count && row->cells[c][0]) {
            put_between(file, is_good ? "<b class=\"yes\">&#10003; " : "<b class=\"no\">&#10007; ", row->cells[c],
                        "</b>");
        } else {
            gn_plot_put_escaped(file, row->cells[c]);
        }
    }
}

static void put_answer(FILE *file, const struct gn_study *s)
{
    char name[GN_STUDY_LABEL_MAX];
    struct gn_answer_row row;

    (void)fputs("<section id=\"answer\"><div class=\"card wide\">" TABLE_START("Criteria"), file);
    for (size_t v = 0; v < s->varied_len; v++) {
        gn_study_name(s, name, v);
        put_between(file, "<th>", name, "");
    }
    for (size_t c = 0; c < GN_ANSWER_CELLS; c++) {
        put_between(file, "<th>", gn_answer_head.cells[c], "");
    }
    for (size_t i = 0; i < s->len; i++) {
        for (size_t n = 0; gn_answer_get_row(&row, s, i, n); n++) {
            (void)fputs(n == 0 ? "\n<tbody><tr>" : "\n<tr>", file);
            for (size_t v = 0; v < s->varied_len; v++) {
                gn_study_name(s, name, v);
                put_between(file, n == 0 ? "<th data-label=\"" : "<td data-label=\"", name, "\">");
                gn_plot_put_escaped(file, n == 0 ? gn_study_value(s, &s->points[i], v) : "");
            }
            put_answer_row(file, &row);
        }
    }
    (void)fputs(TABLE_END "</div></section>\n", file);
}

static void put_warnings(FILE *file, const struct gn_study *s)
{
    char label[GN_STUDY_LABEL_MAX];

    for (size_t i = 0; i < s->len; i++) {
        json_t *list = gn_study_warnings(&s->points[i]);
        gn_study_label(s, label, &s->points[i], 0);
        for (size_t j = 0; j < json_array_size(list); j++) {
            put_between(file,
                        label[0] ? "<p class=\"warning\"><b>Warning</b> for " : "<p class=\"warning\"><b>Warning</b>",
                        label, ": ");
            put_between(file, "", json_string_value(json_array_get(list, j)), "</p>\n");
        }
        json_decref(list);
    }
}

/* ---- Metrics ---- */

static void put_values(FILE *file, const struct gn_study *s, const size_t *metrics, size_t len)
{
    (void)fprintf(file,
                  "<details><summary>Values</summary>" TABLE_START(
                      "Values") "<th>settings%s<th>runs<th>min<th>max<th>mean<tbody>",
                  len > 1U ? "<th>group" : "");
    for (size_t i = 0; i < s->len; i++) {
        for (size_t m = 0; m < len; m++) {
            struct gn_cli_sim_samples x = gn_study_samples(&s->points[i], metrics[m]);
            put_row_start(file, s, i);
            if (len > 1U) {
                put_between(file, "<td>", gn_plot_group(s, metrics[m]), "");
            }
            (void)fprintf(file, x.len > 0 ? "<td>%zu<td>%.2f<td>%.2f<td>%.2f" : "<td>%zu<td><td><td>not measured",
                          x.len, x.least, x.most, x.mean);
            if (x.len > 1U) {
                (void)fprintf(file, " &plusmn; %.2f", gn_cli_sim_margin(&x, GN_CLI_SIM_95));
            }
        }
    }
    (void)fputs(TABLE_END "</details>", file);
}

/* Writes a plot whose lines show the `len` metrics. */
static void put_card(FILE *file, const struct gn_study *s, struct gn_plot plot, const size_t *metrics, size_t len)
{
    char title[GN_PLOT_NAME_MAX];

    (void)fprintf(file, "<figure class=\"card plot\"><figcaption><h3>%s",
                  gn_plot_title(title, s, len == 1U ? metrics[0] : plot.y));
    if (plot.x != GN_PLOT_SETTING) {
        (void)fprintf(file, " against %s", gn_plot_title(title, s, plot.x));
    }
    (void)fputs("</h3></figcaption>\n<div class=\"picture\" tabindex=\"0\" role=\"group\" aria-label=\"Plot\">", file);
    gn_plot_write_svg(file, s, plot, GN_PLOT_WIDE);
    gn_plot_write_svg(file, s, plot, GN_PLOT_NARROW); /* The style sheet shows one of the two. */
    (void)fputs("</div>", file);
    put_values(file, s, metrics, len);
    (void)fputs("</figure>\n", file);
}

/* Returns true, and stores the value, if all complete runs have measured the same value of a metric. */
static bool is_constant(double *value, const struct gn_study *s, size_t metric)
{
    struct gn_cli_sim_samples ends = {0};

    for (size_t i = 0; i < s->len; i++) {
        const struct gn_cli_sim_samples x = gn_study_samples(&s->points[i], metric);
        if (x.len < gn_study_count(&s->points[i], 1).complete) {
            return false;
        }
        if (x.len > 0) {
            gn_cli_sim_add_sample(&ends, x.least);
            gn_cli_sim_add_sample(&ends, x.most);
        }
    }
    *value = ends.least;
    return ends.least >= ends.most;
}

static bool needs_plot(const struct gn_study *s, const size_t *metrics, size_t len)
{
    bool varies = false;
    double value = 0;

    for (size_t m = 0; m < len; m++) {
        varies |= !is_constant(&value, s, metrics[m]);
    }
    return varies;
}

/* Returns true if a criterion limits the figure for the whole network or for a group. */
static bool is_decisive(const struct gn_study *s, size_t figure)
{
    bool found = false;

    for (size_t metric = figure; metric < gn_study_metrics(s); metric += GN_CLI_SIM_FIGURES) {
        found |= gn_plot_has_limit(s, metric);
    }
    return found;
}

/* The requested plots are first, and are followed by those with a criterion, and then by the other plots. */
static void put_plots(FILE *file, const struct gn_study *s, const struct gn_plot *plots, size_t plots_len)
{
    const char *start = "<section id=\"plots\"><h2>Metrics</h2><div class=\"cards\">\n";
    size_t metrics[GN_PLOT_LINES_MAX];

    for (size_t i = 0; i < plots_len + (size_t)2 * GN_CLI_SIM_FIGURES; i++) {
        const struct gn_plot plot =
            i < plots_len
                ? plots[i]
                : (struct gn_plot){.y = (i - plots_len) % GN_CLI_SIM_FIGURES, .x = GN_PLOT_SETTING, .by_group = true};
        metrics[0] = plot.y;
        const size_t len = plot.by_group ? gn_plot_list_lines(metrics, s, plot.y) : 1U;
        if (!plot.by_group ||
            (is_decisive(s, plot.y) == (i < plots_len + GN_CLI_SIM_FIGURES) && needs_plot(s, metrics, len))) {
            (void)fputs(start, file);
            start = "";
            put_card(file, s, plot, metrics, len);
        }
    }
    (void)fputs(start[0] ? "" : "</div></section>\n", file);
}

static void put_constants(FILE *file, const struct gn_study *s)
{
    const char *start = "<section id=\"constants\"><h2>Equal in all runs</h2><div class=\"card wide\">" TABLE_START(
        "Constant metrics") "<th>metric<th>value<tbody>";
    size_t metrics[GN_PLOT_LINES_MAX];
    char title[GN_PLOT_NAME_MAX];
    double value = 0;

    for (size_t figure = 0; figure < GN_CLI_SIM_FIGURES; figure++) {
        const size_t len = gn_plot_list_lines(metrics, s, figure);
        const bool is_plotted = needs_plot(s, metrics, len);
        for (size_t m = 0; !is_plotted && m < len && is_constant(&value, s, metrics[m]); m++) {
            (void)fprintf(file, "%s\n<tr><th>%s<td>%.*g", start, gn_plot_title(title, s, metrics[m]),
                          value < 1e10 ? 10 : 16, value);
            start = "";
        }
    }
    (void)fputs(start[0] ? "" : TABLE_END "</div></section>\n", file);
}

static void put_counters(FILE *file, const struct gn_study *s)
{
    if (s->counters_len == 0) {
        return;
    }
    (void)fputs("<section id=\"counters\"><h2>Counters of the program</h2><div class=\"card wide\">"
                "<p>The mean of each counter's total over all machines.</p>" TABLE_START("Counters") "<th>settings",
                file);
    for (size_t c = 0; c < s->counters_len; c++) {
        put_between(file, "<th>", s->counters[c], "");
    }
    (void)fputs("<tbody>", file);
    for (size_t i = 0; i < s->len; i++) {
        put_row_start(file, s, i);
        for (size_t c = 0; c < s->counters_len; c++) {
            const struct gn_cli_sim_samples x = gn_study_samples(&s->points[i], GN_STUDY_FIRST_COUNTER + c);
            (void)fprintf(file, x.len > 0 ? "<td>%.2f" : "<td>not measured", x.mean);
            if (x.len > 1U) {
                (void)fprintf(file, " &plusmn; %.2f", gn_cli_sim_margin(&x, GN_CLI_SIM_95));
            }
        }
    }
    (void)fputs(TABLE_END "</div></section>\n", file);
}

/* ---- The page ---- */

/* Writes a table with the settings of each point, and with the numbers of its failed and missing runs. */
static void put_points(FILE *file, const struct gn_study *s)
{
    const struct gn_study_counts all = gn_study_count(s->points, s->len);

    (void)fprintf(file, "<section id=\"runs\"><h2>Runs</h2><p>Of %zu runs, %zu failed and %zu are missing.</p>",
                  all.runs, all.failed, all.missing);
    (void)fputs(
        "<div class=\"card wide\">" TABLE_START("Runs") "<th>settings<th>runs<th>failed<th>missing<th>options<tbody>",
        file);
    for (size_t i = 0; i < s->len; i++) {
        const struct gn_study_point *p = &s->points[i];
        const double nodes = json_number_value(json_object_get(p->settings, "nodes"));
        const double duration = json_number_value(json_object_get(p->settings, "duration_s"));
        const struct gn_study_counts c = gn_study_count(p, 1);
        put_row_start(file, s, i);
        (void)fprintf(file, "<td>%zu<td>%zu<td>%zu<td><code>", c.runs, c.failed, c.missing);
        if (nodes > 0) {
            (void)fprintf(file, duration > 0 ? "--nodes %.0f --duration %.0fs" : "--nodes %.0f", nodes, duration);
        }
        (void)fputs(json_is_true(json_object_get(p->settings, "warm")) ? " --warm" : "", file);
        for (size_t j = 0; json_is_string(json_array_get(p->set, j)); j++) {
            put_between(file, " --set ", json_string_value(json_array_get(p->set, j)), "");
        }
        (void)fputs("</code>", file);
    }
    (void)fputs(TABLE_END "</div></section>\n", file);
}

void gn_study_page_write(FILE *file, const struct gn_study *s, const struct gn_plot *plots, size_t len)
{
    put_header(file, s);
    (void)fputs("<main>\n", file);
    put_answer(file, s);
    put_warnings(file, s);
    put_counters(file, s);
    put_plots(file, s, plots, len);
    put_constants(file, s);
    put_points(file, s);
    put_between(file,
                "</main><footer><p>The means include every run that reached its end, even if the run failed. Build ",
                gn_cli_sim_text_at(s->points[0].settings, "build"), ".</p></footer></body></html>\n");
}
