/* cli/sim/plot.c - plots the means of a study with their confidence intervals. */
#include "cli/sim/plot.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/units.h"
#include "cli/sim/answer.h"

/* The width of a picture, and the edges of its plotting area. The legend is below that area. */
#define WIDTH 560.0
#define NARROW_WIDTH 300.0
#define LEFT 76.0
#define RIGHT_MARGIN 20.0
#define TOP 12.0
#define BOTTOM 280.0
#define LEGEND 338.0
#define LINE_HEIGHT 17.0
#define LETTER_WIDTH 7.0
#define PADDING 16.0 /* The distance between the data and the edges. */

#define STEPS_MAX 6.0
#define NARROW_STEPS_MAX 5.0 /* The steps of the x axis in a narrow picture. */
#define LOG_RATIO \
    50.0 /* An axis is logarithmic if its largest value is at least this many times its smallest value. \
          */
#define NUMBER_MAX 1e15
#define LIMITS_MAX 8U /* A plot omits further limits. */

static const char *join_label(char out[GN_PLOT_NAME_MAX], const struct gn_study *s, size_t metric,
                              const char *separator)
{
    const size_t group = gn_study_group_of(metric);

    if (metric >= GN_STUDY_FIRST_COUNTER) {
        (void)snprintf(out, GN_PLOT_NAME_MAX, "counter %.31s", s->counters[metric - GN_STUDY_FIRST_COUNTER]);
        return out;
    }
    (void)snprintf(out, GN_PLOT_NAME_MAX, "%.31s%s%s", group > 0 ? s->groups[group - 1U] : "",
                   group > 0 ? separator : "", gn_study_figure(metric)->label);
    return out;
}

const char *gn_plot_label(char out[GN_PLOT_NAME_MAX], const struct gn_study *s, size_t metric)
{
    return join_label(out, s, metric, ": ");
}

const char *gn_plot_name(char out[GN_PLOT_NAME_MAX], const struct gn_study *s, size_t metric)
{
    (void)join_label(out, s, metric, ".");
    for (char *space = strchr(out, ' '); space; space = strchr(space, ' ')) {
        *space = '-';
    }
    return out;
}

const char *gn_plot_title(char out[GN_PLOT_NAME_MAX], const struct gn_study *s, size_t metric)
{
    const char *unit = gn_study_figure(metric)->unit;
    const size_t len = strlen(gn_plot_label(out, s, metric));

    (void)snprintf(out + len, GN_PLOT_NAME_MAX - len, unit[0] ? " (%s)" : "%s", unit);
    return out;
}

const char *gn_plot_group(const struct gn_study *s, size_t metric)
{
    return metric < GN_CLI_SIM_FIGURES ? "all nodes" : s->groups[metric / GN_CLI_SIM_FIGURES - 1U];
}

size_t gn_plot_list_lines(size_t out[GN_PLOT_LINES_MAX], const struct gn_study *s, size_t figure)
{
    size_t len = 0;

    for (size_t metric = figure + GN_CLI_SIM_FIGURES; metric < gn_study_metrics(s); metric += GN_CLI_SIM_FIGURES) {
        if (gn_study_has(s, metric)) {
            out[len++] = metric;
        }
    }
    if (len != 1U && gn_study_has(s, figure)) {
        out[len++] = figure;
    }
    return len;
}

/* The only line of a figure stands for the whole network too, so the network's criterion also applies to that line. */
static bool get_limit(struct gn_answer_limit *out, const struct gn_study *s, size_t point, size_t metric,
                      bool is_only_line)
{
    return gn_answer_get_limit(out, s, point, metric) ||
           (is_only_line && gn_answer_get_limit(out, s, point, metric % GN_CLI_SIM_FIGURES));
}

bool gn_plot_has_limit(const struct gn_study *s, size_t metric)
{
    struct gn_answer_limit limit;
    bool found = false;

    for (size_t i = 0; i < s->len && !found; i++) {
        found = gn_answer_get_limit(&limit, s, i, metric);
    }
    return found;
}

/* ---- Axes ---- */

