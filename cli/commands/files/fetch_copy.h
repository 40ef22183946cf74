/* cli/commands/files/fetch_copy.h - fetches through a node that runs as another user, so that the user owns the result.
 */
#ifndef GN_CLI_COMMANDS_FILES_FETCH_COPY_H
#define GN_CLI_COMMANDS_FILES_FETCH_COPY_H

#include "cli/commands/common/cmd.h"
#include "overlay/files/link.h"

/* Makes the node download the link into its data folder, writes the content to the absolute `path`, and deletes the
 * node's copy. `text` is the canonical form of `link`. Sets *done to the description of the finished transfer, which
 * the caller releases. Returns an exit code. */
int gn_cli_fetch_copy(struct gn_cli *cli, json_t **done, const struct gn_file_link *link, const char *text,
                      const char *path);
/* Prints the paths that `fetch --delete` would delete, and downloads only the manifest. Returns an exit code. */
int gn_cli_fetch_preview(struct gn_cli *cli, const struct gn_file_link *link, const char *text, const char *path);

#endif
