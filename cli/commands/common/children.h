/* cli/commands/common/children.h - starts the children of a command that waits for them with gn_os_child_wait. */
#ifndef GN_CLI_COMMANDS_COMMON_CHILDREN_H
#define GN_CLI_COMMANDS_COMMON_CHILDREN_H

#include "base/os_child.h"
#include "cli/commands/common/cmd.h"

/* Blocks SIGINT, SIGTERM, SIGHUP and SIGCHLD, and returns a non-blocking descriptor that receives them. Returns -1
 * after it has printed an error. */
int gn_cli_open_signals(const struct gn_cli *cli);
/* Reads the pending signals, and returns how many of them ask the command to stop. */
unsigned gn_cli_read_signals(int signals);

/* Gives a copy of this process, which sends its requests on a connection of its own. Returns an exit code. */
int gn_cli_fork(struct gn_cli *cli, struct gn_os_child **out, struct gn_os_child_config config);

/* Returns GN_EXIT_USAGE and prints an error if the value of `option` is blank, as after a slip with a variable. A shell
 * would report success for that command. */
int gn_cli_require_command(const struct gn_cli *cli, const char *option);

struct gn_cli_shell {
    const char *command;
    struct gn_slice input;
    /* The shell and all of its processes can be killed together, and their output goes to stderr. */
    bool is_background;
};
/* Gives a child that runs the command with /bin/sh. Returns an exit code. */
int gn_cli_start_shell(struct gn_cli *cli, struct gn_os_child **out, struct gn_cli_shell shell);

#endif
