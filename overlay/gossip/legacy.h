/* overlay/gossip/legacy.h - exchanges messages with neighbours of the releases 0.8.0 and 0.9.0, which know no notes.
 *
 * Such a neighbour is sent every frame, and is asked for every frame that it announces. It obeys no credit and
 * acknowledges nothing, so the link carries duplicates and can lose messages. When these releases are no longer
 * supported, delete this module, the field `is_legacy`, and the frames IHAVE and WINDOW. This header is internal to
 * overlay/gossip.
 */
#ifndef GN_OVERLAY_GOSSIP_LEGACY_H
#define GN_OVERLAY_GOSSIP_LEGACY_H

#include "overlay/gossip/feeds.h"

/* Returns the window with which a NEIGHBOR or ACCEPT frame states that its sender reads notes. */
struct gn_gossip_window gn_gossip_legacy_marker(void);
/* Returns true if the sender of a NEIGHBOR or ACCEPT frame would end the stream when it receives a note. */
bool gn_gossip_legacy_is_sender(const struct gn_gossip_frame *f);
/* Requests the recent messages of a new neighbour. */
void gn_gossip_legacy_greet(struct gn_gossip_feeds *fs, unsigned link);
/* Handles an IHAVE or WINDOW frame. Returns true if that frame amounts to a greeting, and then fills `greeting`. */
bool gn_gossip_legacy_on_frame(struct gn_gossip_feeds *fs, struct gn_gossip_frame *greeting, unsigned link,
                               const struct gn_gossip_frame *f);
/* Records the note that the neighbour cannot send: it has what it was sent, and accepts everything. */
void gn_gossip_legacy_assume_note(struct gn_gossip_feed *f, unsigned link);

#endif