/* The coordinate of a point on one axis, with its confidence interval. */
struct estimate {
    bool is_known;
    double low, mean, high;
};

struct axis {
    struct estimate of[GN_STUDY_POINTS_MAX];
    struct gn_cli_sim_samples ends, means; /* These samples cover all lines that the axis was fitted to. */
    bool has_data, is_log;
    size_t numbered;  /* The number of categories if their names are too long for the axis, or 0. */
    double low, high; /* The range of the data. */
    double from, to;  /* The positions of `low` and `high` in the picture. */
};

/* Computes the binary logarithm of a positive number bit by bit. */
static double log_of(double x)
{
    double result = 0, bit = 1;

    while (x < 1 || x >= 2) {
        result += x < 1 ? -1 : 1;
        x *= x < 1 ? 2 : 0.5;
    }
    for (unsigned i = 0; i < 24U; i++) {
        x *= x;
        bit /= 2;
        result += x >= 2 ? bit : 0;
        x /= x >= 2 ? 2 : 1;
    }
    return result;
}

static double position_of(const struct axis *a, double value)
{
    double share = a->low >= a->high ? 0.5
                   : a->is_log       ? log_of(value / a->low) / log_of(a->high / a->low)
                                     : (value - a->low) / (a->high - a->low);

    return a->from + (a->to - a->from) * share;
}

/* Extends the range of an axis to its current estimates. */
static void fit_axis(struct axis *a, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        if (a->of[i].is_known) {
            gn_cli_sim_add_sample(&a->ends, a->of[i].low);
            gn_cli_sim_add_sample(&a->ends, a->of[i].high);
            gn_cli_sim_add_sample(&a->means, a->of[i].mean);
        }
    }
    a->has_data = a->means.len > 0;
    a->low = a->ends.least;
    a->high = a->ends.most;
    a->is_log = a->low > 1 / NUMBER_MAX && a->means.most >= a->means.least * LOG_RATIO;
}

/* Fills an axis with a metric. The intervals are limited to the values that the metric can have. */
static void measure_metric(struct axis *a, const struct gn_study *s, size_t metric)
{
    const struct gn_cli_sim_figure *f = gn_study_figure(metric);
    const bool is_share = f->whole || f->better == GN_CLI_SIM_MORE;

    for (size_t i = 0; i < s->len; i++) {
        struct gn_cli_sim_samples x = gn_study_samples(&s->points[i], metric);
        double margin = x.len > 1U ? gn_cli_sim_margin(&x, GN_CLI_SIM_95) : 0;
        a->of[i] =
            (struct estimate){.is_known = x.len > 0,
                              .low = x.mean > margin ? x.mean - margin : 0,
                              .mean = x.mean,
                              .high = is_share && x.most <= 100 && x.mean + margin > 100 ? 100 : x.mean + margin};
    }
}

static const char *first_value(const struct gn_study *s, size_t point)
{
    return s->varied_len > 0 ? gn_study_value(s, &s->points[point], 0)
                             : gn_cli_sim_text_at(s->points[point].settings, "scenario");
}

/* The lengths of the words with which all values of the first varied setting begin and end. */
struct common_words {
    size_t prefix, suffix;
};

static struct common_words find_common_words(const struct gn_study *s)
{
    const char *first = first_value(s, 0);
    const size_t len = s->varied_len > 0 ? strlen(first) : 0;
    struct common_words w = {len, len};

    for (size_t i = 0; i < s->len; i++) {
        while (w.prefix > 0 && (first[w.prefix - 1U] != ' ' || strncmp(first, first_value(s, i), w.prefix) != 0)) {
            w.prefix--;
        }
    }
    for (size_t i = 0; i < s->len; i++) {
        const char *rest = first_value(s, i) + w.prefix;
        while (w.suffix > 0 && (w.suffix >= strlen(rest) || first[len - w.suffix] != ' ' ||
                                strcmp(first + len - w.suffix, rest + strlen(rest) - w.suffix) != 0)) {
            w.suffix--;
        }
    }
    return w;
}

