/* rpc/server/feed.c - sends numbered messages to one client, and handles a client that reads slowly. */
#include "rpc/server/feed.h"

#include "base/check.h"
#include "base/minmax.h"
#include "rpc/json/json.h"
#include "rpc/server/state.h"
#include "rpc/server/task.h"
#include "transport/http/stream.h"
#include "transport/ws/uv_ws.h"

#define MESSAGE_MAX 65536U /* Maximum size of a WebSocket message from the client. */
#define PIECE_BYTES 65000U /* A piece and its framing fit into a buffer of 64 KiB. */
#define SHORT_MAX 102400U  /* Longer data may be sent in pieces. The JSON of a message of 16 KiB is always shorter. */

struct event_head {
    const char *type;
    uint64_t at_ms;
    bool is_raw; /* See gn_rpc_feed_send_cached_raw. */
};

/* A WebSocket has its own send queue, which fills only after that of the exchange. */
static size_t unsent_bytes(const struct gn_rpc_task *t)
{
    const size_t queued = gn_http_stream_unsent(t->x);
    return queued + (t->feed.ws && !gn_uv_ws_has_room(t->feed.ws) ? GN_RPC_FEED_ROOM : 0);
}

/* A feed with a backlog is always a holder, so that the budget can disconnect it to free its first message. */
static size_t held_bytes(const struct gn_rpc_task *t)
{
    return (size_t)gn_max(unsent_bytes(t), t->feed.backlog.first ? GN_RPC_BUDGET_SMALL + 1U : 0);
}

/* Only refresh_feed lowers the size, so that it runs after every refusal. */
static void charge_feed(struct gn_rpc_task *t)
{
    gn_rpc_budget_hold(&t->server->budget, &t->holder, (size_t)gn_max(t->holder.bytes, held_bytes(t)));
}

static bool has_send_space(struct gn_rpc_task *t, size_t len)
{
    if (t->feed.has_backlog) /* A large send buffer is faster, but only the backlog is shared with other feeds. */
        gn_http_stream_limit_queue(t->x, gn_rpc_budget_has_used(&t->server->budget, 8) ? PIECE_BYTES : 0);
    /* The budget's timer calls refresh_feed, which replaces the missing call of on_room. */
    if (t->holder.bytes > 0 && unsent_bytes(t) > GN_RPC_BUDGET_SMALL && gn_rpc_budget_has_used(&t->server->budget, 2))
        return false;
    return t->feed.ws ? gn_uv_ws_has_room(t->feed.ws) : gn_http_stream_admit(t->x, len);
}

static void clear_state(struct gn_rpc_task *t)
{
    json_decref(t->feed.state);
    t->feed.state = NULL;
}

static void free_backlog(struct gn_rpc_task *t)
{
    clear_state(t);
    gn_unread_clear(&t->feed.backlog);
}

/* ---- Sending ---- */

static void print_event_fields(struct gn_json_printer *line, struct gn_rpc_event_fields *f,
                               const struct event_head *head)
{
    if (f->type != head->type || f->at_ms != head->at_ms || f->text.has_failed) {
        f->type = head->type;
        f->at_ms = head->at_ms;
        gn_json_printer_clear(&f->text);
        gn_json_printer_text(&f->text, ",\"type\":", gn_slice_str(head->type));
        gn_json_printer_u64(&f->text, ",\"at_ms\":", head->at_ms);
        gn_json_printer_raw(&f->text, gn_slice_str(",\"data\":"));
    }
    gn_json_printer_raw(line, gn_buffer_slice(&f->text.text));
    line->has_failed |= f->text.has_failed;
}

