/* transport/http/server/uv_http_conn.h - an accepted connection of the server: socket, TLS, and HTTP/1.1 or 2 on it.
 *
 * Life: from accept to libuv's close callback, which frees it; it is in the base's `conns` meanwhile. Threads: the
 * loop's thread. Purity: none.
 */
#ifndef GN_TRANSPORT_HTTP_SERVER_UV_HTTP_CONN_H
#define GN_TRANSPORT_HTTP_SERVER_UV_HTTP_CONN_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "transport/http/server/uv_http_base.h"

enum gn_uv_http_kind { GN_UV_HTTP_TCP, GN_UV_HTTP_TLS, GN_UV_HTTP_UNIX };

/* Takes the connection that waits at a listener, or turns it away: too many are open, or the server drains. NO_MEMORY:
 * it waits on. */
GN_MUST_CHECK enum gn_err gn_uv_http_conn_accept(struct gn_uv_http_base *b, uv_stream_t *listener,
                                                 enum gn_uv_http_kind kind);
/* As gn_uv_http_server_batch. */
GN_MUST_CHECK enum gn_err gn_uv_http_conn_begin_batches(struct gn_uv_http_base *b);
/* When all connections are closed. */
void gn_uv_http_conn_end_batches(struct gn_uv_http_base *b);
/* What is idle ends, tunnels are told, and the rest is answered. */
void gn_uv_http_conn_drain_all(struct gn_uv_http_base *b);
/* The timeouts; cut: the end of the drain's patience. */
void gn_uv_http_conn_sweep_all(struct gn_uv_http_base *b, bool force);

#endif
