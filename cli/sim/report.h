/* cli/sim/report.h - the simulator options --report and --baseline.
 *
 * The files are opened before the run starts, so that a bad path is reported immediately.
 */
#ifndef GN_CLI_SIM_REPORT_H
#define GN_CLI_SIM_REPORT_H

#include <jansson.h>
#include <limits.h>
#include <stdio.h>

#include "base/slice.h"
#include "cli/args/cli.h"
#include "cli/sim/cli_sim.h"
#include "sim/report/recorder.h"

#define GN_CLI_SIM_REPORTS 4U

struct gn_cli_sim_report_file {
    struct gn_cli_sim_output to;
    bool is_page; /* True for an HTML report, and false for a JSON report. */
};

struct gn_cli_sim_report {
    struct gn_cli_sim_report_file files[GN_CLI_SIM_REPORTS];
    size_t files_len;
    struct gn_recorder *recorder; /* Collects data for the report. NULL if no report was requested. */
    json_t *baseline; /* The baseline run's JSON without its "report" field, or NULL if there is no baseline. */
};

/* Opens the report files and loads the baseline. Returns -1 on success, or prints an error and returns the exit
 * code. Call gn_cli_sim_report_close in either case. */
int gn_cli_sim_report_open(struct gn_cli_sim_report *r, const struct gn_cli *cli);
/* Writes all report files. `document` is the run's --json output and remains the caller's. Returns -1 on success, or
 * prints an error and returns the exit code. */
int gn_cli_sim_report_write(struct gn_cli_sim_report *r, const struct gn_cli *cli, const struct gn_sim_options *options,
                            const struct gn_cli_sim_outcome *outcome, const json_t *document);
/* Frees the report, and deletes any file that was not written completely. */
void gn_cli_sim_report_close(struct gn_cli_sim_report *r);

/* Returns the recorder's data as a new JSON object, or NULL if allocation fails. `end` is the virtual time at which
 * the run ended. */
json_t *gn_cli_sim_report_json(const struct gn_recorder *r, gn_time_us end);

/* The HTML before and after the embedded JSON. cmake/GnReport.cmake generates it from sim/report/page/. */
extern const struct gn_slice gn_cli_sim_report_page[2];
/* The style sheet within that HTML, which the report of a study also uses. */
extern const struct gn_slice gn_cli_sim_report_style;

#endif