/* Writes a piece of a message's data. */
static enum gn_err write_piece(struct gn_rpc_task *t, const struct event_head *head, struct gn_slice data,
                               bool is_first, bool is_last)
{
    if (!has_send_space(t, data.len))
        return GN_E_FULL;
    struct gn_json_printer line = {.text = t->server->event_line};
    t->server->event_line = (struct gn_buffer){0};          /* A callback of the write may send another event. */
    (void)gn_buffer_room(&line.text, NULL, data.len + 80U); /* One allocation usually holds the whole line. */
    if (is_first) {
        gn_json_printer_u64(&line, "{\"seq\":", t->feed.seq);
        print_event_fields(&line, &t->server->event_fields, head);
    }
    gn_json_printer_raw(&line, data);
    if (is_last && !head->is_raw)
        gn_json_printer_raw(&line, gn_slice_str(t->feed.ws ? "}" : "}\n"));
    const struct gn_slice text = gn_buffer_slice(&line.text);
    const enum gn_err err = line.has_failed ? GN_E_NO_MEMORY
                            : t->feed.ws    ? gn_uv_ws_send(t->feed.ws, true, text, is_first, is_last)
                                            : gn_exchange_write(t->x, text);
    gn_json_printer_clear(&line);
    gn_buffer_fini(&t->server->event_line, NULL);
    t->server->event_line = line.text;
    gn_rpc_budget_progress(&t->holder, err ? 0 : text.len);
    charge_feed(t);
    return err;
}

static enum gn_err write_printed(struct gn_rpc_task *t, const struct event_head *head,
                                 const struct gn_json_printer *data)
{
    return data->has_failed ? GN_E_NO_MEMORY : write_piece(t, head, gn_buffer_slice(&data->text), true, true);
}

static enum gn_err write_message(struct gn_rpc_task *t, const char *type, uint64_t at_ms, json_t *data)
{
    struct gn_json_printer printed = {0};
    gn_json_printer_value(&printed, data);
    const enum gn_err err = write_printed(t, &(struct event_head){.type = type, .at_ms = at_ms}, &printed);
    gn_buffer_fini(&printed.text, NULL);
    return err;
}

/* Sends a "dropped" notice if messages were dropped. Returns false if the notice could not be sent. */
static bool report_dropped_events(struct gn_rpc_task *t)
{
    struct gn_json j;
    if (t->feed.dropped == 0)
        return true;
    gn_json_begin(&j);
    gn_json_set(&j, "events", gn_json_u64(t->feed.dropped));
    if (write_message(t, "dropped", t->feed.dropped_ms, gn_json_end(&j)))
        return false;
    t->feed.dropped = 0;
    return true;
}

static void count_dropped(struct gn_rpc_task *t, uint64_t at_ms)
{
    if (t->feed.backlog.first) {
        t->feed.skipped++;
    } else {
        t->feed.seq++;
        t->feed.dropped++;
    }
    t->feed.dropped_ms = at_ms;
    if (t->feed.has_backlog && t->server->config.count_dropped)
        t->server->config.count_dropped(t->server->config.node, 1);
}

static void on_event_lost(struct gn_unread *q, const void *head)
{
    count_dropped(GN_CONTAINER_OF(q, struct gn_rpc_task, feed.backlog), ((const struct event_head *)head)->at_ms);
}

/* Moves messages from the backlog to the send buffer, until that buffer is full. */
static void write_backlog(struct gn_rpc_task *t)
{
    struct gn_rpc_feed *f = &t->feed;
    while (f->open && f->backlog.first && report_dropped_events(t)) {
        const struct gn_slice rest = gn_unread_peek(&f->backlog);
        const bool is_first = f->backlog.offset == 0, is_last = rest.len <= SHORT_MAX;
        const void *head = f->backlog.first->head;
        f->seq += is_first;
        if (write_piece(t, head, is_last ? rest : gn_slice_of(rest.data, PIECE_BYTES), is_first, is_last)) {
            f->seq -= is_first;
            return;
        }
        if (!is_last) {
            gn_unread_advance(&f->backlog, PIECE_BYTES);
            continue;
        }
        gn_unread_pop(&f->backlog);
        f->seq += f->skipped;
        f->dropped = f->skipped;
        f->skipped = 0;
        if (f->is_ending)
            gn_rpc_feed_end(t);
    }
}

static bool append_to_backlog(struct gn_rpc_task *t, const struct event_head *head, const struct gn_json_printer *data)
{
    if (data->has_failed ||
        !gn_unread_push(&t->feed.backlog, gn_slice_of(head, sizeof *head), gn_buffer_slice(&data->text), 0))
        return false;
    write_backlog(t);
    charge_feed(t);
    gn_rpc_budget_trim(&t->server->budget);
    return true;
}

