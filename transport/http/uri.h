/* transport/http/uri.h - percent-encoding, query strings and request targets (RFC 3986).
 *
 * The functions keep no state and may be called from any thread. Returned slices point into the input.
 */
#ifndef GN_TRANSPORT_HTTP_URI_H
#define GN_TRANSPORT_HTTP_URI_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/slice.h"

/* A parsed request target. The slices point into the original target. */
struct gn_uri_target {
    struct gn_slice authority; /* The authority of an absolute-form target, otherwise empty. */
    struct gn_slice path;      /* The percent-encoded path, which starts with '/'. It is "*" for the asterisk form. */
    struct gn_slice query;     /* The query without the '?'. `data` is NULL if the target has no query. */
};

/* Parses a request target in origin form ("/a?b"), absolute form ("http://h/a?b" or https) or asterisk form ("*"),
 * as defined in RFC 9112 section 3.2. Returns GN_E_INVALID for any other form, for a fragment, space or control
 * character, and for an invalid escape or invalid UTF-8 in the path. */
GN_MUST_CHECK enum gn_err gn_uri_parse_target(struct gn_uri_target *out, struct gn_slice target);

/* Percent-decodes `text` into `out` and stores the length in *len. Set `plus_is_blank` for query values: '+' then
 * becomes a space, and a '%' that does not start an escape is kept (URL Standard, section 5.1). Returns GN_E_LIMIT
 * if the result exceeds `cap` bytes, or GN_E_INVALID for an invalid escape when `plus_is_blank` is false. */
GN_MUST_CHECK enum gn_err gn_uri_decode(uint8_t *out, size_t *len, size_t cap, struct gn_slice text,
                                        bool plus_is_blank);
/* Returns true if `a` and `b` are equal after percent-decoding. A '%' that does not start an escape is kept. */
bool gn_uri_eq_decoded(struct gn_slice a, struct gn_slice b);
/* Appends `bytes` to `w`, percent-encoding everything except unreserved characters (RFC 3986 section 2.3). The
 * inputs "." and ".." are encoded too, because they would otherwise be dot segments in a path. */
void gn_uri_encode(struct gn_writer *w, struct gn_slice bytes);
/* Moves the next name=value pair of the query *rest into *name and *value, without decoding them. Returns false at
 * the end of the query. */
bool gn_uri_query_next(struct gn_slice *name, struct gn_slice *value, struct gn_slice *rest);

/* Parses "host", "host:port" or "[IPv6]:port". *host keeps the brackets. *port is 0 if the port is missing or empty.
 * Returns GN_E_INVALID for any other input, including userinfo and an empty host (RFC 9110 section 4.2.1). */
GN_MUST_CHECK enum gn_err gn_uri_parse_authority(struct gn_slice *host, uint16_t *port, struct gn_slice authority);

#endif
