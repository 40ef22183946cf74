/* transport/http/server/uv_http_quic.h - an HTTP/3 listener: a UDP socket, its QUIC endpoint and their connections.
 *
 * Only uv_http_server.c uses this file. After a drain, the listener removes itself from the server's list, frees
 * itself and reports its handle as closed.
 */
#ifndef GN_TRANSPORT_HTTP_SERVER_UV_HTTP_QUIC_H
#define GN_TRANSPORT_HTTP_SERVER_UV_HTTP_QUIC_H

#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/err.h"
#include "base/list.h"

struct gn_uv_http_quic;
struct gn_uv_http_base;
struct gn_tls_cred;

/* Opens a listener and adds it to b->quics. The caller counts it as one handle. Returns the errors of
 * gn_uv_http_server_listen_quic. */
GN_MUST_CHECK enum gn_err gn_uv_http_quic_open(struct gn_uv_http_base *b, struct gn_addr *bound,
                                               const struct gn_addr *addr);
struct gn_uv_http_quic *gn_uv_http_quic_of(struct gn_list_node *node);
/* Sends GOAWAY on all connections. The listener closes once all requests have finished. */
void gn_uv_http_quic_drain(struct gn_uv_http_quic *q);
/* Enforces the timeouts. `force` closes all connections because the drain deadline has passed. `q` may be freed
 * later, from the event loop. */
void gn_uv_http_quic_sweep(struct gn_uv_http_quic *q, uint64_t now_ms, bool force);
void gn_uv_http_quic_set_tls(struct gn_uv_http_quic *q, struct gn_tls_cred *cred);
size_t gn_uv_http_quic_conns(const struct gn_uv_http_quic *q);

#endif
