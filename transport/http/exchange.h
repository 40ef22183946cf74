/* transport/http/exchange.h - one HTTP request and its response, as a handler sees them in every HTTP version.
 *
 * The carrier, which is the server's implementation of an HTTP version, owns the exchange. An exchange is valid from
 * the server's on_request callback until the handler's on_close returns. on_close is called exactly once and is
 * always the last callback. All functions must be called on the server's event loop thread.
 *
 * In on_request, the handler sets x->handler and x->app. It can respond immediately or later, in one of three ways:
 *   gn_exchange_respond               sends a complete response
 *   gn_exchange_start, _write, _end   stream a response, with back-pressure
 *   gn_exchange_tunnel                switches to a bidirectional byte stream (WebSocket)
 *
 * To receive the request body, call gn_exchange_collect or gn_exchange_stream inside on_request. Otherwise the
 * server discards the body, or closes the connection if the body is long. If the client disconnects first, on_close
 * is called with complete = false, and the handler must drop every reference to the exchange.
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

#define GN_EXCHANGE_UNKNOWN UINT64_MAX /* Length value for a body whose size is not known in advance. */

struct gn_exchange_request {
    enum gn_http_method method;
    struct gn_slice method_text;
    struct gn_slice target; /* The request target exactly as the client sent it. */
    struct gn_slice path;   /* The path of the target, still percent-encoded. */
    struct gn_slice query;
    struct gn_slice host; /* The requested authority, as "host" or "host:port". */
    struct gn_http_headers headers;
    bool has_body;
    uint64_t body_len;      /* Body length in bytes, or GN_EXCHANGE_UNKNOWN if the client did not declare it. */
    struct gn_slice tunnel; /* Protocol requested in Upgrade or :protocol (RFC 8441), or empty if there is none. */
    /* The request is an extended CONNECT. `method` is still GET, so that the same routes match. */
    bool tunnel_is_connect;
    const char *version;  /* The HTTP version: "1.0", "1.1", "2" or "3". */
    bool from_unix;       /* The request arrived through a Unix socket. */
    bool secure;          /* The request arrived over TLS or QUIC. */
    struct gn_addr peer;  /* The client's address. The family is GN_ADDR_NONE for a Unix socket. */
    struct gn_addr local; /* The local address on which the request arrived. */
};

/* The callbacks of a request handler. A callback that the handler does not need may be NULL. */
struct gn_exchange_handler {
    /* Delivers the complete request body after gn_exchange_collect. `body` is valid only during the call. */
    void (*on_body)(struct gn_exchange *x, struct gn_slice body);
    /* Delivers a piece of the request body after gn_exchange_stream. `data` is valid only during the call. on_end
     * follows the last piece. */
    void (*on_data)(struct gn_exchange *x, struct gn_slice data);
    void (*on_end)(struct gn_exchange *x);
    /* Called when the send queue has space again, after a write was rejected or filled more than half of the queue. */
    void (*on_room)(struct gn_exchange *x);
    /* Called on tunnels when the server starts to drain. The handler should close the tunnel soon, because the
     * server aborts it at the drain deadline. */
    void (*on_drain)(struct gn_exchange *x);
    /* Called last, when the exchange ends. `complete` is true if the entire response was passed to the operating
     * system. */
    void (*on_close)(struct gn_exchange *x, bool complete);
};

/* The operations that a carrier implements for its HTTP version. */
struct gn_exchange_carrier {
    enum gn_err (*want_body)(struct gn_exchange *x, bool whole, uint64_t max);
    void (*pause)(struct gn_exchange *x, bool paused);
    enum gn_err (*start)(struct gn_exchange *x, unsigned status, struct gn_http_headers headers, uint64_t length);
    enum gn_err (*tunnel)(struct gn_exchange *x, struct gn_http_headers headers);
    enum gn_err (*write)(struct gn_exchange *x, struct gn_slice data, bool bounded);
    /* May be NULL if the carrier cannot send files. */
    enum gn_err (*file)(struct gn_exchange *x, int fd, uint64_t at, uint64_t len);
    void (*end)(struct gn_exchange *x);
    void (*abort)(struct gn_exchange *x);
    size_t (*room)(const struct gn_exchange *x);
    /* May be NULL, in which case interim responses are dropped. */
    enum gn_err (*inform)(struct gn_exchange *x, unsigned status, struct gn_http_headers headers);
};

struct gn_exchange {
    struct gn_exchange_request request; /* The slices in the request stay valid until on_close. */
    const struct gn_exchange_handler *handler;
    void *app;        /* Free for the handler's use. */
    void *server_app; /* The `app` pointer from the server's configuration. */
    /* The remaining fields are private to exchange.c and the carrier. */
    const struct gn_exchange_carrier *carrier;
    bool started;
    bool ended;
    bool bodyless; /* Body bytes are discarded because the request is HEAD or the status is 204 or 304. */
    uint64_t left; /* Body bytes still to be written, if the response has a declared length. */
    struct gn_middle_exchange *middle; /* Middleware state, or NULL if no middleware has run. */
    void (*on_closed)(struct gn_exchange *x, bool complete);
};

