/* transport/http/client/rules/proxy_rule.c - parses proxy settings and matches no_proxy lists. */
#include "transport/http/client/rules/proxy_rule.h"

#include <nettle/base64.h>
#include <stdio.h>
#include <string.h>

#include "base/addr.h"
#include "transport/http/http.h"
#include "transport/http/uri.h"

#define USER_MAX 180U /* Maximum length of "name:password", chosen so that its base64 form fits into `login`. */

static enum gn_err read_login(struct gn_proxy_rule *out, struct gn_slice text)
{
    uint8_t plain[USER_MAX];
    size_t len = 0;
    enum gn_err err = gn_uri_decode(plain, &len, sizeof plain, text, false);
    if (err || len == 0)
        return GN_E_INVALID;
    memcpy(out->login, "Basic ", 6);
    base64_encode_raw(out->login + 6, len, plain);
    out->login[6 + BASE64_ENCODE_RAW_LENGTH(len)] = '\0';
    return GN_OK;
}

enum gn_err gn_proxy_rule_parse(struct gn_proxy_rule *out, const char *text)
{
    memset(out, 0, sizeof *out);
    if (!text || !text[0])
        return GN_OK;
    struct gn_slice rest = gn_slice_str(text), host;
    static const char scheme[] = "http://";
    size_t skip = sizeof scheme - 1;
    if (rest.len > skip && gn_http_same_letters(gn_slice_of(rest.data, skip), scheme))
        rest = gn_slice_of(rest.data + skip, rest.len - skip);
    if (rest.len > 0 && rest.data[rest.len - 1] == '/')
        rest.len--;
    const char *start = (const char *)rest.data, *at = NULL;
    for (size_t i = 0; i < rest.len; i++)
        if (start[i] == '@')
            at = start + i;
    if (at && read_login(out, gn_slice_of(start, (size_t)(at - start))))
        return GN_E_INVALID;
    if (at)
        rest = gn_slice_of(at + 1, rest.len - (size_t)(at + 1 - start));
    if (gn_uri_parse_authority(&host, &out->port, rest) || host.len >= sizeof out->host ||
        (out->port == 0 && rest.len > host.len + 1)) /* An explicit port 0 is invalid. */
        return GN_E_INVALID;
    if (host.data[0] == '[')
        host = gn_slice_of(host.data + 1, host.len - 2);
    memcpy(out->host, host.data, host.len);
    out->port = out->port ? out->port : 80;
    return GN_OK;
}

/* ---- no_proxy ---- */

static bool read_ip(struct gn_addr *out, struct gn_slice host)
{
    char text[GN_ADDR_TEXT_MAX];
    bool bare = memchr(host.data, ':', host.len) && host.data[0] != '[';
    int n = snprintf(text, sizeof text, "%s%.*s%s:1", bare ? "[" : "", (int)host.len, (const char *)host.data,
                     bare ? "]" : "");
    return n > 0 && (size_t)n < sizeof text && gn_addr_parse(out, text, (size_t)n) == GN_OK;
}

static bool same_bits(const struct gn_addr *a, const struct gn_addr *b, uint64_t bits)
{
    size_t whole = (size_t)bits / 8;
    unsigned rest = (unsigned)bits % 8;
    if (a->family != b->family || bits > (a->family == GN_ADDR_V4 ? 32U : 128U))
        return false;
    return memcmp(a->ip, b->ip, whole) == 0 && (rest == 0 || ((a->ip[whole] ^ b->ip[whole]) >> (8 - rest)) == 0);
}

/* Returns true if `host` is an IP address that matches an entry such as "10.0.0.0/8" or "::1". */
static bool covers_ip(struct gn_slice entry, struct gn_slice host)
{
    struct gn_addr net, addr;
    uint64_t bits;
    const uint8_t *slash = memchr(entry.data, '/', entry.len);
    size_t len = slash ? (size_t)(slash - entry.data) : entry.len;
    if (!read_ip(&addr, host) || !read_ip(&net, gn_slice_of(entry.data, len)))
        return false;
    if (!slash)
        return gn_addr_same_ip(&net, &addr);
    return gn_http_number(&bits, gn_slice_of(slash + 1, entry.len - len - 1)) == GN_OK && same_bits(&net, &addr, bits);
}

static bool covers_name(struct gn_slice entry, struct gn_slice host, uint16_t port)
{
    struct gn_slice name;
    uint16_t only;
    if (entry.data[0] == '.')
        entry = gn_slice_of(entry.data + 1, entry.len - 1);
    if (gn_uri_parse_authority(&name, &only, entry) || (only != 0 && only != port) || name.len > host.len)
        return false;
    const uint8_t *tail = host.data + (host.len - name.len);
    return gn_http_same_letters(gn_slice_of(tail, name.len), (const char *)name.data) &&
           (name.len == host.len || tail[-1] == '.');
}

bool gn_proxy_rule_is_excepted(const char *except, struct gn_slice host, uint16_t port)
{
    static const char blanks[] = ", \t";
    for (const char *at = except ? except : ""; *at; at += strspn(at, blanks)) {
        size_t len = strcspn(at, blanks);
        struct gn_slice entry = gn_slice_of(at, len);
        if (len > 0 && (gn_http_slice_is(entry, "*") || covers_ip(entry, host) || covers_name(entry, host, port)))
            return true;
        at += len;
    }
    return false;
}
