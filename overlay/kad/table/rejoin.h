/* overlay/kad/table/rejoin.h - heals network partitions by contacting lost peers and seeds (lost_peers.h).
 *
 * A node pings one lost peer every minute. Every few minutes it checks a seed that is not in its routing table, and
 * it also checks a lost peer that returns. A check is one FIND_NODE for the node's own id, with marks for the
 * neighbours that it knows.
 *
 * A peer in the same network returns hardly any unknown neighbours. A peer from the other side of a partition
 * returns many. The node then looks up its own id, which introduces it to the other side and triggers checks there.
 * Two sides merge within a minute or two, at the cost of one join per node.
 */
#ifndef GN_OVERLAY_KAD_TABLE_REJOIN_H
#define GN_OVERLAY_KAD_TABLE_REJOIN_H

struct gn_kad;

/* Starts bootstrapping again if no contact is live. Must be called periodically. */
void gn_rejoin_watch(struct gn_kad *k);
/* Schedules a check whether any contact is still reachable after a network change. */
void gn_rejoin_net_changed(struct gn_kad *k);
/* Handles GN_ALARM_BOOTSTRAP. */
void gn_rejoin_alarm(struct gn_kad *k);

#endif
