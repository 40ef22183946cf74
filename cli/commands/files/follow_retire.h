/* cli/commands/files/follow_retire.h - removes the old versions of `follow`, and saves what programs wrote into them.
 */
#ifndef GN_CLI_COMMANDS_FILES_FOLLOW_RETIRE_H
#define GN_CLI_COMMANDS_FILES_FOLLOW_RETIRE_H

#include "cli/args/cli.h"
#include "cli/commands/files/follow_dir.h"

/* Unshares every version that the directory no longer keeps, deletes its release's files, and moves the other files
 * into DIR/saved. A later call continues after an interruption. Returns an exit code, and has printed the error. */
int gn_follow_retire_versions(const struct gn_follow_dir *d, struct gn_cli *cli,
                              const struct gn_follow_release *wanted);
/* Unshares the download of the content `id` in any version but `name`. Returns an exit code, as above. */
int gn_follow_retire_download(const struct gn_follow_dir *d, struct gn_cli *cli, const char *id, const char *name);

#endif
