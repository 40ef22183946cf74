#include "handlers.h"

#include <stdlib.h>
#include <string.h>
#include <uv.h>

#include "options.h"
#include <ghostnet/web.h>

static const struct options *options_of(const struct gn_exchange *x)
{
    const struct gn_uv_http_thread *thread = x->server_app;
    return thread->app;
}

static const struct gn_exchange_handler plain = {.on_close = NULL};

static void answer_text(struct gn_exchange *x, unsigned status, const char *text)
{
    const struct gn_http_header fields[] = {
        gn_http_header_of("Content-Type", "text/plain"),
        gn_http_header_of("Allow", "GET, HEAD, POST, PUT, DELETE, OPTIONS, PATCH"),
    };
    size_t len = x->request.method == GN_HTTP_OPTIONS ? 2 : 1;
    gn_exchange_respond(x, status, (struct gn_http_headers){fields, len}, gn_slice_str(text));
}

/* ---- /hello responds with 13 bytes after it has received the complete request ---- */

static void on_whole(struct gn_exchange *x)
{
    answer_text(x, 200, "Hello, world!");
}

static void ignore_body(struct gn_exchange *x, struct gn_slice data)
{
    (void)x;
    (void)data;
}

static const struct gn_exchange_handler hello = {.on_data = ignore_body, .on_end = on_whole};

static void begin_hello(struct gn_exchange *x)
{
    x->handler = &hello;
    if (!x->request.has_body)
        on_whole(x);
    else if (gn_exchange_stream(x, options_of(x)->max_body))
        gn_exchange_abort(x);
}

/* ---- /echo ----
 *
 * A body of up to HOLD_MAX bytes is buffered and echoed when it is complete, so that a request with a malformed
 * ending can still be rejected. A longer body is streamed back, and is read only as fast as the client reads the
 * response.
 */

#define HOLD_MAX 65536U

struct echo {
    struct gn_buffer held; /* Request data that has not been echoed yet. */
    bool started, complete;
};

static struct gn_http_headers echo_headers(const struct gn_exchange *x)
{
    const struct gn_http_header *type = gn_http_headers_find(x->request.headers, "content-type");
    return (struct gn_http_headers){.items = type, .len = type ? 1 : 0};
}

static void echo_write(struct gn_exchange *x)
{
    struct echo *e = x->app;
    size_t room = gn_exchange_room(x);
    size_t len = e->held.len < room ? e->held.len : room;
    if (len > 0 && gn_exchange_write(x, gn_slice_of(gn_buffer_slice(&e->held).data, len))) {
        gn_exchange_abort(x);
        return;
    }
    gn_buffer_consume(&e->held, len);
    if (e->held.len == 0 && e->complete)
        gn_exchange_end(x);
    else
        gn_exchange_pause(x, e->held.len > 0);
}

static void echo_data(struct gn_exchange *x, struct gn_slice data)
{
    struct echo *e = x->app;
    if (!gn_buffer_append(&e->held, gn_alloc_default(), data.data, data.len)) {
        gn_exchange_abort(x);
        return;
    }
    if (!e->started && e->held.len > HOLD_MAX) {
        e->started = true;
        if (gn_exchange_start(x, 200, echo_headers(x), x->request.body_len)) {
            gn_exchange_abort(x);
            return;
        }
    }
    if (e->started)
        echo_write(x);
}

static void echo_end(struct gn_exchange *x)
{
    struct echo *e = x->app;
    e->complete = true;
    if (e->started)
        echo_write(x);
    else
        gn_exchange_respond(x, 200, echo_headers(x), gn_buffer_slice(&e->held));
}

static void echo_close(struct gn_exchange *x, bool complete)
{
    struct echo *e = x->app;
    (void)complete;
    gn_buffer_fini(&e->held, gn_alloc_default());
    free(e);
}

static void begin_echo(struct gn_exchange *x)
{
    static const struct gn_exchange_handler handler = {
        .on_data = echo_data, .on_end = echo_end, .on_room = echo_write, .on_close = echo_close};
    if (!x->request.has_body) {
        gn_exchange_respond(x, 200, echo_headers(x), gn_slice_of(NULL, 0));
        return;
    }
    struct echo *e = calloc(1, sizeof *e);
    if (!e) {
        answer_text(x, 503, "out of memory");
        return;
    }
    x->handler = &handler;
    x->app = e;
    if (gn_exchange_stream(x, options_of(x)->max_body))
        gn_exchange_abort(x);
}

/* ---- /wait responds after one second ---- */

struct wait {
    uv_timer_t timer;
    struct gn_exchange *x;
};

static void wait_closed(uv_handle_t *timer)
{
    free(timer->data);
}

static void wait_over(uv_timer_t *timer)
{
    struct wait *w = timer->data;
    answer_text(w->x, 200, "Hello, world!"); /* The server then calls wait_close, which frees `w`. */
}

static void wait_close(struct gn_exchange *x, bool complete)
{
    struct wait *w = x->app;
    (void)complete;
    uv_close((uv_handle_t *)&w->timer, wait_closed);
}

