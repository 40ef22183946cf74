/* transport/ws/uv_ws.c - connects the WebSocket engine to an HTTP tunnel and a libuv timer. */
#include "transport/ws/uv_ws.h"

#include <string.h>
#include <uv.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/utf8.h"
#include "transport/http/backlog.h"
#include "transport/http/traffic.h"

#define HEARTBEAT GN_SECONDS(30)
#define BACKLOG_CHECKS \
    8U /* The number of checks in each heartbeat interval while a Ping is queued behind other data. */
#define CLOSE_TIMEOUT GN_SECONDS(5)

/* The fields that every message needs are grouped at the start, because with many connections each access is a cache
 * miss. */
struct gn_uv_ws {
    struct gn_exchange *x; /* The tunnel, or NULL after on_close. */
    struct gn_ws *engine;
    const struct gn_uv_ws_handler *handler;
    void *app;
    struct gn_http_traffic *traffic; /* The counts of the server, or NULL for a client. */
    uint64_t received_ms;            /* Time at which the last byte arrived from the peer. */
    uint64_t flushed;                /* The bytes of output that the tunnel has accepted. */
    bool over;                       /* The engine has reported GN_WS_CLOSED or GN_WS_FAILED. */
    bool paused;                     /* The exchange is paused. */
    bool app_pause;                  /* The application has paused message delivery. */
    bool full; /* The send queue has been full, so on_room must be called when it has space again. */
    /* True on the client side. A client keeps reading when its send queue is full, because both sides could
     * otherwise deadlock. */
    bool client;
    bool reading; /* process_messages is running. */
    bool ended;   /* The exchange has been ended, aborted or closed. */
    /* True if a timeout has expired and the event loop was given one more iteration to read any pending input. */
    bool final_read_done;
    bool ping_due; /* A Ping waits for space in the send queue. */
    bool broken;   /* Abort the connection as soon as callbacks are allowed. */
    /* Received bytes whose messages cannot be delivered yet. It holds at most one socket read. */
    struct gn_buffer rest;
    uv_timer_t timer;
    const struct gn_alloc *alloc;
    struct gn_slice protocol;
    uint64_t heartbeat_ms;
    uint64_t close_ms;
    uint64_t pinged_ms;    /* Time at which the last Ping was queued or last advanced, or 0 if none was sent. */
    uint64_t ping_offset;  /* The position of that Ping in the output. */
    uint64_t before_ping;  /* The unacknowledged bytes before that Ping at the last check. */
    uint64_t closed_at_ms; /* Time at which the closing handshake started, or 0. */
    uint64_t (*backlog)(const struct gn_exchange *x);
    unsigned code;
    uint8_t reason[GN_WS_CONTROL_MAX];
    uint8_t reason_len;
};

static uint64_t to_ms(gn_time_us us)
{
    return gn_time_add(us, 999) / 1000;
}

/* ---- Sending ---- */

/* Moves as much of the engine's output to the tunnel as it accepts. */
static void flush_ws(struct gn_uv_ws *ws)
{
    for (;;) {
        if (ws->ping_due && gn_ws_has_room(ws->engine)) {
            ws->ping_due = false;
            ws->broken |= gn_ws_ping(ws->engine, gn_slice_of(NULL, 0)) == GN_E_NO_MEMORY;
        }
        struct gn_slice out = gn_ws_out(ws->engine);
        size_t room = gn_exchange_room(ws->x);
        size_t len = out.len < room ? out.len : room;
        if (out.len == 0)
            return;
        /* If the send queue is full, still try to write one byte, because only a rejected write causes on_room to be
         * called later. */
        enum gn_err err = gn_exchange_write(ws->x, gn_slice_of(out.data, len > 0 ? len : 1));
        if (err == GN_E_FULL)
            return;
        if (err) {
            ws->broken = true;
            return;
        }
        gn_ws_sent(ws->engine, len > 0 ? len : 1);
        ws->flushed += len > 0 ? len : 1;
    }
}

