/* cli/sim/cli_sim.h - the `ghostnet sim` commands and the helpers that they share.
 *
 * All functions run on the main thread. Many helpers return -1 on success, and otherwise print an error and return
 * the exit code for the command. Each file calls only the files that are listed above it.
 *
 *   common.c        options, interrupts and violations
 *   output.c        output files that are replaced atomically
 *   settings.c      the option --set, and the fields that identify a result
 *   program.c       finds and hashes the files of a user's program
 *   scenario.c      loads scenarios; `sim list` and `sim show`
 *   plan.c          reads and writes plan files
 *   digest.c        writes digest files (--ladder)
 *   raw_data.c      --operations and --copies
 *   report.c        --report and --baseline, with report_json.c
 *   pass.c          the pass criteria of a scenario
 *   verdict.c       decides whether a run has passed
 *   groups.c        prints the metrics of each group of nodes
 *   figures.c       prints the metrics of one run
 *   threads.c       the thread pool for the shards
 *   timeline.c      collects the events of whole nodes for the report
 *   whole.c         runs whole nodes in the program ghostnet-world
 *   run.c           runs a simulation and reports its outcome
 *   gossip.c, spaces.c, traversal.c   the scenarios for topics, spaces and NAT traversal
 *   scenario_run.c  `sim run`
 *   seeds.c         the outcome and the metrics of a finished run, and confidence intervals
 *   study.c         the results of many runs, grouped by their settings
 *   grid.c          the manifest of a sweep, which lists its settings and seeds
 *   study_folder.c  the folder of `sim sweep --out`
 *   runner.c        runs a sweep in child processes
 *   answer.c      the criteria that each combination of a study has met
 *   plot.c, study_page.c, summary.c   the plots, the HTML report, the tables and the CSV files of a study
 *   speculation.c   runs the shrinker's candidates in parallel
 *   replay.c, shrink.c, diff.c, sweep.c, merge.c, fork.c, compare.c   the commands; merge.c also has `sim report`
 *   commands.c      the command table and help texts
 */
#ifndef GN_CLI_SIM_CLI_SIM_H
#define GN_CLI_SIM_CLI_SIM_H

#include <jansson.h>
#include <limits.h>
#include <stdio.h>

#include "base/os_replace.h"
#include "cli/args/cli.h"
#include "sim/replay/digest.h"
#include "sim/report/invariants.h"
#include "sim/run/plan.h"
#include "sim/run/sim.h"
#include "sim/testbed/latency.h"

/* The `ghostnet sim` commands. The last row has a NULL name. */
extern const struct gn_cli_command gn_cli_sim_commands[];

/* ---- common.c ---- */

/* Blocks SIGINT and SIGTERM, so that a command can poll with gn_cli_sim_is_interrupted and still write partial
 * results. */
void gn_cli_sim_hold_interrupts(void);
bool gn_cli_sim_is_interrupted(void);
/* Parses the option `name` as an integer from `least` to `most`. Leaves *out unchanged if the option is absent.
 * Prints an error and returns false if the value is invalid. */
bool gn_cli_sim_parse_number(const struct gn_cli *cli, const char *name, uint64_t *out, uint64_t least, uint64_t most);
/* Parses --memory into *out, and rejects the global option --timeout. Prints an error and returns false on failure. */
bool gn_cli_sim_parse_limits(const struct gn_cli *cli, uint64_t *out);
/* Parses --fidelity. Leaves *out unchanged if the option is absent. Prints an error and returns false on failure. */
bool gn_cli_sim_parse_fidelity(const struct gn_cli *cli, uint32_t *out);
/* Parses --jobs, which defaults to the number of CPUs. Prints an error and returns false if the value is invalid. */
bool gn_cli_sim_parse_jobs(const struct gn_cli *cli, uint64_t *out);
/* Prints an error and returns false if an option was given that only DHT scenarios support. */
bool gn_cli_sim_has_no_dht_options(const struct gn_cli *cli, const char *scenario);
struct gn_cli_sim_input;
/* Adds a warning about a scenario. `source` is its file or line, which is printed but not stored, or NULL. */
__attribute__((format(printf, 3, 4))) void gn_cli_sim_add_warning(struct gn_cli_sim_input *in, const char *source,
                                                                  const char *format, ...);
