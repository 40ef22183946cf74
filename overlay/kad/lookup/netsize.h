/* overlay/kad/lookup/netsize.h - estimates the number of nodes from the distance of the 16th closest node in each
 * lookup.
 *
 * Ids are uniformly distributed, so the 16th closest node is about 16 mean gaps from the target, give or take 25%.
 * The estimate is the interquartile mean of the last 16 lookups in different regions, so up to four manipulated
 * samples have little effect. Distances are truncated to 32 bits, which is enough for ten million nodes.
 */
#ifndef GN_OVERLAY_KAD_LOOKUP_NETSIZE_H
#define GN_OVERLAY_KAD_LOOKUP_NETSIZE_H

#include <stddef.h>
#include <stdint.h>

#include "base/id.h"
#include "base/time.h"

#define GN_NETSIZE_SAMPLES 16U
/* The network size is estimated from the distance of the n-th closest node, where n is this value. A lookup that
 * finds fewer nodes has found the whole network. */
#define GN_NETSIZE_RANK 16U
#define GN_NETSIZE_TRUSTED 2U       /* Minimum number of samples before decisions are based on the estimate. */
#define GN_NETSIZE_AGE_MAX_MIN 120U /* Samples expire after this many minutes. */

struct gn_netsize_sample {
    uint32_t gap; /* Mean distance between adjacent nodes. */
    /* The first 16 bits of the lookup's target. A new sample with the same bits replaces the old sample. */
    uint16_t region;
    uint16_t at_min; /* The low 16 bits of the sample's time in minutes. */
};

struct gn_netsize {
    struct gn_netsize_sample samples[GN_NETSIZE_SAMPLES]; /* The network size samples, from oldest to newest. */
    uint8_t len;
    uint32_t gap; /* The estimated mean distance between adjacent node ids, or 0 if there is no estimate. */
};

/* The result of a completed lookup. `answered` nodes replied, and `distance` is that of the 16th closest.
 * `self_inside` is true if the local node is closer to the target than that node. */
struct gn_netsize_found {
    const struct gn_id *target;
    unsigned answered;
    uint32_t distance;
    bool self_inside;
};

void gn_netsize_add(struct gn_netsize *s, const struct gn_netsize_found *found, gn_time_us now);
/* Discards the samples from the minutes `from` to `until` that indicate fewer than `nodes` nodes. */
void gn_netsize_drop_small(struct gn_netsize *s, uint32_t nodes, uint16_t from, uint16_t until);
/* Returns the estimated number of reachable nodes including this node, or 0 if there is no estimate. */
uint32_t gn_netsize_estimate(const struct gn_netsize *s);
/* Returns true if there are enough samples, and the network is large enough, to base decisions on the estimate. */
bool gn_netsize_is_trusted(const struct gn_netsize *s);
/* Returns the distance (first 32 bits) within which `tenths` / 10 nodes are expected, or 0 if the estimate is not
 * trusted. */
uint32_t gn_netsize_reach(const struct gn_netsize *s, unsigned tenths);
/* Returns true if the sorted distances are improbably small for random ids. About one in 10,000 honest lookups is a
 * false positive. Returns false if the size estimate is not trusted. The test follows arXiv 2307.12212, but uses the
 * probability of the k-th distance instead of a divergence between distributions. */
bool gn_netsize_is_crowded(const struct gn_netsize *s, const uint32_t *distance, size_t len);

#endif