/* Writes the part of a value that varies, such as "5m" of "exponential mean 5m", and returns `out`. */
static const char *short_value(char out[GN_STUDY_LABEL_MAX], const struct gn_study *s, struct common_words w,
                               size_t point)
{
    const char *rest = first_value(s, point) + w.prefix;

    (void)snprintf(out, GN_STUDY_LABEL_MAX, "%.*s", (int)(strlen(rest) - w.suffix), rest);
    return out;
}

/* Writes the name of the first varied setting, followed by the words that short_value omits. */
static void name_setting(char out[GN_STUDY_LABEL_MAX], const struct gn_study *s, struct common_words w)
{
    const char *first = first_value(s, 0);

    gn_study_name(s, out, 0);
    if (w.prefix + w.suffix > 0) {
        (void)snprintf(out + strlen(out), GN_STUDY_LABEL_MAX - strlen(out), " = %.*s...%s", (int)w.prefix, first,
                       first + strlen(first) - w.suffix);
    }
}

/* Parses a value such as "8", "5%/h" or "90s". Returns its unit, which is the same for all values of one
 * dimension, or NULL if the value is not a number. */
static const char *parse_quantity(double *out, const char *text)
{
    gn_time_us duration = 0;
    uint64_t bytes = 0, bits = 0;
    char *unit = NULL;

    *out = strtod(text, &unit);
    if (*unit != '\0' && gn_units_parse_duration(&duration, text, strlen(text)) == GN_OK) {
        *out = (double)duration;
        return "us";
    }
    if (gn_units_parse_size(&bytes, text, strlen(text)) == GN_OK) {
        *out = (double)bytes;
        return "";
    }
    if (gn_units_parse_rate(&bits, text, strlen(text)) == GN_OK) {
        *out = (double)bits / 1e3;
        return "kbit";
    }
    if (strncmp(unit, "%/", 2) == 0) {
        const char period[] = {'1', unit[2]}; /* The first letter suffices, since "1m" is a minute. */
        if (gn_units_parse_duration(&duration, period, sizeof period) == GN_OK) {
            *out *= (double)GN_HOURS(1) / (double)duration;
            return *out >= 0 && *out <= NUMBER_MAX ? "%/h" : NULL;
        }
    }
    return unit != text && *out >= 0 && *out <= NUMBER_MAX ? unit : NULL;
}

/* Fills an axis with the first varied setting. Its values are evenly spaced, unless they are numbers with one unit. */
static void measure_setting(struct axis *a, const struct gn_study *s, struct common_words w)
{
    char first[GN_STUDY_LABEL_MAX], value[GN_STUDY_LABEL_MAX];
    const char *unit = parse_quantity(&a->of[0].mean, short_value(first, s, w, 0));
    size_t categories = 0, longest = 0;

    for (size_t i = 1; unit && i < s->len; i++) {
        const char *other = parse_quantity(&a->of[i].mean, short_value(value, s, w, i));
        unit = other && strcmp(unit, other) == 0 ? unit : NULL;
    }
    for (size_t i = 0; i < s->len; i++) {
        size_t same = 0;
        while (strcmp(first_value(s, same), first_value(s, i)) != 0) {
            same++;
        }
        double x = unit || same < i ? a->of[same].mean : (double)categories++;
        a->of[i] = (struct estimate){.is_known = true, .low = x, .mean = x, .high = x};
        longest = strlen(short_value(value, s, w, i)) > longest ? strlen(value) : longest;
    }
    a->numbered = (double)(categories * (longest + 1U)) * LETTER_WIDTH > a->to - a->from ? categories : 0;
    fit_axis(a, s->len);
    a->low -= unit ? 0 : 0.5; /* Leave space for the long names of the first and the last category. */
    a->high += unit ? 0 : 0.5;
}

/* Returns the smallest number of at least `x` that is 1, 2 or 5 times a power of ten. */
static double round_up(double x)
{
    double round = 1e-6;

    for (unsigned i = 0; round < x; i++) {
        round *= i % 3U == 1U ? 2.5 : 2;
    }
    return round;
}

/* ---- Pictures ---- */

