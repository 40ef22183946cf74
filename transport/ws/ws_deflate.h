/* transport/ws/ws_deflate.h - permessage-deflate compression for one WebSocket connection (RFC 7692).
 *
 * A direction without context takeover holds zlib memory only during a message. The state must be used by one thread
 * at a time.
 */
#ifndef GN_TRANSPORT_WS_WS_DEFLATE_H
#define GN_TRANSPORT_WS_WS_DEFLATE_H

#include <stddef.h>
#include <stdint.h>

#include <ghostnet/websocket.h>

#include "base/alloc.h"
#include "base/buffer.h"
#include "base/err.h"
#include "base/slice.h"

struct gn_ws_deflate;

/* Creates the compression state. The zlib contexts are allocated on first use. The local side's window must be at
 * least 9 bits, because zlib cannot compress with 8. The handshake never agrees to 8. Returns GN_E_NO_MEMORY if
 * allocation fails. */
GN_MUST_CHECK enum gn_err gn_ws_deflate_new(struct gn_ws_deflate **out, const struct gn_alloc *alloc, bool server,
                                            const struct gn_ws_deflate_params *params);
/* Frees the compression state. `d` may be NULL. */
void gn_ws_deflate_free(struct gn_ws_deflate *d);

/* Decompresses a piece of a message and appends the result to `out`. Set `last` for the final piece, which may be
 * empty. Returns GN_E_MALFORMED for invalid deflate data, GN_E_LIMIT if `out` would exceed `max` bytes, or
 * GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_ws_deflate_expand(struct gn_ws_deflate *d, struct gn_buffer *out, struct gn_slice in,
                                               bool last, size_t max);
/* Compresses a piece of a message and appends the result to `out`. Set `last` for the final piece. After
 * GN_E_NO_MEMORY, the connection must be closed. */
GN_MUST_CHECK enum gn_err gn_ws_deflate_shrink(struct gn_ws_deflate *d, struct gn_buffer *out, struct gn_slice in,
                                               bool last);

#endif
