/* sim/report/series.h - time series of a run, in about 800 kB regardless of the run's duration.
 *
 * Each series has at most GN_SERIES_WINDOWS time windows. When time passes the last window, adjacent windows are
 * merged and become twice as wide. Every series is a sum, and a mean is computed as the ratio of two series, so
 * merging only lowers the resolution.
 */
#ifndef GN_SIM_REPORT_SERIES_H
#define GN_SIM_REPORT_SERIES_H

#include <stdint.h>

#include "base/time.h"
#include "sim/report/group_stats.h"
#include "sim/report/spread.h"

#define GN_SERIES_WINDOWS 240U
/* Number of per-method time series, one for each DHT query method. Index 0 collects unknown methods. */
#define GN_SERIES_METHODS 16U
/* Number of per-purpose time series, one for each value of enum gn_query_why. The last index collects unknown
 * purposes. */
#define GN_SERIES_WHYS 16U

/* Each group has its running nodes, its bytes, and four series each for its lookups, gets and measured operations. */
#define GN_SERIES_PER_GROUP 14U

enum gn_series_line {
    GN_SERIES_TICKS, /* Number of virtual seconds that were sampled. */
    /* Sum of the number of joined nodes over the sampled seconds. Divide by GN_SERIES_TICKS for the mean. */
    GN_SERIES_UP,
    GN_SERIES_STARTS,      /* Nodes that started. */
    GN_SERIES_CRASHES,     /* Nodes that crashed or shut down. */
    GN_SERIES_LOOKUPS,     /* Lookups that finished and were scored. */
    GN_SERIES_RIGHT,       /* Lookups that found the closest node. */
    GN_SERIES_PUTS,        /* Puts started. */
    GN_SERIES_STORED,      /* Puts acknowledged. */
    GN_SERIES_READS,       /* Reads started. */
    GN_SERIES_READS_ENDED, /* Reads that finished before their node stopped. */
    GN_SERIES_READS_FOUND, /* Reads that found the value. */
    GN_SERIES_LOST,        /* Values detected as lost. */
    GN_SERIES_CONTACTS,    /* Contacts in the sampled routing tables. */
    GN_SERIES_DEAD,        /* Sampled contacts whose node is down. */
    GN_SERIES_DROPPED,     /* Packets lost in transit. */
    GN_SERIES_CUT,         /* Packets blocked by a partition. */
    GN_SERIES_VIOLATED,    /* Failed invariant checks. */
    GN_SERIES_FAULTS,      /* Clock, disk and NAT faults of individual nodes. */
    GN_SERIES_PACKETS,     /* Start of a block of series that count the packets sent, one series per query method. */
    GN_SERIES_BYTES = GN_SERIES_PACKETS + GN_SERIES_METHODS,
    /* Start of a block of series that count the bytes sent, one series per query purpose. */
    GN_SERIES_FOR = GN_SERIES_BYTES + GN_SERIES_METHODS,
    GN_SERIES_GROUPS = GN_SERIES_FOR + GN_SERIES_WHYS, /* Start of the series of the groups. */
    GN_SERIES_LINES = GN_SERIES_GROUPS + GN_POPULATION_MAX * GN_SERIES_PER_GROUP, /* Total number of series. */
};

struct gn_series {
    gn_time_us width; /* Current duration of one window. */
    uint32_t len;     /* Number of windows in use. */
    uint64_t sum[GN_SERIES_LINES][GN_SERIES_WINDOWS];
    struct gn_spread latency[GN_SERIES_WINDOWS]; /* Latency histogram of the lookups that finished in each window. */
};

/* Initializes empty series. `width` is the initial duration of a window and must be positive. */
void gn_series_init(struct gn_series *s, gn_time_us width);
/* Adds `value` to the series `line`, in the window that contains the time `at` since the start of the run. */
void gn_series_add(struct gn_series *s, unsigned line, gn_time_us at, uint64_t value);
void gn_series_add_latency(struct gn_series *s, gn_time_us at, gn_time_us latency);
/* Buffer size for the name of a series, such as "bytes.FIND_NODE" or "bytes_for.refresh". */
#define GN_SERIES_NAME 48U
void gn_series_name(char out[GN_SERIES_NAME], unsigned line);
uint64_t gn_series_total(const struct gn_series *s, unsigned line);

#endif
