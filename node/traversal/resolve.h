/* node/traversal/resolve.h - resolves HOST:PORT for bootstrap nodes, STUN servers and TURN servers.
 *
 * A lookup frees itself after its callback or its cancellation. All functions must be called on the event loop's
 * thread. All lookups of a node share one resolver, which this module keeps in the `data` field of the node's loop.
 */
#ifndef GN_NODE_TRAVERSAL_RESOLVE_H
#define GN_NODE_TRAVERSAL_RESOLVE_H

#include <uv.h>

#include "base/addr.h"
#include "base/alloc.h"

#define GN_RESOLVE_TEXT_MAX 256U /* The maximum size of HOST:PORT, including the terminating zero. */

struct gn_resolve;
/* Receives at least one address, or else GN_E_NOT_FOUND or GN_E_NO_MEMORY. The array is valid only during the call. */
typedef void (*gn_resolve_fn)(void *owner, enum gn_err err, const struct gn_addr *addrs, size_t len);

/* Returns true if `text` has the form HOST:PORT. HOST may be a name, an IPv4 address or an IPv6 address in brackets. */
bool gn_resolve_is_host_port(const char *text);
/* Resolves the name without caching. `fn` is called from the event loop with all distinct usable addresses. The
 * address families alternate, starting with the one that the system prefers (RFC 8305, section 4). Returns
 * GN_E_INVALID if `text` is not HOST:PORT, or else GN_E_NO_MEMORY or GN_E_SYSTEM. */
GN_MUST_CHECK enum gn_err gn_resolve_begin(struct gn_resolve **out, uv_loop_t *loop, const struct gn_alloc *alloc,
                                           const char *text, gn_resolve_fn fn, void *owner);
/* Makes the lookup repeat its query, because some servers return only a few of the addresses in each response. The
 * lookup ends if the second response adds no address, and otherwise after 32 queries or one second. Such a lookup
 * reports GN_E_TIMEOUT if the DNS server has failed, so that GN_E_NOT_FOUND means that the name has no address. */
void gn_resolve_repeat(struct gn_resolve *r);
/* Cancels the lookup, so that its callback is not called. `r` may be NULL. */
void gn_resolve_cancel(struct gn_resolve *r);
/* Stops waiting for the DNS server. The event loop then calls the callback as if that server had failed. */
void gn_resolve_abandon(struct gn_resolve *r);
/* Releases the loop's resolver without waiting for its threads. */
void gn_resolve_release(uv_loop_t *loop);

#endif
