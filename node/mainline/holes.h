/* node/mainline/holes.h - remembers the paths that hole punching has opened, for as long as the routers keep them.
 *
 * A connection closes when it is idle. The next connection can then use the same path without a new request.
 */
#ifndef GN_NODE_MAINLINE_HOLES_H
#define GN_NODE_MAINLINE_HOLES_H

#include "transport/link/link_paths.h"

#define GN_HOLES_MAX 32U /* A full table replaces the path that has been unused for the longest time. */

/* A zeroed struct is an empty table. */
struct gn_holes {
    struct gn_hole {
        struct gn_contact peer;
        gn_time_us closes_at;
    } holes[GN_HOLES_MAX];
};

void gn_holes_add(struct gn_holes *h, const struct gn_contact *peer, gn_time_us now);
/* Extends the life of the paths that connections use. Call this function about once a second. */
void gn_holes_refresh(struct gn_holes *h, const struct gn_links *links, gn_time_us now);
/* Returns false if no open path to `peer` is known. */
bool gn_holes_find(const struct gn_holes *h, struct gn_addr *out, const struct gn_id *peer, gn_time_us now);

#endif
