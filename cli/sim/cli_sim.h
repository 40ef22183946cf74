/* cli/sim/cli_sim.h - `ghostnet sim ...`: the simulator on the command line.
 *
 * Life: constants and plain calls. Threads: the main one. Purity: none.
 *
 * Part of the program, not of the folder's library: only this folder and cli/main.c may know both the node and the
 * simulator. A file that comes later here calls those before:
 *
 *   common.c        options, interrupts, violations
 *   output.c        files that appear when they are whole
 *   scenario.c      scenarios by name and as files, `list`, `show`
 *   plan.c          plans as files
 *   ladder.c        ladders as files
 *   report.c        --report and --baseline; report_json.c
 *   pass.c          what a scenario demands of a run
 *   figures.c       what a run prints
 *   seeds.c         the figures of many runs
 *   threads.c       threads that share a simulation
 *   run.c           runs a simulation and tells its end
 *   gossip.c, kv.c, reach.c  the same for topics, for spaces, and for nodes that reach each other
 *   scenario_run.c  `run`
 *   replay.c, shrink.c, diff.c, sweep.c, merge.c, fork.c
 *   compare.c       two sweeps, or their results
 *   commands.c      the table of all
 */
#ifndef GN_CLI_SIM_CLI_SIM_H
#define GN_CLI_SIM_CLI_SIM_H

#include <jansson.h>
#include <limits.h>
#include <stdio.h>

#include "cli/args/cli.h"
#include "sim/replay/digest.h"
#include "sim/report/invariants.h"
#include "sim/run/plan.h"
#include "sim/run/sim.h"
#include "sim/world/latency.h"

extern const struct gn_cli_command gn_cli_sim_commands[]; /* ended by a name of NULL */

/* ---- common.c ---- */

/* SIGINT and SIGTERM are not delivered from now on but asked for, so that what there is so far is written. */
void gn_cli_sim_hold_interrupts(void);
bool gn_cli_sim_is_interrupted(void);
/* A whole number within limits; *out stays as it is when the option is not given. False: told. */
bool gn_cli_sim_parse_number(const struct gn_cli *cli, const char *name, uint64_t *out, uint64_t least, uint64_t most);
/* The option --memory. --timeout, which every command of the program has, is refused. False: told. */
bool gn_cli_sim_parse_limits(const struct gn_cli *cli, uint64_t *out);
/* The option --jobs, or one for each processor. False: told. */
bool gn_cli_sim_parse_jobs(const struct gn_cli *cli, uint64_t *out);
/* No option was given that only the scenarios of the DHT know. False: told. */
bool gn_cli_sim_has_no_dht_options(const struct gn_cli *cli, const char *scenario);
/* The first ones, to stderr. */
void gn_cli_sim_print_violations(const struct gn_sim_claims *c);
/* The member "invariants" of every report; NULL without memory. Gives it. */
json_t *gn_cli_sim_invariants_json(const struct gn_sim_claims *c);
/* Prints a document on a line; NULL: there was no memory for it. Gives the exit code. */
int gn_cli_sim_put_json(const json_t *document);

/* ---- output.c ---- */

/* A regular file is written beside its name and moved there when it is whole, so that one that was there before is
 * never half gone. Anything else (a pipe, a device) is written as it comes. */
struct gn_cli_sim_output {
    const char *path;    /* borrowed */
    FILE *file;          /* NULL: it is not open */
    char part[PATH_MAX]; /* what is written; empty: the path itself */
};

/* -1, or the exit code (told). */
int gn_cli_sim_open_output(struct gn_cli_sim_output *o, const char *path);
/* With GN_OK the file takes its place, after any error it is gone. Returns that error, or the one of closing. Nothing
 * happens when it is not open. */
enum gn_err gn_cli_sim_close_output(struct gn_cli_sim_output *o, enum gn_err err);

/* ---- threads.c ---- */

/* Threads for the shards of a world, as many as `size` with the one that runs it. */
struct gn_cli_sim_threads;
/* From --threads, or as many as are worth it. NULL: one is enough. False: the option was refused (told). */
bool gn_cli_sim_start_threads(const struct gn_cli *cli, struct gn_cli_sim_threads **out, uint32_t nodes);
/* Borrowed. NULL for NULL. */
const struct gn_world_threads *gn_cli_sim_threads_world(const struct gn_cli_sim_threads *c);
void gn_cli_sim_threads_free(struct gn_cli_sim_threads *c);

