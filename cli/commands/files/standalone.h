/* cli/commands/files/standalone.h - `fetch --standalone`, which runs the ordinary command against a temporary node. */
#ifndef GN_CLI_COMMANDS_FILES_STANDALONE_H
#define GN_CLI_COMMANDS_FILES_STANDALONE_H

#include "cli/args/cli.h"
#include "overlay/files/link.h"

struct gn_cli_fetch {
    struct gn_file_link link;
    char text[GN_FILE_LINK_MAX + 1U]; /* The canonical form of `link`. */
    char path[PATH_MAX];              /* The absolute destination, or an empty string for stdout. */
};

/* Starts a temporary node, directs the requests of `cli` to that node, calls `run`, and deletes the node. Returns an
 * exit code. */
int gn_cli_standalone(struct gn_cli *cli, const struct gn_cli_fetch *fetch,
                      int (*run)(struct gn_cli *cli, const struct gn_cli_fetch *fetch));

#endif
