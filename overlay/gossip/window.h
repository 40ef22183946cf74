/* overlay/gossip/window.h - decides how far a feed may grow, and whether it is busy.
 *
 * These are rules 4 and 5 of broadcast.c. This header is internal to overlay/gossip.
 */
#ifndef GN_OVERLAY_GOSSIP_WINDOW_H
#define GN_OVERLAY_GOSSIP_WINDOW_H

#include "overlay/gossip/feeds.h"

/* Returns the time in which the cost `bytes` passes at a floor other than GN_GOSSIP_FLOOR_NONE. */
gn_time_us gn_gossip_window_floor_time(const struct gn_gossip_core *core, enum gn_gossip_floor floor, uint64_t bytes);
/* Updates the `flow` of a verified feed. Returns the time of the next update, or GN_TIME_NEVER. */
gn_time_us gn_gossip_window_update(struct gn_gossip_feed *f);
/* Sends the feed's source a note if its credit has grown enough. */
void gn_gossip_window_renew_credit(struct gn_gossip_feed *f);
/* Returns true if this node's own feed may not grow by a message that follows `unsigned_len` bytes. */
bool gn_gossip_window_is_full(const struct gn_gossip_feed *f, size_t unsigned_len);
/* Returns true if a new frame that starts with `number` exceeds every credit that this node has given. */
bool gn_gossip_window_exceeds_credit(const struct gn_gossip_feed *f, uint32_t number);
/* Returns the arrival time of the oldest round that the neighbour on `link` has not noted, or GN_TIME_NEVER. */
gn_time_us gn_gossip_window_unnoted_since(const struct gn_gossip_feed *f, unsigned link);
/* Returns true if the neighbour on `link` lacks more than a quarter of the window. */
bool gn_gossip_window_is_behind(const struct gn_gossip_feed *f, unsigned link);

#endif
