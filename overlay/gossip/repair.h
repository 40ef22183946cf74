/* overlay/gossip/repair.h - chooses the source of a feed, and decides when missing frames are given up.
 *
 * These are rules 6 and 9 of broadcast.c. This header is internal to overlay/gossip.
 */
#ifndef GN_OVERLAY_GOSSIP_REPAIR_H
#define GN_OVERLAY_GOSSIP_REPAIR_H

#include "overlay/gossip/feeds.h"

/* Asks a neighbour for overdue frames. Returns the time of the next update, or GN_TIME_NEVER. */
gn_time_us gn_gossip_repair_update(struct gn_gossip_feed *f);
/* Returns the time at which the gap before the first early frame is skipped. */
gn_time_us gn_gossip_repair_skip_time(const struct gn_gossip_feed *f);
/* Records that `link` has a new neighbour. */
void gn_gossip_repair_on_link(struct gn_gossip_feeds *fs, unsigned link);
/* These two functions record that the neighbour on `link` has sent a new frame, or a duplicate. */
void gn_gossip_repair_on_frame(struct gn_gossip_feed *f, unsigned link);
void gn_gossip_repair_on_duplicate(struct gn_gossip_feed *f, unsigned link);
/* Records that the neighbour on `link` has left, or has lost its credit. */
void gn_gossip_repair_forget_link(struct gn_gossip_feed *f, unsigned link);

#endif
