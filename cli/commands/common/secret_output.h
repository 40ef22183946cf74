/* cli/commands/common/secret_output.h - keeps a secret that the user has redirected into a file from other users. */
#ifndef GN_CLI_COMMANDS_COMMON_SECRET_OUTPUT_H
#define GN_CLI_COMMANDS_COMMON_SECRET_OUTPUT_H

#include <stdio.h>

/* Call this function before you print a ticket, a token or a key to `out`. If `out` is an empty regular file of the
 * user, the function removes the permissions of the group and of other users. It warns if everyone can still read an
 * empty file. */
void gn_cli_protect_secret_output(FILE *out);

#endif