struct picture {
    FILE *file;
    const struct gn_study *study;
    struct gn_plot plot;
    double width, right; /* The right edges of the picture and of its plotting area. */
    double indent;       /* The left edge of the legend. */
    struct axis x, y;
    struct common_words words;
    size_t order[GN_STUDY_POINTS_MAX];  /* The points, sorted by the first varied setting. */
    size_t series[GN_STUDY_POINTS_MAX]; /* The number of each point's line. */
    size_t series_len;
    size_t metrics[GN_PLOT_LINES_MAX]; /* Each of these metrics has `series_len` lines. */
    size_t metrics_len;
    bool has_one_group; /* The only metric is that of the only group which has measured the figure. */
    struct limit_line {
        size_t metric;
        struct gn_answer_limit limit;
    } limits[LIMITS_MAX];
    size_t limits_len;
};

void gn_plot_put_escaped(FILE *file, const char *text)
{
    for (const char *c = text; *c; c++) {
        (void)fprintf(file, strchr("<>&\"'", *c) ? "&#%d;" : "%c", (uint8_t)*c < ' ' ? '?' : *c);
    }
}

static void put_text(FILE *file, double x, double y, const char *anchor, const char *text)
{
    (void)fprintf(file, "<text x=\"%.1f\" y=\"%.1f\" text-anchor=\"%s\" stroke=\"none\">", x, y, anchor);
    gn_plot_put_escaped(file, text);
    (void)fputs("</text>\n", file);
}

static void put_line(FILE *file, double x1, double y1, double x2, double y2, const char *attributes)
{
    (void)fprintf(file, "<path d=\"M%.1f,%.1fL%.1f,%.1f\" %s/>\n", x1, y1, x2, y2, attributes);
}

static void put_tick(const struct picture *p, const struct axis *a, double value, const char *label)
{
    double at = position_of(a, value);

    if (a == &p->x) {
        put_line(p->file, at, TOP, at, BOTTOM, "class=\"grid\" stroke=\"#ddd\"");
        put_text(p->file, at, BOTTOM + 17, "middle", label);
    } else {
        put_line(p->file, LEFT, at, p->right, at, "class=\"grid\" stroke=\"#ddd\"");
        put_text(p->file, LEFT - 6, at + 4, "end", label);
    }
}

/* Writes a number without an exponent, such as 0.00002, 52000 or 10.4M. */
static void format_tick(char *out, size_t cap, double value)
{
    static const char *const prefixes[] = {"", "k", "M", "G", "T", "P"};
    size_t power = 0;

    for (const bool is_long = value >= 1e6; is_long && value >= 1e3 && power + 1U < GN_ARRAY_LEN(prefixes); power++) {
        value /= 1e3;
    }
    (void)snprintf(out, cap, value > 0 && value < 1e-4 ? "%.6f%s" : "%.7g%s", value, prefixes[power]);
}

static void put_metric_ticks(const struct picture *p, const struct axis *a)
{
    const double steps = a == &p->x && p->width < WIDTH ? NARROW_STEPS_MAX : STEPS_MAX;
    const double span = a->high - a->low, step = round_up(span / steps);
    const bool is_flat = span <= a->high * 1e-7 + 1e-6;
    double value = is_flat     ? a->low
                   : a->is_log ? round_up(a->low)
                               : (double)(uint64_t)(a->low / step + 0.999999) * step;
    char label[32];

    while (a->has_data && value <= a->high * (1 + 1e-9)) {
        format_tick(label, sizeof label, value);
        put_tick(p, a, value, label);
        if (is_flat) {
            return;
        }
        value = !a->is_log ? value + step : a->high > a->low * 1000 ? value * 10 : round_up(value * 1.5);
    }
}

/* Writes the label of the point at position `rank` on the x axis, and returns half of the label's width. */
static double format_setting(char out[GN_STUDY_LABEL_MAX], const struct picture *p, size_t rank)
{
    if (p->x.numbered > 0) {
        (void)snprintf(out, GN_STUDY_LABEL_MAX, "%g", p->x.of[p->order[rank]].mean + 1);
    } else {
        (void)short_value(out, p->study, p->words, p->order[rank]);
    }
    return (double)(strlen(out) + 1U) * LETTER_WIDTH / 2;
}

