/* rpc/server/feed.c - sends numbered messages to one client, and handles a client that reads slowly. */
#include "rpc/server/feed.h"

#include <string.h>

#include "base/check.h"
#include "rpc/json/json.h"
#include "rpc/server/state.h"
#include "rpc/server/task.h"
#include "transport/http/stream.h"
#include "transport/ws/uv_ws.h"

#define MESSAGE_MAX 65536U /* Maximum size of a WebSocket message from the client. */

struct gn_rpc_feed_line {
    struct gn_rpc_feed_line *next;
    uint64_t seq;
    size_t len;
    bool is_notice;
    char text[];
};

/* A WebSocket has its own send queue, which fills only after that of the exchange. */
static size_t unsent_bytes(const struct gn_rpc_task *t)
{
    const size_t queued = gn_http_stream_unsent(t->x);
    return queued + (t->feed.ws && !gn_uv_ws_has_room(t->feed.ws) ? GN_RPC_FEED_ROOM : 0);
}

static enum gn_err write_text(struct gn_rpc_task *t, struct gn_slice line)
{
    /* The budget's timer calls refresh_feed, which replaces the missing call of on_room. */
    if (t->holder.bytes > 0 && unsent_bytes(t) > GN_RPC_BUDGET_SMALL && gn_rpc_budget_is_half_used(&t->server->budget))
        return GN_E_FULL;
    /* A WebSocket message omits the trailing line feed. */
    const enum gn_err err = t->feed.ws
                                ? gn_uv_ws_send(t->feed.ws, true, gn_slice_of(line.data, line.len - 1), true, true)
                                : gn_exchange_write(t->x, line);
    if (!err) /* Only refresh_feed lowers the size, so that it runs after every refusal. */
        gn_rpc_task_hold(t, (size_t)gn_time_max(t->holder.bytes, unsent_bytes(t) + t->feed.backlog_bytes));
    return err;
}

/* ---- The backlog ---- */

static enum gn_err append_to_backlog(struct gn_rpc_task *t, struct gn_slice text)
{
    const size_t size = sizeof(struct gn_rpc_feed_line) + text.len;
    const bool fits = !gn_rpc_budget_has_full_backlogs(&t->server->budget);
    struct gn_rpc_feed_line *line = fits ? gn_alloc_zeroed(t->server->config.alloc, 1, size) : NULL;
    if (!line)
        return GN_E_FULL;
    line->seq = t->feed.seq;
    line->is_notice = t->feed.dropped > 0; /* No event is written before the notice. */
    line->len = text.len;
    memcpy(line->text, text.data, text.len);
    if (t->feed.backlog_first)
        t->feed.backlog_last->next = line;
    else
        t->feed.backlog_first = line;
    t->feed.backlog_last = line;
    t->feed.backlog_bytes += size;
    t->server->budget.backlogs += size;
    gn_rpc_budget_hold(&t->server->budget, &t->holder, unsent_bytes(t) + t->feed.backlog_bytes);
    return GN_OK;
}

static void remove_line(struct gn_rpc_task *t, struct gn_rpc_feed_line **link)
{
    struct gn_rpc_feed_line *line = *link;
    *link = line->next;
    t->feed.backlog_bytes -= sizeof *line + line->len;
    t->server->budget.backlogs -= sizeof *line + line->len;
    gn_alloc_free(t->server->config.alloc, line);
}

/* Moves messages from the backlog to the send buffer. Returns GN_OK if the backlog is empty afterwards. */
static enum gn_err write_backlog(struct gn_rpc_task *t)
{
    while (t->feed.backlog_first) {
        const enum gn_err err = write_text(t, gn_slice_of(t->feed.backlog_first->text, t->feed.backlog_first->len));
        if (err)
            return err;
        remove_line(t, &t->feed.backlog_first);
    }
    return GN_OK;
}

static enum gn_err write_or_append(struct gn_rpc_task *t, struct gn_slice text)
{
    enum gn_err err = write_backlog(t);
    if (!err)
        err = write_text(t, text);
    return err == GN_E_FULL && t->feed.has_backlog ? append_to_backlog(t, text) : err;
}

static void clear_state(struct gn_rpc_task *t)
{
    json_decref(t->feed.state);
    t->feed.state = NULL;
}

static void free_backlog(struct gn_rpc_task *t)
{
    clear_state(t);
    while (t->feed.backlog_first)
        remove_line(t, &t->feed.backlog_first);
}

static void count_dropped(struct gn_rpc_task *t, uint64_t events, uint64_t at_ms)
{
    t->feed.dropped += events;
    t->feed.dropped_ms = at_ms;
    if (t->feed.has_backlog && t->server->config.count_dropped)
        t->server->config.count_dropped(t->server->config.node, events);
}

/* Returns the task with the largest backlog of at least two lines, or NULL. */
static struct gn_rpc_task *largest_backlog(const struct gn_rpc_server *s)
{
    struct gn_rpc_task *largest = NULL;
    GN_LIST_FOR (n, &s->tasks) {
        struct gn_rpc_task *t = GN_CONTAINER_OF(n, struct gn_rpc_task, node);
        if (t->x && t->feed.backlog_first && t->feed.backlog_first->next &&
            (!largest || t->feed.backlog_bytes > largest->feed.backlog_bytes))
            largest = t;
    }
    return largest;
}

