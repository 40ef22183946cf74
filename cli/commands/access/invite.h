/* cli/commands/access/invite.h - the options --expires and --once of the commands that invite to a space or a folder.
 */
#ifndef GN_CLI_COMMANDS_ACCESS_INVITE_H
#define GN_CLI_COMMANDS_ACCESS_INVITE_H

#include "cli/commands/common/cmd.h"

/* The default timeout of a join, which may have to reach the issuer of an invitation. */
#define GN_CLI_JOIN_TIMEOUT GN_SECONDS(60)

/* clang-format off */
#define GN_CLI_INVITATION_OPTIONS \
    {"expires", 0, "TIME", "print an invitation without keys, which this node accepts for this long"}, \
    {"once", 0, NULL, "print such an invitation for one device only; by default, it expires after 7d"}
/* clang-format on */

/* Returns true if one of GN_CLI_INVITATION_OPTIONS was given. */
bool gn_cli_wants_invitation(const struct gn_cli *cli);
/* Creates and prints an invitation to a space or a folder, and returns an exit code. `name` may be NULL. */
int gn_cli_invite(struct gn_cli *cli, const char *id, const char *right, const char *name);
/* Converts the duration in `option` to seconds, which are 0 if the option is missing. Returns an exit code. */
int gn_cli_read_lifetime(const struct gn_cli *cli, json_int_t *seconds, const char *option);

#endif
