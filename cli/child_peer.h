/* cli/child_peer.h - runs an embedded peer for a parent process that cannot load libghostnet.
 *
 * The Python wheel starts `ghostnet --child-peer DATA_DIR` with a stream socket as standard input. The protocol is
 * private, because the wheel contains both sides:
 *
 * 1. The options of gn_peer_config are in the variables GHOSTNET_PEER_OPTION0, GHOSTNET_PEER_OPTION1 and so on,
 *    because other users could read arguments.
 * 2. The child sends the name of gn_peer_new's result, a space and the error message, and shuts down its sending side.
 * 3. The parent sends one byte to close the peer.
 *
 * If the parent exits or closes the socket instead, the child exits immediately, as a peer inside the parent would.
 */
#ifndef GN_CLI_CHILD_PEER_H
#define GN_CLI_CHILD_PEER_H

struct gn_peer;

/* Ignores the signals that would end the process, opens the peer, and performs steps 1 and 2. Returns NULL if the peer
 * has not started. */
struct gn_peer *gn_cli_child_peer_open(const char *data_dir);
/* Runs the peer until the parent closes it, and returns the exit code. */
int gn_cli_child_peer_run(const char *data_dir);

#endif
