/* include/ghostnet/websocket.h - WebSocket servers and clients (RFC 6455). */
#ifndef GN_GHOSTNET_WEBSOCKET_H
#define GN_GHOSTNET_WEBSOCKET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <ghostnet/errors.h>
#include <ghostnet/http_client.h>
#include <ghostnet/http_server.h>

#ifdef __cplusplus
extern "C" {
#endif

struct gn_uv_ws;
struct uv_loop_s;

/* ---- Negotiation ---- */

/* The negotiated compression parameters. Window sizes are 8 to 15 bits. */
struct gn_ws_deflate_params {
    bool on;
    uint8_t server_bits;
    uint8_t client_bits;
    bool server_no_takeover; /* The server resets its compression context after every message. */
    bool client_no_takeover;
};

/* The options that the local endpoint is willing to negotiate. */
struct gn_ws_terms {
    const char *const *protocols; /* NULL-terminated list of subprotocols in order of preference, or NULL. */
    /* The compression options. `on` enables permessage-deflate. The window size fields limit each side's window to
     * between 9 and 15 bits, and 0 means 15. Setting a no_takeover flag requires that side to reset its compression
     * context after every message. A peer can delay the event loop with highly compressed messages, so lower
     * `message_max` or leave compression off for untrusted peers. */
    struct gn_ws_deflate_params deflate;
};

/* ---- Messages and close codes ---- */

/* Close status codes (RFC 6455 section 7.4.1). */
#define GN_WS_CODE_NORMAL 1000U
#define GN_WS_CODE_GOING_AWAY 1001U
#define GN_WS_CODE_PROTOCOL 1002U
#define GN_WS_CODE_NONE 1005U     /* The peer's Close frame had no code. This code is never sent. */
#define GN_WS_CODE_ABNORMAL 1006U /* The connection ended without a Close frame. This code is never sent. */
#define GN_WS_CODE_DATA 1007U     /* A text message is not valid UTF-8, or a message cannot be decompressed. */
#define GN_WS_CODE_POLICY 1008U
#define GN_WS_CODE_TOO_BIG 1009U
#define GN_WS_CODE_INTERNAL 1011U

#define GN_WS_REASON_MAX 123U

enum gn_ws_event_type {
    GN_WS_MORE,    /* All input was consumed. Call again when more input arrives. */
    GN_WS_MESSAGE, /* A message or a piece of one arrived. See `data`, `text`, `first` and `last`. */
    GN_WS_PINGED,  /* A Ping with the payload `data` arrived. The Pong is queued automatically. */
    GN_WS_PONGED,  /* A Pong with the payload `data` arrived. */
    /* The peer sent a Close frame with `code` and the reason `data`. This event repeats on every later call. */
    GN_WS_CLOSED,
    /* The peer violated the protocol or memory ran out. See `code` and the reason `data`. This event repeats on
     * every later call. */
    GN_WS_FAILED,
};

struct gn_ws_event {
    enum gn_ws_event_type type;
    bool text;
    /* Whether this is the first and the last piece of a message. Both are true unless config.pieces is set. */
    bool first, last;
    /* The event's payload, which is valid until the next call. A piece of a text message may end inside a UTF-8
     * character. */
    struct gn_slice data;
    unsigned code;
};

/* ---- Connections ---- */

/* A WebSocket on an HTTP exchange of any version, with heartbeats and back-pressure.
 *
 * A WebSocket exists from gn_uv_ws_accept until its on_close returns. All functions must be called on the event
 * loop's thread.
 *
 * Small messages that are sent in one loop iteration are written together. If the peer does not read, the send queue
 * fills up and gn_uv_ws_send returns GN_E_FULL until on_room is called. A server stops reading messages during that
 * time. The connection is aborted if the peer is silent for two heartbeat intervals or does not respond to a Close
 * frame. While the peer acknowledges data that was queued before a ping, the second interval starts again. When the
 * server drains, every WebSocket is closed with GN_WS_CODE_GOING_AWAY.
 */

/* The callbacks of a WebSocket. Only on_close is required. The other callbacks may call any function in this file. */
struct gn_uv_ws_handler {
    void (*on_message)(struct gn_uv_ws *ws, const struct gn_ws_event *message);
    void (*on_room)(struct gn_uv_ws *ws);
    /* Called exactly once, as the last callback. `code` is the peer's close code, the code sent to the peer after a
     * protocol violation, or GN_WS_CODE_ABNORMAL if the connection was lost. */
    void (*on_close)(struct gn_uv_ws *ws, unsigned code, struct gn_slice reason);
};

struct gn_uv_ws_config {
    const struct gn_alloc *alloc; /* Borrowed. It must outlive the object that uses it. */
    struct uv_loop_s *loop;       /* Borrowed. It must outlive the object that uses it. */
    struct gn_ws_terms terms;     /* Subprotocols and compression to negotiate. The strings are borrowed. */
    size_t message_max;           /* Maximum size of a received message after decompression. 0 means 1 MiB. */
    size_t out_max;          /* The send queue is full while it holds more than this many bytes. 0 means 256 KiB. */
    bool pieces;             /* Deliver each message in pieces as they arrive. */
    gn_time_us heartbeat_us; /* Send a ping after this much silence. 0 means 30 s. */
    /* Time limit for the closing handshake, including the server's TCP close. 0 means 5 s. */
    gn_time_us close_timeout_us;
};

/* Accepts a WebSocket request and takes over `x`. It may be called inside on_request or later. No message is
 * delivered before it returns. `handler` is borrowed, and gn_uv_ws_app returns `app`.
 *
 * A browser lets a page of any site open a WebSocket, and names that site in the Origin field. The function therefore
 * returns GN_E_PERMISSION if the request has an Origin whose host or port differs from the Host field.
 *
 * Returns GN_E_UNSUPPORTED if the request does not ask for a WebSocket, GN_E_VERSION if its WebSocket version is not
 * 13, and GN_E_MALFORMED if its handshake is invalid. Returns GN_E_INVALID if `loop` or on_close is NULL.
 * Also returns the errors of gn_exchange_tunnel. After an error, `x` is unchanged and
 * gn_uv_ws_refuse can send the response.
 */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_uv_ws_accept(struct gn_uv_ws **out, struct gn_exchange *x,
                                                    const struct gn_uv_ws_config *config,
                                                    const struct gn_uv_ws_handler *handler, void *app);
/* Works like gn_uv_ws_accept, but also accepts the pages of `origins`. Use it for a front end on another host or port,
 * and behind a proxy that rewrites the Host field.
 *
 * `origins` is NULL or a NULL-terminated list. Write each origin as browsers send it, without a default port or a final
 * slash, as in "https://app.example" or "http://localhost:5173". The origin "*" allows every site, which is safe only
 * if neither a cookie nor the client's address grants any access.
 */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_uv_ws_accept_from(struct gn_uv_ws **out, struct gn_exchange *x,
                                                         const char *const *origins,
                                                         const struct gn_uv_ws_config *config,
                                                         const struct gn_uv_ws_handler *handler, void *app);
/* Responds with 426, 400, 403 or 503, depending on the error `err` from gn_uv_ws_accept. */
GN_EXPORT void gn_uv_ws_refuse(struct gn_exchange *x, enum gn_err err);

/* Returns the application pointer of the WebSocket. */
GN_EXPORT void *gn_uv_ws_app(const struct gn_uv_ws *ws);
/* Returns the negotiated subprotocol, or an empty slice if there is none. */
GN_EXPORT struct gn_slice gn_uv_ws_protocol(const struct gn_uv_ws *ws);
/* Returns the request that opened the WebSocket. Its slices stay valid until on_close. */
GN_EXPORT const struct gn_exchange_request *gn_uv_ws_request(const struct gn_uv_ws *ws);
/* Copies a message or a fragment into the send queue, which accepts any size unless it is full. `first` starts a
 * message and `last` ends it, so both are true for a complete message. Fragments of different messages must not be
 * interleaved. Never invokes a callback.
 *
 * Returns GN_E_FULL if the queue is full, and on_room or on_close follows. Returns GN_E_CLOSED if the WebSocket is
 * closing, and GN_E_INVALID if a complete text message is not valid UTF-8. After GN_E_NO_MEMORY, the connection is
 * aborted and on_close is called from the event loop.
 */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_uv_ws_send(struct gn_uv_ws *ws, bool text, struct gn_slice data, bool first,
                                                  bool last);
/* Returns true if gn_uv_ws_send would accept a message now. After the queue has filled, on_room is called when there
 * is space again.
 *
 * To broadcast, keep a list of open WebSockets and check each one, so that a slow client never delays the others.
 * Skip a client whose queue is full and send it the latest state in on_room. If it must not miss a message, close it
 * with code 1013.
 */
GN_EXPORT bool gn_uv_ws_has_room(const struct gn_uv_ws *ws);
/* Pauses or resumes message delivery. While paused, flow control slows the peer down. */
GN_EXPORT void gn_uv_ws_pause(struct gn_uv_ws *ws, bool paused);
/* Starts the closing handshake. on_close is called within close_timeout_us. Until then, messages that the peer had
 * already sent are still delivered (RFC 6455 section 5.5.1). Does nothing if a Close frame was already sent.
 *
 * The codes 1000 to 1003, 1007 to 1014 and 3000 to 4999 are sent unchanged. GN_WS_CODE_NONE sends neither a code nor a
 * reason. Any other code, such as GN_WS_CODE_ABNORMAL, is sent as GN_WS_CODE_GOING_AWAY. `reason` may be NULL, and is
 * truncated to at most GN_WS_REASON_MAX bytes of valid UTF-8.
 */
GN_EXPORT void gn_uv_ws_close(struct gn_uv_ws *ws, unsigned code, const char *reason);

/* ---- The client ---- */

/* Opens ws, wss and Unix socket WebSockets through the HTTP client.
 *
 * gn_uv_ws_client_open leads to either on_fail or on_open. After on_open, use the WebSocket with the gn_uv_ws
 * functions above. All functions must be called on the event loop's thread.
 *
 * The client does not reconnect automatically. Call gn_uv_ws_client_open again after a delay from gn_backoff_next in
 * <ghostnet/util.h>, as examples/ws-client does. Reset the backoff only after a connection has lasted a while,
 * because a busy server may accept a client and then close with 1013 (try again later).
 */

struct gn_uv_ws_client; /* A connection attempt, which ends with on_fail or on_open. */

struct gn_uv_ws_client_config {
    const char *url; /* The URL to open, such as "wss://example.org/chat" or "unix:/run/x.sock:/events". */
    struct gn_http_headers headers;         /* Additional request fields, such as Origin and Authorization. */
    gn_time_us timeout_us;                  /* Time limit for opening the WebSocket. 0 means 60 s. */
    struct gn_uv_ws_config ws;              /* WebSocket options. `alloc` and `loop` are taken from the HTTP client. */
    const struct gn_uv_ws_handler *handler; /* Borrowed. It must outlive the object that uses it. */
    /* Called when the WebSocket is open. The callback may call any gn_uv_ws function on `ws`. */
    void (*on_open)(struct gn_uv_ws *ws);
    /* Called if the attempt fails. GN_E_REFUSED means that the server responded with `status` instead of 101.
     * GN_E_MALFORMED means that its handshake was invalid. Other errors are those of gn_http_request.on_done, with
     * `status` 0. `why` is a human-readable message. */
    void (*on_fail)(void *app, enum gn_err err, unsigned status, const char *why);
    void *app; /* Passed to on_fail and returned by gn_uv_ws_app. */
};

/* Starts to open a WebSocket. Copies `config`, except for the handler and the strings in ws.terms. `out` may be
 * NULL. Callbacks run from the event loop.
 *
 * Returns GN_E_INVALID if the URL or a field is invalid, or if on_open, on_fail or on_close is NULL.
 * Returns GN_E_LIMIT if the subprotocol list is too long. Also returns the errors of gn_http_client_request. After an
 * error, no callback is called.
 */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_uv_ws_client_open(struct gn_uv_ws_client **out, struct gn_http_client *http,
                                                         const struct gn_uv_ws_client_config *config);
/* Cancels the attempt, so that on_fail is called with GN_E_CANCELLED. After on_open, the call aborts the
 * WebSocket instead. `c` is valid until on_fail or on_close returns. */
GN_EXPORT void gn_uv_ws_client_cancel(struct gn_uv_ws_client *c);

#ifdef __cplusplus
}
#endif

#endif
