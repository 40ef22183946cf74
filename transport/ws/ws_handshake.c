/* transport/ws/ws_handshake.c - validates and generates the fields of the opening handshake. */
#include "transport/ws/ws_handshake.h"

#include <nettle/base64.h>
#include <nettle/sha1.h>
#include <string.h>

#include "base/nettle_digest.h"
#include "base/rng.h"
#include "transport/http/uri.h"
#include "transport/ws/ws_extension.h"

static const char guid[] = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";

/* Computes Sec-WebSocket-Accept, the base64 SHA-1 of the key and the GUID (RFC 6455 section 4.2.2). The protocol
 * mandates SHA-1 and does not rely on it for security. */
static void make_accept(char out[GN_WS_ACCEPT_LEN + 1], struct gn_slice key)
{
    struct sha1_ctx sha;
    uint8_t digest[SHA1_DIGEST_SIZE];
    sha1_init(&sha);
    sha1_update(&sha, key.len, key.data);
    sha1_update(&sha, sizeof guid - 1, (const uint8_t *)guid);
    GN_NETTLE_DIGEST(sha1_digest, &sha, sizeof digest, digest);
    base64_encode_raw(out, sizeof digest, digest);
    out[GN_WS_ACCEPT_LEN] = '\0';
}

bool gn_ws_handshake_is_accept(struct gn_slice value, const char *key)
{
    char accept[GN_WS_ACCEPT_LEN + 1];
    make_accept(accept, gn_slice_str(key));
    return gn_http_slice_is(value, accept);
}

/* Returns true if `s` is the canonical base64 encoding of 16 bytes. */
static bool is_key(struct gn_slice s)
{
    struct base64_decode_ctx ctx;
    uint8_t bytes[BASE64_DECODE_LENGTH(GN_WS_KEY_LEN)];
    char again[GN_WS_KEY_LEN + 1] = "";
    size_t len = sizeof bytes;
    if (s.len != GN_WS_KEY_LEN)
        return false;
    base64_decode_init(&ctx);
    if (!base64_decode_update(&ctx, &len, bytes, s.len, (const char *)s.data) || !base64_decode_final(&ctx) ||
        len != 16)
        return false;
    base64_encode_raw(again, len, bytes);
    return memcmp(again, s.data, GN_WS_KEY_LEN) == 0;
}

static bool is_offered(struct gn_http_headers headers, struct gn_slice name)
{
    for (size_t i = 0; i < headers.len; i++) {
        struct gn_slice element, rest = headers.items[i].value;
        if (!gn_http_slice_like(headers.items[i].name, "sec-websocket-protocol"))
            continue;
        while (gn_http_list_next(&element, &rest))
            if (gn_slice_eq(element, name)) /* Subprotocol names are case-sensitive. */
                return true;
    }
    return false;
}

static struct gn_slice choose_protocol(struct gn_http_headers headers, const struct gn_ws_terms *terms)
{
    for (const char *const *p = terms->protocols; p && *p; p++)
        if (is_offered(headers, gn_slice_str(*p)))
            return gn_slice_str(*p);
    return gn_slice_of(NULL, 0);
}

/* Returns true if `origin`, such as "https://example.org:8443", has the host and the port of `authority`. The scheme is
 * not compared with that of the connection, because a proxy may have ended the TLS connection. */
static bool is_origin_of(struct gn_slice origin, struct gn_slice authority)
{
    static const char http[] = "http://", https[] = "https://";
    const bool is_https =
        origin.len >= strlen(https) && gn_http_same_letters(gn_slice_str(https), (const char *)origin.data);
    const struct gn_slice scheme = gn_slice_str(is_https ? https : http);
    const uint16_t default_port = is_https ? 443 : 80;
    struct gn_slice page_host, own_host;
    uint16_t page_port = 0, own_port = 0;
    if (origin.len < scheme.len || !gn_http_same_letters(scheme, (const char *)origin.data) ||
        gn_uri_parse_authority(&page_host, &page_port,
                               gn_slice_of(origin.data + scheme.len, origin.len - scheme.len)) ||
        gn_uri_parse_authority(&own_host, &own_port, authority))
        return false;
    const bool has_same_port = (page_port ? page_port : default_port) == (own_port ? own_port : default_port);
    return has_same_port && page_host.len == own_host.len &&
           gn_http_same_letters(page_host, (const char *)own_host.data);
}

bool gn_ws_handshake_allows_origin(const struct gn_exchange_request *request, const char *const *origins)
{
    struct gn_slice origin = gn_slice_str("");
    const enum gn_err err = gn_http_headers_one(&origin, request->headers, "origin");
    if (err == GN_E_NOT_FOUND) /* Browsers always send the field, and other clients could forge it anyway. */
        return true;
    for (const char *const *listed = origins; listed && *listed; listed++)
        if (strcmp(*listed, "*") == 0 || (!err && gn_http_slice_like(origin, *listed)))
            return true;
    return !err && is_origin_of(origin, request->host);
}