/* Returns true if the operation will report the event again when the send buffer has space. */
static bool defer_event(struct gn_rpc_task *t)
{
    t->call.full = t->pending && t->call.on_room;
    return t->call.full;
}

static void send_pending_state(struct gn_rpc_task *t)
{
    const uint64_t seq = t->feed.seq;
    if (t->feed.state)
        gn_rpc_feed_send_optional(t, t->feed.state_type, t->feed.state_ms, json_incref(t->feed.state));
    if (t->feed.seq != seq)
        clear_state(t);
}

static void on_room(struct gn_rpc_task *t)
{
    t->feed.awaits_room = false;
    write_backlog(t);
    const bool reported = report_dropped_events(t);
    send_pending_state(t);
    if (!reported || !t->call.full || !t->call.on_room)
        return;
    t->call.full = false;
    t->call.on_room(&t->call);
}

static void refresh_feed(struct gn_rpc_holder *h)
{
    struct gn_rpc_task *t = GN_CONTAINER_OF(h, struct gn_rpc_task, holder);
    if (!t->x || !t->feed.open)
        return;
    gn_rpc_budget_hold(&t->server->budget, h, held_bytes(t));
    if (unsent_bytes(t) <= GN_RPC_BUDGET_SMALL)
        on_room(t);
}

static void send_printed(struct gn_rpc_task *t, const struct event_head *head, const struct gn_json_printer *data)
{
    if (!t->x || !t->feed.open || t->feed.is_ending)
        return;
    const bool must_queue = t->feed.backlog.first || (t->feed.has_backlog && data->text.len > SHORT_MAX);
    /* A notice often fits where an event does not. Waiting for on_room gives consecutive losses a single notice. */
    const bool reported = !must_queue && !t->feed.awaits_room && report_dropped_events(t);
    t->feed.seq++;
    const enum gn_err err = reported ? write_printed(t, head, data) : GN_E_FULL;
    if (!err) {
        send_pending_state(t);
        return;
    }
    t->feed.seq--;
    if (err == GN_E_FULL && (t->feed.has_backlog ? append_to_backlog(t, head, data) : defer_event(t)))
        return;
    t->feed.awaits_room = t->feed.awaits_room || (reported && err == GN_E_FULL);
    count_dropped(t, head->at_ms);
}

void gn_rpc_feed_send(struct gn_rpc_task *t, const char *type, uint64_t at_ms, json_t *data)
{
    struct gn_json_printer printed = {0};
    gn_json_printer_value(&printed, data);
    send_printed(t, &(struct event_head){.type = type, .at_ms = at_ms}, &printed);
    gn_buffer_fini(&printed.text, NULL);
}

static void send_cached_event(struct gn_rpc_task *t, const struct event_head *head)
{
    struct gn_rpc_event_cache *cache = &t->server->event_cache;
    send_printed(t, head, &cache->data);
    if (cache->data.text.len > GN_RPC_FEED_ROOM) /* An idle node must not keep a long message. */
        gn_rpc_event_cache_fini(cache);
}

void gn_rpc_feed_send_cached(struct gn_rpc_task *t, const char *type, uint64_t at_ms)
{
    send_cached_event(t, &(struct event_head){.type = type, .at_ms = at_ms});
}

void gn_rpc_feed_send_cached_raw(struct gn_rpc_task *t, const char *type, uint64_t at_ms)
{
    GN_CHECK(!t->feed.ws);
    send_cached_event(t, &(struct event_head){.type = type, .at_ms = at_ms, .is_raw = true});
}

void gn_rpc_feed_send_optional(struct gn_rpc_task *t, const char *type, uint64_t at_ms, json_t *data)
{
    if (!t->x || !t->feed.open || t->feed.dropped > 0 || t->feed.backlog.first) {
        json_decref(data);
        return;
    }
    t->feed.seq++;
    if (write_message(t, type, at_ms, data))
        t->feed.seq--;
}

void gn_rpc_feed_send_state(struct gn_rpc_task *t, const char *type, uint64_t at_ms, json_t *data)
{
    if (!t->x || !t->feed.open) {
        json_decref(data);
        return;
    }
    clear_state(t);
    t->feed.state = data;
    t->feed.state_type = type;
    t->feed.state_ms = at_ms;
    send_pending_state(t);
}

