/* cli/commands/files/share_copy.h - shares a copy of a path that the node cannot read itself. */
#ifndef GN_CLI_COMMANDS_FILES_SHARE_COPY_H
#define GN_CLI_COMMANDS_FILES_SHARE_COPY_H

#include "cli/commands/common/cmd.h"
#include "cli/commands/files/exclude.h"
#include "rpc/api/files.h"

/* Uploads the file or folder at the absolute `path` if --copy was given, or if the node runs as another user and cannot
 * read all of it. Sets *file to the description of the share, which the caller releases, or to NULL if the path should
 * be shared in place. Returns an exit code. */
int gn_cli_share_copy(struct gn_cli *cli, json_t **file, const char *path, enum gn_api_symlinks symlinks,
                      const struct gn_cli_exclude *exclude);
/* Uploads stdin as a file, and sets *file in the same way. Returns an exit code. */
int gn_cli_share_stdin(struct gn_cli *cli, json_t **file);

#endif
