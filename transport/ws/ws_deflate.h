/* transport/ws/ws_deflate.h - permessage-deflate: the two contexts of one connection (RFC 7692).
 *
 * Life: gn_ws_deflate_new .. _free; a direction without context takeover holds memory only during a message.
 * Threads: one owner. Purity: pure (zlib allocates through the allocator).
 */
#ifndef GN_TRANSPORT_WS_WS_DEFLATE_H
#define GN_TRANSPORT_WS_WS_DEFLATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/buffer.h"
#include "base/err.h"
#include "base/slice.h"

/* What both sides have agreed on. Window bits 8 .. 15. */
struct gn_ws_deflate_params {
    bool on;
    uint8_t server_bits;
    uint8_t client_bits;
    bool server_no_takeover; /* the server's context is new with every message */
    bool client_no_takeover;
};

struct gn_ws_deflate;

/* Allocates no context yet. NO_MEMORY. params: on; the side that we are must not have 8 window bits, which zlib cannot
 * do (gn_ws_handshake never agrees to that). */
GN_MUST_CHECK enum gn_err gn_ws_deflate_new(struct gn_ws_deflate **out, const struct gn_alloc *alloc, bool server,
                                            const struct gn_ws_deflate_params *params);
void gn_ws_deflate_free(struct gn_ws_deflate *d); /* NULL is fine */

/* Appends what these bytes of a message expand to. last: they are the message's last (it may have none).
 * MALFORMED: no deflate stream. LIMIT: out would hold more than max bytes. NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_ws_deflate_expand(struct gn_ws_deflate *d, struct gn_buffer *out, struct gn_slice in,
                                               bool last, size_t max);
/* Appends the compressed form of a piece of a message. last: ends it. NO_MEMORY: the connection is of no use any more.
 */
GN_MUST_CHECK enum gn_err gn_ws_deflate_shrink(struct gn_ws_deflate *d, struct gn_buffer *out, struct gn_slice in,
                                               bool last);

#endif
