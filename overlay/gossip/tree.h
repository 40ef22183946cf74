/* overlay/gossip/tree.h - Plumtree broadcast in one topic: eager push along a tree, IHAVE on the other links, and
 * GRAFT for repair.
 *
 * A link is identified by an index below GN_GOSSIP_LINKS, and view.c assigns the peers to the links. The arguments
 * of gn_gossip_tree_new must outlive the tree. This header is internal to overlay/gossip.
 */
#ifndef GN_OVERLAY_GOSSIP_TREE_H
#define GN_OVERLAY_GOSSIP_TREE_H

#include "overlay/gossip/peer.h"

struct gn_gossip_tree;

/* Creates a tree. When `timer` fires, the owner must call gn_gossip_tree_timer and then gn_gossip_tree_skip_gaps. */
GN_MUST_CHECK enum gn_err gn_gossip_tree_new(struct gn_gossip_tree **out, struct gn_gossip_core *core,
                                             struct gn_gossip_peers *peers, struct gn_timer *timer,
                                             const struct gn_id *topic);
void gn_gossip_tree_free(struct gn_gossip_tree *t);

/* Adds a neighbour. Its link uses eager push until either side prunes it. */
void gn_gossip_tree_add(struct gn_gossip_tree *t, unsigned link, struct gn_gossip_peer *peer);
/* Sends the first neighbour the recent messages that were published while there was no neighbour. If `peer` is the
 * previous neighbour and has returned in time, it receives all of them. */
void gn_gossip_tree_begin(struct gn_gossip_tree *t, const struct gn_id *peer);
/* Clears all state of a link, so that another peer can reuse the index. The link need not have become a neighbour. */
void gn_gossip_tree_remove(struct gn_gossip_tree *t, unsigned link);
/* Records that a former neighbour has left the topic, so that publishing does not wait for its return. */
void gn_gossip_tree_on_left(struct gn_gossip_tree *t, const struct gn_id *peer);

/* The neighbour's stream accepts data again. Sends the cached messages that were held back. */
void gn_gossip_tree_writable(struct gn_gossip_tree *t, unsigned link);

/* Publishes a message. The errors are those of GN_GOSSIP_IN_PUBLISH. */
GN_MUST_CHECK enum gn_err gn_gossip_tree_publish(struct gn_gossip_tree *t, struct gn_slice data);
/* Handles a MESSAGE frame, whose encoded form is `frame`. Sets `fresh` if the message is new. Returns GN_E_AUTH for
 * an invalid signature, which is the neighbour's fault because every node verifies before forwarding. */
GN_MUST_CHECK enum gn_err gn_gossip_tree_on_message(struct gn_gossip_tree *t, unsigned link,
                                                    const struct gn_gossip_frame *f, struct gn_slice frame,
                                                    bool *fresh);
/* Handles a MESSAGE frame that its publisher sent although it is no longer a neighbour. Returns GN_E_AUTH for an
 * invalid signature. */
GN_MUST_CHECK enum gn_err gn_gossip_tree_on_direct(struct gn_gossip_tree *t, const struct gn_gossip_frame *f,
                                                   struct gn_slice frame);
void gn_gossip_tree_on_ihave(struct gn_gossip_tree *t, unsigned link, const struct gn_gossip_frame *f);
void gn_gossip_tree_on_graft(struct gn_gossip_tree *t, unsigned link, const struct gn_gossip_frame *f);
void gn_gossip_tree_on_prune(struct gn_gossip_tree *t, unsigned link);
void gn_gossip_tree_on_window(struct gn_gossip_tree *t, unsigned link, const struct gn_gossip_frame *f);

/* Sends the IHAVE and GRAFT frames that are due. Returns a bit mask of the links that announced a message but did
 * not send it on request. */
GN_MUST_CHECK uint16_t gn_gossip_tree_timer(struct gn_gossip_tree *t);
/* Delivers the messages that have waited too long for earlier messages, and reschedules the timer. */
void gn_gossip_tree_skip_gaps(struct gn_gossip_tree *t);

/* Fills `out` with one checksum per minute of the message ids seen, which a neighbour compares with its own. */
void gn_gossip_tree_window(const struct gn_gossip_tree *t, struct gn_gossip_window *out);
/* Starts the exchange of missed messages with a new neighbour, whose checksums are `w`. */
void gn_gossip_tree_catch_up(struct gn_gossip_tree *t, unsigned link, const struct gn_gossip_window *w);
/* Expires old messages, and starts comparing recent messages with the neighbour on `link`. Pass GN_GOSSIP_LINKS if
 * there is no neighbour. */
void gn_gossip_tree_check(struct gn_gossip_tree *t, unsigned link);

/* Returns true if the link uses eager push. */
bool gn_gossip_tree_is_eager(const struct gn_gossip_tree *t, unsigned link);
/* Sets the message and cache statistics in `out`. */
void gn_gossip_tree_info(const struct gn_gossip_tree *t, struct gn_gossip_topic_info *out);
/* Returns the neighbour on a link, or NULL if there is none. */
const struct gn_gossip_peer *gn_gossip_tree_peer(const struct gn_gossip_tree *t, unsigned link);
bool gn_gossip_tree_is_sound(const struct gn_gossip_tree *t);

#endif
