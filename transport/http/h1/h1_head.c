/* transport/http/h1/h1_head.c - applies the HTTP/1.1 rules for message framing, Host and Expect. */
#include "transport/http/h1/h1_head.h"

#include <string.h>

#include "transport/http/h1/h1_screen.h"

static struct gn_http_headers fields_of(const struct gn_h1_head *head)
{
    return (struct gn_http_headers){.items = head->fields, .len = head->fields_len};
}

/* Returns true if any Connection field lists `token` (RFC 9110 section 7.6.1). */
static bool connection_has(const struct gn_h1_head *head, const char *token)
{
    const struct gn_http_headers fields = fields_of(head);
    for (size_t i = 0; i < fields.len; i++)
        if (gn_http_slice_like(fields.items[i].name, "connection") && gn_http_list_has(fields.items[i].value, token))
            return true;
    return false;
}

static void read_connection(struct gn_h1_head *head)
{
    if (connection_has(head, "close"))
        head->keep_alive = false;
    else
        head->keep_alive = head->minor == 1 || connection_has(head, "keep-alive");
    head->upgrade = connection_has(head, "upgrade") && gn_http_headers_find(fields_of(head), "upgrade") != NULL;
}

/* Sets head->framing from Content-Length and Transfer-Encoding (RFC 9112 sections 6.1 to 6.3). */
static enum gn_err read_framing(struct gn_h1_head *head, struct gn_h1_refusal *refusal)
{
    struct gn_slice coding;
    struct gn_slice length;
    enum gn_err has_coding = gn_http_headers_one(&coding, fields_of(head), "transfer-encoding");
    enum gn_err has_length = gn_http_headers_one(&length, fields_of(head), "content-length");
    head->framing = GN_H1_NO_BODY;
    head->length = 0;
    if (has_length == GN_E_INVALID)
        return gn_h1_screen_refuse(refusal, 400, "the message has more than one Content-Length field");
    if (has_coding != GN_E_NOT_FOUND && has_length != GN_E_NOT_FOUND)
        return gn_h1_screen_refuse(refusal, 400, "the message has both Content-Length and Transfer-Encoding");
    if (has_coding == GN_E_INVALID)
        return gn_h1_screen_refuse(refusal, 400, "the message has more than one Transfer-Encoding field");
    if (has_coding == GN_OK) {
        if (head->minor == 0)
            return gn_h1_screen_refuse(refusal, 400, "Transfer-Encoding is not allowed in HTTP/1.0");
        if (!gn_http_slice_like(coding, "chunked")) {
            struct gn_slice last = {NULL, 0};
            struct gn_slice one;
            unsigned chunked = 0;
            while (gn_http_list_next(&one, &coding)) {
                last = one;
                chunked += gn_http_slice_like(one, "chunked");
            }
            /* An unknown transfer coding gets status 501 only if the body's end can be determined. That requires
             * "chunked" to appear exactly once, as the last coding. */
            unsigned status = chunked == 1 && gn_http_slice_like(last, "chunked") ? 501 : 400;
            return gn_h1_screen_refuse(refusal, status, "unsupported Transfer-Encoding: expected chunked");
        }
        head->framing = GN_H1_CHUNKED;
    } else if (has_length == GN_OK) {
        if (gn_http_number(&head->length, length))
            return gn_h1_screen_refuse(refusal, 400, "invalid Content-Length: expected a decimal number");
        head->framing = head->length ? GN_H1_LENGTH : GN_H1_NO_BODY;
    }
    return GN_OK;
}

/* Sets head->host. HTTP/1.1 requires exactly one valid Host field (RFC 9112 section 3.2). */
static enum gn_err read_host(struct gn_h1_head *head, struct gn_h1_refusal *refusal)
{
    enum gn_err err = gn_http_headers_one(&head->host, fields_of(head), "host");
    if (err == GN_E_INVALID)
        return gn_h1_screen_refuse(refusal, 400, "the request has more than one Host field");
    if (err == GN_E_NOT_FOUND && head->minor == 1)
        return gn_h1_screen_refuse(refusal, 400, "the request has no Host field, which HTTP/1.1 requires");
    struct gn_slice name;
    uint16_t port;
    if (!err && gn_uri_parse_authority(&name, &port, head->host))
        return gn_h1_screen_refuse(refusal, 400, "invalid Host field: expected HOST or HOST:PORT");
    /* If the request target is a full URL, its host overrides the Host field (RFC 9112 section 3.2.2). */
    if (head->uri.authority.len > 0)
        head->host = head->uri.authority;
    return GN_OK;
}