/* ---- run.c ---- */

/* A part of a run and what it took. */
struct gn_cli_sim_pace {
    gn_time_us virtual_us;
    gn_time_us took_us; /* of real time */
    gn_time_us cpu_us;  /* of processor time, of all threads */
    uint64_t events;
};

/* How a run ended. */
struct gn_cli_sim_outcome {
    struct gn_sim_report report;
    gn_time_us took;                 /* of real time, > 0 */
    struct gn_cli_sim_pace measured; /* the part behind joining, so far; all zero: it was not reached */
    enum gn_err err;
    bool interrupted;
    struct gn_scenario_pass pass; /* what the scenario demands; all zero: nothing */
};

/* Runs to the end, an error or Ctrl-C, with a progress line on a terminal; then prints report and violations. Gives -1,
 * or the exit code of what went wrong before or while that was done (told). */
int gn_cli_sim_execute(const struct gn_cli *cli, const struct gn_sim_options *options, struct gn_cli_sim_outcome *out);
/* Tells how the run ended; `plan` (may be NULL) repeats it. Gives the exit code. */
int gn_cli_sim_report_end(const struct gn_cli_sim_outcome *outcome, const char *plan);

/* ---- pass.c ---- */

#define GN_CLI_SIM_DEMANDS 6U
struct gn_cli_sim_demand {
    const char *name, *unit;
    double limit, value;
    bool at_least; /* else at most */
    bool met;
};
struct gn_cli_sim_demands {
    struct gn_cli_sim_demand list[GN_CLI_SIM_DEMANDS];
    size_t len;
};
/* Fills d with what was demanded of this run. */
void gn_cli_sim_demands(struct gn_cli_sim_demands *d, const struct gn_cli_sim_outcome *o);
/* NULL: the run passes. */
const struct gn_cli_sim_demand *gn_cli_sim_first_unmet(const struct gn_cli_sim_demands *d);
json_t *gn_cli_sim_demands_json(const struct gn_cli_sim_demands *d);
void gn_cli_sim_print_demands(const struct gn_cli_sim_demands *d);

/* ---- figures.c ---- */

void gn_cli_sim_print_figures(const struct gn_cli_sim_outcome *o);
/* The same as a document; NULL without memory. Gives it. */
json_t *gn_cli_sim_figures_json(const struct gn_cli_sim_outcome *o);

/* ---- seeds.c ---- */

enum gn_cli_sim_better {
    GN_CLI_SIM_LESS,
    GN_CLI_SIM_MORE,
    GN_CLI_SIM_NONE, /* less, and one more is never chance */
};
struct gn_cli_sim_figure {
    const char *name;             /* Name of the metric in JSON output. */
    const char *label;            /* Name of the metric in tables on the terminal. */
    const char *object, *name_in; /* where it is in a document */
    const char *whole;            /* it is told as a share of this, which may stand beside the object; NULL: as it is */
    const char *unit;             /* "%" without a whole: the document has a share of 1 */
    enum gn_cli_sim_better better;
};
#define GN_CLI_SIM_FIGURES 16U
extern const struct gn_cli_sim_figure gn_cli_sim_figures[GN_CLI_SIM_FIGURES];
/* False: the run has no such figure. */
bool gn_cli_sim_figure_of(const json_t *doc, const struct gn_cli_sim_figure *f, double *out);
/* Least, median and most of each. */
void gn_cli_sim_print_ranges(const json_t *docs);
/* Appends the documents of a file, one a line. -1, or the exit code (told). */
int gn_cli_sim_load_results(json_t *docs, const char *path);

/* ---- sweep.c ---- */

/* Runs the seeds that the options name and appends their documents, in order, instead of printing them. -1, or the exit
 * code (told). */
int gn_cli_sim_collect(struct gn_cli *cli, const char *scenario, json_t *docs);
/* The first figure of [pass] that the run did not show; NULL: all is well. */
const char *gn_cli_sim_unmet_demand(const json_t *doc);
/* A row for each document, with a line above. */
void gn_cli_sim_print_results(const json_t *docs);

/* ---- gossip.c ---- */

struct gn_gtrial_scenario;
/* `sim run` of a scenario of topics. Gives the exit code. */
int gn_cli_sim_gossip(struct gn_cli *cli, const struct gn_gtrial_scenario *scenario);

