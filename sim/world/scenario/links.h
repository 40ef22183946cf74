/* sim/world/scenario/links.h - carries packets between sites as a scenario's [network], [regions] and [partition]
 * describe.
 *
 * Machine N is alone at site N. It has the same location as node N of the DHT simulator. The groups of a partition have
 * equal sizes, so that none is empty in a small network.
 */
#ifndef GN_SIM_WORLD_SCENARIO_LINKS_H
#define GN_SIM_WORLD_SCENARIO_LINKS_H

#include "sim/run/plan.h"
#include "sim/testbed/latency.h"

/* Borrows `matrix`. */
void links_init(const struct gn_plan_head *head, const struct gn_latency_matrix *matrix);
/* Executes an entry that starts or ends a partition. */
void links_partition(const struct gn_plan_entry *e);
/* Starts or ends the isolation of a group from all other sites. Does nothing if there is no such group. */
void links_isolate_group(uint32_t group, bool begins);
/* Returns true if a site is not cut off, and has a good link as gn_testbed_net_is_good defines it. */
bool links_are_good(unsigned site);
/* Drops all packets from and to a site until the time `until`, whatever the partition is. */
void links_isolate(unsigned site, gn_time_us until);
/* Returns true during a partition, and while a group is cut off. */
bool links_are_partitioned(void);
/* Returns the bytes that all sites have sent, including the IP and UDP headers. */
uint64_t links_bytes(void);

#endif
