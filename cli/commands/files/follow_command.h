/* cli/commands/files/follow_command.h - starts the command of --exec so that it never runs twice at the same time.
 *
 * The command outlives a killed `follow`, because an interrupted migration can be worse than a finished one. Its
 * process is recorded in the state before it may begin, and the next `follow` waits for that process.
 */
#ifndef GN_CLI_COMMANDS_FILES_FOLLOW_COMMAND_H
#define GN_CLI_COMMANDS_FILES_FOLLOW_COMMAND_H

#include "base/os_child.h"
#include "cli/args/cli.h"
#include "cli/commands/files/follow_dir.h"

/* Waits until the command that an earlier `follow` has recorded in the directory has ended. */
void gn_follow_command_await_earlier(const struct gn_follow_dir *d, const struct gn_cli *cli);
/* Gives a child that runs the command in the current version. The command has not begun after an error. */
GN_MUST_CHECK enum gn_err gn_follow_command_start(struct gn_os_child **out, struct gn_follow_dir *d,
                                                  const struct gn_cli *cli);

#endif
