/* sim/report/spread.h - a logarithmic histogram of durations, with 16 bins per doubling.
 *
 * A zeroed struct is an empty histogram. Histograms can be added bin by bin, so percentiles remain available after
 * time windows are merged. A percentile is interpolated within its bin, with an error of at most 3%.
 */
#ifndef GN_SIM_REPORT_SPREAD_H
#define GN_SIM_REPORT_SPREAD_H

#include <stdint.h>

#include "base/time.h"

#define GN_SPREAD_LEAST_BITS 10U /* All durations below 2^10 microseconds share the first bin. */
/* All durations from 2^24 microseconds (16.8 s) share the last bin. Operations time out after 10 s. */
#define GN_SPREAD_MOST_BITS 24U
#define GN_SPREAD_STEPS 16U
#define GN_SPREAD_CLASSES ((GN_SPREAD_MOST_BITS - GN_SPREAD_LEAST_BITS) * GN_SPREAD_STEPS + 2U)

struct gn_spread {
    uint64_t len;
    uint32_t count[GN_SPREAD_CLASSES];
};

void gn_spread_add(struct gn_spread *s, gn_time_us value);
void gn_spread_merge(struct gn_spread *s, const struct gn_spread *other);
/* Returns the lower bound of a bin in microseconds. For GN_SPREAD_CLASSES, returns the upper bound of the last bin. */
gn_time_us gn_spread_from(unsigned class);
/* Returns the duration that `permille` thousandths of the samples do not exceed, or 0 if the histogram is empty. */
gn_time_us gn_spread_at(const struct gn_spread *s, unsigned permille);

#endif
