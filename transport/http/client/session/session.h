/* transport/http/client/session/session.h - a client's end of one connection: requests in, answers out, for every
 * version.
 *
 * Life: gn_session_h1, _h2 .. the type's free. A stream is the caller's memory: it may end after on_end, or cancel.
 * Threads: one owner. Purity: pure; bytes and time come in, bytes go out.
 *
 * The driver gives what it reads to `read`, sends what `take` appends, and calls `room` when that has left. A stream is
 * one request with its answer: on_head, on_data ..., on_end. Callbacks come from read, eof, take and room only, never
 * from inside the calls about a stream; those may be made in every callback.
 *
 * A carrier without a byte stream below it (HTTP/3) fills in the upper half of the type alone.
 */
#ifndef GN_TRANSPORT_HTTP_CLIENT_SESSION_SESSION_H
#define GN_TRANSPORT_HTTP_CLIENT_SESSION_SESSION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/buffer.h"
#include "base/err.h"
#include "base/slice.h"
#include "transport/http/http.h"

struct gn_session;
struct gn_session_stream;

#define GN_SESSION_NO_BODY (UINT64_MAX - 1) /* as a length: no body at all */
#define GN_SESSION_STREAMED UINT64_MAX      /* its length is not known yet */

struct gn_session_request {
    struct gn_slice method;
    struct gn_slice target;
    struct gn_slice authority;
    struct gn_http_headers headers; /* without framing fields and Host */
    uint64_t length;                /* of the body that comes by write, or one of the two above */
    bool secure;                    /* the scheme is https */
    bool tunnel; /* asks to switch to a WebSocket: an answer 101 (HTTP/1.1) or 200 opens it, bytes go both ways */
};

struct gn_session_handler {
    /* Interim answers are left out. The fields are borrowed until the next callback of this stream. */
    void (*on_head)(struct gn_session_stream *s, unsigned status, struct gn_http_headers headers);
    /* Interim answers, as they come. NULL: nobody listens. Makes no calls. */
    void (*on_interim)(struct gn_session_stream *s, unsigned status, struct gn_http_headers headers);
    void (*on_data)(struct gn_session_stream *s, struct gn_slice data);
    void (*on_room)(struct gn_session_stream *s);
    void (*on_sent)(struct gn_session_stream *s); /* HTTP/2 and 3: bytes of the body have left. Makes no calls. */
    /* Last, once. GN_OK: the answer is complete. untouched: the server has not looked at the request, so that it may be
     * sent again whatever its method is. CLOSED, MALFORMED, LIMIT, NO_MEMORY, TIMEOUT. UNSUPPORTED: the server wants
     * it by HTTP/1.1 (RFC 9113 section 7, RFC 9114 section 8.1). */
    void (*on_end)(struct gn_session_stream *s, enum gn_err err, bool untouched);
};

struct gn_session_stream {
    const struct gn_session_handler *handler;
    struct gn_session *session; /* NULL: no request is under way */
    void *inner;                /* the session's */
};

struct gn_session_type {
    /* Begins a request; copies its head. FULL: no capacity. INVALID: a field cannot be sent. NO_MEMORY. */
    enum gn_err (*request)(struct gn_session *s, struct gn_session_stream *stream, const struct gn_session_request *q);
    /* A piece of the body. FULL: more than the room, on_room will come. CLOSED: the server wants no more of it. */
    enum gn_err (*write)(struct gn_session_stream *stream, struct gn_slice data);
    size_t (*room_of)(const struct gn_session_stream *stream);
    /* The body is complete; of a tunnel: on_end comes when everything was sent. */
    void (*end)(struct gn_session_stream *stream);
    /* The server is slowed down; what is on its way (read_max, or a window) still comes. */
    void (*pause)(struct gn_session_stream *stream, bool paused);
    void (*cancel)(struct gn_session_stream *stream); /* forgets it; no callback comes any more */
    /* Requests that may begin now. 0 with is_over: never again. */
    size_t (*capacity)(const struct gn_session *s);
    bool (*is_over)(const struct gn_session *s);
    void (*free)(struct gn_session *s); /* no callbacks; all streams must have ended */

    /* The lower half: over a stream of bytes. */
    void (*read)(struct gn_session *s, struct gn_slice bytes, uint64_t now_ms);
    /* The connection is gone. clean: the peer said that this is the end (a FIN, or TLS' close_notify). Ends all streams
     * with err, or well where that was the end of an answer. */
    void (*eof)(struct gn_session *s, enum gn_err err, bool clean);
    enum gn_err (*take)(struct gn_session *s, struct gn_buffer *out, size_t max); /* NO_MEMORY */
    void (*room)(struct gn_session *s); /* something has left: calls on_room where there is some */
    bool (*wants_read)(const struct gn_session *s);
    void (*probe)(struct gn_session *s); /* asks the peer for a sign of life, where the version can (PING) */
};

struct gn_session {
    const struct gn_session_type *type;
    void (*kick)(void *ctx); /* a call about a stream made something to send, or wants to read again */
    void *ctx;
};

struct gn_session_config {
    const struct gn_alloc *alloc; /* borrowed, outlives the session */
    void (*kick)(void *ctx);
    void *ctx;
    size_t head_max;  /* bytes of an answer's head; 0 = 64 KiB */
    size_t queue_max; /* bytes of a request's body that wait; 0 = 256 KiB */
    uint32_t window;  /* HTTP/2: bytes of an answer that come before they are taken; 0 = 256 KiB */
    uint32_t streams; /* HTTP/2: requests at once, if the server allows as many; 0 = 100 */
};

/* NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_session_h1(struct gn_session **out, const struct gn_session_config *config);
GN_MUST_CHECK enum gn_err gn_session_h2(struct gn_session **out, const struct gn_session_config *config);

#endif
