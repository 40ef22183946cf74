/* transport/http/url.h - parses URLs and resolves relative references for the HTTP client (RFC 3986).
 *
 * The supported schemes are http, https, ws, wss and unix. A Unix socket is written as in nginx,
 * "unix:/run/node.sock:/v1/status". Without the second colon, the target is "/". Write a colon in the socket path as
 * %3A.
 *
 * User names and passwords are rejected (RFC 9110 section 4.2.4), so use an Authorization field instead.
 * Internationalized host names must be in xn-- form.
 *
 * A parsed URL points into its text. The functions may be called from any thread.
 */
#ifndef GN_TRANSPORT_HTTP_URL_H
#define GN_TRANSPORT_HTTP_URL_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/slice.h"

enum gn_url_scheme {
    GN_URL_HTTP,
    GN_URL_HTTPS,
    GN_URL_WS,
    GN_URL_WSS,
    GN_URL_UNIX,
};

#define GN_URL_MAX 8192U
/* Maximum length of the host in a URL. It is enough for a DNS name (253 bytes) or a percent-encoded socket path (107
 * bytes before encoding). */
#define GN_URL_HOST_MAX 330U
#define GN_URL_ORIGIN_MAX 352U /* Buffer size for an origin, including the NUL. */

struct gn_url {
    enum gn_url_scheme scheme;
    /* The host, such as "example.org", "192.0.2.1" or "[::1]". For GN_URL_UNIX, this is the percent-encoded socket
     * path. */
    struct gn_slice host;
    uint16_t port;          /* The explicit port or the scheme's default port. It is 0 for GN_URL_UNIX. */
    struct gn_slice target; /* The path and query, starting with '/'. */
};

/* Resolves `reference` against `base` and appends the normalized absolute URL to `w`. If `base` is NULL, `reference`
 * must be absolute. Normalization lowercases the scheme and host, removes the default port, dot segments and the
 * fragment, and percent-encodes spaces and non-ASCII bytes. Returns GN_E_INVALID if the URL is malformed or its
 * scheme is unsupported, or GN_E_LIMIT if `w` is too small or the host is too long. */
GN_MUST_CHECK enum gn_err gn_url_resolve(struct gn_writer *w, const struct gn_url *base, struct gn_slice reference);
/* Parses a URL that gn_url_resolve has normalized. *out points into `text`. Returns GN_E_INVALID for other input. */
GN_MUST_CHECK enum gn_err gn_url_parse(struct gn_url *out, struct gn_slice text);

/* Returns true if the scheme uses TLS (https or wss). */
bool gn_url_is_secure(const struct gn_url *u);
/* Returns true if both URLs have the same scheme, host and port. ws counts as http, and wss as https. */
bool gn_url_same_origin(const struct gn_url *a, const struct gn_url *b);
/* Writes the canonical origin of `u`, such as "https://example.org:443" or "unix:/run/node.sock". */
void gn_url_origin(char out[GN_URL_ORIGIN_MAX], const struct gn_url *u);
/* Writes the value of the Host field for `u`, omitting a default port. Writes "localhost" for a Unix socket. */
void gn_url_authority(char out[GN_URL_ORIGIN_MAX], const struct gn_url *u);
/* Returns the path of `u` without the query. */
struct gn_slice gn_url_path(const struct gn_url *u);

#endif
