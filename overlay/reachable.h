/* overlay/reachable.h - reports in which address families unknown peers can reach a node. */
#ifndef GN_OVERLAY_REACHABLE_H
#define GN_OVERLAY_REACHABLE_H

#include <stdbool.h>

#include "base/addr.h"

struct gn_overlay;

/* Returns true if this node is a DHT server for peers with addresses like `peer`. A node that chooses its own mode
 * needs a successful dial-back in the address family of `peer`. */
bool gn_overlay_is_reachable_from(const struct gn_overlay *o, const struct gn_addr *peer);
/* Returns true if peers have reached this node at a public address without its help, whatever its configured mode. */
bool gn_overlay_is_public(const struct gn_overlay *o);
/* Returns true if this node is a DHT server only because it presumes that it is reachable (overlay/kad/reach/probe.h).
 */
bool gn_overlay_is_presumed(const struct gn_overlay *o);

#endif
