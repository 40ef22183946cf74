/* transport/http/backlog.h - counts the bytes that were written to a tunnel, and that the peer has not acknowledged.
 *
 * A count includes the framing, and in HTTP/2 the bytes of the connection's other streams. The bytes that QUIC or a
 * Unix socket has accepted count as acknowledged.
 */
#ifndef GN_TRANSPORT_HTTP_BACKLOG_H
#define GN_TRANSPORT_HTTP_BACKLOG_H

#include <stdint.h>

struct gn_exchange;
struct gn_exchange_carrier;
struct gn_http_transfer;

/* Returns the backlog of a server's tunnel, or 0 if the program carries `x` itself. */
uint64_t gn_middle_backlog(const struct gn_exchange *x);
/* Implements gn_middle_backlog. `inner` is the carrier that `x` has without middleware. */
uint64_t gn_http_stream_backlog(const struct gn_exchange *x, const struct gn_exchange_carrier *inner);
/* Returns the backlog of a client's tunnel. */
uint64_t gn_http_transfer_backlog(const struct gn_http_transfer *transfer);

#endif