/* Labels the first and the last value of the setting, and those between them whose labels do not overlap. */
static void put_setting_ticks(const struct picture *p)
{
    char label[GN_STUDY_LABEL_MAX];
    const size_t last = p->study->len - 1U;
    const double free_until = position_of(&p->x, p->x.of[p->order[last]].mean) - format_setting(label, p, last);
    double free_from = 0;

    for (size_t i = 0; i <= last; i++) {
        const double value = p->x.of[p->order[i]].mean, at = position_of(&p->x, value),
                     half = format_setting(label, p, i);
        if (i == 0 || (at - half >= free_from && (i == last || at + half <= free_until))) {
            put_tick(p, &p->x, value, label);
            free_from = at + half;
        }
    }
}

/* Lists the names of the numbered categories, starting at height `y`. */
static void put_category_names(const struct picture *p, double y)
{
    char text[GN_STUDY_LABEL_MAX];

    for (size_t i = 0, listed = 0; i < p->study->len && listed < p->x.numbered; i++) {
        if ((size_t)p->x.of[i].mean == listed) {
            (void)snprintf(text, sizeof text, "%zu: %s", listed + 1U, first_value(p->study, i));
            put_text(p->file, p->indent, y + LINE_HEIGHT * (double)listed++, "start", text);
        }
    }
}

static void put_axes(const struct picture *p, const char *setting)
{
    char title[GN_PLOT_NAME_MAX], text[GN_STUDY_LABEL_MAX + 32U];

    put_metric_ticks(p, &p->y);
    if (p->plot.x == GN_PLOT_SETTING) {
        put_setting_ticks(p);
    } else {
        put_metric_ticks(p, &p->x);
    }
    (void)fprintf(p->file, "<path class=\"axis\" d=\"M%g,%gV%gH%g\" fill=\"none\" stroke=\"#222\"/>\n", LEFT, TOP,
                  BOTTOM, p->right);
    (void)snprintf(text, sizeof text, "%s%s",
                   p->plot.x == GN_PLOT_SETTING ? setting : gn_plot_title(title, p->study, p->plot.x),
                   p->x.is_log ? ", logarithmic" : "");
    put_text(p->file, (p->indent + p->right) / 2, BOTTOM + 36, "middle", text);
    (void)snprintf(text, sizeof text, "%s%s", gn_plot_title(title, p->study, p->plot.y),
                   p->y.is_log ? ", logarithmic" : "");
    (void)fputs("<g transform=\"rotate(-90)\">", p->file);
    put_text(p->file, -(TOP + BOTTOM) / 2, 16, "middle", text);
    (void)fputs("</g>\n", p->file);
    if (!p->x.has_data || !p->y.has_data) {
        put_text(p->file, (LEFT + p->right) / 2, (TOP + BOTTOM) / 2, "middle", "not measured");
    }
}

static void put_cross(FILE *file, double x, double y)
{
    (void)fprintf(file,
                  "<path class=\"failed\" d=\"M%.1f,%.1fl12,12m0,-12l-12,12\" stroke=\"#c00\" stroke-width=\"2\"/>\n",
                  x - 6, y - 6);
}

/* A cross marks the line of a criterion that was missed, and every line of a point with incomplete runs. Without a
 * criterion, the whole network's line shows the failed runs, and a group's line does not. */
static bool has_cross(const struct picture *p, size_t point, size_t metric)
{
    const struct gn_study_counts c = gn_study_count(&p->study->points[point], 1);
    struct gn_answer_limit limit;

    return c.complete < c.runs || (get_limit(&limit, p->study, point, metric, p->has_one_group)
                                       ? limit.is_missed
                                       : metric < GN_CLI_SIM_FIGURES && p->metrics_len == 1U && c.failed > 0);
}

