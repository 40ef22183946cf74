/* transport/http/client/rules/redirect.h - the rules for following redirects (RFC 9110 section 15.4).
 *
 *   301, 302   POST becomes GET and loses its body. Other methods are unchanged.
 *   303        Every method except HEAD becomes GET and loses its body.
 *   307, 308   The method and body are unchanged.
 *
 * Redirects from https to http, and to or from a Unix socket, are refused. Credentials are not sent to another
 * server.
 */
#ifndef GN_TRANSPORT_HTTP_CLIENT_RULES_REDIRECT_H
#define GN_TRANSPORT_HTTP_CLIENT_RULES_REDIRECT_H

#include "base/err.h"
#include "base/slice.h"
#include "transport/http/http.h"
#include "transport/http/url.h"

/* Returns true if the response is a redirect that can be followed, and stores its Location value in *location. */
bool gn_redirect_is(struct gn_slice *location, unsigned status, struct gn_http_headers headers);
/* Resolves `location` against `from` and writes the result to `url`. Sets *elsewhere if the origin changes.
 * `downgrade` allows a redirect from https to http. Returns GN_E_INVALID for an invalid URL, GN_E_REFUSED for an
 * unsafe target, or GN_E_LIMIT if the URL is too long. */
GN_MUST_CHECK enum gn_err gn_redirect_follow(bool *elsewhere, struct gn_writer *url, const struct gn_url *from,
                                             struct gn_slice location, bool downgrade);
/* Returns true if a redirect with `status` changes `method` to GET. */
bool gn_redirect_changes_method(unsigned status, struct gn_slice method);
/* Returns true if a redirect stays within its origin, or only changes http to https on the default ports. */
bool gn_redirect_keeps_credentials(const struct gn_url *from, const struct gn_url *to);
/* Returns true if a request field may be sent to another origin. Credentials such as Authorization and Cookie may
 * not. */
bool gn_redirect_keeps_field(struct gn_slice name);
/* Returns true for the Content-* header fields, which are dropped when a redirect drops the request body. */
bool gn_redirect_is_of_body(struct gn_slice name);

#endif
