/* cli/commands/node/backup.h - opens a backup for the commands that read it without a node. */
#ifndef GN_CLI_COMMANDS_NODE_BACKUP_H
#define GN_CLI_COMMANDS_NODE_BACKUP_H

#include "cli/args/cli.h"
#include "node/backup/contents.h"

/* Reads the passphrase and the backup `file`, or stdin for "-". Returns an exit code. After a success, the caller must
 * close `out`. */
int gn_cli_backup_open(struct gn_cli *cli, struct gn_contents *out, const char *file);

#endif
