/* overlay/gossip/backlog.h - shares a threshold among the topics that have a backlog.
 *
 * A backlog is the cost of the frames that a topic must keep, because they have yet to be sent or delivered. One topic
 * may use a whole threshold. The topics share one budget, so several topics must share the threshold too. This header
 * is internal to overlay/gossip.
 */
#ifndef GN_OVERLAY_GOSSIP_BACKLOG_H
#define GN_OVERLAY_GOSSIP_BACKLOG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The backlogs of one kind in all topics. A zeroed struct has none. */
struct gn_gossip_backlogs {
    uint64_t cost;
    size_t topics; /* The topics whose backlog is not 0. */
};

/* Replaces the backlog of one topic, which that topic keeps in `*backlog`. */
void gn_gossip_backlog_set(struct gn_gossip_backlogs *all, uint64_t *backlog, uint64_t cost);
/* Returns true if all backlogs together exceed `threshold`, and `backlog` exceeds an equal share of a quarter
 * of it. */
bool gn_gossip_backlog_exceeds_share(const struct gn_gossip_backlogs *all, uint64_t backlog, uint64_t threshold);

#endif
