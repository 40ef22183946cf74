/* transport/http/middleware/server_metrics.h - prints the metrics of a server and of its process for Prometheus. */
#ifndef GN_TRANSPORT_HTTP_MIDDLEWARE_SERVER_METRICS_H
#define GN_TRANSPORT_HTTP_MIDDLEWARE_SERVER_METRICS_H

#include "base/buffer.h"
#include "base/os_process_metrics.h"
#include "transport/http/traffic.h"

struct gn_server_metrics {
    uint64_t traffic[GN_HTTP_TRAFFIC_KINDS];
    struct gn_process_metric process[GN_PROCESS_METRICS_MAX];
    size_t process_len;
};

/* Appends the text format. Omits the families of which `own` has a sample, because a page may list each family only
 * once. Returns false if memory runs out. */
bool gn_server_metrics_print(struct gn_buffer *out, const struct gn_alloc *alloc, const struct gn_server_metrics *m,
                             struct gn_slice own);

#endif