/* ---- kv.c ---- */

/* `sim run kv-history`. Gives the exit code. */
int gn_cli_sim_kv(struct gn_cli *cli);

/* ---- reach.c ---- */

/* `sim run home-files`. Gives the exit code. */
int gn_cli_sim_reach(struct gn_cli *cli);

/* ---- scenario.c ---- */

/* A scenario and what the files that it names hold. */
struct gn_cli_sim_input {
    struct gn_scenario scenario;
    struct gn_latency_matrix matrix; /* spots 0: there is none */
    struct gn_churn_trace trace;     /* places 0 and no steps: there is none */
};

/* One of topics or spaces: it has a world of its own, no knobs and no plans. */
bool gn_cli_sim_is_standalone(const char *name);
/* Fills in with a built-in scenario, or with that of a file (*.ini). -1, or the exit code (told).
 * gn_cli_sim_free_input in every case. */
int gn_cli_sim_load_scenario(struct gn_cli_sim_input *in, const char *name);
void gn_cli_sim_free_input(struct gn_cli_sim_input *in);
/* Reads a matrix of latencies. -1, or the exit code (told). */
int gn_cli_sim_load_matrix(struct gn_latency_matrix *out, const char *path);
int gn_cli_sim_list(struct gn_cli *cli);
int gn_cli_sim_show(struct gn_cli *cli);

/* ---- plan.c ---- */

/* The code that is simulated: version and fingerprint. */
const char *gn_cli_sim_build(void);
/* Reads a plan; gn_plan_fini is the caller's. -1, or the exit code (told): it cannot be read, is no plan, or is one of
 * another build and there is no --force. */
int gn_cli_sim_load_plan(const struct gn_cli *cli, struct gn_plan *out, const char *path);
/* Writes what the options stand for, and what came of it; outcome NULL: nothing yet. */
GN_MUST_CHECK enum gn_err gn_cli_sim_write_plan(FILE *file, const struct gn_sim_options *options,
                                                const struct gn_cli_sim_outcome *outcome);
/* Writes the plan of a failed run into the file `path`; when that is empty, into a new one of the current folder, whose
 * name it becomes. An empty path afterwards: it could not be written (told). */
void gn_cli_sim_keep_plan(char path[PATH_MAX], const struct gn_sim_options *options,
                          const struct gn_cli_sim_outcome *outcome);
/* The folder of --plans is there afterwards, and can be written to. -1, or the exit code (told). */
int gn_cli_sim_make_plan_folder(const char *folder);
/* The matrix of latencies, when the plan needs one: it does not hold it. -1, or the exit code (told);
 * gn_latency_matrix_free is the caller's. */
int gn_cli_sim_load_plan_matrix(const struct gn_cli *cli, struct gn_sim_options *options,
                                struct gn_latency_matrix *matrix, const char *plan);

/* ---- ladder.c ---- */

/* What --ladder and --events-of ask for. */
struct gn_cli_sim_digest {
    struct gn_cli_sim_output to; /* path NULL: nothing */
    struct gn_digest digest;
};

/* -1, or the exit code (told). gn_cli_sim_close_digest in every case. */
int gn_cli_sim_open_digest(const struct gn_cli *cli, struct gn_cli_sim_digest *out);
/* Writes the ladder; report NULL: there was no run. -1, or the exit code (told). */
int gn_cli_sim_close_digest(struct gn_cli_sim_digest *l, const struct gn_sim_report *report);
GN_MUST_CHECK enum gn_err gn_cli_sim_write_digest(FILE *file, struct gn_digest *l, const struct gn_sim_report *r);

/* ---- the other commands: each gives its exit code ---- */

int gn_cli_sim_run(struct gn_cli *cli);
int gn_cli_sim_replay(struct gn_cli *cli);
int gn_cli_sim_shrink(struct gn_cli *cli);
int gn_cli_sim_diff(struct gn_cli *cli);
int gn_cli_sim_sweep(struct gn_cli *cli);
int gn_cli_sim_fork(struct gn_cli *cli);
int gn_cli_sim_merge(struct gn_cli *cli);
int gn_cli_sim_compare(struct gn_cli *cli);
int gn_cli_sim_cities(struct gn_cli *cli);

#endif
