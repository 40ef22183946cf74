/* node/traversal/resolve.h - resolves HOST:PORT for bootstrap peers, STUN servers and TURN servers.
 *
 * Life: gn_resolve_begin .. its callback, or gn_resolve_cancel; frees itself. Threads: the loop's. Purity: none.
 */
#ifndef GN_NODE_TRAVERSAL_RESOLVE_H
#define GN_NODE_TRAVERSAL_RESOLVE_H

#include <stdbool.h>
#include <uv.h>

#include "base/addr.h"
#include "base/alloc.h"

#define GN_RESOLVE_TEXT_MAX 256U /* bytes of HOST:PORT, with the end */
#define GN_RESOLVE_ADDRS_MAX 16U

struct gn_resolve;
/* Receives at least one borrowed address, or NOT_FOUND and none. */
typedef void (*gn_resolve_fn)(void *owner, enum gn_err err, const struct gn_addr *addrs, size_t len);

/* Is it HOST:PORT, with a name, an IPv4 address or an IPv6 one in brackets? */
bool gn_resolve_is_host_port(const char *text);
/* Resolves the name without caching. `fn` is called from the loop with the distinct usable addresses. The address
 * families alternate, starting with the one that the system prefers (RFC 8305, section 4). INVALID: the text is not
 * HOST:PORT. */
GN_MUST_CHECK enum gn_err gn_resolve_begin(struct gn_resolve **out, uv_loop_t *loop, const struct gn_alloc *alloc,
                                           const char *text, gn_resolve_fn fn, void *owner);
/* fn is not called any more. NULL is fine. */
void gn_resolve_cancel(struct gn_resolve *r);

#endif
