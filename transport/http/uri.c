/* transport/http/uri.c - percent-encoding, query strings and request targets. */
#include "transport/http/uri.h"

#include <string.h>

#include "base/hex.h"
#include "base/utf8.h"
#include "transport/http/http.h"

static inline bool is_in(const uint64_t set[4], uint8_t c)
{
    return (set[c >> 6U] >> (c & 63U)) & 1U;
}

static bool is_unreserved(uint8_t c)
{
    static const uint64_t set[4] = {UINT64_C(0x03ff600000000000), UINT64_C(0x47fffffe87fffffe), 0, 0};
    return is_in(set, c);
}

static bool is_escape(struct gn_slice s, size_t at)
{
    return s.len - at >= 3 && gn_hex_digit(s.data[at + 1]) >= 0 && gn_hex_digit(s.data[at + 2]) >= 0;
}

/* Returns true if the target `s` contains no space, control character or '#'. In the path, every '%' must start an
 * escape, and non-ASCII bytes must be valid UTF-8, which curl sends unencoded. The query is exempt from both rules
 * because browsers do not follow them. */
static bool is_clean(struct gn_slice s)
{
    static const uint64_t harmless[4] = {UINT64_C(0x7fffffd600000000), UINT64_C(0x7fffffffffffffff), 0, 0};
    bool in_query = false, has_non_ascii = false;
    size_t path_len = s.len;
    for (size_t i = 0; i < s.len; i++) {
        uint8_t c = s.data[i];
        if (is_in(harmless, c))
            continue;
        if (c <= 0x20 || c == 0x7f || c == '#')
            return false;
        if (c == '?' && !in_query) {
            in_query = true;
            path_len = i;
        }
        has_non_ascii |= !in_query && c > 0x7f;
        if (!in_query && c == '%' && !is_escape(s, i))
            return false;
    }
    return !has_non_ascii || gn_utf8_is_valid(s.data, path_len);
}

static bool cut_scheme(struct gn_slice *rest, struct gn_slice target, const char *scheme)
{
    size_t len = strlen(scheme);
    if (target.len < len || !gn_http_slice_like(gn_slice_of(target.data, len), scheme))
        return false;
    *rest = gn_slice_of(target.data + len, target.len - len);
    return true;
}

enum gn_err gn_uri_parse_target(struct gn_uri_target *out, struct gn_slice target)
{
    memset(out, 0, sizeof *out);
    if (target.len == 0 || !is_clean(target))
        return GN_E_INVALID;
    if (gn_http_slice_is(target, "*")) {
        out->path = target;
        return GN_OK;
    }
    struct gn_slice rest = target;
    if (target.data[0] != '/') {
        if (!cut_scheme(&rest, target, "http://") && !cut_scheme(&rest, target, "https://"))
            return GN_E_INVALID;
        size_t n = 0;
        while (n < rest.len && rest.data[n] != '/' && rest.data[n] != '?')
            n++;
        struct gn_slice host;
        uint16_t port;
        out->authority = gn_slice_of(rest.data, n);
        if (gn_uri_parse_authority(&host, &port, out->authority))
            return GN_E_INVALID;
        rest = gn_slice_of(rest.data + n, rest.len - n);
    }
    const uint8_t *mark = rest.len ? memchr(rest.data, '?', rest.len) : NULL;
    size_t path_len = mark ? (size_t)(mark - rest.data) : rest.len;
    out->path = gn_slice_of(rest.data, path_len);
    if (mark)
        out->query = gn_slice_of(mark + 1, rest.len - path_len - 1);
    if (path_len == 0) /* The empty path of "http://host" means "/" (RFC 9110 section 4.2.3). */
        out->path = gn_slice_of("/", 1);
    return GN_OK;
}

enum gn_err gn_uri_decode(uint8_t *out, size_t *len, size_t cap, struct gn_slice text, bool plus_is_blank)
{
    *len = 0;
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.data[i];
        if (c == '%' && is_escape(text, i)) {
            c = (uint8_t)(gn_hex_digit(text.data[i + 1]) * 16 + gn_hex_digit(text.data[i + 2]));
            i += 2;
        } else if (c == '%' && !plus_is_blank) {
            return GN_E_INVALID;
        } else if (c == '+' && plus_is_blank) {
            c = ' ';
        }
        if (*len == cap)
            return GN_E_LIMIT;
        out[(*len)++] = c;
    }
    return GN_OK;
}