/* Draws the limits across the plot, and lists them from height `y` on. */
static void put_limits(const struct picture *p, double y)
{
    static const char style[] = "class=\"failed\" stroke=\"#c00\" stroke-dasharray=\"4 4\"";
    char text[GN_PLOT_NAME_MAX + 64U];

    for (size_t i = 0; i < p->limits_len; i++) {
        const struct limit_line *l = &p->limits[i];
        const char *unit = gn_study_figure(l->metric)->unit;
        const double at = position_of(&p->y, l->limit.value), row = y + LINE_HEIGHT * (double)i;
        put_line(p->file, LEFT, at, p->right, at, style);
        put_line(p->file, p->indent, row - 4, p->indent + 30, row - 4, style);
        (void)snprintf(text, sizeof text, "Required for %s: at %s %.10g%s%s", gn_plot_group(p->study, l->metric),
                       l->limit.is_minimum ? "least" : "most", l->limit.value, unit[0] == '%' ? "" : " ", unit);
        put_text(p->file, p->indent + 38, row, "start", text);
    }
}

static void put_dot(const struct picture *p, size_t point, double x, double y)
{
    const struct estimate *across = &p->x.of[point], *up = &p->y.of[point];

    if (up->low < up->high) {
        (void)fprintf(p->file, "<path d=\"M%.1f,%.1fh6m-3,0V%.1fm-3,0h6\"/>\n", x - 3, position_of(&p->y, up->low),
                      position_of(&p->y, up->high));
    }
    if (across->low < across->high) {
        (void)fprintf(p->file, "<path d=\"M%.1f,%.1fv6m0,-3H%.1fm0,-3v6\"/>\n", position_of(&p->x, across->low), y - 3,
                      position_of(&p->x, across->high));
    }
    (void)fprintf(p->file, "<circle cx=\"%.1f\" cy=\"%.1f\" r=\"3\"/>\n", x, y);
}

struct label_box {
    double left, right, y;
};

/* Labels a dot with the value of its setting, unless the label would overlap the previous label of the line. */
static void put_dot_label(const struct picture *p, struct label_box *last, size_t point, double x, double y)
{
    if (p->plot.x == GN_PLOT_SETTING || p->study->varied_len == 0) {
        return;
    }
    char label[GN_STUDY_LABEL_MAX];
    const double width = (double)strlen(short_value(label, p->study, p->words, point)) * LETTER_WIDTH + 5;
    const bool fits_left = x - width >= LEFT;
    const double left = fits_left ? x - width : x + width <= p->width ? x : LEFT;
    if (left >= last->right || left + width <= last->left || y >= last->y + LINE_HEIGHT || y <= last->y - LINE_HEIGHT) {
        put_text(p->file, fits_left ? x - 5 : left + 5, y - 6, fits_left ? "end" : "start", label);
        *last = (struct label_box){.left = left, .right = left + width, .y = y};
    }
}

static void put_legend_entry(const struct picture *p, size_t line, const char *style, const char *settings)
{
    const double y = LEGEND + LINE_HEIGHT * (double)line;
    const char *group = p->metrics_len > 1U ? gn_plot_group(p->study, p->metrics[line / p->series_len]) : "";
    char label[GN_STUDY_LABEL_MAX + GN_POPULATION_NAME_MAX + 2U];

    (void)snprintf(label, sizeof label, "%s%s%s", group, group[0] && settings[0] ? ", " : "", settings);
    put_line(p->file, p->indent, y - 4, p->indent + 30, y - 4, style);
    put_text(p->file, p->indent + 38, y, "start", label);
}