static void pause_if_full(struct gn_uv_ws *ws)
{
    const bool is_full = !gn_ws_has_room(ws->engine);
    ws->full = ws->full || is_full;
    /* Further input must wait until the buffered messages have been delivered. */
    const bool paused = ws->rest.len > 0 || (ws->client ? ws->app_pause && !ws->over : ws->app_pause || is_full);
    if (paused != ws->paused)
        gn_exchange_pause(ws->x, paused);
    ws->paused = paused;
}

static void limit_close(struct gn_uv_ws *ws)
{
    ws->closed_at_ms = uv_now(ws->timer.loop);
    /* A resumed connection reads no input until the timer has delivered the buffered messages. */
    (void)uv_timer_start(&ws->timer, ws->timer.timer_cb, ws->broken || ws->rest.len > 0 ? 0 : ws->close_ms, 0);
}

static void remember_end(struct gn_uv_ws *ws, const struct gn_ws_event *ev)
{
    ws->over = true;
    ws->code = ev->code;
    ws->reason_len = (uint8_t)ev->data.len;
    if (ev->data.len > 0)
        memcpy(ws->reason, ev->data.data, ev->data.len);
    gn_buffer_fini(&ws->rest, ws->alloc);
    if (ws->client && ws->closed_at_ms == 0)
        limit_close(ws);
}

static bool may_read(const struct gn_uv_ws *ws)
{
    return !ws->over && !ws->broken && !ws->app_pause && (ws->client || gn_ws_has_room(ws->engine));
}

/* Delivers messages from *in until the application pauses or the send queue fills. */
static void process_messages(struct gn_uv_ws *ws, struct gn_slice *in)
{
    struct gn_ws_event ev;
    ws->reading = true;
    while (may_read(ws)) {
        gn_ws_read(ws->engine, &ev, in);
        if (ev.type == GN_WS_MORE)
            break;
        if (ev.type == GN_WS_MESSAGE && ev.last && ws->traffic)
            ws->traffic->counts[GN_HTTP_TRAFFIC_MESSAGES_IN]++;
        if (ev.type == GN_WS_MESSAGE && ws->handler->on_message)
            ws->handler->on_message(ws, &ev);
        else if (ev.type == GN_WS_CLOSED || ev.type == GN_WS_FAILED)
            remember_end(ws, &ev);
        if (!gn_ws_has_room(ws->engine))
            flush_ws(ws); /* Flushing to the tunnel may free space in the engine's queue. */
    }
    ws->reading = false;
}

static void process_rest(struct gn_uv_ws *ws)
{
    /* Move the buffer to a local variable, because remember_end may free ws->rest while the messages are processed. */
    struct gn_buffer rest = ws->rest;
    struct gn_slice in = gn_buffer_slice(&rest);
    memset(&ws->rest, 0, sizeof ws->rest);
    process_messages(ws, &in);
    gn_buffer_consume(&rest, rest.len - in.len);
    if (rest.len > 0 && !ws->over)
        ws->rest = rest;
    else
        gn_buffer_fini(&rest, ws->alloc);
}

/* Flushes output, delivers buffered messages and ends the tunnel if it is finished. The exchange may be closed on
 * return.
 *
 * A client waits for the server to close the connection (RFC 6455 section 7.1.1). If the client closed first, data
 * in flight would trigger a TCP reset, and the server could lose the unread Close frame.
 */
static void settle_ws(struct gn_uv_ws *ws)
{
    if (ws->reading || ws->ended)
        return;
    if (!ws->broken)
        flush_ws(ws);
    while (ws->rest.len > 0 && may_read(ws)) {
        process_rest(ws);
        if (!ws->broken)
            flush_ws(ws);
    }
    if (ws->broken) {
        ws->ended = true;
        gn_exchange_abort(ws->x);
    } else if (ws->over && !ws->client && gn_ws_out(ws->engine).len == 0) {
        ws->ended = true;
        gn_exchange_end(ws->x);
    } else {
        pause_if_full(ws);
    }
}

