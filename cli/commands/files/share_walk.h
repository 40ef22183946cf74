/* cli/commands/files/share_walk.h - walks a path of `share` in the command itself, by the rules that a node applies. */
#ifndef GN_CLI_COMMANDS_FILES_SHARE_WALK_H
#define GN_CLI_COMMANDS_FILES_SHARE_WALK_H

#include "cli/commands/files/exclude.h"
#include "node/files/share/os_walk.h"

/* Lists the absolute `path` with the user's permissions. The caller has zeroed `w`, and has set `symlinks` and
 * `exclude`. Returns an exit code. Call gn_os_walk_free after any result. */
int gn_cli_share_walk(struct gn_cli *cli, struct gn_walk *w, const char *path);
/* Adds the walk's counts, warning and unmatched patterns to the node's description of the share. */
void gn_cli_share_walk_describe(json_t *file, const struct gn_walk *w);
/* Adds the command's umask and the query parameter of the patterns to the `target` of a share. */
void gn_cli_share_query(struct gn_rpc_target *target, const struct gn_cli_exclude *exclude);

#endif
