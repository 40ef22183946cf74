/* overlay/kad/lookup/growth.h - detects that the network has grown so fast that values are no longer on the closest
 * nodes.
 *
 * A value is stored on the nodes that were closest to its key at the time of the write. If the network then
 * quadruples, most of the closest nodes are new, and key transfer (key_transfer.h) between them finds nothing. The
 * node therefore republishes its own records. If the network was so small that every node stored everything, the
 * node also replicates the records that it stores for others.
 *
 * For a while after such growth, and after its own start, a node widens a lookup that finds no value.
 */
#ifndef GN_OVERLAY_KAD_LOOKUP_GROWTH_H
#define GN_OVERLAY_KAD_LOOKUP_GROWTH_H

#include <stdint.h>

#define GN_GROWTH_TIMES 4U
#define GN_GROWTH_WITHIN_S 300U
#define GN_GROWTH_RECENT_S 600U
#define GN_GROWTH_EARLY_MIN 2U

struct gn_kad;

struct gn_growth {
    uint32_t nodes; /* Estimated number of nodes at time `at_s`, or 0 before the first estimate. */
    uint32_t at_s;  /* Time of the estimate in `nodes`. */
    /* Until this time, recent growth of the network may have left values on nodes that are no longer the closest to
     * their keys. */
    uint32_t until_s;
    uint16_t began_min; /* Start time of this node, in minutes. */
};

void gn_growth_init(struct gn_kad *k);
/* Estimates the network size again. If the network has grown rapidly, notifies the publisher and returns true. */
bool gn_growth_check(struct gn_kad *k);
/* Returns true if the network grew rapidly, or this node started, within the last ten minutes. */
bool gn_growth_is_recent(const struct gn_kad *k);

/* Discards the network size samples from this node's first minutes that are below half of the current estimate.
 * Nodes that start together see a small network at first. Later samples are kept, so that a Sybil cluster around
 * this node cannot erase them. */
void gn_growth_outgrow_size(struct gn_kad *k);
/* Discards the size estimate if departures have left fewer than half as many nodes, or so few that the table
 * counts them exactly. With the old estimate, key transfers would cover too few keys, and peers would seem missing. */
void gn_growth_note_departure(struct gn_kad *k);

/* Returns the distance (first 32 bits) within which `tenths` / 10 nodes are expected, or 0 if the network has at
 * most k nodes. It is less accurate than gn_netsize_reach, but is available from the start. */
uint32_t gn_growth_reach(const struct gn_kad *k, unsigned tenths);

#endif
