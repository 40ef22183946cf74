/* transport/http/exchange.h - one request and its answer, as handlers see them: the same for every version of HTTP.
 *
 * Life: owned by the carrier (the server driver). Valid from its on_request callback until the handler's on_close has
 * returned, which comes exactly once for every exchange, always last. Threads: the server's loop. Purity: pure; it only
 * forwards to the carrier.
 *
 * A handler gets an exchange in on_request, sets x->handler and x->app there, and answers then or any time later:
 *   gn_exchange_respond                                   the whole answer at once
 *   gn_exchange_start, gn_exchange_write ..., gn_exchange_end   in pieces, with back-pressure
 *   gn_exchange_tunnel                                    no answer: from here on bytes go both ways (WebSocket)
 * If it wants the request's body it calls gn_exchange_collect or gn_exchange_stream inside on_request; otherwise the
 * body is read and dropped (or the connection closed, if it is long).
 * When the client goes away first, on_close comes with complete = false: forget the exchange, whatever is pending.
 */
#ifndef GN_TRANSPORT_HTTP_EXCHANGE_H
#define GN_TRANSPORT_HTTP_EXCHANGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/err.h"
#include "base/slice.h"
#include "transport/http/http.h"

struct gn_exchange;
struct gn_middle_exchange;

#define GN_EXCHANGE_UNKNOWN UINT64_MAX /* a length */

struct gn_exchange_request {
    enum gn_http_method method;
    struct gn_slice method_text;
    struct gn_slice target; /* as sent */
    struct gn_slice path;   /* percent-encoded */
    struct gn_slice query;
    struct gn_slice host; /* "host:port" that the client means */
    struct gn_http_headers headers;
    bool has_body;
    uint64_t body_len;      /* GN_EXCHANGE_UNKNOWN: chunked */
    struct gn_slice tunnel; /* what the client asks to switch to: Upgrade, or :protocol of RFC 8441; empty: nothing */
    bool tunnel_is_connect; /* the latter; method is GET all the same, as routes know it */
    const char *version;    /* "1.0", "1.1", "2", "3" */
    bool from_unix;         /* through a Unix socket */
    bool secure;            /* over TLS or QUIC */
    struct gn_addr peer;    /* family NONE from a Unix socket */
    struct gn_addr local;   /* the listener's */
};

/* Each may be NULL. */
struct gn_exchange_handler {
    /* After gn_exchange_collect: the whole body, borrowed. */
    void (*on_body)(struct gn_exchange *x, struct gn_slice body);
    /* After gn_exchange_stream: bytes of the body as they come, borrowed; then on_end. */
    void (*on_data)(struct gn_exchange *x, struct gn_slice data);
    void (*on_end)(struct gn_exchange *x);
    /* After a write that left less than half of the room: there is room again. */
    void (*on_room)(struct gn_exchange *x);
    /* The server drains: a tunnel is to say goodbye and to end soon, or it is cut when the drain's time is over. */
    void (*on_drain)(struct gn_exchange *x);
    /* The exchange is over; complete: the answer was handed to the system in full. */
    void (*on_close)(struct gn_exchange *x, bool complete);
};

/* Implemented by the carriers. */
struct gn_exchange_carrier {
    enum gn_err (*want_body)(struct gn_exchange *x, bool whole, uint64_t max);
    void (*pause)(struct gn_exchange *x, bool paused);
    enum gn_err (*start)(struct gn_exchange *x, unsigned status, struct gn_http_headers headers, uint64_t length);
    enum gn_err (*tunnel)(struct gn_exchange *x, struct gn_http_headers headers);
    enum gn_err (*write)(struct gn_exchange *x, struct gn_slice data, bool bounded);
    enum gn_err (*file)(struct gn_exchange *x, int fd, uint64_t at, uint64_t len); /* NULL: UNSUPPORTED */
    void (*end)(struct gn_exchange *x);
    void (*abort)(struct gn_exchange *x);
    size_t (*room)(const struct gn_exchange *x);
    enum gn_err (*inform)(struct gn_exchange *x, unsigned status, struct gn_http_headers headers); /* NULL: ignored */
};

struct gn_exchange {
    struct gn_exchange_request request; /* its slices are valid until on_close */
    const struct gn_exchange_handler *handler;
    void *app;        /* the handler's own */
    void *server_app; /* of the server's configuration */
    /* private to exchange.c and the carrier */
    const struct gn_exchange_carrier *carrier;
    bool started;
    bool ended;
    bool bodyless;                     /* what is written of a body is left out: to HEAD, with 204 and 304 */
    uint64_t left;                     /* of an answer with a length */
    struct gn_middle_exchange *middle; /* transport/http/middleware */
    void (*on_closed)(struct gn_exchange *x, bool complete);
};