/* Calls the handler's on_close and then notifies the middleware. Only carriers call this function. */
void gn_exchange_closed(struct gn_exchange *x, bool complete);
/* Detaches the handler so that a carrier or middleware can respond in its place. Calls the handler's on_close
 * immediately with complete = false. */
void gn_exchange_take(struct gn_exchange *x);
/* Responds with a problem document (RFC 9457). `detail` must be at most 300 bytes long and must not need JSON
 * escaping. May call on_close before returning. */
void gn_exchange_refuse(struct gn_exchange *x, unsigned status, const char *detail);

/* Requests the complete body, which is delivered to on_body. Call this function only inside on_request.
 *
 * If the body is longer than `max` bytes, on_close is called with complete = false and the server responds with 413,
 * including any fields added by middleware. To apply one limit to many handlers before they start work, use
 * gn_middle_body. If the request has no body, on_body receives an empty slice. on_body may be called before this
 * function returns. Returns GN_E_NO_MEMORY if 100 Continue cannot be queued.
 */
GN_MUST_CHECK enum gn_err gn_exchange_collect(struct gn_exchange *x, uint64_t max);
/* Works like gn_exchange_collect, but delivers the body in pieces to on_data and then calls on_end. If the request
 * has no body, on_end may be called before this function returns. */
GN_MUST_CHECK enum gn_err gn_exchange_stream(struct gn_exchange *x, uint64_t max);
/* Pauses or resumes delivery of the request body. While paused, on_data and on_end are not called and flow control
 * slows the client down. */
void gn_exchange_pause(struct gn_exchange *x, bool paused);

/* Sends an interim (1xx) response, such as 103 with Link fields (RFC 8297). The response is silently dropped for
 * HTTP/1.0 clients and after 16 interim responses. Never invokes a callback. Returns GN_E_INVALID if a field cannot
 * be sent, or GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_exchange_inform(struct gn_exchange *x, unsigned status, struct gn_http_headers headers);

/* Sends a complete response and ends the exchange. Copies `headers` and `body`. Each exchange gets exactly one
 * response, and starting a second one aborts the program.
 *
 * The body is omitted for status 204 and 304, and for HEAD requests, which still get its length. If a header field
 * cannot be sent, the client gets status 500 instead. on_close may be called before this function returns, so do not
 * use `x` afterwards.
 */
void gn_exchange_respond(struct gn_exchange *x, unsigned status, struct gn_http_headers headers, struct gn_slice body);

/* Starts a streamed response by sending its status and header fields. Date and Server fields in `headers` override
 * the server's own. `length` is the body length, or GN_EXCHANGE_UNKNOWN. Never invokes a callback. Returns
 * GN_E_INVALID if a field cannot be sent, or GN_E_NO_MEMORY. After an error, the response has not started. */
GN_MUST_CHECK enum gn_err gn_exchange_start(struct gn_exchange *x, unsigned status, struct gn_http_headers headers,
                                            uint64_t length);
/* Accepts the protocol switch in request.tunnel and sends `headers` with the acceptance. Never invokes a callback.
 *
 * Afterwards, on_data delivers the client's raw bytes and gn_exchange_write sends raw bytes. gn_exchange_pause and
 * on_room work as they do for a body. gn_exchange_end closes the tunnel after the queued bytes are sent. If the
 * client closes its side, on_close is called.
 *
 * Returns GN_E_UNSUPPORTED if the client did not request a tunnel, GN_E_INVALID if a field cannot be sent, or
 * GN_E_NO_MEMORY. After an error, the response has not started.
 */
GN_MUST_CHECK enum gn_err gn_exchange_tunnel(struct gn_exchange *x, struct gn_http_headers headers);
/* Copies `data` into the send queue. Never invokes a callback. Returns GN_E_FULL if `data` does not fit (see
 * gn_exchange_room), and calls on_room later. Returns GN_E_LIMIT if `data` exceeds the declared length, or
 * GN_E_NO_MEMORY. After an error, nothing was queued. */
GN_MUST_CHECK enum gn_err gn_exchange_write(struct gn_exchange *x, struct gn_slice data);
/* Sends the rest of a response of known length directly from a file: `len` bytes of `fd`, starting at offset `at`.
 * On success, the exchange owns and closes `fd`, and the next call must be gn_exchange_end.
 *
 * Returns GN_E_UNSUPPORTED if the connection cannot send files, as with TLS or HTTP/2. In that case, read the file
 * and use gn_exchange_write. Returns GN_E_LIMIT if `len` differs from the remaining length.
 */
GN_MUST_CHECK enum gn_err gn_exchange_file(struct gn_exchange *x, int fd, uint64_t at, uint64_t len);
/* Returns the number of bytes that gn_exchange_write accepts now. */
size_t gn_exchange_room(const struct gn_exchange *x);
/* Ends the response. If fewer bytes were written than declared, aborts the response so that the client notices. May
 * call on_close before returning. */
void gn_exchange_end(struct gn_exchange *x);
/* Aborts the response, so that the client sees that it is incomplete. May call on_close before returning. */
void gn_exchange_abort(struct gn_exchange *x);

#endif
