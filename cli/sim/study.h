/* cli/sim/study.h - the results of many runs, grouped into points. A point is one combination of --set values.
 *
 * Functions that return an int return -1 on success, and otherwise print an error and return the exit code.
 */
#ifndef GN_CLI_SIM_STUDY_H
#define GN_CLI_SIM_STUDY_H

#include "cli/sim/seeds.h"

#define GN_STUDY_POINTS_MAX 1024U
#define GN_STUDY_VARIED_MAX 10U /* Each varied setting at least doubles the number of points. */
#define GN_STUDY_LABEL_MAX 1024U
#define GN_STUDY_COUNTERS_MAX 64U /* The tables omit further counters. */

struct gn_study_point {
    json_t *set;      /* The arguments of --set, as an array of NAME=VALUE strings. */
    json_t *settings; /* The fields that all results of the point must share, such as "build". */
    json_t
        *criteria; /* The field "pass" of the first complete result, which has the names and the limits. May be NULL. */
    json_t *printed_warnings; /* The array of the warnings that were printed before the runs, or NULL. */
    json_t *cause;            /* The string that says why the first run that has died did so, or NULL. */
    struct gn_cli_sim_result *runs;
    size_t len, cap;
    uint64_t first_seed, last_seed; /* The range of seeds that the sweeps of these results were to run. */
    bool is_sharded; /* The results are the output of shards, so each absent seed counts as a missing run. */
};

/* A zeroed struct is an empty study. Only study.c changes the points. */
struct gn_study {
    bool keeps_json; /* Set this field before adding results, to keep their complete JSON. */
    struct gn_study_point *points;
    size_t len, cap;
    size_t planned_len;                 /* The number of points that the sweep was to run, or 0 if unknown. */
    size_t varied[GN_STUDY_VARIED_MAX]; /* The positions in `set` at which the points differ, in ascending order. */
    size_t varied_len;
    char groups[GN_POPULATION_MAX][GN_POPULATION_NAME_MAX]; /* The names of the groups of nodes in the results. */
    size_t groups_len;
    /* The names of the counters of the user's program. */
    char counters[GN_STUDY_COUNTERS_MAX][32];
    size_t counters_len;
};

/* The metrics of a study are numbered: first gn_cli_sim_figures for the whole network, and then for each group.
 * The counters have the numbers from GN_STUDY_FIRST_COUNTER on, and gn_study_metrics does not count them. */
#define GN_STUDY_FIRST_COUNTER ((size_t)(GN_POPULATION_MAX + 1U) * GN_CLI_SIM_FIGURES)
#define GN_STUDY_METRICS_MAX (GN_STUDY_FIRST_COUNTER + GN_STUDY_COUNTERS_MAX)
static inline size_t gn_study_metrics(const struct gn_study *s)
{
    return (s->groups_len + 1U) * GN_CLI_SIM_FIGURES;
}
const struct gn_cli_sim_figure *gn_study_figure(size_t metric);
/* Returns the index of a metric's group plus 1, or 0 for a metric of the whole network. */
static inline size_t gn_study_group_of(size_t metric)
{
    return metric < GN_STUDY_FIRST_COUNTER ? metric / GN_CLI_SIM_FIGURES : 0;
}
/* Stores the value of a metric in one run. Returns false if the run did not measure that metric. */
bool gn_study_get(const struct gn_cli_sim_result *r, double *out, size_t metric);
/* Returns the index of a group, or s->groups_len if no result has that group. */
size_t gn_study_find_group(const struct gn_study *s, struct gn_slice name);

void gn_study_fini(struct gn_study *s);
/* Appends a point without results. */
int gn_study_add_point(struct gn_study *s, json_t *set);
/* Appends a result to a point. Rejects a result whose settings differ from those of the point's other results. */
int gn_study_add(struct gn_study *s, size_t point, const json_t *doc);
/* Adds one line of a JSON Lines file to the point that it names. `path` and `number` are used in error messages. */
int gn_study_add_line(struct gn_study *s, struct gn_slice line, const char *path, size_t number);
/* Adds all results of a JSON Lines file. */
int gn_study_load(struct gn_study *s, const char *path);
/* Sorts the results by seed, and keeps one result per seed, preferably a complete one. Two complete results of a seed
 * must have the same trace hash. If `unique_in` names the source of the results, any repeated seed is an error. */
int gn_study_sort(struct gn_study *s, const char *unique_in);

/* These functions return NAME=VALUE and VALUE for the varied setting with index `varied`. */
const char *gn_study_change(const struct gn_study *s, const struct gn_study_point *p, size_t varied);
const char *gn_study_value(const struct gn_study *s, const struct gn_study_point *p, size_t varied);
/* Writes the name of a varied setting. */
void gn_study_name(const struct gn_study *s, char out[GN_STUDY_LABEL_MAX], size_t varied);
/* Writes the varied settings of a point from index `first` on, as in "overlay.k = 8, overlay.alpha = 3". */
void gn_study_label(const struct gn_study *s, char out[GN_STUDY_LABEL_MAX], const struct gn_study_point *p,
                    size_t first);

struct gn_study_counts {
    size_t runs, complete, aborted, failed, missing;
};
struct gn_study_counts gn_study_count(const struct gn_study_point *points, size_t len);
/* Collects one metric from the complete runs of a point, including the runs that failed. */
struct gn_cli_sim_samples gn_study_samples(const struct gn_study_point *p, size_t metric);
/* Returns true if any run has measured the metric. */
bool gn_study_has(const struct gn_study *s, size_t metric);

/* Prints an error for each point with failed or missing runs, and returns true if there is such a point. The errors
 * start with `source`, and those about failed runs end with `advice`. Both strings may be empty. */
bool gn_study_name_failures(const struct gn_study *s, const char *source, const char *advice);
/* Returns a new array with each distinct warning of the point's runs, and the number of runs that gave it. */
json_t *gn_study_warnings(const struct gn_study_point *p);
/* Prints those warnings for all points, except `printed_warnings`. They name `source`, which may be empty. */
void gn_study_print_warnings(const struct gn_study *s, const char *source);
/* Warns about the points and seeds that the sorted study lacks. The warnings name `source`, which may be empty. */
void gn_study_warn_of_gaps(const struct gn_study *s, const struct gn_cli *cli, const char *source);
/* Warns about each point whose runs equal those of an earlier point. */
void gn_study_warn_of_equal_points(const struct gn_study *s, const struct gn_cli *cli);

#endif
