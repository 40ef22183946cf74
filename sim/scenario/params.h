/* sim/scenario/params.h - the name, type, limits and struct offset of each scenario setting. Private to
 * sim/scenario/. */
#ifndef GN_SIM_SCENARIO_PARAMS_H
#define GN_SIM_SCENARIO_PARAMS_H

#include <stddef.h>
#include <stdint.h>

#include "sim/scenario/scenario.h"
#include "sim/text/text.h"

enum gn_param_shape {
    GN_PARAM_NAME,          /* A single word. */
    GN_PARAM_TEXT,          /* The rest of the line. `most` is the buffer size, including the NUL. */
    GN_PARAM_COUNT,         /* An integer, stored as uint32_t. */
    GN_PARAM_WHOLE,         /* A whole percentage such as "30%", stored as uint32_t. */
    GN_PARAM_AMOUNT,        /* A whole percentage or a number of nodes, stored as struct gn_scenario_amount. */
    GN_PARAM_SHARE,         /* A percentage such as "1.5%", stored as uint32_t parts per million. */
    GN_PARAM_BYTES,         /* A size such as "32KiB", stored as uint32_t bytes. An optional keyword means 0. */
    GN_PARAM_RATE,          /* A rate such as "20Mbit", stored as uint32_t kbit/s. */
    GN_PARAM_TIME,          /* A duration, stored as gn_time_us. */
    GN_PARAM_TIME32,        /* A duration, stored as uint32_t microseconds. */
    GN_PARAM_SECONDS,       /* A duration, stored as uint32_t seconds. */
    GN_PARAM_SPAN,          /* A random duration, stored as struct gn_distribution. */
    GN_PARAM_WHEN,          /* A point in time, stored as struct gn_scenario_time. */
    GN_PARAM_YES,           /* "yes" or "no", stored as uint32_t. */
    GN_PARAM_CALM,          /* "yes" or "no", stored as bool. */
    GN_PARAM_CHOICE,        /* One of `words`, stored as a uint32_t index. */
    GN_PARAM_RECOVER,       /* A duration or "never", stored as gn_time_us. */
    GN_PARAM_LATENCY,       /* One of `words`, or the name of a latency table. */
    GN_PARAM_PRESET,        /* The name of a churn model, which replaces the whole struct gn_churn. */
    GN_PARAM_LIKE,          /* The name of a built-in scenario, which replaces the whole scenario. */
    GN_PARAM_AUTO,          /* A duration or "auto", stored as gn_time_us. */
    GN_PARAM_TURNOVER,      /* A churn rate such as "20%/h", stored as the equivalent exponential session length. */
    GN_PARAM_REGIONS,       /* A list of cities with percentages, stored in net.regions. */
    GN_PARAM_REGION,        /* A city from the list of regions, stored as a uint32_t index starting at 1. */
    GN_PARAM_PLACE,         /* Any city or site, stored as a uint32_t index starting at 1. */
    GN_PARAM_PER_S,         /* A rate such as "10/s", stored as uint32_t. */
    GN_PARAM_SHARE_PER_MIN, /* A rate such as "1.5%/min", stored as uint32_t parts per million. */
};

struct gn_param {
    const char *section;
    const char *name;
    enum gn_param_shape shape;
    size_t offset;
    uint64_t least, most;
    const char *const *words;
};

/* The section of the settings that only a group has. Their names are complete, such as "churn.crash". */
#define GN_PARAMS_OWN "group"

extern const struct gn_param gn_params[];
extern const size_t gn_params_len;

/* Initializes a scenario with the defaults, which are the settings of an empty file. */
void gn_params_begin(struct gn_scenario *s);
/* Writes a human-readable description of the values that setting `k` accepts. */
void gn_params_allowed(char *out, size_t cap, const struct gn_param *k);
/* Returns the reason why setting `k` has no effect in `s`, such as "without crash", or NULL if it has an effect. */
const char *gn_scenario_why_unused(const struct gn_scenario *s, const struct gn_param *k);
/* Returns true if a group can have its own value of setting `k`. */
bool gn_scenario_is_per_group(const struct gn_param *k);
bool gn_params_is_own(const struct gn_param *k);
#define GN_PARAMS_NAME_MAX 40U
/* Writes the name that setting `k` has in a group, such as "churn.rate", and returns `out`. */
const char *gn_params_name_in_group(char out[GN_PARAMS_NAME_MAX], const struct gn_param *k);
/* Returns true if whole nodes support only the default of setting `k`. */
bool gn_scenario_needs_testbed(const struct gn_param *k);
/* Writes the value of setting `k` as a scenario file would contain it. */
void gn_scenario_print_param(char out[GN_SCENARIO_PATH_MAX], const struct gn_scenario *s, const struct gn_param *k);
static inline const void *gn_params_at(const struct gn_scenario *s, const struct gn_param *k)
{
    return (const uint8_t *)s + k->offset;
}

#endif
