/* sim/scenario/distribution.h - random durations with a fixed, exponential, Weibull, Pareto or log-normal law.
 *
 * A zeroed struct gn_distribution means "never". Only integer arithmetic is used.
 */
#ifndef GN_SIM_SCENARIO_DISTRIBUTION_H
#define GN_SIM_SCENARIO_DISTRIBUTION_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/time.h"

#define GN_DISTRIBUTION_TEXT_MAX 96U
#define GN_DISTRIBUTION_MOST GN_HOURS(24 * 365) /* Longer random durations are capped at this value. */
#define GN_DISTRIBUTION_SCALE_MAX GN_HOURS(24 * 30)
#define GN_DISTRIBUTION_SHAPE_MIN 100U /* Shape parameters are given in thousandths. */
#define GN_DISTRIBUTION_SHAPE_MAX 10000U

enum gn_distribution_kind {
    GN_DISTRIBUTION_NEVER,
    GN_DISTRIBUTION_FIXED,
    GN_DISTRIBUTION_EXPONENTIAL,
    GN_DISTRIBUTION_WEIBULL,
    GN_DISTRIBUTION_PARETO,
    GN_DISTRIBUTION_LOGNORMAL
};

struct gn_distribution {
    enum gn_distribution_kind kind;
    uint32_t shape_milli; /* The Weibull or Pareto shape, or the log-normal sigma, in thousandths. */
    gn_time_us scale;     /* The fixed time, exponential mean, Weibull scale, Pareto minimum or log-normal median. */
};

/* Maps a random number to a duration of at most GN_DISTRIBUTION_MOST. Returns GN_TIME_NEVER for the distribution
 * "never". */
gn_time_us gn_distribution_draw(const struct gn_distribution *s, uint64_t draw);
/* Returns the exponential distribution with this median. */
struct gn_distribution gn_distribution_median(gn_time_us median);

/* Parses "never", "fixed 10m", "exponential mean 1h", "exponential median 84s", "weibull shape 0.68 scale 14900s",
 * "pareto shape 1.5 least 10m" or "lognormal sigma 1.5 median 30m". For other text, returns GN_E_INVALID and points
 * *why to a description of the allowed forms. */
GN_MUST_CHECK enum gn_err gn_distribution_parse(struct gn_distribution *out, const char **why, const char *text,
                                                size_t len);
/* Formats a distribution so that gn_distribution_parse returns the same value. */
void gn_distribution_print(char out[GN_DISTRIBUTION_TEXT_MAX], const struct gn_distribution *s);

#endif