/* Returns true if the JSON array `list` contains `text`. */
bool gn_cli_sim_has_text(const json_t *list, const char *text);
/* Adds the texts of the array `warnings`, which may be NULL, to the warnings of a result, unless it has them. */
void gn_cli_sim_merge_warnings(json_t *result, const json_t *warnings);
/* Prints the first invariant violations to stderr. */
void gn_cli_sim_print_violations(const struct gn_sim_claims *c);
/* Returns a new JSON object for the "invariants" field of a result, or NULL if allocation fails. */
json_t *gn_cli_sim_invariants_json(const struct gn_sim_claims *c);
/* Prints a JSON value on one line and returns the exit code. A NULL value is reported as an allocation failure. */
int gn_cli_sim_put_json(const json_t *document);

/* ---- output.c ---- */

/* An output file. A regular file is written under a temporary name and renamed when complete, so an existing file is
 * never left truncated. Pipes and devices are written directly. */
struct gn_cli_sim_output {
    const char *path;              /* The final path, which the caller owns. */
    FILE *file;                    /* The open stream, or NULL if the file is not open. */
    bool has_part;                 /* False if `path` is written directly. */
    struct gn_os_replacement part; /* The temporary file. `file` has a duplicate of its descriptor. */
    /* The owner sets this flag after an interruption. An existing file is then kept, and the output gets that file's
     * name with ".partial" before the extension. */
    bool is_partial;
};

/* Checks that the command's options name different output files, none of which is the file `input`. `input` may be
 * NULL. Returns -1 on success, or prints an error and returns the exit code. */
int gn_cli_sim_check_outputs(const struct gn_cli *cli, const char *input);
/* Opens an output file. Returns -1 on success, or prints an error and returns the exit code. */
int gn_cli_sim_open_output(struct gn_cli_sim_output *o, const char *path);
/* Closes an output file. If `err` is GN_OK, the file is renamed to its final path, and otherwise it is deleted.
 * Returns `err` or the error from closing. Does nothing if the file is not open. */
enum gn_err gn_cli_sim_close_output(struct gn_cli_sim_output *o, enum gn_err err);

/* ---- raw_data.c ---- */

/* The CSV files of --operations and --copies. */
struct gn_cli_sim_raw_data {
    struct gn_cli_sim_output operations, copies;
    enum gn_err operations_err, copies_err; /* The first write error of each file. */
    bool has_groups;                        /* True if the operations have the column "group". */
    struct gn_observer observer; /* Writes the rows. It points to this struct, which therefore must not be moved. */
};

/* Opens the requested files. Returns -1 on success, or prints an error and returns the exit code. Call
 * gn_cli_sim_close_raw_data in either case. */
int gn_cli_sim_open_raw_data(const struct gn_cli *cli, struct gn_cli_sim_raw_data *out, bool has_groups);
/* Closes the files, and discards them unless `has_run` is true. Returns -1 on success, or prints an error and returns
 * the exit code. */
int gn_cli_sim_close_raw_data(struct gn_cli_sim_raw_data *d, bool has_run, bool is_partial);

/* ---- threads.c ---- */

/* A thread pool that runs groups of simulated nodes in parallel. The calling thread acts as one of the workers. */
struct gn_cli_sim_threads;
/* Starts the threads requested by --threads, or a default number based on `nodes`. *out is NULL if only one thread
 * is used. Prints an error and returns false if the option is invalid. */
bool gn_cli_sim_start_threads(const struct gn_cli *cli, struct gn_cli_sim_threads **out, uint32_t nodes);
/* Returns the pool's interface for the simulator, or NULL if `c` is NULL. */
const struct gn_testbed_threads *gn_cli_sim_threads_testbed(const struct gn_cli_sim_threads *c);
void gn_cli_sim_threads_free(struct gn_cli_sim_threads *c);

/* ---- run.c ---- */

/* The virtual time, real time, CPU time and number of events of one phase of a run. */
struct gn_cli_sim_pace {
    gn_time_us virtual_us;
    gn_time_us took_us; /* Elapsed real time. */
    gn_time_us cpu_us;  /* CPU time of all threads together. */
    uint64_t events;
};

#define GN_CLI_SIM_WARNINGS 32U

