/* transport/http/server/uv_http_conn.h - the server's TCP and Unix socket connections, which carry HTTP/1.1 or
 * HTTP/2 with optional TLS.
 *
 * A connection is in gn_uv_http_base.conns from accept until libuv's close callback frees it.
 */
#ifndef GN_TRANSPORT_HTTP_SERVER_UV_HTTP_CONN_H
#define GN_TRANSPORT_HTTP_SERVER_UV_HTTP_CONN_H

#include <stdint.h>

#include "base/err.h"
#include "transport/http/server/uv_http_base.h"

enum gn_uv_http_kind { GN_UV_HTTP_TCP, GN_UV_HTTP_TLS, GN_UV_HTTP_UNIX };

/* Accepts the pending connection of `listener`, and rejects it if the server is full or draining. Returns
 * GN_E_NO_MEMORY, leaving the connection pending, if allocation fails. */
GN_MUST_CHECK enum gn_err gn_uv_http_conn_accept(struct gn_uv_http_base *b, uv_stream_t *listener,
                                                 enum gn_uv_http_kind kind);
/* Implements gn_uv_http_server_batch. */
GN_MUST_CHECK enum gn_err gn_uv_http_conn_begin_batches(struct gn_uv_http_base *b);
/* Frees the batch state. All connections must be closed. */
void gn_uv_http_conn_end_batches(struct gn_uv_http_base *b);
/* Starts a graceful shutdown of all connections. Idle connections close, tunnels get on_drain, and active requests
 * may finish. */
void gn_uv_http_conn_drain_all(struct gn_uv_http_base *b);
/* Enforces the timeouts of all connections. `force` closes all of them because the drain deadline has passed. */
void gn_uv_http_conn_sweep_all(struct gn_uv_http_base *b, bool force);

#endif
