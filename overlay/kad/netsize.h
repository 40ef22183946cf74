/* overlay/kad/netsize.h - how many nodes are there? From how near the nearest 16 of each lookup were.
 *
 * Life: embedded in struct gn_kad. Threads: one owner. Purity: pure, integers only.
 *
 * Ids are random, so the distance of the 16th nearest node is 16 mean gaps between nodes, give or take a quarter. The
 * last 16 lookups in different regions are kept and the middle half of them averaged: four that are falsified (by nodes
 * with chosen ids around a key, nodes that hide others) change little. Distances are the first 32 bits, which is enough
 * for ten million nodes.
 */
#ifndef GN_OVERLAY_KAD_NETSIZE_H
#define GN_OVERLAY_KAD_NETSIZE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/id.h"
#include "base/time.h"

#define GN_NETSIZE_SAMPLES 16U
#define GN_NETSIZE_RANK 16U         /* a lookup that found fewer has found all */
#define GN_NETSIZE_TRUSTED 2U       /* with fewer samples nothing is decided by the estimate */
#define GN_NETSIZE_AGE_MAX_MIN 120U /* an older sample no longer counts */

struct gn_netsize_sample {
    uint32_t gap;    /* mean distance from one node to the next */
    uint16_t region; /* first bits of the target: a second lookup there replaces the first */
    uint16_t at_min; /* low bits of the time */
};

struct gn_netsize {
    struct gn_netsize_sample samples[GN_NETSIZE_SAMPLES]; /* oldest first */
    uint8_t len;
    uint32_t gap; /* the estimate; 0: none */
};

/* What a lookup that went to its end has found: `answered` nodes, the 16th (if there are so many) this far away, and
 * `self_inside`: we are nearer than that one ourselves. */
struct gn_netsize_found {
    const struct gn_id *target;
    unsigned answered;
    uint32_t distance;
    bool self_inside;
};

void gn_netsize_add(struct gn_netsize *s, const struct gn_netsize_found *found, gn_time_us now);
/* Drops the samples of the minutes `from` to `until` that say fewer than `nodes`. */
void gn_netsize_drop_small(struct gn_netsize *s, uint32_t nodes, uint16_t from, uint16_t until);
/* The number of nodes that answer, ours included; 0: nothing is known yet. */
uint32_t gn_netsize_estimate(const struct gn_netsize *s);
/* There are enough samples to decide by them, and enough nodes for it to matter. */
bool gn_netsize_is_trusted(const struct gn_netsize *s);
/* The distance (first 32 bits) within which `nodes` are expected, in tenths of a node; 0: the estimate is not to be
 * trusted. */
uint32_t gn_netsize_reach(const struct gn_netsize *s, unsigned tenths);
/* Are these distances, nearest first, nearer than chance allows? For random ids true once in some ten thousand lookups.
 * After arXiv 2307.12212, with the likelihood of the k-th distance in place of a divergence of distributions. False:
 * also when the estimate is not to be trusted. */
bool gn_netsize_is_crowded(const struct gn_netsize *s, const uint32_t *distance, size_t len);

#endif