/* The values that the programs of all machines have recorded under one name. */
struct gn_cli_sim_quantity {
    char name[GN_PLAN_NAME_MAX];
    bool is_counter; /* False for a gauge. */
    double sum, least, most;
};

/* The result of a run. */
struct gn_cli_sim_outcome {
    struct gn_sim_report report;
    gn_time_us took; /* Elapsed real time, which is positive once the run has started. */
    /* Time and events of the phase after all nodes had joined. All zero if the run did not reach that phase. */
    struct gn_cli_sim_pace measured;
    enum gn_err err;
    bool interrupted;
    bool has_one_way_churn;             /* The scenario has sessions, but no node returns or is replaced. */
    bool is_debugged;                   /* A program has reached a breakpoint, so the terminal is in use. */
    bool aborted;                       /* An exception or a crash has ended a run of whole nodes. */
    bool has_diverged;                  /* A replay that must repeat its recorded run has another trace hash. */
    const struct gn_scenario *scenario; /* The borrowed scenario with the pass criteria, or NULL for a replay. */
    const json_t *scenario_warnings; /* The borrowed array of the warnings that were printed before the run, or NULL. */
    /* The distinct warnings of a run of whole nodes. gn_cli_sim_figures_json adds those that follow from `report`. */
    char warnings[GN_CLI_SIM_WARNINGS][GN_SIM_FAILURE_TEXT];
    size_t warnings_len;
    struct gn_cli_sim_quantity quantities[GN_SIM_NAMES_MAX];
    size_t quantities_len;
    uint64_t relayed[GN_SIM_WHOLE_NODES_MAX]; /* The bytes that each whole node has relayed during the measurement. */
    /* Only whole nodes set these objects, which gn_cli_sim_execute frees. */
    json_t *timeline;       /* NULL without a recorder. */
    json_t *program_hashes; /* The files that the programs have read, or NULL outside a study. */
};

/* Runs a simulation until it ends, fails or is interrupted, and prints its metrics and violations. Shows progress on
 * a terminal. Returns -1 with the result in `out`, or prints an error and returns the exit code if setup or output
 * fails. `settings_hash` and the scenario's `warnings` are NULL for a replay. */
int gn_cli_sim_execute(const struct gn_cli *cli, const struct gn_sim_options *options, const char *settings_hash,
                       const json_t *warnings, struct gn_cli_sim_outcome *out);
/* Prints why a run failed, if it did, and returns the exit code. `plan` is the path of the run's plan file, or NULL. */
int gn_cli_sim_report_end(const struct gn_cli_sim_outcome *outcome, const char *plan);

/* Returns the reason why a run stopped before its end, or NULL if the run is complete. */
static inline const char *gn_cli_sim_ended_early(const struct gn_cli_sim_outcome *o)
{
    return o->interrupted ? "interrupted" : o->err != GN_OK ? gn_err_text(o->err) : o->aborted ? "aborted" : NULL;
}

/* ---- whole.c ---- */

/* Receives the results of a run after each virtual second, and returns false to stop the run. */
typedef bool (*gn_cli_sim_tick_fn)(void *ctx, const struct gn_sim_report *r);
/* Runs whole nodes, and fills `out`. If `cli` is NULL, the workload's output is discarded. Returns -1 on success, or
 * prints an error and returns the exit code. `tick` may be NULL. */
int gn_cli_sim_run_whole(const struct gn_cli *cli, struct gn_cli_sim_outcome *out, const struct gn_sim_options *options,
                         gn_cli_sim_tick_fn tick, void *ctx);

/* ---- pass.c ---- */

