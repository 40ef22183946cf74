/* cli/commands/node/run_save.h - stores the options of `run --save` in the configuration file. */
#ifndef GN_CLI_COMMANDS_NODE_RUN_SAVE_H
#define GN_CLI_COMMANDS_NODE_RUN_SAVE_H

#include "cli/commands/common/cmd.h"

/* Makes the paths in the options absolute before the node starts. Returns an exit code. */
int gn_cli_run_save_prepare(struct gn_cli *cli, struct gn_config *config);
/* Writes the options to the file once the node has started with them. From then on, `config` and `cli` treat them as
 * settings of the file, so that a later edit of the file is not overridden. Returns an exit code. */
int gn_cli_run_save(struct gn_cli *cli, struct gn_config *config);

#endif