/* The backlog then stops growing until its client reads again. */
static void drop_newer_half(struct gn_rpc_task *t, uint64_t at_ms)
{
    struct gn_rpc_feed_line *last = t->feed.backlog_first;
    for (size_t kept = last->len; kept < t->feed.backlog_bytes / 2U && last->next->next;
         kept += sizeof *last + last->len)
        last = last->next;
    while (last->next) {
        count_dropped(t, last->next->is_notice ? 0 : 1U, at_ms);
        remove_line(t, &last->next);
    }
    t->feed.backlog_last = last;
    t->feed.dropped = t->feed.seq - last->seq; /* This number includes the events of the removed notices. */
    t->feed.awaits_room = true;
    gn_rpc_budget_hold(&t->server->budget, &t->holder, unsent_bytes(t) + t->feed.backlog_bytes);
}

static void shorten_backlogs(struct gn_rpc_server *s, uint64_t at_ms)
{
    for (struct gn_rpc_task *t; gn_rpc_budget_has_full_backlogs(&s->budget) && (t = largest_backlog(s));)
        drop_newer_half(t, at_ms);
}

/* ---- Sending ---- */

static enum gn_err write_printed(struct gn_rpc_task *t, const char *type, uint64_t at_ms,
                                 const struct gn_json_printer *data)
{
    struct gn_json_printer line = {.has_failed = data->has_failed};
    (void)gn_buffer_room(&line.text, NULL, data->text.len + 80U); /* One allocation usually holds the whole line. */
    gn_json_printer_u64(&line, "{\"seq\":", t->feed.seq);
    gn_json_printer_text(&line, ",\"type\":", gn_slice_str(type));
    gn_json_printer_u64(&line, ",\"at_ms\":", at_ms);
    gn_json_printer_raw(&line, gn_slice_str(",\"data\":"));
    gn_json_printer_raw(&line, gn_buffer_slice(&data->text));
    gn_json_printer_raw(&line, gn_slice_str("}\n"));
    const enum gn_err err = line.has_failed ? GN_E_NO_MEMORY : write_or_append(t, gn_buffer_slice(&line.text));
    gn_buffer_fini(&line.text, NULL);
    return err;
}

static enum gn_err write_message(struct gn_rpc_task *t, const char *type, uint64_t at_ms, json_t *data)
{
    struct gn_json_printer printed = {0};
    gn_json_printer_value(&printed, data);
    const enum gn_err err = write_printed(t, type, at_ms, &printed);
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
    if (t->feed.open)
        (void)write_backlog(t);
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
    gn_rpc_budget_hold(&t->server->budget, h, unsent_bytes(t) + t->feed.backlog_bytes);
    if (unsent_bytes(t) <= GN_RPC_BUDGET_SMALL)
        on_room(t);
}

static void send_printed(struct gn_rpc_task *t, const char *type, uint64_t at_ms, const struct gn_json_printer *data)
{
    if (!t->x || !t->feed.open)
        return;
    if (t->holder.bytes > 0 && !t->feed.awaits_room)
        shorten_backlogs(t->server, at_ms);
    /* A notice often fits where an event does not. Waiting for on_room gives consecutive losses a single notice. */
    bool reported = !t->feed.awaits_room && report_dropped_events(t);
    t->feed.seq++;
    const enum gn_err err = reported ? write_printed(t, type, at_ms, data) : GN_E_FULL;
    if (!err) {
        send_pending_state(t);
        return;
    }
    if (err == GN_E_FULL && defer_event(t)) {
        t->feed.seq--;
        return;
    }
    t->feed.awaits_room = t->feed.awaits_room || (reported && err == GN_E_FULL);
    count_dropped(t, 1, at_ms);
}

void gn_rpc_feed_send(struct gn_rpc_task *t, const char *type, uint64_t at_ms, json_t *data)
{
    struct gn_json_printer printed = {0};
    gn_json_printer_value(&printed, data);
    send_printed(t, type, at_ms, &printed);
    gn_buffer_fini(&printed.text, NULL);
}

void gn_rpc_feed_send_cached(struct gn_rpc_task *t, const char *type, uint64_t at_ms)
{
    struct gn_rpc_event_cache *cache = &t->server->event_cache;
    send_printed(t, type, at_ms, &cache->data);
    if (cache->data.text.len > GN_RPC_FEED_ROOM) /* An idle node must not keep a long message. */
        gn_rpc_event_cache_fini(cache);
}

void gn_rpc_feed_send_optional(struct gn_rpc_task *t, const char *type, uint64_t at_ms, json_t *data)
{
    if (!t->x || !t->feed.open || t->feed.dropped > 0 || t->feed.backlog_first) {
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
    enum gn_err err = gn_uv_ws_accept(&t->feed.ws, t->x, &config, &handler, t);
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
    gn_rpc_task_hold(t, 0);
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
