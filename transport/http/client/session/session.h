/* transport/http/client/session/session.h - the client side of one HTTP connection, with the same interface for
 * every version and no I/O.
 *
 * The driver passes received bytes to `read`, sends the bytes that `take` appends, and calls `room` after sending
 * them. A stream is one request and its response, reported through on_head, on_data and on_end. The caller owns the
 * stream and may free it after on_end or `cancel`.
 *
 * Callbacks run only from `read`, `eof`, `take` and `room`. The operations on a stream never invoke callbacks, and
 * may be called from any callback. HTTP/3 has no underlying byte stream, so it omits `read`, `take`, `room`,
 * `wants_read` and `probe`.
 */
#ifndef GN_TRANSPORT_HTTP_CLIENT_SESSION_SESSION_H
#define GN_TRANSPORT_HTTP_CLIENT_SESSION_SESSION_H

#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/buffer.h"
#include "base/err.h"
#include "base/slice.h"
#include "transport/http/http.h"

struct gn_session;
struct gn_session_stream;

#define GN_SESSION_NO_BODY (UINT64_MAX - 1) /* Length value for a request without a body. */
#define GN_SESSION_STREAMED UINT64_MAX      /* Length value for a body whose size is not known in advance. */

struct gn_session_request {
    struct gn_slice method;
    struct gn_slice target;
    struct gn_slice authority;
    struct gn_http_headers headers; /* The request fields, excluding Host and the framing fields. */
    uint64_t length;                /* Body length, GN_SESSION_NO_BODY or GN_SESSION_STREAMED. */
    bool secure;                    /* True if the URL's scheme is https. */
    bool tunnel; /* The request asks for an upgrade, and a 101 response opens a tunnel. Only HTTP/1.1 supports this. */
};

struct gn_session_handler {
    /* Delivers the final response head. `headers` is valid until the stream's next callback. */
    void (*on_head)(struct gn_session_stream *s, unsigned status, struct gn_http_headers headers);
    /* Delivers an interim response. The callback must not call the session. May be NULL. */
    void (*on_interim)(struct gn_session_stream *s, unsigned status, struct gn_http_headers headers);
    void (*on_data)(struct gn_session_stream *s, struct gn_slice data);
    void (*on_room)(struct gn_session_stream *s);
    /* HTTP/2 and HTTP/3 only: called after bytes of the request body were sent. The callback must not call the
     * session. */
    void (*on_sent)(struct gn_session_stream *s);
    /* Called exactly once, as the last callback. GN_OK means that the response is complete. `untouched` means that
     * the server did not process the request, so any method can be retried. GN_E_UNSUPPORTED means that the server
     * requires HTTP/1.1 (RFC 9113 section 7, RFC 9114 section 8.1). Other errors include GN_E_CLOSED,
     * GN_E_MALFORMED, GN_E_LIMIT, GN_E_NO_MEMORY and GN_E_TIMEOUT. */
    void (*on_end)(struct gn_session_stream *s, enum gn_err err, bool untouched);
};

struct gn_session_stream {
    const struct gn_session_handler *handler;
    struct gn_session *session; /* The session that carries the request, or NULL if no request is active. */
    void *inner;                /* Private to the session. */
};

struct gn_session_type {
    /* Starts a request and copies its method, target and header fields. Returns GN_E_FULL if the session has no
     * capacity, or GN_E_INVALID if a field cannot be sent. Returns GN_E_NO_MEMORY if allocation fails. */
    enum gn_err (*request)(struct gn_session *s, struct gn_session_stream *stream, const struct gn_session_request *q);
    /* Queues a piece of the request body. Returns GN_E_FULL if the queue is neither empty nor has space, and calls
     * on_room later. Returns GN_E_CLOSED if the server accepts no more. */
    enum gn_err (*write)(struct gn_session_stream *stream, struct gn_slice data);
    size_t (*room_of)(const struct gn_session_stream *stream);
    /* Ends the request body. For a tunnel, on_end is called after the queued bytes are sent. */
    void (*end)(struct gn_session_stream *stream);
    /* Pauses or resumes delivery of the response. After a pause, data that was already in flight may still be
     * delivered, up to the size of one read buffer or flow control window. */
    void (*pause)(struct gn_session_stream *stream, bool paused);
    void (*cancel)(struct gn_session_stream *stream); /* Abandons the request. No further callback is called. */
    /* Returns the number of additional requests that can start now. */
    size_t (*capacity)(const struct gn_session *s);
    bool (*is_over)(const struct gn_session *s);
    void (*free)(struct gn_session *s); /* Frees the session without callbacks. All streams must have ended. */

    /* Processes bytes that were received from the server. */
    void (*read)(struct gn_session *s, struct gn_slice bytes, uint64_t now_ms);
    /* Reports that the connection has closed, and fails all streams with `err`. `clean` means that the peer sent a
     * FIN or a TLS close_notify. After a clean close, a response whose body ends with the connection succeeds. */
    void (*eof)(struct gn_session *s, enum gn_err err, bool clean);
    /* Appends about `max` bytes of pending output to `out`. Returns GN_E_NO_MEMORY if allocation fails. */
    enum gn_err (*take)(struct gn_session *s, struct gn_buffer *out, size_t max);
    void (*room)(struct gn_session *s); /* Calls on_room for the streams that have queue space again. */
    bool (*wants_read)(const struct gn_session *s);
    void (*probe)(struct gn_session *s); /* Sends a PING if the HTTP version has one. */
};

struct gn_session {
    const struct gn_session_type *type;
    /* Asks the code that owns the socket to process the connection, because there is new output or reading can
     * resume. */
    void (*kick)(void *ctx);
    void *ctx;
};

struct gn_session_config {
    const struct gn_alloc *alloc; /* The allocator. It is not copied and must outlive the session. */
    void (*kick)(void *ctx);
    void *ctx;
    size_t head_max;       /* Maximum size of a response's header section in bytes. 0 means 64 KiB. */
    size_t queue_max;      /* Size of a request body's send queue in bytes. 0 means 256 KiB. */
    uint32_t window;       /* HTTP/2 only: initial flow control window of a response in bytes. 0 means 256 KiB. */
    size_t *window_growth; /* The total that gn_window_consume updates, or NULL for fixed HTTP/2 windows. */
    /* Maximum number of concurrent HTTP/2 or HTTP/3 requests. The server may set a lower limit. 0 means 100. */
    uint32_t streams;
};

/* These functions create an HTTP/1.1 or HTTP/2 session. They return GN_E_NO_MEMORY if allocation fails. */
GN_MUST_CHECK enum gn_err gn_session_h1(struct gn_session **out, const struct gn_session_config *config);
GN_MUST_CHECK enum gn_err gn_session_h2(struct gn_session **out, const struct gn_session_config *config);

#endif