enum gn_err gn_uv_ws_send(struct gn_uv_ws *ws, bool text, struct gn_slice data, bool first, bool last)
{
    if (ws->ended || ws->broken)
        return GN_E_CLOSED;
    enum gn_err err = gn_ws_send(ws->engine, text, data, first, last);
    ws->broken = err == GN_E_NO_MEMORY;
    if (!err && last && ws->traffic)
        ws->traffic->counts[GN_HTTP_TRAFFIC_MESSAGES_OUT]++;
    if (!err && !ws->reading)
        flush_ws(ws);
    if (ws->broken) /* on_close must run from the event loop, not from inside the caller. */
        (void)uv_timer_start(&ws->timer, ws->timer.timer_cb, 0, 0);
    if (!gn_ws_has_room(ws->engine))
        ws->full = true; /* The queue is now full, so on_room must be called when it has space again. */
    return err;
}

bool gn_uv_ws_has_room(const struct gn_uv_ws *ws)
{
    return !ws->ended && !ws->broken && !gn_ws_close_sent(ws->engine) && gn_ws_has_room(ws->engine);
}

void gn_uv_ws_pause(struct gn_uv_ws *ws, bool paused)
{
    ws->app_pause = paused;
    if (ws->ended || ws->reading)
        return;
    pause_if_full(ws);
    if (!paused && ws->rest.len > 0) /* Deliver the buffered messages from the event loop. */
        (void)uv_timer_start(&ws->timer, ws->timer.timer_cb, 0, ws->heartbeat_ms);
}

/* Returns the longest prefix of `reason` that is valid UTF-8 and fits into a Close frame. */
static struct gn_slice sendable_reason(const char *reason)
{
    struct gn_slice text = gn_slice_of(reason, reason ? strnlen(reason, GN_WS_REASON_MAX) : 0);
    while (!gn_utf8_is_valid(text.data, text.len))
        text.len--;
    return text;
}

void gn_uv_ws_close(struct gn_uv_ws *ws, unsigned code, const char *reason)
{
    if (ws->ended || gn_ws_close_sent(ws->engine))
        return;
    const struct gn_slice text = sendable_reason(reason);
    enum gn_err err = gn_ws_close(ws->engine, code, text);
    if (err == GN_E_INVALID)
        err = gn_ws_close(ws->engine, GN_WS_CODE_GOING_AWAY, text);
    if (err)
        ws->broken = true;
    else if (!ws->reading)
        flush_ws(ws);
    limit_close(ws);
}

/* Calls settle_ws, and then on_room if the send queue has space again. */
static void settle_and_notify(struct gn_uv_ws *ws)
{
    settle_ws(ws);
    if (ws->ended || !ws->full || !gn_ws_has_room(ws->engine))
        return;
    ws->full = false;
    if (ws->handler->on_room)
        ws->handler->on_room(ws);
}

/* ---- Receiving ---- */

static void on_data(struct gn_exchange *x, struct gn_slice data)
{
    struct gn_uv_ws *ws = x->app;
    ws->received_ms = uv_now(ws->timer.loop);
    if (ws->rest.len == 0)
        process_messages(ws, &data);
    if (data.len > 0 && !ws->over && !gn_buffer_append(&ws->rest, ws->alloc, data.data, data.len))
        ws->broken = true;
    settle_and_notify(ws);
}

static void on_room(struct gn_exchange *x)
{
    settle_and_notify(x->app);
}

/* ---- Closing ---- */

static void on_drain(struct gn_exchange *x)
{
    gn_uv_ws_close(x->app, GN_WS_CODE_GOING_AWAY, "the server is shutting down");
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct gn_uv_ws *ws = handle->data;
    gn_ws_free(ws->engine);
    gn_buffer_fini(&ws->rest, ws->alloc);
    gn_alloc_free(ws->alloc, ws);
}

static void on_close(struct gn_exchange *x, bool complete)
{
    struct gn_uv_ws *ws = x->app;
    (void)complete;
    ws->ended = true;
    if (ws->traffic)
        ws->traffic->counts[GN_HTTP_TRAFFIC_WEBSOCKETS]--;
    ws->handler->on_close(ws, ws->over ? ws->code : GN_WS_CODE_ABNORMAL, gn_slice_of(ws->reason, ws->reason_len));
    ws->x = NULL;
    uv_close((uv_handle_t *)&ws->timer, on_timer_closed);
}

static const struct gn_exchange_handler tunnel_handler = {
    .on_data = on_data, .on_room = on_room, .on_drain = on_drain, .on_close = on_close};

