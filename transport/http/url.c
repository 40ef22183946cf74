/* transport/http/url.c - parses absolute URLs and resolves relative ones. */
#include "transport/http/url.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "transport/http/http.h"
#include "transport/http/uri.h"

static const struct {
    const char *name;
    uint16_t port;
} schemes[] = {
    [GN_URL_HTTP] = {"http", 80}, [GN_URL_HTTPS] = {"https", 443}, [GN_URL_WS] = {"ws", 80},
    [GN_URL_WSS] = {"wss", 443},  [GN_URL_UNIX] = {"unix", 0},
};

static struct gn_slice head_of(struct gn_slice s, size_t len)
{
    return gn_slice_of(s.data, len);
}

static struct gn_slice slice_behind(struct gn_slice s, size_t len)
{
    return gn_slice_of(s.data + len, s.len - len);
}

static size_t find_char(struct gn_slice s, char c)
{
    const uint8_t *at = s.len ? memchr(s.data, c, s.len) : NULL;
    return at ? (size_t)(at - s.data) : s.len;
}

/* ---- Splitting a URI reference (RFC 3986 section 4.1) ---- */

struct parts {
    bool has_scheme, has_host, has_query;
    enum gn_url_scheme scheme;
    struct gn_slice host; /* The host with its port, or the socket path for GN_URL_UNIX. */
    struct gn_slice path, query;
};

/* Returns true if `name` has the syntax of a scheme (RFC 3986 section 3.1). */
static bool is_scheme_name(struct gn_slice name)
{
    for (size_t i = 0; i < name.len; i++) {
        const uint8_t c = name.data[i];
        const bool is_letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
        const bool may_follow = (c >= '0' && c <= '9') || c == '+' || c == '-' || c == '.';
        if (!is_letter && (i == 0 || !may_follow))
            return false;
    }
    return name.len > 0;
}

/* Removes a leading "scheme:" from *rest. Returns false if the scheme is not supported. */
static bool cut_scheme(struct parts *p, struct gn_slice *rest)
{
    size_t colon = find_char(*rest, ':');
    if (colon == rest->len || !is_scheme_name(head_of(*rest, colon)))
        return true; /* A relative reference has no scheme. */
    for (size_t i = 0; i < GN_ARRAY_LEN(schemes); i++)
        if (gn_http_slice_like(head_of(*rest, colon), schemes[i].name)) {
            p->has_scheme = true;
            p->scheme = (enum gn_url_scheme)i;
            *rest = slice_behind(*rest, colon + 1);
            return true;
        }
    return false;
}

static void cut_socket(struct parts *p, struct gn_slice *rest)
{
    size_t colon = find_char(*rest, ':');
    p->has_host = true;
    p->host = head_of(*rest, colon);
    *rest = colon < rest->len ? slice_behind(*rest, colon + 1) : gn_slice_of(NULL, 0);
}

static bool split_url(struct parts *p, struct gn_slice text)
{
    memset(p, 0, sizeof *p);
    struct gn_slice rest = head_of(text, find_char(text, '#'));
    if (!cut_scheme(p, &rest))
        return false;
    if (p->has_scheme && p->scheme == GN_URL_UNIX) {
        cut_socket(p, &rest);
    } else if (rest.len >= 2 && memcmp(rest.data, "//", 2) == 0) {
        rest = slice_behind(rest, 2);
        size_t slash = find_char(rest, '/'), mark = find_char(rest, '?');
        size_t len = slash < mark ? slash : mark;
        p->has_host = true;
        p->host = head_of(rest, len);
        rest = slice_behind(rest, len);
    } else if (p->has_scheme) {
        return false; /* A scheme without an authority, as in "http:path", is invalid. */
    }
    size_t mark = find_char(rest, '?');
    p->path = head_of(rest, mark);
    p->has_query = mark < rest.len;
    if (p->has_query)
        p->query = slice_behind(rest, mark + 1);
    return true;
}

/* ---- Writing ---- */

/* Appends `s`, percent-encoding the bytes that a request target must not contain. A stray '%' is kept. Returns false
 * if `s` contains a control character. */