/* ---- WebSocket ---- */

static void on_ws_message(struct gn_uv_ws *ws, const struct gn_ws_event *message)
{
    struct gn_rpc_task *t = gn_uv_ws_app(ws);
    if (t->feed.on_message)
        t->feed.on_message(t, message->data);
}

static void on_ws_room(struct gn_uv_ws *ws)
{
    on_room(gn_uv_ws_app(ws));
}

static void on_ws_close(struct gn_uv_ws *ws, unsigned code, struct gn_slice reason)
{
    struct gn_rpc_task *t = gn_uv_ws_app(ws);
    (void)code;
    (void)reason;
    t->feed.open = false;
    t->feed.ws = NULL;
    free_backlog(t);
    gn_rpc_task_closed(t);
}

static bool open_ws(struct gn_rpc_task *t)
{
    static const char *const protocols[] = {GN_RPC_FEED_PROTOCOL, NULL};
    static const struct gn_uv_ws_handler handler = {
        .on_message = on_ws_message, .on_room = on_ws_room, .on_close = on_ws_close};
    const struct gn_uv_ws_config config = {.alloc = t->server->config.alloc,
                                           .loop = t->server->config.loop,
                                           .message_max = MESSAGE_MAX,
                                           .out_max = GN_RPC_FEED_ROOM,
                                           .terms = {.protocols = protocols}};
    enum gn_err err = gn_uv_ws_accept_from(&t->feed.ws, t->x, GN_RPC_CHECKED_ORIGINS, &config, &handler, t);
    if (err == GN_E_UNSUPPORTED || err == GN_E_VERSION)
        gn_rpc_task_fail_as(
            t, 426, err,
            "this route requires a WebSocket upgrade (version 13) or the header Accept: application/x-ndjson");
    else if (err)
        gn_rpc_task_fail(t, err, NULL);
    return err == GN_OK;
}

/* ---- JSON lines ---- */

static void on_line_room(struct gn_exchange *x)
{
    on_room(x->app);
}

static void on_line_close(struct gn_exchange *x, bool complete)
{
    struct gn_rpc_task *t = x->app;
    (void)complete;
    t->feed.open = false;
    free_backlog(t);
    gn_rpc_task_closed(t);
}

static bool open_lines(struct gn_rpc_task *t)
{
    static const struct gn_exchange_handler handler = {.on_room = on_line_room, .on_close = on_line_close};
    enum gn_err err = gn_rpc_task_start_lines(t);
    if (err) {
        gn_rpc_task_fail(t, err, NULL);
        return false;
    }
    t->x->handler = &handler;
    return true;
}

/* ---- Opening and closing ---- */

bool gn_rpc_feed_open(struct gn_rpc_task *t, void (*on_message)(struct gn_rpc_task *t, struct gn_slice text))
{
    GN_CHECK(!t->feed.open);
    if (!t->x || t->answered)
        return false;
    t->feed.on_message = on_message;
    t->holder.refresh = refresh_feed;
    t->feed.backlog = (struct gn_unread){.pool = &t->server->budget.unread, .on_lost = on_event_lost};
    gn_rpc_budget_hold(&t->server->budget, &t->holder, 0);
    bool upgrade = t->x->request.tunnel.len > 0;
    t->feed.open = !upgrade && t->lines ? open_lines(t) : open_ws(t);
    if (t->feed.open)
        t->answered = true; /* From now on, only feed messages may be sent. */
    return t->feed.open;
}

void gn_rpc_feed_end(struct gn_rpc_task *t)
{
    if (!t->x || !t->feed.open)
        return;
    t->feed.is_ending = true;
    if (t->feed.backlog.offset > 0)
        return;
    if (t->feed.ws) {
        gn_uv_ws_close(t->feed.ws, GN_WS_CODE_GOING_AWAY, "");
        return;
    }
    t->feed.open = false;
    gn_exchange_end(t->x);
}

void gn_rpc_feed_on_result(struct gn_rpc_task *t, const void *result)
{
    (void)result;
    gn_rpc_feed_end(t);
}
