/* base/os_process_metrics.h - reports the resource usage of this process under the standard Prometheus names, so that
 * generic dashboards work. */
#ifndef GN_BASE_OS_PROCESS_METRICS_H
#define GN_BASE_OS_PROCESS_METRICS_H

#include <stddef.h>

#define GN_PROCESS_METRICS_MAX 5U

struct gn_process_metric {
    const char *name, *help;
    bool is_counter; /* Otherwise, the metric is a gauge. */
    double value;
};

/* Fills `out`, and returns the number of metrics. A gauge that the system does not report is omitted. */
size_t gn_os_process_metrics(struct gn_process_metric out[GN_PROCESS_METRICS_MAX]);

#endif
