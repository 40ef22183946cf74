/* examples/ws-client/ws_client.c - sends lines from standard input to a WebSocket, and prints the messages that it
 * receives. The client reconnects if the connection is lost. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

#include <ghostnet/web.h>

#define STEADY_MS 30000U /* A connection that lasts this long resets the reconnect delay. */

struct app {
    struct gn_http_client *http;
    const char *url;
    struct gn_uv_ws *ws; /* NULL while no connection is open. */
    uint64_t opened_ms;
    struct gn_backoff backoff;
    struct gn_rng rng;
    uv_timer_t again;
    uv_poll_t input;
    char text[4096]; /* Input that was read but has not been sent yet. */
    size_t len;
    bool ended; /* Standard input has ended, so the client closes the connection and does not reconnect. */
    int result;
};

static void on_input(uv_poll_t *poll, int status, int events);
static void connect_now(uv_timer_t *timer);

static void connect_later(struct app *a)
{
    if (!a->ended)
        (void)uv_timer_start(&a->again, connect_now, gn_backoff_next(&a->backoff, &a->rng) / 1000, 0);
}

static void on_message(struct gn_uv_ws *ws, const struct gn_ws_event *m)
{
    (void)ws;
    (void)printf("%.*s\n", (int)m->data.len, (const char *)m->data.data);
    (void)fflush(stdout);
}

/* Sends the buffered lines. Standard input is read only while the connection is open and its send queue has space. */
static void send_lines(struct app *a)
{
    enum gn_err err = GN_OK;
    while (a->len > 0 && !err) {
        const char *end = memchr(a->text, '\n', a->len);
        if (!end && a->len < sizeof a->text && !a->ended)
            break; /* Wait for the rest of the line. */
        size_t len = end ? (size_t)(end - a->text) : a->len, skip = end ? len + 1 : len;
        err = gn_uv_ws_send(a->ws, true, gn_slice_of(a->text, len), true, true);
        if (err && err != GN_E_FULL)
            (void)fprintf(stderr, "cannot send the line: %s\n", gn_err_text(err));
        if (err != GN_E_FULL) {
            a->len -= skip;
            memmove(a->text, a->text + skip, a->len);
        }
    }
    if (err == GN_E_FULL)
        (void)uv_poll_stop(&a->input); /* on_room resumes sending when the queue has space. */
    else if (a->ended)
        gn_uv_ws_close(a->ws, GN_WS_CODE_NORMAL, "");
    else
        (void)uv_poll_start(&a->input, UV_READABLE, on_input);
}

static void on_room(struct gn_uv_ws *ws)
{
    send_lines(gn_uv_ws_app(ws));
}

static void on_close(struct gn_uv_ws *ws, unsigned code, struct gn_slice reason)
{
    struct app *a = gn_uv_ws_app(ws);
    (void)fprintf(stderr, "closed: %u %.*s\n", code, (int)reason.len, (const char *)reason.data);
    a->ws = NULL;
    (void)uv_poll_stop(&a->input);
    if (uv_now(uv_default_loop()) - a->opened_ms >= STEADY_MS)
        /* After a short connection the delay keeps growing, because an overloaded server may accept and then close
         * immediately. */
        gn_backoff_reset(&a->backoff);
    connect_later(a);
}

static void on_open(struct gn_uv_ws *ws)
{
    struct app *a = gn_uv_ws_app(ws);
    a->ws = ws;
    a->opened_ms = uv_now(uv_default_loop());
    send_lines(a);
}

static void on_fail(void *app, enum gn_err err, unsigned status, const char *why)
{
    struct app *a = app;
    (void)fprintf(stderr, "%s: %s", a->url, why);
    (void)fprintf(stderr, status ? " (%u)\n" : "\n", status);
    /* A proxy responds with 502, 503 or 504 while its server restarts. */
    if (gn_err_class(err) == GN_ERR_CLASS_RETRY || err == GN_E_CLOSED || status == 429 || status >= 500) {
        connect_later(a);
        return;
    }
    a->result = 1; /* The error is permanent, so the client does not retry. */
    (void)uv_poll_stop(&a->input);
}

static void connect_now(uv_timer_t *timer)
{
    static const struct gn_uv_ws_handler handler = {.on_message = on_message, .on_room = on_room, .on_close = on_close};
    struct app *a = timer->data;
    const struct gn_uv_ws_client_config config = {.url = a->url,
                                                  .ws = {.terms = {.deflate = {.on = true}}},
                                                  .handler = &handler,
                                                  .on_open = on_open,
                                                  .on_fail = on_fail,
                                                  .app = a};
    enum gn_err err = gn_uv_ws_client_open(NULL, a->http, &config);
    if (!err)
        return;
    const char *why = gn_http_request_check(&(struct gn_http_request){.url = a->url, .upgrade = true});
    on_fail(a, err, 0, why ? why : gn_err_text(err));
}

static void on_input(uv_poll_t *poll, int status, int events)
{
    struct app *a = poll->data;
    (void)events;
    ssize_t n = status == 0 ? read(STDIN_FILENO, a->text + a->len, sizeof a->text - a->len) : 0;
    if (n > 0) {
        a->len += (size_t)n;
    } else {
        a->ended = true;
        (void)uv_poll_stop(poll);
    }
    send_lines(a);
}

int main(int argc, char **argv)
{
    struct app a = {.url = argc > 1 ? argv[1] : ""};
    uv_loop_t *loop = uv_default_loop();
    const struct gn_http_client_config config = {.loop = loop};
    enum gn_err err = gn_os_random_seed(&a.rng);
    if (argc != 2) {
        (void)fprintf(stderr, "usage: ws-client ws://HOST/PATH\n");
        return 2;
    }
    if (!err)
        err = gn_http_client_new(&a.http, &config);
    if (err || uv_poll_init(loop, &a.input, STDIN_FILENO) != 0) {
        (void)fprintf(stderr, "ws-client: %s\n",
                      err ? gn_err_text(err) : "standard input must be a terminal or a pipe");
        return 1;
    }
    gn_backoff_init(&a.backoff, GN_MS(500), GN_SECONDS(30));
    (void)uv_timer_init(loop, &a.again);
    a.again.data = &a;
    a.input.data = &a;
    connect_now(&a.again);
    return uv_run(loop, UV_RUN_DEFAULT) || a.result;
}
