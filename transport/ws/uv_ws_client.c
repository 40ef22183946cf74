/* transport/ws/uv_ws_client.c - performs the client handshake and presents the tunnel to uv_ws.c as an exchange. */
#include <ghostnet/websocket.h>

#include <string.h>

#include "base/alloc.h"
#include "base/os_random.h"
#include "transport/http/backlog.h"
#include "transport/ws/uv_ws.h"
#include "transport/ws/ws_handshake.h"

#define FIELDS_MAX 64U

struct gn_uv_ws_client {
    struct gn_exchange x;
    struct gn_http_transfer *transfer;
    const struct gn_alloc *alloc;
    struct gn_uv_ws_client_config config; /* A copy of the configuration, whose URL and headers must not be used. */
    struct gn_ws_question question;
    struct gn_rng rng; /* Generates the handshake key and the masking keys. */
    bool open;
    bool failure_reported; /* on_fail has been called. */
};

/* ---- The tunnel as a gn_exchange ---- */

static struct gn_uv_ws_client *client_of(const struct gn_exchange *x)
{
    /* The cast drops const, which is safe because the enclosing client is never const. */
    uintptr_t at = (uintptr_t)x - offsetof(struct gn_uv_ws_client, x);
    return (struct gn_uv_ws_client *)at;
}

static void tunnel_pause(struct gn_exchange *x, bool paused)
{
    gn_http_transfer_pause(client_of(x)->transfer, paused);
}

static enum gn_err tunnel_write(struct gn_exchange *x, struct gn_slice data, bool bounded)
{
    (void)bounded;
    return gn_http_transfer_write(client_of(x)->transfer, data);
}

static void tunnel_end(struct gn_exchange *x)
{
    gn_http_transfer_end(client_of(x)->transfer);
}

static void tunnel_abort(struct gn_exchange *x)
{
    gn_http_transfer_cancel(client_of(x)->transfer, GN_E_CANCELLED);
}

static size_t tunnel_room(const struct gn_exchange *x)
{
    return gn_http_transfer_room(client_of(x)->transfer);
}

static uint64_t tunnel_backlog(const struct gn_exchange *x)
{
    return gn_http_transfer_backlog(client_of(x)->transfer);
}

static const struct gn_exchange_carrier carrier = {
    .pause = tunnel_pause, .write = tunnel_write, .end = tunnel_end, .abort = tunnel_abort, .room = tunnel_room};

/* ---- Handshake ---- */

static void fail_ws_client(struct gn_uv_ws_client *c, enum gn_err err, unsigned status, const char *why)
{
    if (c->failure_reported)
        return;
    c->failure_reported = true;
    c->config.on_fail(c->config.app, err, status, why);
}

static void on_head(struct gn_http_transfer *a)
{
    struct gn_uv_ws_client *c = a->app;
    struct gn_ws_agreement agreement;
    struct gn_uv_ws *ws;
    const char *why = "the server's WebSocket handshake is invalid or selects an option that was not offered";
    if (a->status != 101) {
        fail_ws_client(c, GN_E_REFUSED, a->status, "the server refused the WebSocket upgrade");
        gn_http_transfer_cancel(a, GN_E_REFUSED);
        return;
    }
    enum gn_err err = gn_ws_handshake_check(&agreement, a->headers, &c->question, &c->config.ws.terms);
    if (!err) {
        c->x = (struct gn_exchange){.carrier = &carrier, .started = true, .left = GN_EXCHANGE_UNKNOWN};
        err = gn_uv_ws_begin(&ws, &c->x, &c->config.ws, &agreement, &c->rng);
        why = gn_err_text(err);
    }
    if (err) {
        fail_ws_client(c, err, 0, why);
        gn_http_transfer_cancel(a, err);
        return;
    }
    c->open = true;
    gn_uv_ws_set_backlog(ws, tunnel_backlog);
    gn_uv_ws_handle(ws, c->config.handler, c->config.app);
    c->config.on_open(ws);
}

static void on_data(struct gn_http_transfer *a, struct gn_slice data)
{
    struct gn_uv_ws_client *c = a->app;
    if (c->open)
        c->x.handler->on_data(&c->x, data);
}

static void on_room(struct gn_http_transfer *a)
{
    struct gn_uv_ws_client *c = a->app;
    if (c->open)
        c->x.handler->on_room(&c->x);
}

static void on_done(struct gn_http_transfer *a, enum gn_err err)
{
    struct gn_uv_ws_client *c = a->app;
    if (c->open)
        c->x.handler->on_close(&c->x, !err);
    else
        fail_ws_client(c, err ? err : GN_E_CLOSED, 0, a->why);
    gn_rng_wipe(&c->rng);
    gn_alloc_free(c->alloc, c);
}

static enum gn_err request_upgrade(struct gn_uv_ws_client *c, struct gn_http_client *http,
                                   const struct gn_uv_ws_client_config *config)
{
    struct gn_http_header fields[FIELDS_MAX + GN_WS_HANDSHAKE_FIELDS];
    size_t n = gn_ws_handshake_question_fields(fields, &c->question);
    if (config->headers.len > FIELDS_MAX)
        return GN_E_INVALID;
    for (size_t i = 0; i < config->headers.len; i++)
        fields[n++] = config->headers.items[i];
    const struct gn_http_request request = {
        .url = config->url,
        .headers = {.items = fields, .len = n},
        .upgrade = true,
        .timeout_us = config->timeout_us,
        .on_head = on_head,
        .on_data = on_data,
        .on_room = on_room,
        .on_done = on_done,
        .app = c,
    };
    return gn_http_client_request(&c->transfer, http, &request);
}

enum gn_err gn_uv_ws_client_open(struct gn_uv_ws_client **out, struct gn_http_client *http,
                                 const struct gn_uv_ws_client_config *config)
{
    const struct gn_http_client_config *base = gn_http_client_config(http);
    if (out)
        *out = NULL;
    if (!config->on_open || !config->on_fail || !config->handler || !config->handler->on_close)
        return GN_E_INVALID;
    struct gn_uv_ws_client *c = gn_alloc_zeroed(base->alloc, 1, sizeof *c);
    if (!c)
        return GN_E_NO_MEMORY;
    c->alloc = base->alloc;
    c->config = *config;
    c->config.ws.alloc = base->alloc;
    c->config.ws.loop = base->loop;
    enum gn_err err = gn_os_random_seed(&c->rng);
    if (!err)
        err = gn_ws_handshake_ask(&c->question, &c->rng, &config->ws.terms);
    if (!err)
        err = request_upgrade(c, http, config);
    if (err)
        gn_alloc_free(base->alloc, c);
    else if (out)
        *out = c;
    return err;
}

void gn_uv_ws_client_cancel(struct gn_uv_ws_client *c)
{
    gn_http_transfer_cancel(c->transfer, GN_E_CANCELLED);
}