static bool put_clean(struct gn_writer *w, struct gn_slice s)
{
    for (size_t i = 0; i < s.len; i++) {
        uint8_t c = s.data[i];
        if (c < 0x20 || c == 0x7f)
            return false;
        if (c == ' ' || c > 0x7f || c == '"' || c == '<' || c == '>' || c == '\\' || c == '^' || c == '`')
            gn_uri_encode(w, gn_slice_of(&c, 1));
        else
            gn_writer_u8(w, c);
    }
    return true;
}

/* Removes the last path segment from the writer, whose content must end with '/'. */
static void drop_segment(struct gn_writer *w, size_t start)
{
    if (w->overflow || w->len <= start + 1)
        return;
    w->len--;
    while (w->len > start + 1 && w->data[w->len - 1] != '/')
        w->len--;
}

/* Appends `path` and resolves its dot segments (RFC 3986 section 5.2.4). The writer's existing path starts at
 * `start` and ends with '/'. */
static bool put_path(struct gn_writer *w, size_t start, struct gn_slice path)
{
    if (path.len > 0 && path.data[0] == '/')
        path = slice_behind(path, 1);
    for (;;) {
        size_t len = find_char(path, '/');
        struct gn_slice segment = head_of(path, len);
        bool last = len == path.len;
        if (gn_http_slice_is(segment, "..")) {
            drop_segment(w, start);
        } else if (!gn_http_slice_is(segment, ".")) {
            if (!put_clean(w, segment))
                return false;
            if (!last)
                gn_writer_u8(w, '/');
        }
        if (last)
            return true;
        path = slice_behind(path, len + 1);
    }
}

static void put_text(struct gn_writer *w, const char *text)
{
    gn_writer_bytes(w, text, strlen(text));
}

/* Returns true if the authority has an explicit port 0, which is invalid. An empty port means the default port. */
static bool names_port_zero(struct gn_slice authority, struct gn_slice host, uint16_t port)
{
    return port == 0 && authority.len > host.len + 1;
}

static enum gn_err put_host(struct gn_writer *w, enum gn_url_scheme scheme, struct gn_slice authority)
{
    struct gn_slice host;
    uint16_t port;
    char number[8];
    if (scheme == GN_URL_UNIX) {
        size_t start = w->len;
        if (authority.len == 0 || !put_clean(w, authority))
            return GN_E_INVALID;
        return w->len - start > GN_URL_HOST_MAX ? GN_E_LIMIT : GN_OK;
    }
    if (gn_uri_parse_authority(&host, &port, authority) || names_port_zero(authority, host, port))
        return GN_E_INVALID;
    if (host.len > GN_URL_HOST_MAX)
        return GN_E_LIMIT;
    for (size_t i = 0; i < host.len; i++) {
        uint8_t c = host.data[i];
        if (c == '%') /* Internationalized names must use the xn-- form, not percent-encoding. */
            return GN_E_INVALID;
        gn_writer_u8(w, c >= 'A' && c <= 'Z' ? (uint8_t)(c + ('a' - 'A')) : c);
    }
    (void)snprintf(number, sizeof number, ":%u", port);
    if (port != 0 && port != schemes[scheme].port)
        put_text(w, number);
    return GN_OK;
}

static enum gn_err put_origin(struct gn_writer *w, const struct gn_url *base, const struct parts *p)
{
    enum gn_url_scheme scheme = p->has_scheme ? p->scheme : base->scheme;
    put_text(w, schemes[scheme].name);
    put_text(w, scheme == GN_URL_UNIX ? ":" : "://");
    if (p->has_host)
        return put_host(w, scheme, p->host);
    if (scheme == GN_URL_UNIX) {
        gn_writer_bytes(w, base->host.data, base->host.len);
        return GN_OK;
    }
    char authority[GN_URL_ORIGIN_MAX];
    gn_url_authority(authority, base);
    put_text(w, authority);
    return GN_OK;
}

