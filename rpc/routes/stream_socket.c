/* rpc/routes/stream_socket.c - carries an outbound or inbound service stream over a WebSocket.
 *
 * Binary messages carry the data, an empty binary message ends one direction, and the close code reports the result.
 * By default, flow control pauses the entire WebSocket. With ?credit=1, each side instead acknowledges data in text
 * messages, so one direction can stall while the other direction, heartbeats and errors keep moving.
 * With ?confirm=1, the client confirms that it has processed all data. docs/reference/api.md has the details.
 */
#include <stdio.h>

#include "base/buffer.h"
#include "base/utf8.h"
#include "rpc/routes/common.h"
#include "rpc/server/lasting.h"
#include "rpc/server/state.h"
#include "transport/ws/uv_ws.h"

#define PIECE_MAX ((size_t)65536)
/* Time limit for the WebSocket's closing handshake. It is long because a slow client must first read all data that
 * precedes the Close frame. */
#define PLAIN_CLOSE_TIMEOUT GN_SECONDS(60)

struct stream_socket {
    struct gn_rpc_task *task;
    struct gn_uv_ws *ws; /* NULL after the WebSocket has closed. */
    bool credit;
    bool needs_confirmation; /* The client has asked to confirm the end of the peer's data, and has not done so yet. */
    bool fin_sent, asked;    /* The client has been sent the empty message, and the request for its confirmation. */
    size_t unacknowledged;   /* Bytes sent to the client that it has not acknowledged. Always 0 if `credit` is false. */
    struct gn_buffer backlog; /* Data from the client that is waiting until the stream to the peer can accept it. */
    /* Number of bytes from the client that were forwarded to the peer, and for which the client has not been sent an
     * acknowledgement yet. */
    size_t owed;
    bool fin_received, fin_forwarded;
    bool failed; /* The WebSocket is closing with an error, so further messages are ignored. */
};

/* A long message ends before the sentence or the parenthesis that does not fit into a Close frame. */
static size_t fit_reason(struct gn_slice text)
{
    for (size_t len = GN_WS_REASON_MAX - 1U; text.len > GN_WS_REASON_MAX && len > 0; len--)
        if (memcmp(text.data + len, ". ", 2) == 0 || memcmp(text.data + len, " (", 2) == 0)
            return len;
    return gn_utf8_cut(text.data, text.len, GN_WS_REASON_MAX);
}

static void close_with(struct stream_socket *s, enum gn_err err, const char *detail)
{
    char reason[GN_WS_REASON_MAX + 1];
    const struct gn_slice text = gn_slice_str(detail ? detail : gn_err_text(err));
    const size_t len = fit_reason(text);
    (void)snprintf(reason, sizeof reason, "%.*s", gn_utf8_is_valid(text.data, len) ? (int)len : 0,
                   (const char *)text.data);
    s->failed = true;
    if (!s->ws)
        return;
    gn_uv_ws_pause(s->ws, false);
    gn_uv_ws_close(s->ws, GN_API_STREAM_CLOSE_BASE + (unsigned)err, reason);
}

static bool send_message(struct stream_socket *s, bool text, struct gn_slice data)
{
    return s->ws && gn_uv_ws_send(s->ws, text, data, true, true) == GN_OK;
}

/* ---- From the client to the stream ---- */

static bool send_to_stream(struct stream_socket *s, struct gn_slice data, bool fin)
{
    void *self;
    const struct gn_api_ops *ops = gn_rpc_task_service(s->task, &self, GN_RPC_OP(stream_send));
    return s->task->pending && ops && ops->stream_send(self, &s->task->call, data, fin);
}

static void forward_backlog(struct stream_socket *s)
{
    char count[24];
    for (struct gn_slice rest; (rest = gn_buffer_slice(&s->backlog)).len > 0;) {
        rest.len = rest.len < PIECE_MAX ? rest.len : PIECE_MAX;
        if (!send_to_stream(s, rest, false))
            break;
        gn_buffer_consume(&s->backlog, rest.len);
        s->owed += rest.len;
    }
    const size_t left = gn_buffer_slice(&s->backlog).len;
    if (left == 0 && s->fin_received && !s->fin_forwarded)
        s->fin_forwarded = send_to_stream(s, gn_slice_str(""), true);
    (void)snprintf(count, sizeof count, "%zu", s->owed);
    if (s->credit && s->owed >= PIECE_MAX && send_message(s, true, gn_slice_str(count)))
        s->owed = 0;
    if (s->ws && s->task->pending)
        gn_uv_ws_pause(s->ws, left > GN_API_STREAM_WINDOW);
}

static void on_room(struct gn_uv_ws *ws)
{
    struct stream_socket *s = gn_uv_ws_app(ws);
    forward_backlog(s);
    if (s->task->pending && s->task->call.on_room)
        s->task->call.on_room(&s->task->call);
}

static void handle_acknowledgement(struct stream_socket *s, struct gn_slice text)
{
    uint64_t count = 0;
    if (!s->credit || gn_http_number(&count, text) || count > s->unacknowledged) {
        close_with(s, GN_E_INVALID,
                   "unexpected text message: expected binary data, or a valid number of acknowledged bytes");
        return;
    }
    s->unacknowledged -= (size_t)count;
    on_room(s->ws);
}

