/* cli/commands/folder/folder_merge.h - asks the user before a join sends the files that a directory already has. */
#ifndef GN_CLI_COMMANDS_FOLDER_FOLDER_MERGE_H
#define GN_CLI_COMMANDS_FOLDER_FOLDER_MERGE_H

#include "cli/args/cli.h"

/* Asks for a confirmation if `directory` has files that are not synced yet, and returns an exit code. Without a
 * terminal, only --yes confirms. */
int gn_cli_folder_confirm_merge(struct gn_cli *cli, const char *directory);

#endif