enum gn_err gn_url_resolve(struct gn_writer *w, const struct gn_url *base, struct gn_slice reference)
{
    struct parts p;
    if (!split_url(&p, reference) || (!base && !p.has_scheme) ||
        (base && base->scheme == GN_URL_UNIX && p.has_host && !p.has_scheme))
        return GN_E_INVALID;
    enum gn_err err = put_origin(w, base, &p);
    if (err)
        return err;
    if ((p.has_scheme ? p.scheme : base->scheme) == GN_URL_UNIX)
        gn_writer_u8(w, ':');
    size_t start = w->len;
    gn_writer_u8(w, '/');
    struct gn_slice old = base ? gn_url_path(base) : gn_slice_of(NULL, 0);
    bool merges = !p.has_scheme && !p.has_host && (p.path.len == 0 || p.path.data[0] != '/');
    size_t keep = merges ? old.len : 0;
    while (keep > 0 && p.path.len > 0 && old.data[keep - 1] != '/')
        keep--;
    if ((keep > 0 && !put_path(w, start, head_of(old, keep))) || (p.path.len > 0 && !put_path(w, start, p.path)))
        return GN_E_INVALID;
    if (merges && p.path.len == 0 && !p.has_query && old.len < base->target.len) {
        p.has_query = true;
        p.query = slice_behind(base->target, old.len + 1);
    }
    if (p.has_query) {
        gn_writer_u8(w, '?');
        if (!put_clean(w, p.query))
            return GN_E_INVALID;
    }
    return w->overflow ? GN_E_LIMIT : GN_OK;
}

/* ---- Reading ---- */

enum gn_err gn_url_parse(struct gn_url *out, struct gn_slice text)
{
    struct parts p;
    memset(out, 0, sizeof *out);
    if (!split_url(&p, text) || !p.has_scheme || !p.has_host || p.path.len == 0 || p.path.data[0] != '/')
        return GN_E_INVALID;
    out->scheme = p.scheme;
    out->host = p.host;
    if (p.scheme != GN_URL_UNIX &&
        (gn_uri_parse_authority(&out->host, &out->port, p.host) || names_port_zero(p.host, out->host, out->port)))
        return GN_E_INVALID;
    if (out->port == 0)
        out->port = schemes[p.scheme].port;
    if (out->host.len > GN_URL_HOST_MAX)
        return GN_E_INVALID;
    out->target = gn_slice_of(p.path.data, (size_t)(text.data + text.len - p.path.data));
    for (size_t i = 0; i < text.len; i++)
        if (text.data[i] <= 0x20 || text.data[i] >= 0x7f || text.data[i] == '#')
            return GN_E_INVALID;
    return GN_OK;
}

bool gn_url_is_secure(const struct gn_url *u)
{
    return u->scheme == GN_URL_HTTPS || u->scheme == GN_URL_WSS;
}

bool gn_url_same_origin(const struct gn_url *a, const struct gn_url *b)
{
    return gn_url_is_secure(a) == gn_url_is_secure(b) && (a->scheme == GN_URL_UNIX) == (b->scheme == GN_URL_UNIX) &&
           a->port == b->port && gn_slice_eq(a->host, b->host);
}

void gn_url_origin(char out[GN_URL_ORIGIN_MAX], const struct gn_url *u)
{
    int n = u->scheme == GN_URL_UNIX
                ? snprintf(out, GN_URL_ORIGIN_MAX, "unix:%.*s", (int)u->host.len, u->host.data)
                : snprintf(out, GN_URL_ORIGIN_MAX, "%s://%.*s:%u", gn_url_is_secure(u) ? "https" : "http",
                           (int)u->host.len, u->host.data, u->port);
    GN_CHECK(n > 0 && (size_t)n < GN_URL_ORIGIN_MAX); /* The host's length was checked when the URL was parsed. */
}

void gn_url_authority(char out[GN_URL_ORIGIN_MAX], const struct gn_url *u)
{
    if (u->scheme == GN_URL_UNIX)
        (void)snprintf(out, GN_URL_ORIGIN_MAX, "localhost");
    else if (u->port == schemes[u->scheme].port)
        (void)snprintf(out, GN_URL_ORIGIN_MAX, "%.*s", (int)u->host.len, u->host.data);
    else
        (void)snprintf(out, GN_URL_ORIGIN_MAX, "%.*s:%u", (int)u->host.len, u->host.data, u->port);
}

struct gn_slice gn_url_path(const struct gn_url *u)
{
    return head_of(u->target, find_char(u->target, '?'));
}
