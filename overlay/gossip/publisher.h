/* overlay/gossip/publisher.h - batches and signs this node's messages in one topic, and appends them to its feed.
 *
 * This header is internal to overlay/gossip.
 */
#ifndef GN_OVERLAY_GOSSIP_PUBLISHER_H
#define GN_OVERLAY_GOSSIP_PUBLISHER_H

#include "base/ratelimit.h"
#include "overlay/gossip/batch.h"
#include "overlay/gossip/feeds.h"

/* The owner only reads `batch.count`. */
struct gn_gossip_publisher {
    struct gn_gossip_feeds *feeds;
    uint32_t session;
    gn_time_us published_at;
    gn_time_us settle_after;      /* No dispute ends a session before this time. */
    struct gn_gossip_batch batch; /* The accepted posts that are not signed yet. */
    struct gn_timer timer;
    struct gn_ratelimit short_batches;
};

/* `feeds` must outlive the publisher. */
void gn_gossip_publisher_init(struct gn_gossip_publisher *p, struct gn_gossip_feeds *feeds);
void gn_gossip_publisher_fini(struct gn_gossip_publisher *p);
/* Publishes the message of an input, with the errors of GN_GOSSIP_IN_PUBLISH. Without `may_batch`, the message gets a
 * frame of its own. */
enum gn_err gn_gossip_publisher_publish(struct gn_gossip_publisher *p, const struct gn_gossip_input *in,
                                        bool may_batch);
/* Publishes the open batch. Must be called when `timer` fires. After GN_E_NO_MEMORY, the timer tries again. */
enum gn_err gn_gossip_publisher_close_batch(struct gn_gossip_publisher *p);
/* Starts a new session if neighbours have contradicted the current one. Must be called after a neighbour's greeting or
 * notes, and after the end of a link. */
void gn_gossip_publisher_settle_dispute(struct gn_gossip_publisher *p);
/* Implements gn_gossip_count_unacknowledged. GN_GOSSIP_NO_LINK selects the posts that no neighbour has acknowledged. */
uint64_t gn_gossip_publisher_count_unacknowledged(const struct gn_gossip_publisher *p, unsigned link);

#endif
