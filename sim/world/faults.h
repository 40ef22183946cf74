/* sim/world/faults.h - the actions that build the topology, and that disturb machines and networks. */
#ifndef GN_SIM_WORLD_FAULTS_H
#define GN_SIM_WORLD_FAULTS_H

#include "sim/world/client.h"
#include "sim/world/nodes.h"
#include "sim/world/users.h"

extern const struct verb fault_verbs[];

/* Borrows `users`, a list that ends with NULL. The users are notified of starts and restores. */
void faults_init(const struct users *const *users);
/* Ends the outages, the split, the packet loss and the faults of disks, corrects slow clocks, starts every node that
 * has ever run, and corrects bootstrap settings that lead nowhere. Addresses, address families and MTUs stay as they
 * are. */
void faults_heal(void);
/* These two functions start a node and kill a node. Both count as faults. */
void faults_start(unsigned node);
void faults_crash(unsigned node);
/* Restores the backup of the node `from` on the machine of `node`, which keeps its own identity. Returns false unless
 * both nodes have a backup. */
bool faults_restore(unsigned node, unsigned from);
/* Starts an orderly shutdown of the node, which counts as a fault. */
void faults_stop(unsigned node);
/* Returns false if the seed node is down, or if a fault obstructs a running node. Otherwise runs the world until
 * `duration` has passed since the last fault. The stop of a node does not count as a fault here. */
bool faults_await_calm(gn_time_us duration);
/* Returns the time of the most recent action of this module. */
gn_time_us faults_latest(void);
/* Returns the time at which the node's addresses, its router's address or its MTU last changed. */
gn_time_us faults_path_changed_at(unsigned node);
/* Returns true if the node is running, and nothing but an MTU obstructs its uplink. */
bool faults_leave_alone(unsigned node);
/* Returns true if the node is running, and nothing but an MTU obstructs its path to the seed node. */
bool faults_spare(unsigned node);

#endif