#define GN_CLI_SIM_NOT_MEASURED 1e12 /* The value of a metric without samples, which exceeds every maximum. */
#define GN_CLI_SIM_DEMANDS (12U * GN_POPULATION_MAX)
#define GN_CLI_SIM_IMPLIED ", implied by the latency limit"
struct gn_cli_sim_demand {
    char name[GN_POPULATION_NAME_MAX + 16U]; /* A group's criterion has the form "GROUP.NAME". */
    const char *unit;
    double limit, value;
    bool at_least; /* True if `limit` is a minimum, and false if it is a maximum. */
    bool met;
    bool is_implied; /* True for a share that the scenario does not state. Such criteria are last. */
    bool measured;   /* False if the run had nothing to measure. The criterion is then not met. */
    char counts[96]; /* Names the set of which `value` is a percentage, or is empty. */
};
struct gn_cli_sim_demands {
    struct gn_cli_sim_demand list[GN_CLI_SIM_DEMANDS];
    size_t len;
};
/* Evaluates the scenario's pass criteria for a run, and stores the results in `d`. */
void gn_cli_sim_demands(struct gn_cli_sim_demands *d, const struct gn_cli_sim_outcome *o);
/* Returns the first criterion that was not met, or NULL if the run passed. */
const struct gn_cli_sim_demand *gn_cli_sim_first_unmet(const struct gn_cli_sim_demands *d);
json_t *gn_cli_sim_demands_json(const struct gn_cli_sim_demands *d);
void gn_cli_sim_print_demands(const struct gn_cli_sim_demands *d);
/* Returns the number of decimals, at least `least`, with which `value` stays on its side of the limit. */
int gn_cli_sim_decimals(double value, double limit, bool is_minimum, int least);
#define GN_CLI_SIM_VALUE_MAX 48U
/* Writes the value of a criterion with its unit, or "not measured", and returns `out`. */
const char *gn_cli_sim_show_value(char out[GN_CLI_SIM_VALUE_MAX], const struct gn_cli_sim_demand *d);

/* ---- verdict.c ---- */

/* Returns a new JSON object for the field "verdict" of a result, or NULL if allocation fails. */
json_t *gn_cli_sim_verdict_json(const struct gn_cli_sim_outcome *o);
void gn_cli_sim_print_verdict(const json_t *verdict);

/* ---- groups.c ---- */

void gn_cli_sim_print_groups(const struct gn_sim_report *r);
/* Returns the group of the only node that other nodes can reach, if the run has neither stopped nor isolated that node.
 * Otherwise returns NULL. */
const char *gn_cli_sim_find_untested_server(const struct gn_cli_sim_outcome *o);
/* Adds the field "groups" to the result of a run that has groups. Returns false if allocation fails. */
bool gn_cli_sim_add_groups(json_t *document, const struct gn_sim_report *r);

/* ---- figures.c ---- */

void gn_cli_sim_print_figures(const struct gn_cli_sim_outcome *o);
/* Returns the metrics of a run as a new JSON object, or NULL if allocation fails. */
json_t *gn_cli_sim_figures_json(const struct gn_cli_sim_outcome *o);

/* ---- settings.c ---- */

/* Stores the arguments of all --set options in `out`, and returns their number. */
size_t gn_cli_sim_changes(const struct gn_cli *cli, const char *out[GN_CLI_GIVEN_MAX]);
#define GN_CLI_SIM_HASH_MAX 17U
/* Writes a hash of `bytes` as 16 hexadecimal digits. */
void gn_cli_sim_hash(char out[GN_CLI_SIM_HASH_MAX], struct gn_slice bytes);
/* Adds the fields "set", "settings_hash", "ended_early" and "not_measured" to the JSON result of a run. A NULL argument
 * omits its field. */
void gn_cli_sim_label_result(json_t *document, const struct gn_cli *cli, const char *settings_hash,
                             const char *ended_early);

/* ---- scenario.c ---- */

/* A latency table, a trace or a program. The path is empty if the scenario has no such file. */
struct gn_cli_sim_source {
    char path[PATH_MAX];
    char name[GN_CLI_SIM_HASH_MAX + 4U]; /* A file name that depends only on the contents. */
};
#define GN_CLI_SIM_SOURCE_MAX ((size_t)256 << 20U)

/* A scenario, together with the contents of the files that it refers to. */
struct gn_cli_sim_input {
    struct gn_scenario scenario;
    struct gn_latency_matrix matrix; /* The latency table. `spots` is 0 if the scenario has none. */
    struct gn_churn_trace trace;     /* The churn trace, which is empty if the scenario has none. */
    struct gn_cli_sim_source matrix_source, trace_source, program_source;
    /* In a study, the path of the program below inputs/, and an object that maps such paths to the files to copy. */
    char program_copy[GN_PLAN_PATH_MAX];
    json_t *program_files;
    json_t *program_hashes;  /* In a study, maps the files of the program's folder to their current hashes. */
    json_t *warnings;        /* An object whose keys are the warnings about the scenario. May be NULL. */
    json_t *stored_warnings; /* An array of the same warnings without paths, for the result. May be NULL. */
};

