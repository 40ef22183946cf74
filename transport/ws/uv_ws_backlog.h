/* transport/ws/uv_ws_backlog.h - lets a WebSocket's heartbeat see the data that is queued before a Ping. */
#ifndef GN_TRANSPORT_WS_UV_WS_BACKLOG_H
#define GN_TRANSPORT_WS_UV_WS_BACKLOG_H

#include <ghostnet/websocket.h>

/* Sets the function that counts the tunnel's unacknowledged bytes. Without that function, they count as delivered. */
void gn_uv_ws_set_backlog(struct gn_uv_ws *ws, uint64_t (*backlog)(const struct gn_exchange *x));

#endif
