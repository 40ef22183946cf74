/* cli/commands/network/reach.h - tells the user when peers on other networks cannot reach the node. */
#ifndef GN_CLI_COMMANDS_NETWORK_REACH_H
#define GN_CLI_COMMANDS_NETWORK_REACH_H

#include "cli/commands/common/cmd.h"

/* Warns if only the local network can reach the node. A node that listens only on loopback gets no warning, because
 * that setup is deliberate. */
void gn_cli_warn_if_only_lan_reaches(struct gn_cli *cli);

#endif
