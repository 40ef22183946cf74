/* cli/commands/same_path.h - checks that a path names the same place for the command and for the node.
 *
 * Life: plain calls. Threads: the main one. Purity: reads the file system and calls the node.
 *
 * A node that runs as a sandboxed service or in a container has mounts of its own, such as a private /tmp. It would
 * read or write another file than the user means, and report success.
 */
#ifndef GN_CLI_COMMANDS_SAME_PATH_H
#define GN_CLI_COMMANDS_SAME_PATH_H

#include "cli/args/cli.h"

/* Checks the absolute path of something that the node is to read. A path that this command cannot see is accepted,
 * because the user can only mean the node's. Returns an exit code, after printing the error. */
int gn_cli_same_path_source(struct gn_cli *cli, const char *path);
/* Checks the absolute path of something that the node is to write, by its closest existing ancestor. Returns an exit
 * code, after printing the error. */
int gn_cli_same_path_target(struct gn_cli *cli, const char *path);
/* Adds a path of any bytes to a request. Takes `body` and gives it back; returns NULL when memory runs out. */
struct json_t *gn_cli_with_path(struct json_t *body, const char *path);

#endif
