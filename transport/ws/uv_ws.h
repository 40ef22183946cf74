/* transport/ws/uv_ws.h - starts a WebSocket on an exchange whose handshake is already complete. */
#ifndef GN_TRANSPORT_WS_UV_WS_H
#define GN_TRANSPORT_WS_UV_WS_H

#include <stddef.h>
#include <stdint.h>

#include <ghostnet/websocket.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/slice.h"
#include "base/time.h"
#include "transport/http/exchange.h"
#include "transport/ws/ws.h"
#include "transport/ws/ws_handshake.h"

/* Creates a WebSocket on an open tunnel. This function exists for uv_ws_client.c. `rng` is borrowed and generates a
 * client's masking keys. A server passes NULL. Call gn_uv_ws_handle immediately afterwards. Returns GN_E_NO_MEMORY
 * if allocation fails. */
GN_MUST_CHECK enum gn_err gn_uv_ws_begin(struct gn_uv_ws **out, struct gn_exchange *x,
                                         const struct gn_uv_ws_config *config, const struct gn_ws_agreement *agreement,
                                         struct gn_rng *rng);
/* Sets the callbacks and the application pointer. `handler` is borrowed. */
void gn_uv_ws_handle(struct gn_uv_ws *ws, const struct gn_uv_ws_handler *handler, void *app);

/* Sets the function that counts the tunnel's unacknowledged bytes. Without that function, they count as delivered. */
void gn_uv_ws_set_backlog(struct gn_uv_ws *ws, uint64_t (*backlog)(const struct gn_exchange *x));

#endif
