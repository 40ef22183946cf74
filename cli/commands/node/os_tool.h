/* cli/commands/node/os_tool.h - runs another program, and collects its output. */
#ifndef GN_CLI_COMMANDS_NODE_OS_TOOL_H
#define GN_CLI_COMMANDS_NODE_OS_TOOL_H

#include <stdbool.h>

#define GN_TOOL_OUTPUT_MAX 1024U

/* Runs argv[0] from PATH, and returns true if it exits with 0. Fills `out` with the start of its stdout and stderr, or
 * with the reason why it could not be started. */
bool gn_os_tool_run(char out[GN_TOOL_OUTPUT_MAX], const char *const *argv);

#endif
