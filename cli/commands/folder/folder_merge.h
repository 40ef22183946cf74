/* cli/commands/folder/folder_merge.h - asks the user before a join sends the files that a directory already has. */
#ifndef GN_CLI_COMMANDS_FOLDER_FOLDER_MERGE_H
#define GN_CLI_COMMANDS_FOLDER_FOLDER_MERGE_H

#include "cli/args/cli.h"

/* Asks on a terminal if `directory` has files that are not synced yet, and returns an exit code. Without a terminal
 * and without --yes, sets `*unconfirmed` to the number of those files instead. */
int gn_cli_folder_confirm_merge(struct gn_cli *cli, size_t *unconfirmed, const char *directory);
/* Warns that the join is sending this many existing files, unless the number is 0. */
void gn_cli_folder_warn_of_merge(size_t files, const char *directory);

#endif
