/* sim/testbed/groups.h - network partitions: which group of nodes can reach which other group, and when.
 *
 * A zeroed struct gn_groups means that there is no partition.
 */
#ifndef GN_SIM_TESTBED_GROUPS_H
#define GN_SIM_TESTBED_GROUPS_H

#include <stdint.h>

#include "base/time.h"

#define GN_GROUPS_MAX 8U

struct gn_groups {
    bool regions;  /* If true, the groups are the regions of sim/testbed/regions.h instead of random sets of nodes. */
    uint8_t count; /* Number of groups, 2 to GN_GROUPS_MAX, or 0 if there is no partition. */
    /* Bit `to` of shut[from] is set if packets from group `from` to group `to` are dropped. */
    uint8_t shut[GN_GROUPS_MAX];
    /* Bit `to` of clogged[from] is set if packets in that direction are delayed by `clog_us`. */
    uint8_t clogged[GN_GROUPS_MAX];
    uint32_t clog_us;
    /* For a flapping partition, how long it stays on and then off, in turn. With 0 the partition stays on. */
    uint32_t flap_us;
    gn_time_us since;
};

enum gn_groups_kind {
    GN_GROUPS_ISLANDS,  /* No group can reach any other group. */
    GN_GROUPS_ONE_WAY,  /* Group 0 receives packets from the other groups, but cannot send to them. */
    GN_GROUPS_FLAPPING, /* The groups are alternately isolated and connected, for `time_us` each. */
    GN_GROUPS_CLOGGED,  /* Packets between groups are delayed by `time_us`. */
    GN_GROUPS_CHAIN,    /* Each group can reach only the groups with adjacent numbers. */
    GN_GROUPS_KINDS,
};

/* Initializes a partition with 2 to GN_GROUPS_MAX groups. `time_us` must be positive for a flapping or clogged
 * partition. */
void gn_groups_make(struct gn_groups *g, enum gn_groups_kind kind, unsigned count, uint32_t time_us, gn_time_us now);
/* gn_groups_sever disconnects region `one` from region `other` in both directions, or from all other nodes if
 * `other` is GN_GROUPS_ALL. Region numbers must be less than GN_GROUPS_MAX - 1. */
#define GN_GROUPS_ALL UINT32_MAX
void gn_groups_sever(struct gn_groups *g, uint32_t one, uint32_t other, gn_time_us now);
/* Returns a node's group, given a random number that is fixed for that node. */
static inline unsigned gn_groups_of(const struct gn_groups *g, uint64_t draw)
{
    return (unsigned)(draw % (g->count > 0 ? g->count : 1U));
}
/* Returns true if a packet sent now from group `from` to group `to` is dropped. */
bool gn_groups_is_shut(const struct gn_groups *g, unsigned from, unsigned to, gn_time_us now);
/* Returns the extra delay of a packet sent now from group `from` to group `to`. */
gn_time_us gn_groups_delay(const struct gn_groups *g, unsigned from, unsigned to, gn_time_us now);

#endif
