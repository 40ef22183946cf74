/* transport/http/traffic.h - counts the connections, bytes and WebSockets of a server, and adds up those of its
 * threads.
 *
 * Each thread counts without a lock, and regularly publishes its changes to a sum that all threads share.
 */
#ifndef GN_TRANSPORT_HTTP_TRAFFIC_H
#define GN_TRANSPORT_HTTP_TRAFFIC_H

#include <stdint.h>

#include <ghostnet/http_server.h>

/* The metrics are printed in this order, so the members of a family must be adjacent. */
enum gn_http_traffic_kind {
    /* These values are kept in the server's public counters. */
    GN_HTTP_TRAFFIC_OPEN,
    GN_HTTP_TRAFFIC_ACCEPTED,
    GN_HTTP_TRAFFIC_BYTES_IN,
    GN_HTTP_TRAFFIC_BYTES_OUT,
    GN_HTTP_TRAFFIC_REJECTED,
    /* These values are counted directly in gn_http_traffic.counts. */
    GN_HTTP_TRAFFIC_TLS_FAILED,
    GN_HTTP_TRAFFIC_TIMED_OUT,
    GN_HTTP_TRAFFIC_WEBSOCKETS,
    GN_HTTP_TRAFFIC_MESSAGES_IN,
    GN_HTTP_TRAFFIC_MESSAGES_OUT,
    GN_HTTP_TRAFFIC_KINDS,
};

struct gn_http_traffic_sum {
    _Atomic uint64_t counts[GN_HTTP_TRAFFIC_KINDS];
};

/* The traffic of one thread. Zero the struct and set `counters`. */
struct gn_http_traffic {
    struct gn_uv_http_server_counters *counters;
    struct gn_http_traffic_sum *sum; /* NULL if the server has only one thread. */
    uint64_t counts[GN_HTTP_TRAFFIC_KINDS];
    uint64_t published[GN_HTTP_TRAFFIC_KINDS]; /* This thread's part of `sum`. */
};

/* Adds the changes since the last call to the sum. */
void gn_http_traffic_publish(struct gn_http_traffic *t);
/* Fills `out` with the current counts of this thread plus the published counts of the others. */
void gn_http_traffic_read(struct gn_http_traffic *t, uint64_t out[GN_HTTP_TRAFFIC_KINDS]);

/* Returns the traffic of the server that has received `x`, or NULL if the program carries `x` itself. */
struct gn_http_traffic *gn_middle_traffic(const struct gn_exchange *x);

#endif
