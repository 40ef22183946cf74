/* transport/link/link_hints.h - a bounded cache of addresses at which peers may be reachable.
 *
 * The caller owns the struct. A zeroed struct is an empty cache, and gn_link_hints_fini frees its entries.
 */
#ifndef GN_LINK_LINK_HINTS_H
#define GN_LINK_LINK_HINTS_H

#include <stdbool.h>
#include <stddef.h>

#include "base/addr.h"
#include "base/alloc.h"
#include "base/id.h"

#define GN_LINK_HINTS_MAX 256U     /* Maximum number of hints for all peers together. */
#define GN_LINK_HINTS_PER_PEER 12U /* A link has up to 8 addresses, and a provider record may add newer ones. */

struct gn_link_hint;

struct gn_link_hints {
    struct gn_link_hint *items; /* The hints, oldest first. The first insertion allocates the array. */
    size_t len;
};

/* Stores the address as the peer's newest hint. When a limit is reached, the oldest hint is evicted. Returns false if
 * the address is unusable or was already stored, or if there is no memory. */
bool gn_link_hints_add(struct gn_link_hints *hints, const struct gn_alloc *alloc, const struct gn_id *peer,
                       const struct gn_addr *addr);
/* Fills `out` with the peer's addresses, newest first, and returns their number. */
size_t gn_link_hints_get(const struct gn_link_hints *hints, struct gn_addr out[GN_LINK_HINTS_PER_PEER],
                         const struct gn_id *peer);
void gn_link_hints_fini(struct gn_link_hints *hints, const struct gn_alloc *alloc);

#endif
