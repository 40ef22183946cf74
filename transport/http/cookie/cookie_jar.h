/* transport/http/cookie/cookie_jar.h - stores cookies and selects those to send with a request (RFC 6265bis sections
 * 5.7 and 5.8).
 *
 * A jar holds at most 50 cookies per domain and 3,000 in total. It evicts expired cookies first, then cookies
 * without Secure, and then the least recently used one. The public suffix list is the one built into libpsl. A jar
 * must be used by one thread at a time.
 */
#ifndef GN_TRANSPORT_HTTP_COOKIE_COOKIE_JAR_H
#define GN_TRANSPORT_HTTP_COOKIE_COOKIE_JAR_H

#include <stddef.h>

#include <ghostnet/http_client.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/slice.h"
#include "base/time.h"
#include "transport/http/cookie/cookie.h"
#include "transport/http/url.h"

/* Stores a copy of the cookie in `field`, the value of a Set-Cookie field in a response from `url`. After an error,
 * the jar is unchanged. Returns GN_E_INVALID if `field` is not a valid cookie, and GN_E_NO_MEMORY if allocation
 * fails. Returns GN_E_REFUSED if the server may not set the cookie, for one of these reasons:
 * - Its domain does not match the server, or is a public suffix.
 * - It is Secure, but arrived without TLS.
 * - It violates the rules of its __Host- or __Secure- prefix.
 * - It has SameSite=None without Secure. */
GN_MUST_CHECK enum gn_err gn_cookie_jar_take(struct gn_cookie_jar *j, const struct gn_url *url, struct gn_slice field,
                                             gn_wall_s now);

struct gn_cookie_request {
    bool cross_site; /* A redirect from another site led to this request. */
    bool safe;       /* The method is GET or HEAD, so Lax cookies are sent even on a cross-site request. */
};
/* Appends the value of the Cookie field for a request to `url`, such as "a=1; b=2". Appends nothing if no cookie
 * matches. Cookies that do not fit into `w` are omitted. */
void gn_cookie_jar_write(struct gn_cookie_jar *j, struct gn_writer *w, const struct gn_url *url,
                         const struct gn_cookie_request *request, gn_wall_s now);
/* Returns true if both URLs have the same scheme and registrable domain, as "a.example.co.uk" and "example.co.uk"
 * do. */
bool gn_cookie_jar_same_site(const struct gn_url *a, const struct gn_url *b);

#endif
