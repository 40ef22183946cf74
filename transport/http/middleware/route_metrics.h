/* transport/http/middleware/route_metrics.h - counts the responses of each route, and prints them for Prometheus. */
#ifndef GN_TRANSPORT_HTTP_MIDDLEWARE_ROUTE_METRICS_H
#define GN_TRANSPORT_HTTP_MIDDLEWARE_ROUTE_METRICS_H

#include <ghostnet/http_server.h>

#include "base/buffer.h"

#define GN_ROUTE_METRICS_CLASSES 6U
#define GN_ROUTE_METRICS_BUCKETS 14U

/* The counters of one route. A zeroed struct is empty. */
struct gn_route_metrics {
    uint64_t count;
    gn_time_us total_us;
    uint64_t classes[GN_ROUTE_METRICS_CLASSES];
    uint64_t buckets[GN_ROUTE_METRICS_BUCKETS];
};

/* Counts one request. `status` is 0 if the exchange ended without a response. */
void gn_route_metrics_count(struct gn_route_metrics *row, unsigned status, gn_time_us took_us);
/* Appends the text format. `rows` has one entry for each route of `config`, and a last entry for the requests that
 * reached no route. Returns false if memory runs out. */
bool gn_route_metrics_print(struct gn_buffer *out, const struct gn_route_metrics *rows,
                            const struct gn_uv_app_config *config);

#endif
