/* overlay/gossip/view.h - membership of one topic, with the tree that its neighbours form (HyParView).
 *
 * Life: gn_gossip_view_new .. gn_gossip_view_free; borrows core and peers. Threads, Purity: as overlay/gossip/gossip.h.
 * For overlay/gossip alone.
 */
#ifndef GN_OVERLAY_GOSSIP_VIEW_H
#define GN_OVERLAY_GOSSIP_VIEW_H

#include "overlay/gossip/core.h"

struct gn_gossip_peers;
struct gn_gossip_view;

/* Nothing happens before gn_gossip_view_plan. */
GN_MUST_CHECK enum gn_err gn_gossip_view_new(struct gn_gossip_view **out, struct gn_gossip_core *core,
                                             struct gn_gossip_peers *peers, const struct gn_id *topic);
/* Tells all neighbours that we are no member any more. */
void gn_gossip_view_leave(struct gn_gossip_view *v);
/* Links that are left keep their peers: call gn_gossip_view_leave before, or free the peers, too. */
void gn_gossip_view_free(struct gn_gossip_view *v);

/* As GN_GOSSIP_IN_PUBLISH. */
GN_MUST_CHECK enum gn_err gn_gossip_view_publish(struct gn_gossip_view *v, struct gn_slice data);
/* A frame of this topic, `bytes` as it came. */
GN_MUST_CHECK enum gn_err gn_gossip_view_on_frame(struct gn_gossip_view *v, const struct gn_contact *from,
                                                  const struct gn_gossip_frame *f, struct gn_slice bytes);
/* The answer to SEARCH. */
void gn_gossip_view_members(struct gn_gossip_view *v, const struct gn_contact *members, size_t len);
/* A peer is gone: its link ends, others are asked. */
void gn_gossip_view_down(struct gn_gossip_view *v, const struct gn_id *peer);
/* Ends the link of a neighbour, and tells it. */
void gn_gossip_view_drop(struct gn_gossip_view *v, const struct gn_id *peer);
/* The peer's stream accepts data again. */
void gn_gossip_view_writable(struct gn_gossip_view *v, const struct gn_id *peer);
void gn_gossip_view_net_changed(struct gn_gossip_view *v);
/* A timer of kind VIEW or TREE, which belongs to some view. */
void gn_gossip_view_timer(struct gn_timer *t);
/* Sets the timer anew; after every change of links or times. */
void gn_gossip_view_schedule(struct gn_gossip_view *v);

void gn_gossip_view_info(const struct gn_gossip_view *v, struct gn_gossip_topic_info *out);
/* As gn_gossip_neighbours. */
size_t gn_gossip_view_neighbours(const struct gn_gossip_view *v, struct gn_gossip_neighbour *out, size_t cap);
/* Links that use a peer: neighbours, and members that were asked. */
size_t gn_gossip_view_links(const struct gn_gossip_view *v);
bool gn_gossip_view_is_sound(const struct gn_gossip_view *v);

#endif
