/* cli/commands/access/rotate_key.h - the dialogue of `network rotate-key`, for other commands that remove a device. */
#ifndef GN_CLI_COMMANDS_ACCESS_ROTATE_KEY_H
#define GN_CLI_COMMANDS_ACCESS_ROTATE_KEY_H

#include <jansson.h>

#include "cli/args/cli.h"

/* Shows who would get a new network key, and stops there with `dry_run`. Otherwise asks the user unless `yes` is set,
 * rotates the key without the peer `without_id`, and waits until the node has restarted. The array `with` lists the ids
 * of recipients that need no name. Returns an exit code. */
int gn_cli_rotate_key(struct gn_cli *cli, const char *without_id, json_t *with, bool yes, bool dry_run);

#endif
