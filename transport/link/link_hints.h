/* transport/link/link_hints.h - a bounded cache of addresses at which peers may be reachable.
 *
 * The caller owns the struct. A zeroed struct is an empty cache, and gn_link_hints_fini frees its entries.
 */
#ifndef GN_LINK_LINK_HINTS_H
#define GN_LINK_LINK_HINTS_H

#include <stddef.h>

#include "base/addr.h"
#include "base/alloc.h"
#include "base/id.h"

#define GN_LINK_HINTS_MAX 256U /* Maximum number of cached addresses for all peers together. */
/* Maximum number of cached addresses per peer. A ghost: URL can list up to 8 addresses, and the peer's provider
 * record in the DHT may add newer ones. */
#define GN_LINK_HINTS_PER_PEER 12U

struct gn_link_hint;

struct gn_link_hints {
    struct gn_link_hint *items; /* The cached addresses, oldest first. The array is allocated on the first insertion. */
    size_t len;
};

/* Adds the address to the cache as the peer's newest address. When a limit is reached, the oldest address is
 * evicted. Returns false if the address is unusable or was already stored, or if there is no memory. */
bool gn_link_hints_add(struct gn_link_hints *hints, const struct gn_alloc *alloc, const struct gn_id *peer,
                       const struct gn_addr *addr);
/* Fills `out` with the peer's addresses, newest first, and returns their number. */
size_t gn_link_hints_get(const struct gn_link_hints *hints, struct gn_addr out[GN_LINK_HINTS_PER_PEER],
                         const struct gn_id *peer);
void gn_link_hints_fini(struct gn_link_hints *hints, const struct gn_alloc *alloc);

#endif
