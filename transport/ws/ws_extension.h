/* transport/ws/ws_extension.h - negotiates permessage-deflate for ws_handshake.c (RFC 7692 sections 5 and 7.1). */
#ifndef GN_TRANSPORT_WS_WS_EXTENSION_H
#define GN_TRANSPORT_WS_WS_EXTENSION_H

#include "base/err.h"
#include "transport/http/http.h"
#include "transport/ws/ws_deflate.h"
#include "transport/ws/ws_handshake.h"

/* Accepts the client's first supported offer, and writes the response field's value to `text`. Offers with unknown,
 * repeated or invalid parameters are skipped. If no offer is accepted, out->on is false and `text` is empty. */
void gn_ws_extension_accept(struct gn_ws_deflate_params *out, char text[GN_WS_EXTENSIONS_MAX],
                            struct gn_http_headers headers, const struct gn_ws_deflate_params *want);
/* Writes the client's offer to `text`. The offer is empty if want->on is false. */
void gn_ws_extension_offer(char text[GN_WS_EXTENSIONS_MAX], const struct gn_ws_deflate_params *want);
/* Parses the server's response to the offer. Returns GN_E_MALFORMED if it selects anything that was not offered. */
GN_MUST_CHECK enum gn_err gn_ws_extension_check(struct gn_ws_deflate_params *out, struct gn_http_headers headers,
                                                const struct gn_ws_deflate_params *want);

#endif
