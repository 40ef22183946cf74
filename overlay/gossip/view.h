/* overlay/gossip/view.h - HyParView membership of one topic. A view also owns the topic's feeds and publisher.
 *
 * The core and the peers must outlive the view. This header is internal to overlay/gossip.
 */
#ifndef GN_OVERLAY_GOSSIP_VIEW_H
#define GN_OVERLAY_GOSSIP_VIEW_H

#include "overlay/gossip/core.h"

struct gn_gossip_feeds;
struct gn_gossip_peers;
struct gn_gossip_publisher;
struct gn_gossip_view;

/* Creates a view, which stays idle until gn_gossip_view_schedule is called. */
GN_MUST_CHECK enum gn_err gn_gossip_view_new(struct gn_gossip_view **out, struct gn_gossip_core *core,
                                             struct gn_gossip_peers *peers, const struct gn_id *topic);
/* Sends DISCONNECT on all links and removes them. */
void gn_gossip_view_leave(struct gn_gossip_view *v);
/* Frees the view without releasing the peers of its links. Call gn_gossip_view_leave first, unless the peers are
 * also being freed. */
void gn_gossip_view_free(struct gn_gossip_view *v);

/* Publishes a message, which is a record unless `packer` is NULL. The errors are those of GN_GOSSIP_IN_PUBLISH. */
GN_MUST_CHECK enum gn_err gn_gossip_view_publish(struct gn_gossip_view *v, const struct gn_gossip_input *in);
/* Handles a frame for this topic. `bytes` is the encoded form of `f`. */
GN_MUST_CHECK enum gn_err gn_gossip_view_on_frame(struct gn_gossip_view *v, const struct gn_contact *from,
                                                  const struct gn_gossip_frame *f, struct gn_slice bytes);
/* Handles the result of a DHT search for members. */
void gn_gossip_view_members(struct gn_gossip_view *v, const struct gn_contact *members, size_t len);
/* Removes an unreachable peer from both views, and schedules its replacement. */
void gn_gossip_view_down(struct gn_gossip_view *v, const struct gn_id *peer);
/* Removes a neighbour from the active view and sends it DISCONNECT. */
void gn_gossip_view_drop(struct gn_gossip_view *v, const struct gn_id *peer);
void gn_gossip_view_net_changed(struct gn_gossip_view *v);
void gn_gossip_view_suggest(struct gn_gossip_view *v, const struct gn_contact *member);
void gn_gossip_view_set_interest(struct gn_gossip_view *v, uint64_t interest);
void gn_gossip_view_set_pace(struct gn_gossip_view *v, enum gn_gossip_pace pace);
enum gn_gossip_pace gn_gossip_view_pace(const struct gn_gossip_view *v);
/* Handles a timer of kind GN_GOSSIP_TIMER_VIEW for the view that contains it. */
void gn_gossip_view_timer(struct gn_timer *t);
/* Sets the view's timer. Must be called after any link or deadline changes. */
void gn_gossip_view_schedule(struct gn_gossip_view *v);

struct gn_gossip_feeds *gn_gossip_view_feeds(struct gn_gossip_view *v);
const struct gn_gossip_publisher *gn_gossip_view_publisher(const struct gn_gossip_view *v);
void gn_gossip_view_info(const struct gn_gossip_view *v, struct gn_gossip_topic_info *out);
struct gn_gossip_reach gn_gossip_view_reach(const struct gn_gossip_view *v, uint64_t interest);
uint64_t gn_gossip_view_outages(const struct gn_gossip_view *v);
/* Writes up to `cap` neighbours to `out`, and returns the total number of neighbours. */
size_t gn_gossip_view_neighbours(const struct gn_gossip_view *v, struct gn_gossip_neighbour *out, size_t cap);
/* Returns the number of links in use, which includes pending NEIGHBOR requests. */
size_t gn_gossip_view_links(const struct gn_gossip_view *v);
bool gn_gossip_view_is_sound(const struct gn_gossip_view *v);

#endif
