/* cli/sim/seeds.h - the outcome and the metrics of one run, and their means over many seeds. */
#ifndef GN_CLI_SIM_SEEDS_H
#define GN_CLI_SIM_SEEDS_H

#include "cli/sim/cli_sim.h"

enum gn_cli_sim_better {
    GN_CLI_SIM_LESS,
    GN_CLI_SIM_MORE,
    GN_CLI_SIM_NONE, /* Lower is better, and any difference is significant. */
};
struct gn_cli_sim_figure {
    const char *name;  /* Name of the metric in JSON output. */
    const char *label; /* Name of the metric in tables on the terminal. */
    /* Where the metric is in a JSON result: the name of the enclosing object (NULL for the top level) and the name
     * of the field. */
    const char *object, *name_in;
    /* Field that holds the denominator of a percentage, in `object` or at the top level. May be NULL. */
    const char *whole;
    const char *unit; /* Unit to print. With "%" and no denominator, the JSON value is a fraction of 1. */
    enum gn_cli_sim_better better;
    const char *criterion; /* The setting of [pass] that limits the metric, or NULL. */
};
#define GN_CLI_SIM_FIGURES 25U
/* A table has the metrics below the first bound for the network and all groups, then those below each further bound,
 * and then the rest. */
#define GN_CLI_SIM_FIRST_COLUMNS 21U
#define GN_CLI_SIM_SECOND_COLUMNS 23U
#define GN_CLI_SIM_THIRD_COLUMNS 24U
#define GN_CLI_SIM_COMPARED 20U /* `sim compare` does not judge the remaining metrics. */
extern const struct gn_cli_sim_figure gn_cli_sim_figures[GN_CLI_SIM_FIGURES];
/* The indexes of the metrics that the table of seeds and the answer of a study show. */
enum {
    GN_CLI_SIM_CORRECT = 0,
    GN_CLI_SIM_P95 = 2,
    GN_CLI_SIM_FOUND = 5,
    GN_CLI_SIM_READ_P50 = 6,
    GN_CLI_SIM_LOST = 7,
    GN_CLI_SIM_OK = 15,
    GN_CLI_SIM_OK_P95 = 17,
    GN_CLI_SIM_VIOLATED = 19,
    GN_CLI_SIM_READ_P95 = 21
};

enum gn_cli_sim_state {
    GN_CLI_SIM_FAILED, /* The run reached its end, but violated an invariant or a [pass] criterion. */
    GN_CLI_SIM_PASSED,
    GN_CLI_SIM_DIED,    /* The run stopped early, for example because it crashed or ran out of memory. */
    GN_CLI_SIM_MISSING, /* The run was interrupted, or has not started. */
};

/* The metrics of one group of nodes in one run. */
struct gn_cli_sim_group_metrics {
    bool has[GN_CLI_SIM_FIGURES];
    double values[GN_CLI_SIM_FIGURES];
};

/* The result of one [pass] criterion in one run. */
struct gn_cli_sim_criterion {
    bool is_measured, is_met;
    double value;
};

/* The result of one run. Only a complete run has a trace hash and metrics. */
struct gn_cli_sim_result {
    uint64_t seed;
    enum gn_cli_sim_state state;
    bool is_aborted; /* A violation, such as an exception, has ended a run of whole nodes early. */
    bool is_whole;
    char outcome[48];
    char trace_hash[GN_CLI_SIM_HASH_MAX];
    bool has[GN_CLI_SIM_FIGURES]; /* True for each metric that the run measured. */
    double values[GN_CLI_SIM_FIGURES];
    double events, wall_s, up;
    double lost;      /* The number of lost values, including those whose holders all crashed. */
    char *json;       /* The complete result, if the study that owns this struct keeps it. */
    json_t *warnings; /* The run's array of warnings, or NULL. Only a study sets this field, and owns it. */
    struct gn_cli_sim_group_metrics
        *groups; /* The metrics for the study's first `groups_len` groups. The study owns them. */
    size_t groups_len;
    /* The criteria of a complete run, in the order of the field "pass". Only a study sets this field, and owns it. */
    struct gn_cli_sim_criterion *criteria;
    size_t criteria_len;
    /* The values of the study's counters in a complete run of whole nodes, or NULL. The study owns them. */
    double *counters;
};

static inline bool gn_cli_sim_is_complete(const struct gn_cli_sim_result *r)
{
    return r->state == GN_CLI_SIM_PASSED || r->state == GN_CLI_SIM_FAILED;
}
static inline bool gn_cli_sim_has_failed(const struct gn_cli_sim_result *r)
{
    return r->state == GN_CLI_SIM_FAILED || r->state == GN_CLI_SIM_DIED;
}
/* Fills `out` from the JSON output of `sim run` or `sim sweep`. */
void gn_cli_sim_read_result(struct gn_cli_sim_result *out, const json_t *doc);
/* Fills `out` from one element of a result's "groups", which may be NULL. */
void gn_cli_sim_read_group(struct gn_cli_sim_group_metrics *out, const json_t *group);
/* Fills `out` from one element of a result's "pass". */
void gn_cli_sim_read_criterion(struct gn_cli_sim_criterion *out, const json_t *criterion);
/* Returns the string in the field `name`, or "" if `object` has no such string. */
const char *gn_cli_sim_text_at(const json_t *object, const char *name);

/* A zeroed struct has no samples. */
struct gn_cli_sim_samples {
    size_t len;
    double least, mean, most, sum;
    double squares; /* The sum of the squared deviations from the mean. */
};
enum gn_cli_sim_confidence { GN_CLI_SIM_95, GN_CLI_SIM_99 };

void gn_cli_sim_add_sample(struct gn_cli_sim_samples *s, double x);
/* Returns half the width of the confidence interval of the mean. Requires at least two samples. */
double gn_cli_sim_margin(const struct gn_cli_sim_samples *s, enum gn_cli_sim_confidence level);

#endif