/* Draws one line with its dots and its entry in the legend. The dashes distinguish the lines on paper. */
static void put_series(const struct picture *p, size_t line)
{
    const size_t series = line % p->series_len;
    static const char *const colours[] = {"#0072b2", "#c25400", "#008060", "#a8508a", "#222", "#8a6d00", "#5b4bc4"};
    static const char *const dashes[] = {"none", "7 3", "2 3", "9 3 2 3", "14 4"};
    const char *colour = colours[line % GN_ARRAY_LEN(colours)];
    char style[64], label[GN_STUDY_LABEL_MAX] = "";
    double last_x = 0, last_y = 0;
    struct label_box last_label = {0};
    bool has_last = false;

    (void)snprintf(style, sizeof style, "stroke-width=\"1.6\" stroke-dasharray=\"%s\"",
                   dashes[line % GN_ARRAY_LEN(dashes)]);
    (void)fprintf(p->file, "<g class=\"k%zu\" stroke=\"%s\" fill=\"%s\">\n", line % GN_ARRAY_LEN(colours), colour,
                  colour);
    for (size_t n = 0; n < p->study->len; n++) {
        const size_t i = p->order[n];
        if (p->series[i] != series) {
            continue;
        }
        const bool has_x = p->x.of[i].is_known, has_dot = has_x && p->y.of[i].is_known;
        const double x = has_x ? position_of(&p->x, p->x.of[i].mean) : 0,
                     y = has_dot ? position_of(&p->y, p->y.of[i].mean) : BOTTOM;
        if (has_dot && has_last) {
            put_line(p->file, last_x, last_y, x, y, style);
        }
        if (has_dot) {
            put_dot(p, i, x, y);
            put_dot_label(p, &last_label, i, x, y);
        }
        if (has_x && has_cross(p, i, p->metrics[line / p->series_len])) {
            put_cross(p->file, x, y);
        }
        gn_study_label(p->study, label, &p->study->points[i], 1);
        has_last = has_dot;
        last_x = x;
        last_y = y;
    }
    if (p->series_len * p->metrics_len > 1U) {
        put_legend_entry(p, line, style, label);
    }
    (void)fputs("</g>\n", p->file);
}

static bool are_on_one_line(const struct gn_study *s, size_t a, size_t b)
{
    for (size_t v = 1; v < s->varied_len; v++) {
        if (strcmp(gn_study_value(s, &s->points[a], v), gn_study_value(s, &s->points[b], v)) != 0) {
            return false;
        }
    }
    return true;
}

/* Assigns the points to lines, and sorts them by their values on the x axis. */
static void arrange_points(struct picture *p)
{
    for (size_t i = 0; i < p->study->len; i++) {
        size_t first = 0, at = i;
        while (!are_on_one_line(p->study, first, i)) {
            first++;
        }
        p->series[i] = first < i ? p->series[first] : p->series_len++;
        for (; at > 0 && p->x.of[p->order[at - 1U]].mean > p->x.of[i].mean; at--) {
            p->order[at] = p->order[at - 1U];
        }
        p->order[at] = i;
    }
}

/* Collects the distinct limits of a metric, and extends the y axis to them. */
static void add_limits(struct picture *p, size_t metric)
{
    for (size_t i = 0; i < p->study->len && p->limits_len < LIMITS_MAX; i++) {
        struct limit_line l = {.metric = metric};
        bool is_new = get_limit(&l.limit, p->study, i, metric, p->has_one_group);
        for (const struct limit_line *old = p->limits; is_new && old < p->limits + p->limits_len; old++) {
            is_new = old->metric != metric || old->limit.value < l.limit.value || old->limit.value > l.limit.value;
        }
        if (is_new) {
            p->limits[p->limits_len++] = l;
            gn_cli_sim_add_sample(&p->y.ends, l.limit.value);
            gn_cli_sim_add_sample(&p->y.means, l.limit.value);
        }
    }
}

/* Selects the metrics of the lines, and fits both axes to the data. */
static void measure_picture(struct picture *p)
{
    const struct gn_study *s = p->study;

    p->metrics_len = p->plot.by_group ? gn_plot_list_lines(p->metrics, s, p->plot.y) : 0;
    p->has_one_group = p->metrics_len == 1U;
    if (p->metrics_len == 0) {
        p->metrics[p->metrics_len++] = p->plot.y;
    }
    p->plot.y = p->metrics_len == 1U ? p->metrics[0] : p->plot.y;
    for (size_t i = 0; i < p->metrics_len; i++) {
        measure_metric(&p->y, s, p->metrics[i]);
        if (gn_study_has(s, p->metrics[i])) {
            add_limits(p, p->metrics[i]);
        }
        fit_axis(&p->y, s->len);
    }
    measure_setting(&p->x, s, p->words);
    arrange_points(p);
    if (p->plot.x != GN_PLOT_SETTING) {
        p->x = (struct axis){.from = p->x.from, .to = p->x.to};
        measure_metric(&p->x, s, p->plot.x);
        fit_axis(&p->x, s->len);
    }
}

