/* transport/http/client/uv_http_lookup.h - the resolver of the HTTP client and of the node.
 *
 * getaddrinfo cannot be interrupted. On libuv's thread pool, a silent resolver would therefore delay the end of the
 * event loop and of the process. A resolver has detached threads instead, which end when they have no work. Concurrent
 * lookups of one name share a thread. All functions must be called on the event loop's thread.
 */
#ifndef GN_TRANSPORT_HTTP_CLIENT_UV_HTTP_LOOKUP_H
#define GN_TRANSPORT_HTTP_CLIENT_UV_HTTP_LOOKUP_H

#include <uv.h>

#include "base/err.h"

#define GN_HTTP_RESOLVER_THREADS 32U /* Further names wait in the order of their arrival. */

struct gn_http_lookup;
struct gn_http_resolver;

/* Receives the addresses, which are valid during the call. If `results` is NULL, `status` is getaddrinfo's error. */
typedef void gn_http_lookup_fn(void *data, const struct addrinfo *results, int status);

/* Starts a lookup and copies `host`. Creates *resolver if that pointer is NULL. After success, `done` is called exactly
 * once from the event loop, and *out is valid until then. Returns GN_E_NO_MEMORY or GN_E_SYSTEM on failure. */
GN_MUST_CHECK enum gn_err gn_http_lookup_start(struct gn_http_lookup **out, struct gn_http_resolver **resolver,
                                               uv_loop_t *loop, const char *host, gn_http_lookup_fn *done, void *data);
/* Makes the event loop call `done` without waiting. An unfinished lookup reports EAI_AGAIN. */
void gn_http_lookup_abandon(struct gn_http_lookup *l);
/* Returns immediately. The resolver is freed when its lookups and threads have ended. `r` may be NULL. */
void gn_http_resolver_release(struct gn_http_resolver *r);

#endif
