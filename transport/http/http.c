/* transport/http/http.c - helpers for methods, header fields and status codes. */
#include "transport/http/http.h"

#include <string.h>

#include "base/check.h"

static uint8_t lower_ascii(uint8_t c)
{
    return c >= 'A' && c <= 'Z' ? (uint8_t)(c + ('a' - 'A')) : c;
}

bool gn_http_slice_is(struct gn_slice a, const char *text)
{
    size_t len = strlen(text);
    return a.len == len && (len == 0 || memcmp(a.data, text, len) == 0);
}

bool gn_http_same_letters(struct gn_slice a, const char *text)
{
    for (size_t i = 0; i < a.len; i++)
        if (lower_ascii(a.data[i]) != lower_ascii((uint8_t)text[i]))
            return false;
    return true;
}

struct gn_slice gn_http_trim(struct gn_slice s)
{
    while (s.len > 0 && (s.data[0] == ' ' || s.data[0] == '\t')) {
        s.data++;
        s.len--;
    }
    while (s.len > 0 && (s.data[s.len - 1] == ' ' || s.data[s.len - 1] == '\t'))
        s.len--;
    return s;
}

/* Returns the index of the first field called `name` at or after `at`, or headers.len if there is none. */
static size_t find_field(struct gn_http_headers headers, size_t at, const char *name)
{
    const size_t len = strlen(name);
    while (at < headers.len &&
           (headers.items[at].name.len != len || !gn_http_same_letters(headers.items[at].name, name)))
        at++;
    return at;
}

const struct gn_http_header *gn_http_headers_find(struct gn_http_headers headers, const char *name)
{
    size_t at = find_field(headers, 0, name);
    return at < headers.len ? &headers.items[at] : NULL;
}

enum gn_err gn_http_headers_one(struct gn_slice *out, struct gn_http_headers headers, const char *name)
{
    size_t at = find_field(headers, 0, name);
    *out = gn_slice_of(NULL, 0);
    if (at == headers.len)
        return GN_E_NOT_FOUND;
    if (find_field(headers, at + 1, name) < headers.len)
        return GN_E_INVALID;
    *out = headers.items[at].value;
    return GN_OK;
}

static bool is_framing_name(struct gn_slice name)
{
    return gn_http_slice_like(name, "content-length") || gn_http_slice_like(name, "transfer-encoding") ||
           gn_http_slice_like(name, "connection") || gn_http_slice_like(name, "keep-alive");
}

bool gn_http_headers_are_sendable(struct gn_http_headers headers)
{
    for (size_t i = 0; i < headers.len; i++) {
        const struct gn_http_header *h = &headers.items[i];
        if (!gn_http_is_token(h->name) || !gn_http_is_field_value(h->value) || is_framing_name(h->name))
            return false;
    }
    return true;
}

bool gn_http_list_next(struct gn_slice *element, struct gn_slice *rest)
{
    while (rest->len > 0) {
        const uint8_t *comma = memchr(rest->data, ',', rest->len);
        size_t len = comma ? (size_t)(comma - rest->data) : rest->len;
        size_t skip = comma ? len + 1 : len;
        *element = gn_http_trim(gn_slice_of(rest->data, len));
        rest->data += skip;
        rest->len -= skip;
        if (element->len > 0) /* Empty list elements are ignored (RFC 9110 section 5.6.1.2). */
            return true;
    }
    return false;
}

bool gn_http_list_has(struct gn_slice value, const char *token)
{
    struct gn_slice element;
    while (gn_http_list_next(&element, &value))
        if (gn_http_slice_like(element, token))
            return true;
    return false;
}

bool gn_http_is_token(struct gn_slice s)
{
    for (size_t i = 0; i < s.len; i++)
        if (!gn_http_is_tchar(s.data[i]))
            return false;
    return s.len > 0;
}

/* Returns true if any of the eight bytes at `p` is below 0x20 or equals 0x7f. Uses Mycroft's zero-byte test. */
static bool has_control(const uint8_t *p)
{
    const uint64_t ones = UINT64_C(0x0101010101010101);
    uint64_t v;
    memcpy(&v, p, 8);
    uint64_t del = v ^ (ones * 0x7f);
    return (((v - ones * 0x20) & ~v) | ((del - ones) & ~del)) & (ones * 0x80);
}

