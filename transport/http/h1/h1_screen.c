/* transport/http/h1/h1_screen.c - checks the syntax of an HTTP/1.1 start line and field lines. */
#include "transport/http/h1/h1_screen.h"

#include <string.h>

enum gn_err gn_h1_screen_refuse(struct gn_h1_refusal *refusal, unsigned status, const char *reason)
{
    refusal->status = status;
    refusal->reason = reason;
    return GN_E_MALFORMED;
}

enum gn_err gn_h1_screen_split(struct gn_slice *line, struct gn_slice *fields, struct gn_h1_refusal *refusal,
                               struct gn_slice bytes)
{
    if (bytes.len < 4 || memcmp(bytes.data + bytes.len - 4, "\r\n\r\n", 4) != 0)
        return gn_h1_screen_refuse(refusal, 400, "the header section does not end with an empty line");
    /* memchr cannot return NULL here, because the header section ends with CRLF. */
    const uint8_t *end = memchr(bytes.data, '\r', bytes.len);
    size_t len = (size_t)(end - bytes.data);
    if (end[1] != '\n')
        return gn_h1_screen_refuse(refusal, 400, "a line contains a CR that is not followed by LF");
    *line = gn_slice_of(bytes.data, len);
    *fields = gn_slice_of(end + 2, bytes.len - len - 4);
    return GN_OK;
}

/* Finds the line that starts at `s`. Returns false if there is no CR before `end`, or if the first CR is not
 * followed by LF. */
static bool cut_line(struct gn_slice *line, const uint8_t *s, const uint8_t *end)
{
    const uint8_t *cr = memchr(s, '\r', (size_t)(end - s));
    if (!cr || cr + 1 == end || cr[1] != '\n')
        return false;
    *line = gn_slice_of(s, (size_t)(cr - s));
    return true;
}

enum gn_err gn_h1_screen_fields(struct gn_h1_head *head, struct gn_h1_refusal *refusal, struct gn_slice fields,
                                size_t fields_max)
{
    struct gn_http_header *items = head ? head->fields : NULL; /* The allocation may extend beyond the array. */
    const uint8_t *at = fields.data;
    const uint8_t *end = at + fields.len;
    size_t n = 0;
    while (at < end) {
        struct gn_slice line;
        size_t name = 0;
        if (!cut_line(&line, at, end))
            return gn_h1_screen_refuse(refusal, 400, "a line contains a CR that is not followed by LF");
        while (name < line.len && gn_http_is_tchar(line.data[name]))
            name++;
        /* This also rejects folded lines, which start with whitespace. */
        if (name == 0 || name == line.len || line.data[name] != ':')
            return gn_h1_screen_refuse(refusal, 400, "invalid header field: expected a name followed by a colon");
        struct gn_slice value = gn_slice_of(at + name + 1, line.len - name - 1);
        if (!gn_http_is_field_value(value))
            return gn_h1_screen_refuse(refusal, 400, "the message head contains a control character");
        if (n == fields_max)
            return gn_h1_screen_refuse(refusal, 431, "the message has too many header fields");
        if (items)
            items[n] = (struct gn_http_header){.name = gn_slice_of(at, name), .value = gn_http_trim(value)};
        n++;
        at += line.len + 2;
    }
    if (head)
        head->fields_len = n;
    return GN_OK;
}

static bool is_digit(uint8_t c)
{
    return c >= '0' && c <= '9';
}

/* Parses an HTTP version such as "HTTP/1.1" and sets head->minor. */
static enum gn_err read_version(struct gn_h1_head *head, struct gn_h1_refusal *refusal, struct gn_slice v)
{
    if (v.len != 8 || memcmp(v.data, "HTTP/", 5) != 0 || !is_digit(v.data[5]) || v.data[6] != '.' ||
        !is_digit(v.data[7]))
        return gn_h1_screen_refuse(refusal, 400, "invalid HTTP version: expected HTTP/1.0 or HTTP/1.1");
    if (v.data[5] != '1')
        return gn_h1_screen_refuse(refusal, 505, "unsupported HTTP version: expected HTTP/1.0 or HTTP/1.1");
    head->minor = v.data[7] > '0'; /* A higher minor version is treated as HTTP/1.1 (RFC 9110 section 2.5). */
    return GN_OK;
}

enum gn_err gn_h1_screen_request_line(struct gn_h1_head *head, struct gn_h1_refusal *refusal, struct gn_slice line,
                                      size_t target_max)
{
    const uint8_t *blank = line.len ? memchr(line.data, ' ', line.len) : NULL;
    if (!blank || !gn_http_is_token(gn_slice_of(line.data, (size_t)(blank - line.data))))
        return gn_h1_screen_refuse(refusal, 400, "the request line does not start with a valid method");
    head->method = gn_slice_of(line.data, (size_t)(blank - line.data));
    struct gn_slice rest = gn_slice_of(blank + 1, line.len - head->method.len - 1);
    blank = rest.len ? memchr(rest.data, ' ', rest.len) : NULL;
    if (!blank) {
        if (rest.len > target_max)
            return gn_h1_screen_refuse(refusal, 414, "the request target is too long");
        return gn_h1_screen_refuse(refusal, 400, "the request line has no HTTP version");
    }
    head->target = gn_slice_of(rest.data, (size_t)(blank - rest.data));
    if (head->target.len > target_max)
        return gn_h1_screen_refuse(refusal, 414, "the request target is too long");
    struct gn_slice version = gn_slice_of(blank + 1, rest.len - head->target.len - 1);
    struct gn_uri_target uri;
    if (!memchr(version.data, '/', version.len) && gn_uri_parse_target(&uri, head->target))
        /* The line has three words but no HTTP version, so the sender is not an HTTP client and gets no response. */
        return gn_h1_screen_refuse(refusal, 0, "the data is not an HTTP message");
    return read_version(head, refusal, version);
}

enum gn_err gn_h1_screen_status_line(struct gn_h1_head *head, struct gn_h1_refusal *refusal, struct gn_slice line)
{
    /* RFC 9112 section 4 requires a space after the status code, but some servers omit it along with the reason
     * phrase. */
    if (line.len < 12 || line.data[8] != ' ' || (line.len > 12 && line.data[12] != ' '))
        return gn_h1_screen_refuse(refusal, 400, "invalid status line: expected an HTTP version and a status code");
    if (read_version(head, refusal, gn_slice_of(line.data, 8)))
        return GN_E_MALFORMED;
    if (!gn_http_is_field_value(line))
        return gn_h1_screen_refuse(refusal, 400, "the message head contains a control character");
    head->status = 0;
    for (size_t i = 9; i < 12; i++) {
        if (!is_digit(line.data[i]))
            return gn_h1_screen_refuse(refusal, 400, "invalid status code: expected three digits");
        head->status = head->status * 10 + (unsigned)(line.data[i] - '0');
    }
    if (head->status < 100)
        return gn_h1_screen_refuse(refusal, 400, "invalid status code: expected 100 to 999");
    return GN_OK;
}
