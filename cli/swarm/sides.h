/* cli/swarm/sides.h - reads and changes the sides of a swarm's nodes (node/system/os_swarm_sides.h).
 *
 * These functions need no lock on the swarm. A function that returns an exit code has already printed the error if the
 * code is not GN_EXIT_DONE.
 */
#ifndef GN_CLI_SWARM_SIDES_H
#define GN_CLI_SWARM_SIDES_H

#include "cli/swarm/folder.h"
#include "node/system/os_swarm_sides.h"

/* Fills `out` with the side of each node. Returns an exit code. */
int gn_swarm_sides_read(uint8_t out[GN_SWARM_SIDES_NODES], const struct gn_swarm_folder *f);
/* Creates the file if necessary, and clears the ports of the listed nodes, which must not be running. Stores the mapped
 * file in *out, which the caller unmaps. Returns an exit code. */
int gn_swarm_sides_prepare(struct gn_swarm_sides **out, const struct gn_swarm_folder *f, const unsigned *nodes,
                           unsigned count);
/* Makes the calling process, which is about to execute the node `node`, obey the file. Returns false on failure. */
bool gn_swarm_sides_enrol(struct gn_swarm_sides *file, const struct gn_swarm_folder *f, unsigned node);
/* Moves the nodes whose element of `is_listed` is true to a new side, and stores that side. Returns an exit code. */
int gn_swarm_sides_cut(const struct gn_swarm_folder *f, unsigned *side, const bool is_listed[GN_SWARM_SIDES_NODES]);
/* Moves all nodes to side 0, and stores the number of nodes that were on other sides. Returns an exit code. */
int gn_swarm_sides_heal(const struct gn_swarm_folder *f, unsigned *moved);

#endif
