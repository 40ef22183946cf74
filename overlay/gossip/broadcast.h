/* overlay/gossip/broadcast.h - receives, delivers and forwards the frames of one topic.
 *
 * broadcast.c lists the rules. A link is an index that gn_gossip_broadcast_add has returned. This header is internal to
 * overlay/gossip.
 */
#ifndef GN_OVERLAY_GOSSIP_BROADCAST_H
#define GN_OVERLAY_GOSSIP_BROADCAST_H

#include "overlay/gossip/feeds.h"

/* Adds a neighbour, and returns its link. gn_gossip_broadcast_greet must follow. */
unsigned gn_gossip_broadcast_add(struct gn_gossip_feeds *fs, struct gn_gossip_peer *peer);
/* Starts the exchange of missed frames with a neighbour that has sent the NEIGHBOR or ACCEPT frame `f`. */
void gn_gossip_broadcast_greet(struct gn_gossip_feeds *fs, unsigned link, const struct gn_gossip_frame *f);
void gn_gossip_broadcast_remove(struct gn_gossip_feeds *fs, unsigned link);

/* Handles a MESSAGE or BATCH frame, whose encoded form is `bytes`. `link` is GN_GOSSIP_NO_LINK if a former neighbour
 * has sent its own frame. Sets `is_fresh` if the frame is new. Returns GN_E_AUTH for an invalid signature, which is the
 * sender's fault because every node verifies before it forwards. */
enum gn_err gn_gossip_broadcast_on_message(struct gn_gossip_feeds *fs, bool *is_fresh, unsigned link,
                                           const struct gn_gossip_frame *frame, struct gn_slice bytes);
/* Handles a GREETING, NOTES, PRUNE, IHAVE or WINDOW frame. */
void gn_gossip_broadcast_on_control(struct gn_gossip_feeds *fs, unsigned link, const struct gn_gossip_frame *frame);
/* Handles a timer of kind GN_GOSSIP_TIMER_FEED or GN_GOSSIP_TIMER_NOTES. */
void gn_gossip_broadcast_timer(struct gn_timer *timer);
/* Sends the frames of all topics that were held back while the stream to `peer` was full. */
void gn_gossip_broadcast_resume(struct gn_gossip_core *core, const struct gn_gossip_peer *peer);

/* Applies all rules to a feed whose state has changed. */
void gn_gossip_broadcast_advance(struct gn_gossip_feed *f);
/* Delivers the first early frame. Returns the errors of gn_gossip_feed_deliver. */
enum gn_err gn_gossip_broadcast_deliver(struct gn_gossip_feed *f);
/* Returns true if a further frame would wait for the credit of an awaited neighbour. */
bool gn_gossip_broadcast_lacks_credit(const struct gn_gossip_feed *f);

/* These functions implement the functions of gossip.h with the same names. `link` may be GN_GOSSIP_NO_LINK. */
void gn_gossip_broadcast_slow_down(struct gn_gossip_feeds *fs, enum gn_gossip_floor floor);
bool gn_gossip_broadcast_is_sending(const struct gn_gossip_feeds *fs);
gn_time_us gn_gossip_broadcast_unnoted_since(const struct gn_gossip_feeds *fs, unsigned link);
bool gn_gossip_broadcast_is_behind(const struct gn_gossip_feeds *fs, unsigned link);

#endif
