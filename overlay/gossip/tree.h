/* overlay/gossip/tree.h - broadcast in one topic: at once along a tree, announced to all others, asked for when the
 * tree fails (Plumtree).
 *
 * Life: gn_gossip_tree_new .. gn_gossip_tree_free; borrows what it is given. Threads, Purity: as
 * overlay/gossip/gossip.h. For overlay/gossip alone. A link is named by its number below GN_GOSSIP_LINKS; view.c says
 * which peer is there.
 */
#ifndef GN_OVERLAY_GOSSIP_TREE_H
#define GN_OVERLAY_GOSSIP_TREE_H

#include "overlay/gossip/peer.h"

struct gn_gossip_tree;

/* Sets `timer`, which the owner answers with gn_gossip_tree_timer and then gn_gossip_tree_pass_gaps. */
GN_MUST_CHECK enum gn_err gn_gossip_tree_new(struct gn_gossip_tree **out, struct gn_gossip_core *core,
                                             struct gn_gossip_peers *peers, struct gn_timer *timer,
                                             const struct gn_id *topic);
void gn_gossip_tree_free(struct gn_gossip_tree *t);

/* A neighbour has come. It gets new messages at once until it or we find that others are quicker. */
void gn_gossip_tree_add(struct gn_gossip_tree *t, unsigned link, struct gn_gossip_peer *peer);
/* The first neighbour is there: it gets what was published before. */
void gn_gossip_tree_begin(struct gn_gossip_tree *t);
/* Nothing that this link said or was told counts any more: another peer may come there. Also for a link that was only
 * asked. */
void gn_gossip_tree_remove(struct gn_gossip_tree *t, unsigned link);

/* The neighbour's stream accepts data again. Sends the cached messages that were held back. */
void gn_gossip_tree_writable(struct gn_gossip_tree *t, unsigned link);

/* As GN_GOSSIP_IN_PUBLISH. */
GN_MUST_CHECK enum gn_err gn_gossip_tree_publish(struct gn_gossip_tree *t, struct gn_slice data);
/* A MESSAGE, `frame` as it came. `fresh`: nobody had sent it before. AUTH: its signature is wrong, which only the
 * neighbour that sent it can have made so. */
GN_MUST_CHECK enum gn_err gn_gossip_tree_on_message(struct gn_gossip_tree *t, unsigned link,
                                                    const struct gn_gossip_frame *f, struct gn_slice frame,
                                                    bool *fresh);
void gn_gossip_tree_on_ihave(struct gn_gossip_tree *t, unsigned link, const struct gn_gossip_frame *f);
void gn_gossip_tree_on_graft(struct gn_gossip_tree *t, unsigned link, const struct gn_gossip_frame *f);
void gn_gossip_tree_on_prune(struct gn_gossip_tree *t, unsigned link);
void gn_gossip_tree_on_window(struct gn_gossip_tree *t, unsigned link, const struct gn_gossip_frame *f);

/* Announces and asks for what is due. Returns the links that announced a message and did not send it, a bit each. */
GN_MUST_CHECK uint16_t gn_gossip_tree_timer(struct gn_gossip_tree *t);
/* Delivers what waited too long for earlier messages, and sets the timer anew. */
void gn_gossip_tree_skip_gaps(struct gn_gossip_tree *t);

/* Fills the sums of what we have, for a neighbour to compare with its own. */
void gn_gossip_tree_window(const struct gn_gossip_tree *t, struct gn_gossip_window *out);
/* Announces to a neighbour what it may not have. `all`: of the minute that runs, too. */
void gn_gossip_tree_compare(struct gn_gossip_tree *t, unsigned link, const struct gn_gossip_window *w, bool all);
/* Asks a neighbour whether it has the same messages; GN_GOSSIP_LINKS: there is none, old messages are forgotten. */
void gn_gossip_tree_check(struct gn_gossip_tree *t, unsigned link);

/* Messages go there at once. */
bool gn_gossip_tree_is_eager(const struct gn_gossip_tree *t, unsigned link);
/* Fills all that is about messages. */
void gn_gossip_tree_info(const struct gn_gossip_tree *t, struct gn_gossip_topic_info *out);
/* The peer that the tree takes for a neighbour at this link; NULL: none. */
const struct gn_gossip_peer *gn_gossip_tree_peer(const struct gn_gossip_tree *t, unsigned link);
bool gn_gossip_tree_is_sound(const struct gn_gossip_tree *t);

#endif
