/* cli/commands/node/roots.h - the options of `dashboard` that choose the directories which the dashboard may use. */
#ifndef GN_CLI_COMMANDS_NODE_ROOTS_H
#define GN_CLI_COMMANDS_NODE_ROOTS_H

#include "cli/args/cli.h"

extern const struct gn_cli_option gn_cli_roots_options[];

/* Carries out the given options in order, and returns an exit code. */
int gn_cli_roots(struct gn_cli *cli);

#endif