/* For carriers: tells the handler, then the chain, that it is over. */
void gn_exchange_closed(struct gn_exchange *x, bool complete);
/* For carriers and chains, that are to answer in the place of the handler: on_close comes now, with complete = false.
 */
void gn_exchange_take(struct gn_exchange *x);
/* Answers with a problem document (RFC 9457); detail needs no escapes in JSON and has at most 300 bytes. */
void gn_exchange_refuse(struct gn_exchange *x, unsigned status, const char *detail);

/* Inside on_request only. At most max bytes of body, else the carrier answers 413 itself, with what the chain adds to
 * every answer, and on_close comes with complete = false. gn_middle_body (transport/http/middleware/builtin.h) sets one
 * limit for many handlers, and refuses a length that is too long before a handler has begun anything. Without a body
 * on_body gets an empty slice, on_end comes at once; both may come inside the call. */
GN_MUST_CHECK enum gn_err gn_exchange_collect(struct gn_exchange *x, uint64_t max);
GN_MUST_CHECK enum gn_err gn_exchange_stream(struct gn_exchange *x, uint64_t max);
/* While paused no on_data comes and no on_end, and the client is slowed down. */
void gn_exchange_pause(struct gn_exchange *x, bool paused);

/* Sends an interim answer before the real one, such as 103 with Link fields (RFC 8297); a few, and none to clients of
 * HTTP/1.0 or to one that takes nothing. Never calls back. INVALID: a field that cannot be sent. NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_exchange_inform(struct gn_exchange *x, unsigned status, struct gn_http_headers headers);

/* An exchange is answered once, by one of the following; a second answer is a mistake of the program and aborts it.
 *
 * Sends everything and ends; copies. body is left out for HEAD (its length is still sent), 204 and 304. INVALID: a
 * header that cannot be sent (500 is sent instead). May call on_close before it returns: x must not be touched
 * afterwards. */
void gn_exchange_respond(struct gn_exchange *x, unsigned status, struct gn_http_headers headers, struct gn_slice body);

/* Sends the head; its Date and Server take the place of the carrier's. length: GN_EXCHANGE_UNKNOWN = chunked. Never
 * calls back.
 * INVALID: a header that cannot be sent; nothing was started. NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_exchange_start(struct gn_exchange *x, unsigned status, struct gn_http_headers headers,
                                            uint64_t length);
/* Agrees to what request.tunnel asks for, with these fields. The rules of an answer hold from here on for raw bytes:
 * on_data gets those of the client (gn_exchange_pause slows it down), gn_exchange_write sends, on_room tells of room,
 * gn_exchange_end closes after everything was sent. A client that closes its side is gone: on_close comes. Never calls
 * back. INVALID: a header that cannot be sent; nothing was started. UNSUPPORTED: the client did not ask. NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_exchange_tunnel(struct gn_exchange *x, struct gn_http_headers headers);
/* Copies data into the connection's queue. Never calls back.
 * FULL: more than gn_exchange_room; nothing was taken, on_room will come. NO_MEMORY: nothing was taken.
 * LIMIT: more than the length that was promised. */
GN_MUST_CHECK enum gn_err gn_exchange_write(struct gn_exchange *x, struct gn_slice data);
/* The rest of an answer with a length, `len` bytes, lies in an open file from `at` on: the system sends it without a
 * copy. Takes fd and closes it, when it gives GN_OK; then only gn_exchange_end may follow. UNSUPPORTED: not on this
 * connection (TLS, HTTP/2): read and write. LIMIT: not the length that was promised. */
GN_MUST_CHECK enum gn_err gn_exchange_file(struct gn_exchange *x, int fd, uint64_t at, uint64_t len);
/* Bytes that gn_exchange_write will take now. */
size_t gn_exchange_room(const struct gn_exchange *x);
/* The answer is complete. If bytes that were promised are missing, the connection is cut instead, so that the client
 * notices. May call on_close before it returns. */
void gn_exchange_end(struct gn_exchange *x);
/* Cuts the connection: the client sees that the answer is not complete. May call on_close before it returns. */
void gn_exchange_abort(struct gn_exchange *x);

#endif
