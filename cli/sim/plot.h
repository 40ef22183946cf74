/* cli/sim/plot.h - draws the metrics of a study as SVG pictures, and as an HTML page. The caller checks the file for
 * errors. */
#ifndef GN_CLI_SIM_PLOT_H
#define GN_CLI_SIM_PLOT_H

#include "cli/sim/study.h"

#define GN_PLOT_NAME_MAX 72U
#define GN_PLOT_SETTING SIZE_MAX

/* A plot has one dot per point. A line joins the points that differ only in the first varied setting. */
struct gn_plot {
    size_t y; /* The number of a metric of the study. */
    size_t x; /* Another such number, or GN_PLOT_SETTING for the first varied setting. */
};

/* Writes a metric's name for options and files, such as "traffic-per-node" or "servers.traffic-per-node", and returns
 * `out`. */
const char *gn_plot_name(char out[GN_PLOT_NAME_MAX], const struct gn_study *s, size_t metric);
/* Writes a metric's label, such as "servers: traffic per node", and returns `out`. */
const char *gn_plot_label(char out[GN_PLOT_NAME_MAX], const struct gn_study *s, size_t metric);
/* Writes a metric's label with its unit, such as "traffic per node (B/s)", and returns `out`. */
const char *gn_plot_title(char out[GN_PLOT_NAME_MAX], const struct gn_study *s, size_t metric);
void gn_plot_write_svg(FILE *file, const struct gn_study *s, struct gn_plot plot);
void gn_plot_write_page(FILE *file, const struct gn_study *s, const struct gn_plot *plots, size_t len);

#endif
