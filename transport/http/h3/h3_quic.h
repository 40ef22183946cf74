/* transport/http/h3/h3_quic.h - the QUIC operations that HTTP/3 needs.
 *
 * In the other direction, QUIC reports to HTTP/3 with struct gn_qengine_event. `ctx` must outlive the HTTP/3
 * connection.
 */
#ifndef GN_TRANSPORT_HTTP_H3_H3_QUIC_H
#define GN_TRANSPORT_HTTP_H3_H3_QUIC_H

#include "transport/quic/qengine.h"

/* Larger settings of a server or client, such as GN_TIME_NEVER, are reduced to these values for QUIC. */
#define GN_H3_QUIC_TIMEOUT_MAX GN_HOURS(24 * 365)
#define GN_H3_QUIC_CONNS_MAX 1000000U

struct gn_h3_quic {
    void *ctx;
    /* These operations behave like the similarly named functions in qengine.h. */
    enum gn_err (*open)(void *ctx, int64_t *stream, bool oneway);
    enum gn_err (*write)(void *ctx, int64_t stream, const struct gn_slice *pieces, size_t len, bool fin);
    uint64_t (*room)(void *ctx, int64_t stream);
    uint64_t (*unacked)(void *ctx, uint64_t *in_flight, int64_t stream);
    void (*consume)(void *ctx, int64_t stream, uint64_t len);
    void (*stop)(void *ctx, int64_t stream, uint64_t code);
    void (*reset)(void *ctx, int64_t stream, uint64_t code);
    void (*close)(void *ctx, uint64_t code);
    void (*set_urgency)(void *ctx, int64_t stream, uint32_t urgency);
};

/* Identifies one connection of a QUIC endpoint. */
struct gn_h3_quic_conn {
    struct gn_qengine *quic;
    gn_qengine_conn id;
    gn_time_us (*now)(void);
};
/* Returns the QUIC operations bound to the connection `c`. `c` must stay valid while they are used. */
struct gn_h3_quic gn_h3_quic_on(struct gn_h3_quic_conn *c);

#endif
