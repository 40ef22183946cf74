/* transport/http/server/uv_http_quic.h - a listener for HTTP/3: a UDP port, QUIC on it, a session per connection; for
 * uv_http_server.c only.
 *
 * Life: open .. `drain` has counted its handle as closed, which comes after it has left the server's
 * list. Threads: the loop's thread. Purity: none.
 */
#ifndef GN_TRANSPORT_HTTP_SERVER_UV_HTTP_QUIC_H
#define GN_TRANSPORT_HTTP_SERVER_UV_HTTP_QUIC_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/err.h"
#include "base/list.h"

struct gn_uv_http_quic;
struct gn_uv_http_base;
struct gn_tls_cred;

/* Puts itself into b->quics, counts as one handle. Errors as gn_uv_http_server_listen_quic. */
GN_MUST_CHECK enum gn_err gn_uv_http_quic_open(struct gn_uv_http_base *b, struct gn_addr *bound,
                                               const struct gn_addr *addr);
struct gn_uv_http_quic *gn_uv_http_quic_of(struct gn_list_node *node);
/* Says GOAWAY to all; closes when every request is answered. */
void gn_uv_http_quic_drain(struct gn_uv_http_quic *q);
/* The timeouts; cut: the end of the drain's patience. May free q, later, from the loop. */
void gn_uv_http_quic_sweep(struct gn_uv_http_quic *q, uint64_t now_ms, bool force);
void gn_uv_http_quic_set_tls(struct gn_uv_http_quic *q, struct gn_tls_cred *cred);
size_t gn_uv_http_quic_conns(const struct gn_uv_http_quic *q);

#endif
