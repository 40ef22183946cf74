/* transport/http/cookie/cookie.c - parses the value of a Set-Cookie field. */
#include "transport/http/cookie/cookie.h"

#include <string.h>

#include "transport/http/date.h"
#include "transport/http/http.h"

static struct gn_slice cut_attribute(struct gn_slice *rest, char end)
{
    const uint8_t *at = rest->len ? memchr(rest->data, end, rest->len) : NULL;
    size_t len = at ? (size_t)(at - rest->data) : rest->len;
    struct gn_slice head = gn_slice_of(rest->data, len);
    rest->data += at ? len + 1 : len;
    rest->len -= at ? len + 1 : len;
    return head;
}

static bool has_control(struct gn_slice s)
{
    for (size_t i = 0; i < s.len; i++)
        if ((s.data[i] < 0x20 && s.data[i] != '\t') || s.data[i] == 0x7f)
            return true;
    return false;
}

static gn_wall_s cap_expiry(gn_wall_s expires, gn_wall_s now)
{
    return expires > now + GN_COOKIE_AGE_MAX ? now + GN_COOKIE_AGE_MAX : expires;
}

/* Parses Max-Age, which overrides Expires (RFC 6265bis section 5.6.2). A zero or negative age expires the cookie
 * immediately. */
static bool read_age(gn_wall_s *expires, struct gn_slice value, gn_wall_s now)
{
    bool minus = value.len > 0 && value.data[0] == '-';
    uint64_t age = 0;
    struct gn_slice digits = minus ? gn_slice_of(value.data + 1, value.len - 1) : value;
    for (size_t i = 0; i < digits.len; i++)
        if (digits.data[i] < '0' || digits.data[i] > '9')
            return false;
    if (digits.len == 0)
        return false;
    if (!minus && gn_http_number(&age, digits))
        age = GN_COOKIE_AGE_MAX; /* The number overflowed, so use the maximum age. */
    *expires = age == 0 ? 0 : cap_expiry(now + (age < GN_COOKIE_AGE_MAX ? age : GN_COOKIE_AGE_MAX), now);
    return true;
}

static enum gn_cookie_same_site read_same_site(struct gn_slice value)
{
    if (gn_http_slice_like(value, "none"))
        return GN_COOKIE_SITE_NONE;
    if (gn_http_slice_like(value, "lax"))
        return GN_COOKIE_SITE_LAX;
    return gn_http_slice_like(value, "strict") ? GN_COOKIE_SITE_STRICT : GN_COOKIE_SITE_DEFAULT;
}

static void read_attribute(struct gn_cookie_text *c, struct gn_slice name, struct gn_slice value, gn_wall_s now,
                           bool *has_age)
{
    gn_wall_s date;
    if (value.len > GN_COOKIE_ATTRIBUTE_MAX)
        return;
    if (gn_http_slice_like(name, "expires")) {
        if (!*has_age && !gn_date_parse(&date, value))
            c->expires = cap_expiry(date, now);
    } else if (gn_http_slice_like(name, "max-age")) {
        *has_age = read_age(&c->expires, value, now) || *has_age;
    } else if (gn_http_slice_like(name, "domain")) {
        bool dot = value.len > 0 && value.data[0] == '.';
        c->domain = dot ? gn_slice_of(value.data + 1, value.len - 1) : value;
    } else if (gn_http_slice_like(name, "path")) {
        c->path = value.len > 0 && value.data[0] == '/' ? value : gn_slice_of(NULL, 0);
    } else if (gn_http_slice_like(name, "secure")) {
        c->secure = true;
    } else if (gn_http_slice_like(name, "httponly")) {
        c->http_only = true;
    } else if (gn_http_slice_like(name, "samesite")) {
        c->same_site = read_same_site(value);
    }
}

enum gn_err gn_cookie_parse(struct gn_cookie_text *out, struct gn_slice field, gn_wall_s now)
{
    bool has_age = false;
    memset(out, 0, sizeof *out);
    out->expires = GN_TIME_NEVER;
    if (has_control(field))
        return GN_E_INVALID;
    struct gn_slice pair = cut_attribute(&field, ';');
    bool named = pair.len > 0 && memchr(pair.data, '=', pair.len) != NULL;
    if (named)
        out->name = gn_http_trim(cut_attribute(&pair, '='));
    out->value = gn_http_trim(pair);
    if (out->name.len + out->value.len == 0 || out->name.len + out->value.len > GN_COOKIE_MAX)
        return GN_E_INVALID;
    while (field.len > 0) {
        struct gn_slice value = cut_attribute(&field, ';');
        struct gn_slice name = gn_http_trim(cut_attribute(&value, '='));
        read_attribute(out, name, gn_http_trim(value), now, &has_age);
    }
    return GN_OK;
}
