/* cli/swarm/nodes.h - starts, queries and stops the nodes of a swarm, which outlive the command that started them.
 *
 * A function that returns an exit code has already printed the error if the code is not GN_EXIT_DONE.
 */
#ifndef GN_CLI_SWARM_NODES_H
#define GN_CLI_SWARM_NODES_H

#include <jansson.h>

#include "base/time.h"
#include "cli/demo/process.h"
#include "cli/swarm/folder.h"

/* Checks that the machine's memory, disk, process and descriptor limits allow `count` nodes. Returns an exit code. */
int gn_swarm_nodes_check_limits(const struct gn_swarm_folder *f, unsigned count);
/* Starts the listed nodes and waits until they have joined through `contacts`. If `is_first_on_side` is true, none of
 * the contacts is reachable, so the first listed node is added to `contacts`, which must not be full. Returns an exit
 * code, which is GN_EXIT_INTERRUPTED after SIGINT or SIGTERM. After an error, the nodes that had already joined keep
 * running. */
int gn_swarm_nodes_start(const struct gn_swarm_folder *f, struct gn_process_contacts *contacts, const unsigned *nodes,
                         unsigned count, bool is_first_on_side);
/* Sends `signal` to the listed nodes and waits until they have exited. A node that is still running after ten seconds
 * is killed. Returns an exit code. */
int gn_swarm_nodes_stop(const struct gn_swarm_folder *f, const unsigned *nodes, unsigned count, int signal);
/* Returns a new JSON object with the node's number, state, pid, id, address and peers, or NULL if memory runs
 * out. The state is "running", "unresponsive" or "stopped". */
json_t *gn_swarm_nodes_describe(const struct gn_swarm_folder *f, unsigned node);

#endif
