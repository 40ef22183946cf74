/* rpc/api/metrics.h - the samples that the node reports for /metrics. */
#ifndef GN_RPC_API_METRICS_H
#define GN_RPC_API_METRICS_H

#include <stddef.h>
#include <stdint.h>

enum gn_api_metric_type { GN_API_COUNTER, GN_API_GAUGE, GN_API_HISTOGRAM };

struct gn_api_label {
    const char *name, *value;
};
/* A histogram. counts[i] is the number of observations above bounds[i - 1] and at most bounds[i]. */
struct gn_api_histogram {
    const double *bounds;
    const uint64_t *counts;
    size_t len;
    uint64_t count; /* All observations, including those above the last bound. */
    double sum;
};

struct gn_api_metric {
    const char *name; /* A Prometheus metric name. Samples with the same name must be emitted consecutively. */
    const char *help; /* The HELP text. */
    enum gn_api_metric_type type;
    const char *label; /* The name of the first label, or NULL. */
    const char *label_value;
    double value;
    const struct gn_api_label *labels; /* Additional labels. */
    size_t labels_len;
    const struct gn_api_histogram *histogram; /* Replaces `value` for GN_API_HISTOGRAM. Histograms have no labels. */
};
typedef void (*gn_api_metric_fn)(void *data, const struct gn_api_metric *metric);

#endif
