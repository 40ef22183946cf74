/* transport/http/without/uv_websocket.c - stubs for a build without WebSocket support, which refuses every WebSocket
 * request. */
#include "base/check.h"
#include "transport/http/middleware/middleware.h"
#include "transport/ws/uv_ws.h"
#include <ghostnet/websocket.h>

enum gn_err gn_uv_ws_accept(struct gn_uv_ws **out, struct gn_exchange *x, const struct gn_uv_ws_config *config,
                            const struct gn_uv_ws_handler *handler, void *app)
{
    (void)x;
    (void)config;
    (void)handler;
    (void)app;
    *out = NULL;
    return GN_E_UNSUPPORTED;
}

enum gn_err gn_uv_ws_accept_from(struct gn_uv_ws **out, struct gn_exchange *x, const char *const *origins,
                                 const struct gn_uv_ws_config *config, const struct gn_uv_ws_handler *handler,
                                 void *app)
{
    (void)origins;
    return gn_uv_ws_accept(out, x, config, handler, app);
}

void gn_uv_ws_refuse(struct gn_exchange *x, enum gn_err err)
{
    (void)err;
    gn_middle_refuse(x, 501, "this build does not support WebSocket");
}

const struct gn_exchange_request *gn_uv_ws_request(const struct gn_uv_ws *ws)
{
    GN_CHECK(!ws);
    return NULL;
}

struct gn_slice gn_uv_ws_protocol(const struct gn_uv_ws *ws)
{
    GN_CHECK(!ws);
    return gn_slice_of(NULL, 0);
}

void *gn_uv_ws_app(const struct gn_uv_ws *ws)
{
    GN_CHECK(!ws);
    return NULL;
}

void gn_uv_ws_handle(struct gn_uv_ws *ws, const struct gn_uv_ws_handler *handler, void *app)
{
    GN_CHECK(!ws);
    (void)handler;
    (void)app;
}

enum gn_err gn_uv_ws_send(struct gn_uv_ws *ws, bool text, struct gn_slice data, bool first, bool last)
{
    GN_CHECK(!ws);
    (void)text;
    (void)data;
    (void)first;
    (void)last;
    return GN_E_UNSUPPORTED;
}

bool gn_uv_ws_has_room(const struct gn_uv_ws *ws)
{
    GN_CHECK(!ws);
    return false;
}

void gn_uv_ws_close(struct gn_uv_ws *ws, unsigned code, const char *reason)
{
    GN_CHECK(!ws);
    (void)code;
    (void)reason;
}

enum gn_err gn_uv_ws_client_open(struct gn_uv_ws_client **out, struct gn_http_client *http,
                                 const struct gn_uv_ws_client_config *config)
{
    (void)http;
    (void)config;
    if (out)
        *out = NULL;
    return GN_E_UNSUPPORTED;
}

void gn_uv_ws_client_cancel(struct gn_uv_ws_client *c)
{
    GN_CHECK(!c);
}

void gn_uv_ws_pause(struct gn_uv_ws *ws, bool paused)
{
    (void)ws;
    (void)paused;
}
