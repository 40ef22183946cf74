/* cli/commands/node/config_edit.h - changes the configuration file, and applies the change to the running node.
 *
 * A function that returns an int returns an exit code, and has printed the error.
 */
#ifndef GN_CLI_COMMANDS_NODE_CONFIG_EDIT_H
#define GN_CLI_COMMANDS_NODE_CONFIG_EDIT_H

#include "cli/commands/common/cmd.h"

/* Finds the setting that `text` names, as SECTION.NAME, as an option of `run`, or as a NAME of only one section. */
int gn_cli_config_find_key(enum gn_config_key *key, const char *text);
/* Prints a warning if `value` is valid for the setting `key`, but is probably not what the user meant. */
void gn_cli_config_warn_of_slip(const struct gn_cli *cli, enum gn_config_key key, const char *value);
/* Removes the permanent service `name` from the configuration file. */
int gn_cli_config_remove_service(struct gn_cli *cli, const char *name);
/* Removes the peer `id` from the permanent service `name`, whether the file has the peer's id or a name for it. */
int gn_cli_config_remove_allowed(struct gn_cli *cli, const char *name, const char *id);
/* Converts the path in the setting `row` to an absolute path, and refuses a path that only this process can open. */
int gn_cli_config_lasting_path(char out[PATH_MAX], const struct gn_config_row *row, const char *path);

#endif
