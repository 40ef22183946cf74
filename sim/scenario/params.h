/* sim/scenario/params.h - the knobs of a scenario: where each is in the struct, what it takes; for scenario_*.c only.
 *
 * Life: constants. Threads: any. Purity: pure.
 */
#ifndef GN_SIM_SCENARIO_PARAMS_H
#define GN_SIM_SCENARIO_PARAMS_H

#include <stddef.h>
#include <stdint.h>

#include "sim/scenario/scenario.h"
#include "sim/text/text.h"

enum gn_param_shape {
    GN_PARAM_NAME,    /* a word */
    GN_PARAM_TEXT,    /* the rest of the line; most: bytes with NUL */
    GN_PARAM_COUNT,   /* a whole number, uint32_t */
    GN_PARAM_WHOLE,   /* "30%": whole per cent, uint32_t */
    GN_PARAM_SHARE,   /* "1.5%": ppm, uint32_t */
    GN_PARAM_BYTES,   /* "32KiB", uint32_t */
    GN_PARAM_RATE,    /* "20Mbit": kbit a second, uint32_t */
    GN_PARAM_TIME,    /* gn_time_us */
    GN_PARAM_TIME32,  /* us, uint32_t */
    GN_PARAM_SECONDS, /* whole seconds, uint32_t */
    GN_PARAM_SPAN,    /* struct gn_distribution */
    GN_PARAM_WHEN,    /* struct gn_scenario_time */
    GN_PARAM_YES,     /* uint32_t, 0 or 1 */
    GN_PARAM_CALM,    /* bool */
    GN_PARAM_CHOICE,  /* one of words, uint32_t */
    GN_PARAM_RECOVER, /* gn_time_us, or "never" */
    GN_PARAM_LATENCY, /* one of words, or a file */
    GN_PARAM_PRESET,  /* struct gn_churn */
    GN_PARAM_LIKE,    /* the whole scenario */
    GN_PARAM_AUTO,    /* gn_time_us, or "auto" */
    GN_PARAM_REGIONS, /* cities with shares: net.regions */
    GN_PARAM_REGION,  /* one of these cities, uint32_t from 1; it must have been named */
};

struct gn_param {
    const char *section;
    const char *name;
    enum gn_param_shape shape;
    size_t offset;
    uint64_t least, most;
    const char *const *words;
};

extern const struct gn_param gn_params[];
extern const size_t gn_params_len;

/* A scenario of a file that names nothing. */
void gn_params_begin(struct gn_scenario *s);
/* Writes what the knob takes, in words. */
void gn_params_allowed(char *out, size_t cap, const struct gn_param *k);
static inline const void *gn_params_at(const struct gn_scenario *s, const struct gn_param *k)
{
    return (const uint8_t *)s + k->offset;
}

#endif