enum gn_err gn_ws_handshake_accept(struct gn_ws_agreement *out, const struct gn_exchange_request *request,
                                   const struct gn_ws_terms *terms)
{
    struct gn_slice version, key;
    memset(out, 0, sizeof *out);
    if (!gn_http_list_has(request->tunnel, "websocket"))
        return GN_E_UNSUPPORTED;
    enum gn_err err = gn_http_headers_one(&version, request->headers, "sec-websocket-version");
    if (err == GN_E_INVALID)
        return GN_E_MALFORMED;
    if (err || !gn_http_slice_is(version, "13"))
        return GN_E_VERSION;
    if (!request->tunnel_is_connect) {
        if (request->method != GN_HTTP_GET || request->has_body)
            return GN_E_MALFORMED;
        if (gn_http_headers_one(&key, request->headers, "sec-websocket-key") || !is_key(key))
            return GN_E_MALFORMED;
        make_accept(out->accept, key);
    }
    out->protocol = choose_protocol(request->headers, terms);
    gn_ws_extension_accept(&out->deflate, out->extensions, request->headers, &terms->deflate);
    return GN_OK;
}

size_t gn_ws_handshake_fields(struct gn_http_header out[GN_WS_HANDSHAKE_FIELDS], const struct gn_ws_agreement *a)
{
    size_t n = 0;
    if (a->accept[0])
        out[n++] = gn_http_header_of("Sec-WebSocket-Accept", a->accept);
    if (a->protocol.len > 0)
        out[n++] = (struct gn_http_header){gn_slice_str("Sec-WebSocket-Protocol"), a->protocol};
    if (a->extensions[0])
        out[n++] = gn_http_header_of("Sec-WebSocket-Extensions", a->extensions);
    return n;
}

/* ---- Client side ---- */

static bool join_protocols(char *out, size_t cap, const char *const *protocols)
{
    size_t len = 0;
    out[0] = '\0';
    for (const char *const *p = protocols; p && *p; p++) {
        size_t more = strlen(*p), gap = len > 0 ? 2 : 0;
        if (more + gap >= cap - len)
            return false;
        memcpy(out + len, ", ", gap);
        memcpy(out + len + gap, *p, more + 1);
        len += gap + more;
    }
    return true;
}

enum gn_err gn_ws_handshake_ask(struct gn_ws_question *out, struct gn_rng *rng, const struct gn_ws_terms *terms)
{
    uint8_t bytes[16];
    memset(out, 0, sizeof *out);
    if (!join_protocols(out->protocols, sizeof out->protocols, terms->protocols))
        return GN_E_LIMIT;
    gn_rng_bytes(rng, bytes, sizeof bytes);
    base64_encode_raw(out->key, sizeof bytes, bytes);
    gn_ws_extension_offer(out->extensions, &terms->deflate);
    return GN_OK;
}

size_t gn_ws_handshake_question_fields(struct gn_http_header out[GN_WS_HANDSHAKE_FIELDS],
                                       const struct gn_ws_question *q)
{
    size_t n = 0;
    out[n++] = gn_http_header_of("Upgrade", "websocket");
    out[n++] = gn_http_header_of("Sec-WebSocket-Version", "13");
    out[n++] = gn_http_header_of("Sec-WebSocket-Key", q->key);
    if (q->protocols[0])
        out[n++] = gn_http_header_of("Sec-WebSocket-Protocol", q->protocols);
    if (q->extensions[0])
        out[n++] = gn_http_header_of("Sec-WebSocket-Extensions", q->extensions);
    return n;
}

static enum gn_err check_protocol(struct gn_ws_agreement *out, struct gn_http_headers headers,
                                  const struct gn_ws_terms *terms)
{
    struct gn_slice chosen;
    enum gn_err err = gn_http_headers_one(&chosen, headers, "sec-websocket-protocol");
    if (err == GN_E_NOT_FOUND)
        return GN_OK;
    for (const char *const *p = terms->protocols; !err && p && *p; p++)
        if (gn_http_slice_is(chosen, *p)) {
            out->protocol = gn_slice_str(*p);
            return GN_OK;
        }
    return GN_E_MALFORMED;
}

enum gn_err gn_ws_handshake_check(struct gn_ws_agreement *out, struct gn_http_headers headers,
                                  const struct gn_ws_question *q, const struct gn_ws_terms *terms)
{
    struct gn_slice value;
    memset(out, 0, sizeof *out);
    make_accept(out->accept, gn_slice_str(q->key));
    if (gn_http_headers_one(&value, headers, "upgrade") || !gn_http_slice_like(value, "websocket"))
        return GN_E_MALFORMED;
    const struct gn_http_header *connection = gn_http_headers_find(headers, "connection");
    if (!connection || !gn_http_list_has(connection->value, "upgrade"))
        return GN_E_MALFORMED;
    if (gn_http_headers_one(&value, headers, "sec-websocket-accept") || !gn_http_slice_is(value, out->accept))
        return GN_E_MALFORMED;
    enum gn_err err = check_protocol(out, headers, terms);
    return err ? err : gn_ws_extension_check(&out->deflate, headers, &terms->deflate);
}
