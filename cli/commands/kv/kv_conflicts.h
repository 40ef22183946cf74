/* cli/commands/kv/kv_conflicts.h - the actions of `kv conflicts`. */
#ifndef GN_CLI_COMMANDS_KV_KV_CONFLICTS_H
#define GN_CLI_COMMANDS_KV_KV_CONFLICTS_H

#include "cli/commands/common/cmd.h"

/* Runs the command, after a space in its argument has been moved to --space. Returns an exit code. */
int gn_cli_kv_conflicts(struct gn_cli *cli);

#endif
