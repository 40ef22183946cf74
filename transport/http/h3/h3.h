/* transport/http/h3/h3.h - the server side of an HTTP/3 connection (RFC 9114), built on nghttp3.
 *
 * The driver passes the events of one QUIC connection to gn_h3_event. It calls gn_h3_write after each event and
 * after each `kick`. Each request is a struct gn_exchange, so handlers work as they do for the other versions.
 * Back-pressure is per stream: a response waits in a send queue and then in QUIC's send buffer, and flow control
 * holds back a paused request body. Extended CONNECT opens tunnels (RFC 9220). Server push is not supported.
 * gn_h3_free closes all open exchanges.
 *
 * There are limits on concurrent streams, header size, buffered body bytes, the QPACK table, QPACK-blocked streams,
 * and cancelled or malformed requests.
 */
#ifndef GN_TRANSPORT_HTTP_H3_H3_H
#define GN_TRANSPORT_HTTP_H3_H3_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "transport/http/h3/h3_quic.h"
#include "transport/http/stream.h"

struct gn_h3;

struct gn_h3_config {
    struct gn_http_streams_config http;
    struct gn_h3_quic quic;
    uint32_t streams_max; /* The number of concurrent streams that QUIC allows the client. */
};

/* Creates a connection, opens its three unidirectional streams and queues SETTINGS. Returns GN_E_REFUSED if the
 * client does not allow those streams. Returns GN_E_NO_MEMORY if allocation fails. */
GN_MUST_CHECK enum gn_err gn_h3_new(struct gn_h3 **out, const struct gn_h3_config *config);
void gn_h3_free(struct gn_h3 *h); /* Does nothing if the argument is NULL. */

/* Processes one QUIC event. `now_ms` is a monotonic time. The caller handles GN_QENGINE_CONNECTED and GN_QENGINE_CLOSED
 * itself. */
void gn_h3_event(struct gn_h3 *h, const struct gn_qengine_event *event, uint64_t now_ms);
/* Writes as much pending output as QUIC accepts. */
void gn_h3_write(struct gn_h3 *h, uint64_t now_ms);
/* Sends GOAWAY. Requests in progress may finish. Later requests are rejected, so that the client retries them
 * elsewhere. */
void gn_h3_drain(struct gn_h3 *h, uint64_t now_ms);
/* Enforces the stream timeouts. During a drain, closes the QUIC connection once all requests are finished and the
 * client has had time to receive GOAWAY. */
void gn_h3_sweep(struct gn_h3 *h, uint64_t now_ms, uint64_t body_ms, uint64_t write_ms);
/* Returns the number of open request streams. */
size_t gn_h3_streams(const struct gn_h3 *h);

#endif
