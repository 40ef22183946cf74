/* cli/commands/common/same_path.h - checks that a path refers to the same file for the command and for the node.
 *
 * A node that runs as a sandboxed service or in a container has its own mounts, such as a private /tmp. Without this
 * check, the node would read or write a different file than the user intended, and report success.
 */
#ifndef GN_CLI_COMMANDS_COMMON_SAME_PATH_H
#define GN_CLI_COMMANDS_COMMON_SAME_PATH_H

#include "cli/args/cli.h"

/* Checks an absolute path that the node will read, and returns an exit code. A path that this command cannot see is
 * accepted, because the user must mean the node's file. */
int gn_cli_same_path_source(struct gn_cli *cli, const char *path);
/* Checks the closest existing ancestor of an absolute path that the node will write, and returns an exit code. */
int gn_cli_same_path_target(struct gn_cli *cli, const char *path);
/* Sets *readable if the node sees the same file or folder at the absolute `path`, and may read it. Returns an exit
 * code. */
int gn_cli_same_path_readable(struct gn_cli *cli, bool *readable, const char *path);
/* Checks that a node that runs as another user can read and write the synced folder `path`, which may not exist yet.
 * Returns an exit code. */
int gn_cli_same_path_synced(struct gn_cli *cli, const char *path);
/* Adds `path` to a request body, escaping it if it is not valid UTF-8. Returns `body`, or releases it and returns
 * NULL if memory runs out. */
struct json_t *gn_cli_with_path(struct json_t *body, const char *path);

#endif
