/* overlay/gossip/notes.h - decides when a neighbour gets a note, writes the notes, and records those of neighbours.
 *
 * This is rule 2 of broadcast.c. This header is internal to overlay/gossip.
 */
#ifndef GN_OVERLAY_GOSSIP_NOTES_H
#define GN_OVERLAY_GOSSIP_NOTES_H

#include "overlay/gossip/feeds.h"

#define GN_GOSSIP_NOTE_DELAY GN_MS(200) /* The notes of this time share a frame. */

/* Sends the neighbour on `link` a note within `delay`. */
void gn_gossip_notes_request(struct gn_gossip_feed *f, unsigned link, gn_time_us delay);
void gn_gossip_notes_request_all(struct gn_gossip_feed *f, gn_time_us delay);
/* Plans the notes that the feed's state calls for. Must be called after the frames have been sent. */
void gn_gossip_notes_plan(struct gn_gossip_feed *f);
/* Asks the neighbours to note the feed's present frames as soon as they have them. May be called between steps. */
void gn_gossip_notes_await(struct gn_gossip_feed *f);
/* Sends the notes that are due, and sets the topic's timer for the others. */
void gn_gossip_notes_flush(struct gn_gossip_feeds *fs);
/* Sends the notes that are due soon on a link that this node is about to end. */
void gn_gossip_notes_finish(struct gn_gossip_feeds *fs, unsigned link);
/* Sends a new neighbour the age of the membership, and a note for each recent feed. */
void gn_gossip_notes_greet(struct gn_gossip_feeds *fs, unsigned link);
/* Records a note of the neighbour on `link`. */
void gn_gossip_notes_record(struct gn_gossip_feed *f, unsigned link, const struct gn_gossip_note *note);

#endif
