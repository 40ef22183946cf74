/* cli/sim/summary.h - the tables of a study on the terminal, and its output files. */
#ifndef GN_CLI_SIM_SUMMARY_H
#define GN_CLI_SIM_SUMMARY_H

#include "cli/sim/plot.h"

/* Prints the sentence and the table of cli/sim/answer.h. */
void gn_summary_print_answer(const struct gn_study *s);
/* These functions print the header and one row of the table of seeds. */
void gn_summary_print_head(void);
void gn_summary_print_row(const struct gn_cli_sim_result *r);
/* Prints the minimum, median and maximum of each metric. */
void gn_summary_print_ranges(const struct gn_study *s, const struct gn_study_point *p);
/* Prints one row per point, with the mean and the 95% confidence interval of each metric. */
void gn_summary_print_means(const struct gn_study *s);

#define GN_SUMMARY_PLOTS_MAX 16U /* The maximum number of --plot options. */
enum { GN_SUMMARY_RUNS, GN_SUMMARY_MEANS, GN_SUMMARY_PAGE, GN_SUMMARY_SVG, GN_SUMMARY_OUTPUTS };

struct gn_summary_files {
    const char *scenario; /* Labels the CSV rows if no setting is varied. If NULL, the scenario's name is used. */
    char paths[GN_SUMMARY_OUTPUTS][PATH_MAX - 160]; /* The path of each output, or an empty string. */
    struct gn_cli_sim_output outputs[GN_SUMMARY_SVG];
    struct gn_plot plots[GN_SUMMARY_PLOTS_MAX];           /* The plots that --plot requests. */
    struct gn_slice plot_groups[GN_SUMMARY_PLOTS_MAX][2]; /* The groups that each --plot names for Y and X, if any. */
    size_t plots_len;
    bool in_study_folder; /* True if the outputs have their default paths in the folder of a sweep. */
    bool is_partial;      /* True if the sweep was interrupted, so that existing files must be kept. */
};

/* Returns true if an option names an output file or folder. */
bool gn_summary_is_requested(const struct gn_cli *cli);
/* Rejects a folder for a new sweep if `sim report` would overwrite a table or a page in that folder. */
int gn_summary_check_unused(const char *folder);
/* Opens the requested outputs. If none is requested and `folder` is not NULL, opens all outputs in that folder. Returns
 * -1 on success, or prints an error and returns the exit code. Call gn_summary_close in either case. */
int gn_summary_open(struct gn_summary_files *f, const struct gn_cli *cli, const char *folder);
/* Writes all outputs. Returns -1 on success, or prints an error and returns the exit code. */
int gn_summary_write(struct gn_summary_files *f, const struct gn_study *s);
/* Discards the files that were not written. */
void gn_summary_close(struct gn_summary_files *f);

#endif
