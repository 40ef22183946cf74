/* overlay/gossip/passive.h - HyParView's passive view: known members of a topic that are not neighbours.
 *
 * This header is internal to overlay/gossip.
 */
#ifndef GN_OVERLAY_GOSSIP_PASSIVE_H
#define GN_OVERLAY_GOSSIP_PASSIVE_H

#include "overlay/gossip/core.h"

struct gn_gossip_passive;

GN_MUST_CHECK enum gn_err gn_gossip_passive_new(struct gn_gossip_passive **out, const struct gn_gossip_core *core);
void gn_gossip_passive_free(struct gn_gossip_passive *p);

/* Adds a member, unless its address is not acceptable. If the view is full, a member of the subnet with the most
 * members is evicted. */
void gn_gossip_passive_add(struct gn_gossip_passive *p, const struct gn_gossip_member *m);
void gn_gossip_passive_remove(struct gn_gossip_passive *p, const struct gn_id *id);
size_t gn_gossip_passive_len(const struct gn_gossip_passive *p);
/* Returns a random member. The view must not be empty. The pointer is valid until the view changes. */
const struct gn_gossip_member *gn_gossip_passive_pick(const struct gn_gossip_passive *p);
bool gn_gossip_passive_is_sound(const struct gn_gossip_passive *p);

#endif
