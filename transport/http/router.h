/* transport/http/router.h - matches a request's method and path against patterns such as "/v1/kv/{space}/{key}".
 *
 * A pattern is a list of segments separated by slashes. A {name} segment matches exactly one non-empty path segment,
 * which is then percent-decoded. "%2F" is therefore a slash inside a segment and never a separator. Literal segments
 * are compared with the undecoded path. If several routes match, the first one in the table wins.
 *
 * The caller owns the route table and the match. The functions may be called from any thread.
 */
#ifndef GN_TRANSPORT_HTTP_ROUTER_H
#define GN_TRANSPORT_HTTP_ROUTER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/slice.h"
#include "transport/http/http.h"

#define GN_ROUTER_PARAMS_MAX 4U
#define GN_ROUTER_TEXT_MAX 2048U /* Maximum total size of a path's decoded parameters in bytes. */
#define GN_ROUTER_ALLOW_MAX 64U

struct gn_route {
    enum gn_http_method method; /* A GET route also matches HEAD requests. */
    const char *pattern;
    unsigned id; /* Chosen by the caller to identify the route. */
};

struct gn_router_match {
    /* 200 for a match. Otherwise 400 (invalid escape), 404, 405, 414 (parameters too long) or 501 (unknown method). */
    unsigned status;
    const struct gn_route *route;                 /* The matching route, if `status` is 200. */
    struct gn_slice params[GN_ROUTER_PARAMS_MAX]; /* Decoded parameters in pattern order. They point into `text`. */
    size_t params_len;
    char allow[GN_ROUTER_ALLOW_MAX]; /* Value for the Allow field if `status` is 405, such as "GET, HEAD, PUT". */
    uint8_t text[GN_ROUTER_TEXT_MAX];
};

/* Finds the route for `method` and `path`, which is percent-encoded and has no query. Fills *out, which must not be
 * moved afterwards because it points into itself. An OPTIONS request without its own route gets status 405 with
 * `allow` filled, so the caller can respond with 204 instead. */
void gn_router_find(struct gn_router_match *out, const struct gn_route *routes, size_t routes_len,
                    enum gn_http_method method, struct gn_slice path);

/* Decodes the value of the query parameter `name` into `out` and stores its length in *len. Returns GN_E_NOT_FOUND
 * if the parameter is absent, GN_E_INVALID if it occurs twice, or GN_E_LIMIT if the value is longer than `cap`
 * bytes. */
GN_MUST_CHECK enum gn_err gn_router_query(uint8_t *out, size_t *len, size_t cap, struct gn_slice query,
                                          const char *name);

#endif