static void begin_wait(struct gn_exchange *x)
{
    static const struct gn_exchange_handler handler = {.on_close = wait_close};
    const struct gn_uv_http_thread *thread = x->server_app;
    struct wait *w = calloc(1, sizeof *w);
    if (!w) {
        answer_text(x, 503, "out of memory");
        return;
    }
    x->handler = &handler;
    x->app = w;
    w->x = x;
    w->timer.data = w;
    (void)uv_timer_init(thread->loop, &w->timer); /* These two timer calls cannot fail. */
    (void)uv_timer_start(&w->timer, wait_over, 1000, 0);
}

/* ---- /ws ---- */

static void ws_message(struct gn_uv_ws *ws, const struct gn_ws_event *m)
{
    enum gn_err err = gn_uv_ws_send(ws, m->text, m->data, m->first, m->last);
    if (err) /* The error is never GN_E_FULL, because no message is delivered while the send queue is full. */
        gn_uv_ws_close(ws, GN_WS_CODE_INTERNAL, gn_err_text(err));
}

static void ws_close(struct gn_uv_ws *ws, unsigned code, struct gn_slice reason)
{
    (void)ws;
    (void)code;
    (void)reason;
}

static void begin_ws(struct gn_exchange *x)
{
    static const struct gn_uv_ws_handler echo = {.on_message = ws_message, .on_close = ws_close};
    const struct options *o = options_of(x);
    const struct gn_uv_http_thread *thread = x->server_app;
    struct gn_uv_ws *ws;
    const struct gn_uv_ws_config config = {.alloc = gn_alloc_default(),
                                           .loop = thread->loop,
                                           .message_max = o->max_message,
                                           .out_max = o->max_message,
                                           .terms = {.deflate = {.on = o->ws_deflate}}};
    enum gn_err err = gn_uv_ws_accept(&ws, x, &config, &echo, NULL);
    if (err)
        gn_uv_ws_refuse(x, err);
}

/* ---- /files/ ---- */

static bool begin_files(struct gn_exchange *x)
{
    static const char prefix[] = "/files/";
    const size_t len = sizeof prefix - 2; /* Excludes the last slash, which starts the file's path. */
    struct gn_slice path = x->request.path;
    const struct gn_uv_http_files files = {.alloc = gn_alloc_default(), .folder = options_of(x)->files, .pack = true};
    if (!files.folder || path.len <= len || memcmp(path.data, prefix, len + 1) != 0)
        return false;
    gn_uv_http_files_answer(&files, x, gn_slice_of(path.data + len, path.len - len));
    return true;
}

/* ---- /page ---- */

/* Serves a test page for browsers. The page shows the negotiated protocol, and whether /echo returns a large body
 * intact. */
static void begin_page(struct gn_exchange *x)
{
    static const char page[] =
        "<!doctype html><title>conformance-server</title><p id=result></p><script>(async () => {\n"
        "const version = performance.getEntriesByType('navigation')[0].nextHopProtocol;\n"
        "const body = 'x'.repeat(300000);\n"
        "const answer = await fetch('/echo', {method: 'POST', body});\n"
        "result.textContent = version + ' ' + (await answer.text() === body ? 'whole' : 'broken');\n"
        "})();</script>\n";
    const struct gn_http_header type = gn_http_header_of("Content-Type", "text/html");
    gn_exchange_respond(x, 200, (struct gn_http_headers){&type, 1}, gn_slice_str(page));
}

/* ---- /events ---- */

static void begin_events(struct gn_exchange *x)
{
    static const struct gn_exchange_handler handler = {.on_drain = gn_exchange_end};
    const struct gn_http_header type = gn_http_header_of("Content-Type", "text/event-stream");
    x->handler = &handler;
    enum gn_err err = gn_exchange_start(x, 200, (struct gn_http_headers){&type, 1}, GN_EXCHANGE_UNKNOWN);
    if (!err)
        err = gn_exchange_write(x, gn_slice_str("data: hello\n\n"));
    if (err && err != GN_E_CLOSED)
        gn_exchange_abort(x);
}

/* ---- Routing ---- */

void handlers_on_request(struct gn_exchange *x)
{
    static const struct {
        const char *path;
        void (*begin)(struct gn_exchange *x);
    } routes[] = {{"/hello", begin_hello}, {"/echo", begin_echo}, {"/ws", begin_ws},        {"/page", begin_page},
                  {"/wait", begin_wait},   {"/", begin_hello},    {"/events", begin_events}};
    x->handler = &plain;
    if (x->request.method == GN_HTTP_OTHER) {
        answer_text(x, 501, "unknown method");
        return;
    }
    if (begin_files(x))
        return;
    if (gn_http_slice_is(x->request.path, "*")) {
        answer_text(x, 200, "");
        return;
    }
    for (size_t i = 0; i < sizeof routes / sizeof routes[0]; i++) {
        if (gn_http_slice_is(x->request.path, routes[i].path)) {
            routes[i].begin(x);
            return;
        }
    }
    answer_text(x, 404, "not found");
}
