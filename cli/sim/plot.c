/* cli/sim/plot.c - the HTML report of `ghostnet sim sweep`, which plots each metric against the values of one
 * setting. */
#include <string.h>

#include "cli/sim/cli_sim.h"

/* The edges of the plotting area in a picture of 560 by 240 units. */
#define LEFT 70.0
#define RIGHT 540.0
#define TOP 14.0
#define BOTTOM 205.0
#define GRID_STEPS 4
#define LABELS_MAX 8U

static const char page_head[] =
    "<!doctype html>\n<html lang=\"en\"><head><meta charset=\"utf-8\">\n"
    "<meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; style-src 'unsafe-inline'\">\n"
    "<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n<title>ghostnet sim "
    "sweep</title><style>\n"
    ":root{color-scheme:light dark}body{font:16px/1.5 system-ui,sans-serif;max-width:1200px;margin:32px auto;"
    "padding:0 24px;overflow-wrap:anywhere}\n"
    "main{display:grid;gap:32px;grid-template-columns:repeat(auto-fill,minmax(min(100%,480px),1fr))}h2{font-size:16px}"
    "\n"
    "text{fill:currentColor;font-size:12px}.grid{stroke:#8884}.data{stroke:#2a7fd0;stroke-width:2;fill:none}"
    "circle{fill:#2a7fd0}td,th{padding:0 10px;text-align:right}\n</style></head><body>\n";

/* The minimum, mean and maximum of one metric over all runs that used the same setting value with different random
 * seeds. */
struct summary {
    size_t runs;
    double least, mean, most;
};

static struct summary summarize(const json_t *docs, const struct gn_cli_sim_figure *f)
{
    struct summary s = {0};
    double x = 0;

    for (size_t i = 0; i < json_array_size(docs); i++) {
        if (gn_cli_sim_figure_of(json_array_get(docs, i), f, &x)) {
            s.least = s.runs == 0 || x < s.least ? x : s.least;
            s.most = x > s.most ? x : s.most;
            s.mean += (x - s.mean) / (double)++s.runs;
        }
    }
    return s;
}

bool gn_cli_sim_series_has(const struct gn_cli_sim_series *s, const struct gn_cli_sim_figure *f)
{
    bool found = false;

    for (size_t i = 0; i < s->len && !found; i++) {
        found = summarize(s->points[i].docs, f).runs > 0;
    }
    return found;
}

static void put_escaped_html(FILE *file, const char *text)
{
    for (const char *c = text; *c; c++) {
        (void)fprintf(file, strchr("<>&\"'", *c) ? "&#%d;" : "%c", *c);
    }
}

/* Returns the spacing of the chart's grid lines. It is the smallest round number (1, 2, 2.5 or 5 times a power of
 * ten) for which GRID_STEPS intervals cover the value `most`. */
static double grid_step(double most)
{
    static const double steps[] = {1, 2, 2.5, 5};
    double power = 0.001;

    for (size_t i = 0;; i++) {
        power *= i > 0 && i % 4U == 0 ? 10 : 1;
        if (steps[i % 4U] * power * GRID_STEPS >= most * 0.999999) {
            return steps[i % 4U] * power;
        }
    }
}

