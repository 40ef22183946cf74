/* transport/ws/uv_ws_client.h - opens ws, wss and Unix socket WebSockets through the HTTP client.
 *
 * gn_uv_ws_client_open leads to either on_fail or on_open. After on_open, use the WebSocket as uv_ws.h describes.
 * All functions must be called on the event loop's thread.
 *
 * The client does not reconnect automatically. Call gn_uv_ws_client_open again after a delay from base/backoff.h, as
 * examples/ws-client does. Reset the backoff only after a connection has lasted a while, because a busy server may
 * accept a client and then close with 1013 (try again later).
 */
#ifndef GN_TRANSPORT_WS_UV_WS_CLIENT_H
#define GN_TRANSPORT_WS_UV_WS_CLIENT_H

#include "base/err.h"
#include "base/time.h"
#include "transport/http/client/uv_http_client.h"
#include "transport/ws/uv_ws.h"

struct gn_uv_ws_client; /* A connection attempt, which ends with on_fail or on_open. */

struct gn_uv_ws_client_config {
    const char *url;                        /* For example "wss://example.org/chat" or "unix:/run/x.sock:/events". */
    struct gn_http_headers headers;         /* Additional request fields, such as Origin and Authorization. */
    gn_time_us timeout_us;                  /* Time limit for opening the WebSocket. 0 means 60 s. */
    struct gn_uv_ws_config ws;              /* WebSocket options. `alloc` and `loop` are taken from the HTTP client. */
    const struct gn_uv_ws_handler *handler; /* Borrowed. It must outlive the object that uses it. */
    /* Called when the WebSocket is open. The callback may call any function in uv_ws.h. */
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
 * Returns GN_E_LIMIT if the subprotocol list is too long, or an error of gn_http_client_request, such as
 * GN_E_INVALID for an invalid URL or field. After an error, no callback is called.
 */
GN_MUST_CHECK enum gn_err gn_uv_ws_client_open(struct gn_uv_ws_client **out, struct gn_http_client *http,
                                               const struct gn_uv_ws_client_config *config);
/* Cancels the attempt, so that on_fail is called with GN_E_CANCELLED. Call it only before on_open or on_fail. */
void gn_uv_ws_client_cancel(struct gn_uv_ws_client *c);

#endif
