/* overlay/kad/table/peer_lifetime.h - estimates how long peers stay in the network.
 *
 * Each query to a known peer is a sample: after some idle time, the peer either replies or has left. With
 * exponentially distributed sessions, the mean lifetime is the observed time divided by the number of departures.
 * The median is ln 2 times the mean. A zeroed structure is ready for use.
 */
#ifndef GN_OVERLAY_KAD_TABLE_PEER_LIFETIME_H
#define GN_OVERLAY_KAD_TABLE_PEER_LIFETIME_H

#include <stdint.h>

struct gn_lifetime {
    /* Total time in seconds for which peers were observed. For a peer that left, the time since its last reply
     * counts half. */
    uint32_t seen_s;
    uint32_t gone;
};

/* Adds a sample for a peer that was queried after `silent_s` idle seconds. `gone` is true if the peer did not reply. */
void gn_lifetime_note(struct gn_lifetime *l, uint32_t silent_s, bool gone);
/* Returns the estimated mean lifetime in seconds. The estimate keeps growing while no peer leaves. */
uint32_t gn_lifetime_mean_s(const struct gn_lifetime *l);
/* Returns the estimated median lifetime in seconds, or UINT32_MAX if too few peers have left. */
uint32_t gn_lifetime_half_s(const struct gn_lifetime *l);

#endif
