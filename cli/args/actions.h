/* cli/args/actions.h - selects the action of a command such as `kv space`.
 *
 * An action is an ordinary command with a name of three words. Its parent has no `run` function, and accepts the
 * options of all of its actions, so that an option may precede the action's name.
 */
#ifndef GN_CLI_ARGS_ACTIONS_H
#define GN_CLI_ARGS_ACTIONS_H

#include "cli/args/cli.h"

/* Returns the action `word` of `parent`, or `parent` if there is no such action. */
const struct gn_cli_command *gn_cli_actions_find(const struct gn_cli_command *commands,
                                                 const struct gn_cli_command *parent, const char *word);
/* Removes the first argument, and replaces cli->command with the action of that name. Returns an exit code. */
int gn_cli_actions_select(struct gn_cli *cli);
/* Reports that `option` has no effect, with a `reason` such as "without --write". Returns GN_EXIT_USAGE. */
int gn_cli_actions_report_unused(const char *option, const char *reason);

#endif
