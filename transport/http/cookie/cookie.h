/* transport/http/cookie/cookie.h - parses one Set-Cookie field (RFC 6265bis section 5.6).
 *
 * A parsed cookie points into the field value. The parser may be called from any thread.
 */
#ifndef GN_TRANSPORT_HTTP_COOKIE_COOKIE_H
#define GN_TRANSPORT_HTTP_COOKIE_COOKIE_H

#include <ghostnet/http_client.h>

#include "base/err.h"
#include "base/slice.h"
#include "base/time.h"

#define GN_COOKIE_MAX 4096U /* Maximum combined size of a cookie's name and value in bytes. */
/* Maximum size of an attribute value in bytes. Longer attributes are ignored. */
#define GN_COOKIE_ATTRIBUTE_MAX 1024U
#define GN_COOKIE_AGE_MAX (UINT64_C(400) * 86400)

struct gn_cookie_text {
    struct gn_slice name; /* The cookie's name. It may be empty, but only if the value is not empty. */
    struct gn_slice value;
    struct gn_slice domain; /* The Domain attribute without a leading dot, or empty. */
    struct gn_slice path; /* The Path attribute, which starts with '/'. It is empty if the cookie has no valid Path. */
    gn_wall_s expires;    /* Expiry time, or GN_TIME_NEVER for a session cookie. */
    bool secure;
    bool http_only;
    enum gn_cookie_same_site same_site;
};

/* Parses the Set-Cookie value `field`. `now` is the base for Max-Age and for the lifetime limit. Invalid attributes
 * are ignored, as the RFC requires. Returns GN_E_INVALID if the cookie is empty, is too long or contains a control
 * character. */
GN_MUST_CHECK enum gn_err gn_cookie_parse(struct gn_cookie_text *out, struct gn_slice field, gn_wall_s now);

#endif