static void put_chart(FILE *file, const struct gn_cli_sim_series *s, const struct summary *sums, const char *label)
{
    double most = 0, last_x = 0, last_y = 0;

    for (size_t i = 0; i < s->len; i++) {
        most = sums[i].most > most ? sums[i].most : most;
    }
    const double step = grid_step(most > 0 ? most : GRID_STEPS), scale = (BOTTOM - TOP) / (step * GRID_STEPS);
    (void)fprintf(file, "<svg viewBox=\"0 0 560 240\" role=\"img\" aria-label=\"%s; the values are below\">\n", label);
    for (int i = 0; i <= GRID_STEPS; i++) {
        double y = BOTTOM - step * i * scale;
        (void)fprintf(
            file, "<path class=\"grid\" d=\"M%g,%.1fH%g\"/><text x=\"%g\" y=\"%.1f\" text-anchor=\"end\">%g</text>\n",
            LEFT, y, RIGHT, LEFT - 8, y + 4, step * i);
    }
    for (size_t i = 0; i < s->len; i++) {
        double x = LEFT + (RIGHT - LEFT) * ((double)i + 0.5) / (double)s->len, y = BOTTOM - sums[i].mean * scale;
        if (i % ((s->len + LABELS_MAX - 1U) / LABELS_MAX) == 0) {
            (void)fprintf(file, "<text x=\"%.1f\" y=\"%g\" text-anchor=\"middle\">", x, BOTTOM + 20);
            put_escaped_html(file, s->points[i].value);
            (void)fputs("</text>", file);
        }
        if (sums[i].runs > 0) {
            (void)fprintf(file,
                          "<path class=\"data\" d=\"M%.1f,%.1fL%.1f,%.1fM%.1f,%.1fV%.1f\"/>"
                          "<circle cx=\"%.1f\" cy=\"%.1f\" r=\"3.5\"/>\n",
                          last_x > 0 ? last_x : x, last_x > 0 ? last_y : y, x, y, x, BOTTOM - sums[i].least * scale,
                          BOTTOM - sums[i].most * scale, x, y);
        }
        last_x = sums[i].runs > 0 ? x : 0;
        last_y = y;
    }
    (void)fputs("</svg>\n", file);
}

static void put_metric(FILE *file, const struct gn_cli_sim_series *s, const struct gn_cli_sim_figure *f)
{
    struct summary sums[GN_CLI_SIM_POINTS_MAX] = {0};

    for (size_t i = 0; i < s->len; i++) {
        sums[i] = summarize(s->points[i].docs, f);
    }
    (void)fprintf(file, f->unit[0] ? "<section><h2>%s (%s)</h2>\n" : "<section><h2>%s%s</h2>\n", f->label, f->unit);
    put_chart(file, s, sums, f->label);
    (void)fputs("<details><summary>Values</summary><table><tr><th>value<th>runs<th>min<th>mean<th>max\n", file);
    for (size_t i = 0; i < s->len; i++) {
        (void)fputs("<tr><th>", file);
        put_escaped_html(file, s->points[i].value);
        (void)fprintf(file, sums[i].runs > 0 ? "<td>%zu<td>%.2f<td>%.2f<td>%.2f\n" : "<td>%zu<td><td><td>\n",
                      sums[i].runs, sums[i].least, sums[i].mean, sums[i].most);
    }
    (void)fputs("</table></details></section>\n", file);
}

void gn_cli_sim_write_plot(FILE *file, const struct gn_cli *cli, const struct gn_cli_sim_series *s)
{
    (void)fputs(page_head, file);
    (void)fputs("<h1>Results by ", file);
    put_escaped_html(file, s->name);
    (void)fputs("</h1>\n<p><code>ghostnet sim sweep ", file);
    put_escaped_html(file, cli->args[0]);
    for (size_t i = 0; i < cli->given_len; i++) {
        const char *value = cli->given[i].value, *quote = value && strchr(value, ' ') ? "'" : "";
        (void)fprintf(file, " --%s %s", cli->given[i].option->name, quote);
        put_escaped_html(file, value ? value : "");
        (void)fputs(quote, file);
    }
    (void)fprintf(
        file,
        "</code></p>\n<p>A dot is the mean over the seeds, and its bar spans the minimum and the maximum. The "
        "values of the setting are evenly spaced. Build %s.</p>\n<main>\n",
        gn_cli_sim_build());
    for (size_t i = 0; i < GN_CLI_SIM_FIGURES; i++) {
        if (gn_cli_sim_series_has(s, &gn_cli_sim_figures[i])) {
            put_metric(file, s, &gn_cli_sim_figures[i]);
        }
    }
    (void)fputs("</main></body></html>\n", file);
}