/* Draws the lines that have a criterion last, so that no other line hides them. */
static void put_all_series(struct picture *p)
{
    for (int pass = 0; pass < 2; pass++) {
        for (size_t m = p->metrics_len; m-- > 0;) {
            if (gn_plot_has_limit(p->study, p->metrics[m]) != (pass == 1)) {
                continue;
            }
            measure_metric(&p->y, p->study, p->metrics[m]);
            for (size_t i = 0; i < p->series_len; i++) {
                put_series(p, m * p->series_len + i);
            }
        }
    }
}

static bool has_any_cross(const struct picture *p)
{
    bool found = false;

    for (size_t i = 0; i < p->study->len * p->metrics_len && !found; i++) {
        found = has_cross(p, i / p->metrics_len, p->metrics[i % p->metrics_len]);
    }
    return found;
}

void gn_plot_write_svg(FILE *file, const struct gn_study *s, struct gn_plot plot, enum gn_plot_size size)
{
    const double width = size == GN_PLOT_WIDE ? WIDTH : NARROW_WIDTH;
    struct picture p = {.file = file,
                        .study = s,
                        .plot = plot,
                        .width = width,
                        .right = width - RIGHT_MARGIN,
                        .indent = size == GN_PLOT_WIDE ? LEFT : 0,
                        .words = find_common_words(s),
                        .x = {.from = LEFT + PADDING, .to = width - RIGHT_MARGIN - PADDING},
                        .y = {.from = BOTTOM - PADDING, .to = TOP + PADDING}};
    const struct gn_study_counts counts = gn_study_count(s->points, s->len);
    const bool has_labels = plot.x != GN_PLOT_SETTING && s->varied_len > 0;
    char setting[GN_STUDY_LABEL_MAX] = "scenario", text[GN_STUDY_LABEL_MAX + 96U];

    if (s->varied_len > 0) {
        name_setting(setting, s, p.words);
    }
    measure_picture(&p);
    const size_t lines = p.series_len * p.metrics_len;
    const bool has_crosses = has_any_cross(&p);
    const double limits = LEGEND + (lines > 1U ? LINE_HEIGHT * (double)lines : 0),
                 names = limits + LINE_HEIGHT * (double)p.limits_len,
                 notes = names + LINE_HEIGHT * (double)(p.x.numbered + has_labels),
                 height = notes + (has_crosses ? LINE_HEIGHT : 0) + 10;
    (void)fprintf(
        file,
        "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"%g\" height=\"%g\" viewBox=\"0 0 %g %g\" role=\"img\" "
        "font-family=\"sans-serif\" font-size=\"12\" fill=\"#222\">\n<title>%s</title>"
        "<rect width=\"100%%\" height=\"100%%\" fill=\"#fff\"/>\n",
        width, height, width, height, gn_plot_label(text, s, plot.y));
    put_axes(&p, setting);
    put_category_names(&p, names);
    put_limits(&p, limits);
    put_all_series(&p);
    if (has_labels) {
        (void)snprintf(text, sizeof text, "Labels show %s", setting);
        put_text(file, p.indent, names, "start", text);
    }
    put_text(file, p.indent, notes, "start",
             counts.complete > s->len ? "Means with 95% confidence intervals"
                                      : "Too few runs for confidence intervals");
    if (has_crosses) {
        (void)snprintf(text, sizeof text, "Of %zu runs, %zu failed and %zu are missing", counts.runs, counts.failed,
                       counts.missing);
        if (p.limits_len > 0 && counts.complete == counts.runs) {
            (void)snprintf(text, sizeof text, "%s seed has missed the requirement",
                           size == GN_PLOT_WIDE ? "At least one" : "A");
        }
        put_cross(file, p.indent + 15, notes + LINE_HEIGHT - 4);
        put_text(file, p.indent + 38, notes + LINE_HEIGHT, "start", text);
    }
    (void)fputs("</svg>\n", file);
}
