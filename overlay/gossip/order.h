/* overlay/gossip/order.h - delivers each publisher's messages in the order of their sequence numbers.
 *
 * A delivered frame is appended to the history's log, so neighbours receive the frames in the same order. The core and
 * the history must outlive this object. This header is internal to overlay/gossip.
 */
#ifndef GN_OVERLAY_GOSSIP_ORDER_H
#define GN_OVERLAY_GOSSIP_ORDER_H

#include "overlay/gossip/history.h"

struct gn_gossip_order;

GN_MUST_CHECK enum gn_err gn_gossip_order_new(struct gn_gossip_order **out, struct gn_gossip_core *core,
                                              struct gn_gossip_history *history, const struct gn_id *topic);
void gn_gossip_order_free(struct gn_gossip_order *o);

/* Takes a frame, and delivers it after the publisher's earlier frames. `has_overtaken` means that its sender has
 * announced earlier frames that have not arrived. */
void gn_gossip_order_deliver(struct gn_gossip_order *o, struct gn_gossip_kept *m, bool has_overtaken);
/* Continues the delivery, and skips the messages that are no longer expected. `awaited_since` is the result of
 * gn_gossip_repair_awaited_since. */
void gn_gossip_order_timer(struct gn_gossip_order *o, gn_time_us awaited_since);
/* Delivers one waiting frame despite its gap, so that the frame can be evicted. Returns false if no frame waits. */
bool gn_gossip_order_skip(struct gn_gossip_order *o);
/* Returns the time at which gn_gossip_order_timer must be called, or GN_TIME_NEVER. */
gn_time_us gn_gossip_order_due(const struct gn_gossip_order *o);
/* Sets the fields `delivered` and `missed` of `out`. */
void gn_gossip_order_counts(const struct gn_gossip_order *o, struct gn_gossip_topic_info *out);

bool gn_gossip_order_is_sound(const struct gn_gossip_order *o);

#endif