/* Restarts the wait for a Pong if the peer has acknowledged more of the data before the Ping. Later data does not
 * count, because the kernel of a frozen peer still acknowledges it. */
static void track_ping(struct gn_uv_ws *ws, uint64_t now)
{
    const uint64_t backlog = ws->backlog ? ws->backlog(ws->x) : 0;
    const uint64_t before = ws->ping_offset + backlog > ws->flushed ? ws->ping_offset + backlog - ws->flushed : 0;
    if (before < ws->before_ping) {
        ws->before_ping = before;
        ws->pinged_ms = now;
    }
    const uint64_t delay = ws->before_ping > 0 ? ws->heartbeat_ms / BACKLOG_CHECKS + 1 : ws->heartbeat_ms;
    (void)uv_timer_start(&ws->timer, ws->timer.timer_cb, delay, ws->heartbeat_ms);
}

/* Handles the heartbeat and the close timeout. A pause by the application, a stalled loop or a suspended machine
 * must not count as peer silence. A Ping is therefore always sent first, and the loop polls once more before the
 * connection is aborted. */
static void on_timer(uv_timer_t *timer)
{
    struct gn_uv_ws *ws = timer->data;
    uint64_t now = uv_now(timer->loop);
    if (ws->ended)
        return;
    if (ws->closed_at_ms > 0 && now - ws->closed_at_ms < ws->close_ms) {
        /* The close timeout has not expired yet. The timer was started early to run deferred work. */
        (void)uv_timer_start(timer, on_timer, ws->close_ms - (now - ws->closed_at_ms), 0);
        settle_and_notify(ws);
        return;
    }
    if (ws->app_pause)
        ws->received_ms = now;
    const uint64_t output_end = ws->flushed + gn_ws_out(ws->engine).len;
    bool silent = now - ws->received_ms >= ws->heartbeat_ms;
    bool ping_pending = ws->pinged_ms > ws->received_ms;
    if (ping_pending &&
        ws->paused) { /* A server with a full queue cannot read the Pong, so all of its output counts. */
        ws->before_ping += output_end - ws->ping_offset;
        ws->ping_offset = output_end;
    }
    if (ping_pending && ws->before_ping > 0)
        track_ping(ws, now);
    bool late = ws->closed_at_ms > 0 || (silent && ping_pending && now - ws->pinged_ms >= ws->heartbeat_ms);
    if (late && ws->final_read_done) {
        ws->broken = true;
    } else if (late) {
        (void)uv_timer_start(timer, on_timer, 1, ws->heartbeat_ms);
    } else if (silent && !ping_pending) {
        ws->ping_offset = output_end;
        ws->before_ping = UINT64_MAX;
        track_ping(ws, now);
        ws->ping_due = true;
    }
    ws->final_read_done = late;
    settle_and_notify(ws);
}

/* ---- Setup ---- */

enum gn_err gn_uv_ws_begin(struct gn_uv_ws **out, struct gn_exchange *x, const struct gn_uv_ws_config *config,
                           const struct gn_ws_agreement *agreement, struct gn_rng *rng)
{
    struct gn_uv_ws *ws = gn_alloc_zeroed(config->alloc, 1, sizeof *ws);
    *out = NULL;
    if (!ws)
        return GN_E_NO_MEMORY;
    const struct gn_ws_config engine = {.alloc = config->alloc,
                                        .server = rng == NULL,
                                        .rng = rng,
                                        .message_max = config->message_max,
                                        .out_max = config->out_max,
                                        .pieces = config->pieces,
                                        .deflate = agreement->deflate};
    enum gn_err err = gn_ws_new(&ws->engine, &engine);
    if (err) {
        gn_alloc_free(config->alloc, ws);
        return err;
    }
    ws->alloc = config->alloc;
    ws->client = rng != NULL;
    ws->protocol = agreement->protocol;
    ws->heartbeat_ms = to_ms(config->heartbeat_us ? config->heartbeat_us : HEARTBEAT);
    ws->close_ms = to_ms(config->close_timeout_us ? config->close_timeout_us : CLOSE_TIMEOUT);
    ws->x = x;
    (void)uv_timer_init(config->loop, &ws->timer); /* This call cannot fail. */
    ws->timer.data = ws;
    ws->received_ms = uv_now(config->loop);
    (void)uv_timer_start(&ws->timer, on_timer, ws->heartbeat_ms, ws->heartbeat_ms);
    x->handler = &tunnel_handler;
    x->app = ws;
    *out = ws;
    return GN_OK;
}