static enum gn_err read_expect(struct gn_h1_head *head, struct gn_h1_refusal *refusal)
{
    struct gn_slice value;
    enum gn_err err = gn_http_headers_one(&value, fields_of(head), "expect");
    if (err == GN_E_NOT_FOUND || head->minor == 0) /* Expect is ignored in HTTP/1.0 (RFC 9110 section 10.1.1). */
        return GN_OK;
    if (err || !gn_http_slice_like(value, "100-continue"))
        return gn_h1_screen_refuse(refusal, 417, "unsupported Expect field: expected 100-continue");
    head->expects_continue = head->framing != GN_H1_NO_BODY;
    return GN_OK;
}

enum gn_err gn_h1_head_request(struct gn_h1_head *out, struct gn_h1_refusal *refusal, struct gn_slice bytes,
                               size_t target_max)
{
    struct gn_slice line = {NULL, 0};
    struct gn_slice fields = {NULL, 0};
    memset(out, 0, offsetof(struct gn_h1_head, fields));
    if (gn_h1_screen_split(&line, &fields, refusal, bytes) ||
        gn_h1_screen_request_line(out, refusal, line, target_max) ||
        gn_h1_screen_fields(out, refusal, fields, GN_H1_HEADERS_MAX))
        return GN_E_MALFORMED;
    if (gn_http_slice_is(out->method, "CONNECT"))
        return gn_h1_screen_refuse(refusal, 501, "CONNECT is not supported because this server is not a forward proxy");
    if (gn_uri_parse_target(&out->uri, out->target))
        return gn_h1_screen_refuse(refusal, 400,
                                   "invalid request target: expected a percent-encoded path or an absolute URL");
    if (gn_http_slice_is(out->uri.path, "*") && !gn_http_slice_is(out->method, "OPTIONS"))
        return gn_h1_screen_refuse(refusal, 400, "the request target * is allowed only with OPTIONS");
    if (read_host(out, refusal) || read_framing(out, refusal) || read_expect(out, refusal))
        return GN_E_MALFORMED;
    read_connection(out);
    return GN_OK;
}

/* Removes the Content-Length fields that repeat the first one (RFC 9110 section 8.6). */
static void drop_repeated_lengths(struct gn_h1_head *head)
{
    const struct gn_http_header *first = gn_http_headers_find(fields_of(head), "content-length");
    struct gn_http_header *items = head->fields;
    if (!first)
        return;
    size_t len = (size_t)(first - items) + 1;
    for (size_t i = len; i < head->fields_len; i++)
        if (!gn_http_slice_like(items[i].name, "content-length") || !gn_slice_eq(items[i].value, first->value))
            items[len++] = items[i];
    head->fields_len = len;
}

enum gn_err gn_h1_head_response(struct gn_h1_head *out, size_t fields_max, struct gn_h1_refusal *refusal,
                                struct gn_slice bytes, bool to_head)
{
    struct gn_slice line = {NULL, 0};
    struct gn_slice fields = {NULL, 0};
    memset(out, 0, offsetof(struct gn_h1_head, fields));
    if (gn_h1_screen_split(&line, &fields, refusal, bytes) || gn_h1_screen_status_line(out, refusal, line) ||
        gn_h1_screen_fields(out, refusal, fields, fields_max))
        return GN_E_MALFORMED;
    drop_repeated_lengths(out);
    if (read_framing(out, refusal))
        return GN_E_MALFORMED;
    read_connection(out);
    /* These responses never have a body (RFC 9112 section 6.3). */
    bool bodyless = out->status < 200 || out->status == 204 || out->status == 304;
    if (bodyless && out->status != 304 && out->framing == GN_H1_CHUNKED)
        return gn_h1_screen_refuse(refusal, 400, "Transfer-Encoding is not allowed in a response without a body");
    if (bodyless || to_head) {
        out->framing = GN_H1_NO_BODY;
    } else if (out->framing == GN_H1_NO_BODY && !gn_http_headers_find(fields_of(out), "content-length")) {
        out->framing = GN_H1_UNTIL_CLOSE;
        out->keep_alive = false;
    }
    return GN_OK;
}

enum gn_err gn_h1_head_trailer(struct gn_h1_refusal *refusal, struct gn_slice bytes)
{
    return gn_h1_screen_fields(NULL, refusal, gn_slice_of(bytes.data, bytes.len - 2), GN_H1_HEADERS_MAX);
}
