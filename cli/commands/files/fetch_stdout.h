/* cli/commands/files/fetch_stdout.h - `fetch -o -`, which writes a file to stdout while the file downloads. */
#ifndef GN_CLI_COMMANDS_FILES_FETCH_STDOUT_H
#define GN_CLI_COMMANDS_FILES_FETCH_STDOUT_H

#include "cli/args/cli.h"
#include "overlay/files/link.h"

/* Writes the linked file, or the one file of a folder that --only selects. `text` is the link's canonical form. Returns
 * an exit code. */
int gn_cli_fetch_stdout(struct gn_cli *cli, const struct gn_file_link *link, const char *text);

#endif