bool gn_http_is_field_value(struct gn_slice s)
{
    size_t i = 0;
    while (s.len - i >= 8 && !has_control(s.data + i))
        i += 8;
    for (; i < s.len; i++) /* Check the remaining bytes one by one, allowing tabs. */
        if ((s.data[i] < 0x20 && s.data[i] != '\t') || s.data[i] == 0x7f)
            return false;
    return true;
}

static const char *const method_names[GN_HTTP_METHODS] = {
    [GN_HTTP_OTHER] = "",  [GN_HTTP_GET] = "GET",       [GN_HTTP_HEAD] = "HEAD",       [GN_HTTP_POST] = "POST",
    [GN_HTTP_PUT] = "PUT", [GN_HTTP_DELETE] = "DELETE", [GN_HTTP_OPTIONS] = "OPTIONS", [GN_HTTP_PATCH] = "PATCH",
};

enum gn_http_method gn_http_method_parse(struct gn_slice s)
{
    for (unsigned m = GN_HTTP_GET; m < GN_HTTP_METHODS; m++)
        if (gn_http_slice_is(s, method_names[m])) /* Methods are case-sensitive (RFC 9110 section 9.1). */
            return (enum gn_http_method)m;
    return GN_HTTP_OTHER;
}

const char *gn_http_method_name(enum gn_http_method m)
{
    return (unsigned)m < GN_HTTP_METHODS ? method_names[m] : "";
}

const char *gn_http_reason(unsigned status)
{
    static const struct {
        unsigned status;
        const char *text;
    } reasons[] = {
        {200, "OK"}, /* The most common status comes first, to shorten the linear search. */
        {100, "Continue"},
        {101, "Switching Protocols"},
        {102, "Processing"},
        {103, "Early Hints"},
        {201, "Created"},
        {202, "Accepted"},
        {204, "No Content"},
        {206, "Partial Content"},
        {301, "Moved Permanently"},
        {302, "Found"},
        {304, "Not Modified"},
        {307, "Temporary Redirect"},
        {308, "Permanent Redirect"},
        {400, "Bad Request"},
        {401, "Unauthorized"},
        {403, "Forbidden"},
        {404, "Not Found"},
        {405, "Method Not Allowed"},
        {406, "Not Acceptable"},
        {408, "Request Timeout"},
        {409, "Conflict"},
        {411, "Length Required"},
        {412, "Precondition Failed"},
        {413, "Content Too Large"},
        {414, "URI Too Long"},
        {415, "Unsupported Media Type"},
        {416, "Range Not Satisfiable"},
        {417, "Expectation Failed"},
        {421, "Misdirected Request"},
        {422, "Unprocessable Content"},
        {425, "Too Early"},
        {426, "Upgrade Required"},
        {428, "Precondition Required"},
        {429, "Too Many Requests"},
        {431, "Request Header Fields Too Large"},
        {451, "Unavailable For Legal Reasons"},
        {499, "Client Closed Request"}, /* nginx's status for a cancelled request. It is not in RFC 9110. */
        {500, "Internal Server Error"},
        {501, "Not Implemented"},
        {502, "Bad Gateway"},
        {503, "Service Unavailable"},
        {504, "Gateway Timeout"},
        {505, "HTTP Version Not Supported"},
        {507, "Insufficient Storage"},
    };
    for (size_t i = 0; i < GN_ARRAY_LEN(reasons); i++)
        if (reasons[i].status == status)
            return reasons[i].text;
    return "Unknown";
}

struct gn_slice gn_http_write_number(char digits[GN_HTTP_DIGITS], uint64_t n)
{
    size_t at = GN_HTTP_DIGITS;
    do {
        digits[--at] = (char)('0' + n % 10);
        n /= 10;
    } while (n > 0);
    return gn_slice_of(digits + at, GN_HTTP_DIGITS - at);
}

enum gn_err gn_http_number(uint64_t *out, struct gn_slice s)
{
    *out = 0;
    while (s.len > 1 && s.data[0] == '0') { /* Skip any number of leading zeros. */
        s.data++;
        s.len--;
    }
    if (s.len == 0 || s.len > 19) /* A number of up to 19 digits cannot overflow uint64_t. */
        return GN_E_INVALID;
    uint64_t n = 0;
    for (size_t i = 0; i < s.len; i++) {
        if (s.data[i] < '0' || s.data[i] > '9')
            return GN_E_INVALID;
        n = n * 10 + (uint64_t)(s.data[i] - '0');
    }
    if (n > INT64_MAX)
        return GN_E_INVALID;
    *out = n;
    return GN_OK;
}