/* Returns true for the space and NAT traversal scenarios, which have their own models and no settings or plans. */
bool gn_cli_sim_is_standalone(const char *name);
/* Loads a built-in scenario or an .ini file, and applies --set. Returns -1 on success, or prints an error and returns
 * the exit code. Call gn_cli_sim_free_input in either case. */
int gn_cli_sim_load_scenario(const struct gn_cli *cli, struct gn_cli_sim_input *in, const char *name);
void gn_cli_sim_free_input(struct gn_cli_sim_input *in);
void gn_cli_sim_print_warnings(json_t *warnings);
/* Loads a latency table. Returns -1 on success, or prints an error and returns the exit code. */
int gn_cli_sim_load_matrix(struct gn_latency_matrix *out, const char *path);
int gn_cli_sim_list(struct gn_cli *cli);
int gn_cli_sim_show(struct gn_cli *cli);

/* ---- plan.c ---- */

/* Returns the build id, which consists of the version and a fingerprint of the simulated code. */
const char *gn_cli_sim_build(void);
/* Loads a plan, which the caller must free with gn_plan_fini. A plan from a different build is rejected without
 * --force, and --program replaces the plan's program. Returns -1 on success, or prints an error and returns the exit
 * code. */
int gn_cli_sim_load_plan(const struct gn_cli *cli, struct gn_plan *out, const char *path);
/* Writes the plan for these options to `file`, including the run's result unless `outcome` is NULL. */
GN_MUST_CHECK enum gn_err gn_cli_sim_write_plan(FILE *file, const struct gn_sim_options *options,
                                                const struct gn_cli_sim_outcome *outcome);
/* Saves the plan of a failed run to `path`. If `path` is empty, creates a new file in the current folder and stores
 * its name in `path`. On failure, prints an error and clears `path`. */
void gn_cli_sim_keep_plan(char path[PATH_MAX], const struct gn_sim_options *options,
                          const struct gn_cli_sim_outcome *outcome);
/* Creates the --plans folder if needed and checks that it is writable. Returns -1 on success, or prints an error and
 * returns the exit code. */
int gn_cli_sim_make_plan_folder(const char *folder);
/* Loads the --latency table if the plan needs one, because plans do not contain the table. The caller must call
 * gn_latency_matrix_free. Returns -1 on success, or prints an error and returns the exit code. */
int gn_cli_sim_load_plan_matrix(const struct gn_cli *cli, struct gn_sim_options *options,
                                struct gn_latency_matrix *matrix, const char *plan);

/* ---- digest.c ---- */

/* The digest that --ladder and --events-of request, and its output file. */
struct gn_cli_sim_digest {
    struct gn_cli_sim_output to; /* The digest's output file. Its path is NULL if no digest was requested. */
    struct gn_digest digest;
};

/* Parses the digest options and opens the file. Returns -1 on success, or prints an error and returns the exit code.
 * Call gn_cli_sim_close_digest in either case. */
int gn_cli_sim_open_digest(const struct gn_cli *cli, struct gn_cli_sim_digest *out);
/* Writes and frees the digest. If `report` is NULL, no run took place and the file is discarded. Returns -1 on
 * success, or prints an error and returns the exit code. */
int gn_cli_sim_close_digest(struct gn_cli_sim_digest *l, const struct gn_sim_report *report);
GN_MUST_CHECK enum gn_err gn_cli_sim_write_digest(FILE *file, struct gn_digest *l, const struct gn_sim_report *r);

/* ---- Commands, each of which returns its exit code ---- */

int gn_cli_sim_run(struct gn_cli *cli);
int gn_cli_sim_replay(struct gn_cli *cli);
int gn_cli_sim_shrink(struct gn_cli *cli);
int gn_cli_sim_diff(struct gn_cli *cli);
int gn_cli_sim_sweep(struct gn_cli *cli);
int gn_cli_sim_fork(struct gn_cli *cli);
int gn_cli_sim_merge(struct gn_cli *cli);
int gn_cli_sim_report_study(struct gn_cli *cli);
int gn_cli_sim_compare(struct gn_cli *cli);
int gn_cli_sim_cities(struct gn_cli *cli);

#endif
