/* cli/shared_peer.h - runs an embedded peer for as long as any process uses its data folder.
 *
 * The Python package starts `ghostnet --shared-peer DATA_DIR GATE`, where GATE is the number of a descriptor that holds
 * the gate. Steps 1 and 2 of cli/child_peer.h follow. The processes coordinate through flock(2) on three files in the
 * data folder, so the kernel notices when a process has ended:
 *
 *   .shared-gate   A process holds the exclusive lock while it examines or changes the other two files. A starting node
 *                  inherits that lock, and keeps it until the node serves its API.
 *   .shared-users  Each user holds a shared lock, and updates the file's modification time when it opens the peer. The
 *                  file describes the users' options, which only the package reads.
 *   .shared-node   The node holds the exclusive lock until it exits. The file contains the node's version, which the
 *                  package writes before the start. An empty file means that the node is stopping, and a process that
 *                  has found no users may truncate the file to stop the node.
 *
 * A peer that attaches to a node of `ghostnet run` creates the gate, and then the empty file .shared-service. In such a
 * folder, `ghostnet run` replaces a shared node, which a new peer has started while the service was stopped.
 *
 * Different releases of the package can use one folder during an upgrade, so these rules must stay compatible.
 */
#ifndef GN_CLI_SHARED_PEER_H
#define GN_CLI_SHARED_PEER_H

struct gn_cli;

/* Continues in a new process, which runs the peer until it has had no users for three seconds. Returns the exit code in
 * both processes. */
int gn_cli_shared_peer_run(const char *data_dir, const char *gate_number);

/* If the folder has .shared-service, takes the gate and stops a shared node. Waits up to 30 seconds for both. Returns
 * the gate's descriptor, which keeps peers from starting a node until the caller closes it, or -1. */
int gn_cli_shared_peer_evict(const struct gn_cli *cli);
/* Returns true if a shared node is running in the folder. */
bool gn_cli_shared_peer_is_running(const char *data_dir);

#endif
