#include "transport/nat/portmap/upnp_http.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/hex.h"
#include "transport/http/http.h"

/* ---- Text ---- */

struct gn_slice gn_upnp_trim(struct gn_slice text)
{
    while (text.len > 0 && text.data[0] <= ' ')
        text = gn_slice_of(text.data + 1, text.len - 1U);
    while (text.len > 0 && text.data[text.len - 1U] <= ' ')
        text.len--;
    return text;
}

uint32_t gn_upnp_read_number(struct gn_slice text, unsigned base)
{
    uint64_t number = 0;
    text = gn_upnp_trim(text);
    for (size_t i = 0; i < text.len && number <= UINT32_MAX; i++) {
        const int digit = gn_hex_digit(text.data[i]);
        if (digit < 0 || (unsigned)digit >= base)
            break;
        number = number * base + (unsigned)digit;
    }
    return number <= UINT32_MAX ? (uint32_t)number : UINT32_MAX;
}

/* Returns the part of `*text` before the first `separator`, and leaves the part after that separator in `*text`. */
static struct gn_slice cut_at(struct gn_slice *text, char separator)
{
    const uint8_t *found = text->len > 0 ? memchr(text->data, separator, text->len) : NULL;
    const struct gn_slice before = gn_slice_of(text->data, found ? (size_t)(found - text->data) : text->len);
    *text = found ? gn_slice_of(found + 1, text->len - before.len - 1U) : gn_slice_of(NULL, 0);
    return before;
}

/* ---- URLs ---- */

bool gn_upnp_set_path(struct gn_upnp_url *url, struct gn_slice path)
{
    const size_t at = path.len > 0 && path.data[0] == '/' ? 0 : 1;
    if (at + path.len >= sizeof url->path || !gn_http_is_field_value(path))
        return false;
    url->path[0] = '/';
    if (path.len > 0)
        memcpy(url->path + at, path.data, path.len);
    url->path[at + path.len] = '\0';
    return true;
}

bool gn_upnp_read_url(struct gn_upnp_url *out, struct gn_slice text, const struct gn_addr *gateway)
{
    char ip[GN_ADDR_TEXT_MAX];
    (void)snprintf(ip, sizeof ip, "%u.%u.%u.%u", gateway->ip[0], gateway->ip[1], gateway->ip[2], gateway->ip[3]);
    text = gn_upnp_trim(text);
    if (!gn_http_slice_like(cut_at(&text, '/'), "http:") || cut_at(&text, '/').len > 0)
        return false;
    struct gn_slice authority = cut_at(&text, '/');
    if (!gn_http_slice_like(cut_at(&authority, ':'), ip))
        return false;
    const uint32_t port = authority.len > 0 ? gn_upnp_read_number(authority, 10) : 80U;
    out->server = *gateway;
    out->server.port = (uint16_t)port;
    /* The path is passed with its own first slash, because a second slash may follow. */
    const struct gn_slice path = text.len > 0 ? gn_slice_of(text.data - 1, text.len + 1U) : text;
    return port > 0 && port <= UINT16_MAX && gn_upnp_set_path(out, path);
}

bool gn_upnp_read_location(struct gn_upnp_url *out, struct gn_slice datagram, const struct gn_addr *gateway)
{
    while (datagram.len > 0) {
        struct gn_slice lines = cut_at(&datagram, '\n');
        while (lines.len > 0) { /* A carriage return alone also ends a line. */
            struct gn_slice line = cut_at(&lines, '\r');
            if (gn_http_slice_like(cut_at(&line, ':'), "location") && gn_upnp_read_url(out, line, gateway))
                return true;
        }
    }
    return false;
}

/* ---- HTTP responses ---- */

static void read_response_field(struct gn_upnp_response *r, struct gn_slice line)
{
    const struct gn_slice name = cut_at(&line, ':');
    if (gn_http_slice_like(name, "content-length"))
        r->announced = gn_upnp_read_number(line, 10);
    else if (gn_http_slice_like(name, "transfer-encoding"))
        r->is_chunked = gn_http_slice_like(gn_upnp_trim(cut_at(&line, ',')), "chunked");
}

