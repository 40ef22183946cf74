/* cli/sim/report.h - `--report FILE` and `--baseline FILE` of the simulator: the files, opened before the run
 * begins.
 *
 * Life: gn_cli_sim_report_open .. gn_cli_sim_report_close; caller's memory. Threads: the main one. Purity: none.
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
    bool is_page; /* the document inside of a page that draws it; else it alone */
};

struct gn_cli_sim_report {
    struct gn_cli_sim_report_file files[GN_CLI_SIM_REPORTS];
    size_t files_len;
    struct gn_recorder *recorder; /* NULL: no report is wanted */
    json_t *baseline;             /* the document of another run, without its member "report"; NULL: none */
};

/* -1; or the exit code (told): a name that is neither HTML nor JSON, a file that cannot be written, a baseline that
 * cannot be read. gn_cli_sim_report_close is due in any case. */
int gn_cli_sim_report_open(struct gn_cli_sim_report *r, const struct gn_cli *cli);
/* Writes all of them. `document` is borrowed: that of --json. -1, or the exit code (told). */
int gn_cli_sim_report_write(struct gn_cli_sim_report *r, const struct gn_cli *cli, const struct gn_sim_options *options,
                            const struct gn_cli_sim_outcome *outcome, const json_t *document);
/* Files that were not written whole are removed. */
void gn_cli_sim_report_close(struct gn_cli_sim_report *r);

/* report_json.c: all that is recorded; gives it. NULL without memory. end: of the run. */
json_t *gn_cli_sim_report_json(const struct gn_recorder *r, gn_time_us end);

/* The page before and behind the document: sim/report/page/, put together by cmake/GnReport.cmake. */
extern const struct gn_slice gn_cli_sim_report_page[2];

#endif