/* Returns the decoded byte at *at, and moves *at past its encoding. */
static uint8_t next_decoded_byte(struct gn_slice text, size_t *at)
{
    const size_t i = (*at)++;
    if (text.data[i] != '%' || !is_escape(text, i))
        return text.data[i];
    *at += 2;
    return (uint8_t)(gn_hex_digit(text.data[i + 1]) * 16 + gn_hex_digit(text.data[i + 2]));
}

bool gn_uri_eq_decoded(struct gn_slice a, struct gn_slice b)
{
    size_t i = 0, k = 0;
    while (i < a.len && k < b.len)
        if (next_decoded_byte(a, &i) != next_decoded_byte(b, &k))
            return false;
    return i == a.len && k == b.len;
}

void gn_uri_encode(struct gn_writer *w, struct gn_slice bytes)
{
    static const char digits[] = "0123456789ABCDEF";
    bool dots = gn_http_slice_is(bytes, ".") || gn_http_slice_is(bytes, "..");
    for (size_t i = 0; i < bytes.len; i++) {
        uint8_t c = bytes.data[i];
        if (is_unreserved(c) && !dots) {
            gn_writer_u8(w, c);
            continue;
        }
        const char escape[3] = {'%', digits[c >> 4], digits[c & 15]};
        gn_writer_bytes(w, escape, sizeof escape);
    }
}

bool gn_uri_query_next(struct gn_slice *name, struct gn_slice *value, struct gn_slice *rest)
{
    while (rest->len > 0) {
        const uint8_t *amp = memchr(rest->data, '&', rest->len);
        size_t len = amp ? (size_t)(amp - rest->data) : rest->len;
        size_t skip = amp ? len + 1 : len;
        struct gn_slice pair = gn_slice_of(rest->data, len);
        rest->data += skip;
        rest->len -= skip;
        if (pair.len == 0)
            continue;
        const uint8_t *eq = memchr(pair.data, '=', pair.len);
        size_t name_len = eq ? (size_t)(eq - pair.data) : pair.len;
        *name = gn_slice_of(pair.data, name_len);
        *value = eq ? gn_slice_of(eq + 1, pair.len - name_len - 1) : gn_slice_of(NULL, 0);
        return true;
    }
    return false;
}

/* Returns the length of the host at the start of the authority `a`, or 0 if the host is missing or invalid. */
static size_t host_length(struct gn_slice a)
{
    /* Bitmap of the characters allowed in a host name: unreserved characters, "!$&'()*+;=" and '%'. */
    static const uint64_t names[4] = {UINT64_C(0x2bff6ff200000000), UINT64_C(0x47fffffe87fffffe), 0, 0};
    if (a.len > 0 && a.data[0] == '[') {
        const uint8_t *end = memchr(a.data, ']', a.len);
        size_t len = end ? (size_t)(end - a.data) + 1 : 0;
        for (size_t i = 1; i + 1 < len; i++)
            if (gn_hex_digit(a.data[i]) < 0 && a.data[i] != ':' && a.data[i] != '.')
                return 0;
        return len > 2 ? len : 0;
    }
    size_t n = 0;
    while (n < a.len && a.data[n] != ':')
        if (!is_in(names, a.data[n++]))
            return 0;
    return n;
}

enum gn_err gn_uri_parse_authority(struct gn_slice *host, uint16_t *port, struct gn_slice authority)
{
    *port = 0;
    *host = gn_slice_of(NULL, 0);
    size_t n = host_length(authority);
    if (n == 0)
        return GN_E_INVALID;
    *host = gn_slice_of(authority.data, n);
    if (n == authority.len)
        return GN_OK;
    if (authority.data[n] != ':')
        return GN_E_INVALID;
    struct gn_slice digits = gn_slice_of(authority.data + n + 1, authority.len - n - 1);
    uint64_t number = 0;
    if (digits.len > 0 && (gn_http_number(&number, digits) || number > UINT16_MAX))
        return GN_E_INVALID;
    *port = (uint16_t)number;
    return GN_OK;
}