static enum gn_upnp_part part_after_head(const struct gn_upnp_response *r)
{
    const bool is_interim = r->status / 100U == 1; /* The real response follows "100 Continue". */
    if (is_interim)
        return GN_UPNP_STATUS_LINE;
    return r->is_chunked ? GN_UPNP_CHUNK_SIZE : GN_UPNP_BODY;
}

static void read_response_line(struct gn_upnp_response *r, struct gn_slice line)
{
    if (line.len == 0) {
        /* Only the empty line after the fields has a meaning. Another one follows each chunk. */
        if (r->part == GN_UPNP_FIELDS)
            r->part = part_after_head(r);
    } else if (r->part == GN_UPNP_STATUS_LINE) {
        (void)cut_at(&line, ' ');
        r->status = gn_upnp_read_number(line, 10);
        r->announced = 0;
        r->part = GN_UPNP_FIELDS;
    } else if (r->part == GN_UPNP_FIELDS) {
        read_response_field(r, line);
    } else {
        GN_CHECK(r->part == GN_UPNP_CHUNK_SIZE);
        r->announced = gn_upnp_read_number(line, 16);
        r->part = r->announced > 0 ? GN_UPNP_BODY : GN_UPNP_COMPLETE;
    }
}

static void read_response_byte(struct gn_upnp_response *r, uint8_t byte)
{
    GN_CHECK(r->body_len + r->line_len < GN_UPNP_RESPONSE_MAX);
    if (r->part == GN_UPNP_BODY) {
        r->text[r->body_len++] = byte;
        if (r->is_chunked && --r->announced == 0)
            r->part = GN_UPNP_CHUNK_SIZE;
    } else if (byte == '\n') {
        read_response_line(r, gn_upnp_trim(gn_slice_of(r->text + r->body_len, r->line_len)));
        r->line_len = 0;
    } else {
        r->text[r->body_len + r->line_len++] = byte;
    }
}

/* Returns true if `body` ends with the closing tag of a description or of a SOAP envelope. */
static bool ends_document(struct gn_slice body)
{
    body = gn_upnp_trim(body);
    size_t start = body.len;
    while (start > 0 && body.data[start - 1U] != '<')
        start--;
    if (start == 0 || start == body.len || body.data[start] != '/')
        return false;
    struct gn_slice name = gn_slice_of(body.data + start + 1, body.len - start - 1U);
    if (memchr(name.data, ':', name.len))
        (void)cut_at(&name, ':'); /* Each router chooses its own namespace prefix. */
    return gn_http_slice_like(name, "root>") || gn_http_slice_like(name, "Envelope>");
}

bool gn_upnp_response_feed(struct gn_upnp_response *r, struct gn_slice bytes)
{
    for (size_t i = 0; i < bytes.len && r->part < GN_UPNP_COMPLETE; i++) {
        if (r->received++ == GN_UPNP_RESPONSE_MAX)
            r->part = GN_UPNP_TOO_LONG;
        else
            read_response_byte(r, bytes.data[i]);
    }
    if (r->part >= GN_UPNP_COMPLETE)
        return false;
    /* A length that is too small does not cut the body, and some routers announce 0 for every body. If the length is
     * too large or missing, and the connection stays open, only the document itself shows where it ends. */
    const bool has_length = !r->is_chunked && r->announced > 0 && r->body_len >= r->announced;
    if (has_length || ends_document(gn_slice_of(r->text, r->body_len)))
        r->part = GN_UPNP_COMPLETE;
    return r->part != GN_UPNP_COMPLETE;
}

struct gn_slice gn_upnp_response_end(struct gn_upnp_response *r)
{
    GN_CHECK(r->body_len < sizeof r->text);
    r->text[r->body_len] = '\0';
    return gn_slice_of(r->text, r->body_len);
}
