/* overlay/gossip/flow.h - decides when this node may publish in a topic, and which rate it requests of other
 * publishers.
 *
 * A backlog is the cost of the log from a frame that must be kept. The topics share one budget, so they also share the
 * thresholds for their backlogs. See docs/protocol/topics.md, "Congestion". This header is internal to overlay/gossip.
 */
#ifndef GN_OVERLAY_GOSSIP_FLOW_H
#define GN_OVERLAY_GOSSIP_FLOW_H

#include "overlay/gossip/sender.h"
#include "overlay/gossip/throttle.h"

/* The owner sets the first three fields before gn_gossip_flow_init, and only reads `requested_rate`. */
struct gn_gossip_flow {
    struct gn_gossip_core *core;
    struct gn_gossip_history *history;
    struct gn_gossip_sender *senders[GN_GOSSIP_LINKS]; /* The sender of an unused link has no `peer`. */

    /* The first own frame after the latest one that a neighbour was sent. No other node has the own frames from here
     * on. */
    struct gn_gossip_cursor first_unsent;
    uint64_t unsent, awaited; /* This topic's parts of the core's backlogs with the same names. */
    /* The end of the log and `unsent`, at the last message that was published within the topic's share. */
    uint64_t fitting_end, fitting_unsent;
    struct gn_gossip_throttle trickle;

    gn_time_us check_at;     /* The time at which `requested_rate` is computed again, or GN_TIME_NEVER. */
    uint32_t requested_rate; /* The rate that this node requests for its neighbours, or GN_GOSSIP_RATE_ANY. */
    uint32_t limit;          /* The rate of this node's posts, which recovers from the time `limit_at` on. */
    gn_time_us limit_at;
    struct gn_gossip_throttle posts;
};

void gn_gossip_flow_init(struct gn_gossip_flow *f);
void gn_gossip_flow_fini(struct gn_gossip_flow *f);
/* Records that the first neighbour is sent the log from the frame `first`, which may be NULL. */
void gn_gossip_flow_rewind(struct gn_gossip_flow *f, struct gn_gossip_kept *first);
/* Measures the backlogs. Must be called after the log or a sender has changed. Returns the time at which
 * gn_gossip_flow_timer must be called, or GN_TIME_NEVER. */
gn_time_us gn_gossip_flow_update(struct gn_gossip_flow *f);
void gn_gossip_flow_timer(struct gn_gossip_flow *f);

/* Returns true if publishing should wait for a neighbour that is behind, or for the unsent own frames. */
bool gn_gossip_flow_must_wait(struct gn_gossip_flow *f);
/* Returns the current limit for this node's posts. `reported` is the least rate that any member requests. */
uint32_t gn_gossip_flow_limit(const struct gn_gossip_flow *f, uint32_t reported);
/* Returns true if a post would exceed that limit. */
bool gn_gossip_flow_exceeds_limit(struct gn_gossip_flow *f, uint32_t reported);
void gn_gossip_flow_on_published(struct gn_gossip_flow *f, size_t len, bool is_post);

/* Returns true if the frame `m` of the log belongs to a backlog, and should be evicted only as a last resort. */
bool gn_gossip_flow_spares(const struct gn_gossip_flow *f, const struct gn_gossip_kept *m);

#endif
