/* cli/commands/access/members.h - the output that `members` and `revoke` share between spaces and folders. */
#ifndef GN_CLI_COMMANDS_ACCESS_MEMBERS_H
#define GN_CLI_COMMANDS_ACCESS_MEMBERS_H

#include "cli/commands/common/cmd.h"

/* Returns the name of the writer `id` in the array `writers`, or "" if `revoke` would not accept that name as typed. */
const char *gn_cli_members_writer_name(const json_t *writers, const char *id);
/* Prints the writers that `revoke` accepts to stderr. `collection` is "spaces" or "folders". Prints nothing with
 * --json or --quiet. Returns an exit code. */
int gn_cli_members_print_writers(struct gn_cli *cli, const char *collection, const char *id);
/* Explains which access a revocation has ended, and which access remains. `kind` is "space" or "folder", and `group`
 * is the command that has the subcommand `rekey`. */
void gn_cli_members_explain_revocation(struct gn_cli *cli, const char *kind, const char *group, const char *id);

#endif
