/* cli/sim/grid.h - the runs of a sweep, which are each combination of --set values with each seed.
 *
 * The runs are numbered from 0, point by point. Functions that return an int return -1 on success, and otherwise print
 * an error and return the exit code.
 */
#ifndef GN_CLI_SIM_GRID_H
#define GN_CLI_SIM_GRID_H

#include "cli/sim/study.h"

#define GN_GRID_FORMAT 1
#define GN_GRID_SEEDS_MAX 1000000U

/* The options of `sim run`, other than --set, that change the result of a run. */
#define GN_GRID_OPTIONS 4U
extern const char *const gn_grid_options[GN_GRID_OPTIONS];
/* Returns the name of a given option that a manifest records, or NULL. */
const char *gn_grid_given_option(const struct gn_cli *cli);

struct gn_grid {
    json_t *manifest; /* docs/reference/simulator.md describes the fields. The next fields point into the manifest. */
    const char *build, *name;
    json_t *options, *points;
    bool has_file;  /* False for the models that have no scenario files. */
    bool has_plans; /* True for a DHT scenario. */
    uint64_t first_seed, seeds, runs;
    char hash[GN_CLI_SIM_HASH_MAX]; /* Identifies the build and all points. */
    /* Only gn_grid_make sets the remaining fields. */
    const char *scenario; /* The scenario as the command line names it. */
    json_t *texts;        /* Maps the file name of each resolved scenario to its text. */
    json_t *sources;      /* Maps the names of the input files to their paths. */
    json_t *programs;     /* An array with the `set` and the `program_hashes` of each point that has a program. */
    size_t distinct_len;  /* The number of different points. A --set option may repeat a value. */
};

/* Creates the grid of a command line. Checks every point as `sim run` would, and prints each warning once. Call
 * gn_grid_fini in any case. */
int gn_grid_make(struct gn_grid *g, const struct gn_cli *cli, const char *scenario);
/* Takes `manifest`, and fills the zeroed grid `g` from it. Returns false if the manifest is invalid. Call gn_grid_fini
 * in either case. */
bool gn_grid_parse(struct gn_grid *g, json_t *manifest);
/* Reorders the points of `g`, so that the points of `stored` keep their numbers. Returns NULL, or names the part in
 * which `g` does not include `stored`. */
const char *gn_grid_extend(struct gn_grid *g, const struct gn_grid *stored);
void gn_grid_fini(struct gn_grid *g);

static inline size_t gn_grid_point(const struct gn_grid *g, uint64_t run)
{
    return (size_t)(run / g->seeds);
}
static inline uint64_t gn_grid_seed(const struct gn_grid *g, uint64_t run)
{
    return g->first_seed + run % g->seeds;
}
json_t *gn_grid_set(const struct gn_grid *g, uint64_t run);
const char *gn_grid_settings_hash(const struct gn_grid *g, uint64_t run);
/* Returns the array of the warnings about a run's scenario, or NULL. A resolved scenario no longer causes all of them.
 */
json_t *gn_grid_warnings(const struct gn_grid *g, uint64_t run);
/* Returns a new object with the fields that identify a run in its result, or NULL if allocation fails. */
json_t *gn_grid_identify(const struct gn_grid *g, uint64_t run);
/* Returns true if `doc` is a result with the build, the settings and the seed of a run. */
bool gn_grid_matches(const struct gn_grid *g, uint64_t run, const json_t *doc);
/* Adds all points to an empty study. */
int gn_grid_add_points(const struct gn_grid *g, struct gn_study *study);

#endif
