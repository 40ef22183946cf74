/* examples/ws-echo/ws_echo.c - a minimal WebSocket server that echoes every message. Usage: ws-echo [PORT]
 *
 * To try the server, enter these lines in a browser's console:
 *   ws = new WebSocket("ws://127.0.0.1:PORT/");
 *   ws.onmessage = e => console.log(e.data);
 *   ws.onopen = () => ws.send("hello");
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#include <ghostnet/web.h>

static void on_message(struct gn_uv_ws *ws, const struct gn_ws_event *m)
{
    enum gn_err err = gn_uv_ws_send(ws, m->text, m->data, m->first, m->last);
    if (err) /* The error is never GN_E_FULL, because no message is delivered while the send queue is full. */
        gn_uv_ws_close(ws, GN_WS_CODE_INTERNAL, gn_err_text(err));
}

static void on_ws_close(struct gn_uv_ws *ws, unsigned code, struct gn_slice reason)
{
    (void)ws;
    (void)code;
    (void)reason;
}

static void on_request(struct gn_exchange *x)
{
    static const struct gn_exchange_handler refuse = {.on_close = NULL};
    static const struct gn_uv_ws_handler echo = {.on_message = on_message, .on_close = on_ws_close};
    struct gn_uv_ws *ws;
    const struct gn_uv_ws_config config = {.alloc = gn_alloc_default(),
                                           .loop = uv_default_loop(),
                                           .message_max = 16U << 20U,
                                           .out_max = 16U << 20U,
                                           .terms = {.deflate = {.on = true}}};
    x->handler = &refuse;
    enum gn_err err = gn_uv_ws_accept(&ws, x, &config, &echo, NULL);
    if (err)
        gn_uv_ws_refuse(x, err);
}

int main(int argc, char **argv)
{
    const struct gn_uv_http_server_config config = {
        .alloc = gn_alloc_default(), .loop = uv_default_loop(), .connections_max = 10000, .on_request = on_request};
    struct gn_uv_http_server *server;
    struct gn_addr addr, bound;
    char text[GN_ADDR_TEXT_MAX];
    (void)snprintf(text, sizeof text, "127.0.0.1:%s", argc > 1 ? argv[1] : "0");
    enum gn_err err = gn_addr_parse(&addr, text, strlen(text));
    if (!err)
        err = gn_uv_http_server_new(&server, &config);
    if (!err)
        err = gn_uv_http_server_listen_tcp(server, &bound, &addr);
    if (err) {
        (void)fprintf(stderr, "ws-echo: cannot listen on %s: %s\n", text, gn_err_text(err));
        return 1;
    }
    gn_addr_print(text, &bound);
    (void)printf("ws://%s/\n", text);
    (void)fflush(stdout);
    return uv_run(uv_default_loop(), UV_RUN_DEFAULT);
}