void gn_uv_ws_set_backlog(struct gn_uv_ws *ws, uint64_t (*backlog)(const struct gn_exchange *x))
{
    ws->backlog = backlog;
}

void gn_uv_ws_handle(struct gn_uv_ws *ws, const struct gn_uv_ws_handler *handler, void *app)
{
    ws->handler = handler;
    ws->app = app;
}

enum gn_err gn_uv_ws_accept(struct gn_uv_ws **out, struct gn_exchange *x, const struct gn_uv_ws_config *config,
                            const struct gn_uv_ws_handler *handler, void *app)
{
    return gn_uv_ws_accept_from(out, x, NULL, config, handler, app);
}

enum gn_err gn_uv_ws_accept_from(struct gn_uv_ws **out, struct gn_exchange *x, const char *const *origins,
                                 const struct gn_uv_ws_config *config, const struct gn_uv_ws_handler *handler,
                                 void *app)
{
    struct gn_ws_agreement agreement;
    struct gn_http_header fields[GN_WS_HANDSHAKE_FIELDS];
    const struct gn_exchange_handler *before = x->handler;
    void *app_before = x->app;
    *out = NULL;
    if (!config->loop || !handler || !handler->on_close)
        return GN_E_INVALID;
    enum gn_err err = gn_ws_handshake_accept(&agreement, &x->request, &config->terms);
    if (!err && !gn_ws_handshake_allows_origin(&x->request, origins))
        err = GN_E_PERMISSION;
    if (!err)
        err = gn_uv_ws_begin(out, x, config, &agreement, NULL);
    if (err)
        return err;
    const struct gn_http_headers headers = {.items = fields, .len = gn_ws_handshake_fields(fields, &agreement)};
    err = gn_exchange_tunnel(x, headers);
    if (err) {
        uv_close((uv_handle_t *)&(*out)->timer, on_timer_closed);
        *out = NULL;
        x->handler = before;
        x->app = app_before;
        return err;
    }
    (*out)->traffic = gn_middle_traffic(x);
    if ((*out)->traffic)
        (*out)->traffic->counts[GN_HTTP_TRAFFIC_WEBSOCKETS]++;
    gn_uv_ws_set_backlog(*out, gn_middle_backlog);
    gn_uv_ws_handle(*out, handler, app);
    return GN_OK;
}

void gn_uv_ws_refuse(struct gn_exchange *x, enum gn_err err)
{
    static const char body[] =
        "{\"type\":\"about:blank\",\"title\":\"This endpoint requires a valid WebSocket handshake\"}\n";
    const struct gn_http_header fields[] = {gn_http_header_of("Content-Type", "application/problem+json"),
                                            gn_http_header_of("Sec-WebSocket-Version", "13"),
                                            gn_http_header_of("Upgrade", "websocket")};
    if (err == GN_E_PERMISSION) {
        gn_exchange_refuse(x, 403,
                           "the Origin field differs from the Host field, and the server does not list that origin");
        return;
    }
    unsigned status = err == GN_E_UNSUPPORTED || err == GN_E_VERSION ? 426 : err == GN_E_MALFORMED ? 400 : 503;
    const struct gn_http_headers headers = {.items = fields, .len = GN_ARRAY_LEN(fields) - (status != 426)};
    gn_exchange_respond(x, status, headers, gn_slice_of(body, sizeof body - 1));
}

void *gn_uv_ws_app(const struct gn_uv_ws *ws)
{
    return ws->app;
}

struct gn_slice gn_uv_ws_protocol(const struct gn_uv_ws *ws)
{
    return ws->protocol;
}

const struct gn_exchange_request *gn_uv_ws_request(const struct gn_uv_ws *ws)
{
    return &ws->x->request;
}