static void on_message(struct gn_uv_ws *ws, const struct gn_ws_event *message)
{
    struct stream_socket *s = gn_uv_ws_app(ws);
    if (!s->task->pending || s->failed)
        return;
    if (message->text && s->asked && gn_slice_eq(message->data, gn_slice_str("done"))) {
        s->needs_confirmation = false;
        on_room(ws);
    } else if (message->text) {
        handle_acknowledgement(s, message->data);
    } else if (s->fin_received) {
        close_with(s, GN_E_INVALID, "unexpected data after the empty message that ended this direction");
    } else if (message->data.len > 0 &&
               !gn_buffer_append(&s->backlog, s->task->server->config.alloc, message->data.data, message->data.len)) {
        close_with(s, GN_E_NO_MEMORY, NULL);
    } else {
        s->fin_received = message->data.len == 0;
        forward_backlog(s);
    }
}

/* ---- From the stream to the client ---- */

static size_t send_to_client(struct stream_socket *s, struct gn_slice data)
{
    size_t sent = 0;
    while (sent < data.len && s->unacknowledged < GN_API_STREAM_WINDOW) {
        const size_t window = GN_API_STREAM_WINDOW - s->unacknowledged, most = window < PIECE_MAX ? window : PIECE_MAX;
        const size_t len = data.len - sent < most ? data.len - sent : most;
        if (!send_message(s, false, gn_slice_of(data.data + sent, len)))
            break;
        sent += len;
        s->unacknowledged += s->credit ? len : 0;
    }
    return sent;
}

/* Ends the direction to the client. Returns true when the end counts as delivered. */
static bool finish_client(struct stream_socket *s)
{
    s->fin_sent = s->fin_sent || send_message(s, false, gn_slice_str(""));
    if (s->fin_sent && s->needs_confirmation && !s->asked)
        s->asked = send_message(s, true, gn_slice_str("confirm"));
    return s->fin_sent && !s->needs_confirmation;
}

static void on_part(struct gn_rpc_task *t, const void *data)
{
    struct stream_socket *s = t->route_state;
    const struct gn_api_stream_part *part = data;
    switch (part->step) {
    case GN_API_STREAM_OPENED:
        (void)send_message(s, true, gn_slice_str("open"));
        return;
    case GN_API_STREAM_WRITABLE:
        forward_backlog(s);
        return;
    case GN_API_STREAM_DATA:
        *part->accepted = send_to_client(s, part->data);
        return;
    case GN_API_STREAM_FIN:
        *part->accepted = finish_client(s);
        return;
    }
}

/* ---- Lifetime ---- */

static void on_complete(struct gn_rpc_task *t, const void *result)
{
    struct stream_socket *s = t->route_state;
    (void)result;
    if (s->ws)
        gn_uv_ws_close(s->ws, GN_WS_CODE_NORMAL, "");
}

static void on_failed(struct gn_rpc_task *t, enum gn_err err, const char *detail)
{
    close_with(t->route_state, err, detail);
}

static void on_close(struct gn_uv_ws *ws, unsigned code, struct gn_slice reason)
{
    struct stream_socket *s = gn_uv_ws_app(ws);
    (void)code;
    (void)reason;
    s->ws = NULL;
    gn_rpc_task_closed(s->task);
}

static void free_state(struct gn_rpc_task *t)
{
    struct stream_socket *s = t->route_state;
    gn_buffer_fini(&s->backlog, t->server->config.alloc);
    gn_alloc_free(t->server->config.alloc, s);
}

void gn_rpc_stream_socket_begin(struct gn_rpc_task *t, void *request)
{
    static const char *const protocols[] = {GN_RPC_FEED_PROTOCOL, NULL};
    static const struct gn_uv_ws_handler handler = {.on_message = on_message, .on_room = on_room, .on_close = on_close};
    const struct gn_api_stream_open *open = request;
    const struct gn_uv_ws_config config = {.alloc = t->server->config.alloc,
                                           .loop = t->server->config.loop,
                                           .message_max = GN_API_STREAM_MESSAGE_MAX,
                                           .out_max = 2 * GN_API_STREAM_WINDOW,
                                           .close_timeout_us = PLAIN_CLOSE_TIMEOUT,
                                           .terms = {.protocols = protocols}};
    if (!gn_rpc_lasting_begin(t))
        return;
    struct stream_socket *s = gn_alloc_zeroed(config.alloc, 1, sizeof *s);
    if (!s) {
        gn_rpc_task_fail(t, GN_E_NO_MEMORY, NULL);
        return;
    }
    *s = (struct stream_socket){.task = t, .credit = open->credit, .needs_confirmation = open->confirm};
    t->route_state = s;
    t->on_free = free_state;
    const enum gn_err err = gn_uv_ws_accept_from(&s->ws, t->x, GN_RPC_CHECKED_ORIGINS, &config, &handler, s);
    if (err == GN_E_UNSUPPORTED || err == GN_E_VERSION) {
        gn_rpc_task_fail_as(t, 426, err, "this route requires a WebSocket upgrade (version 13)");
    } else if (err) {
        gn_rpc_task_fail(t, err, NULL);
    } else {
        t->answered = true;
        t->on_fail = on_failed;
        gn_rpc_task_call(t, t->route->op, request, on_complete, on_part);
    }
}
