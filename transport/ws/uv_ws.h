/* transport/ws/uv_ws.h - a WebSocket on an HTTP exchange of any version, with heartbeats and back-pressure.
 *
 * A WebSocket exists from gn_uv_ws_accept until its on_close returns. All functions must be called on the event
 * loop's thread.
 *
 * Small messages that are sent in one loop iteration are written together. If the peer does not read, the send queue
 * fills up and gn_uv_ws_send returns GN_E_FULL until on_room is called. A server stops reading messages during that
 * time. The connection is aborted if the peer is silent for two heartbeat intervals or does not respond to a Close
 * frame. When the server drains, every WebSocket is closed with GN_WS_CODE_GOING_AWAY.
 */
#ifndef GN_TRANSPORT_WS_UV_WS_H
#define GN_TRANSPORT_WS_UV_WS_H

#include <stdbool.h>
#include <stddef.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/slice.h"
#include "base/time.h"
#include "transport/http/exchange.h"
#include "transport/ws/ws.h"
#include "transport/ws/ws_handshake.h"

struct gn_uv_ws;
struct uv_loop_s;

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
    size_t message_max;           /* message_max, out_max and pieces are described in struct gn_ws_config. */
    size_t out_max;
    bool pieces;
    gn_time_us heartbeat_us; /* Send a ping after this much silence. 0 means 30 s. */
    /* Time limit for the closing handshake, including the server's TCP close. 0 means 5 s. */
    gn_time_us close_timeout_us;
};

/* Accepts a WebSocket request and takes over `x`. It may be called inside on_request or later. No message is
 * delivered before it returns. `handler` is borrowed, and gn_uv_ws_app returns `app`.
 *
 * Returns the errors of gn_ws_handshake_accept (GN_E_UNSUPPORTED, GN_E_VERSION and GN_E_MALFORMED), or
 * GN_E_NO_MEMORY. After an error, `x` is unchanged and gn_uv_ws_refuse can send the response.
 */
GN_MUST_CHECK enum gn_err gn_uv_ws_accept(struct gn_uv_ws **out, struct gn_exchange *x,
                                          const struct gn_uv_ws_config *config, const struct gn_uv_ws_handler *handler,
                                          void *app);
/* Responds with 426, 400 or 503, depending on the error `err` from gn_uv_ws_accept. x->handler must be set. */
void gn_uv_ws_refuse(struct gn_exchange *x, enum gn_err err);

/* Creates a WebSocket on an open tunnel. This function exists for uv_ws_client.c. `rng` is borrowed and generates a
 * client's masking keys. A server passes NULL. Call gn_uv_ws_handle immediately afterwards. Returns GN_E_NO_MEMORY
 * if allocation fails. */
GN_MUST_CHECK enum gn_err gn_uv_ws_begin(struct gn_uv_ws **out, struct gn_exchange *x,
                                         const struct gn_uv_ws_config *config, const struct gn_ws_agreement *agreement,
                                         struct gn_rng *rng);
/* Sets the callbacks and the application pointer. `handler` is borrowed. */
void gn_uv_ws_handle(struct gn_uv_ws *ws, const struct gn_uv_ws_handler *handler, void *app);

/* Returns the application pointer of the WebSocket. */
void *gn_uv_ws_app(const struct gn_uv_ws *ws);
/* Returns the negotiated subprotocol, or an empty slice if there is none. */
struct gn_slice gn_uv_ws_protocol(const struct gn_uv_ws *ws);
/* Returns the request that opened the WebSocket. Its slices stay valid until on_close. */
const struct gn_exchange_request *gn_uv_ws_request(const struct gn_uv_ws *ws);
/* Sends a message or a fragment, with the parameters and errors of gn_ws_send. After GN_E_NO_MEMORY, the connection
 * is aborted and on_close is called from the event loop. */
GN_MUST_CHECK enum gn_err gn_uv_ws_send(struct gn_uv_ws *ws, bool text, struct gn_slice data, bool first, bool last);
/* Returns true if gn_uv_ws_send would accept a message now. After the queue has filled, on_room is called when there
 * is space again.
 *
 * To broadcast, keep a list of open WebSockets and check each one, so that a slow client never delays the others.
 * Skip a client whose queue is full and send it the latest state in on_room. If it must not miss a message, close it
 * with code 1013.
 */
bool gn_uv_ws_has_room(const struct gn_uv_ws *ws);
/* Pauses or resumes message delivery. While paused, flow control slows the peer down. */
void gn_uv_ws_pause(struct gn_uv_ws *ws, bool paused);
/* Starts the closing handshake. on_close is called within close_timeout_us. Until then, messages that the peer had
 * already sent are still delivered (RFC 6455 section 5.5.1). Does nothing if a Close frame was already sent. `code`
 * and `reason` must be valid for gn_ws_close. */
void gn_uv_ws_close(struct gn_uv_ws *ws, unsigned code, const char *reason);

#endif
