/* examples/conformance-client/conformance_client.c - a WebSocket echo client for the Autobahn test suite. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#include <ghostnet/web.h>

#define QUEUE_MAX ((size_t)64 << 20) /* Size of the send queue, which holds four messages of the maximum size. */

struct app {
    struct gn_http_client *http;
    const char *url; /* The server's URL, without a path. */
    /* Number of the running test case. 0 while requesting the case count, and cases + 1 while requesting the report. */
    unsigned long now;
    unsigned long cases;
    int result;
};

static void ask_next(struct app *a);

static void on_message(struct gn_uv_ws *ws, const struct gn_ws_event *m)
{
    struct app *a = gn_uv_ws_app(ws);
    char number[16];
    if (a->now == 0) {
        (void)snprintf(number, sizeof number, "%.*s", (int)m->data.len, (const char *)m->data.data);
        a->cases = strtoul(number, NULL, 10);
        return;
    }
    enum gn_err err = gn_uv_ws_send(ws, m->text, m->data, m->first, m->last);
    if (err && err != GN_E_CLOSED)
        gn_uv_ws_close(ws, GN_WS_CODE_INTERNAL, gn_err_text(err));
}

static void on_close(struct gn_uv_ws *ws, unsigned code, struct gn_slice reason)
{
    struct app *a = gn_uv_ws_app(ws);
    (void)printf("%lu: %u %.*s\n", a->now, code, (int)reason.len, (const char *)reason.data);
    if (a->now++ <= a->cases)
        ask_next(a);
}

static void on_open(struct gn_uv_ws *ws)
{
    (void)ws;
}

static void on_fail(void *app, enum gn_err err, unsigned status, const char *why)
{
    struct app *a = app;
    (void)fprintf(stderr, "%s, case %lu: %s (%s, status %u)\n", a->url, a->now, why, gn_err_text(err), status);
    a->result = 1;
}

/* Opens the WebSocket for the next step. The URL paths are those of Autobahn's fuzzing server. */
static void ask_next(struct app *a)
{
    static const struct gn_uv_ws_handler handler = {.on_message = on_message, .on_close = on_close};
    char url[512];
    if (a->now == 0)
        (void)snprintf(url, sizeof url, "%s/getCaseCount", a->url);
    else if (a->now <= a->cases)
        (void)snprintf(url, sizeof url, "%s/runCase?case=%lu&agent=ghostnet", a->url, a->now);
    else
        (void)snprintf(url, sizeof url, "%s/updateReports?agent=ghostnet", a->url);
    const struct gn_uv_ws_client_config config = {.url = url,
                                                  .ws = {.terms = {.deflate = {.on = true}},
                                                         .message_max = QUEUE_MAX / 4,
                                                         .out_max = QUEUE_MAX,
                                                         .close_timeout_us = GN_SECONDS(2)},
                                                  .handler = &handler,
                                                  .on_open = on_open,
                                                  .on_fail = on_fail,
                                                  .app = a};
    enum gn_err err = gn_uv_ws_client_open(NULL, a->http, &config);
    if (err)
        on_fail(a, err, 0, gn_err_text(err));
}

int main(int argc, char **argv)
{
    struct app a = {.url = argc > 1 ? argv[1] : ""};
    uv_loop_t *loop = uv_default_loop();
    const struct gn_http_client_config config = {.loop = loop};
    if (argc != 2) {
        (void)fprintf(stderr, "usage: conformance-client ws://HOST:PORT\n");
        return 2;
    }
    enum gn_err err = gn_http_client_new(&a.http, &config);
    if (err) {
        (void)fprintf(stderr, "conformance-client: %s\n", gn_err_text(err));
        return 1;
    }
    ask_next(&a);
    return uv_run(loop, UV_RUN_DEFAULT) || a.result;
}
