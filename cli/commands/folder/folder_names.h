/* cli/commands/folder/folder_names.h - shows folders, devices and offers by their names.
 *
 * The node's checks identify a folder by the start of its id, because read-only tokens must not learn its path.
 */
#ifndef GN_CLI_COMMANDS_FOLDER_FOLDER_NAMES_H
#define GN_CLI_COMMANDS_FOLDER_FOLDER_NAMES_H

#include <stdio.h>

#include "cli/commands/common/cmd.h"

/* Rewrites the text `field` of each item, so that "folder ID" and "member ID" include the names. */
void gn_cli_folder_insert_names(struct gn_cli *cli, json_t *items, const char *field);
/* Prints the received offers that concern the folder `id`, or all of them if `id` is NULL. Each line starts with
 * `prefix`. Returns the number of those offers that follow a takeover. */
size_t gn_cli_folder_print_received(struct gn_cli *cli, FILE *out, const char *prefix, const char *id);
/* Works in the same way for this node's offers that are not accepted yet. */
void gn_cli_folder_print_sent(struct gn_cli *cli, FILE *out, const char *prefix, const char *id);

#endif
