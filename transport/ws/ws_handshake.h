/* transport/ws/ws_handshake.h - the WebSocket opening handshake (RFC 6455 section 4, RFC 8441 and RFC 7692 section
 * 5).
 *
 * The functions keep no state and may be called from any thread.
 */
#ifndef GN_TRANSPORT_WS_WS_HANDSHAKE_H
#define GN_TRANSPORT_WS_WS_HANDSHAKE_H

#include <stddef.h>
#include <stdint.h>

#include <ghostnet/websocket.h>

#include "base/err.h"
#include "base/slice.h"
#include "transport/http/exchange.h"
#include "transport/http/http.h"
#include "transport/ws/ws_deflate.h"

struct gn_rng;

#define GN_WS_KEY_LEN 24U         /* Length of Sec-WebSocket-Key, which is 16 bytes in base64. */
#define GN_WS_ACCEPT_LEN 28U      /* Length of Sec-WebSocket-Accept, which is 20 bytes in base64. */
#define GN_WS_EXTENSIONS_MAX 160U /* Buffer size for an outgoing Sec-WebSocket-Extensions value, including the NUL. */
#define GN_WS_HANDSHAKE_FIELDS 5U

/* The result of the negotiation. */
struct gn_ws_agreement {
    /* The selected subprotocol, or an empty slice if there is none. It points into the caller's struct gn_ws_terms. */
    struct gn_slice protocol;
    struct gn_ws_deflate_params deflate;
    /* Value of Sec-WebSocket-Accept. It is empty for HTTP/2 and HTTP/3, which use no key. */
    char accept[GN_WS_ACCEPT_LEN + 1];
    char extensions[GN_WS_EXTENSIONS_MAX];
};

/* ---- Server side ---- */

/* Validates a handshake request and negotiates its options. Returns GN_E_UNSUPPORTED if the request does not ask for
 * a WebSocket. Returns GN_E_VERSION if its version is not 13, which calls for status 426 with
 * "Sec-WebSocket-Version: 13". Returns GN_E_MALFORMED if the request is invalid, which calls for status 400. */
GN_MUST_CHECK enum gn_err gn_ws_handshake_accept(struct gn_ws_agreement *out, const struct gn_exchange_request *request,
                                                 const struct gn_ws_terms *terms);
/* Returns true if the request has no Origin field, or if that field names the requested host or one of `origins` (RFC
 * 6455 section 10.2). `origins` is the list of gn_uv_ws_accept_from. */
bool gn_ws_handshake_allows_origin(const struct gn_exchange_request *request, const char *const *origins);
/* Fills `out` with the response fields for gn_exchange_tunnel and returns their number. The fields point into `a`. */
size_t gn_ws_handshake_fields(struct gn_http_header out[GN_WS_HANDSHAKE_FIELDS], const struct gn_ws_agreement *a);

/* ---- Client side ---- */

struct gn_ws_question {
    char key[GN_WS_KEY_LEN + 1];
    char extensions[GN_WS_EXTENSIONS_MAX]; /* The offered extensions, or empty. */
    char protocols[256];                   /* The offered subprotocols, separated by commas, or empty. */
};

/* Prepares a client handshake with a random key. Returns GN_E_LIMIT if the subprotocol list does not fit into
 * out->protocols. */
GN_MUST_CHECK enum gn_err gn_ws_handshake_ask(struct gn_ws_question *out, struct gn_rng *rng,
                                              const struct gn_ws_terms *terms);
/* Fills `out` with the request fields and returns their number. The fields point into `q`. The HTTP client adds the
 * Connection field. */
size_t gn_ws_handshake_question_fields(struct gn_http_header out[GN_WS_HANDSHAKE_FIELDS],
                                       const struct gn_ws_question *q);
/* Validates the fields of a 101 response to the handshake `q` and fills *out. Returns GN_E_MALFORMED if the response
 * does not match the request or selects an option that was not offered. */
GN_MUST_CHECK enum gn_err gn_ws_handshake_check(struct gn_ws_agreement *out, struct gn_http_headers headers,
                                                const struct gn_ws_question *q, const struct gn_ws_terms *terms);
/* Returns true if `value` is the correct Sec-WebSocket-Accept for `key`. A proxy that forwards the other fields
 * needs only this check. */
bool gn_ws_handshake_is_accept(struct gn_slice value, const char *key);

#endif
