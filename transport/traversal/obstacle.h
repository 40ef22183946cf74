/* transport/traversal/obstacle.h - finds the reason in the trace why a peer cannot be reached. */
#ifndef GN_TRANSPORT_TRAVERSAL_OBSTACLE_H
#define GN_TRANSPORT_TRAVERSAL_OBSTACLE_H

#include "transport/traversal/trace.h"

/* Returns a string literal that names a relay's limit, or the state of a recent unsuccessful attempt through Mainline.
 * Returns NULL if neither is known. `trace` may be NULL. */
const char *gn_traversal_obstacle(const struct gn_traversal_trace *trace, const struct gn_id *peer, gn_time_us now);

#endif
