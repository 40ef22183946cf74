/* overlay/gossip/order.h - delivers each publisher's messages in the order of their sequence numbers.
 *
 * The core and the history must outlive this object. This header is internal to overlay/gossip.
 */
#ifndef GN_OVERLAY_GOSSIP_ORDER_H
#define GN_OVERLAY_GOSSIP_ORDER_H

#include "overlay/gossip/history.h"

struct gn_gossip_order;

GN_MUST_CHECK enum gn_err gn_gossip_order_new(struct gn_gossip_order **out, struct gn_gossip_core *core,
                                              const struct gn_gossip_history *history, const struct gn_id *topic);
void gn_gossip_order_free(struct gn_gossip_order *o);

/* Delivers a message, or holds it until the publisher's earlier messages have arrived. */
void gn_gossip_order_deliver(struct gn_gossip_order *o, struct gn_gossip_kept *m);
/* Skips messages that have been missing for too long, and delivers the messages that follow them. */
void gn_gossip_order_timer(struct gn_gossip_order *o);
/* Returns the time at which gn_gossip_order_timer must be called, or GN_TIME_NEVER if no message is waiting. */
gn_time_us gn_gossip_order_due(const struct gn_gossip_order *o);
/* Sets the fields `delivered` and `missed` of `out`. */
void gn_gossip_order_counts(const struct gn_gossip_order *o, struct gn_gossip_topic_info *out);

bool gn_gossip_order_is_sound(const struct gn_gossip_order *o);

#endif
