/* base/fair_pool.h - chooses the place that an overfull pool takes away, so that no holder can crowd out the others.
 *
 * The caller lists the occupied places and the requested place, which has the highest rank. A holder then loses a place
 * only to a holder that has at least two places fewer, so two holders never take places from each other in turn.
 */
#ifndef GN_BASE_FAIR_POOL_H
#define GN_BASE_FAIR_POOL_H

#include <stddef.h>
#include <stdint.h>

struct gn_fair_place {
    uint64_t holder; /* Identifies a party that an attacker cannot multiply cheaply, such as a subnet or a space. */
    uint64_t size;   /* The place's share of the pool, which is 1 if all places are equal. */
    uint64_t rank;   /* A holder loses its place with the highest rank first. All ranks must differ. */
    void *item;
};

/* Returns the `item` of the highest-ranking place of the holder with the largest total size. If several holders are
 * equally large, the highest rank decides. Reorders `places`. `len` must not be 0. */
void *gn_fair_pool_choose(struct gn_fair_place *places, size_t len);

#endif
