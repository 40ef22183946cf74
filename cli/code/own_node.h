/* cli/code/own_node.h - the identity and the peer names of the user's node, whether or not the node is running.
 *
 * The functions return an exit code, and have printed the error.
 */
#ifndef GN_CLI_CODE_OWN_NODE_H
#define GN_CLI_CODE_OWN_NODE_H

#include "cli/commands/common/cmd.h"
#include "node/names/names.h"
#include "overlay/sodium_crypto.h"

/* Reads the node's key pair, and creates the data folder and the identity if they do not exist. */
int gn_own_node_identity(struct gn_sodium_identity *out, const struct gn_cli *cli);
/* Gives `peer` the local name `wanted`, with a number appended if that name is taken. A peer that has a name keeps it.
 * Writes the resulting name to `out`. */
int gn_own_node_name_peer(char out[GN_API_NAME_MAX + 1U], struct gn_cli *cli, const struct gn_config *config,
                          const struct gn_id *peer, const char *wanted);
/* Restarts the running node, and waits until it responds again. */
int gn_own_node_restart(struct gn_cli *cli);
/* Waits until a node responds that has started after the time `began` of gn_os_clock_now. */
int gn_own_node_await_restart(struct gn_cli *cli, gn_time_us began);

#endif
