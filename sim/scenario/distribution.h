/* sim/scenario/distribution.h - times of random length: exponential, Weibull, Pareto, fixed; drawn, written and read.
 *
 * Life: plain values; zeroed memory is "never". Threads: any. Purity: pure, integers only.
 */
#ifndef GN_SIM_SCENARIO_DISTRIBUTION_H
#define GN_SIM_SCENARIO_DISTRIBUTION_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/time.h"

#define GN_DISTRIBUTION_TEXT_MAX 96U
#define GN_DISTRIBUTION_MOST GN_HOURS(24 * 365) /* longer draws are cut to this */
#define GN_DISTRIBUTION_SCALE_MAX GN_HOURS(24 * 30)
#define GN_DISTRIBUTION_SHAPE_MIN 100U /* thousandths */
#define GN_DISTRIBUTION_SHAPE_MAX 10000U

enum gn_distribution_kind {
    GN_DISTRIBUTION_NEVER,
    GN_DISTRIBUTION_FIXED,
    GN_DISTRIBUTION_EXPONENTIAL,
    GN_DISTRIBUTION_WEIBULL,
    GN_DISTRIBUTION_PARETO
};

struct gn_distribution {
    enum gn_distribution_kind kind;
    uint32_t shape_milli; /* WEIBULL, PARETO */
    gn_time_us scale;     /* FIXED: itself; EXPONENTIAL: the mean; WEIBULL: the scale; PARETO: the least */
};

/* A time from a draw (sim/engine/draw.h): GN_TIME_NEVER for NEVER, else at most GN_DISTRIBUTION_MOST. */
gn_time_us gn_distribution_draw(const struct gn_distribution *s, uint64_t draw);
/* An exponential span with this median. */
struct gn_distribution gn_distribution_median(gn_time_us median);

/* "never", "fixed 10m", "exponential mean 1h", "exponential median 84s", "weibull shape 0.68 scale 14900s", "pareto
 * shape 1.5 least 10m". INVALID: anything else; *why says what is allowed. */
GN_MUST_CHECK enum gn_err gn_distribution_parse(struct gn_distribution *out, const char **why, const char *text,
                                                size_t len);
/* Writes it so that it parses back to the same. */
void gn_distribution_print(char out[GN_DISTRIBUTION_TEXT_MAX], const struct gn_distribution *s);

#endif
