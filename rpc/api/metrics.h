/* rpc/api/metrics.h - the samples that the node reports for /metrics. */
#ifndef GN_RPC_API_METRICS_H
#define GN_RPC_API_METRICS_H

#include <stddef.h>
#include <stdint.h>

enum gn_api_metric_type { GN_API_COUNTER, GN_API_GAUGE, GN_API_HISTOGRAM };

struct gn_api_label {
    const char *name, *value;
};
/* What was measured, in steps: counts[i] of them were at most bounds[i], and more than the bound before. */
struct gn_api_histogram {
    const double *bounds;
    const uint64_t *counts;
    size_t len;
    uint64_t count; /* all, those above the last bound, too */
    double sum;
};

struct gn_api_metric {
    const char *name; /* "ghostnet_packets_total": [a-z_:][a-z0-9_:]*; all samples of a name come one after the other */
    const char *help; /* one sentence */
    enum gn_api_metric_type type;
    const char *label; /* NULL: none; else one label of this name */
    const char *label_value;
    double value;
    const struct gn_api_label *labels; /* more of them */
    size_t labels_len;
    const struct gn_api_histogram *histogram; /* of a HISTOGRAM, in place of `value`, and without labels */
};
typedef void (*gn_api_metric_fn)(void *data, const struct gn_api_metric *metric);

#endif
