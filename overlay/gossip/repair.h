/* overlay/gossip/repair.h - requests the frames that neighbours have announced and that have not arrived.
 *
 * Each neighbour's announcements form a queue, of which only a window at the front is requested. Frames therefore
 * arrive in the announced order, and false announcements block only their own queue. The arguments of
 * gn_gossip_repair_new must outlive the result. This header is internal to overlay/gossip.
 */
#ifndef GN_OVERLAY_GOSSIP_REPAIR_H
#define GN_OVERLAY_GOSSIP_REPAIR_H

#include "overlay/gossip/history.h"
#include "overlay/gossip/peer.h"

struct gn_gossip_repair;

/* The facts that were known about a frame before it arrived. */
struct gn_gossip_arrival {
    uint16_t announced; /* Bit mask of the links that announced the frame. */
    bool was_requested;
    bool has_overtaken; /* The sender has announced earlier frames, which are still missing. */
};

/* Returns NULL if there is no memory. */
struct gn_gossip_repair *gn_gossip_repair_new(struct gn_gossip_core *core, const struct gn_gossip_history *history,
                                              uint64_t tag);
void gn_gossip_repair_free(struct gn_gossip_repair *r); /* `r` may be NULL. */
/* Assigns a neighbour to a link, or removes the neighbour if `peer` is NULL. */
void gn_gossip_repair_set_link(struct gn_gossip_repair *r, unsigned link, const struct gn_gossip_peer *peer);

/* Queues the ids. Beyond a quarter of the engine's budget, ids are left to the next comparison of windows.
 * A frame without ids prolongs the wait for the frames that were requested from that neighbour. */
void gn_gossip_repair_on_ihave(struct gn_gossip_repair *r, unsigned link, const struct gn_gossip_frame *f);
/* Ends the wait for a frame of `len` bytes. `link` is GN_GOSSIP_LINKS if the sender is not a neighbour. */
struct gn_gossip_arrival gn_gossip_repair_on_frame(struct gn_gossip_repair *r, unsigned link, uint64_t id, size_t len);
/* Lengthens the delay before a request, because the tree has also delivered a requested frame. */
void gn_gossip_repair_on_duplicate(struct gn_gossip_repair *r);

/* Bit masks of links. */
struct gn_gossip_repair_round {
    uint16_t grafted;   /* A GRAFT has made the link eager. */
    uint16_t discarded; /* The link's announcements were discarded, because its requests had remained unanswered. */
};

/* Sends the requests that are due, and gives up the overdue ones. */
struct gn_gossip_repair_round gn_gossip_repair_timer(struct gn_gossip_repair *r);
gn_time_us gn_gossip_repair_due(const struct gn_gossip_repair *r);
/* Returns the time of the oldest announcement whose frame is still expected, or GN_TIME_NEVER. */
gn_time_us gn_gossip_repair_awaited_since(struct gn_gossip_repair *r);
bool gn_gossip_repair_is_sound(const struct gn_gossip_repair *r);

#endif
