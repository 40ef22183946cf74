/* transport/proxy/proxy_screen.c - detects requests that the proxy does not forward. */
#include "transport/proxy/proxy_screen.h"

#include "transport/proxy/proxy_fields.h"

/* Removes and returns the next character of a path. Only the escapes for '.' and '/' are decoded, and other escapes
 * yield '%'. */
static uint8_t next_path_char(struct gn_slice *path)
{
    const uint8_t *at = path->data;
    const bool escaped = path->len >= 3 && at[0] == '%';
    const unsigned low = escaped && at[1] == '2' ? at[2] | 0x20U : 0;
    const size_t len = escaped ? 3 : 1;
    *path = gn_slice_of(at + len, path->len - len);
    if (low == 'e')
        return '.';
    return low == 'f' ? '/' : at[0];
}

/* Returns true if `path` has a "." or ".." segment, even a percent-encoded one. A server may resolve "/a/../b" or
 * "/a/%2e%2e%2fb" to "/b", which would bypass an access check on "/b" in front of the proxy. */
static bool has_dot_segment(struct gn_slice path)
{
    size_t len = 0, dots = 0; /* Length and number of dots of the current segment. */
    while (path.len > 0) {
        uint8_t c = next_path_char(&path);
        if (c != '/') {
            len++;
            dots += c == '.';
        }
        if ((c == '/' || path.len == 0) && len == dots && (len == 1 || len == 2))
            return true;
        if (c == '/')
            len = dots = 0;
    }
    return false;
}

static bool is_for_us(const struct gn_exchange_request *q)
{
    struct gn_slice hops;
    uint64_t left;
    return q->method == GN_HTTP_OPTIONS && !gn_http_headers_one(&hops, q->headers, "max-forwards") &&
           !gn_http_number(&left, hops) && left == 0;
}

unsigned gn_proxy_screen(const char **why, const struct gn_exchange_request *request, const char *name)
{
    *why = "forwarding loop: the request has already passed through this proxy";
    if (gn_proxy_fields_loops(request->headers, name))
        return 502;
    *why = "TRACE is not supported because it would reveal internal header fields";
    if (gn_http_slice_is(request->method_text, "TRACE"))
        return 501;
    *why = "unsupported protocol in extended CONNECT: expected websocket";
    if (request->tunnel_is_connect && !gn_http_slice_like(request->tunnel, "websocket"))
        return 501;
    *why = "the path must not contain a '.' or '..' segment";
    if (has_dot_segment(request->path))
        return 400;
    /* Max-Forwards is 0, so the proxy must respond itself (RFC 9110 section 7.6.2). */
    *why = "the proxy did not forward the request because Max-Forwards is 0";
    return is_for_us(request) ? 200 : 0;
}
