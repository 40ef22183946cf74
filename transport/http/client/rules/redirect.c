/* transport/http/client/rules/redirect.c - the rules for following redirects. */
#include "transport/http/client/rules/redirect.h"

#include <string.h>

#include "base/check.h"

bool gn_redirect_is(struct gn_slice *location, unsigned status, struct gn_http_headers headers)
{
    bool known = status == 301 || status == 302 || status == 303 || status == 307 || status == 308;
    return known && gn_http_headers_one(location, headers, "location") == GN_OK;
}

enum gn_err gn_redirect_follow(bool *elsewhere, struct gn_writer *url, const struct gn_url *from,
                               struct gn_slice location, bool downgrade)
{
    struct gn_url to;
    size_t start = url->len;
    enum gn_err err = gn_url_resolve(url, from, location);
    if (!err)
        err = gn_url_parse(&to, gn_slice_of(url->data + start, url->len - start));
    if (err)
        return err;
    if ((to.scheme == GN_URL_UNIX) != (from->scheme == GN_URL_UNIX) || to.scheme == GN_URL_WS ||
        to.scheme == GN_URL_WSS)
        return GN_E_REFUSED;
    if (gn_url_is_secure(from) && !gn_url_is_secure(&to) && !downgrade)
        return GN_E_REFUSED;
    *elsewhere = !gn_url_same_origin(from, &to);
    if (*elsewhere && to.scheme == GN_URL_UNIX)
        return GN_E_REFUSED;
    return GN_OK;
}

bool gn_redirect_changes_method(unsigned status, struct gn_slice method)
{
    if (status == 303)
        return !gn_http_slice_is(method, "HEAD") && !gn_http_slice_is(method, "GET");
    return (status == 301 || status == 302) && gn_http_slice_is(method, "POST");
}

bool gn_redirect_keeps_credentials(const struct gn_url *from, const struct gn_url *to)
{
    const bool adds_tls =
        from->scheme == GN_URL_HTTP && from->port == 80 && to->scheme == GN_URL_HTTPS && to->port == 443;
    return adds_tls ? gn_slice_eq(from->host, to->host) : gn_url_same_origin(from, to);
}

/* Returns true if `name` contains `ending`, and no letter follows that occurrence. */
static bool has_word_ending(struct gn_slice name, const char *ending)
{
    for (size_t len = strlen(ending), end = len; end <= name.len; end++) {
        const uint8_t next = end < name.len ? name.data[end] : 0;
        const bool is_letter = (next >= 'a' && next <= 'z') || (next >= 'A' && next <= 'Z');
        if (!is_letter && gn_http_slice_like(gn_slice_of(name.data + end - len, len), ending))
            return true;
    }
    return false;
}

bool gn_redirect_keeps_field(struct gn_slice name)
{
    static const char *const endings[] = {
        "auth",    "authenticate", "authentication", "authorization", "cookie", "credential", "credentials",
        "jwt",     "key",          "-pass",          "passphrase",    "passwd", "password",   "secret",
        "session", "sessionid",    "signature",      "token"};
    for (size_t i = 0; i < GN_ARRAY_LEN(endings); i++)
        if (has_word_ending(name, endings[i]))
            return has_word_ending(name, "idempotency-key");
    return true;
}

bool gn_redirect_is_of_body(struct gn_slice name)
{
    return name.len > 8 && gn_http_slice_like(gn_slice_of(name.data, 8), "content-");
}
