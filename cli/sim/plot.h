/* cli/sim/plot.h - draws the metrics of a study as SVG pictures. The caller checks the file for errors. */
#ifndef GN_CLI_SIM_PLOT_H
#define GN_CLI_SIM_PLOT_H

#include "cli/sim/study.h"

#define GN_PLOT_NAME_MAX 72U
#define GN_PLOT_SETTING SIZE_MAX

/* A plot has one dot per point. A line joins the points that differ only in the first varied setting. */
struct gn_plot {
    size_t y;      /* The number of a metric of the study. */
    size_t x;      /* Another such number, or GN_PLOT_SETTING for the first varied setting. */
    bool by_group; /* `y` is a metric of the whole network, and the plot has the lines of gn_plot_list_lines. */
};

#define GN_PLOT_LINES_MAX (GN_POPULATION_MAX + 1U)
/* Writes the metrics with which the whole network and the groups have measured one of gn_cli_sim_figures, and returns
 * their number. If only one group has the figure, the whole network is omitted, because its values are the same. */
size_t gn_plot_list_lines(size_t out[GN_PLOT_LINES_MAX], const struct gn_study *s, size_t figure);
/* Returns true if any point has a criterion for the metric. */
bool gn_plot_has_limit(const struct gn_study *s, size_t metric);
/* Returns the name of a metric's group, or "all nodes". */
const char *gn_plot_group(const struct gn_study *s, size_t metric);
/* Writes text for HTML or SVG. */
void gn_plot_put_escaped(FILE *file, const char *text);

/* Writes a metric's name for options and files, such as "traffic-per-node" or "servers.traffic-per-node", and returns
 * `out`. */
const char *gn_plot_name(char out[GN_PLOT_NAME_MAX], const struct gn_study *s, size_t metric);
/* Writes a metric's label, such as "servers: traffic per node", and returns `out`. */
const char *gn_plot_label(char out[GN_PLOT_NAME_MAX], const struct gn_study *s, size_t metric);
/* Writes a metric's label with its unit, such as "traffic per node (B/s)", and returns `out`. */
const char *gn_plot_title(char out[GN_PLOT_NAME_MAX], const struct gn_study *s, size_t metric);
enum gn_plot_size { GN_PLOT_WIDE, GN_PLOT_NARROW }; /* A narrow picture fits a phone without shrinking its text. */
/* The picture has its own colours, and classes with which the report's style sheet replaces those colours. */
void gn_plot_write_svg(FILE *file, const struct gn_study *s, struct gn_plot plot, enum gn_plot_size size);

#endif
