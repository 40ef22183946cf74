/* cli/commands/replicas.h - the actions of `kv space` that concern the sync state of a replica.
 *
 * Each function finds the space's id in cli->args[1], and returns an exit code.
 */
#ifndef GN_CLI_COMMANDS_REPLICAS_H
#define GN_CLI_COMMANDS_REPLICAS_H

#include "cli/commands/cmd.h"

int gn_cli_replica_wait(struct gn_cli *cli);
int gn_cli_replica_offline(struct gn_cli *cli);

#endif
