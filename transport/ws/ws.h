/* transport/ws/ws.h - the WebSocket protocol engine for servers and clients (RFC 6455 and RFC 7692).
 *
 * The engine does no I/O. The caller passes received bytes to gn_ws_read until it reports GN_WS_MORE, and sends the
 * bytes that gn_ws_out returns. The engine replies to Ping and Close frames itself. After GN_WS_CLOSED or
 * GN_WS_FAILED, the caller sends the remaining output. A server then closes the connection, and a client waits for
 * the server to do so (RFC 6455 section 7.1.1).
 *
 * An idle engine holds no buffers, and holds a compression context only if context takeover was negotiated. An
 * engine must be used by one thread at a time.
 */
#ifndef GN_TRANSPORT_WS_WS_H
#define GN_TRANSPORT_WS_WS_H

#include <stddef.h>
#include <stdint.h>

#include <ghostnet/websocket.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/slice.h"
#include "transport/ws/ws_deflate.h"
#include "transport/ws/ws_frame.h"

struct gn_rng;
struct gn_ws;

struct gn_ws_config {
    const struct gn_alloc *alloc; /* The allocator, which must outlive the engine. */
    bool server;
    struct gn_rng *rng;  /* Borrowed generator for a client's masking keys. NULL for a server. */
    size_t message_max;  /* Maximum size of a received message after decompression. 0 means 1 MiB. */
    size_t out_max;      /* gn_ws_send fails while more than this many bytes are queued. 0 means 256 KiB. */
    bool pieces;         /* Deliver messages in pieces as they arrive, instead of complete. */
    size_t compress_min; /* Messages shorter than this many bytes are not compressed. 0 means 128. */
    struct gn_ws_deflate_params deflate;
};

/* Creates an engine and copies `config`. Returns GN_E_NO_MEMORY if allocation fails. */
GN_MUST_CHECK enum gn_err gn_ws_new(struct gn_ws **out, const struct gn_ws_config *config);
/* Frees the engine. `w` may be NULL. */
void gn_ws_free(struct gn_ws *w);

/* Consumes bytes from *in and stores the next event in *ev. */
void gn_ws_read(struct gn_ws *w, struct gn_ws_event *ev, struct gn_slice *in);

/* Queues a copy of a message or of one fragment. `first` starts a message and `last` ends it. Fragments of different
 * messages must not be interleaved.
 *
 * Returns GN_E_FULL, without queuing anything, if more than out_max bytes are queued. Returns GN_E_CLOSED after a
 * Close frame was queued, and GN_E_INVALID if an unfragmented text message is not valid UTF-8. After GN_E_NO_MEMORY,
 * the connection must be closed.
 */
GN_MUST_CHECK enum gn_err gn_ws_send(struct gn_ws *w, bool text, struct gn_slice data, bool first, bool last);
/* Queues a Ping frame. Returns GN_E_INVALID if `data` exceeds GN_WS_CONTROL_MAX bytes. Returns GN_E_FULL,
 * GN_E_CLOSED and GN_E_NO_MEMORY as gn_ws_send does. */
GN_MUST_CHECK enum gn_err gn_ws_ping(struct gn_ws *w, struct gn_slice data);
/* Queues a Close frame. GN_WS_CODE_NONE sends no code and no reason. Returns GN_E_INVALID if `code` may not be sent,
 * or if `reason` exceeds GN_WS_REASON_MAX bytes or is not valid UTF-8. Returns GN_E_CLOSED if a Close frame was
 * already queued. Returns GN_E_NO_MEMORY if allocation fails. */
GN_MUST_CHECK enum gn_err gn_ws_close(struct gn_ws *w, unsigned code, struct gn_slice reason);
/* Returns true if a Close frame has been queued or sent. */
bool gn_ws_close_sent(const struct gn_ws *w);

/* Returns the bytes that are waiting to be sent. They are valid until the next call on the engine. */
struct gn_slice gn_ws_out(const struct gn_ws *w);
/* Removes the first `len` bytes from the output after the caller has sent them. */
void gn_ws_sent(struct gn_ws *w, size_t len);
/* Returns true if gn_ws_send would not fail with GN_E_FULL. */
bool gn_ws_has_room(const struct gn_ws *w);
/* Returns the engine's current memory use in bytes, excluding compression contexts. */
size_t gn_ws_memory(const struct gn_ws *w);

#endif
