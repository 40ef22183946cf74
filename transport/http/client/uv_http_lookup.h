/* transport/http/client/uv_http_lookup.h - resolves a host name on a thread that nobody has to wait for.
 *
 * getaddrinfo cannot be interrupted. On libuv's thread pool, a silent resolver would therefore delay the end of the
 * event loop and of the process. All functions must be called on the event loop's thread.
 */
#ifndef GN_TRANSPORT_HTTP_CLIENT_UV_HTTP_LOOKUP_H
#define GN_TRANSPORT_HTTP_CLIENT_UV_HTTP_LOOKUP_H

#include <uv.h>

#include "base/err.h"

struct gn_http_lookup;

/* Receives the addresses, which are valid during the call. If `results` is NULL, `why` gives the reason. */
typedef void gn_http_lookup_fn(void *data, const struct addrinfo *results, const char *why);

/* Starts a lookup and copies `host`. After success, `done` is called exactly once from the event loop, and *out is
 * valid until then. Returns GN_E_NO_MEMORY or GN_E_SYSTEM on failure. */
GN_MUST_CHECK enum gn_err gn_http_lookup_start(struct gn_http_lookup **out, uv_loop_t *loop, const char *host,
                                               gn_http_lookup_fn *done, void *data);
/* Lets the event loop end although the lookup is pending. */
void gn_http_lookup_unref(struct gn_http_lookup *l);
/* Makes the event loop call `done` without waiting for the resolver. */
void gn_http_lookup_abandon(struct gn_http_lookup *l);

#endif
